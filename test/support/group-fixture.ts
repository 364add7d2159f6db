/**
 * A coordinator of groups with a log in memory, and requests as functions. After every call the log is what the host
 * would have written; `checkReplay` loads it into a second coordinator.
 * Runs on: the test process. Touches: nothing.
 */
import { expect } from 'chai'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  type Answered,
  type Asked,
  type KafkaMessageName,
  kafkaMessageRows,
} from '#core/coordinators/common/kafka-messages.js'
import type { MachineEvent, MachineRecord, MachineReply } from '#core/coordinators/common/machine.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import { encodeSubscription } from '#core/wire/kafka/consumer-protocol.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { Api, codecs } from '#core/wire/protocol/codecs.generated.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { encodeRequest, FakeTopics, type GroupApi, type RequestOf } from '../../bench/support/group-requests.js'

export * from '../../bench/support/group-requests.js'

export type ResponseOf<Name extends GroupApi> = ReturnType<(typeof codecs)[Name]['response']['read']>

/** What the groups of a fixture may take. */
export const groupRoomBytes = 64 << 20

/** Throws the error that the reply holds. */
export function decodeReply<Name extends GroupApi>(
  name: Name,
  { code, message, body }: MachineReply,
): ResponseOf<Name> {
  if (code !== 0) throw StreamBusError.fromCode(code, message)
  const reader = new ByteReader(body)
  const response = codecs[name].response.read(reader) as ResponseOf<Name>
  reader.expectEnd(`the response to ${name}`)
  return response
}

export function encodeKafkaRequest<Name extends KafkaMessageName>(name: Name, asked: Asked<Name>) {
  const writer = new ByteWriter()
  kafkaMessageRows[name].request.write(writer, asked)
  return { api: kafkaMessageRows[name].api, body: writer.copy() }
}

export function decodeKafkaReply<Name extends KafkaMessageName>(name: Name, reply: MachineReply): Answered<Name> {
  if (reply.code !== 0) throw StreamBusError.fromCode(reply.code, reply.message)
  return kafkaMessageRows[name].response.read(new ByteReader(reply.body))
}

const kafkaMember = { group: 'shop', memberId: 'a', instanceId: '', clientName: 'test' }

export const classicJoinOf = (join: Partial<Asked<'classicJoin'>>): Asked<'classicJoin'> => ({
  ...kafkaMember,
  isNew: true,
  isRepeat: false,
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 60_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: encodeSubscription(['orders'], []) }],
  ...join,
})

export const consumerHeartbeatOf = (heartbeat: Partial<Asked<'consumerHeartbeat'>>): Asked<'consumerHeartbeat'> => ({
  ...kafkaMember,
  memberEpoch: 0,
  rebalanceTimeoutMs: null,
  topics: null,
  pattern: null,
  assignor: null,
  owned: null,
  ...heartbeat,
})

/** One batch with records, as a host writes it. */
export function batchOfRecords(records: readonly MachineRecord[], nowMs: number): RecordBatchView {
  const builder = new RecordBatchBuilder()
  for (const { key, value } of records) builder.append(key, value, nowMs)
  return new RecordBatchView(builder.finish().slice())
}

export class GroupFixture {
  readonly topics = new FakeTopics()
  readonly log: RecordBatchView[] = []
  readonly events: MachineEvent[] = []
  coordinator: GroupCoordinator
  nowMs = 1_700_000_000_000
  steadyMs = 1000
  budget!: SharedBudget
  principal = 'p'
  readable: readonly string[] = ['*']
  /** Bytes of records of the last call. */
  writtenBytes = 0
  private lastCallId = 0
  private readonly replies = new Map<number, MachineReply>()
  private readonly options: {
    readonly offsetsRetentionMs?: number
    readonly kafkaInitialRebalanceDelayMs?: number
    readonly largestBatchBytes?: number
  }

  constructor(options: GroupFixture['options'] = {}) {
    this.options = options
    this.coordinator = this.created()
    this.coordinator.finishLoading(this.nowMs, this.steadyMs)
  }

  private created(): GroupCoordinator {
    const { largestBatchBytes = Number.POSITIVE_INFINITY, ...config } = this.options
    this.budget = new SharedBudget(groupRoomBytes)
    return new GroupCoordinator(this.topics, this.budget, brokerConfigOf(config), () => largestBatchBytes)
  }

  /** Asks, and lets long work go on until the answer is there. */
  ask<Name extends GroupApi>(name: Name, request: RequestOf<Name>, owner = 1): ResponseOf<Name> {
    return decodeReply(name, this.replyTo(this.send(name, request, owner)))
  }

  askKafka<Name extends KafkaMessageName>(name: Name, asked: Asked<Name>): Answered<Name> {
    const { api, body } = encodeKafkaRequest(name, asked)
    return decodeKafkaReply(name, this.askRaw(api, body))
  }

  /** Any bytes as the body of a request. */
  askRaw(api: number, body: Uint8Array): MachineReply {
    return this.replyTo(this.sendRaw(api, body, 1))
  }

  private replyTo(callId: number): MachineReply {
    for (let calls = 0; !this.replies.has(callId); calls++) {
      expect(calls).to.be.lessThan(10_000)
      this.tick()
    }
    const reply = this.replies.get(callId)!
    this.replies.delete(callId)
    return reply
  }

  send<Name extends GroupApi>(name: Name, request: RequestOf<Name>, owner = 1): number {
    return this.sendRaw(Api[name], encodeRequest(name, request), owner)
  }

  private sendRaw(api: number, body: Uint8Array, owner: number): number {
    const callId = ++this.lastCallId
    const { principal } = this
    const readable = Grant.fromStrings(this.readable)
    const address = '127.0.0.1'
    this.coordinator.step({ callId, api, body, principal, address, owner, readable }, this.nowMs, this.steadyMs)
    this.takeEffects()
    return callId
  }

  tick(): void {
    this.coordinator.tick(this.nowMs, this.steadyMs, this.nowMs)
    this.takeEffects()
  }

  /** Lets time pass, and all work that is due be done. */
  pass(ms: number): void {
    this.nowMs += ms
    this.steadyMs += ms
    this.settle()
  }

  /** Until there is nothing to do now. */
  settle(): void {
    for (let calls = 0; this.coordinator.nextDeadlineMs <= this.steadyMs; calls++) {
      expect(calls).to.be.lessThan(10_000)
      this.tick()
    }
  }

  topicsChanged(): void {
    this.coordinator.topicsChanged(this.nowMs, this.steadyMs)
    this.settle()
  }

  private takeEffects(): void {
    const { records, replies, events } = this.coordinator.takeEffects()
    this.writtenBytes = records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)
    if (records.length > 0) this.log.push(batchOfRecords(records, this.nowMs))
    for (const reply of replies) this.replies.set(reply.callId, reply)
    this.events.push(...events)
  }

  /** Another coordinator with the same log. */
  loaded(log: readonly RecordBatchView[] = this.log): GroupCoordinator {
    const second = this.created()
    for (const batch of log) second.apply(batch)
    second.finishLoading(this.nowMs, this.steadyMs)
    return second
  }

  checkReplay(): void {
    expect(this.loaded().dump()).to.equal(this.coordinator.dump())
  }

  /** The process ends; another one loads the log. */
  restart(): void {
    this.coordinator = this.loaded()
    this.settle()
  }
}
