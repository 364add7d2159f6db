/**
 * The replica sets' part of recovery: settles what they had applied, and keeps the rest for the recovery point.
 * Runs on: wherever recovery runs. Touches: segments.
 */
import { type Holder, memberOf } from '#core/cluster/placement/replica-role.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { partitionsOf, readChanges } from '#core/cluster/replica-set/entry-body.js'
import { firstPoint, type SetPoint } from '#core/cluster/replica-set/set-point.js'
import { readSetRecord } from '#core/cluster/replica-set/set-record.js'
import { SetReplay } from '#core/cluster/replica-set/set-replay.js'
import type { SegmentedLog } from './segmented-log/segmented-log.js'

/** Returns undefined if the image has no such partition. Recovery syncs every log that this opens. */
type OpenLog = (partitionId: number) => SegmentedLog | undefined

export class SetRecovery {
  private readonly openLog: OpenLog
  private readonly image: MetadataImage
  private readonly holder: Holder
  private readonly points = new Map<number, SetPoint>()
  private readonly replays = new Map<number, SetReplay>()
  /**
   * The end offset of what was replayed, by partition. A batch appears twice if it was pulled and is also in an entry.
   */
  private readonly ends = new Map<number, number>()

  constructor(openLog: OpenLog, image: MetadataImage, holder: Holder) {
    this.openLog = openLog
    this.image = image
    this.holder = holder
  }

  /**
   * Returns false if the copy was deleted. Throws for a set that the metadata never knew, because this broker would
   * break that copy's promises.
   */
  private isHeld({ setId, raftId }: Pick<SetPoint, 'setId' | 'raftId'>): boolean {
    const set = this.image.cluster?.sets[setId]
    if (set !== undefined) return memberOf(set, this.holder)?.raftId === raftId
    const what = `the data folder holds a copy of replica set ${setId}, which data/metadata does not know`
    throw new StreamBusError('JOURNAL_DAMAGED', what)
  }

  /** Call it with the points of all files before anything is replayed. */
  addPoint(point: SetPoint): void {
    if (!this.isHeld(point)) return
    if (point.generation > (this.points.get(point.setId)?.generation ?? -1)) this.points.set(point.setId, point)
  }

  replay(payload: Uint8Array): void {
    const record = readSetRecord(payload)
    if (this.isHeld(record)) this.replayOf(record.setId, record.raftId).replay(record)
  }

  private replayOf(setId: number, raftId: number): SetReplay {
    let replay = this.replays.get(setId)
    if (replay === undefined) {
      replay = new SetReplay(this.points.get(setId) ?? firstPoint(setId, raftId), (body) => this.apply(setId, body))
      this.replays.set(setId, replay)
    }
    return replay
  }

  private apply(setId: number, body: Uint8Array): void {
    readChanges(body, {
      append: (partitionId, batch) => this.append(setId, partitionId, batch),
      logStart: (partitionId, offset) => this.appliedLog(setId, partitionId)?.moveStartTo(offset),
    })
  }

  private append(setId: number, partitionId: number, batch: Uint8Array): void {
    const log = this.appliedLog(setId, partitionId)
    if (log === undefined) return
    const { baseOffset, lastOffset } = new RecordBatchView(batch)
    const endOffset = this.ends.get(partitionId) ?? log.durablePoint.endOffset
    if (lastOffset < endOffset) return
    // Above the recovery point, segments hold only what the page cache happened to keep.
    if (baseOffset !== endOffset || log.truncateTo(baseOffset) !== baseOffset) {
      const what = `${log.folder} ends at offset ${endOffset}, but its replica set continues at ${baseOffset}`
      throw new StreamBusError('SEGMENT_DAMAGED', what)
    }
    log.append([batch.slice()])
    this.ends.set(partitionId, lastOffset + 1)
  }

  /** Returns undefined if the partition has since been deleted or moved. */
  private appliedLog(setId: number, partitionId: number): SegmentedLog | undefined {
    if (this.image.partitionById(partitionId)?.partition.setId === setId) return this.openLog(partitionId)
    if (partitionId < this.image.nextPartitionId) return undefined
    const what = `a journal holds records of partition ${partitionId}, which data/metadata does not know`
    throw new StreamBusError('JOURNAL_DAMAGED', what)
  }

  /** Returns the sets' next points, which are valid once the logs are synced. */
  finish(): SetPoint[] {
    for (const { setId, raftId } of this.points.values()) this.replayOf(setId, raftId)
    const points = Array.from(this.replays.values(), (replay) => replay.finish())
    // The last entries may have been applied and settled with no later record to say so. The shard will skip what it
    // finds of them in segments, so those must be synced as well.
    for (const { body } of points.flatMap(({ entries }) => entries)) {
      for (const partitionId of partitionsOf(body)) this.openLog(partitionId)
    }
    return points
  }
}
