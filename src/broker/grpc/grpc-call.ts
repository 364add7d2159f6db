/**
 * One gRPC call as its method sees it: an admitted request that reads and writes messages, and ends with a status.
 * Runs on: main. Touches: its exchange.
 */
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import type { ListedConnection } from '#core/frontend/figures/connection-state.js'
import type { Content, Framing } from '#core/frontend/http/call.js'
import { OpenCall } from '#core/frontend/http/open-call.js'
import { invalid, shown } from '#core/frontend/validation/problem.js'
import { requestEnded } from '#core/frontend/http/request-body.js'
import type { ApiName } from '#core/wire/protocol/codecs.generated.js'
import type { GrpcExchange } from './grpc-exchange.js'
import { inflated, inflatedSizeOf } from './gzip.js'
import { messageHeadBytes, MessageReader, tooLarge } from './message-reader.js'
import type { PooledBytes } from './pooled-bytes.js'
import { asTemporary, Status, statusOf, trailersOf } from './status.js'

/** Proxies don't pass HTTP/2's pings on, so a quiet call gets an empty message. */
const framing: Framing = { keepAlive: '\0'.repeat(messageHeadBytes), failure: () => '' }
const maxNameLength = 64
const inDoubt = { 'streambus-may-be-stored': 'true' }
/** These are only raised before a request takes effect. */
const harmless: ReadonlySet<ErrorName> = new Set(['KEY_INDEX_BUILDING', 'NOT_CONTROLLER', 'TOPIC_RESTORING'])
/** The usual remedies of these errors speak of HTTP. */
const remedies: Partial<Record<ErrorName, string>> = {
  UNKNOWN_ROUTE: 'Check the name with `grpcurl list`. A newer client may need a newer broker.',
  AUTHENTICATION_REQUIRED: 'With an SDK, set STREAMBUS_TOKEN. Otherwise send `authorization: Bearer TOKEN`.',
}

export class GrpcCall extends OpenCall {
  declare readonly exchange: GrpcExchange
  onGroupChanged: (() => void) | undefined
  private reader: MessageReader | undefined
  private readonly rightChecks: (() => void)[] = []
  private lastMessage: PooledBytes | undefined
  private keptBytes = 0
  private unreadCount = 0

  /** Checks the right now, and again whenever the tokens change. */
  require(message: ApiName, name?: string): void {
    this.requireThat(() => this.services.admission.rights.enforce(this, rowOf(message), name))
  }

  requireThat(check: () => void): void {
    check()
    this.rightChecks.push(check)
  }

  checkRights(): void {
    for (const check of this.rightChecks) check()
  }

  /** Resolves with the next message in this client's turn, or with undefined when it has closed its side. */
  async read(limitMs?: number): Promise<Uint8Array | undefined> {
    if (this.reader === undefined) {
      this.reader = new MessageReader(
        this.exchange.stream,
        this.services.context.router.blocks,
        this.maxMessageBytes,
        () => this.keep(0),
      )
      this.onClose(() => this.reader?.close())
    }
    this.lastMessage = undefined
    const message = await (limitMs === undefined ? this.reader.next() : this.within(limitMs, this.reader.next()))
    const bytes = message?.isCompressed ? await this.inflate(message.memory) : message?.memory.bytes
    const sizeBytes = bytes?.length ?? 0
    this.traffic.receivedBytes += sizeBytes
    this.account.meter.receivedBytes += sizeBytes
    this.keep(sizeBytes)
    if (this.quota !== undefined) await this.quota.received(sizeBytes)
    await this.formats.turn(this, sizeBytes)
    this.keep(-sizeBytes)
    this.endIfLate()
    if (this.isClosed) throw requestEnded()
    this.lastMessage = message?.memory
    return bytes
  }

  override produce(partitionId: number, bytes: Uint8Array, onDuplicate?: () => void): Promise<number> {
    this.endIfLate()
    return super.produce(partitionId, bytes, onDuplicate)
  }

  override tick(nowMs: number): void {
    this.endIfLate()
    super.tick(nowMs)
  }

  /** The client's own cancellation may be lost or late, and no write may begin after the client has given up. */
  private endIfLate(): void {
    const { exchange } = this
    if (this.isClosed || this.services.context.loop.nowMs() < exchange.deadlineMs) return
    const error = new StreamBusError(
      'REQUEST_TIMED_OUT',
      `the call's grpc-timeout of ${this.header('grpc-timeout')} has passed`,
    )
    const trailers = this.unreportedWrites > 0 ? { ...trailersOf(mayBeStored(error)), ...inDoubt } : trailersOf(error)
    exchange.trailers = { ...trailers, 'grpc-status': Status.DEADLINE_EXCEEDED }
    this.end()
  }

  private get maxMessageBytes(): number {
    return this.isAdmitted ? fixedLimits.grpcMessageBytes : fixedLimits.grpcPublicMessageBytes
  }

