/**
 * Sends records in batches, by size and time. It is idempotent, keeps the order within a partition, and retries after
 * lost connections.
 * Runs on: main thread of clients, browsers. Touches: the batch sender, what is known of topics.
 *
 * `write` is the fast path: nothing is allocated for a record beyond what the caller made. `send` gives a promise for
 * each record. The build leaves statements with the label `withSpans` out of the bundles for browsers.
 */
/* oxlint-disable no-unused-labels */
import type { ProduceBatch } from '#core/client/produce-batch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type HeaderBytes, noHeaders } from '#core/storage/log/record-batch-builder.js'
import { addAsyncDispose } from './async-dispose.js'
import { BatchSender, type Identify, type Slot } from './batch-sender.js'
import { rejectAtCaller, withCallerStack } from './caller-stack.js'
import { checkCallOptions } from './check-options.js'
import type { CallOptions, Connection, ConnectionUser } from './connection.js'
import type { ConsumedRecord } from './consumed-record.js'
import type { Consumer } from './consumer.js'
import { loadTransactions } from './load-transactions.js'
import type { Transaction, TransformOptions } from './transaction-types.js'
import type { Transactions } from './transactions/transactions.js'
import { inspect, type InspectArguments, inspectAs } from './inspect.js'
import {
  checkRecordNames,
  type DeliveryReport,
  hasUnknownField,
  inRange,
  MiB,
  type Partitioner,
  type ProducerOptions,
  type ProducerRecord,
  type RecordMetadata,
  senderOptionsOf,
} from './producer-options.js'
import { ProducerTopic, type Resolve, type TopicHost } from './producer-topic.js'
import { RecordEncoder } from './record-encoder.js'
import { SendGroup } from './send-group.js'
import { bytesOrNull } from './text-bytes.js'
import type { Topics, TopicWatcher } from './topics.js'
import {
  type EndSpan,
  endSpan,
  findTracing,
  type TracedRecord,
  type Tracing,
  withTraceHeaders,
} from './trace-context.js'
import { abortable, orAborted, type Waiter } from './waiter.js'

/** Undefined while it is in use, because a callback or a getter may write another record meanwhile. */
let idleEncoder: RecordEncoder | undefined

/** Sends records to any topic. Get one from `client.producer()`, and close it when you are done. */
export class Producer {
  private readonly connection: Connection
  private readonly known: Topics
  /** @internal */
  readonly sender: BatchSender
  private readonly user: ConnectionUser & TopicWatcher
  private readonly host: TopicHost
  private readonly batchBytes: number
  private readonly bufferBytes: number
  private readonly partitioner: Partitioner | undefined
  private readonly onDelivery: ((report: DeliveryReport) => void) | undefined
  private readonly onEnd: () => void
  private readonly topics = new Map<string, ProducerTopic>()
  private lastTopic: ProducerTopic | undefined
  private lastBatch: ProduceBatch | undefined
  private tracing: Tracing | undefined = findTracing()
  private bufferedBytes = 0
  private readonly readyWaiters = new Set<Waiter>()
  private refusal: StreamBusError | undefined
  private unreported: StreamBusError | undefined
  private isClosed = false
  /** @internal */
  readonly options: ProducerOptions
  private transactions: Promise<Transactions> | undefined

