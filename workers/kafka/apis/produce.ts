/**
 * Produce, and the ids of idempotent producers.
 * Runs on: Kafka worker. Touches: the shards' rings.
 */
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { kafkaErrorOf, wholeBatch, type Write } from '#core/frontend/admission/write-rules.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { isFarTooLarge } from '#core/frontend/requests/batch-size.js'
import { type ProduceOutcome, recordsIn } from '#core/frontend/shards/produce-target.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import { isCopied } from '#core/storage/log/copied-batch.js'
import { BatchLayout } from '#core/storage/log/record-batch.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { RefusedBatch } from '../../shared/kafka-lane/lane-response.js'
import { clearUnusedSequence } from '../../shared/kafka-lane/plain-producer.js'
import type { OutcomeReceiver } from '../../shared/kafka-lane/sent-batches.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { isFirstOfProducer } from '../batches-in-flight.js'
import { failureOf, kafkaOnly } from '../kafka-errors.js'
import { codeInProduce } from '../transactions/codes.js'
import { initTransactions } from '../transactions/producing.js'
import { findTopic, isAuthorized, unknownTopic } from './lookup.js'

type Answer = kafka.ProduceResponsePartitionProduceResponse
type Producing = Pick<ListenerCall, 'broker' | 'caller' | 'version'>

interface Refusal {
  readonly code: number
  /** Called only for the first few refusals in a request, because a message takes far longer to build than a code. */
  explain?(): string | null
}

const row = rowOf('Produce')
const transactionRow = rowOf('EndTransaction')
const maxExplained = 16
const oldFormat: Refusal = {
  code: errorTable.UNSUPPORTED_FOR_MESSAGE_FORMAT.code,
  explain: () => 'message formats 0 and 1 are not supported. Use a client for Kafka 0.11 or later',
}

export const produce = listenerApi(kafka.produceMessage, {
  note: 'Message formats 0 and 1 get `UNSUPPORTED_FOR_MESSAGE_FORMAT`. `acks=1` is as safe as `acks=all`.',
  handle: (request, call) => new Production(call, request.acks).run(request, call),
})

/** Returns undefined unless the request names a transactional id that the caller may not write. */
function transactionalIdCode({ transactionalId }: kafka.ProduceRequest, call: ListenerCall): number | undefined {
  if (!transactionalId || isAuthorized(call, transactionRow, transactionalId)) return undefined
  return call.broker.services.admission.rights.logRefusal(call.caller, transactionRow, transactionalId).code
}

/** Puts the errors into a response of the lane. */
export function addRefusals(call: Producing, response: kafka.ProduceResponse, refused: readonly RefusedBatch[]): void {
  const production = new Production(call, -1)
  const answers = response.responses.flatMap(({ partitionResponses }) => partitionResponses)
  for (const { index, outcome } of refused) production.note(answers[index]!, outcome)
}

/** One Produce request. It keeps no reference to the request's bytes. */
class Production implements OutcomeReceiver {
  private readonly broker: ListenerCall['broker']
  private readonly caller: ListenerCall['caller']
  private readonly acks: number
  readonly version: number
  private readonly sent: Answer[] = []
  private readonly response = kafka.defaultProduceResponse()
  private readonly refused: Answer[] = []
  private onSettled: (() => void) | undefined
  private readonly settled = new Promise<void>((resolve) => (this.onSettled = resolve)).then(() => this.finish())
  private openCount = 1

  constructor({ broker, caller, version }: Producing, acks: number) {
    this.version = version
    this.broker = broker
    this.caller = caller
    this.acks = acks
  }

  run(request: kafka.ProduceRequest, call: ListenerCall): Promise<kafka.ProduceResponse | undefined> {
    const ofAll = Math.abs(request.acks) > 1 ? { code: errorTable.INVALID_REQUIRED_ACKS.code } : undefined
    const idCode = transactionalIdCode(request, call)
    for (const { name, topicId, partitionData } of request.topicData) {
      const topic = idCode ?? findTopic(call, row, name, topicId)
      const partitionResponses: Answer[] = []
      for (const { index, records } of partitionData) {
        const answer = kafka.defaultProduceResponsePartitionProduceResponse()
        answer.index = index
        partitionResponses.push(answer)
        const batch = records ?? noBytes
        const refusal = typeof topic === 'number' ? { code: topic } : (ofAll ?? this.send(topic, batch, answer))
        const isUnknown = refusal?.code === unknownTopic || refusal?.code === errorTable.UNKNOWN_TOPIC_ID.code
        if (isUnknown && isFirstOfProducer(batch)) this.caller.batches.startFailed()
        if (refusal === undefined) continue
        const image = this.broker.image()
        this.refuse(answer, image.topicByName(name) ?? image.topicById(topicId), refusal)
      }
      this.response.responses.push({ name, topicId, partitionResponses })
    }
    this.settleOne()
    return this.settled
  }

