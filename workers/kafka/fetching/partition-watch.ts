/**
 * Finds out where partitions end, and when that changes. One request waits on each shard, however many clients wait
 * for however many partitions.
 * Runs on: Kafka worker. Touches: the shards' rings.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import type { MetadataImage, PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type { Router } from '#core/frontend/router.js'
import type { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import {
  EndsReply,
  maxSurveyed,
  type PartitionEnd,
  RequestType,
  UnreadRequest,
} from '#core/threads/mailbox/shard-frames.js'
import { FetchFlag } from '#core/storage/transactions/committed-reads.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'

export interface ChangeListener {
  readonly partitionId: number
  /** Called at least for the first change after each survey of the partition. */
  changed(end: PartitionEnd): void
}

export interface Watcher extends ChangeListener {
  readonly offset: number
  readonly readsUncommitted: boolean
  surveyed(end: PartitionEnd): void
}

const throttled = {
  code: errorTable.THROTTLING_QUOTA_EXCEEDED.code,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
}

export class PartitionWatch {
  private readonly router: Router
  private readonly watchers = new Map<number, Set<ChangeListener>>()
  private readonly image: () => MetadataImage
  /** What surveys found under the metadata of `imageVersion`, until the shard reports a change. */
  private readonly ends = new Map<number, PartitionEnd>()
  private imageVersion = -1

  constructor(router: Router, image: () => MetadataImage) {
    this.image = image
    this.router = router
    for (const proxy of router.proxies) this.awaitChanges(proxy)
  }

  add(watcher: ChangeListener): void {
    const others = this.watchers.get(watcher.partitionId)
    if (others === undefined) this.watchers.set(watcher.partitionId, new Set<ChangeListener>().add(watcher))
    else others.add(watcher)
  }

  delete(watcher: ChangeListener): void {
    const all = this.watchers.get(watcher.partitionId)
    if (all?.delete(watcher) === true && all.size === 0) this.watchers.delete(watcher.partitionId)
  }

  /** Returns the offsets that a survey would find now, if they are known. Its `availableBytes` means nothing. */
  unchangedEndOf(partitionId: number): PartitionEnd | undefined {
    const image = this.image()
    const place = image.version === this.imageVersion ? image.partitionById(partitionId) : undefined
    if (place === undefined || !isFullyReported(place)) return undefined
    // A shard acknowledges a change before it reports it.
    return this.router.shardFor(partitionId).proxy.isAtRest ? this.ends.get(partitionId) : undefined
  }

  /** Resolves when `surveyed` has been called on all. */
  survey(watchers: Iterable<Watcher>): Promise<unknown> {
    const { router } = this
    const { version } = this.image()
    if (version !== this.imageVersion) this.ends.clear()
    this.imageVersion = version
    const byShard = router.proxies.map((): Watcher[] => [])
    for (const watcher of watchers) byShard[router.shardNumberOf(watcher.partitionId)]!.push(watcher)
    const answers: Promise<void>[] = []
    for (const [shard, all] of byShard.entries()) {
      for (let first = 0; first < all.length; first += maxSurveyed) {
        answers.push(ask(router.proxies[shard]!, all.slice(first, first + maxSurveyed), this.ends))
      }
    }
    router.flushShards()
    return Promise.all(answers)
  }

  private awaitChanges(proxy: ShardProxy): void {
    const onReply = (replies: RingConsumer): void => {
      for (const end of endsIn(replies)) {
        this.ends.delete(end.partitionId)
        for (const one of this.watchers.get(end.partitionId) ?? []) one.changed(end)
      }
      this.awaitChanges(proxy)
    }
    proxy.request(RequestType.awaitChanges, 0, 8, replyBytesFor(maxSurveyed), { onReply }, true, () => undefined)
  }
}

/** Shards report commits. A replica set, a move or the archive can change the lead or the log's start without one. */
function isFullyReported({ topic, partition }: PartitionPlace): boolean {
  return partition.setId === undefined && partition.move === undefined && topic.archive === undefined
}

function ask(proxy: ShardProxy, watchers: readonly Watcher[], known: Map<number, PartitionEnd>): Promise<void> {
  const { countAt, offsetsAt, offsetBytes, partitionIdAt, flagsAt } = UnreadRequest
  const fill = (view: DataView, start: number): void => {
    view.setUint32(start + countAt, watchers.length, true)
    let at = start + offsetsAt
    for (const { offset, partitionId, readsUncommitted } of watchers) {
      view.setFloat64(at, offset, true)
      view.setUint32(at + partitionIdAt, partitionId, true)
      view.setUint32(at + flagsAt, readsUncommitted ? 0 : FetchFlag.committed, true)
      at += offsetBytes
    }
  }
  return new Promise((resolve) => {
    const take = (ends: readonly PartitionEnd[]): void => {
      for (let index = 0; index < ends.length; index++) {
        const end = ends[index]!
        if (end.code === 0) known.set(end.partitionId, end)
        else known.delete(end.partitionId)
        watchers[index]!.surveyed(end)
      }
      resolve()
    }
    const handler = { onReply: (replies: RingConsumer) => take(endsIn(replies)) }
    const sizeBytes = offsetsAt + watchers.length * offsetBytes
    const id = proxy.request(RequestType.survey, 0, sizeBytes, replyBytesFor(watchers.length), handler, false, fill)
    if (id < 0) take(watchers.map(({ partitionId }) => ({ partitionId, ...throttled, availableBytes: 0 })))
  })
}

function replyBytesFor(count: number): number {
  return EndsReply.endsAt + count * EndsReply.endBytes
}

function endsIn({ view, bodyPosition }: RingConsumer): PartitionEnd[] {
  const ends: PartitionEnd[] = []
  const end = bodyPosition + replyBytesFor(view.getUint32(bodyPosition + EndsReply.countAt, true))
  for (let at = bodyPosition + EndsReply.endsAt; at < end; at += EndsReply.endBytes) {
    ends.push({
      partitionId: view.getUint32(at, true),
      code: view.getInt32(at + EndsReply.codeAt, true),
      highWatermark: view.getFloat64(at + EndsReply.highWatermarkAt, true),
      lastStableOffset: view.getFloat64(at + EndsReply.lastStableOffsetAt, true),
      logStartOffset: view.getFloat64(at + EndsReply.logStartOffsetAt, true),
      availableBytes: view.getFloat64(at + EndsReply.availableBytesAt, true),
    })
  }
  return ends
}