  /** @internal Made by `client.producer`. Throws USAGE and UNSUPPORTED_COMPRESSION_TYPE. */
  constructor(
    connection: Connection,
    known: Topics,
    options: ProducerOptions = {},
    onEnd: () => void = () => {},
    identify?: Identify,
  ) {
    this.options = options
    this.connection = connection
    this.known = known
    this.onEnd = onEnd
    const senderOptions = senderOptionsOf(options, connection.platform)
    senderOptions.identify = identify
    this.batchBytes = senderOptions.partition.batchBytes
    this.bufferBytes = inRange('bufferBytes', options.bufferBytes ?? 32 * MiB, 1, 2 ** 36)
    this.partitioner = options.partitioner
    this.onDelivery = options.onDelivery
    this.sender = new BatchSender(connection, senderOptions, {
      finished: (batch, slot) => this.finished(batch, slot),
      due: (slot) => this.topics.get(slot.topic)?.partitioner.batchSealed(slot.partition),
      partitionUnknown: (slot) => this.topics.get(slot.topic)?.lookAgain(),
      refusedForNow: (error) => options.onRetry?.(error),
    })
    this.host = {
      known,
      sender: this.sender,
      deliveryTimeoutMs: senderOptions.partition.deliveryTimeoutMs,
      append: (topic, record, resolve) =>
        resolve === undefined ? this.append(topic, record) : this.appendAwaited(topic, record, resolve),
      charge: (sizeBytes) => (this.bufferedBytes += sizeBytes),
      failed: (topic, recordCount, error) => this.reportHeld(topic.name, recordCount, error),
      wakeReady: () => this.wakeReady(),
      dropped: (topic) => {
        this.topics.delete(topic.name)
        if (this.lastTopic === topic) this.lastTopic = undefined
      },
    }
    this.user = {
      ready: (isOtherCluster) => (isOtherCluster ? this.clusterChanged() : this.sender.reconnected()),
      refused: (error) => this.refused(error),
      lost: (error) => this.sender.lost(error),
      tick: (nowMs) => {
        this.tracing = findTracing()
        this.sender.tick(nowMs)
        for (const topic of this.topics.values()) topic.expireHeld(nowMs)
      },
      topicNames: () => this.topics.keys(),
      topicFound: (info) => this.topics.get(info.name)?.adoptIfGrown(info),
    }
    connection.addUser(this.user)
    known.watchers.add(this.user)
  }

  /**
   * Queues a record and returns immediately, without a promise. If it returns false, wait for `ready()` before you
   * write more. `onDelivery` reports failures; without it, `flush` and `close` reject.
   * @example
   * if (!producer.write({ topic: 'orders', value: 'two apples' })) await producer.ready()
   */
  write(record: ProducerRecord): boolean {
    return this.appendUsual(record) ? this.bufferedBytes < this.bufferBytes : this.writeAny(record)
  }

  /**
   * The short path, for bytes that only have to join an open batch. Returns false and adds nothing for any other
   * record, so `writeAny` reports every mistake.
   */
  private appendUsual(record: ProducerRecord): boolean {
    const topic = this.lastTopic
    if (topic === undefined || topic.name !== record.topic) return false
    const { key = null, value } = record
    if (!(value instanceof Uint8Array) || !(key === null || key instanceof Uint8Array)) return false
    if (record.headers !== undefined || record.timestampMs !== undefined || hasUnknownField(record)) return false
    if (this.tracing !== undefined || this.partitioner !== undefined) return false
    const slot = topic.slots[record.partition ?? topic.partitioner.partitionOf(key)]
    if (slot === undefined || !slot.isLingering) return false
    const sizeBytes = slot.producer.appendSmall(key, value, this.sender.nowMs())
    this.bufferedBytes += sizeBytes
    return sizeBytes > 0
  }

  private writeAny(record: ProducerRecord): boolean {
    const topic = this.topicOf(record.topic)
    const traced = this.checkedAndTraced(record)
    if (topic.isUnknown(record.partition)) {
      topic.hold(traced)
      return false
    }
    this.append(topic, traced)
    return this.bufferedBytes < this.bufferBytes
  }

  /**
   * Sends a record. Resolves with its offset when it is acknowledged. If `signal` fires first, the call rejects, but
   * the record may still be stored.
   * @example
   * const { partition, offset } = await producer.send({ topic: 'orders', key: 'alice', value: 'two apples' })
   */
  send(record: ProducerRecord, options?: CallOptions): Promise<RecordMetadata> {
    return options === undefined ? this.sendOne(record) : this.sendWith(record, options)
  }

  private async sendWith(record: ProducerRecord, options: CallOptions): Promise<RecordMetadata> {
    checkCallOptions(options)
    const { signal } = options
    return signal === undefined ? this.sendOne(record) : orAborted(this.sendOne(record), signal)
  }

  private sendOne(record: ProducerRecord): Promise<RecordMetadata> {
    return new Promise((resolve) => {
      const topic = this.topicOf(record.topic)
      const traced = this.checkedAndTraced(record)
      if (topic.isUnknown(record.partition)) topic.hold(traced, resolve)
      else this.appendAwaited(topic, traced, resolve)
    })
  }

