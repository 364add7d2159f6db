/**
 * An in-memory broker that follows a script: it refuses or loses requests, responds late or twice, and records which
 * rules a client breaks. The script fills its topic `tasks`, and the client fills its topic `results`.
 * Runs on: main. Touches: a port.
 */
import type { AddressInfo } from 'node:net'
import { type WebSocket, WebSocketServer } from 'ws'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import * as protocol from '#core/wire/protocol/codecs.generated.js'
import type { MessageHeader } from '#core/wire/protocol/frame.js'
import { listenError } from '#src/broker/gateway/listen-error.js'
import { type Breaks, recordsOf, type RuleName, type SentRecord } from './client-rules.js'
import { MemoryPartition } from './memory-partition.js'
import {
  type ConnectionOwner,
  type FrameStyle,
  ScriptedConnection,
  type Subscription,
  type WriteBody,
} from './scripted-connection.js'

const { Api } = protocol

export const token = 'conformance'
export const taskPartitions = 2
export const resultPartitions = 3

/** What becomes of a batch that the client produces. */
export type ProduceOutcome =
  'answer' | 'lose the request' | 'lose the answer' | 'answer twice' | 'answer late' | { readonly refuse: ErrorName }

export interface Attempt {
  readonly batch: RecordBatchView
  readonly partition: MemoryPartition
  /** Whether the log already has this batch. */
  readonly isStored: boolean
}

export interface Result extends SentRecord {
  readonly partition: number
}

export interface BrokerOptions {
  readonly port: number
  readonly idleTimeoutMs: number
}

const clusterId = 'c0f0a11ce0000000000000000000c0de'
const maxInFlightBytes = 256 * 1024
const maxCreditBytes = 64 * 1024
const maxFrameBytes = 1024 * 1024
const maxBatchesInFlight = 5
const lateMs = 200
/** Also the interval between checks for idle connections. */
const tickMs = 50

interface WaitingFetch {
  readonly connection: ScriptedConnection
  readonly header: MessageHeader
  readonly partition: MemoryPartition
  readonly request: protocol.FetchRequest
  readonly untilMs: number
}

export class ScriptedBroker implements ConnectionOwner {
  readonly breaks: Breaks = new Map()
  /** Every record that the client has stored, in arrival order. */
  readonly results: Result[] = []
  readonly tasks: readonly MemoryPartition[]
  frameStyle: FrameStyle = 'merged'
  outcomeOf: (attempt: Attempt) => ProduceOutcome = () => 'answer'
  /** While true, new connections are rejected. */
  isStarting = false
  /** When each connection was opened, including rejected ones. */
  readonly connectTimesMs: number[] = []
  clientName = ''
  /** Called after every event that may have changed the broker's state. */
  onChange: () => void = () => undefined
  private resultParts: readonly MemoryPartition[]
  private readonly known = new Map<number, MemoryPartition>()
  private readonly connections = new Set<ScriptedConnection>()
  private readonly server: WebSocketServer
  private readonly idleTimeoutMs: number
  private readonly timer: NodeJS.Timeout
  private fetches: WaitingFetch[] = []
  private nextPartitionId = 4001
  private nextProducerId = 70_001
  private topicVersion = 1

  private constructor(server: WebSocketServer, idleTimeoutMs: number) {
    this.server = server
    this.idleTimeoutMs = idleTimeoutMs
    this.tasks = this.newPartitions('tasks', taskPartitions)
    this.resultParts = this.newPartitions('results', resultPartitions)
    this.timer = setInterval(() => this.tick(), tickMs)
    server.on('connection', (socket) => this.accept(socket))
  }

