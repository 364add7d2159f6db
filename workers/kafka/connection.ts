/**
 * One connection of a Kafka client. Responses leave in the order of the requests. Consecutive Produce requests run at
 * the same time, so they share a journal write; any other request runs alone.
 * Runs on: Kafka worker. Touches: its socket.
 */
import type { Socket } from 'node:net'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import type { Connection } from '#core/frontend/connections/connections.js'
import { type ListedConnection, patienceMs } from '#core/frontend/figures/connection-state.js'
import { nobody, type Principal } from '#core/frontend/auth/principal.js'
import { readIntoSharedBuffer } from '#core/frontend/connections/socket-reads.js'
import { Usage } from '#core/frontend/connections/usage.js'
import { produceMessage, type ProduceRequest } from '#core/wire/kafka/messages.generated.js'
import type { KafkaCaller } from './api.js'
import type { Account } from '#core/frontend/fair/account.js'
import { receiveMsPerByte } from '#core/frontend/fair/thread-gate.js'
import { BatchesInFlight } from './batches-in-flight.js'
import { bareFrame, readRequest, type RequestHead, writeResponse } from './envelope.js'
import type { FetchSession } from './fetching/fetch-session.js'
import { ReadAhead } from './fetching/read-ahead.js'
import { FrameDecoder } from '../shared/kafka-lane/frame-decoder.js'
import type { CloseReason } from '../shared/kafka-lane/kafka-metrics.js'
import type { KafkaThread } from './kafka-thread.js'
import { fetchKeys, KafkaQuota } from './kafka-quota.js'
import type { LaneResponse } from '../shared/kafka-lane/lane-response.js'
import type { LoanRest } from '../shared/kafka-lane/loan-rest.js'
import { ConnectionLane } from './lane/connection-lane.js'
import type { Loan } from './lane/loan.js'
import { Login } from './login.js'
import { RequestClock } from './request-clock.js'
import { type Pending, ResponseQueue } from './response-queue.js'
import type { Origin } from './servers.js'
import { isHttp2Preface, StrayGrpcClient } from './stray-grpc-client.js'
import { WrongBrokerDetector } from './wrong-broker-detector.js'

/** The memory of the objects for one element of a request and its response. */
const elementBytes = 256
/** A connection that has to wait is read this far ahead, which also shows whether the client has left. */
const readAheadBytes = 16 * 1024
const pooledFromBytes = 512
const maxUnsentBytes = 64 * 1024
/** Roughly what it costs to receive a request and to send its response, which happens outside of its step. */
const transportMs = 0.01
const maxPending = 1024
/** How long a cut-off broker answers a new connection with "no leader" before it closes the connection instead. */
const leaderlessMs = 1000
/** The same limit for a connection that produces or fetches. After this long, librdkafka reconnects without a pause. */
const leaderlessWithRecordsMs = 10_000
/** How much of the client id is shown in connection lists. */
const listedCharacters = 200
const noSubscriptions: ListedConnection['subscriptions'] = new Map()

export class KafkaConnection implements KafkaCaller, Connection {
  readonly listener: Origin['listener']
  readonly remoteAddress: string
  readonly login: Login
  readonly batches: BatchesInFlight
  readonly readAhead: ReadAhead
  fetchSession: FetchSession | undefined
  /** Always 0: requests beyond the limits stay in the socket, so none has to be refused. */
  readonly inFlightRequests = 0
  usage = new Usage()
  isClosed = false
  onAbort: (() => void) | undefined
  onGroupChanged: (() => void) | undefined
  /** The memory that this connection counts against the BufferBudget. */
  heldBytes = 0
  /** When a request last began to arrive on an idle connection, or was answered. */
  progressMs = performance.now()
  readonly traffic = new ConnectionTraffic(this.progressMs)
  readonly openedMs = this.progressMs
  private readonly connectionId: number
  private known: { readonly principal: Principal; readonly account: Account } | undefined
  clientId = ''
  private ownQuota: KafkaQuota | undefined
  private lastRequest = ''
  private readonly broker: KafkaThread
  private readonly socket: Socket
  private readonly frames = new FrameDecoder()
  private readonly clock = new RequestClock()
  private readonly wrongBroker = new WrongBrokerDetector()
  private readonly pending = new ResponseQueue()
  private isFlushDue = false
  private isAdvanceDue = false
  private isAtGate = false
  private hasClientLeft = false
  /**
   * The client left while a quota or a stalled shard held it. Only acks=0 goes on: writes could land after a newer
   * connection's.
   */
  private isAbandoned = false
  private movesRecords = false
  private lane: ConnectionLane | undefined
  /** Set while a shard has the socket, or is about to get it. No request starts here meanwhile. */
  private loan: Loan | undefined
  private stray: StrayGrpcClient | undefined

