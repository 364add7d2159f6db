/**
 * A topic whose partitions saturate their shard, so that they bypass the journal.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { OneTopic } from '../../bench/support/one-topic.js'

export const largeBytes = 9000
const recordsAt = 61

export class BusyTopic extends OneTopic {
  /** The partition id, offset and records of each acknowledged batch. */
  readonly acknowledged = new Set<[number, number, Uint8Array]>()
  /** The partitions that `write` writes to. */
  busyIds: number[]

  constructor(seed: number, partitionCount = 1) {
    super(seed)
    this.partitionCount = partitionCount
    this.busyIds = Array.from({ length: partitionCount }, (_, index) => index + 1)
    this.start({})
  }

  get partition() {
    return this.broker.shards[0]!.shard.partitions.get(this.partitionId)!
  }

  get bypassingIds() {
    return [...this.broker.shards[0]!.shard.partitions].flatMap(([id, one]) => (one.isBypassing ? [id] : []))
  }

  get areAllBypassing() {
    return this.busyIds.every((id) => this.bypassingIds.includes(id))
  }

  get isDown() {
    return this.broker.failure !== undefined
  }

  write(valueBytes: number, syncThread: 'runs' | 'waits' = 'runs') {
    let answerCount = 0
    for (const id of this.busyIds) {
      const builder = new RecordBatchBuilder()
      builder.append(null, this.random.bytes(valueBytes), this.broker.nowMs)
      const batch = builder.finish()
      this.broker.produce(id, batch, ({ code, offset }) => {
        answerCount++
        if (code === 0) this.acknowledged.add([id, offset, batch.subarray(recordsAt)])
      })
    }
    this.broker.turnAt(this.broker.nowMs + 1, syncThread)
    this.broker.until(() => answerCount === this.busyIds.length || this.isDown, 'produce')
  }

  /** The sync thread only runs when a write has to wait for it, so the journal fills up. */
  saturate(valueBytes = largeBytes) {
    for (let left = 400; left > 0 && !this.areAllBypassing && !this.isDown; left--) this.write(valueBytes, 'waits')
  }

  missing() {
    return [...this.acknowledged].flatMap(([id, offset, records]) => {
      let bytes: Uint8Array | undefined
      this.broker.fetch(id, offset, (answer) => (bytes = answer.bytes))
      this.broker.until(() => bytes !== undefined, 'fetch')
      return Buffer.from(records).equals(bytes!.subarray(recordsAt, recordsAt + records.length)) ? [] : [offset]
    })
  }
}
