/**
 * Sends the records of one transaction, and remembers the first failure.
 * Runs on: main thread of clients, browsers. Touches: a producer of its own.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Identify } from '../batch-sender.js'
import { nonTextBytes } from '../non-text-bytes.js'
import type { Producer } from '../producer.js'
import type { ProducerOptions, ProducerRecord } from '../producer-options.js'
import type { Transaction } from '../transaction-types.js'

export type MakeProducer = (options: ProducerOptions, identify: Identify) => Producer

export interface Identity {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * Checks the record at once. The producer would do so only after looking up the topic, when the program has moved on to
 * another record.
 */
function checked(record: ProducerRecord): ProducerRecord {
  if (typeof record?.key !== 'string') nonTextBytes(record?.key ?? null, 'key')
  if (typeof record?.value !== 'string') nonTextBytes(record?.value, 'value')
  return record
}

/** The failure aborts the transaction, so the records that were acknowledged are not stored either. */
function asAborted(error: Error & { mayBeStored?: boolean }): never {
  delete error.mayBeStored
  throw error
}

export class OpenTransaction {
  readonly identity: Identity
  readonly compression: ProducerOptions['compression']
  /** Whether the broker may know about this transaction. */
  isUsed = false
  failure: StreamBusError | undefined
  /** Whether `failure` was thrown synchronously by the call that caused it. */
  isRefused = false
  isOver = false
  private readonly producer: Producer

  /** What the program gets. */
  readonly handle: Transaction = {
    write: (record) => this.use(() => this.producer.write(checked(record))),
    send: (record) => this.watched(this.use(() => this.producer.send(checked(record)))),
    sendBatch: (records) => this.watched(this.use(() => this.producer.sendBatch(records).catch(asAborted))),
    ready: () => this.producer.ready(),
  }
  /** The pending sends. They are tracked because `sendBatch` queues its records only as buffer space frees up. */
  private readonly sending = new Set<Promise<unknown>>()

  constructor(identity: Identity, options: ProducerOptions, makeProducer: MakeProducer) {
    this.identity = identity
    this.compression = options.compression
    const onDelivery: ProducerOptions['onDelivery'] = (report) => {
      this.failure ??= report.error
      options.onDelivery?.(report)
    }
    const own = { ...options, lingerMs: options.lingerMs ?? 0, transactionalId: undefined, onDelivery }
    this.producer = makeProducer(own, async ({ hadIdentity, topic, partition }) => {
      if (!hadIdentity) return { ...identity, isTransactional: true }
      throw new StreamBusError(
        'TRANSACTION_ABORTABLE',
        `${topic}-${partition} lacks earlier records of the transaction`,
        { remedy: 'Run it again.' },
      )
    })
  }

  /** Wrap every call that reaches the broker in this. Throws once the transaction has ended. */
  use<Result>(send: () => Result): Result {
    if (this.isOver) {
      throw new StreamBusError('USAGE', 'the transaction has ended', {
        remedy: 'Await everything that uses tx before your function returns.',
      })
    }
    this.isUsed = true
    try {
      return send()
    } catch (error) {
      this.isRefused ||= this.failure === undefined
      this.failure ??= StreamBusError.from(error)
      throw error
    }
  }

  private watched<Result>(sent: Promise<Result>): Promise<Result> {
    const settled: Promise<unknown> = sent.then(
      () => this.sending.delete(settled),
      (error: unknown) => void (this.failure ??= StreamBusError.from(error)),
    )
    this.sending.add(settled)
    return sent
  }

  /** Takes no more records. Resolves when all are acknowledged, and rejects if one has failed. */
  async flush(): Promise<void> {
    this.isOver = true
    if (this.failure === undefined) await Promise.all([this.producer.flush(), ...this.sending])
    if (this.failure !== undefined) throw this.failure
  }

  /** Drops what is not sent yet. */
  close(): void {
    this.isOver = true
    // Ignore the error, because the failed records belong to an aborted transaction.
    this.producer.close({ signal: AbortSignal.abort() }).catch(() => {})
  }
}