  constructor(broker: KafkaThread, socket: Socket, origin: Origin) {
    this.broker = broker
    this.socket = socket
    this.connectionId = broker.newConnectionId()
    this.listener = origin.listener
    this.remoteAddress = origin.remoteAddress
    this.readAhead = new ReadAhead(broker.router.blocks, () => this.countMemory())
    this.login = new Login(broker, this, origin.certificateName)
    this.batches = new BatchesInFlight(broker, this, this.clock.nowMs)
    const receive = (chunk: Uint8Array): void => this.receive(chunk)
    readIntoSharedBuffer(socket.on('data', receive), receive)
    socket.on('error', () => this.close())
    socket.on('close', () => {
      this.hasClientLeft = true
      this.isAbandoned ||= this.ownQuota?.isHolding === true
      this.releaseSent()
      this.advance()
    })
  }

  get principal(): Principal {
    return this.login.principal
  }

  get account(): Account {
    const { principal } = this
    if (this.known?.principal !== principal) {
      this.known = { principal, account: this.broker.services.accounts.of(principal, this.remoteAddress, this) }
    }
    return this.known.account
  }

  set account(account: Account) {
    this.known = { principal: this.principal, account }
  }

  /** Undefined until the cluster has a quota. */
  get quota(): KafkaQuota | undefined {
    const { quotas } = this.broker.services
    return (this.ownQuota ??= quotas.hasAny ? new KafkaQuota(quotas, this) : undefined)
  }

  get isAuthenticated(): boolean {
    return this.principal !== nobody
  }

  get isProducing(): boolean {
    return this.pending.isProducing || this.loan !== undefined
  }

  /** The bytes of received requests that haven't started. */
  get receivedBytes(): number {
    return this.frames.sizeBytes
  }

  /** Whether the broker is delaying the connection's next request, so that the client isn't to blame. */
  get isKeptWaiting(): boolean {
    return this.pending.length > 0 || this.loan !== undefined || this.isInLine
  }

  private get isInLine(): boolean {
    return this.isAtGate || this.ownQuota?.isHolding === true || this.broker.bufferBudget.isPaused(this)
  }

  listed(nowMs: number): ListedConnection {
    const { connectionId, lastRequest, principal, remoteAddress, openedMs, traffic } = this
    const unsentBytes = this.socket.writableLength
    return {
      connectionId,
      protocol: 'Kafka',
      lastRequest,
      clientName: this.clientId,
      principal,
      remoteAddress,
      openedMs,
      traffic,
      subscriptions: noSubscriptions,
      unsentBytes,
      isFull: unsentBytes > maxUnsentBytes && nowMs - this.progressMs > patienceMs,
      hasWaitingRequests: this.isInLine,
      isAboveQuota: this.ownQuota?.isHolding === true,
    }
  }

  groupChanged(): void {
    this.onGroupChanged?.()
  }

  /**
   * Clients keep asking the broker that they are connected to, so closing makes them try another. A client with no
   * better option reconnects, and then gets its response.
   */
  lacksLeader(): void {
    if (this.broker.cluster.leaders?.minority === undefined) return
    if (performance.now() - this.openedMs > (this.movesRecords ? leaderlessWithRecordsMs : leaderlessMs)) this.close()
  }

  notLeaderOf(partitionId: number): void {
    const { broker } = this
    const place = broker.image().partitionById(partitionId)
    const leaderId = place && broker.leaderOf(place, this)?.nodeId
    if (leaderId === undefined || leaderId === broker.cluster.brokerId) return
    this.wrongBroker.refused(partitionId, leaderId, performance.now())
  }

  replaceFetchSession(session: FetchSession | undefined): void {
    this.fetchSession?.close()
    this.fetchSession = session
  }

  commitsAs(group: string, memberId: string): Promise<void> | undefined {
    return this.broker.commitConnections.commits(this, group, memberId)
  }

