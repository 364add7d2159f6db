/**
 * Serves the requests that come through one channel, on this broker's own shards only: nothing is forwarded twice.
 * The other broker has checked the client's rights. Writes pass this broker's rules too, because its metadata or its
 * release may be newer.
 * Runs on: main. Touches: the router, the group proxy.
 */
import { auditTopicName, schemasTopicName } from '#core/cluster/metadata/internal-topics.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RequestType } from '#core/threads/mailbox/shard-frames.js'
import { type BatchBytes, wholeBatch, type WriteKind } from '../admission/write-rules.js'
import { batchToWrite } from '../keys/key-query.js'
import type { Fetch } from '../reads/fetch.js'
import type { GroupSender } from '../groups/group-proxy.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { ProducedBatch, ProduceOutcome, ProduceOwner } from '../shards/produce-target.js'
import { streamProxyOf } from '../streams/stream-proxy.js'
import type { Channel } from './channel.js'
import { fetchIn } from './fetch-message.js'
import { groupChangedMessage, partsOf } from './group-messages.js'
import { answerOf, errorAnswer, malformed, type Message, MessageType, type OnAnswer, produceAnswer } from './message.js'
import { queryLocalShard } from './forwarded-queries.js'
import { queryLocalKeys } from './routed-keys.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { nobody, type Principal } from '../auth/principal.js'
import { Account } from '../fair/account.js'
import { WaitingFetches } from '../reads/waiting-fetches.js'
import { type Sender, sharedSenderOf } from '../shards/sender.js'
import { RemoteSenders } from './sender-names.js'

type RemoteCaller = { -readonly [Key in keyof GroupSender]: GroupSender[Key] }

interface RemoteSender extends ProduceOwner {
  account: Account
  /** The other broker has checked the rights. */
  readonly principal: Principal
}

const notLeader = errorTable.NOT_LEADER_OR_FOLLOWER.code
const maxResumed = 2

export function relayAnswer(coordinated: Promise<Uint8Array>, onAnswer: OnAnswer): void {
  coordinated.then(
    (body) => onAnswer(answerOf(0, -1, -1, body)),
    (error: unknown) => onAnswer(errorAnswer(StreamBusError.from(error))),
  )
}

export class ChannelAdapter {
  private readonly senders: RemoteSenders<RemoteSender>
  private readonly channel: Channel
  private readonly services: FrontEndServices
  private readonly fetches = new Map<number, Fetch>()
  /** How to cancel each unanswered key query. */
  private readonly keyQueries = new Map<number, () => void>()
  private readonly keptBack: WaitingFetches<Fetch>
  /** Fetches that were held back and are running again. Space is reserved for them. */
  private readonly resumed = new Set<Fetch>()
  /** The other broker's connections by number, least recently used first. */
  private readonly callers = new Map<number, RemoteCaller>()

  constructor(channel: Channel, services: FrontEndServices) {
    this.channel = channel
    this.services = services
    const { accounts, packed, context } = services
    const account = new Account(nobody.name)
    const isAtRing = (sender: Sender): boolean => context.router.proxies.some((proxy) => proxy.isWaiting(sender))
    this.keptBack = new WaitingFetches('channel', context.loop.nowMs)
    this.senders = new RemoteSenders({
      accounts,
      create: () => this.newSender(account),
      isWaiting: (sender) =>
        packed.isWaiting(sender) ||
        isAtRing(sender) ||
        (sender.account === account && isAtRing(sharedSenderOf(sender))),
    })
  }

  /** Throws if the message is malformed. */
  take(id: number, message: Message): void {
    const { context, groups } = this.services
    const { type } = message
    if (type === MessageType.sender) return this.senders.take(message)
    if (type === MessageType.cancel) return this.cancel(id)
    if (type === MessageType.groupChanged) {
      const [group, memberId] = partsOf(message).texts
      return groups.notify(message.second, group, memberId)
    }
    const sender = this.senders.current
    if (context.isStopping()) return this.answer(sender, id, answerOf(notLeader))
    if (type === MessageType.produce) return this.produce(sender, id, message)
    if (type === MessageType.fetch) return this.fetch(sender, id, message)
    if (type === MessageType.keys) return this.askKeys(sender, id, message)
    if (type === MessageType.coordinate) return this.coordinate(sender, id, message)
    if (type === MessageType.question) return this.askShard(sender, id, message)
    if (type === MessageType.stream) return this.askStream(sender, id, message)
    throw malformed(`a message of type ${type}`)
  }

