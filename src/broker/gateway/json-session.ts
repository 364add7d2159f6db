/**
 * A connection that speaks streambus.json.v1: one JSON object in a text frame, topics by name.
 * Runs on: main. Touches: its socket, the rings through operations. docs/reference/protocol-json.md describes every
 * message.
 */
import { copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import { Api, type ApiName, type ThrottledPush } from '#core/wire/protocol/codecs.generated.js'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { leavesDoubt, mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { unpackingFor } from '#core/frontend/compression/stored-batch.js'
import { choosePartition } from '#core/storage/log/murmur2.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { RequestsByNumber } from '#core/wire/protocol/requests-by-number.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import { jsonBytesOf, jsonBytesOfAny, maxMessageBytesOf } from '#core/frontend/requests/batch-size.js'
import { kindOf } from '#core/frontend/figures/front-end-metrics.js'
import { readRecords } from './json-produce.js'
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'
import { operationByOp } from '#core/frontend/operations/all.js'
import { authenticate } from '#core/frontend/operations/authenticate.js'
import { fetch } from '#core/frontend/operations/fetch.js'
import type { Operation } from '#core/frontend/operations/operation.js'
import { produce } from '#core/frontend/operations/produce.js'
import type { ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import { eventLoop } from './event-loop.js'
import { JsonRecords } from './json-records.js'
import { type JsonId, type JsonRequest, RequestFrame } from './json-requests.js'
import { tokenMissing } from './session-errors.js'
import { Session } from './session.js'
import type { Subscription, SubscriptionLabel } from '#core/frontend/reads/subscriptions.js'

interface Produced {
  readonly id: JsonId
  readonly topic: string
  readonly partition: number
}

/** The space reserved in a response for everything except its records. */
const answerHeadBytes = 1024

export class JsonSession extends Session {
  readonly isJson = true
  /** Always true: there is nothing to negotiate, so Hello is optional. */
  readonly isGreeted = true
  private readonly produces = new RequestsByNumber<Produced>()
  private nextToken = 1
  private nextPartition = 0
  /** The work on a long frame, which `take` gets again until it is done. */
  private taking: Sliced<number> | undefined

  override get maxFrameBytes(): number {
    return Math.min(jsonBytesOfAny(this.context.cluster.image()), super.maxFrameBytes)
  }

  /** A larger record, if its topic allows one, is sent in a frame of its own. */
  private get answerBytes(): number {
    return Math.min(fixedLimits.jsonFrameBytes, this.context.config.maxFrameBytes) - answerHeadBytes
  }

  protected take(frame: Uint8Array, isBinary: boolean): number {
    if (isBinary) throw new StreamBusError('MALFORMED_FRAME', 'a binary frame; streambus.json.v1 has text frames only')
    this.taking ??= this.takeRequest(frame.length > sliceBytes ? copyOfBytes(frame) : frame)
    let slice = this.taking.next()
    while (!slice.done && !this.context.turns.isOver()) slice = this.taking.next()
    if (!slice.done) return 0
    this.taking = undefined
    return slice.value
  }

  private *takeRequest(frame: Uint8Array): Sliced<number> {
    const isStale = this.isAbandoned
    const text = yield* new RequestFrame(frame).scan()
    const { id } = text
    const startedMs = this.lastReceivedMs
    let request: JsonRequest
    try {
      request = text.check()
    } catch (error) {
      this.refuse(id, text.op, error, startedMs)
      return frame.length
    }
    if (this.waitsForToken(request['token'])) return 0
    this.tap?.sawText(request.op, frame.length, false)
    if (request.op !== 'authenticate') this.mayAsk(request, startedMs)
    if (isStale && request['token'] === undefined && request['acks'] !== 0) return frame.length
    if (!this.isRejected && !this.holds(request, frame)) yield* this.execute(request, text, startedMs)
    return frame.length
  }

  /** Keeps a request that is above a quota. It is never refused, because a repeat could change the order of writes. */
  private holds({ op, acks }: JsonRequest, frame: Uint8Array): boolean {
    const { quota } = this
    if (quota === undefined) return false
    // The request has been checked, so its operation names a message.
    const api = Api[(op[0]!.toUpperCase() + op.slice(1)) as ApiName]
    if (quota.admits(api, frame.length)) return false
    const work = this.executeHeld(copyOfBytes(frame))
    quota.hold(api, { sizeBytes: frame.length, isAcksZero: acks === 0, run: () => work.next() })
    return true
  }

  private *executeHeld(frame: Uint8Array): Sliced<void> {
    const text = yield* new RequestFrame(frame).scan()
    yield* this.execute(text.check(), text, performance.now())
  }

  sendThrottled(push: ThrottledPush): void {
    this.putText(JSON.stringify({ op: 'throttled', ...push }))
  }

  /** Rejects a client that hasn't authenticated. A Hello may carry the token. */
  private mayAsk(request: JsonRequest, startedMs: number): void {
    const token = request['token'] as string | undefined
    try {
      if (token !== undefined) void authenticate.run(this.services, this, { mechanism: 'TOKEN', token })
      else if (!this.isAuthenticated) throw tokenMissing(`${request.op} came without a token`)
    } catch (error) {
      this.refuseSlowly(request, StreamBusError.from(error), startedMs)
    }
  }

  private refuseSlowly(request: JsonRequest, error: StreamBusError, startedMs: number): void {
    this.reject(error, () => this.refuse(request.id, request.op, error, startedMs))
  }

  flush(): void {}

  // ---- answers

  private reply(id: JsonId, fields: object): void {
    this.answer(id, JSON.stringify(fields).slice(1, -1))
  }

  private answer(id: JsonId, fields: string): void {
    if (this.isClosed) return
    const head = id === undefined ? '{"ok":true' : `{"id":${JSON.stringify(id)},"ok":true`
    this.putText(fields === '' ? `${head}}` : `${head},${fields}}`)
  }

  private refuse(id: JsonId, op: unknown, error: unknown, startedMs: number): void {
    if (this.isClosed) return
    this.putText(JSON.stringify({ ...(id === undefined ? {} : { id }), error: errorOf(error) }))
    this.count(op, startedMs, true)
  }

  private count(op: unknown, startedMs: number, isError: boolean): void {
    const name = typeof op === 'string' && op !== '' ? op[0]!.toUpperCase() + op.slice(1) : ''
    const row = Object.hasOwn(messageRows, name) ? messageRows[name] : undefined
    if (row !== undefined) this.context.metrics.answered(kindOf(row.api), performance.now() - startedMs, isError)
  }

  /** Only streambus.v1 offers AttachConnection. */
  sendFrames(): void {}

  protected sendFailure(error: StreamBusError): void {
    this.putText(failureText(error))
  }

  // ---- requests

  private *execute(request: JsonRequest, text: RequestFrame, startedMs: number): Sliced<void> {
    const { id, op } = request
    try {
      if (op === 'produce') yield* this.produce(request, text, startedMs)
      else if (op === 'fetch') this.fetch(request, startedMs)
      else this.carryOut(operationByOp.get(op)!, request, startedMs)
    } catch (error) {
      if (op === 'authenticate' && !this.outlasts(error))
        this.refuseSlowly(request, StreamBusError.from(error), startedMs)
      else this.refuse(id, op, error, startedMs)
    }
  }

  private carryOut(operation: Operation, request: JsonRequest, startedMs: number): void {
    const { id, op } = request
    const form = operation.json!
    const succeed = (response: unknown): void => {
      if (this.isClosed) return
      this.reply(id, form.write(response, request, this))
      this.count(op, startedMs, false)
      operation.answered?.(this.services, response)
    }
    const response = operation.run(this.services, this, form.read(request, this.services, this))
    if (!(response instanceof Promise)) return succeed(response)
    this.inFlightRequests++
    response
      .finally(() => this.inFlightRequests--)
      .then(succeed)
      .catch((error: unknown) => this.refuse(id, op, error, startedMs))
      .catch((error: unknown) => this.breakOff(error))
  }

  private partitionOf(request: JsonRequest): PartitionImage {
    return this.services.partitionNamed(this, request['topic'] as string, request['partition'] as number)
  }

  // ---- produce

  private *produce(request: JsonRequest, text: RequestFrame, startedMs: number): Sliced<void> {
    const topic = this.services.topicNamed(this, request['topic'] as string)
    const named = request['partition'] === undefined ? undefined : this.partitionOf(request)
    const { bytes, firstKey } = yield* readRecords(text, recordTimeMs(eventLoop), maxMessageBytesOf(topic))
    const { partition, partitionId } = named ?? this.partitionFor(topic, firstKey)
    const acks = request['acks'] === undefined || request['acks'] === 'all' ? -1 : (request['acks'] as number)
    const token = this.nextToken
    this.nextToken = (this.nextToken + 1) >>> 0
    const batch = { token, partitionId, acks, bytes, start: 0, length: bytes.length, startedMs }
    const error = produce.append(this.services, this, batch)
    if (error !== undefined) throw error
    if (acks !== 0) this.produces.add(token, { id: request.id, topic: topic.name, partition })
  }

  /** Chooses the partition by the first record's key, or round-robin if it has none. */
  private partitionFor({ partitions }: TopicImage, firstKey: Uint8Array | null): PartitionImage {
    return partitions[choosePartition(firstKey, partitions.length, firstKey === null ? this.nextPartition++ : 0)]!
  }

  protected answerProduce(outcome: ProduceOutcome): void {
    const { token, code, baseOffset, startedMs } = outcome
    const produced = this.produces.take(token)
    if (produced === undefined) return
    const { id, topic, partition } = produced
    if (code !== 0) {
      const error = this.services.errorIn(outcome)
      return this.refuse(id, 'produce', leavesDoubt(error) ? mayBeStored(error) : error, startedMs)
    }
    this.reply(id, { topic, partition, offset: baseOffset })
    this.count('produce', startedMs, false)
  }

  // ---- fetch and subscriptions

  private fetch(request: JsonRequest, startedMs: number): void {
    const asked = fetch.json.read(request, this.services, this)
    // The rules of the operation have checked these fields.
    const label = request as unknown as SubscriptionLabel & { readonly id: JsonId }
    const { id, topic, partition } = label
    this.track((sink) => fetch.start(this.services, this, asked, sink), {
      onBatches: (block, highWatermark, logStartOffset) => {
        const { offset } = asked
        const head = { topic, partition, highWatermark, logStartOffset }
        if (block === undefined) this.sendFetched(id, { ...head, nextOffset: offset }, '', startedMs)
        else this.writeFetched(id, head, this.recordsOf(block, block.start, block.end, offset, label), startedMs)
      },
      onFetchError: (code, highWatermark, logStartOffset) => {
        this.refuse(id, 'fetch', fetch.errorOf(this.services, asked, code, highWatermark, logStartOffset), startedMs)
      },
    })
  }

  private recordsOf(block: Block, from: number, to: number, offset: number, label: SubscriptionLabel): JsonRecords {
    const { turns, cluster } = this.context
    return new JsonRecords(block.bytes.slice(from, to), {
      offset,
      encoding: label.encoding ?? 'auto',
      maxBytes: jsonBytesOf(cluster.image().topicByName(label.topic), this.answerBytes),
      unpacking: unpackingFor(this.services, this.account, this.context.config.maxFrameBytes),
      turns,
    })
  }

  /** Sends one frame with as many records as fit. */
  private writeFetched(id: JsonId, head: object, records: JsonRecords, startedMs: number): void {
    const parts: string[] = []
    let sizeBytes = 0
    let { nextOffset } = records
    const add = (part: string): boolean => {
      sizeBytes += part.length
      if (sizeBytes > this.answerBytes && parts.length > 0) return false
      parts.push(part)
      nextOffset = records.nextOffset
      return true
    }
    const send = (): void => this.sendFetched(id, { ...head, nextOffset }, parts.join(','), startedMs)
    void this.eachPart(records, add, send)
  }

  private sendFetched(id: JsonId, head: object, records: string, startedMs: number): void {
    this.answer(id, `${JSON.stringify(head).slice(1, -1)},"records":[${records}]`)
    this.count('fetch', startedMs, false)
  }

  /**
   * Calls `onPart` with each part of the records until it returns false, then calls `onEnd`. Slow work is spread over
   * later turns, and paced by the socket. Neither is called once the connection has closed.
   */
  private async eachPart(
    records: JsonRecords,
    onPart: (part: string) => boolean,
    onEnd: () => void = () => undefined,
  ): Promise<void> {
    let isLater = false
    let hasLargePart = false
    this.unwrittenCount++
    try {
      for (;;) {
        let part = records.next()
        if (part instanceof Promise) {
          isLater = true
          part = await part
        }
        // Another reader may have filled the socket meanwhile, and its buffer can't hold two such large parts.
        hasLargePart ||= part !== undefined && part.length > fixedLimits.jsonFrameBytes
        while (hasLargePart && this.isFull && !this.isClosed) {
          isLater = true
          await this.drained()
        }
        if (this.isClosed) return
        if (part === undefined || !onPart(part)) break
        if (this.isFull) {
          isLater = true
          records.rest()
          await this.drained()
        }
      }
      onEnd()
    } catch (error) {
      this.breakOff(error)
    } finally {
      records.release()
      this.unwrittenCount--
      if (isLater) this.onDrain()
    }
  }

  protected sendDelivery(
    subscription: Subscription,
    block: Block,
    from: number,
    to: number,
    highWatermark: number,
  ): void {
    const { topic, partition } = subscription.label!
    const records = this.recordsOf(block, from, to, subscription.nextOffset, subscription.label!)
    const head = { op: 'delivery', subscription: subscription.id, topic, partition, highWatermark }
    void this.eachPart(records, (part) => {
      // The subscription may have ended meanwhile.
      if (subscription.state === 'ended') return false
      const fields = JSON.stringify({ ...head, nextOffset: records.nextOffset }).slice(0, -1)
      this.putText(`${fields},"records":[${part}]}`)
      return true
    })
  }

  /** JSON clients don't join groups. */
  groupChanged(): void {}

  protected sendEnd(subscription: Subscription, code: number, logStartOffset: number): void {
    const error = errorOf(this.services.errorOf(code, subscription.partitionId))
    const { topic, partition } = subscription.label!
    this.putText(
      JSON.stringify({
        op: 'subscriptionEnd',
        subscription: subscription.id,
        topic,
        partition,
        logStartOffset,
        error,
      }),
    )
  }
}

/** Returns the last frame for a connection that uses JSON or an unknown subprotocol. */
export function failureText(error: StreamBusError): string {
  return JSON.stringify({ op: 'failure', error: errorOf(error) })
}

function errorOf(thrown: unknown): object {
  const error = StreamBusError.from(thrown)
  const { code, name, message, remedy, retriable } = error
  return { code, name, message, remedy, retriable, mayBeStored: error.mayBeStored }
}