  private receive(chunk: Uint8Array): void {
    if (this.isClosed) return
    if (this.traffic.receivedBytes === 0 && isHttp2Preface(chunk)) {
      this.stray ??= new StrayGrpcClient(this.socket, () => this.drop('protocol', 'a gRPC client needs grpcPort'))
    }
    if (this.stray !== undefined) return this.stray.receive(chunk)
    if (this.loan?.isLent === true) return this.dropFor(new Error('a socket was read while a shard had it'))
    if (this.heldBytes === 0) this.progressMs = performance.now()
    this.broker.metrics.received(chunk.length)
    this.traffic.receivedBytes += chunk.length
    this.account.meter.receivedBytes += chunk.length
    this.frames.push(chunk)
    this.advance()
  }

  /** Starts the requests that may start. */
  advance(): void {
    if (this.isClosed) return
    const { frames, socket } = this
    if (this.loan?.isDraining === false) return frames.keep()
    try {
      const isHeldUp = this.startRequests()
      if (isHeldUp || (frames.hasHead && frames.nextLength > fixedLimits.kafkaRequestBytes)) this.clock.stop()
      else this.clock.run()
      if (isHeldUp && frames.sizeBytes >= readAheadBytes) socket.pause()
      else if (socket.isPaused()) socket.resume()
    } catch (error) {
      this.dropFor(error)
    }
    frames.keep()
    this.broker.router.flushShards()
    // A producer with acks=0 leaves as soon as it has sent everything.
    const hasBatches = frames.hasHead && frames.hasFrame && frames.nextKey === produceMessage.key
    if (this.hasClientLeft && !hasBatches) this.close()
    this.countMemory()
  }

  /** Returns whether the next request is waiting for the broker, rather than for more bytes. */
  private startRequests(): boolean {
    const { frames, login } = this
    const { largeRequests } = this.broker.bufferBudget
    while (frames.hasHead) {
      const isProduce = frames.nextKey === produceMessage.key && !login.expectsBareFrame
      this.checkLength(frames.nextLength, isProduce)
      if (this.isAbandoned && !isProduce && frames.hasFrame) {
        frames.takeFrame()
        continue
      }
      if (!this.mayStart(isProduce)) return true
      if (this.quota?.mayStart(frames.nextKey) === false) {
        largeRequests.delete(this)
        return true
      }
      if (!frames.hasFrame) return frames.nextLength > fixedLimits.kafkaRequestBytes && !largeRequests.mayArrive(this)
      if (!this.hasTurn()) return true
      largeRequests.delete(this)
      const { nextLength } = frames
      if (isProduce) this.broker.writers.wrote(this.account.name, nextLength)
      if (!isProduce || !this.startOnLane()) this.startInHandler(isProduce)
      this.broker.router.turns.reserve(transportMs + nextLength * receiveMsPerByte)
    }
    return false
  }

  private startInHandler(isProduce: boolean): void {
    const { frames, login } = this
    const pending = this.pending.add(isProduce)
    this.lane?.interrupt()
    // Only Produce is done with its bytes when it has started.
    const frame = isProduce ? frames.takeFrame() : frames.takeFrame().slice()
    if (login.expectsBareFrame) this.awaitResponse(pending, login.step(frame).then(bareFrame))
    else this.start(pending, frame)
  }

  get clientName(): string {
    return this.clientId
  }

  /** Returns false if the Produce needs its handler. */
  private startOnLane(): boolean {
    const { broker, frames, socket } = this
    if (!broker.config.produceLane || this.isAbandoned) return false
    this.lane ??= new ConnectionLane({ broker, connection: this, socket, frames })
    if (!this.lane.scan()) return false
    const { lane } = broker
    const nowMs = performance.now()
    this.pending.add(true, lane.response)
    this.pending.hold((lane.topicCount + lane.batchCount + 1) * elementBytes)
    this.movesRecords = true
    this.lastRequest = produceMessage.name
    this.quota?.spend('produce', frames.nextLength)
    frames.start = frames.nextEnd
    this.traffic.writtenRecords += lane.send(frames.bytes, this.batches, this, nowMs)
    for (let index = 0; index < lane.batchCount; index++) {
      broker.services.countWrite(this, lane.partitionIds[index]!, lane.recordCounts[index]!)
    }
    if (!this.hasClientLeft) this.loan = this.lane.sent(nowMs)
    return true
  }

  /** See ResponseListener. */
  completed(response: LaneResponse): void {
    this.broker.metrics.served(produceMessage.name, performance.now() - response.startedMs)
    if (!this.isClosed) response.setThrottleTime(this.quota?.throttleTimeMs(produceMessage.key) ?? 0)
    if (response.refused !== undefined) this.explain(response)
    this.flushSoon()
  }

  private explain(draft: LaneResponse): void {
    this.broker.router.turns.enter(this.account, 'kafka')
    this.pending.replace(draft, this.lane!.finish(draft))
  }

