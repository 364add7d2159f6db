/**
 * One client's use of one bucket. A client whose turn has come holds a pass for its next piece of work.
 * Runs on: front-end threads. Touches: its bucket, the account's meter.
 *
 * A read takes a while, and its size is known only afterwards. So a pass costs an advance, which the real amount
 * replaces. Otherwise all waiting clients would pass at once.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GateName, Meter } from '../fair/account.js'
import type { Bucket, BucketWaiter } from './bucket.js'
import { quotaValueText, type RateKey } from './quota-rules.js'

const gateOf: Readonly<Record<RateKey, GateName>> = {
  producer_byte_rate: 'produceQuota',
  consumer_byte_rate: 'consumeQuota',
  request_percentage: 'timeQuota',
  controller_mutation_rate: 'mutationQuota',
}

/** A pass for small pieces covers this much of the rate, because timers fire only once a millisecond. */
const minPassMs = 5

/** A refusal because of a rate. Nothing of the request was done. */
export class QuotaError extends StreamBusError {}

export class Allowance implements BucketWaiter {
  readonly bucket: Bucket
  private readonly meter: Meter
  /** Above 0 while the client holds a pass. */
  private advance = 0
  private usualAmount = 0
  private readonly resumers = new Set<() => void>()

  constructor(bucket: Bucket, meter: Meter) {
    this.bucket = bucket
    this.meter = meter
  }

  get isOpen(): boolean {
    return this.advance > 0 || this.bucket.isOpen
  }

  /**
   * Names no user, because a ticket's holder or a client id's other users may read it. Released clients look for
   * the words "above its quota".
   */
  get text(): string {
    const { key, value } = this.bucket
    return `this client is above its quota: ${key} is ${quotaValueText(key, value)} on each broker`
  }

  refusal(): QuotaError {
    const remedy = 'Try again later, send less, or ask an admin to raise it with `streambus quota set`.'
    return withReason(new QuotaError('THROTTLING_QUOTA_EXCEEDED', this.text, { remedy }), { reason: 'ABOVE_QUOTA' })
  }

  /** Calls `resume` once, when it is worth asking again. */
  wait(resume: () => void): void {
    this.resumers.add(resume)
    this.bucket.add(this)
  }

  spend(amount: number): void {
    const { bucket, advance } = this
    // What a waiting client still sends, such as heartbeats, says nothing about its next piece.
    if (this.resumers.size === 0) bucket.usualAmount = this.usualAmount = Math.max(amount, this.usualAmount / 2)
    this.advance = advance > minPassMs * bucket.perMs ? 0 : Math.max(0, advance - amount)
    bucket.spend(amount - advance + this.advance)
    const worthMs = amount / bucket.perMs
    const waitMs = advance > 0 ? worthMs : Math.min(worthMs, bucket.debtMs())
    if (waitMs > 0) this.meter.waited(gateOf[bucket.key], waitMs)
  }

  pass(): void {
    const { bucket } = this
    // The limit keeps an idle client with a pass from holding up the others for long.
    const expected = Math.min(this.usualAmount || bucket.usualAmount, 1000 * bucket.perMs)
    const advance = Math.max(expected, minPassMs * bucket.perMs)
    bucket.spend(advance - this.advance)
    this.advance = advance
    this.resume()
  }

  resume(): void {
    const resumers = [...this.resumers]
    this.resumers.clear()
    for (const resume of resumers) resume()
  }

  /** Leaves the line, and returns an unused pass. */
  close(): void {
    this.bucket.delete(this)
    if (this.advance > 0) this.bucket.spend(-this.advance)
    this.advance = 0
  }
}
