/**
 * Several brokers with real raft in one thread, judged after every step.
 * Runs on: the test process.
 */
import { brokerOfCopy, copyIdOf, type SetImage, type SetMember } from '#core/cluster/placement/cluster-image.js'
import {
  type ImageContent,
  MetadataImage,
  type PartitionImage,
  type TopicImage,
} from '#core/cluster/metadata/metadata-image.js'
import { MessageType } from '#core/cluster/metadata/raft/raft-types.js'
import type { PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import { readRaftMessage } from '#core/cluster/replica-set/raft-message.js'
import { newRaftInstance } from '../../support/raft-module.js'
import type { Random } from '../../../bench/support/random.js'
import { SetBroker } from './set-broker.js'
import { SetJudge } from './set-judge.js'
import { SetNetwork } from './set-network.js'
import { SetOperator } from './set-operator.js'

export const stepMs = 10
const pingMs = 200
const setIds = [0, 1, 2]
const slotCount = 2

export class SetCluster {
  readonly random: Random
  readonly brokers: readonly SetBroker[]
  readonly network: SetNetwork
  readonly judge = new SetJudge(() => this.image)
  readonly operator = new SetOperator(this)
  image = MetadataImage.empty('c1'.repeat(16))
  nowMs = 0
  pullCount = 0
  messageCount = 0
  private readonly pingedMs = new Map<string, number>()
  /** How long each request seems to take a shard. */
  requestMs = 0
  private spentMs = 0
  private nextCopyNumber = 1

  /** With four brokers, each set leaves one out. */
  constructor(random: Random, brokerCount: number, journalBytes: number) {
    this.random = random
    this.network = new SetNetwork(random)
    const raft = newRaftInstance(random.word())
    const nothing = (): void => undefined
    const network = {
      send: (message: PeerMessage) => this.send(message),
      flush: nothing,
      drain: nothing,
      hasMessages: false,
    }
    const common = {
      random,
      journalBytes,
      image: this.image,
      replication: {
        raft,
        network,
        smallestJournalBytes: journalBytes,
        // A step is ten times as long as a real round of replication.
        lagMs: 10 * stepMs,
        clockMs: () => (this.spentMs += this.requestMs),
      },
    }
    this.brokers = Array.from({ length: brokerCount }, (_, index) => new SetBroker({ ...common, id: index + 1 }))
    const sets = setIds.map((setId): SetImage => {
      const members = this.brokers
        .filter(({ id }) => brokerCount !== 4 || id !== 4 - setId)
        .map((one) => this.newMember(one, 'voting'))
      const founders = members.map(({ raftId }) => raftId)
      return {
        setId,
        slot: setId % slotCount,
        replicationFactor: members.length,
        members,
        founders,
        recoveredVersion: 0,
        preferredLeader: -1,
      }
    })
    this.place(sets, [])
    for (const broker of this.brokers) broker.image = this.image
  }

  newMember({ holder }: SetBroker, state: SetMember['state']): SetMember {
    return { raftId: copyIdOf(this.nextCopyNumber++, holder.brokerId), storageId: holder.storageId, state }
  }

  get partitions(): PartitionImage[] {
    return this.image.topics.flatMap(({ partitions }) => partitions)
  }

  /** These take the place of those with their ids. */
  place(changedSets: readonly SetImage[], changed: readonly PartitionImage[]): void {
    const { image, nextCopyNumber } = this
    const sets = setIds.map((id) => changedSets.find(({ setId }) => setId === id) ?? image.cluster!.sets[id]!)
    const newest = (old: PartitionImage) => changed.find(({ partitionId }) => partitionId === old.partitionId) ?? old
    this.changeImage({
      cluster: { slotCount, featureLevel: 3, placementVersion: image.version + 1, nextCopyNumber, sets },
      topics: image.topics.map((topic) => ({ ...topic, partitions: topic.partitions.map(newest) })),
    })
  }

  private send(message: PeerMessage): boolean {
    const { from, setId, content } = message
    const sender = this.brokers[brokerOfCopy(from) - 1]!
    // The shard takes a power cut for a failed write, and finishes its turn.
    if (sender.disk.powerIsOff) return false
    const type = content.kind === 'raft' ? readRaftMessage(content.bytes)!.type : undefined
    if (type === MessageType.appendReply || type === MessageType.voteReply) this.judge.answered(sender, setId)
    if (content.kind === 'pulled') this.pullCount++
    this.messageCount++
    return this.network.send(message, this.nowMs)
  }

  step(): void {
    this.nowMs += stepMs
    if (this.nowMs % pingMs === 0) this.ping()
    for (const broker of this.brokers) {
      for (const message of this.network.takeDue(this.nowMs))
        this.brokers[brokerOfCopy(message.to) - 1]!.receive(message)
      broker.turn(this.nowMs, stepMs, this.image)
    }
    this.judge.check(this.brokers)
    this.operator.step()
  }

  /** What the peer workers do for quiet sets. */
  private ping(): void {
    const { nowMs } = this
    const running = this.brokers.filter(({ run, frozenUntilMs }) => run !== undefined && nowMs >= frozenUntilMs)
    for (const to of running) {
      for (const from of this.brokers) {
        const pair = `${from.id}>${to.id}`
        if (running.includes(from) && !this.network.isCut(from.id, to.id, nowMs)) this.pingedMs.set(pair, nowMs)
        const silentMs = nowMs - (this.pingedMs.get(pair) ?? 0)
        if (silentMs > pingMs) for (const { shard } of to.run!.shards) shard.sets!.brokerSilent(from.id, silentMs)
      }
    }
  }

  /** Steps until there is no complaint, for a simulated minute at most. */
  until(complaint: () => string | undefined): void {
    const endMs = this.nowMs + 60_000
    do this.step()
    while (complaint() !== undefined && this.nowMs < endMs)
    if (this.nowMs >= endMs) throw new Error(`after a minute: ${complaint()}`)
  }

  heal(): void {
    this.network.heal()
    for (const broker of this.brokers) broker.heal()
  }

  /** Those that think they lead it. */
  leadersOf(setId: number): SetBroker[] {
    return this.brokers.filter(({ sets }) => (sets.get(setId)?.leadingTerm ?? 0) > 0)
  }

  cutOff({ id }: SetBroker, untilMs: number): void {
    for (const other of this.brokers) {
      this.network.cut(id, other.id, untilMs)
      this.network.cut(other.id, id, untilMs)
    }
  }

  /** Every fourth partition has one copy, and so have all of the topic `single`. */
  createTopic(name: string, partitionCount: number, configs: Record<string, string> = {}): TopicImage {
    const { topics, nextPartitionId, version } = this.image
    const partitions = Array.from({ length: partitionCount }, (_, partition) => {
      const partitionId = nextPartitionId + partition
      const setId = name === 'single' ? undefined : setIds[partitionId % 4]
      const home = setId === undefined ? { leader: 1 + (partition % this.brokers.length) } : { setId, leader: -1 }
      return { partition, partitionId, leaderEpoch: 0, replicas: [], isr: [], ...home }
    })
    const isInternal = name.startsWith('__')
    const topic = { topicId: String(version + 1).padStart(32, 'a'), name, configs, partitions, isInternal }
    this.changeImage({ topics: [...topics, topic], nextPartitionId: nextPartitionId + partitionCount })
    return topic
  }

  deleteTopic({ topicId }: TopicImage): void {
    const { topics, deletedTopics, version } = this.image
    this.changeImage({
      topics: topics.filter((topic) => topic.topicId !== topicId),
      deletedTopics: [...deletedTopics, { topicId, version: version + 1 }],
    })
  }

  private changeImage(change: Partial<ImageContent>): void {
    const { version, clusterId, cluster, brokers, topics, nextPartitionId, deletedTopics } = this.image
    const before = { clusterId, cluster, brokers, topics, nextPartitionId, deletedTopics }
    this.image = new MetadataImage({ ...before, ...change, nextProducerId: 1_000_000, version: version + 1 })
  }
}