  abandon(): void {
    this.isAbandoned = true
  }

  /** Continues after a loan. Without `rest`, the socket never left. */
  resume(rest?: LoanRest): void {
    this.loan = undefined
    if (this.isClosed) return
    if (rest !== undefined) {
      for (const start of rest.refusedStarts) this.batches.adopt(start)
      this.write(rest.unsent.flatMap((draft) => this.lane!.finish(draft)))
      this.frames.push(rest.received)
    }
    this.advance()
  }

  /** If it returns false, the thread's gate advances the connection later. */
  private hasTurn(): boolean {
    const { turns } = this.broker.router
    if (this.isAtGate) return false
    if (turns.tryEnter(this.account, 'kafka')) return true
    const step = (): void => {
      this.isAtGate = false
      this.advance()
    }
    this.isAtGate = true
    turns.wait(this.account, 'kafka', step, this)
    return false
  }

  private checkLength(length: number, isProduce: boolean): void {
    const usual = isProduce ? this.broker.config.maxKafkaRequestBytes : fixedLimits.kafkaRequestBytes
    const most = this.isAuthenticated ? usual : fixedLimits.unauthenticatedFrameBytes
    if (length <= most) return
    const isTls = length >>> 16 === 0x1603
    const setting = isProduce && this.isAuthenticated ? ' (maxKafkaRequestBytes)' : ''
    const what = isTls
      ? "the client uses TLS, and this broker doesn't"
      : `a request has ${length} bytes; at most ${most}${setting}`
    throw new StreamBusError('FRAME_TOO_LARGE', what)
  }

  private mayStart(isProduce: boolean): boolean {
    const { config, bufferBudget, isStopping } = this.broker
    const { length } = this.pending
    if (isStopping || this.loan !== undefined || this.socket.writableLength > maxUnsentBytes) return false
    if (length > 0) {
      if (!isProduce || !this.isProducing) return false
      if (length >= Math.min(maxPending, config.maxInFlightRequestsPerConnection)) return false
      if (this.batches.sizeBytes + this.pending.weightBytes >= config.maxInFlightBytesPerConnection) return false
    }
    // Heartbeats and fetches continue while the shards are full.
    return (!isProduce && this.frames.nextLength <= maxUnsentBytes) || bufferBudget.admits(this)
  }

  private start(pending: Pending, frame: Uint8Array): void {
    const startedMs = performance.now()
    const { head, clientId, body, request, elementCount } = readRequest(frame)
    if (this.isAbandoned && (request as ProduceRequest).acks !== 0) return this.close()
    this.login.admit(head.api.message)
    this.movesRecords ||= pending.isProduce || fetchKeys.has(head.api.message.key)
    // A slice would keep all of a long id in memory.
    this.clientId = clientId.length <= listedCharacters ? clientId : clientId.split('', listedCharacters).join('')
    this.lastRequest = head.api.message.name
    this.quota?.started(head, frame.length)
    this.hold((elementCount + 1) * elementBytes + (pending.isProduce ? 0 : 2 * frame.length))
    const call = { version: head.version, clientId, body, caller: this, broker: this.broker, blocks: pending.blocks }
    this.awaitResponse(pending, this.encode(head, head.api.handle(request, call), startedMs, pending.blocks))
  }

  private async encode(head: RequestHead, answer: unknown, startedMs: number, blocks: Block[]): Promise<Uint8Array[]> {
    const response: unknown = await answer
    this.broker.router.turns.enter(this.account, 'kafka')
    this.broker.metrics.served(head.api.message.name, performance.now() - startedMs)
    if (response === undefined || this.isClosed) return []
    return writeResponse(head, this.quota?.withThrottleTime(head, response) ?? response, (sizeBytes) => {
      if (sizeBytes < pooledFromBytes) return Buffer.allocUnsafe(sizeBytes)
      blocks.push(this.broker.router.blocks.take(sizeBytes))
      return blocks.at(-1)!.bytes.subarray(0, sizeBytes)
    })
  }

  private awaitResponse(pending: Pending, response: Promise<Uint8Array[]>): void {
    const onResponse = (parts: Uint8Array[]): void => {
      pending.response = parts
      this.onAbort = undefined
      this.flushSoon()
    }
    response.then(onResponse, (error: unknown) => this.dropFor(error))
  }

  /** Adds memory to the newest request's account until it is answered. */
  hold(sizeBytes: number): void {
    if (this.isClosed) return
    this.pending.hold(sizeBytes)
    this.countMemory()
  }