  /** Listens on this machine only. Rejects with ADDRESS_IN_USE if the port is taken. */
  static async start({ port, idleTimeoutMs }: BrokerOptions): Promise<ScriptedBroker> {
    const server = new WebSocketServer({
      port,
      host: '127.0.0.1',
      maxPayload: maxFrameBytes,
      handleProtocols: (offered) => (offered.has('streambus.v1') ? 'streambus.v1' : false),
    })
    await new Promise<void>((resolve, reject) => {
      server.once('listening', resolve).once('error', (error) => reject(listenError(error, '127.0.0.1', port)))
    })
    return new ScriptedBroker(server, idleTimeoutMs)
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port
  }

  get lastProducerId(): number {
    return this.nextProducerId - 1
  }

  get openCount(): number {
    return this.connections.size
  }

  get hasClient(): boolean {
    return this.openCount > 0
  }

  /** Explains why no more tasks are sent, if the reason is a lack of credit. */
  get starvation(): string | undefined {
    for (const { subscriptions } of this.connections) {
      for (const { creditBytes, nextOffset, partition } of subscriptions.values()) {
        if (creditBytes > 0 || nextOffset === partition.endOffset) continue
        return `a subscription to tasks has ${creditBytes} bytes of credit, and the client grants no more`
      }
    }
    return undefined
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
    this.dropAll()
    await new Promise((resolve) => this.server.close(resolve))
  }

  broken(rule: RuleName, what: string): void {
    if (!this.breaks.has(rule)) this.breaks.set(rule, what)
  }

  // ---- what the script does

  private newPartitions(topic: string, count: number): MemoryPartition[] {
    return Array.from({ length: count }, (_, partition) => {
      const one = new MemoryPartition(topic, partition, this.nextPartitionId++)
      this.known.set(one.partitionId, one)
      return one
    })
  }

  addTasks(batches: readonly (readonly [partition: number, batch: Uint8Array])[]): void {
    for (const [partition, batch] of batches) this.tasks[partition]!.append(batch)
    this.serveAll()
  }

  /** Deletes and recreates the topic `results`, which gives its partitions new ids. */
  recreateResults(): void {
    this.resultParts = this.newPartitions('results', resultPartitions)
    this.topicVersion++
  }

  dropAll(): void {
    for (const connection of this.connections) connection.drop()
  }

  /** Closes all connections the way a restarting broker does. */
  shutDown(): void {
    for (const one of this.connections) one.fail('SHUTTING_DOWN', 'the broker is shutting down', 4503)
  }

  endSubscriptions(error: StreamBusError): void {
    for (const connection of this.connections) {
      for (const id of connection.subscriptions.keys()) this.endSubscription(connection, id, error)
      connection.flush()
    }
  }

  private endSubscription(connection: ScriptedConnection, subscriptionId: number, error: StreamBusError): void {
    const push = { subscriptionId, code: error.code, message: error.message, logStartOffset: -1 }
    connection.subscriptions.delete(subscriptionId)
    connection.push(Api.SubscriptionEnd, (body) => protocol.writeSubscriptionEndPush(body, push))
  }

  // ---- connections

  private accept(socket: WebSocket): void {
    this.connectTimesMs.push(performance.now())
    const connection = new ScriptedConnection(socket, this)
    if (this.isStarting) connection.fail('STARTING', 'the broker is starting', 4503)
    else this.connections.add(connection)
    this.onChange()
  }

  onClose(connection: ScriptedConnection): void {
    this.connections.delete(connection)
    this.fetches = this.fetches.filter((fetch) => fetch.connection !== connection)
    this.onChange()
  }

  onFrame(connection: ScriptedConnection): void {
    if (connection.isGreeted && !connection.isReady) {
      this.broken('handshake', 'a first frame without Authenticate')
      connection.fail('AUTHENTICATION_REQUIRED', 'Hello came without Authenticate in the same frame', 4401)
    }
    this.serveAll()
    this.onChange()
  }

  private tick(): void {
    const nowMs = performance.now()
    for (const connection of this.connections) {
      // A connection that the broker has closed stays in the set until the client lets go of it.
      if (!connection.isOpen || nowMs - connection.lastReceivedMs <= this.idleTimeoutMs) continue
      const what = `nothing came for ${this.idleTimeoutMs} ms`
      this.broken('ping', what)
      connection.fail('IDLE_TIMEOUT', what, 4408)
    }
    this.serveFetches()
    this.onChange()
  }

