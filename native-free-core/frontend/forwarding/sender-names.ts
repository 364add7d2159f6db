/**
 * Tells another broker whose requests follow, so that its gates see the real sender.
 * Runs on: main. Touches: the thread's accounts.
 *
 * `first` is a number for the sender, `second` is a number for its account, and `bytes` is the principal's name.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { anonymous } from '../auth/principal.js'
import { type Account, brokerAccount } from '../fair/account.js'
import type { Accounts } from '../fair/accounts.js'
import { payerOf, type Sender } from '../shards/sender.js'
import { malformed, type Message, messageOf, MessageType } from './message.js'

const maxNameBytes = 4096

export class SenderNames {
  private readonly numbers = new WeakMap<object, number>()
  private lastNumber = 0
  private senderNumber = 0
  private account: Account | undefined

  /** Returns the message that must precede a request of this sender, or undefined if it was named last. */
  messageFor(sender: Sender): Message | undefined {
    const account = payerOf(sender)
    const number = this.numberOf(sender)
    if (number === this.senderNumber && account === this.account) return undefined
    this.senderNumber = number
    this.account = account
    const name = encodeUtf8(account.name.slice(0, maxNameBytes / 4))
    return messageOf(MessageType.sender, 0, number, this.numberOf(account), name)
  }

  private numberOf(key: object): number {
    let number = this.numbers.get(key)
    if (number === undefined) this.numbers.set(key, (number = ++this.lastNumber))
    return number
  }
}

interface RemoteSenderOptions<Remote> {
  readonly accounts: Accounts
  create(): Remote
  /** Whether it has requests that wait. Its later ones would overtake those if it were replaced. */
  isWaiting(sender: Remote): boolean
}

/** The receiving end of `SenderNames`. */
export class RemoteSenders<Remote extends { account: Account }> {
  private readonly options: RemoteSenderOptions<Remote>
  /** The sender that was named last. */
  current: Remote
  /** Two generations, so that those that weren't used for longest are forgotten without a search. */
  private recent = new Map<number, Remote>()
  private older = new Map<number, Remote>()

  constructor(options: RemoteSenderOptions<Remote>) {
    this.options = options
    this.current = options.create()
  }

  take({ first, second, bytes }: Message): void {
    if (bytes.length > maxNameBytes) throw malformed(`a sender's name of ${bytes.length} bytes`)
    const account = this.accountOf(decodeUtf8(bytes), second)
    this.current = this.numbered(first)
    this.current.account = account
  }

  private accountOf(name: string, number: number): Account {
    const { accounts } = this.options
    if (name === brokerAccount.name) return brokerAccount
    return name === anonymous.name ? accounts.of(anonymous, '', this.numbered(number)) : accounts.named(name)
  }

  private numbered(number: number): Remote {
    const sender = this.recent.get(number) ?? this.older.get(number) ?? this.options.create()
    this.recent.set(number, sender)
    if (this.recent.size < peerLimits.forwardedSenders / 2) return sender
    for (const [key, old] of this.older) if (this.options.isWaiting(old)) this.recent.set(key, old)
    this.older = this.recent
    this.recent = new Map()
    return sender
  }
}
