/**
 * The replica sets' part of recovery: settles what they had applied, and keeps the rest for the recovery point.
 * Runs on: wherever recovery runs. Touches: segments.
 */
import { StreamBusError } from '../../native-free-core/errors/streambus-error.js'
import { RecordBatchView } from '../../native-free-core/log/record-batch.js'
import { type ChangeVisitor, partitionsOf, readChanges } from '../../native-free-core/replica-set/entry-body.js'
import { firstPoint, type SetPoint } from '../../native-free-core/replica-set/set-point.js'
import { readSetRecord } from '../../native-free-core/replica-set/set-record.js'
import { SetReplay } from '../../native-free-core/replica-set/set-replay.js'
import type { SegmentedLog } from './segmented-log/segmented-log.js'

/** Recovery syncs every log that this opens. Undefined: the image has no such partition. */
type OpenLog = (partitionId: number) => SegmentedLog | undefined

export class SetRecovery implements ChangeVisitor {
  private readonly openLog: OpenLog
  private readonly nextPartitionId: number
  private readonly points = new Map<number, SetPoint>()
  private readonly replays = new Map<number, SetReplay>()
  /** By partition: the end of what was replayed. A batch comes twice when it was pulled and is in an entry, too. */
  private readonly ends = new Map<number, number>()

  constructor(openLog: OpenLog, nextPartitionId: number) {
    this.openLog = openLog
    this.nextPartitionId = nextPartitionId
  }

  /** Call it with the points of all files before anything is replayed. */
  addPoint(point: SetPoint): void {
    if (point.generation > (this.points.get(point.setId)?.generation ?? -1)) this.points.set(point.setId, point)
  }

  replay(payload: Uint8Array): void {
    const record = readSetRecord(payload)
    this.replayOf(record.setId, record.raftId).replay(record)
  }

  private replayOf(setId: number, raftId: number): SetReplay {
    let replay = this.replays.get(setId)
    if (replay === undefined) {
      replay = new SetReplay(this.points.get(setId) ?? firstPoint(setId, raftId), (body) => readChanges(body, this))
      this.replays.set(setId, replay)
    }
    return replay
  }

  append(partitionId: number, batch: Uint8Array): void {
    const log = this.appliedLog(partitionId)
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

  logStart(partitionId: number, offset: number): void {
    this.appliedLog(partitionId)?.moveStartTo(offset)
  }

  /** Undefined: the partition was deleted since. */
  private appliedLog(partitionId: number): SegmentedLog | undefined {
    if (partitionId < this.nextPartitionId) return this.openLog(partitionId)
    const what = `a journal holds records of partition ${partitionId}, which data/metadata does not know`
    throw new StreamBusError('JOURNAL_DAMAGED', what)
  }

  /** Returns the sets' next points, which are true once the logs are synced. */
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
