/**
 * Limits the memory of unanswered writes. A write counts until its shard has answered, even if its client has left.
 * Runs on: main. Touches: nothing.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Principal, senderOf } from '../auth/principal.js'
import { mayWait } from '../shards/shard-proxy.js'
import { messagesOf } from './stream-body.js'

export class WriteBudget {
  private readonly budget = { usedBytes: 0, maxBytes: streamLimits.writeBytes }
  private readonly bySender = new Map<unknown, number>()

  /** Calls `write` before it returns, so writes keep their order. Rejects with THROTTLING_QUOTA_EXCEEDED. */
  async run<Result>(
    caller: { readonly principal: Principal },
    contentType: string,
    body: Uint8Array,
    write: (messages: Uint8Array[]) => Promise<Result>,
  ): Promise<Result> {
    const sender = senderOf(caller)
    const heldBytes = this.bySender.get(sender) ?? 0
    const isUserFull = caller.principal.ticket !== undefined && heldBytes >= streamLimits.writeBytesPerTicketUser
    if (isUserFull || !mayWait(this.budget, heldBytes, body.length)) {
      const remedy = 'Wait for the answers to earlier writes, then send this one again.'
      const what = `too many writes are waiting to be stored; yours take ${heldBytes} bytes`
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', what, { remedy })
    }
    const messages = messagesOf(contentType, body)
    const costBytes = body.length + (messages.length + 1) * streamLimits.messageOverheadBytes
    this.add(sender, costBytes)
    try {
      return await write(messages)
    } finally {
      this.add(sender, -costBytes)
    }
  }

  private add(sender: unknown, sizeBytes: number): void {
    const heldBytes = (this.bySender.get(sender) ?? 0) + sizeBytes
    this.budget.usedBytes += sizeBytes
    if (heldBytes === 0) this.bySender.delete(sender)
    else this.bySender.set(sender, heldBytes)
  }
}
