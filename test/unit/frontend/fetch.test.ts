/**
 * Fetches of what is in segments, over a read thread and a shard that the test stands for.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { FetchReply, ReplyType, segmentGone } from '#core/threads/mailbox/shard-frames.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'
import { BlockPool, type Block } from '#core/base/bytes/block-pool.js'
import { type FetchShard, FetchService, type FetchSink } from '#core/frontend/reads/fetch.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import type { ReadProxy } from '#core/frontend/reads/read-proxy.js'
import type { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { Account } from '#core/frontend/fair/account.js'

describe('fetches from segments', () => {
  let sentCount = 0
  let known: Set<number>
  let service: FetchService

  beforeEach(() => {
    sentCount = 0
    known = new Set([1])
    const proxy: Pick<ShardProxy, 'request' | 'flush'> = {
      request: () => sentCount++,
      flush: () => undefined,
    }
    const shard: FetchShard = { proxy: proxy as ShardProxy, rings: [] }
    service = new FetchService({
      shardFor: () => shard,
      reads: {} as ReadProxy,
      blocks: new BlockPool(),
      maxPathBytes: 100,
      metrics: new FrontEndMetrics(createMetricsMemory('main'), 'main'),
      isKnown: (partitionId) => known.has(partitionId),
      nowMs: () => performance.now(),
    })
  })

  function fetchAndRead(code: number, bytes: Uint8Array): { blocks: Block[]; codes: number[] } {
    const blocks: Block[] = []
    const codes: number[] = []
    const sink: FetchSink = {
      canTake: () => true,
      keepBack: () => undefined,
      onBatches: (block) => block !== undefined && blocks.push(block),
      onFetchError: (error) => codes.push(error),
    }
    const options = { partitionId: 1, offset: 0, maxBytes: 100, minBytes: 0, maxWaitMs: 0, client: undefined }
    service.start(options, sink).onRead(code, bytes, 0, bytes.length)
    return { blocks, codes }
  }

  it('bring what the read thread found', () => {
    const { blocks, codes } = fetchAndRead(0, new Uint8Array(70))
    expect(blocks.map((block) => block.end - block.start)).to.deep.equal([70])
    expect(codes).to.deep.equal([])
  })

  for (const why of ['cancelled', 'deleted', 'full']) {
    it(`release a shared block that is not delivered: ${why}`, () => {
      const block = { ...new BlockPool().take(70), home: [] }
      const sink = { canTake: () => why !== 'full', keepBack: () => undefined, onFetchError: () => undefined }
      const fetch = service.start({ partitionId: 1, offset: 0, maxBytes: 100, minBytes: 0, maxWaitMs: 0 }, sink)
      if (why === 'cancelled') service.cancel(fetch)
      if (why === 'deleted') known.clear()
      fetch.onBlock(block)
      expect(block.home).to.have.members([block])
    })
  }

  it('ask the shard again when the segment was deleted before it was read', () => {
    expect(fetchAndRead(segmentGone, new Uint8Array(0))).to.deep.equal({ blocks: [], codes: [] })
    expect(sentCount).to.equal(2)
  })

  it('bring nothing of a topic that was deleted meanwhile: the file may be that of one made anew', () => {
    known.clear()
    expect(fetchAndRead(0, new Uint8Array(70))).to.deep.equal({
      blocks: [],
      codes: [errorTable.UNKNOWN_TOPIC_ID.code],
    })
  })

  it('say that the topic is gone, and not that the disk failed, where its file is gone with it', () => {
    const storage = errorTable.KAFKA_STORAGE_ERROR.code
    expect(fetchAndRead(storage, new Uint8Array(0)).codes).to.deep.equal([storage])
    known.clear()
    expect(fetchAndRead(storage, new Uint8Array(0)).codes).to.deep.equal([errorTable.UNKNOWN_TOPIC_ID.code])
  })
})

describe('a large answer from the journal', () => {
  for (const [meanwhile, expected] of [
    ['nothing happens', ['asked', 'delivered 100000']],
    ['it is cancelled', ['asked']],
    ['the journal is overwritten', ['asked', 'asked']],
  ] as const) {
    it(`waits for its account's turn, while ${meanwhile}`, () => {
      const events: string[] = []
      const steps: (() => void)[] = []
      const proxy = { request: () => events.push('asked'), flush: () => undefined }
      const service = new FetchService({
        shardFor: () => ({ proxy, rings: [{ copy: () => meanwhile !== 'the journal is overwritten' }] }),
        turns: { tryEnter: () => false, wait: (_account, _kind, step) => steps.push(step) },
        blocks: new BlockPool(),
        metrics: new FrontEndMetrics(createMetricsMemory('main'), 'main'),
        nowMs: () => 0,
      })
      const fetch = service.start(
        {
          partitionId: 1,
          offset: 0,
          maxBytes: 1 << 20,
          minBytes: 0,
          maxWaitMs: 0,
          client: { account: new Account('') },
        },
        { canTake: () => true, onBatches: ({ start, end }) => events.push(`delivered ${end - start}`) },
      )
      const bytes = new Uint8Array(FetchReply.rangesAt + FetchReply.rangeBytes)
      const view = new DataView(bytes.buffer)
      view.setUint32(FetchReply.rangeCountAt, 1, true)
      view.setUint32(FetchReply.totalBytesAt, 100_000, true)
      fetch.onReply({ type: ReplyType.fetch, bytes, view, bodyPosition: 0, bodyBytes: bytes.length })
      // The ring reuses the reply's memory.
      bytes.fill(0)
      expect(events).to.deep.equal(['asked'])
      if (meanwhile === 'it is cancelled') service.cancel(fetch)
      steps[0]!()
      expect(events).to.deep.equal(expected)
    })
  }
})
