/**
 * The scrubber: reads every sealed segment and its indexes, so that damage is found before somebody needs the data.
 * Runs on: job workers. Touches: segment files, reading; indexes that lack entries beside gaps.
 *
 * The shards keep running during a scrub. Segments that retention or a deletion has removed are skipped. A segment that
 * looks damaged is checked again if it is still there unchanged.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { parseSegmentFileName, segmentFileName } from '#core/storage/log/index-format.js'
import { isDeletedFolder } from '../shared/deleted-folders.js'
import { type Disk, systemErrorCode } from '../shared/disk.js'
import { isSwapping } from '../shared/segmented-log/segment-swap.js'
import { type Damage, type SegmentToVerify, verifySegment } from '../shared/segmented-log/verify.js'
import { addIndexEntries } from './gap-entries.js'

export interface ScrubReport {
  readonly segments: number
  readonly bytes: number
  readonly damages: readonly Damage[]
}

type Pause = (bytes: number) => void

/** Verifies all sealed segments below `dataFolder`, at about `bytesPerSecond`. */
export function scrub(disk: Disk, dataFolder: string, bytesPerSecond: number): ScrubReport {
  const topics = `${dataFolder}/topics`
  const damages: Damage[] = []
  let segments = 0
  let bytes = 0
  const pause = pacer(bytesPerSecond)
  for (const name of disk.exists(topics) ? disk.list(topics) : []) {
    if (isDeletedFolder(name)) continue
    for (const segment of sealedSegments(disk, `${topics}/${name}`)) {
      const found = verify(disk, segment, pause)
      if (found === undefined) continue
      damages.push(...found)
      segments++
      bytes += segment.sizeBytes
    }
  }
  return { segments, bytes, damages }
}

/** Returns undefined if the segment has disappeared in the meantime. */
function verify(disk: Disk, segment: SegmentToVerify, pause: Pause): Damage[] | undefined {
  const first = damagesOf(disk, segment, pause)
  if (first.length === 0) return first
  if (!isThere(disk, segment)) return undefined
  const second = damagesOf(disk, segment, pause)
  return isThere(disk, segment) ? second : undefined
}

/**
 * Whether the segment is still there unchanged. Compaction or a recreated topic may have put another one under its
 * name.
 */
function isThere(disk: Disk, { folder, baseOffset, endOffset, sizeBytes }: SegmentToVerify): boolean {
  if (isSwapping(unlessGone(() => disk.list(folder)) ?? [])) return false
  return sealedSegments(disk, folder).some(
    (one) => one.baseOffset === baseOffset && one.endOffset === endOffset && one.sizeBytes === sizeBytes,
  )
}

/** An unreadable file also counts as damage. */
function damagesOf(disk: Disk, segment: SegmentToVerify, pause: Pause): Damage[] {
  const pathOf = (kind: 'log' | 'index' | 'timeindex'): string =>
    `${segment.folder}/${segmentFileName(segment.baseOffset, kind)}`
  try {
    const index = disk.open(pathOf('index'), 'read-write')
    try {
      // If compaction replaces the segment after this look, the open index loses its name, so writing it is harmless.
      const isSwapped = isSwapping(disk.list(segment.folder))
      const gapEntries = new Map<number, number>()
      const damages = verifySegment(disk, segment, pause, gapEntries)
      if (damages.length === 0 && !isSwapped) addIndexEntries(disk, index, gapEntries)
      return damages
    } finally {
      disk.close(index)
    }
  } catch (error) {
    if (!StreamBusError.is(error)) throw error
    const missing = (['log', 'index', 'timeindex'] as const).map(pathOf).filter((path) => !disk.exists(path))
    if (missing.length > 0) return missing.map((path) => ({ path, position: 0, what: 'is missing' }))
    return [{ path: pathOf('log'), position: 0, what: `can't be read: ${error.message}` }]
  }
}

/** Returns all segments but the last, which is still being written. Returns none if the folder is gone. */
function sealedSegments(disk: Disk, folder: string): SegmentToVerify[] {
  const bases: number[] = []
  for (const name of unlessGone(() => disk.list(folder)) ?? []) {
    const parsed = parseSegmentFileName(name)
    if (parsed?.kind === 'log') bases.push(parsed.baseOffset)
  }
  bases.sort((one, other) => one - other)
  return bases.slice(0, -1).flatMap((baseOffset, index) => {
    const sizeBytes = unlessGone(() => disk.sizeOf(`${folder}/${segmentFileName(baseOffset, 'log')}`))
    return sizeBytes === undefined
      ? []
      : [{ folder, baseOffset, endOffset: bases[index + 1]!, sizeBytes, isSealed: true }]
  })
}

/** Returns undefined if the file or folder has just been removed. */
function unlessGone<T>(call: () => T): T | undefined {
  try {
    return call()
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}

function pacer(bytesPerSecond: number): Pause {
  const word = new Int32Array(new SharedArrayBuffer(4))
  return (bytes) => {
    Atomics.wait(word, 0, 0, (bytes / bytesPerSecond) * 1000)
  }
}
