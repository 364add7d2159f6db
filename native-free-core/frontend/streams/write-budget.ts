/**
 * Limits the memory of unanswered writes. A write counts until its shard has answered, even if its client has left.
 * Runs on: main. Touches: nothing.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Principal } from '../auth/principal.js'
import { sliceBytes } from '#core/base/queues/sliced.js'
import type { Account } from '../fair/account.js'
import type { ThreadGate } from '../fair/thread-gate.js'
import { mayWait } from '../shards/waiting-budget.js'
import { messagesOf } from './stream-body.js'

interface Writer {
  readonly principal: Principal
  readonly account: Account
}

export class WriteBudget {
  private readonly budget = { usedBytes: 0, maxBytes: streamLimits.writeBytes }
  private readonly bySender = new Map<Account, number>()
  /** Resolves when the account's newest body has been split and passed on. */
  private readonly splitting = new Map<Account, Promise<void>>()
  private readonly turns: ThreadGate

  constructor(turns: ThreadGate) {
    this.turns = turns
  }

  /** One account's writes keep their order. Rejects with THROTTLING_QUOTA_EXCEEDED. */
  async run<Result>(
    caller: Writer,
    contentType: string,
    body: Uint8Array,
    write: (messages: Uint8Array[]) => Promise<Result>,
  ): Promise<Result> {
    const { account } = caller
    this.requireRoom(caller, body.length, 0)
    let costBytes = body.length + streamLimits.messageOverheadBytes
    this.add(account, costBytes)
    // A payer's long bodies are split one at a time, because their messages don't count until then.
    const owners = body.length > sliceBytes ? [account.holder, account.payer] : [account.holder]
    const earlier = this.splitting.size === 0 ? [] : owners.flatMap((owner) => this.splitting.get(owner) ?? [])
    const passOn = earlier.length > 0 || body.length > sliceBytes ? this.lineUp(owners) : undefined
    try {
      if (earlier.length > 0) {
        await Promise.all(earlier)
        await this.turns.next(account, 'records')
        this.requireRoom(caller, 0, costBytes)
      }
      const split = this.turns.finish(account, 'records', messagesOf(contentType, body))
      const messages = split instanceof Promise ? await split : split
      costBytes += messages.length * streamLimits.messageOverheadBytes
      this.add(account, messages.length * streamLimits.messageOverheadBytes)
      const written = write(messages)
      passOn?.()
      return await written
    } finally {
      passOn?.()
      this.add(account, -costBytes)
    }
  }

  /** Makes later writes of these accounts wait until the returned function is called. */
  private lineUp(owners: readonly Account[]): () => void {
    let passOn: () => void
    const passed = new Promise<void>((resolve) => (passOn = resolve))
    for (const owner of owners) this.splitting.set(owner, passed)
    return () => {
      for (const owner of owners) if (this.splitting.get(owner) === passed) this.splitting.delete(owner)
      passOn()
    }
  }

  private requireRoom(caller: Writer, sizeBytes: number, ownBytes: number): void {
    const heldBytes = (this.bySender.get(caller.account.holder) ?? 0) - ownBytes
    const isUserFull = caller.principal.ticket !== undefined && heldBytes >= streamLimits.writeBytesPerTicketUser
    if (isUserFull || !mayWait(this.budget, heldBytes, sizeBytes)) {
      const remedy = 'Wait for the answers to earlier writes, then send this one again.'
      const what = `too many writes are waiting to be stored; yours take ${heldBytes} bytes`
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', what, { remedy })
    }
  }

  private add({ holder: sender }: Account, sizeBytes: number): void {
    const heldBytes = (this.bySender.get(sender) ?? 0) + sizeBytes
    this.budget.usedBytes += sizeBytes
    if (heldBytes === 0) this.bySender.delete(sender)
    else this.bySender.set(sender, heldBytes)
  }
}
