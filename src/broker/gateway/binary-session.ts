/**
 * A connection that speaks streambus.v1: several messages in a frame, answered by correlation id.
 * Runs on: main. Touches: its socket, the rings through operations.
 * A produce request makes no object: its fields are read off the frame and the batch is copied once, into the ring.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import { writeInt64 } from '#core/base/bytes/int64.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { messageWithRemedy, StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import { kindOf } from '#core/frontend/figures/front-end-metrics.js'
import { operationByApi } from '#core/frontend/operations/all.js'
import { fetch } from '#core/frontend/operations/fetch.js'
import type { Operation } from '#core/frontend/operations/operation.js'
import { produce } from '#core/frontend/operations/produce.js'
import { hasUnreadable, PlainBatches } from '#core/frontend/compression/plain-batches.js'
import { unpackingFor } from '#core/frontend/compression/stored-batch.js'
import type { ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import type { Subscription } from '#core/frontend/reads/subscriptions.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, messageHeaderBytes, writeMessageHead } from '#core/wire/protocol/frame.js'
import {
  clusterProtocolVersion,
  dataSocketProtocolVersion,
  reasonProtocolVersion,
  refusalProtocolVersion,
} from '#core/wire/protocol/protocol-version.js'
import { tokenMissing } from './session-errors.js'
import { Session } from './session.js'

const {
  Hello: helloApi,
  Authenticate: authenticateApi,
  Produce: produceApi,
  Fetch: fetchApi,
  Delivery: deliveryApi,
} = codecs.Api
const produceKind = kindOf(produceApi)

/** The bytes before a delivery's batches: the message header, then subscription, high watermark and length. */
const deliveryHeadBytes = messageHeaderBytes + 4 + 8 + 4
/** How many produce requests of a frame are handled between two checks of the clock. */
const producesPerLook = 64
/** More than a message header and a batch header need together. */
const frameHeadBytes = 1024
/** A writer that has grown beyond this is not kept. */
const keptWriterBytes = 64 * 1024
/** Clients of earlier versions may not know these codes, and would give up. */
const clusterCodes: readonly number[] = [errorTable.NOT_LEADER_OR_FOLLOWER.code, errorTable.NOT_ENOUGH_REPLICAS.code]

export class BinarySession extends Session {
  readonly isJson = false
  isGreeted = false
  stuckBytes: number | undefined
  private knowsClusters = false
  private readsRefusals = false
  private readsReasons = false
  private out = new FrameWriter(512)
  private protocolVersion = 0

  override leadingProduceBytes(frame: Uint8Array): number {
    if (frame.length <= 5 || frame[4]! * 256 + frame[5]! !== produceApi) return 0
    return frame[0]! * 2 ** 24 + (frame[1]! << 16) + (frame[2]! << 8) + frame[3]!
  }

  get mayOpenDataSocket(): boolean {
    return this.protocolVersion >= dataSocketProtocolVersion && this.origin.isPage !== true
  }

