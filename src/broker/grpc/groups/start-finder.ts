/**
 * Finds where a member begins a partition without a committed offset. As in our client, `from` applies to topics that
 * the group has never read. A partition that was added later is read from its beginning, since all its records are new.
 * Runs on: main. Touches: the coordinator and the shards, through the call.
 */
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { placesOf, readStart } from '#core/frontend/http/records/partition-ranges.js'
import { fetchOffsets } from '#core/frontend/operations/groups.js'
import { type CommittedOffset, codecs } from '#core/wire/protocol/codecs.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { askGroup } from '../method.js'

export class StartFinder {
  private readonly call: GrpcCall
  private readonly group: string
  /** By topic id: `from` applies to so many partitions. It is decided once, before this call commits any start. */
  private readonly newCounts = new Map<string, number>()
  /** A topic's partitions share the request that is under way. */
  private readonly fetching = new Map<string, Promise<readonly CommittedOffset[]>>()

  constructor(call: GrpcCall, group: string) {
    this.call = call
    this.group = group
  }

  async find(topic: TopicImage, partition: number, from: string): Promise<number> {
    const { call, newCounts } = this
    const { topicId, partitions } = topic
    const place = (await placesOf(call, topic, [partition], readStart(call, topic, 'from', from)))[0]!
    if (from === 'earliest') return place.startOffset
    // This comes second, because another call of the member may have begun the partition while we waited for its end.
    const offsets = await this.committed(topicId)
    if (!newCounts.has(topicId)) newCounts.set(topicId, offsets.length === 0 ? partitions.length : 0)
    const start = partition < newCounts.get(topicId)! ? place.offset : place.startOffset
    return offsets.find((one) => one.partition === partition)?.offset ?? start
  }

  private committed(topicId: string): Promise<readonly CommittedOffset[]> {
    const fetched =
      this.fetching.get(topicId) ??
      askGroup(this.call, fetchOffsets, codecs.FetchOffsets, { group: this.group, topicIds: [topicId] })
        .then(({ offsets }) => offsets)
        .finally(() => this.fetching.delete(topicId))
    this.fetching.set(topicId, fetched)
    return fetched
  }
}
