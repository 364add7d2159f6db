/**
 * Stores the appends of one Produce call, and answers them in order.
 * Runs on: main. Touches: the shards through the call.
 *
 * If an append has bad records, the call rewinds: it waits for the open appends, tells the client what to skip, and
 * ignores appends until the client sends that one again. Nothing is left out before the client has noted it.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { maxBatchesInFlight, type ProducerIdentity, sequenceAfter } from '#core/client/partition-producer.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { requestEnded } from '#core/frontend/http/request-body.js'
import { maxMessageBytesOf } from '#core/frontend/requests/batch-size.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import { ProduceResponseSchema } from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { requireCurrent } from '../method.js'
import { asAborted, asTemporary } from '../status.js'
import { type Append, parseAppend } from './parse-records.js'
import { inDoubt, namesRecords, refusalsIn, skipOf } from './refusals.js'
import { BatchSender, type SplitBatch, SplitRecords } from './split-records.js'
import { appendedMessage } from './write-records.js'

/** A mark is the epoch times this, plus the next sequence. */
const epochUnit = 2 ** 31
export const maxMark = 32_768 * epochUnit - 1
/** One rewind makes a batch its partition's oldest, and the next gives it a new epoch. */
const maxDisorders = 2

export function limitsOf(topic: TopicImage): { partitionCount: number; maxAppendBytes: number } {
  return {
    partitionCount: topic.partitions.length,
    maxAppendBytes: Math.max(1, maxMessageBytesOf(topic) - batchHeaderBytes),
  }
}

export interface Opening {
  readonly identity: ProducerIdentity
  readonly marks: Map<number, number>
  /** Whether this is the producer's first call. */
  readonly isNew: boolean
  readonly canResend: boolean
}

interface OpenAppend {
  readonly number: number
  readonly topic: TopicImage
  readonly split: SplitRecords
  readonly hasSkips: boolean
  /** The marks that follow its batches, by partition id. */
  readonly marks: Map<number, number>
  readonly answered: Promise<unknown>
}

export class Appender {
  private readonly call: GrpcCall
  private readonly topicName: string
  private readonly opening: Opening
  private readonly sender: BatchSender
  private readonly answeredMarks: Map<number, number>
  private sentMarks: Map<number, number>
  private openCount = 0
  private answeredCount = 0
  /** The rewinds in a row that named no record. */
  private disorderCount = 0
  /** Resolves when the appends so far are answered or dropped. */
  private lastAnswer: Promise<void> | undefined
  /** The number of the append that the client must send again. */
  private awaited: number | undefined
  /** It waits for the outcome of every open append: one that is still on its way has sequences that a skip reuses. */
  private sendResend: (() => void) | undefined
  /** After a rewind, appends are stored one at a time, until one has no bad record. */
  private isCareful = false
  /** The base offsets of the batches that dropped appends have stored, by append and partition id. */
  private readonly stored = new Map<number, Map<number, number>>()

  constructor(call: GrpcCall, topicName: string, opening: Opening) {
    this.call = call
    this.topicName = topicName
    this.opening = opening
    this.sender = new BatchSender(call)
    this.answeredMarks = opening.marks
    this.sentMarks = new Map(opening.marks)
  }

  async run(): Promise<void> {
    const { call } = this
    const answers: Promise<void>[] = []
    try {
      for (let message = await call.read(); message !== undefined; message = await call.read()) {
        const { length } = message
        const append = parseAppend(message)
        if (append === undefined || (this.awaited ?? append.number) !== append.number) continue
        call.keep(length)
        if (this.awaited !== undefined) await this.rewind()
        this.openCount++
        const open = await this.start(message, append)
        this.lastAnswer = this.answerAfter(this.lastAnswer, open).then(() => call.keep(-length))
        if (this.isCareful) await this.lastAnswer
        else if (answers.push(this.lastAnswer) === maxBatchesInFlight) await answers.shift()
      }
    } finally {
      // A bad append must not leave the earlier ones in doubt.
      await this.lastAnswer
    }
    call.end()
  }

  private async rewind(): Promise<void> {
    await this.lastAnswer
    if (this.call.isClosed) throw requestEnded()
    this.awaited = this.sendResend = undefined
    this.isCareful = true
    this.sentMarks = new Map(this.answeredMarks)
  }

