/**
 * Computes a group's lag. The front end asks the coordinator for the committed offsets, and the topics' shards for the
 * log ends and the time of the first unread record.
 * Runs on: front-end threads. Touches: the rings through proxies.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { groupProgressApi, readGroupProgress } from '#core/coordinators/common/group-progress.js'
import { maxUnreadOffsets, RequestType, UnreadReply, UnreadRequest } from '#core/threads/mailbox/shard-frames.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import type { CoordinatorCaller } from './group-proxy.js'
import type { FrontEndServices } from '../front-end-services.js'
import { theBroker } from '../auth/principal.js'

/** A partition that a group reads, as far as its coordinator knows it. */
interface Progress {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly partitionId: number
  committedOffset: number
  memberId: string
}

interface Standing {
  readonly logStartOffset: number
  readonly endOffset: number
  readonly firstUnreadMs: number
}

type AskShard = (services: FrontEndServices, some: readonly Progress[]) => Promise<Standing[]>

/** The broker itself, when it inspects its groups. */
export const watcher: CoordinatorCaller = {
  principal: theBroker,
  remoteAddress: '',
  isClosed: false,
  groupChanged: () => undefined,
}

/** The limit applies to each shard. */
const maxRequestsAtOnce = 16

const unreachable: Standing = { logStartOffset: -1, endOffset: -1, firstUnreadMs: -1 }

export function lagOf(
  services: FrontEndServices,
  caller: CoordinatorCaller,
  group: string,
): Promise<codecs.PartitionLag[]> {
  return lagBy(askUnread, services, caller, group)
}

/** Doesn't wait for partitions that can't be reached. Their offsets and their lag are -1. */
export function partialLagOf(
  services: FrontEndServices,
  caller: CoordinatorCaller,
  group: string,
): Promise<codecs.PartitionLag[]> {
  return lagBy(askIfReachable, services, caller, group)
}

async function lagBy(
  ask: AskShard,
  services: FrontEndServices,
  caller: CoordinatorCaller,
  group: string,
): Promise<codecs.PartitionLag[]> {
  const progress = await progressOf(services, caller, group)
  const standings = await standingsOf(services, progress, ask)
  const nowMs = services.context.loop.timeMs()
  return progress.flatMap((one, index) => {
    const standing = standings[index]!
    if (standing === unreachable) return { ...lagOfPartition(one, standing, nowMs), lagRecords: -1, lagMs: -1 }
    // The topic is being deleted.
    return standing.endOffset < 0 ? [] : lagOfPartition(one, standing, nowMs)
  })
}

function lagOfPartition(
  { topic, topicId, partition, memberId, committedOffset }: Progress,
  { logStartOffset, endOffset, firstUnreadMs }: Standing,
  nowMs: number,
): codecs.PartitionLag {
  const lagRecords = Math.max(0, endOffset - Math.max(committedOffset, logStartOffset))
  const ageMs = firstUnreadMs < 0 ? -1 : Math.max(0, nowMs - firstUnreadMs)
  const lagMs = lagRecords === 0 ? 0 : ageMs
  const of = { topic, topicId, partition, memberId }
  return { ...of, committedOffset, logStartOffset, endOffset, lagRecords, lagMs }
}

/** Sorted by topic and partition. Omits topics that the caller may not see. */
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

  all(): Progress[] {
    return Array.from(this.found.values()).sort((one, other) =>
      one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1,
    )
  }
}

/**
 * Results are in the order of `progress`. Each shard is asked for a few partitions at a time, because it has other
 * work.
 */
async function standingsOf(
  services: FrontEndServices,
  progress: readonly Progress[],
  ask: AskShard,
): Promise<Standing[]> {
  const standings: Standing[] = []
  const indexesByShard = new Map<number | string, number[]>()
  for (const [index, { partitionId }] of progress.entries()) {
    const shard = shardKeyOf(services, partitionId)
    const indexes = indexesByShard.get(shard)
    if (indexes === undefined) indexesByShard.set(shard, [index])
    else indexes.push(index)
  }
  const askFor = async (some: readonly number[]): Promise<void> => {
    const answers = await ask(
      services,
      some.map((index) => progress[index]!),
    )
    for (const [position, index] of some.entries()) standings[index] = answers[position]!
  }
  const askShard = async (indexes: readonly number[]): Promise<void> => {
    for (let start = 0, requestCount = 1; start < indexes.length; ) {
      const wave = indexes.slice(start, start + requestCount * maxUnreadOffsets)
      const asking: Promise<void>[] = []
      for (let at = 0; at < wave.length; at += maxUnreadOffsets)
        asking.push(askFor(wave.slice(at, at + maxUnreadOffsets)))
      await Promise.all(asking)
      start += wave.length
      // Only unread records can cost the shard a read from its disk. Without any, more requests share a round trip.
      const hasUnread = wave.some((index) => standings[index]!.firstUnreadMs >= 0)
      requestCount = hasUnread ? 1 : Math.min(2 * requestCount, maxRequestsAtOnce)
    }
  }
  await Promise.all(Array.from(indexesByShard.values(), askShard))
  return standings
}

/** Partitions with the same key are on one shard, on whichever broker. */
function shardKeyOf({ context }: FrontEndServices, partitionId: number): number | string {
  const image = context.cluster.image()
  if (image.cluster === undefined) return context.router.shardNumberOf(partitionId)
  const partition = image.partitionById(partitionId)?.partition
  return partition?.setId ?? `${partition?.leader} ${partitionId % image.cluster.slotCount}`
}

async function askIfReachable(services: FrontEndServices, some: readonly Progress[]): Promise<Standing[]> {
  const unknown = (): Standing[] => some.map(() => unreachable)
  if (services.context.router.forwarder?.reaches(some[0]!.partitionId) === false) return unknown()
  // One shard's failure must not hide the partitions of the others.
  return askUnread(services, some).catch(unknown)
}

/** All of `some` must be on one shard. */
function askUnread(services: FrontEndServices, some: readonly Progress[]): Promise<Standing[]> {
  const { countAt, offsetsAt, offsetBytes, partitionIdAt } = UnreadRequest
  const { statesAt, stateBytes } = UnreadReply
  const fill = (view: DataView, at: number): void => {
    view.setUint32(at + countAt, some.length, true)
    for (const [index, { partitionId, committedOffset }] of some.entries()) {
      const to = at + offsetsAt + index * offsetBytes
      view.setFloat64(to, committedOffset, true)
      view.setUint32(to + partitionIdAt, partitionId, true)
    }
  }
  const read = (view: DataView, replyAt: number): Standing[] =>
    some.map((_, index) => {
      const at = replyAt + statesAt + index * stateBytes
      return {
        logStartOffset: view.getFloat64(at, true),
        endOffset: view.getFloat64(at + 8, true),
        firstUnreadMs: view.getFloat64(at + 16, true),
      }
    })
  const [size, replySize] = [offsetsAt + some.length * offsetBytes, statesAt + some.length * stateBytes]
  return services.questions.ask(RequestType.unread, some[0]!.partitionId, size, replySize, fill, read)
}
