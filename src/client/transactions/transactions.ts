/**
 * The transactions of one producer: gets its epochs, runs one transaction at a time, and commits or aborts it.
 * Runs on: main thread of clients, browsers. Touches: the connection, a timer.
 *
 * After an error, nothing from the transaction is visible, unless the error is a commit that got no response. That case
 * ends the producer, because rerunning the transaction could do its work twice.
 */
import { backoffMs } from '#core/client/backoff.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  Api,
  readEndTransactionResponse,
  readInitTransactionsResponse,
  readListTransactionsResponse,
  writeAbortTransactionRequest,
  writeEndTransactionRequest,
  writeInitTransactionsRequest,
  writeListTransactionsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { TransactionList, UnfinishedTransaction } from '#core/coordinators/transaction/transaction-list.js'
import type { Call, CallOptions, Connection } from '../connection.js'
import type { Consumer } from '../consumer.js'
import { call } from '../call.js'
import type { Producer } from '../producer.js'
import type { Topics } from '../topics.js'
import type { ProducerOptions } from '../producer-options.js'
import type { Transaction, TransformOptions } from '../transaction-types.js'
import { loadPart } from '../load-part.js'
import { delay, orAborted } from '../waiter.js'
import { type Identity, type MakeProducer, OpenTransaction } from './open-transaction.js'
import type { EachRecord } from './transform.js'

const init = call(Api.InitTransactions, writeInitTransactionsRequest, readInitTransactionsResponse)
const end = call(Api.EndTransaction, writeEndTransactionRequest, readEndTransactionResponse)
const list = call(Api.ListTransactions, writeListTransactionsRequest, readListTransactionsResponse)
const abort = call(Api.AbortTransaction, writeAbortTransactionRequest, () => {})

const backoff = { firstMs: 10, maxMs: 500 }
/** The timeout is short, because an abort only saves readers from waiting for the transaction to time out. */
const abortTimeoutMs = 5000
const takenOver = ['PRODUCER_FENCED', 'INVALID_PRODUCER_ID_MAPPING']

const runAgain = 'Run it again.'
const checkOutcome =
  'Create a new producer, and check the outcome before you repeat the work. After transform(), just start again.'

function usage(message: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}

export class Transactions {
  private readonly connection: Connection
  private readonly options: ProducerOptions
  private readonly makeProducer: MakeProducer
  private readonly timeoutMs: number
  private readonly requestTimeoutMs: number
  private identity: Identity = { producerId: -1, producerEpoch: -1 }
  /** False at first, and after an abort that got no response. */
  private isEpochNew = false
  /** The error that prevents further transactions. */
  private fatal: StreamBusError | undefined
  private last: Promise<unknown> = Promise.resolve()
  private runningCount = 0
  private transformCount = 0
  private timeoutCount = 0
  private isClosed = false
  /** Stops waiting for the program's function. */
  private interrupt: ((error: StreamBusError) => void) | undefined

  /** `ProducerClass` is passed in rather than imported, because pages have already loaded it. */
  constructor(connection: Connection, topics: Topics, options: ProducerOptions, ProducerClass: typeof Producer) {
    this.connection = connection
    this.options = options
    this.makeProducer = (own, identify) => new ProducerClass(connection, topics, own, undefined, identify)
    this.timeoutMs = options.transactionTimeoutMs ?? 30_000
    this.requestTimeoutMs = options.deliveryTimeoutMs ?? 120_000
  }

  async run<Result>(act: (tx: Transaction) => Result | Promise<Result>): Promise<Result> {
    if (typeof act !== 'function') {
      throw usage(
        'transaction() needs a function',
        'Use producer.transaction(async (tx) => { ... }). It commits when that returns.',
      )
    }
    if (this.transformCount > 0)
      throw usage('the producer is busy with transform()', 'In its function, write through tx.')
    return await this.runOpen(async (open) => act(open.handle))
  }

