/**
 * When the Kafka worker may rely on its last survey of a partition.
 * Runs on: the test process, which plays the shard.
 */
import { expect } from 'chai'
import { BlockPool } from '#core/base/bytes/block-pool.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { Router } from '#core/frontend/router.js'
import { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { requestIdAt, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { createDoorbell, Doorbell } from '#core/threads/ring/doorbell.js'
import { createRing } from '#core/threads/ring/ring.js'
import { PartitionWatch } from '#workers/kafka/fetching/partition-watch.js'
import { ReplyPort } from '#workers/shard/reply-port.js'

const end = { partitionId: 1, code: 0, highWatermark: 9, lastStableOffset: 9, logStartOffset: 0, availableBytes: 0 }
const ignore = (): void => undefined

/** Returns a watch that has surveyed partition 1, and whose shard sleeps. */
function surveyed(place: object = {}, code = 0) {
  const rings = { requests: createRing(1 << 20), replies: createRing(1 << 20), doorbell: createDoorbell() }
  const budget = { usedBytes: 0, maxBytes: 1 << 20 }
  const proxy = new ShardProxy({ ...rings, budget, nowMs: () => 0, blocks: new BlockPool(), onWaiting: ignore })
  const port = new ReplyPort({ ...rings, doorbell: createDoorbell() })
  const doorbell = new Doorbell(rings.doorbell)
  const router = { proxies: [proxy], shardNumberOf: () => 0, shardFor: () => ({ proxy }), flushShards: ignore }
  const image = { version: 1, partitionById: () => ({ topic: {}, partition: {}, ...place }) }
  // The fakes have only what the watch uses.
  const watch = new PartitionWatch(router as unknown as Router, () => image as unknown as MetadataImage)
  let feedId = -1
  const serve = (): void => {
    for (const { requests } = port; requests.next(); requests.release()) {
      const id = requests.view.getUint32(requests.bodyPosition + requestIdAt, true)
      if (requests.type === RequestType.survey) port.ends(id, [{ ...end, code }])
      else feedId = id
    }
    doorbell.park()
  }
  const report = (partitionId: number): void => port.ends(feedId, [{ ...end, partitionId }])
  void watch.survey([{ partitionId: 1, offset: 0, readsUncommitted: true, surveyed: ignore, changed: ignore }])
  serve()
  proxy.drain(1)
  return { known: () => watch.unchangedEndOf(1), proxy, doorbell, image, serve, report }
}

describe('the last survey of a partition', () => {
  it('holds until the shard reports a change', () => {
    const { known, report, proxy, serve } = surveyed()
    expect(known()).to.deep.equal(end)
    report(1)
    proxy.drain(1)
    serve()
    expect(known()).to.equal(undefined)
  })

  it("doesn't count while a report may be on its way", () => {
    const { known, report, proxy, doorbell, serve } = surveyed()
    doorbell.unpark()
    expect(known(), 'the shard is in a turn').to.equal(undefined)
    report(2)
    doorbell.park()
    expect(known(), 'a reply is unread').to.equal(undefined)
    proxy.drain(1)
    doorbell.park()
    expect(known(), 'the shard has no request to report with').to.equal(undefined)
    serve()
    expect(known()).to.deep.equal(end)
  })

  it("doesn't count after an error, or a change of the metadata", () => {
    expect(surveyed({}, 6).known()).to.equal(undefined)
    const { known, image } = surveyed()
    image.version++
    expect(known()).to.equal(undefined)
  })

  it("doesn't count if the partition can change without a report", () => {
    for (const place of [{ partition: { setId: 0 } }, { partition: { move: {} } }, { topic: { archive: {} } }]) {
      expect(surveyed(place).known(), JSON.stringify(place)).to.equal(undefined)
    }
  })
})