  private async start(message: Uint8Array, append: Append): Promise<OpenAppend> {
    const { call } = this
    const { number, partitionCount } = append
    const { producerId, producerEpoch: ownEpoch, isTransactional = false } = this.opening.identity
    const topic = call.services.topicNamed(call, this.topicName)
    if (partitionCount === 0)
      throw invalid(`partition_count is 0; send the ${topic.partitions.length} that you received`)
    requireCurrent(call, topic, partitionCount)
    append.canResend = this.opening.canResend
    const split = new SplitRecords(call, topic, message, append)
    const stored = this.stored.get(number)
    const marks = new Map<number, number>()
    for (const batch of split.batches) {
      const { partitionId, builder, gapCount } = batch
      const mark = this.sentMarks.get(partitionId) ?? 0
      const baseSequence = mark % epochUnit
      const producerEpoch = isTransactional ? ownEpoch : Math.floor(mark / epochUnit)
      const next = mark - baseSequence + sequenceAfter(baseSequence, builder.recordCount + gapCount)
      batch.identity = { producerId, producerEpoch, isTransactional }
      batch.baseSequence = baseSequence
      const baseOffset = stored?.get(partitionId)
      if (baseOffset !== undefined) Object.assign(batch, { baseOffset, isSettled: true, error: undefined })
      batch.isOldest = mark === (this.answeredMarks.get(partitionId) ?? 0)
      marks.set(partitionId, next)
      this.sentMarks.set(partitionId, next)
    }
    const { answered } = await this.sender.send(split)
    return { number, topic, split, hasSkips: append.skips !== undefined, marks, answered }
  }

  /** Never rejects. */
  private async answerAfter(previous: Promise<void> | undefined, open: OpenAppend): Promise<void> {
    await previous
    await open.answered
    this.openCount--
    this.call.attempt(() => {
      const failed = open.split.batches.filter(({ error }) => error !== undefined)
      if (failed.length === 0 && this.awaited === undefined) return this.answer(open)
      this.drop(open, failed)
      if (this.openCount === 0 && !this.call.isClosed) this.sendResend?.()
    })
    await this.call.drained()
  }

  private answer({ number, topic, split, marks, hasSkips }: OpenAppend): void {
    for (const [partitionId, mark] of marks) this.answeredMarks.set(partitionId, mark)
    this.answeredCount++
    this.call.unreportedWrites -= split.batches.filter(({ builder }) => builder.recordCount > 0).length
    this.disorderCount = 0
    this.isCareful &&= hasSkips
    this.stored.delete(number)
    this.call.write(appendedMessage(number, split.places(), { marks, ...limitsOf(topic) }))
  }

  /** Ends the call, or has the client send the append again. */
  private drop(open: OpenAppend, failed: readonly SplitBatch[]): void {
    const { call } = this
    const { identity, canResend, isNew } = this.opening
    const { number, topic, split } = open
    const isUnordered = ({ error }: SplitBatch): boolean => error!.name === 'OUT_OF_ORDER_SEQUENCE_NUMBER'
    const other = failed.find((batch) => !isUnordered(batch) && !(canResend && namesRecords(batch)))
    if (other !== undefined)
      return call.fail(asTemporary(identity.isTransactional ? asAborted(other.error) : other.error))
    const stored = split.batches.filter(({ error }) => error === undefined)
    this.stored.set(number, new Map(stored.map(({ partitionId, baseOffset }) => [partitionId, baseOffset])))
    if (this.stored.size > maxBatchesInFlight) throw invalid(`more than ${maxBatchesInFlight} appends are open`)
    if (this.awaited !== undefined) return
    const marks = this.renewedMarks(open, failed.filter(isUnordered))
    const refusals = refusalsIn(topic.name, split)
    // A batch that stays out of sequence needs the pause that the client makes before a new call.
    if (!canResend || (refusals.length === 0 && ++this.disorderCount > maxDisorders)) {
      const { name, message } = failed[0]!.error!
      const remedy = 'Send the open appends again on a new call.'
      call.send(ProduceResponseSchema, { marks })
      return call.fail(new StreamBusError(name, message, { retriable: true, remedy }))
    }
    // The client has at most five open appends, so an earlier call can't have had the sixth.
    const isInDoubt = !isNew && this.answeredCount < maxBatchesInFlight
    const skips = refusals.map(({ index }) => skipOf(index, isInDoubt))
    this.awaited = number
    const value = { number: BigInt(number), refusals: isInDoubt ? refusals.map(inDoubt) : refusals, skips }
    this.sendResend = () => call.send(ProduceResponseSchema, { kind: { case: 'resend', value }, marks })
  }

  /**
   * If a partition's oldest batch is out of sequence, its marks are stale, or its leader is too old to skip a gap. It
   * has stored none of the open batches, so they start again in a new epoch. Any other batch may just have overtaken an
   * earlier one.
   */
  private renewedMarks({ marks }: OpenAppend, unordered: readonly SplitBatch[]): Record<number, bigint> {
    const renewed: Record<number, bigint> = {}
    for (const { partitionId, error } of unordered.filter(({ isOldest }) => isOldest)) {
      if (this.opening.identity.isTransactional) throw new StreamBusError('TRANSACTION_ABORTABLE', error!.message)
      const mark = (Math.floor(marks.get(partitionId)! / epochUnit) + 1) * epochUnit
      this.answeredMarks.set(partitionId, mark)
      renewed[partitionId] = BigInt(mark)
    }
    return renewed
  }
}
