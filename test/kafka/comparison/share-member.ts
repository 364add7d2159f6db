/**
 * A member of a share group in a script: its connection, its share session, and the requests that it makes most.
 * Runs on: the test process. Touches: the player's broker.
 */
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import { until } from '../../support/cluster-fixture.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import type { Player, Versions } from './player.js'
import type { Topic } from './topic.js'

export const [gap, accept, release, reject, renew] = [0, 1, 2, 3, 4]

/** The first and last offset, then one type for all or one for each. */
export type Acknowledged = readonly [first: number, last: number, ...types: number[]]

interface Options {
  readonly acks?: readonly Acknowledged[]
  readonly partitionIndex?: number
  readonly topicId?: string
  readonly versions?: Versions
}

export function configure(player: Player, title: string, group: string, entries: Record<string, string | null>) {
  const configs = Object.entries(entries).map(([name, value]) => ({ name, value, configOperation: value ? 0 : 1 }))
  return player.ask('IncrementalAlterConfigs', title, {
    resources: [{ resourceType: 32, resourceName: group, configs }],
  })
}

export class ShareMember {
  private readonly player: Player
  private readonly topic: Topic
  private readonly name: { groupId: string; memberId: string }
  private client: KafkaClient | undefined
  private sessionEpoch = 0
  memberEpoch = 0

  constructor(topic: Topic, groupId: string, memberId: string) {
    this.player = topic.player
    this.topic = topic
    this.name = { groupId, memberId }
  }

  /** Kafka assigns a topic some heartbeats after the join, once it has stored its partitions. */
  async join(partitionCount = 1): Promise<this> {
    await until(`${this.name.memberId} has its partitions`, async () => {
      const request = { ...this.name, memberEpoch: this.memberEpoch, subscribedTopicNames: [this.topic.name] }
      const { memberEpoch, assignment } = (await this.player.send('ShareGroupHeartbeat', request))!
      this.memberEpoch = memberEpoch
      return assignment?.topicPartitions[0]?.partitions.length === partitionCount
    })
    return this
  }

  beat(title: string, fields: Partial<kafka.ShareGroupHeartbeatRequest> = {}) {
    return this.player.ask('ShareGroupHeartbeat', title, { ...this.name, memberEpoch: this.memberEpoch, ...fields })
  }

  /** Fetches until there are records. One long wait won't do, because Kafka doesn't always end it for released ones. */
  take(title: string, fields: Partial<kafka.ShareFetchRequest> & Options = {}): Promise<unknown> {
    return until(`${this.name.memberId} gets records: ${title}`, async () => {
      delete this.player.transcript[`ShareFetch (${title})`]
      const { responses } = await this.fetch(title, fields)
      return responses.some(({ partitions }) => partitions.some(({ acquiredRecords }) => acquiredRecords.length > 0))
    })
  }

  async fetch(title: string, fields: Partial<kafka.ShareFetchRequest> & Options = {}) {
    const limits = { maxWaitMs: 300, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, batchSize: 500 }
    const request = { ...limits, ...this.requestOf(fields) }
    this.client ??= await this.player.connect()
    return this.follow(request, await this.player.ask('ShareFetch', title, request, fields.versions, this.client))
  }

  async acknowledge(
    title: string,
    acks: Acknowledged[],
    fields: Partial<kafka.ShareAcknowledgeRequest> & Options = {},
  ) {
    const request = this.requestOf({ ...fields, acks })
    this.client ??= await this.player.connect()
    return this.follow(request, await this.player.ask('ShareAcknowledge', title, request, fields.versions, this.client))
  }

  disconnect(): void {
    this.client?.close()
    this.client = undefined
    this.sessionEpoch = 0
  }

  private requestOf<Fields extends Options>(fields: Fields) {
    const { acks = [], partitionIndex = 0, topicId = this.topic.topicId } = fields
    const acknowledgementBatches = acks.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes,
    }))
    const topics = [{ topicId, partitions: [{ partitionIndex, partitionMaxBytes: 0, acknowledgementBatches }] }]
    return { ...this.name, shareSessionEpoch: this.sessionEpoch, topics, ...fields }
  }

  private follow<Answer extends { errorCode: number }>(request: { shareSessionEpoch: number }, answer: Answer): Answer {
    if (answer.errorCode === 0) this.sessionEpoch = request.shareSessionEpoch + 1
    return answer
  }
}