  transform(consumer: Consumer, eachRecord: EachRecord, options: TransformOptions = {}): Promise<void> {
    this.connection.checkOptions('transform()', options, { endOnSignal: 1, deadLetters: 1 })
    this.transformCount++
    return loadPart(import('./transform.js'))
      .then(({ transform }) => transform(this, consumer, eachRecord, options))
      .finally(() => this.transformCount--)
  }

  runOpen<Result>(act: (open: OpenTransaction) => Promise<Result>): Promise<Result> {
    if (this.isClosed) return Promise.reject(usage('the producer is closed', 'Make another producer.'))
    const { timeoutCount } = this
    const result = this.last.then(() => {
      if (this.timeoutCount === timeoutCount) return this.runNow(act)
      // This transaction may be nested in the one that timed out, which was then waiting for it.
      throw new StreamBusError('TRANSACTION_ABORTABLE', 'the transaction before this one has timed out', {
        remedy: runAgain,
      })
    })
    this.runningCount++
    this.last = result.catch(() => {}).then(() => this.runningCount--)
    return result
  }

  /** Waits for the transactions that were started. */
  async close({ signal }: CallOptions): Promise<void> {
    this.isClosed = true
    if (this.runningCount === 0) return
    await (signal === undefined ? this.last : orAborted(this.last, signal)).catch((error: unknown) => {
      this.fatal ??= usage('the producer was closed before the transaction ended', 'Await it before you close.')
      this.interrupt?.(this.fatal)
      throw error
    })
  }

  private async runNow<Result>(act: (open: OpenTransaction) => Promise<Result>): Promise<Result> {
    if (this.fatal !== undefined) throw this.fatal
    if (!this.isEpochNew) await this.start()
    const open = new OpenTransaction(this.identity, this.options, this.makeProducer)
    try {
      const result = await this.inTime(act(open).then((value) => open.flush().then(() => value)))
      if (open.isUsed) await this.commit()
      return result
    } catch (error) {
      open.close()
      if (open.isUsed && this.fatal === undefined) await this.abort()
      throw this.explained(error)
    } finally {
      open.close()
    }
  }

