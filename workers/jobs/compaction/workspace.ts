/**
 * The files of one compaction job: the segments that it reads, and what it writes beside them.
 * Runs on: job workers. Touches: the partition's folder.
 */
import { randomBytes } from 'node:crypto'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BatchScanner } from '#core/storage/log/batch-scanner.js'
import { segmentFileName } from '#core/storage/log/index-format.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { CompactionPlan, SealedSegment, SourceSegment } from '#core/threads/mailbox/compaction-messages.js'
import type { Disk, FileHandle } from '../../shared/disk.js'
import { RunCache } from '../../shared/key-runs/run-cache.js'
import { OffsetCheck } from '../../shared/segmented-log/offset-check.js'
import { temporarySuffix } from '../../shared/segmented-log/replaced-files.js'
import { isSwapping, stagedSuffix } from '../../shared/segmented-log/segment-swap.js'

/**
 * Long-running work. It yields the number of bytes handled since its last yield, so that the caller can throttle it.
 */
export type Work<Result = void> = Generator<number, Result, unknown>

export class Workspace {
  readonly disk: Disk
  readonly plan: CompactionPlan
  /** The memory for sorting keys. The offsets of dead records take half as much again. */
  readonly memoryBytes: number
  readonly runs: RunCache
  private readonly scanner = new BatchScanner(256 * 1024)
  /** Includes the partition id, because a new topic may take over the folder's name at any time. */
  private readonly prefix: string
  private readonly producerOffsets: ReadonlySet<number>
  private readonly runPaths: string[] = []
  private readonly sources: FileHandle[] = []

  constructor(disk: Disk, plan: CompactionPlan, memoryBytes: number) {
    this.disk = disk
    this.plan = plan
    this.memoryBytes = memoryBytes
    this.producerOffsets = new Set(plan.producerOffsets)
    this.runs = new RunCache(disk)
    this.prefix = `compaction-${plan.partitionId}-`
  }

  newId(): string {
    return this.prefix + randomBytes(8).toString('hex')
  }

  newRunPath(): string {
    this.runPaths.push(`${this.plan.folder}/run${stagedSuffix(this.newId())}`)
    return this.runPaths.at(-1)!
  }

  /** Each batch is verified, and stays valid until the next one. The file stays open until `closeSources`. */
  *batchesOf({ baseOffset, endOffset, sizeBytes }: SealedSegment): Generator<RecordBatchView> {
    const path = `${this.plan.folder}/${segmentFileName(baseOffset, 'log')}`
    const file = this.disk.open(path, 'read')
    this.sources.push(file)
    const scan = this.scanner.over((into, position) => this.disk.read(file, into, position), 0, sizeBytes, 'crc')
    const check = new OffsetCheck(this.disk, { path, baseOffset, endOffset, sizeBytes })
    let offset = baseOffset
    while (check.advance(scan)) {
      offset = scan.batch.lastOffset + 1
      yield scan.wholeBatch()
    }
    if (scan.problem !== 'ok' || check.hasRefused || offset !== endOffset) throw check.errorAt(scan.position)
  }

  /** Whether the batch stays even without records: it ends a segment, or holds a producer's last sequence. */
  mustStay({ baseOffset, lastOffset }: RecordBatchView, segmentEndOffset: number): boolean {
    return lastOffset + 1 === segmentEndOffset || this.producerOffsets.has(baseOffset)
  }

  /** Whether thinning removes a record, or all those of a batch, with this timestamp. */
  isExpired(timestamp: number, { writtenMs }: SourceSegment): boolean {
    return this.plan.config.hasDelays && Math.max(timestamp, writtenMs) < this.plan.expiredMs
  }

  closeSources(): void {
    for (const file of this.sources.splice(0)) this.disk.close(file)
  }

  /** How much the job may still write. */
  get roomBytes(): number {
    return this.disk.freeBytes(this.plan.folder) - this.plan.reserveBytes
  }

  /** Call this before writing, at least every few MiB. */
  requireFreeSpace(sizeBytes = 0): void {
    if (this.roomBytes < sizeBytes) throw this.lackOfRoom()
  }

  lackOfRoom(): StreamBusError {
    const [freeBytes, neededBytes] = [this.disk.freeBytes(this.plan.folder), Math.ceil(this.plan.reserveBytes)]
    const levels = `${freeBytes} bytes are free, and ${neededBytes} must stay free`
    return new StreamBusError('DISK_RESERVE_REACHED', `it needs more free space to finish: ${levels}`)
  }

  /** Also deletes what an earlier job left. Files that a swap's marker relies on belong to the shard. */
  clear(): void {
    const { disk, plan } = this
    this.closeSources()
    for (const path of this.runPaths.splice(0)) this.runs.close(path)
    const names = disk.list(plan.folder)
    if (isSwapping(names)) return
    for (const name of names) {
      if (name.includes(this.prefix) && name.endsWith(temporarySuffix)) disk.remove(`${plan.folder}/${name}`)
    }
  }
}
