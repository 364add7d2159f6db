/**
 * Dead letters for `transform`. Pages load this file when they use that option.
 * Runs on: main thread of clients, browsers. Touches: the consumer's feed.
 *
 * A record's writes are held back until the program's function has returned, so a failure leaves nothing to undo. Only
 * `send` can't wait, because it returns an offset. After that, a failure aborts the transaction, and the next writes
 * the letter in place of a second call.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConsumedRecord } from '../consumed-record.js'
import { warn } from '../processing/consumer-driver.js'
import type { RunConsumer } from '../processing/consumer-run.js'
import { DeadLetterWarnings } from '../processing/dead-letter-warnings.js'
import { deadLetterOf, type DeadLetters, fitted, prepareLetterTopic, sentBack } from '../processing/dead-letters.js'
import { checkDeadLetterTopic } from '../processing/run-options.js'
import type { ProducerRecord } from '../producer-options.js'
import { type BytesLike, bytesOrNull, headerPairs } from '../text-bytes.js'
import type { Transaction } from '../transaction-types.js'
import type { OpenTransaction } from './open-transaction.js'

type EachRecord = (record: ConsumedRecord, tx: Transaction) => unknown

const placeOf = ({ topic, partition, offset }: ConsumedRecord): string => `${topic} ${partition} ${offset}`

export class TransformLetters {
  private readonly consumer: RunConsumer
  private readonly letters: Pick<DeadLetters, 'topic' | 'group'>
  private readonly warnings: DeadLetterWarnings
  /** The errors of records whose transaction was aborted for them, by place. */
  private readonly failed = new Map<string, unknown>()
  private written: { place: string; record: ConsumedRecord; error: unknown }[] = []
  /** Whether the current transaction is being aborted for a record. */
  private isRepeating = false

  constructor(consumer: RunConsumer, topic: string) {
    const { client, options } = consumer
    checkDeadLetterTopic(topic, options)
    this.consumer = consumer
    this.letters = { topic, group: options.group ?? options.name }
    this.warnings = new DeadLetterWarnings(topic, client.server, (warning) => warn(options, warning))
  }

  async prepare(): Promise<this> {
    await prepareLetterTopic(this.consumer.client, this.letters.topic)
    this.consumer.feed.driver?.alsoRead?.(this.letters.topic)
    void this.consumer.whenEnded.then(() => this.warnings.end())
    return this
  }

  call(eachRecord: EachRecord, stored: ConsumedRecord, open: OpenTransaction): unknown {
    const record = stored.topic === this.letters.topic ? sentBack(stored, this.letters.group ?? '') : stored
    if (record === undefined) return undefined
    const writeLetter = (error: unknown): void => {
      open.handle.write(fitted(deadLetterOf(this.letters, record, error, 1), open.compression))
      this.written.push({ place: placeOf(stored), record, error })
    }
    if (this.failed.size > 0 && this.failed.has(placeOf(stored))) return writeLetter(this.failed.get(placeOf(stored)))
    const held = new HeldWrites(open.handle)
    const fail = (error: unknown): void => {
      // An outage is not the record's fault.
      if (StreamBusError.is(error) && error.retriable) open.failure ??= error
      if (open.isOver || (open.failure !== undefined && !open.isRefused)) throw error
      if (!held.isReleased) return writeLetter(error)
      this.failed.set(placeOf(stored), error)
      this.isRepeating = true
      throw error
    }
    try {
      const result = eachRecord(record, held.tx)
      if (typeof (result as PromiseLike<unknown> | undefined)?.then !== 'function') return void held.release()
      return Promise.resolve(result)
        .then(() => held.release())
        .catch(fail)
    } catch (error) {
      return fail(error)
    }
  }

  committed(): void {
    for (const { place, record, error } of this.written.splice(0)) {
      const { topic, partition, offset } = record
      this.failed.delete(place)
      this.warnings.add({ topic, partition, offset, lastOffset: offset }, error, Date.now())
    }
  }

  /** Returns true if the transaction was aborted only to set a record aside. */
  aborted(): boolean {
    const { isRepeating } = this
    this.isRepeating = false
    this.written = []
    return isRepeating
  }
}

/** The program may reuse its bytes as soon as `write` returns. */
function copyOf(given: BytesLike | null, what: string): BytesLike | null {
  if (typeof given === 'string' || given === null) return given
  return new Uint8Array(bytesOrNull(given, what)!)
}

class HeldWrites {
  isReleased = false
  private readonly real: Transaction
  private readonly records: ProducerRecord[] = []

  readonly tx: Transaction = {
    write: (record) => (this.isReleased ? this.real.write(record) : this.hold(record)),
    send: (record) => this.release().send(record),
    sendBatch: (records) => this.release().sendBatch(records),
    ready: () => this.real.ready(),
  }

  constructor(real: Transaction) {
    this.real = real
  }

  release(): Transaction {
    this.isReleased = true
    for (const record of this.records.splice(0)) this.real.write(record)
    return this.real
  }

  private hold(record: ProducerRecord): true {
    const key = copyOf(record.key ?? null, 'key')
    const headers = headerPairs(record.headers).map(([name, value]) => [name, copyOf(value, `header ${name}`)] as const)
    // The spread keeps unknown fields for the producer to report, but no getters.
    const { topic, partition, timestampMs } = record
    this.records.push({ ...record, topic, partition, timestampMs, key, value: copyOf(record.value, 'value'), headers })
    return true
  }
}