  private async start(): Promise<void> {
    const { transactionalId, acks = -1, idempotent = true } = this.options
    if (typeof transactionalId !== 'string') {
      throw usage('the producer has no transactionalId', "Use client.producer({ transactionalId: 'NAME' }).")
    }
    if (acks === 0 || !idempotent) throw usage('a transaction needs acknowledgements', 'Leave out acks and idempotent.')
    const { timeoutMs } = this
    if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs >= 2 ** 31) {
      throw usage(
        `transactionTimeoutMs is ${timeoutMs}`,
        "Use a whole number from 1 to the broker's maxTransactionTimeoutMs.",
      )
    }
    await this.nextEpoch(init({ transactionalId, timeoutMs, ...this.identity }))
  }

  private async inTime<Result>(work: Promise<Result>): Promise<Result> {
    let timer: ReturnType<typeof setTimeout> | undefined
    const timeout = new Promise<never>((_, reject) => {
      const message = `the transaction took longer than transactionTimeoutMs (${this.timeoutMs}), and was aborted`
      this.interrupt = reject
      timer = setTimeout(() => {
        const nested = this.runningCount > 1 ? " Transactions can't be nested: inside one, write through its tx." : ''
        const remedy = `If it needs that long, raise transactionTimeoutMs.${nested}`
        this.timeoutCount++
        reject(new StreamBusError('TRANSACTION_ABORTABLE', message, { remedy }))
      }, this.timeoutMs)
    })
    return await Promise.race([work, timeout]).finally(() => clearTimeout(timer))
  }

  private async commit(): Promise<void> {
    try {
      await this.finish(true, this.requestTimeoutMs)
    } catch (cause) {
      const { name, message } = StreamBusError.from(cause)
      if (name === 'TRANSACTION_ABORTABLE') throw new StreamBusError(name, message, { remedy: runAgain })
      if (name === 'INVALID_TXN_STATE') throw cause
      // Even a refusal may be the response to a retry whose first attempt succeeded.
      const what = `the transaction may be committed: ${message}`
      if (name !== 'PRODUCER_FENCED') {
        this.fatal = new StreamBusError('TRANSACTION_OUTCOME_UNKNOWN', what, { cause, remedy: checkOutcome })
      }
      // Later calls fail with `fatal` too, but store nothing.
      throw Object.assign(new StreamBusError(this.fatal!.name, what, this.fatal), { mayBeStored: true })
    }
  }

  /** Never rejects. */
  private async abort(): Promise<void> {
    this.isEpochNew = false
    // If this fails, the next transaction aborts it on starting, or the broker does at its timeout.
    await this.finish(false, Math.min(abortTimeoutMs, this.requestTimeoutMs)).catch(() => {})
  }

  private async finish(commit: boolean, requestTimeoutMs: number): Promise<void> {
    const request = { transactionalId: this.options.transactionalId!, ...this.identity, commit }
    await this.nextEpoch(end(request), requestTimeoutMs)
  }

  /** Only these requests can show a takeover. Any other may be late, and belong to a transaction that has ended. */
  private async nextEpoch(request: Call<Identity>, requestTimeoutMs?: number): Promise<void> {
    try {
      this.identity = await this.ask(request, requestTimeoutMs)
      this.isEpochNew = true
    } catch (error) {
      if (StreamBusError.is(error) && takenOver.includes(error.name)) this.fatal = error
      throw error
    }
  }

  /** A write or an offset only shows that the epoch is stale. The response to the abort has revealed the cause. */
  private explained(error: unknown): unknown {
    if (!StreamBusError.is(error) || error.mayBeStored) return error
    if (![...takenOver, 'INVALID_PRODUCER_EPOCH'].includes(error.name)) return error
    const message = 'the broker has aborted the transaction, at its timeout or for an operator'
    return this.fatal ?? new StreamBusError('TRANSACTION_ABORTABLE', message, { cause: error, remedy: runAgain })
  }

  /** Retries until there is a response or the timeout expires. */
  async ask<Response>(request: Call<Response>, requestTimeoutMs = this.requestTimeoutMs): Promise<Response> {
    const late = new AbortController()
    let last: StreamBusError | undefined
    const timer = setTimeout(() => {
      const because = last === undefined ? '' : `; last: ${last.message}`
      late.abort(
        new StreamBusError(
          'REQUEST_TIMED_OUT',
          `the coordinator did not answer within ${requestTimeoutMs} ms${because}`,
        ),
      )
    }, requestTimeoutMs)
    try {
      for (let attempt = 0; ; attempt++) {
        try {
          return await this.connection.request(request, { signal: late.signal })
        } catch (error) {
          last = StreamBusError.from(error)
          if (!last.retriable || late.signal.aborted || this.connection.state === 'closed') throw error
        }
        await delay(backoffMs(attempt, backoff, Math.random()), late.signal)
      }
    } finally {
      clearTimeout(timer)
    }
  }
}

export async function listTransactions(
  connection: Connection,
  options: CallOptions & { readonly transactionalId?: string | undefined },
): Promise<TransactionList> {
  connection.checkOptions('listTransactions()', options, { signal: 1, transactionalId: 1 })
  const { transactionalId = '', signal } = options
  const { json } = await connection.request(list({ transactionalId }), { signal })
  return JSON.parse(new TextDecoder().decode(json)) as TransactionList
}

export function abortTransaction(
  connection: Connection,
  { producerId, producerEpoch }: Pick<UnfinishedTransaction, 'producerId' | 'producerEpoch'>,
  options: CallOptions,
): Promise<void> {
  if (Number.isSafeInteger(producerId) && Number.isInteger(producerEpoch)) {
    return connection.request({ ...abort({ producerId, producerEpoch }), isRepeatable: false }, options)
  }
  throw usage('abortTransaction() needs producerId and producerEpoch', 'Pass an entry of listTransactions().')
}
