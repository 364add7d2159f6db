/**
 * Stores a batch of the broker's own in an internal topic, on whichever broker leads it. It passes no admission.
 * Runs on: main. Touches: the partition's leader.
 */
import { brokerAccount } from '../fair/account.js'
import type { ProduceOutcome } from '../shards/produce-target.js'
import type { BaseServices } from '../front-end-services.js'

/** Resolves with the batch's offset. */
export function produceOwnBatch(services: BaseServices, partitionId: number, bytes: Uint8Array): Promise<number> {
  const { router, loop } = services.context
  return new Promise((resolve, reject) => {
    const produced = ({ code, baseOffset }: Pick<ProduceOutcome, 'code' | 'baseOffset'>): void =>
      code === 0 ? resolve(baseOffset) : reject(services.refusalOf(code, partitionId, -1))
    const batch = { token: 0, partitionId, acks: -1, bytes, start: 0, length: bytes.length, startedMs: loop.nowMs() }
    const code = (router.forwarder ?? router.shardFor(partitionId).proxy).produce(
      { account: brokerAccount, produced },
      batch,
    )
    if (code !== 0) produced({ code, baseOffset: -1 })
    router.flushShards()
  })
}
