/**
 * Several brokers with real raft in one thread, judged after every step. Each has a copy of every set.
 * Runs on: the test process.
 */
import { type ImageContent, MetadataImage, type TopicImage } from '../../../native-free-core/metadata/metadata-image.js'
import { MessageType } from '../../../native-free-core/metadata/raft/raft-types.js'
import type { PeerMessage } from '../../../native-free-core/replica-set/peer-message.js'
import { readRaftMessage } from '../../../native-free-core/replica-set/raft-message.js'
import { newRaftInstance } from '../../support/raft-module.js'
import type { Random } from '../../support/random.js'
import { SetBroker } from './set-broker.js'
import { SetJudge } from './set-judge.js'
import { SetNetwork } from './set-network.js'

export const stepMs = 10
const setIds = [0, 1, 2]

/** Every fourth partition has one copy. With one shard or two, each of the others is on the shard of its set. */
export function setOf(partitionId: number): number | undefined {
  return setIds[partitionId % 4]
}

export class SetCluster {
  readonly random: Random
  readonly brokers: readonly SetBroker[]
  readonly network: SetNetwork
  readonly judge = new SetJudge(setOf)
  image = MetadataImage.empty('c1'.repeat(16))
  nowMs = 0
  pullCount = 0

  constructor(random: Random, brokerCount: number, journalBytes: number) {
    this.random = random
    this.network = new SetNetwork(random)
    const raft = newRaftInstance(random.word())
    const members = Array.from({ length: brokerCount }, (_, index) => index + 1)
    this.brokers = members.map((id) => {
      const sets = setIds.map((setId) => ({ setId, raftId: id, members }))
      const send = (message: PeerMessage) => this.send(message)
      const replication = { raft, sets, setOf, send, smallestJournalBytes: journalBytes }
      return new SetBroker({ id, random, journalBytes, image: this.image, replication })
    })
  }

  private send(message: PeerMessage): boolean {
    const { from, setId, content } = message
    const sender = this.brokers[from - 1]!
    // The shard takes a power cut for a failed write, and finishes its turn.
    if (sender.disk.powerIsOff) return false
    const type = content.kind === 'raft' ? readRaftMessage(content.bytes)!.type : undefined
    if (type === MessageType.appendReply || type === MessageType.voteReply) this.judge.answered(sender, setId)
    if (content.kind === 'pulled') this.pullCount++
    return this.network.send(message, this.nowMs)
  }

  step(): void {
    this.nowMs += stepMs
    for (const broker of this.brokers) {
      for (const message of this.network.takeDue(this.nowMs)) this.brokers[message.to - 1]!.receive(message)
      broker.turn(this.nowMs, stepMs, this.image)
    }
    this.judge.check(this.brokers)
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

  createTopic(name: string, partitionCount: number, configs: Record<string, string> = {}): TopicImage {
    const { topics, nextPartitionId, version } = this.image
    const partitions = Array.from({ length: partitionCount }, (_, partition) => {
      return { partition, partitionId: nextPartitionId + partition, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
    })
    const topic = { topicId: String(version + 1).padStart(32, 'a'), name, configs, partitions }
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
    const { version, clusterId, brokers, topics, nextPartitionId, deletedTopics } = this.image
    const before = { clusterId, brokers, topics, nextPartitionId, deletedTopics }
    this.image = new MetadataImage({ ...before, ...change, nextProducerId: 1000, version: version + 1 })
  }
}