  private newSender(account: Account): RemoteSender {
    const produced = (outcome: ProduceOutcome): void => this.answer(sender, outcome.token, produceAnswer(outcome))
    const sender: RemoteSender = { account, principal: nobody, produced }
    return sender
  }

  /** Resumes fetches a few at a time, so that no segment is read in vain. */
  resume(): void {
    while (!this.keptBack.isEmpty && this.channel.hasSpaceForRecords && this.resumed.size < maxResumed) {
      const fetch = this.keptBack.shift()!
      this.resumed.add(fetch)
      this.services.context.router.fetches.again(fetch)
    }
  }

  close(): void {
    for (const id of [...this.fetches.keys(), ...this.keyQueries.keys()]) this.cancel(id)
    for (const caller of this.callers.values()) caller.isClosed = true
  }

  /** SHUTTING_DOWN would make the client leave its own broker, which keeps running. */
  private answer(sender: Sender, id: number, answer: Message): void {
    this.channel.send(id, answer.subject === errorTable.SHUTTING_DOWN.code ? answerOf(notLeader) : answer, sender)
  }

  /** Large answers must not pile up here while the other broker isn't consuming them. */
  private answerIfSpace(sender: Sender, id: number, answer: Message): void {
    const hasSpace = this.channel.hasSpaceForAnswer(answer, sender)
    this.answer(sender, id, hasSpace ? answer : answerOf(errorTable.THROTTLING_QUOTA_EXCEEDED.code))
  }

  private produce(sender: RemoteSender, token: number, { subject: partitionId, first: acks, bytes }: Message): void {
    const { loop, cluster } = this.services.context
    const topic = cluster.image().partitionById(partitionId)?.topic
    // The other broker refuses its clients' batches for these topics, so this one is its own.
    const isOwn = topic?.isInternal === true && (topic.name === auditTopicName || topic.name === schemasTopicName)
    if (topic?.isInternal === true && !isOwn) throw malformed(`a batch for ${topic.name}`)
    if (acks !== 0 && acks !== 1 && acks !== -1) throw malformed(`a batch with acks ${acks}`)
    const batch = { token, partitionId, acks, bytes, start: 0, length: bytes.length, startedMs: loop.nowMs() }
    const refusal = isOwn ? undefined : this.writeRefusal('produce', partitionId, batch)
    const code = refusal?.code ?? this.store(sender, batch)
    if (code !== 0 && acks !== 0) this.answer(sender, token, answerOf(code))
  }

  /** The other broker has checked a compressed batch, so only tracing needs it unpacked again. */
  private store(sender: RemoteSender, batch: ProducedBatch): number {
    const { packed, context } = this.services
    const { proxy } = context.router.shardFor(batch.partitionId)
    const mustUnpack = context.router.tracer !== undefined && packed.mustUnpack(sender, batch)
    return mustUnpack ? packed.produce(proxy, sender, batch, 'forwarded') : proxy.produce(sender, batch)
  }

  /** The shard answers for a partition that this broker doesn't know. */
  private writeRefusal(kind: WriteKind, partitionId: number, batch?: BatchBytes): StreamBusError | undefined {
    const { admission, context } = this.services
    const topic = context.cluster.image().partitionById(partitionId)?.topic
    // Only the other broker's registry trims its topic.
    if (topic === undefined || (topic.isInternal === true && topic.name === schemasTopicName)) return undefined
    const write = { kind, topic, principal: undefined, batch }
    return admission.ruleAgainst(write)?.error(write, context.cluster.image())
  }

  private askShard(sender: Sender, id: number, message: Message): void {
    const isWrite = message.first === RequestType.deleteRecords
    const refusal = isWrite ? this.writeRefusal('deleteRecords', message.subject) : undefined
    if (refusal !== undefined) return this.answer(sender, id, answerOf(refusal.code))
    queryLocalShard(this.services.context.router, message, (answer) => this.answer(sender, id, answer), sender)
  }

