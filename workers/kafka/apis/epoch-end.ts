/**
 * Finds the end offset of an earlier leader epoch, for a consumer that read in that epoch.
 * Runs on: Kafka worker. Touches: the shards' rings.
 *
 * A consumer reads only what a majority holds, so a new leader keeps all of it. Only `cluster recover-set` gives up
 * such records, and it raises the epoch by a large step. The logs may diverge from the first batch after that step.
 */
import { epochsAfterLoss } from '#core/cluster/placement/apply-placement.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { ListenerCall } from '../api.js'

interface BatchHead {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly epoch: number
}

const Timestamp = { latest: -1, earliest: -2 } as const

/** Rejects unless this broker leads the partition. */
export async function endOfEpoch(call: ListenerCall, partitionId: number, leaderEpoch: number): Promise<number> {
  const questions = call.broker.services.questions.of(call.caller)
  let { offset: end } = await questions.offsetAt(partitionId, Timestamp.latest)
  const afterLoss = leaderEpoch + epochsAfterLoss / 2
  const present = call.broker.image().partitionById(partitionId)?.partition.leaderEpoch ?? 0
  if (leaderEpoch < 0 || present < afterLoss) return end
  let { offset: low } = await questions.offsetAt(partitionId, Timestamp.earliest)
  for (let high = end; low < high;) {
    const middle = Math.floor((low + high) / 2)
    const batch = await batchFrom(call, partitionId, middle)
    if (batch !== undefined && batch.epoch < afterLoss) low = Math.max(middle, batch.lastOffset) + 1
    else {
      end = Math.min(end, batch?.baseOffset ?? end)
      high = Math.min(middle, end)
    }
  }
  return end
}

/** Reads the batch that holds the offset, or else the next one. Rejects with an error that makes the client retry. */
function batchFrom(
  { broker: { router }, caller }: ListenerCall,
  partitionId: number,
  offset: number,
): Promise<BatchHead | undefined> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new StreamBusError('NOT_LEADER_OR_FOLLOWER', `offset ${offset} can't be read now`))
    router.fetches.start(
      { partitionId, offset, maxBytes: 1, minBytes: 0, maxWaitMs: 0, client: caller, readsUncommitted: true },
      {
        canTake: () => !caller.isClosed,
        keepBack: fail,
        onFetchError: fail,
        onBatches(block) {
          if (block === undefined) return resolve(undefined)
          const { baseOffset, lastOffset, partitionLeaderEpoch } = new RecordBatchView(block.bytes, block.start)
          router.blocks.release(block)
          resolve({ baseOffset, lastOffset, epoch: partitionLeaderEpoch })
        },
      },
    )
    router.flushShards()
  })
}