  // ---- requests

  onRequest(connection: ScriptedConnection, header: MessageHeader, body: ByteReader): void {
    const { api } = header
    if (!connection.isReady && api !== Api.Hello && api !== Api.Authenticate) {
      this.broken('handshake', `api ${api} before the handshake`)
      return connection.fail('HANDSHAKE_REQUIRED', `api ${api} came before Hello and Authenticate`, 4400)
    }
    try {
      const write = this.handle(connection, header, body)
      if (write !== undefined) connection.answer(header, write)
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      if (error.name === 'MALFORMED_FRAME') throw error
      connection.refuse(header, error)
    }
  }

  /** Returns the response's writer, or undefined if there is no response or it is sent separately. */
  private handle(connection: ScriptedConnection, header: MessageHeader, body: ByteReader): WriteBody | undefined {
    const read = <Request>(codec: { read: (reader: ByteReader) => Request }): Request => {
      const request = codec.read(body)
      body.expectEnd(`api ${header.api}`)
      return request
    }
    const { codecs } = protocol
    switch (header.api) {
      case Api.Hello:
        return this.hello(connection, read(codecs.Hello.request))
      case Api.Authenticate:
        return this.authenticate(connection, read(codecs.Authenticate.request))
      case Api.Ping:
        read(codecs.Ping.request)
        return (out) => protocol.writePingResponse(out, { brokerTimeMs: Date.now() })
      case Api.Metadata:
        return this.metadata(read(codecs.Metadata.request))
      case Api.InitProducerId:
        read(codecs.InitProducerId.request)
        return (out) =>
          protocol.writeInitProducerIdResponse(out, { producerId: this.nextProducerId++, producerEpoch: 0 })
      case Api.Produce:
        this.produce(connection, header, read(codecs.Produce.request))
        return undefined
      case Api.Fetch:
        return this.fetch(connection, header, read(codecs.Fetch.request))
      case Api.ListOffsets:
        return this.listOffsets(read(codecs.ListOffsets.request))
      case Api.Subscribe:
        return this.subscribe(connection, read(codecs.Subscribe.request))
      case Api.Unsubscribe:
        connection.subscriptions.delete(read(codecs.Unsubscribe.request).subscriptionId)
        return () => undefined
      case Api.Credit:
        this.credit(connection, read(codecs.Credit.request))
        return undefined
      default:
        throw new StreamBusError('INVALID_REQUEST', `the conformance broker doesn't support api ${header.api}`)
    }
  }

  private hello(connection: ScriptedConnection, { clientName }: protocol.HelloRequest): WriteBody {
    connection.isGreeted = true
    this.clientName = clientName
    const response = {
      protocolVersion: 1,
      brokerVersion: 'conformance',
      clusterId,
      brokerId: 0,
      maxFrameBytes,
      maxInFlightBytes,
      maxFetchBytes: maxCreditBytes,
      maxCreditBytes,
      idleTimeoutMs: this.idleTimeoutMs,
    }
    return (out) => protocol.writeHelloResponse(out, response)
  }

  private authenticate(connection: ScriptedConnection, request: protocol.AuthenticateRequest): WriteBody | undefined {
    if (request.token === token && request.mechanism === 'TOKEN') {
      connection.isReady = true
      return (out) => protocol.writeAuthenticateResponse(out, { principal: 'client', roles: ['produce', 'consume'] })
    }
    const what = `the mechanism is "${request.mechanism}" and the token "${request.token}"`
    this.broken('handshake', what)
    connection.fail('SASL_AUTHENTICATION_FAILED', what, 4401)
    return undefined
  }

