/**
 * The runs in a partition's folder: their names, and which of them can be trusted after a restart.
 * Runs on: keys worker. Touches: the folder's .keys files.
 *
 * A log can lose its unsynced tail and then get different records at the same offsets. The shard deletes the runs
 * beyond the end when it opens the log. Each run also stores the CRC of its last batch, which must still be in the log.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { IndexedPartition } from '#core/frontend/workers/key-messages.js'
import { type Disk, systemErrorCode } from '../shared/disk.js'
import { bufferOf } from '../shared/key-runs/entry.js'
import type { RunCache } from '../shared/key-runs/run-cache.js'
import { parseRunName, runNameOf } from '../shared/key-runs/run-name.js'
import { DamagedRun, Run } from '../shared/key-runs/run.js'
import type { Logs } from './logs.js'

export interface Coverage {
  readonly startOffset: number
  readonly endOffset: number
  readonly lastBatchCrc: number
}

export interface StoredRun extends Coverage {
  readonly run: Run
}

/** A mode's position is its number in a run's note. */
const modes: readonly IndexedPartition['mode'][] = ['latest', 'all', 'due']
const noteBytes = 25
const crcAt = 21

export function pathOf({ folder }: IndexedPartition, coverage: Coverage): string {
  return `${folder}/${runNameOf(coverage)}`
}

export function noteOf({ partitionId, mode }: IndexedPartition, coverage: Coverage): Buffer {
  const note = Buffer.alloc(noteBytes)
  note.writeUInt32BE(partitionId, 0)
  note.writeUInt8(modes.indexOf(mode), 4)
  note.writeDoubleBE(coverage.startOffset, 5)
  note.writeDoubleBE(coverage.endOffset, 13)
  note.writeUInt32BE(coverage.lastBatchCrc, crcAt)
  return note
}

/** Returns the longest sequence of runs that begins at the log start and has no gap. */
export function findRuns(
  cache: RunCache,
  partition: IndexedPartition,
  logStartOffset: number,
  onDamage: (error: DamagedRun) => void,
): StoredRun[] {
  const found = cache.disk.list(partition.folder).flatMap((name) => {
    try {
      return openRun(cache, partition, name) ?? []
    } catch (error) {
      if (!(error instanceof DamagedRun)) throw error
      onDamage(error)
      return []
    }
  })
  // A crash may leave a merge's input runs next to its result.
  found.sort((one, other) => other.endOffset - one.endOffset)
  const runs: StoredRun[] = []
  let next = found.find(({ startOffset, endOffset }) => startOffset <= logStartOffset && logStartOffset < endOffset)
  while (next !== undefined) {
    runs.push(next)
    next = found.find(({ startOffset }) => startOffset === runs.at(-1)!.endOffset)
  }
  return runs
}

function openRun(cache: RunCache, partition: IndexedPartition, name: string): StoredRun | undefined {
  const { startOffset, endOffset } = parseRunName(name)
  if (startOffset >= endOffset) return undefined
  const run = new Run(cache, `${partition.folder}/${name}`)
  run.close()
  if (run.note.length !== noteBytes) return undefined
  const stored = { run, startOffset, endOffset, lastBatchCrc: bufferOf(run.note).readUInt32BE(crcAt) }
  return noteOf(partition, stored).equals(run.note) ? stored : undefined
}

/** The run must end within the log. */
export async function matchesLog(logs: Logs, partitionId: number, run: Coverage): Promise<boolean> {
  const { code, bytes } = await logs.fetch(partitionId, run.endOffset - 1, 1, 0).result
  if (code !== 0) throw StreamBusError.fromCode(code, '')
  return bytes.length > 0 && new RecordBatchView(bytes).crc === run.lastBatchCrc
}

/** Syncs the folder, so that a power cut can't bring back a stale run among newer ones. */
export function deleteRunsExcept(disk: Disk, folder: string, kept: readonly StoredRun[]): void {
  const paths = disk.list(folder).flatMap((name) => (/\.keys(\.tmp)?$/.test(name) ? `${folder}/${name}` : []))
  const stale = paths.filter((path) => !kept.some(({ run }) => run.path === path))
  for (const path of stale) deleteRun(disk, path)
  if (stale.length > 0) disk.syncFolder(folder)
}

export function deleteRun(disk: Disk, path: string): void {
  try {
    disk.remove(path)
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOENT') throw error
  }
}