  protected take(frame: Uint8Array, isBinary: boolean): number {
    if (!isBinary) throw malformed('a text frame; streambus.v1 has binary frames only')
    if (frame.length === 0) throw malformed('an empty frame')
    this.tap?.sawFrame(frame, false)
    const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength)
    const startedMs = this.lastReceivedMs
    let at = 0
    let messageCount = 0
    while (at < frame.length && !this.isClosed && !this.isRejected) {
      const end = messageEnd(view, at)
      const flags = view.getUint16(at + 6)
      if (flags !== 0) throw malformed(`message at byte ${at} has flags ${flags}; a request has 0`)
      const apiNumber = view.getUint16(at + 4)
      if (apiNumber === authenticateApi && this.isGreeted && this.waitsForToken(tokenIn(frame, at, end))) return at
      const isLogin = apiNumber === helloApi || apiNumber === authenticateApi
      if (this.isAbandoned && !isLogin && !hasAcksZero(frame, view, at, end)) return end
      if (this.quota?.admits(apiNumber, end - at) === false) this.hold(copyOfBytes(frame.subarray(at, end)))
      else this.takeMessage(frame, view, apiNumber, view.getUint32(at + 8), at + messageHeaderBytes, end, startedMs)
      at = end
      const mayTakeLong = apiNumber !== produceApi || ++messageCount % producesPerLook === 0
      if (mayTakeLong && at < frame.length && this.isAuthenticated && this.context.turns.isOver()) return at
    }
    return frame.length
  }

  /** Keeps a message until its quota allows it. The wait isn't the broker's latency, so the metrics leave it out. */
  private hold(message: Uint8Array): void {
    const { length } = message
    const view = new DataView(message.buffer, message.byteOffset, length)
    const [apiNumber, id] = [view.getUint16(4), view.getUint32(8)]
    const isAcksZero = hasAcksZero(message, view, 0, length)
    const isAnswered = !isAcksZero && apiNumber !== codecs.Api.Credit
    this.quota!.hold(apiNumber, {
      sizeBytes: length,
      isAcksZero,
      run: () => this.takeMessage(message, view, apiNumber, id, messageHeaderBytes, length, performance.now()),
      refuse: isAnswered ? (error) => this.answerError(apiNumber, id, error, performance.now()) : undefined,
    })
  }

  private takeMessage(
    frame: Uint8Array,
    view: DataView,
    apiNumber: number,
    correlationId: number,
    body: number,
    end: number,
    startedMs: number,
  ): void {
    if (!this.isGreeted && apiNumber !== helloApi) {
      throw new StreamBusError('HANDSHAKE_REQUIRED', `the first message has api ${apiNumber}; expected Hello (0)`)
    }
    if (!this.isAuthenticated && !authenticates(apiNumber, view, end)) {
      const what =
        apiNumber === helloApi ? 'the client sent no token (Hello came without Authenticate)' : `api ${apiNumber} came`
      // The console connects to learn whether it must ask for a token, which is not a failed login.
      const hello = apiNumber === helloApi && codecs.readHelloRequest(new ByteReader(frame.subarray(body, end)))
      if (hello && hello.clientName === 'console') return this.fail(tokenMissing(what))
      return this.reject(tokenMissing(what), () => undefined)
    }
    if (apiNumber === produceApi) return this.takeProduce(frame, view, correlationId, body, end, startedMs)
    const operation = apiNumber === fetchApi ? fetch : operationByApi[apiNumber]
    if (operation === undefined) throw malformed(`api ${apiNumber} is none that a client may send`)
    if (end - body > fixedLimits.requestBytes && operation.name !== 'PutKey') {
      const what = `api ${apiNumber} has ${end - body} bytes; expected at most ${fixedLimits.requestBytes}`
      return this.answerError(apiNumber, correlationId, new StreamBusError('INVALID_REQUEST', what), startedMs)
    }
    const reader = new ByteReader(frame).window(body, end)
    reader.maxElements = fixedLimits.requestElements
    let request: unknown
    try {
      // Decode the whole body before acting on it. A body that can't be decoded closes the connection.
      request = operation.read(reader)
      reader.expectEnd(operation.name)
    } catch (error) {
      if (!StreamBusError.is(error) || error.name !== 'INVALID_REQUEST') throw error
      return this.answerError(apiNumber, correlationId, error, startedMs)
    }
    if (operation === fetch) this.fetch(request as codecs.FetchRequest, correlationId, startedMs)
    else this.carryOut(operation as Operation, request, apiNumber, correlationId, startedMs)
  }

  private takeProduce(
    frame: Uint8Array,
    view: DataView,
    correlationId: number,
    body: number,
    end: number,
    startedMs: number,
  ): void {
    const batch = produce.read(frame, view, body, end, correlationId, startedMs)
    const error = produce.append(this.services, this, batch)
    if (error !== undefined && batch.acks !== 0) this.answerError(produceApi, correlationId, error, startedMs)
    // No client of an earlier protocol version opens a produce socket.
    if (error === undefined) this.context.produceSockets?.count(this, batch, this.readsReasons)
  }

  protected answerProduce(outcome: ProduceOutcome): void {
    const { token, code, baseOffset, logStartOffset, startedMs } = outcome
    if (code === 0) {
      const body = this.out.begin(produceApi, MessageFlag.response, token)
      body.i64(baseOffset)
      body.i64(logStartOffset)
      this.out.end()
    } else {
      const error = this.services.errorIn(outcome)
      const body = this.out.begin(produceApi, MessageFlag.response | MessageFlag.error, token)
      this.writeError(body, error)
      if (this.readsRefusals && error instanceof BatchRefusalError) codecs.writeProduceRefusal(body, error)
      this.out.end()
    }
    this.context.metrics.answered(produceKind, performance.now() - startedMs, code !== 0)
    this.context.router.flushLater(this)
  }

  /** Sends all responses written since the last flush, in one frame. */
  flush(): void {
    if (this.out.messageCount === 0) return
    const { out } = this
    const frame = out.view()
    if (out.sizeBytes > keptWriterBytes) this.out = new FrameWriter(512)
    else out.reset()
    try {
      this.put(frame)
    } catch (error) {
      this.breakOff(error)
    }
  }

  // ---- answers

  private answer(apiNumber: number, correlationId: number, startedMs: number, write: (body: ByteWriter) => void): void {
    if (this.isClosed) return
    const { sizeBytes } = this.out
    this.out.body.protocolVersion = this.protocolVersion
    write(this.out.begin(apiNumber, MessageFlag.response, correlationId))
    this.out.end()
    this.quota?.answered(apiNumber, this.out.sizeBytes - sizeBytes)
    // Small requests can have large responses. Flush them, so that they queue where a peer that doesn't read is
    // detected.
    if (this.out.sizeBytes > keptWriterBytes) this.flush()
    this.context.metrics.answered(kindOf(apiNumber), performance.now() - startedMs, false)
    this.context.router.flushLater(this)
  }

  private answerError(apiNumber: number, correlationId: number, error: unknown, startedMs: number): void {
    if (this.isClosed) return
    const body = this.out.begin(apiNumber, MessageFlag.response | MessageFlag.error, correlationId)
    const { OpenQueue, SendBack, DeleteGroup } = codecs.Api
    const mayBeQueue = (apiNumber >= OpenQueue && apiNumber <= SendBack) || apiNumber === DeleteGroup
    const failure = StreamBusError.from(error)
    // Clients have advice of their own on logins and rights.
    const isAccess = failure.name.includes('AUTH') && failure.reason !== 'INTERNAL_TOPIC'
    const withRemedy = mayBeQueue || (this.readsReasons && !isAccess) || failure.reason === 'DELETIONS_MISSED'
    this.writeError(body, failure, withRemedy)
    this.out.end()
    this.context.metrics.answered(kindOf(apiNumber), performance.now() - startedMs, true)
    this.context.router.flushLater(this)
  }

  private errorBodyOf({ code, message }: codecs.ErrorBody): codecs.ErrorBody {
    const isUnknown = !this.knowsClusters && clusterCodes.includes(code)
    return { code: isUnknown ? errorTable.NETWORK_EXCEPTION.code : code, message: cut(message) }
  }

  private writeError(body: ByteWriter, error: StreamBusError, withRemedy = false): void {
    const message = withRemedy ? messageWithRemedy(error) : error.message
    codecs.writeErrorBody(body, this.errorBodyOf({ code: error.code, message }))
    this.writeReason(body, error)
  }

  private writeReason(body: ByteWriter, { reason, subject = '' }: StreamBusError): void {
    if (this.readsReasons) codecs.writeErrorDetail(body, { reason: reason ?? '', subject: cut(subject) })
  }

  private greeted({ protocolVersion }: codecs.HelloResponse): void {
    this.isGreeted = true
    this.protocolVersion = protocolVersion
    this.knowsClusters = protocolVersion >= clusterProtocolVersion
    this.readsRefusals = protocolVersion >= refusalProtocolVersion
    this.readsReasons = protocolVersion >= reasonProtocolVersion
  }

  private watchLeaders(): void {
    if (this.knowsClusters && this.isAuthenticated && !this.isClosed) this.context.leaderPushes?.add(this)
  }

  sendLeaders(body: Uint8Array): void {
    this.out.begin(codecs.Api.Leaders, 0, 0).raw(body)
    this.out.end()
  }

  /** Runs an operation, which may be synchronous or asynchronous, and sends the response. */
  private carryOut(
    operation: Operation,
    request: unknown,
    apiNumber: number,
    correlationId: number,
    startedMs: number,
  ): void {
    const succeed = (response: unknown): void => {
      if (operation.failed !== undefined) return
      if (apiNumber === helloApi) this.greeted(response as codecs.HelloResponse)
      this.answer(apiNumber, correlationId, startedMs, (body) => operation.write(body, response))
      operation.answered?.(this.services, response)
      if (apiNumber === helloApi || apiNumber === authenticateApi) this.watchLeaders()
    }
    const refuse = (error: unknown): void => {
      if (operation.failed !== undefined) return operation.failed(this.services, this, request, error)
      // The connection can't continue without a protocol version that both sides support.
      if (apiNumber === helloApi) throw error
      const answer = (): void => this.answerError(apiNumber, correlationId, error, startedMs)
      if (apiNumber === authenticateApi && !this.outlasts(error)) this.reject(StreamBusError.from(error), answer)
      else answer()
    }
    try {
      const response = operation.run(this.services, this, request)
      if (!(response instanceof Promise)) return succeed(response)
      this.inFlightRequests++
      response
        .finally(() => this.inFlightRequests--)
        .then(succeed)
        .catch(refuse)
        .catch((error: unknown) => this.breakOff(error))
    } catch (error) {
      refuse(error)
    }
  }

  protected sendFailure(error: StreamBusError): void {
    const writer = new FrameWriter(256)
    const message = cut(`${error.message}. ${error.remedy}`)
    codecs.writeFailurePush(writer.begin(codecs.Api.Failure, 0, 0), { code: error.code, message })
    this.writeReason(writer.body, error)
    writer.end()
    this.put(writer.view())
  }

  // ---- batches

  private fetch(request: codecs.FetchRequest, correlationId: number, startedMs: number): void {
    try {
      this.track((sink) => fetch.start(this.services, this, request, sink), {
        onBatches: (block, highWatermark, logStartOffset) => {
          if (block === undefined) {
            const nothing = { highWatermark, logStartOffset, batches: new Uint8Array(0) }
            this.answer(fetchApi, correlationId, startedMs, (body) => codecs.writeFetchResponse(body, nothing))
          } else this.sendFetched(block, correlationId, highWatermark, logStartOffset, startedMs)
        },
        onFetchError: (code, highWatermark, logStartOffset) => {
          const error = fetch.errorOf(this.services, request, code, highWatermark, logStartOffset)
          this.answerError(fetchApi, correlationId, error, startedMs)
        },
      })
    } catch (error) {
      this.answerError(fetchApi, correlationId, error, startedMs)
    }
  }

  private sendFetched(
    block: Block,
    correlationId: number,
    highWatermark: number,
    logStartOffset: number,
    startedMs: number,
  ): void {
    if (hasUnreadable(block.view, block.start, block.end, this.readableCodecs)) {
      const batches = block.bytes.slice(block.start, block.end)
      return void this.sendFetchedPlain(batches, correlationId, highWatermark, logStartOffset, startedMs)
    }
    this.flush()
    this.put(fetch.write(block, correlationId, highWatermark, logStartOffset))
    this.context.metrics.answered(kindOf(fetchApi), performance.now() - startedMs, false)
  }

  protected sendDelivery(
    subscription: Subscription,
    block: Block,
    from: number,
    to: number,
    highWatermark: number,
    isWhole: boolean,
  ): void {
    if (hasUnreadable(block.view, from, to, this.readableCodecs)) {
      return void this.deliverPlain(subscription, block.bytes.slice(from, to), highWatermark)
    }
    this.context.produceSockets?.countDelivery(this, subscription, to - from)
    this.flush()
    if (isWhole) {
      const at = from - deliveryHeadBytes
      writeDelivery(block.view, at, subscription.id, highWatermark, to - from)
      return this.put(block.bytes.subarray(at, to))
    }
    // Copy the batches: a header written in place would overwrite earlier ones, which the next subscriber may need.
    const frame = new Uint8Array(deliveryHeadBytes + to - from)
    writeDelivery(new DataView(frame.buffer), 0, subscription.id, highWatermark, to - from)
    frame.set(block.bytes.subarray(from, to), deliveryHeadBytes)
    this.put(frame)
  }

  // ---- batches for a client that lacks their codec. `unwrittenCount` holds back later ones, to keep the order.

  private plainOf(batches: Uint8Array): PlainBatches {
    const unpacking = unpackingFor(this.services, this.account, this.maxFrameBytes - frameHeadBytes)
    return new PlainBatches(batches, { ...unpacking, readable: this.readableCodecs })
  }

  private async inOrder(write: () => Promise<void>): Promise<void> {
    this.unwrittenCount++
    try {
      await write()
    } catch (error) {
      this.breakOff(error)
    } finally {
      this.unwrittenCount--
      this.onDrain()
    }
  }

  private deliverPlain(subscription: Subscription, batches: Uint8Array, highWatermark: number): Promise<void> {
    return this.inOrder(async () => {
      const plain = this.plainOf(batches)
      for (let part = await plain.next(); part !== undefined; part = await plain.next()) {
        // The subscription may have ended meanwhile.
        if (subscription.state === 'ended' || this.isClosed) return
        const frame = new Uint8Array(deliveryHeadBytes + part.sizeBytes)
        writeDelivery(new DataView(frame.buffer), 0, subscription.id, highWatermark, part.sizeBytes)
        joinInto(frame, deliveryHeadBytes, part.chunks)
        // Only the stored size has been subtracted so far, but the client returns credit for the size that it received.
        if (!subscription.isAutomatic) subscription.creditBytes -= part.sizeBytes - part.packedBytes
        this.flush()
        this.put(frame)
        await this.drained()
      }
    })
  }

  /** Sends as many batches as a Fetch may return. The client requests the rest again. */
  private sendFetchedPlain(
    packed: Uint8Array,
    correlationId: number,
    highWatermark: number,
    logStartOffset: number,
    startedMs: number,
  ): Promise<void> {
    return this.inOrder(async () => {
      const plain = this.plainOf(packed)
      const chunks: Uint8Array[] = []
      let sizeBytes = 0
      for (let part = await plain.next(); part !== undefined; part = await plain.next()) {
        if (sizeBytes > 0 && sizeBytes + part.sizeBytes > this.context.config.maxFetchBytes) break
        chunks.push(...part.chunks)
        sizeBytes += part.sizeBytes
      }
      const batches = new Uint8Array(sizeBytes)
      joinInto(batches, 0, chunks)
      const response = { highWatermark, logStartOffset, batches }
      this.answer(fetchApi, correlationId, startedMs, (body) => codecs.writeFetchResponse(body, response))
    })
  }

  sendFrames(push: codecs.ConnectionFramesPush): void {
    codecs.writeConnectionFramesPush(this.out.begin(codecs.Api.ConnectionFrames, 0, 0), push)
    this.out.end()
    this.context.router.flushLater(this)
  }

  sendThrottled(push: codecs.ThrottledPush): void {
    if (!this.isGreeted) return
    codecs.writeThrottledPush(this.out.begin(codecs.Api.Throttled, 0, 0), push)
    this.out.end()
    this.context.router.flushLater(this)
  }

  offerSocket(push: codecs.ProduceSocketPush | codecs.DataSocketPush): void {
    if ('readPartitionIds' in push) codecs.writeDataSocketPush(this.out.begin(codecs.Api.DataSocket, 0, 0), push)
    else codecs.writeProduceSocketPush(this.out.begin(codecs.Api.ProduceSocket, 0, 0), push)
    this.out.end()
    this.flush()
  }

  groupChanged(group: string, memberId: string): void {
    codecs.writeGroupChangedPush(this.out.begin(codecs.Api.GroupChanged, 0, 0), { group, memberId })
    this.out.end()
    this.context.router.flushLater(this)
  }

  protected sendEnd(subscription: Subscription, code: number, logStartOffset: number): void {
    const error = this.errorBodyOf(this.services.errorOf(code, subscription.partitionId))
    const body = this.out.begin(codecs.Api.SubscriptionEnd, 0, 0)
    codecs.writeSubscriptionEndPush(body, { subscriptionId: subscription.id, ...error, logStartOffset })
    this.out.end()
    this.context.router.flushLater(this)
  }
}