  private metadata({ all, names }: protocol.MetadataRequest): WriteBody {
    const topics = [this.tasks, this.resultParts]
      .filter(([first]) => all || names.includes(first!.topic))
      .map((partitions) => ({
        name: partitions[0]!.topic,
        topicId: String(partitions[0]!.partitionId).padStart(32, '0'),
        partitions: partitions.map(({ partition, partitionId }) => {
          return { partition, partitionId, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
        }),
      }))
    const brokers = [{ brokerId: 0, host: '127.0.0.1', port: this.port }]
    return (out) => protocol.writeMetadataResponse(out, { clusterId, version: this.topicVersion, brokers, topics })
  }

  private partitionOf(partitionId: number): MemoryPartition {
    const partition = this.known.get(partitionId)
    if (partition === undefined) this.broken('frames', `partition id ${partitionId}, which Metadata never returned`)
    const isCurrent = partition !== undefined && [...this.tasks, ...this.resultParts].includes(partition)
    if (isCurrent) return partition
    throw new StreamBusError('UNKNOWN_TOPIC_ID', `there is no partition with the id ${partitionId}`)
  }

  // ---- producing

  private produce(connection: ScriptedConnection, header: MessageHeader, request: protocol.ProduceRequest): void {
    const { partitionId, acks, batch: bytes } = request
    if (acks !== -1 && acks !== 1) {
      this.broken('batches', `acks is ${acks}, so the client can't know whether a result is stored`)
    }
    this.countInFlight(connection, header.correlationId, partitionId, bytes.length)
    const partition = this.partitionOf(partitionId)
    const records = this.checkedRecords(bytes)
    const batch = new RecordBatchView(bytes)
    const knownOffset = partition.offsetOf(batch)
    const outcome = this.outcomeOf({ batch, partition, isStored: knownOffset !== undefined })
    if (outcome === 'lose the request') return connection.drop()
    if (typeof outcome === 'object')
      throw new StreamBusError(outcome.refuse, 'the conformance broker refuses this batch')
    const baseOffset = knownOffset ?? this.store(partition, bytes, records)
    if (outcome === 'lose the answer') return connection.drop()
    const answer = (): void =>
      connection.answer(header, (out) => protocol.writeProduceResponse(out, { baseOffset, logStartOffset: 0 }))
    if (outcome === 'answer late') return void setTimeout(() => (answer(), connection.flush()), lateMs)
    answer()
    if (outcome === 'answer twice') answer()
  }

  private countInFlight(one: ScriptedConnection, correlationId: number, partitionId: number, sizeBytes: number): void {
    const inFlight = [...one.unanswered.values()]
    const inFlightBytes = inFlight.reduce((sum, batch) => sum + batch.sizeBytes, 0)
    one.unanswered.set(correlationId, { partitionId, sizeBytes })
    const batches = inFlight.filter((batch) => batch.partitionId === partitionId).length + 1
    if (batches > maxBatchesInFlight) this.broken('limits', `${batches} batches of one partition without an answer`)
    if (inFlightBytes > 0 && inFlightBytes + sizeBytes > maxInFlightBytes) {
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `more than ${maxInFlightBytes} bytes are in flight`)
    }
  }

  private checkedRecords(bytes: Uint8Array): SentRecord[] {
    try {
      return recordsOf(bytes)
    } catch (error) {
      this.broken('batches', StreamBusError.from(error).message)
      throw error
    }
  }

  private store(partition: MemoryPartition, bytes: Uint8Array, records: readonly SentRecord[]): number {
    for (const record of records) this.results.push({ ...record, partition: partition.partition })
    return partition.append(bytes)
  }

  // ---- consuming

  private fetch(
    connection: ScriptedConnection,
    header: MessageHeader,
    request: protocol.FetchRequest,
  ): WriteBody | undefined {
    const partition = this.partitionOf(request.partitionId)
    this.checkOffset(partition, request.offset)
    this.fetches.push({ connection, header, partition, request, untilMs: performance.now() + request.maxWaitMs })
    return undefined
  }

