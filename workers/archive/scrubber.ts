/**
 * Reads a partition's chunks back once in each scrubIntervalMs, and notes the damaged ones for the Rewriter. The local
 * segments of a tiered partition stay until their chunks have been read back, at the upload or here.
 * Runs on: the archive worker of the partition's leader, between and beside the rounds. Touches: the store (reads).
 *
 * Each round takes the progress into the partition's entry, so a new leader continues where the last one was.
 */
import type { OffsetRange, PartitionEntry, Row } from '#core/archive/catalog.js'
import { firstLocalDamage, mergedRanges, withDamage } from '#core/archive/damaged-ranges.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ArchiveHost } from './host.js'
import type { CutPartition, UploadRound } from './partition-upload.js'

interface Task extends OffsetRange {
  readonly partitionId: number
  readonly entry: PartitionEntry
  /** Tiering waits for it. It reads only the chunks that weren't read back at their upload. */
  readonly isUrgent: boolean
}

/** What a task has read so far. */
interface Finding extends OffsetRange {
  readonly isUrgent: boolean
  readonly damaged: readonly OffsetRange[]
}

/** A pass that nothing waits for takes this share of archiveBytesPerSecond. */
const calmShare = 1 / 4
/** A request counts as at least this much. */
const leastBytes = 256 << 10
const noOffsets: OffsetRange = { baseOffset: 0, endOffset: 0 }

export class Scrubber {
  private readonly host: ArchiveHost
  private readonly findings = new Map<number, Finding>()
  private tasks: Task[] = []
  private nextTasks: Task[] = []
  private isRunning = false

  constructor(host: ArchiveHost) {
    this.host = host
  }

  /** Returns the entry with what has been found since the last round, and plans what to read next. */
  step(partition: CutPartition, stored: PartitionEntry, timeMs: number): PartitionEntry {
    const { partitionId, config, cut } = partition
    const found = this.withPass(this.withFinding(partitionId, stored), timeMs)
    const verifiedEnd = config.isTiered ? verifiedEndOf(found, cut.start) : undefined
    const entry = verifiedEnd === found.verifiedEnd ? found : { ...found, verifiedEnd }
    const { chunkedEnd, pass } = entry
    if (verifiedEnd !== undefined && verifiedEnd < chunkedEnd && firstLocalDamage(entry, cut.start) === undefined)
      this.nextTasks.unshift({ partitionId, entry, baseOffset: verifiedEnd, endOffset: chunkedEnd, isUrgent: true })
    else if (pass !== undefined) this.nextTasks.push({ ...pass, partitionId, entry, isUrgent: false })
    return entry
  }

  /** Call it at the end of a round. Its tasks replace those of the last one. */
  start(round: UploadRound): void {
    this.tasks = this.nextTasks
    this.nextTasks = []
    // They belong to partitions that this broker doesn't lead any more.
    const wanted = new Set(this.tasks.map(({ partitionId }) => partitionId))
    for (const partitionId of this.findings.keys()) if (!wanted.has(partitionId)) this.findings.delete(partitionId)
    if (!this.isRunning) void this.run(round)
  }

  private withFinding(partitionId: number, entry: PartitionEntry): PartitionEntry {
    const finding = this.findings.get(partitionId)
    this.findings.delete(partitionId)
    const { pass, verifiedEnd } = entry
    const offset = finding?.isUrgent === true ? verifiedEnd : pass?.baseOffset
    if (finding === undefined || offset === undefined || offset < finding.baseOffset || offset >= finding.endOffset)
      return withDamage(entry, noOffsets)
    if (finding.isUrgent) return { ...withDamage(entry, noOffsets, finding.damaged), verifiedEnd: finding.endOffset }
    return { ...withDamage(entry, finding, finding.damaged), pass: { ...pass!, baseOffset: finding.endOffset } }
  }

  /** Ends the pass that has read everything, or begins one that is due. */
  private withPass(entry: PartitionEntry, timeMs: number): PartitionEntry {
    const { pass, start, chunkedEnd, verifiedMs } = entry
    if (pass !== undefined) {
      const isDone = Math.max(pass.baseOffset, start) >= Math.min(pass.endOffset, chunkedEnd)
      return isDone ? { ...entry, pass: undefined, verifiedMs: pass.timeMs } : entry
    }
    const { scrubIntervalMs } = this.host.config
    const isDue = scrubIntervalMs > 0 && Math.abs(timeMs - (verifiedMs ?? 0)) >= scrubIntervalMs
    return isDue && start < chunkedEnd
      ? { ...entry, pass: { baseOffset: start, endOffset: chunkedEnd, timeMs } }
      : entry
  }

  private async run(round: UploadRound): Promise<void> {
    this.isRunning = true
    for (let task = this.tasks.shift(); task !== undefined; task = this.tasks.shift()) {
      // A store that fails says nothing about its objects. The next round tries again.
      await this.read(round, task).catch(() => undefined)
    }
    this.isRunning = false
  }

  private async read(round: UploadRound, { partitionId, entry, baseOffset, endOffset, isUrgent }: Task): Promise<void> {
    const { tasks } = this
    const isWithin = (row: Row): boolean => row.endOffset > baseOffset && row.baseOffset < endOffset
    const isDamaged = async (row: Row, sizeBytes: number): Promise<boolean> =>
      !(isUrgent && row.isVerified === true) && (await this.isDamaged(round, row, sizeBytes, isUrgent))
    let damaged: OffsetRange[] = []
    for (const top of [...entry.pages, ...entry.chunks].filter(isWithin)) {
      const isPage = entry.pages.includes(top)
      const isLost = isPage && (await isDamaged(top, 0))
      for (const row of isPage && !isLost ? (await round.objects.page(top)).filter(isWithin) : [top]) {
        if (isLost || (await isDamaged(row, row.sizeBytes))) damaged = mergedRanges([...damaged, row])
        this.findings.set(partitionId, { baseOffset, endOffset: row.endOffset, isUrgent, damaged })
        if (this.tasks !== tasks) return
      }
    }
  }

  private async isDamaged(round: UploadRound, row: Row, sizeBytes: number, isUrgent: boolean): Promise<boolean> {
    const { clock, config } = this.host
    const costBytes = Math.max(leastBytes, sizeBytes)
    await round.throttle(costBytes)
    if (!isUrgent) await clock.sleep((1000 * costBytes * (1 / calmShare - 1)) / config.archiveBytesPerSecond)
    try {
      await round.objects.sealed(row)
      return false
    } catch (error) {
      if (StreamBusError.from(error).name !== 'ARCHIVE_DAMAGED') throw error
      return true
    }
  }
}

/** Moves on past the chunks that were read back at their upload, and stops at damage that the log can repair. */
function verifiedEndOf(entry: PartitionEntry, localStart: number): number {
  let offset = Math.max(entry.verifiedEnd ?? 0, localStart)
  for (const row of [...entry.pages, ...entry.chunks].filter(({ endOffset }) => endOffset > offset)) {
    if (row.isVerified !== true) break
    offset = row.endOffset
  }
  return Math.min(offset, firstLocalDamage(entry, localStart)?.baseOffset ?? offset)
}