  private fetch(sender: Sender, id: number, message: Message): void {
    const { fetches, blocks } = this.services.context.router
    if (this.fetches.has(id) || this.fetches.size >= peerLimits.forwardedFetches) throw malformed('too many fetches')
    let isOver = false
    const end = (answer: Message): void => {
      isOver = true
      this.answer(sender, id, answer)
      this.endFetch(id)
    }
    const fetch: Fetch = fetches.startHere(fetchIn(message, sender), {
      canTake: () => this.resumed.has(fetch) || (this.channel.hasSpaceForRecords && this.keptBack.isEmpty),
      keepBack: () => this.keptBack.push(fetch),
      onBatches: (block, highWatermark, logStartOffset) => {
        end(answerOf(0, highWatermark, logStartOffset, block?.bytes.subarray(block.start, block.end)))
        if (block !== undefined) blocks.release(block)
      },
      onFetchError: (code, highWatermark, logStartOffset) => end(answerOf(code, highWatermark, logStartOffset)),
    })
    if (!isOver) this.fetches.set(id, fetch)
  }

  private askKeys(sender: Sender, id: number, message: Message): void {
    const batch = batchToWrite(message.bytes)
    const refusal = batch && this.writeRefusal('putKey', message.subject, wholeBatch(batch))
    if (refusal !== undefined)
      return this.answer(sender, id, answerOf(refusal.code, -1, -1, encodeUtf8(refusal.message)))
    const cancel = queryLocalKeys(this.services, sender, message, (answer) => {
      this.keyQueries.delete(id)
      this.answerIfSpace(sender, id, answer)
    })
    this.keyQueries.set(id, cancel)
  }

  private cancel(id: number): void {
    this.keyQueries.get(id)?.()
    this.keyQueries.delete(id)
    this.endFetch(id)
  }

  private endFetch(id: number): void {
    const fetch = this.fetches.get(id)
    if (fetch === undefined) return
    this.fetches.delete(id)
    this.keptBack.delete(fetch)
    this.services.context.router.fetches.cancel(fetch)
    if (this.resumed.delete(fetch)) void Promise.resolve().then(() => this.resume())
  }

  private askStream(sender: Sender, id: number, { subject: partitionId, bytes }: Message): void {
    // A view would keep the whole packet in memory while the stream loads.
    const reply = streamProxyOf(this.services).queryLocalShard(partitionId, new Uint8Array(bytes), sender)
    relayAnswer(reply, (answer) => this.answer(sender, id, answer))
  }

  private coordinate(sender: Sender, id: number, message: Message): void {
    const { subject: partitionId, first: api, second: connection, bytes } = message
    if (bytes.length > this.services.context.router.shardFor(partitionId).proxy.largestBatchBytes) {
      return this.answer(sender, id, answerOf(errorTable.MESSAGE_TOO_LARGE.code))
    }
    const { texts, body } = partsOf(message)
    const [name, remoteAddress, ...granted] = texts
    const principal = { name, readable: Grant.fromStrings(granted) }
    const caller = this.callerOf(sender, connection, { principal, remoteAddress })
    relayAnswer(this.services.groups.sendHere(caller, partitionId, api, body), (answer) =>
      this.answerIfSpace(sender, id, answer),
    )
  }

  private callerOf(
    sender: Sender,
    connection: number,
    who: Pick<GroupSender, 'principal' | 'remoteAddress'>,
  ): GroupSender {
    const { callers } = this
    const caller = callers.get(connection) ?? this.newCaller(sender, connection, who)
    caller.principal = who.principal
    caller.account = sender.account
    callers.delete(connection)
    callers.set(connection, caller)
    if (callers.size > peerLimits.forwardedMembers) {
      const [number, oldest] = callers.entries().next().value!
      oldest.isClosed = true
      callers.delete(number)
    }
    return caller
  }

  /** Events are hints: a member that misses one learns the same from its next heartbeat. */
  private newCaller(
    sender: Sender,
    connection: number,
    who: Pick<GroupSender, 'principal' | 'remoteAddress'>,
  ): RemoteCaller {
    const groupChanged = (group: string, memberId: string): void => {
      if (!this.channel.hasSpaceFor('leader', sender)) return
      this.channel.send(0, groupChangedMessage(connection, group, memberId), sender)
    }
    return { ...who, isClosed: false, groupChanged }
  }
}
