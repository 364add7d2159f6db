/**
 * What a shard does for each batch: from its request ring over the commit to the acknowledgement, settling included.
 * Runs on: the process that measures, a shard inline on a disk in memory.
 */
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { OneTopic } from '../support/one-topic.js'
import type { MicroCase } from './micro-case.js'

const batchCount = 20_000
const batchesPerTurn = 64

export function shardCases(): MicroCase[] {
  const builder = new RecordBatchBuilder()
  const one = new OneTopic(1, 1, {}, 16 << 20)
  one.start({ flush: 'commit', 'segment.bytes': String(64 << 20) })
  builder.append(null, new Uint8Array(100), one.broker.nowMs)
  const batch = builder.finish().slice()
  const { shard } = one.broker.shards[0]!
  return [
    {
      name: 'a shard appends and acknowledges a batch',
      count: batchCount,
      run: () => {
        let answered = 0
        const done = (): void => void answered++
        for (let sent = 0; sent < batchCount; sent += batchesPerTurn) {
          for (let index = 0; index < batchesPerTurn; index++) one.broker.produce(1, batch, done)
          shard.turn(one.broker.nowMs)
          one.broker.turn()
        }
        one.broker.until(() => answered >= batchCount, 'acknowledgements')
      },
    },
  ]
}