  /**
   * Sends many records. Resolves with their offsets, in the same order, when all are acknowledged. If some fail, it
   * rejects with the first error and the number of failures; the others are stored.
   * @example
   * await producer.sendBatch([{ topic: 'orders', value: 'a pear' }, { topic: 'orders', value: 'a plum' }])
   */
  async sendBatch(records: Iterable<ProducerRecord>, options: CallOptions = {}): Promise<RecordMetadata[]> {
    checkCallOptions(options)
    const { signal } = options
    // Any other iterable can be read only once, so there an unknown field fails its own record.
    if (Array.isArray(records)) for (const record of records) checkRecordNames(record)
    const group = new SendGroup()
    for (const record of records) {
      if (!this.hasBufferSpace()) await this.ready({ signal })
      let traced: TracedRecord | undefined
      try {
        const isNew = this.topicOf(record.topic).isUnknown(record.partition)
        traced = this.checkedAndTraced(record)
        if (isNew) await this.lookUp(record, signal)
        const { partition } = this.append(this.topicOf(record.topic), traced)
        const batch = this.lastBatch!
        if (group.add(record.topic, partition, batch)) whenDone(batch, () => group.finished(batch))
      } catch (error) {
        withSpans: traced?.[endSpan]?.(error)
        signal?.throwIfAborted()
        group.addFailed(StreamBusError.from(error))
      }
    }
    return signal === undefined ? await group.whenDone() : await orAborted(group.whenDone(), signal)
  }

  /**
   * Runs `act`, and commits what it has sent through `tx`: consumers get all of those records, or none. If `act` throws
   * or a record fails, the transaction is aborted and this rejects. Transactions of one producer run one at a time.
   * @example
   * await producer.transaction((tx) => {
   *   tx.write({ topic: 'accounts', key: 'alice', value: '-5' })
   *   tx.write({ topic: 'accounts', key: 'bob', value: '+5' })
   * })
   */
  async transaction<Result>(act: (tx: Transaction) => Result | Promise<Result>): Promise<Result> {
    return (await this.loadTransactions()).run(act)
  }

  /**
   * Calls `eachRecord` for every record that a consumer with a `group` or `name` reads. What it sends through `tx` is
   * committed together with the consumer's position, so each record takes effect exactly once. Resolves when the
   * consumer ends.
   * @example
   * await producer.transform(consumer, (record, tx) => tx.write({ topic: 'loud', value: record.text().toUpperCase() }))
   */
  async transform(
    consumer: Consumer,
    eachRecord: (record: ConsumedRecord, tx: Transaction) => unknown,
    options?: TransformOptions,
  ): Promise<void> {
    return (await this.loadTransactions()).transform(consumer, eachRecord, options)
  }

  /** @internal */
  loadTransactions(): Promise<Transactions> {
    const { connection, known, options } = this
    this.transactions ??= loadTransactions().then((part) => new part.Transactions(connection, known, options, Producer))
    return this.transactions
  }

  /** Resolves when the buffer has space for more records. */
  ready(options?: CallOptions): Promise<void> {
    checkCallOptions(options)
    if (this.hasBufferSpace()) return Promise.resolve()
    return abortable((waiter) => {
      this.readyWaiters.add(waiter)
      return () => this.readyWaiters.delete(waiter)
    }, options?.signal)
  }

  private hasBufferSpace(): boolean {
    if (this.isClosed) return true
    if (this.bufferedBytes >= this.bufferBytes) return false
    for (const topic of this.topics.values()) if (topic.held.length > 0) return false
    return true
  }

  /**
   * Sends what is queued and waits until it is acknowledged. Rejects with the first error that nothing else has
   * reported.
   */
  async flush(options: CallOptions = {}): Promise<void> {
    checkCallOptions(options)
    while (!this.isAllDone()) {
      this.sender.sealAll()
      await abortable((waiter) => {
        this.whenUnfinishedDone(waiter)
        return undefined
      }, options.signal)
    }
    const error = this.unreported
    this.unreported = undefined
    if (error !== undefined) throw withCallerStack(error)
  }

  private isAllDone(): boolean {
    for (const topic of this.topics.values()) if (topic.held.length > 0) return false
    return this.sender.slots.every((slot) => slot.producer.isIdle)
  }

  private whenUnfinishedDone(waiter: Waiter): void {
    let left = 1
    const done = () => {
      if (--left === 0) waiter.resolve()
    }
    for (const topic of this.topics.values()) {
      if (topic.resolving === undefined) continue
      left++
      void topic.resolving.then(done)
    }
    for (const slot of this.sender.slots) {
      for (const batch of slot.producer.unfinished) {
        left++
        whenDone(batch.whole ?? batch, done)
      }
    }
    done()
  }

