/**
 * Computes a group's lag. The front end asks the coordinator for the committed offsets, and the topics' shards for the
 * log ends, the number of unread records and the time of the first.
 * Runs on: front-end threads. Touches: the rings through proxies.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { groupProgressApi, readGroupProgress } from '#core/coordinators/common/group-progress.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import type { CoordinatorCaller } from './group-proxy.js'
import type { FrontEndServices } from '../front-end-services.js'
import { theBroker } from '../auth/principal.js'
import { type Asking, type Standing, standingsOf, unreachable } from '../shards/standings.js'

/** A partition that a group reads, as far as its coordinator knows it. */
interface Progress {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly partitionId: number
  committedOffset: number
  memberId: string
}

/** The broker itself, when it inspects its groups. */
export const watcher: CoordinatorCaller = {
  principal: theBroker,
  remoteAddress: '',
  isClosed: false,
  groupChanged: () => undefined,
}

export function lagOf(
  services: FrontEndServices,
  caller: CoordinatorCaller,
  group: string,
): Promise<codecs.PartitionLag[]> {
  return lagBy({ isPartial: false }, services, caller, group)
}

/** Doesn't wait for partitions that can't be reached. Their offsets and their lag are -1. */
export function partialLagOf(
  services: FrontEndServices,
  caller: CoordinatorCaller,
  group: string,
): Promise<codecs.PartitionLag[]> {
  return lagBy({ isPartial: true }, services, caller, group)
}

async function lagBy(
  asking: Asking,
  services: FrontEndServices,
  caller: CoordinatorCaller,
  group: string,
): Promise<codecs.PartitionLag[]> {
  const progress = await progressOf(services, caller, group)
  const ranges = progress.map(({ partitionId, committedOffset }) => ({ partitionId, fromOffset: committedOffset }))
  const standings = await standingsOf(services, ranges, asking)
  const rough = ranges.map(({ partitionId }, index) => ({ partitionId, offset: standings[index]!.roughOffset }))
  const timesMs = await services.recordTimes.of(rough)
  const nowMs = services.context.loop.timeMs()
  return progress.flatMap((one, index) => {
    const standing = standings[index]!
    if (standing === unreachable) return { ...lagOfPartition(one, standing, nowMs), lagRecords: -1, lagMs: -1 }
    // The topic is being deleted.
    if (standing.endOffset < 0) return []
    return lagOfPartition(one, timesMs[index]! > 0 ? { ...standing, firstMs: timesMs[index]! } : standing, nowMs)
  })
}

function lagOfPartition(
  { topic, topicId, partition, memberId, committedOffset }: Progress,
  { logStartOffset, endOffset, records: lagRecords, isExact, firstMs }: Standing,
  nowMs: number,
): codecs.PartitionLag {
  const ageMs = firstMs < 0 ? -1 : Math.max(0, nowMs - firstMs)
  const lagMs = lagRecords === 0 ? 0 : ageMs
  const of = { topic, topicId, partition, memberId }
  return { ...of, committedOffset, logStartOffset, endOffset, lagRecords, lagMs, isExact }
}

/**
 * Sorted by topic and partition. Omits topics that the caller may not see. A group that has no offset in a partition of
 * its topics reads that partition from the start, so it counts too.
 */
async function progressOf(services: FrontEndServices, caller: CoordinatorCaller, group: string): Promise<Progress[]> {
  const writer = new ByteWriter()
  codecs.writeDescribeGroupRequest(writer, { group })
  const asked = services.groups.ask(caller, groupProgressApi, group, writer.copy())
  services.context.router.flushShards()
  const { offsets, members } = readGroupProgress(new ByteReader(await asked))
  const found = new ProgressByPartition(services.context.cluster.image())
  for (const { topicId, partition, offset } of offsets) {
    found.of(topicId, partition, (one) => (one.committedOffset = offset))
  }
  let idCharacters = 0
  for (const { memberId: id, assigned } of members) {
    // The answer repeats a member's id for each of its partitions.
    idCharacters += id.length * assigned.length
    const memberId = id.length > 100 && idCharacters > fixedLimits.groupAnswerBytes ? aliasOf(id) : id
    for (const { topicId, partition } of assigned) found.of(topicId, partition, (one) => (one.memberId = memberId))
  }
  found.addOtherPartitions()
  const { authorize } = services.context
  return found.all().filter(({ topic }) => authorize(caller.principal, 'describe', 'topic', topic))
}

class ProgressByPartition {
  private readonly image: MetadataImage
  private readonly found = new Map<number, Progress>()

  constructor(image: MetadataImage) {
    this.image = image
  }

  /** Does nothing if the partition no longer exists. */
  of(topicId: string, partition: number, change: (one: Progress) => void): void {
    const topic = this.image.topicById(topicId)
    const partitionId = topic?.partitions[partition]?.partitionId
    if (topic === undefined || partitionId === undefined || topic.partitions[partition]!.isLost === true) return
    let one = this.found.get(partitionId)
    if (one === undefined) {
      one = { topic: topic.name, topicId, partition, partitionId, committedOffset: -1, memberId: '' }
      this.found.set(partitionId, one)
    }
    change(one)
  }

  /** Where the group has members, they decide which partitions it reads. */
  addOtherPartitions(): void {
    const topicIds = new Set(Array.from(this.found.values(), (one) => one.topicId))
    for (const { topicId, memberId } of this.found.values()) if (memberId !== '') topicIds.delete(topicId)
    for (const topicId of topicIds) {
      for (const partition of this.image.topicById(topicId)!.partitions.keys()) this.of(topicId, partition, () => {})
    }
  }

  all(): Progress[] {
    return Array.from(this.found.values()).sort((one, other) =>
      one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1,
    )
  }
}
