/**
 * Asks shards where partitions begin and end, and how many records they have in a range of offsets.
 * Runs on: front-end threads. Touches: the rings through proxies.
 */
import type { RecordCount } from '#core/archive/archive-api.js'
import { hasLevel10 } from '#core/cluster/metadata/feature-level.js'
import {
  Exactness,
  maxUnreadOffsets,
  RequestType,
  UnreadReply,
  UnreadRequest,
} from '#core/threads/mailbox/shard-frames.js'
import type { BaseServices } from '../front-end-services.js'
import { brokerSender, type Sender } from './sender.js'

export interface OffsetRange {
  readonly partitionId: number
  readonly fromOffset: number
  /** Absent or Infinity: the partition's end. */
  readonly toOffset?: number | undefined
}

/** The offsets and the count are -1 for a partition that is being deleted. */
export interface Standing extends RecordCount {
  readonly logStartOffset: number
  readonly endOffset: number
  /** The time of the range's first record, or -1. Only ranges without `toOffset` get one. */
  readonly firstMs: number
  /** -1, or the offset of the record whose time `firstMs` only approaches. */
  readonly roughOffset: number
  /** The shard has stopped counting, and may get further if it is asked again. */
  readonly isUnfinished: boolean
}

export interface Asking {
  /** Doesn't wait for partitions that can't be reached. They get `unreachable`. */
  readonly isPartial: boolean
  readonly sender?: Sender | undefined
}

export const unreachable: Standing = {
  logStartOffset: -1,
  endOffset: -1,
  records: -1,
  isExact: false,
  firstMs: -1,
  roughOffset: -1,
  isUnfinished: false,
}

/** The limit applies to each shard. */
const maxRequestsAtOnce = 16

/** Results are in the order of `ranges`. Each shard is asked for a few partitions at a time, as it has other work. */
export async function standingsOf(
  services: BaseServices,
  ranges: readonly OffsetRange[],
  asking: Asking,
): Promise<Standing[]> {
  const standings: Standing[] = []
  const indexesByShard = new Map<number | string, number[]>()
  for (const [index, { partitionId }] of ranges.entries()) {
    const shard = shardKeyOf(services, partitionId)
    const indexes = indexesByShard.get(shard)
    if (indexes === undefined) indexesByShard.set(shard, [index])
    else indexes.push(index)
  }
  const askFor = async (indexes: readonly number[]): Promise<void> => {
    const some = indexes.map((index) => ranges[index]!)
    const answers = await (asking.isPartial ? askIfReachable : ask)(services, some, asking.sender ?? brokerSender)
    for (const [position, index] of indexes.entries()) standings[index] = answers[position]!
  }
  const askShard = async (indexes: readonly number[]): Promise<void> => {
    for (let start = 0, requestCount = 1; start < indexes.length;) {
      const wave = indexes.slice(start, start + requestCount * maxUnreadOffsets)
      const requests: Promise<void>[] = []
      for (let at = 0; at < wave.length; at += maxUnreadOffsets)
        requests.push(askFor(wave.slice(at, at + maxUnreadOffsets)))
      await Promise.all(requests)
      start += wave.length
      // Only records can cost the shard a read from its disk. Without any, more requests share a round trip.
      const hasRecords = wave.some((index) => standings[index]!.records > 0)
      requestCount = hasRecords ? 1 : Math.min(2 * requestCount, maxRequestsAtOnce)
    }
  }
  await Promise.all(Array.from(indexesByShard.values(), askShard))
  return standings
}

/** Partitions with the same key are on one shard, on whichever broker. */
function shardKeyOf({ context }: BaseServices, partitionId: number): number | string {
  const image = context.cluster.image()
  if (image.cluster === undefined) return context.router.shardNumberOf(partitionId)
  const partition = image.partitionById(partitionId)?.partition
  return partition?.setId ?? `${partition?.leader} ${partitionId % image.cluster.slotCount}`
}

async function askIfReachable(services: BaseServices, some: readonly OffsetRange[], sender: Sender) {
  const unknown = (): Standing[] => some.map(() => unreachable)
  if (services.context.router.forwarder?.reaches(some[0]!.partitionId) === false) return unknown()
  // One shard's failure must not hide the partitions of the others.
  return ask(services, some, sender).catch(unknown)
}

/** All of `some` must be on one shard. */
function ask(services: BaseServices, some: readonly OffsetRange[], sender: Sender): Promise<Standing[]> {
  const { countAt, offsetsAt, offsetBytes, partitionIdAt, endBytes } = UnreadRequest
  const { statesAt, stateBytes, countBytes } = UnreadReply
  const wantsEnds = some.some(({ toOffset }) => toOffset !== undefined)
  const hasEnds = wantsEnds && hasLevel10(services.context.cluster.image())
  const endsAt = offsetsAt + some.length * offsetBytes
  const countsAt = statesAt + some.length * stateBytes
  const replyBytes = countsAt + some.length * countBytes
  const fill = (view: DataView, at: number): void => {
    view.setUint32(at + countAt, some.length, true)
    for (const [index, { partitionId, fromOffset, toOffset = Number.POSITIVE_INFINITY }] of some.entries()) {
      const to = at + offsetsAt + index * offsetBytes
      view.setFloat64(to, fromOffset, true)
      view.setUint32(to + partitionIdAt, partitionId, true)
      if (hasEnds) view.setFloat64(at + endsAt + index * endBytes, toOffset, true)
    }
  }
  const read = (view: DataView, replyAt: number): Standing[] =>
    some.map(({ fromOffset, toOffset = Number.POSITIVE_INFINITY }, index) => {
      const threeAt = (at: number) => [0, 8, 16].map((field) => view.getFloat64(replyAt + at + field, true))
      const [logStartOffset, endOffset, firstMs] = threeAt(statesAt + index * stateBytes) as [number, number, number]
      const offsets = Math.max(0, Math.min(toOffset, endOffset) - Math.max(fromOffset, logStartOffset))
      // A broker of 0.26 doesn't count, and while the cluster has one, no broker is told where to end.
      const isCounted = view.byteLength >= replyBytes && (hasEnds || toOffset >= endOffset)
      const [records = offsets, exactness, roughOffset = -1] = isCounted ? threeAt(countsAt + index * countBytes) : []
      const isExact = exactness === Exactness.exact || records === 0
      const isUnfinished = exactness === Exactness.unfinished
      return { logStartOffset, endOffset, firstMs, records, isExact, roughOffset, isUnfinished }
    })
  const size = endsAt + (hasEnds ? some.length * endBytes : 0)
  return services.questions.of(sender).ask(RequestType.unread, some[0]!.partitionId, size, replyBytes, fill, read)
}