  /** Flushes and closes. Records that are still unacknowledged when `signal` fires fail. */
  async close(options: CallOptions = {}): Promise<void> {
    checkCallOptions(options)
    if (this.refusal !== undefined) return this.flush()
    if (this.isClosed) return
    try {
      if (this.transactions !== undefined) await (await this.transactions).close(options)
      await this.flush(options)
    } finally {
      this.end(new StreamBusError('NETWORK_EXCEPTION', 'the producer was closed before the record was acknowledged'))
    }
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal */
  [inspect](...how: InspectArguments): string {
    const { connection, bufferedBytes } = this
    const state = this.isClosed ? 'closed' : connection.state
    return inspectAs('Producer', { server: connection.address.text, state, bufferedBytes }, how)
  }

  private refused(error: StreamBusError): void {
    this.refusal = error
    this.end(error)
  }

  private end(error: StreamBusError): void {
    this.isClosed = true
    this.lastTopic = undefined
    this.onEnd()
    this.connection.removeUser(this.user)
    this.known.watchers.delete(this.user)
    this.sender.end(error)
    for (const topic of this.topics.values()) topic.failHeld(error)
    this.wakeReady()
  }

  // Taking records.

  private topicOf(name: string): ProducerTopic {
    const { lastTopic } = this
    return lastTopic !== undefined && lastTopic.name === name ? lastTopic : this.otherTopic(name)
  }

  private otherTopic(name: string): ProducerTopic {
    if (this.refusal !== undefined) throw this.refusal
    if (this.isClosed) throw new StreamBusError('USAGE', 'the producer is closed', { remedy: 'Make another producer.' })
    if (this.options.transactionalId !== undefined) {
      throw new StreamBusError('USAGE', 'the producer has a transactionalId', { remedy: 'Use transaction().' })
    }
    const topic = this.topics.get(name) ?? new ProducerTopic(name, this.host)
    this.topics.set(name, topic)
    this.lastTopic = topic
    return topic
  }

  private checkedAndTraced(record: ProducerRecord): TracedRecord {
    checkRecordNames(record)
    if (this.tracing === undefined) return record
    return (this.connection.platform.withSendSpan ?? withTraceHeaders)(record, this.tracing)
  }

  private append(topic: ProducerTopic, record: TracedRecord): Slot {
    withSpans: if (record[endSpan] !== undefined) return this.appendTraced(topic, record, record[endSpan])
    const { key = null, value, headers } = record
    const isBytes = value instanceof Uint8Array && (key === null || key instanceof Uint8Array)
    if (isBytes && headers === undefined) return this.appendBytes(topic, record, key, value, noHeaders)
    const encoder = idleEncoder ?? new RecordEncoder()
    idleEncoder = undefined
    try {
      // A partitioner may keep the bytes that it gets.
      const keyBytes = this.partitioner === undefined ? encoder.key(key) : bytesOrNull(key, 'key')
      const valueBytes = this.partitioner === undefined ? encoder.value(value) : bytesOrNull(value)
      const headerBytes = headers === undefined ? noHeaders : encoder.headers(headers)
      return this.appendBytes(topic, record, keyBytes, valueBytes, headerBytes)
    } finally {
      idleEncoder = encoder
    }
  }

  private appendTraced(topic: ProducerTopic, record: TracedRecord, end: EndSpan): Slot {
    try {
      const slot = this.append(topic, { ...record, [endSpan]: undefined })
      endWhenDone(this.lastBatch!, slot.partition, end)
      return slot
    } catch (error) {
      end(error)
      throw error
    }
  }

  private appendBytes(
    topic: ProducerTopic,
    { timestampMs, partition: given }: ProducerRecord,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly HeaderBytes[],
  ): Slot {
    const { sender, partitioner } = this
    if (timestampMs !== undefined) checkTimestamp(timestampMs)
    const chosen =
      given === undefined && partitioner !== undefined ? this.partitionBy(partitioner, topic, key, value) : given
    let slot: Slot
    for (;;) {
      const partition = chosen ?? topic.partitioner.partitionOf(key)
      slot = topic.slots[partition] ?? topic.addSlot(partition)
      if (!slot.producer.isFullFor(key, value, headers)) break
      sender.growOrSeal(slot)
    }
    const { producer } = slot
    const nowMs = sender.nowMs()
    const before = producer.openBatch?.memoryBytes ?? 0
    const batch = producer.append(key, value, timestampMs ?? nowMs, headers, nowMs)
    this.bufferedBytes += batch.memoryBytes - before
    if (batch.memoryBytes >= this.batchBytes && !batch.isGrown) sender.sealFull(slot)
    else if (!slot.isLingering) sender.linger(slot)
    // Comparing is cheaper than the garbage collector's write barrier.
    if (this.lastBatch !== batch) this.lastBatch = batch
    return slot
  }

  private appendAwaited(topic: ProducerTopic, record: ProducerRecord, resolve: Resolve): void {
    const slot = this.append(topic, record)
    const batch = this.lastBatch!
    const index = batch.recordCount - 1
    batch.awaitedCount++
    whenDone(batch, () => {
      const error = batch.errorOf(index)
      if (error !== undefined) return resolve(rejectAtCaller(error))
      resolve({ topic: slot.topic, partition: slot.partition, offset: batch.offsetOf(index) })
    })
  }

  private partitionBy(
    partitioner: Partitioner,
    { name: topic, info }: ProducerTopic,
    key: Uint8Array | null,
    value: Uint8Array | null,
  ): number {
    const partitionCount = info!.partitions.length
    const partition = partitioner({ topic, key, value, partitionCount })
    if (Number.isInteger(partition) && partition >= 0 && partition < partitionCount) return partition
    const what = `the partitioner gave ${String(partition)} for topic "${topic}"`
    throw new StreamBusError('USAGE', `${what}; expected 0 to ${partitionCount - 1}`, {
      remedy: 'Return a whole number below partitionCount.',
    })
  }

  private finished(batch: ProduceBatch, slot: Slot): void {
    if (batch.pieces === undefined) this.report(batch, slot)
    // For a split batch, this is called again for the whole after its last piece.
    if (batch.whole !== undefined) return
    this.bufferedBytes -= batch.memoryBytes
    if (batch.waiting !== undefined) for (const listener of batch.waiting) listener(batch)
    this.wakeReady()
  }

  private report(batch: ProduceBatch, { topic, partition }: Slot): void {
    const { onDelivery } = this
    const whole = batch.whole ?? batch
    const retryCount = Math.max(0, batch.attemptCount - 1)
    for (let index = batch.firstIndex; index < batch.firstIndex + batch.recordCount;) {
      const recordCount = batch.runAt(index)
      const error = batch.errorOf(index)
      if (onDelivery !== undefined) {
        const baseOffset = batch.offsetOf(index)
        const report: DeliveryReport = { topic, partition, baseOffset, recordCount, retryCount, error }
        callSafely(() => onDelivery(report))
      } else if (whole.awaitedCount < whole.recordCount) this.unreported ??= error
      index += recordCount
    }
  }

  private wakeReady(): void {
    if (this.readyWaiters.size === 0 || !this.hasBufferSpace()) return
    for (const waiter of this.readyWaiters) waiter.resolve()
  }

  private reportHeld(topic: string, recordCount: number, error: StreamBusError): void {
    const { onDelivery } = this
    if (onDelivery === undefined) this.unreported ??= error
    else callSafely(() => onDelivery({ topic, partition: -1, baseOffset: -1, recordCount, retryCount: 0, error }))
  }

  /** Looks up a record's topic. Rejects if it doesn't exist. */
  private async lookUp(record: ProducerRecord, signal: AbortSignal | undefined): Promise<void> {
    await this.known.getWith(record.topic, record.partition ?? 0, { signal })
    await this.topicOf(record.topic).lookUp()
  }

  /** Called when a different cluster answers at the address, so the topics have new ids. */
  private clusterChanged(): void {
    this.sender.clusterChanged()
    for (const topic of this.topics.values()) topic.lookAgain()
  }
}
addAsyncDispose(Producer)

function whenDone(batch: ProduceBatch, listener: (batch: ProduceBatch) => void): void {
  if (batch.state === 'done') return listener(batch)
  batch.waiting ??= []
  batch.waiting.push(listener)
}

/** Ends the span of the batch's newest record. */
function endWhenDone(batch: ProduceBatch, partition: number, end: EndSpan): void {
  const index = batch.recordCount - 1
  whenDone(batch, () => end(batch.errorOf(index), partition, batch.offsetOf(index)))
}

/** Rethrows a callback's error as an uncaught error, so that it doesn't break the connection. */
function callSafely(callback: () => void): void {
  try {
    callback()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}

function checkTimestamp(timestampMs: number): void {
  if (Number.isSafeInteger(timestampMs)) return
  throw new StreamBusError(
    'USAGE',
    `timestampMs is ${String(timestampMs)}; expected an integer: milliseconds since 1970`,
  )
}