  private send(topic: TopicImage, batch: Uint8Array, answer: Answer): Refusal | undefined {
    const partition = topic.partitions[answer.index]
    if (partition === undefined) return { code: unknownTopic }
    const refusal = this.writeRefusal(topic, batch)
    if (refusal !== undefined) return refusal
    if (isFarTooLarge(topic, batch.length)) {
      const { code } = errorTable.MESSAGE_TOO_LARGE
      return { code, explain: () => this.broker.services.errorOf(code, partition.partitionId).message }
    }
    clearUnusedSequence(batch)
    this.openCount++
    const { partitionId } = partition
    const produced = { token: 0, partitionId, acks: -1, bytes: batch, start: 0, length: batch.length, startedMs: 0 }
    this.caller.traffic.writtenRecords += recordsIn(produced)
    this.broker.metrics.writes.add(this.caller, topic.name, recordsIn(produced))
    this.caller.batches.send(produced, this, this.sent.push(answer) - 1)
    return undefined
  }

  receive(index: number, outcome: ProduceOutcome): void {
    this.note(this.sent[index]!, outcome)
    this.settleOne()
  }

  note(answer: Answer, outcome: ProduceOutcome): void {
    answer.baseOffset = outcome.baseOffset
    answer.logStartOffset = outcome.logStartOffset
    answer.logAppendTimeMs = outcome.appendMs ?? -1
    if (outcome.code === 0) return
    if (outcome.code === errorTable.NOT_LEADER_OR_FOLLOWER.code) this.caller.notLeaderOf(outcome.partitionId)
    const topic = this.broker.image().partitionById(outcome.partitionId)?.topic
    this.refuse(answer, topic, this.refusalOf(outcome), errorCodeIn(outcome.code))
    this.nameRecords(answer, outcome)
  }

  private writeRefusal(topic: TopicImage, bytes: Uint8Array): Refusal | undefined {
    const isCopy = isCopied(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length)
    const { principal } = this.caller
    const write: Write = { kind: isCopy ? 'copy' : 'produce', topic, principal, batch: wholeBatch(bytes) }
    const rule = this.broker.services.admission.ruleAgainst(write)
    // Report the old format rather than a migration: the migration will end, but the format would still be refused.
    if ((bytes[BatchLayout.magicAt] ?? 2) < 2 && (rule === undefined || rule.name === 'migrating')) return oldFormat
    if (rule === undefined) return undefined
    return {
      code: errorTable[kafkaErrorOf(rule, write.kind)].code,
      explain: () => rule.error(write, this.broker.image()).message,
    }
  }

  private refusalOf(outcome: ProduceOutcome): Refusal {
    const { code } = outcome
    const explain = (): string => this.broker.services.errorIn(outcome).message
    // Clients treat that code as success, but a producer that began mid-sequence may never have stored the batch.
    if (code === errorTable.DUPLICATE_SEQUENCE_NUMBER.code)
      return { code: errorTable.OUT_OF_ORDER_SEQUENCE_NUMBER.code, explain }
    return { code: codeInProduce(errorCodeIn(code), this.version), explain }
  }

  /** As in Kafka, clients can tell the bad records from the others of their batch (KIP-467). */
  private nameRecords(answer: Answer, outcome: ProduceOutcome): void {
    const { INVALID_RECORD, INVALID_TIMESTAMP } = errorTable
    if (answer.errorCode !== INVALID_RECORD.code && answer.errorCode !== INVALID_TIMESTAMP.code) return
    const error = this.broker.services.errorIn(outcome)
    if (!(error instanceof BatchRefusalError)) return
    const isExplained = this.refused.length <= maxExplained
    answer.recordErrors = error.records.map(({ index, message }) => ({
      batchIndex: index,
      batchIndexErrorMessage: isExplained ? message : null,
    }))
  }

  private refuse(answer: Answer, topic: TopicImage | undefined, refusal: Refusal, ownCode = refusal.code): void {
    answer.errorCode = refusal.code
    answer.baseOffset = -1
    if (this.refused.push(answer) <= maxExplained) answer.errorMessage = refusal.explain?.() ?? null
    this.broker.metrics.refusedBatch(ownCode)
    if (topic === undefined) return
    this.broker.metrics.writes.refuse(this.caller, topic.name, errorNameOf(ownCode), () => answer.errorMessage ?? '')
  }

  private settleOne(): void {
    if (--this.openCount === 0) this.onSettled?.()
  }

  private finish(): kafka.ProduceResponse | undefined {
    if (this.acks !== 0) return this.response
    const [first] = this.refused
    if (first === undefined) return undefined
    // As in Kafka, close the connection: nothing else makes an acks=0 producer look up the leader again.
    const name = errorNameOf(first.errorCode)
    throw new StreamBusError(name, `a batch with acks=0 was refused: ${first.errorMessage ?? name}`)
  }
}

export const initProducerId = listenerApi(kafka.initProducerIdMessage, {
  async handle(request, call) {
    const { broker, caller } = call
    const none = { ...kafka.defaultInitProducerIdResponse(), producerEpoch: -1 }
    if (request.transactionalId !== null) return { ...none, ...(await initTransactions(request, call)) }
    try {
      broker.services.admission.admit(caller, 'InitProducerId')
      return { ...none, producerId: await broker.cluster.nextProducerId(), producerEpoch: 0 }
    } catch (error) {
      // Clients give up on most other codes.
      if (StreamBusError.from(error).retriable) return { ...none, errorCode: kafkaOnly.COORDINATOR_LOAD_IN_PROGRESS }
      return { ...none, ...failureOf(error, 'admin') }
    }
  },
})
