/**
 * Lets only a few reads of each partition run at a time, which bounds their memory. Credentials take turns.
 * Runs on: main. Touches: nothing.
 *
 * The slots belong to a partition, so that one without a leader holds up no other.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { LongPolls } from '../shards/long-polls.js'
import type { StreamCaller } from './stream-types.js'

interface Slots {
  used: number
  readonly waiting: LongPolls<() => void>
}

export class ReadSlots {
  private readonly byPartition = new Map<number, Slots>()

  async run<Result>(partitionId: number, caller: StreamCaller, read: () => Promise<Result>): Promise<Result> {
    const slots = this.byPartition.get(partitionId) ?? { used: 0, waiting: new LongPolls() }
    this.byPartition.set(partitionId, slots)
    if (slots.used < streamLimits.readsPerPartition) slots.used++
    else await new Promise<void>((resolve) => slots.waiting.add(caller.principal.credential, resolve))
    try {
      if (caller.isClosed) throw new StreamBusError('NETWORK_EXCEPTION', 'the reader has left')
      return await read()
    } finally {
      const next = slots.waiting.shift()
      if (next !== undefined) next()
      else if (--slots.used === 0) this.byPartition.delete(partitionId)
    }
  }
}