function joinInto(bytes: Uint8Array, start: number, chunks: readonly Uint8Array[]): void {
  let at = start
  for (const chunk of chunks) {
    bytes.set(chunk, at)
    at += chunk.length
  }
}

function writeDelivery(
  view: DataView,
  at: number,
  subscriptionId: number,
  highWatermark: number,
  length: number,
): void {
  writeMessageHead(view, at, deliveryHeadBytes + length, deliveryApi, 0, 0)
  view.setUint32(at + messageHeaderBytes, subscriptionId)
  writeInt64(view, at + messageHeaderBytes + 4, highWatermark)
  view.setUint32(at + messageHeaderBytes + 12, length)
}

/** Whether an unauthenticated client may send this message: Authenticate, or a Hello directly before it. */
function authenticates(apiNumber: number, view: DataView, end: number): boolean {
  if (apiNumber === authenticateApi) return true
  return (
    apiNumber === helloApi && end + messageHeaderBytes <= view.byteLength && view.getUint16(end + 4) === authenticateApi
  )
}

function hasAcksZero(frame: Uint8Array, view: DataView, at: number, end: number): boolean {
  if (view.getUint16(at + 4) !== produceApi) return false
  return produce.read(frame, view, at + messageHeaderBytes, end, 0, 0).acks === 0
}

/** Where the message at `at` ends. */
function messageEnd(view: DataView, at: number): number {
  const left = view.byteLength - at
  const length = left < 4 ? -1 : view.getUint32(at)
  if (length < messageHeaderBytes - 4 || length > left - 4) {
    throw malformed(`message at byte ${at} says ${length} bytes; expected ${messageHeaderBytes - 4} to ${left - 4}`)
  }
  return at + 4 + length
}

function malformed(what: string): StreamBusError {
  return new StreamBusError('MALFORMED_FRAME', what)
}

/** Texts on the wire have a u16 length. */
function cut(message: string): string {
  return message.length > 8000 ? `${message.slice(0, 8000)}...` : message
}

/** Reads the Authenticate message at `at`. One that is too large is refused later. */
function tokenIn(frame: Uint8Array, at: number, end: number): string | undefined {
  if (end - at > fixedLimits.unauthenticatedFrameBytes) return undefined
  return codecs.readAuthenticateRequest(new ByteReader(frame).window(at + messageHeaderBytes, end)).token
}
