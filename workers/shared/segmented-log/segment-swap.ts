/**
 * The file operations of a swap, which replaces adjacent segments with one that compaction has written.
 * Runs on: the shard that owns the partition; recovery. Touches: the partition's folder.
 *
 *   staged files and their names are synced -> marker -> folder synced -> renames and removals -> folder synced
 *   -> marker removed
 *
 * A power cut can keep any subset of the renames and removals. But the marker is on disk by then, and the next open
 * repeats them. Without a marker nothing was touched, and the open deletes the staged files.
 */
import { parseSegmentFileName, segmentFileName } from '#core/storage/log/index-format.js'
import type { StagedSegment } from '#core/threads/mailbox/compaction-messages.js'
import type { Disk } from '../disk.js'
import { temporarySuffix } from './replaced-files.js'

type Swap = Omit<StagedSegment, 'maxTimestamp'>

/** The suffix that follows the ordinary name of a segment's file while it is staged. */
export function stagedSuffix(id: string): string {
  return `.${id}${temporarySuffix}`
}

/** The marker is an empty file, so it can't be torn. */
export function markerName({ baseOffset, endOffset, sizeBytes, id }: Swap): string {
  return `${baseOffset}.${endOffset}.${sizeBytes}.${id}.swap`
}

function swapsAmong(names: readonly string[]): Swap[] {
  return names.flatMap((name) => {
    const [, base, end, size, id] = /^(\d+)\.(\d+)\.(\d+)\.([\w-]+)\.swap$/.exec(name) ?? []
    return id === undefined ? [] : { baseOffset: Number(base), endOffset: Number(end), sizeBytes: Number(size), id }
  })
}

export function isSwapping(names: readonly string[]): boolean {
  return swapsAmong(names).length > 0
}

/** Staged files look like leftovers, so an operator who is short of disk space may have deleted them. */
export function hasStagedFiles(disk: Disk, folder: string, { baseOffset, id }: Swap): boolean {
  const kinds = ['log', 'index', 'timeindex'] as const
  return kinds.every((kind) => disk.exists(`${folder}/${segmentFileName(baseOffset, kind)}${stagedSuffix(id)}`))
}

/**
 * Safe to repeat. `whenReplaced` runs as soon as the name refers to the new records. If a call fails, no log is left
 * next to another log's index, because a shard with a failed disk still serves reads.
 */
export function replaceFiles(disk: Disk, folder: string, swap: Swap, whenReplaced?: () => void): void {
  const suffix = stagedSuffix(swap.id)
  const pathOf = (kind: 'log' | 'index' | 'timeindex') => `${folder}/${segmentFileName(swap.baseOffset, kind)}`
  const log = pathOf('log')
  const indexes = [pathOf('index'), pathOf('timeindex')].filter((path) => disk.exists(path + suffix))
  for (const path of indexes) if (disk.exists(path)) disk.remove(path)
  if (disk.exists(log + suffix)) disk.rename(log + suffix, log)
  whenReplaced?.()
  for (const path of indexes) disk.rename(path + suffix, path)
  for (const name of disk.list(folder)) {
    const file = parseSegmentFileName(name)
    if (file === undefined || file.kind === 'snapshot') continue
    if (file.baseOffset > swap.baseOffset && file.baseOffset < swap.endOffset) disk.remove(`${folder}/${name}`)
  }
}

/** Completes the swaps that a crash interrupted, when a log is opened. Returns the names in the folder. */
export function finishSwaps(disk: Disk, folder: string): string[] {
  const names = disk.list(folder)
  if (!isSwapping(names)) return names
  // After a kill the marker may be in the page cache only.
  disk.syncFolder(folder)
  for (const swap of swapsAmong(names)) {
    if (hasRecords(disk, folder, swap)) replaceFiles(disk, folder, swap)
    disk.syncFolder(folder)
    disk.remove(`${folder}/${markerName(swap)}`)
  }
  return disk.list(folder)
}

/** A copy of a running broker's folder can have the marker without the new segment. Then the old ones must stay. */
function hasRecords(disk: Disk, folder: string, { baseOffset, id, sizeBytes }: Swap): boolean {
  const log = `${folder}/${segmentFileName(baseOffset, 'log')}`
  const path = [log + stagedSuffix(id), log].find((one) => disk.exists(one))
  return path !== undefined && disk.sizeOf(path) === sizeBytes
}
