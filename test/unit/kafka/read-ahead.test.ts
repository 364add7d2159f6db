/**
 * The memory of records that were read ahead: how long it counts, and when it may be reused.
 * Runs on: the test process; reads are answered at once.
 */
import { expect } from 'chai'
import { BlockPool } from '#core/base/bytes/block-pool.js'
import type { FetchSink } from '#core/frontend/reads/fetch.js'
import { assignBatch } from '#core/storage/log/record-batch.js'
import type { ListenerCall } from '#workers/kafka/api.js'
import { FetchPartitionState } from '#workers/kafka/fetching/fetch-partition.js'
import { FetchReader } from '#workers/kafka/fetching/fetch-reader.js'
import { ReadAhead } from '#workers/kafka/fetching/read-ahead.js'
import { batchOf } from '../../support/kafka-fixture.js'

const batch = batchOf(['x'.repeat(200_000)])
const ignore = (): void => undefined

function stateAt(fetchOffset: number): FetchPartitionState {
  const state = new FetchPartitionState(1, { partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }, 0, ignore)
  state.changed({
    partitionId: 1,
    code: 0,
    highWatermark: 3,
    lastStableOffset: 3,
    logStartOffset: 0,
    availableBytes: 0,
  })
  return state
}

/** Reads a log of three batches ahead. `respond` takes one of them. */
async function prefetched() {
  const released = []
  const pool = new BlockPool()
  const block = { ...pool.take(3 * batch.length), home: released }
  for (const offset of [0, 1, 2]) {
    block.bytes.set(batch, block.start + offset * batch.length)
    assignBatch(block.view, block.start + offset * batch.length, offset, 0)
  }
  const readAhead = new ReadAhead(pool, ignore)
  const fetches = { start: (_: unknown, sink: FetchSink) => sink.onBatches(block, 3, 0) }
  const broker = { router: { fetches }, bufferBudget: { fetchBytes: 8 << 20, isRoomy: true } }
  // The fake has only what reading ahead uses.
  const call = { broker, caller: { readAhead, hold: ignore }, blocks: [] } as unknown as ListenerCall
  readAhead.start(call, [stateAt(0)], batch.length, 1 << 20)
  await readAhead.reading
  const respond = async (offset: number): Promise<void> => {
    const ready = [stateAt(offset)]
    await new FetchReader(call, ready, batch.length).run()
    readAhead.start(call, ready, batch.length, batch.length)
  }
  return { readAhead, respond, released }
}

describe('a block that was read ahead', () => {
  it('counts until its last response is sent, and is released then', async () => {
    const { readAhead, respond, released } = await prefetched()
    for (const offset of [0, 1]) await respond(offset)
    readAhead.allSent()
    expect([released.length, readAhead.sizeBytes]).to.deep.equal([0, 3 * batch.length])
    await respond(2)
    expect([released.length, readAhead.sizeBytes]).to.deep.equal([0, 2 * batch.length])
    readAhead.allSent()
    expect([released.length, readAhead.sizeBytes]).to.deep.equal([1, 0])
  })

  it('still counts after it has expired, while the socket has a part of it', async () => {
    const { readAhead, respond, released } = await prefetched()
    await respond(0)
    readAhead.review(Number.POSITIVE_INFINITY)
    expect(readAhead.batchesFor(stateAt(1))).to.equal(undefined)
    expect([released.length, readAhead.sizeBytes]).to.deep.equal([0, 2 * batch.length])
    readAhead.allSent()
    expect([released.length, readAhead.sizeBytes]).to.deep.equal([1, 0])
  })

  it('is released at once if no response has a part of it', async () => {
    const { readAhead, released } = await prefetched()
    readAhead.discard()
    expect([released.length, readAhead.sizeBytes]).to.deep.equal([1, 0])
  })
})