  private async inflate({ bytes }: PooledBytes): Promise<Uint8Array> {
    const encoding = this.header('grpc-encoding') ?? 'identity'
    if (encoding !== 'gzip') {
      const what = `the message is compressed, and grpc-encoding is ${shown(encoding)}`
      throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', what, { remedy: 'Use gzip, or no compression.' })
    }
    const sizeBytes = inflatedSizeOf(bytes)
    if (sizeBytes > this.maxMessageBytes) throw tooLarge(`inflates to ${sizeBytes} bytes`, this.maxMessageBytes)
    this.keep(bytes.length + sizeBytes)
    return inflated(this, bytes).finally(() => this.keep(-bytes.length - sizeBytes))
  }

  override get clientId(): string {
    return this.header('streambus-client-name')?.slice(0, maxNameLength) || super.clientId
  }

  /** Call it when nothing refers to the message that was read last. */
  recycleMessage(): void {
    this.lastMessage?.recycle()
  }

  /** The first message has a time limit, and counts as held until the call ends. */
  async readFirst(): Promise<Uint8Array> {
    const message = await this.read(fixedLimits.httpStallMs)
    if (message === undefined) throw invalid('the call has no request')
    this.keep(message.length)
    return message
  }

  /** Counts memory against the budget that all calls share. Negative numbers give it back. */
  keep(changeBytes: number): void {
    this.keptBytes += changeBytes
    // Without a token, messages and windows are small, and the number of calls is limited.
    if (this.isAdmitted) this.holdBody(this.keptBytes + (this.reader?.heldBytes ?? 0))
  }

  send<Schema extends DescMessage>(schema: Schema, message: MessageInitShape<Schema>): void {
    this.sendParts([toBinary(schema, create(schema, message))])
  }

  /** Sends one message. Protobuf merges its encoded parts. */
  sendParts(parts: readonly Uint8Array[]): void {
    const framed = Buffer.concat([Buffer.from(framing.keepAlive), ...parts])
    framed.writeUInt32BE(framed.length - messageHeadBytes, 1)
    this.write(framed)
  }

  /** Takes whole messages with their heads. Their `memory` is recycled once the socket has taken them. */
  override write(piece: Content, memory?: PooledBytes): void {
    if (!this.isStreaming) this.begin(200, {}, this.isAdmitted ? framing : undefined)
    this.unreadCount = this.isFull ? this.unreadCount + 1 : 0
    if (this.unreadCount > fixedLimits.grpcUnreadMessages && !this.isClosed) this.cutOff()
    this.exchange.memoryOfWrite = memory
    super.write(piece)
    this.exchange.memoryOfWrite = undefined
  }

  /** Runs the task until the call closes. */
  every(intervalMs: number, task: () => void): void {
    this.onClose(this.services.context.loop.every(intervalMs, () => this.attempt(task)))
  }

  protected override refuse(thrown: StreamBusError): void {
    const isCutOff = this.services.context.cluster.leaders?.minority !== undefined
    // Without a majority, this broker may not have heard of a topic.
    let error = isCutOff ? StreamBusError.from(asTemporary(thrown)) : thrown
    const remedy = remedies[error.name]
    if (remedy !== undefined) error = new StreamBusError(error.name, error.message, { remedy })
    const mayPass = error.retriable || statusOf(error) === 'UNAUTHENTICATED'
    const isSafe = mayPass && (this.reader === undefined || harmless.has(error.name))
    const outcome = thrown.mayBeStored ? inDoubt : isSafe && { 'streambus-retry': 'safe' }
    this.exchange.trailers = { ...trailersOf(error), ...outcome }
    this.end()
    // Behind a load balancer, only a new connection reaches a broker that has a majority.
    if (error.retriable && isCutOff) this.exchange.connection.retire()
  }

  /** A call with subscriptions has a queue, which decides when they pause and resume. */
  override hasSpace(): boolean {
    return !this.isClosed && (this.receiver?.hasSpace?.() ?? super.hasSpace())
  }

  /** The client's deadline limits the wait. A group's member must join at once, and only its deliveries wait. */
  override underQuota(handle: () => void | Promise<void>): typeof handle {
    return this.path.endsWith('/Consume') ? handle : super.underQuota(handle, Number.POSITIVE_INFINITY)
  }

  override end(): void {
    const headers = this.quota?.headers
    if (headers !== undefined) this.exchange.trailers = { ...this.exchange.trailers, ...headers }
    super.end()
  }

  override resumeSubscriptions(): void {}

  override groupChanged(): void {
    this.attempt(() => this.onGroupChanged?.())
  }

  override listed(nowMs: number): ListedConnection | undefined {
    const listed = super.listed(nowMs)
    return listed && { ...listed, protocol: 'gRPC', lastRequest: this.path.slice(this.path.lastIndexOf('/') + 1) }
  }
}