  /** The acknowledgements of one commit are sent in one write. */
  private flushSoon(): void {
    if (!this.isFlushDue) process.nextTick(this.flush)
    this.isFlushDue = true
  }

  private readonly flush = (): void => {
    const { pending, socket } = this
    this.isFlushDue = false
    socket.cork()
    pending.writeTo(this)
    socket.uncork()
    if (this.login.failure !== undefined) this.drop('access', this.login.failure)
    this.progressed()
  }

  /** The socket may read the blocks until it calls back, so they are released only then. */
  write(response: readonly Uint8Array[], blocks: readonly Block[] = []): void {
    const { router, metrics } = this.broker
    if (!this.socket.writable) return
    const onSent = (error?: Error | null): void => {
      if (error || this.isClosed) return
      for (const block of blocks) router.blocks.release(block)
      this.progressed()
    }
    for (const [index, part] of response.entries()) {
      metrics.sent(part.length)
      this.traffic.sentBytes += part.length
      this.account.meter.sentBytes += part.length
      this.socket.write(part, index === response.length - 1 ? onSent : undefined)
    }
  }

  /** Defers the next request to the next turn, so that a client with thousands of them doesn't delay others. */
  private progressed(): void {
    this.progressMs = performance.now()
    this.releaseSent()
    this.countMemory()
    if (this.loan?.isDraining === true && this.pending.length === 0) {
      if (this.socket.writableLength === 0) return this.loan.drained()
      // A client that doesn't read stays here.
      this.loan = undefined
    }
    if (this.isAdvanceDue || !this.frames.hasHead) return
    this.isAdvanceDue = true
    setImmediate(() => {
      this.isAdvanceDue = false
      this.advance()
    })
  }

  private releaseSent(): void {
    if (this.pending.length === 0 && (this.hasClientLeft || this.socket.writableLength === 0)) this.readAhead.allSent()
  }

  countMemory(): void {
    const before = this.heldBytes
    const { frames, pending, readAhead, socket, loan } = this
    const ownBytes = frames.sizeBytes + pending.weightBytes + readAhead.sizeBytes + socket.writableLength
    this.heldBytes = this.isClosed ? 0 : ownBytes + (loan?.heldBytes ?? 0)
    this.broker.bufferBudget.add(this.heldBytes - before)
  }

  /** Called once a second, and when the tokens have changed. */
  review(nowMs: number): void {
    this.login.review(nowMs)
    this.loan?.review()
    this.traffic.refresh(nowMs)
    this.readAhead.review(nowMs)
    this.releaseSent()
    if (this.isInLine) this.progressMs = nowMs
    this.broker.bufferBudget.largeRequests.review(this, nowMs)
    if (this.wrongBroker.isSuspected && this.heldBytes === 0 && this.loan === undefined) {
      return this.drop('protocol', "it keeps asking for another broker's partition. Does that broker's name lead here?")
    }
    const limitMs = this.heldBytes > 0 ? this.broker.config.idleTimeoutMs : fixedLimits.kafkaIdleMs
    if (this.pending.length > 0 || nowMs - this.progressMs < limitMs) return
    if (this.heldBytes === 0) this.close()
    else this.drop('timeout', `a request or response has been unfinished for idleTimeoutMs (${limitMs})`)
  }

  fail(error: StreamBusError): void {
    this.drop('access', error.message)
  }

  private dropFor(thrown: unknown): void {
    if (StreamBusError.is(thrown))
      return this.drop(thrown.name.includes('AUTH') ? 'access' : 'protocol', thrown.message)
    this.broker.reportBug(thrown)
    this.drop('error', 'the broker failed to serve a request')
  }

  /** Kafka's protocol has no way to say why a connection ends, so the reason goes to the log. */
  drop(reason: CloseReason, why: string): void {
    if (this.isClosed) return
    this.broker.metrics.disconnected(reason)
    this.broker.connections.logRefusal(reason, this.remoteAddress, why)
    this.close()
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.loan?.close()
    this.socket.destroy()
    this.frames.clear()
    this.ownQuota?.close()
    this.pending.clear()
    this.replaceFetchSession(undefined)
    this.readAhead.discard()
    this.releaseSent()
    this.countMemory()
    this.broker.bufferBudget.delete(this)
    this.broker.connections.delete(this)
    this.broker.commitConnections.delete(this)
    this.broker.shareSessions.connectionClosed(this)
    this.onAbort?.()
  }
}