  private serveFetches(): void {
    const nowMs = performance.now()
    const isDue = ({ partition, request, untilMs }: WaitingFetch): boolean =>
      untilMs <= nowMs || request.minBytes === 0 || partition.endOffset > request.offset
    const due = this.fetches.filter(isDue)
    this.fetches = this.fetches.filter((fetch) => !due.includes(fetch))
    for (const { connection, header, partition, request } of due) {
      const { endOffset: highWatermark, logStartOffset } = partition
      const { bytes: batches } = partition.read(request.offset, request.maxBytes)
      const response = { highWatermark, logStartOffset, batches }
      connection.answer(header, (out) => protocol.writeFetchResponse(out, response))
      connection.flush()
    }
  }

  private checkOffset({ logStartOffset, endOffset }: MemoryPartition, offset: number): void {
    if (offset >= logStartOffset && offset <= endOffset) return
    const range = `there are ${logStartOffset} to ${endOffset}`
    throw new StreamBusError('OFFSET_OUT_OF_RANGE', `the offset is ${offset}; ${range}`)
  }

  private listOffsets({ partitionId, timestampMs }: protocol.ListOffsetsRequest): WriteBody {
    const offset = this.partitionOf(partitionId).offsetFor(timestampMs)
    return (out) => protocol.writeListOffsetsResponse(out, { offset, timestampMs: -1 })
  }

  private subscribe(connection: ScriptedConnection, request: protocol.SubscribeRequest): WriteBody {
    const { subscriptionId, partitionId, creditBytes } = request
    const partition = this.partitionOf(partitionId)
    if (connection.subscriptions.has(subscriptionId)) {
      throw new StreamBusError('SUBSCRIPTION_EXISTS', `subscription ${subscriptionId} exists`)
    }
    const nextOffset = request.offset < 0 ? partition.offsetFor(request.offset) : request.offset
    this.checkOffset(partition, nextOffset)
    this.checkCredit(creditBytes, 0)
    connection.subscriptions.set(subscriptionId, { partition, nextOffset, creditBytes })
    const { endOffset: highWatermark, logStartOffset } = partition
    return (out) => protocol.writeSubscribeResponse(out, { offset: nextOffset, highWatermark, logStartOffset })
  }

  private credit(connection: ScriptedConnection, { subscriptionId, creditBytes }: protocol.CreditRequest): void {
    const subscription = connection.subscriptions.get(subscriptionId)
    if (subscription === undefined) return
    try {
      this.checkCredit(creditBytes, subscription.creditBytes)
      subscription.creditBytes += creditBytes
    } catch (error) {
      this.endSubscription(connection, subscriptionId, StreamBusError.from(error))
    }
  }

  private checkCredit(creditBytes: number, heldBytes: number): void {
    if (creditBytes >= 1 && heldBytes + creditBytes <= maxCreditBytes) return
    const what = `${creditBytes} bytes on top of ${heldBytes}; maxCreditBytes is ${maxCreditBytes}`
    this.broken('credit', what)
    throw new StreamBusError('INVALID_CREDIT', what)
  }

  /** Sends the available records to waiting fetches and to subscriptions that have credit. */
  private serveAll(): void {
    this.serveFetches()
    for (const connection of this.connections) {
      for (const [subscriptionId, subscription] of connection.subscriptions) {
        this.deliver(connection, subscriptionId, subscription)
      }
      connection.flush()
    }
  }

  private deliver(connection: ScriptedConnection, subscriptionId: number, subscription: Subscription): void {
    const { partition } = subscription
    while (subscription.creditBytes > 0 && subscription.nextOffset < partition.endOffset) {
      const { bytes: batches, nextOffset } = partition.read(subscription.nextOffset, subscription.creditBytes)
      subscription.nextOffset = nextOffset
      subscription.creditBytes -= batches.length
      const push = { subscriptionId, highWatermark: partition.endOffset, batches }
      connection.push(Api.Delivery, (out) => protocol.writeDeliveryPush(out, push))
    }
  }
}
