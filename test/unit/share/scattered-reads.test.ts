/**
 * The work of reading a queue's jobs grows with their number, in whatever order they are due.
 * Runs on: the test process. Touches: nothing; the log is in memory.
 */
import { expect } from 'chai'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import { BatchCache } from '#core/frontend/queues/batch-cache.js'
import { TakenRecords } from '#core/frontend/queues/taken-records.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'

const [jobsPerBatch, jobsPerTake] = [125, 200]
const builder = new RecordBatchBuilder()
for (let index = 0; index < jobsPerBatch; index++) builder.append(null, new Uint8Array(120), 0)
const batch = builder.finish()

/** Takes the jobs, and counts the bytes that were fetched and how often the shard was woken, both for each job. */
async function workOf(logCount: number, offsets: readonly number[]): Promise<{ bytes: number; wakes: number }> {
  const work = { bytes: 0, wakes: 0 }
  const log = Buffer.concat(Array.from({ length: logCount / jobsPerBatch }, () => batch))
  for (let at = 0; at < log.length; at += batch.length) {
    new RecordBatchView(log, at).baseOffset = (at / batch.length) * jobsPerBatch
  }
  const start = ({ offset, maxBytes }, sink): void => {
    const from = Math.floor(offset / jobsPerBatch) * batch.length
    const end = Math.min(log.length, from + Math.max(1, Math.floor(maxBytes / batch.length)) * batch.length)
    work.bytes += end - from
    queueMicrotask(() => sink.onBatches({ bytes: log, start: from, end }, logCount, 0))
  }
  const router = { fetches: { start }, flushShards: () => work.wakes++, blocks: { release() {} } }
  const context = { router, loop: { nowMs: () => 0, after() {} }, codecs: { prepare() {} } }
  const options = {
    cache: new BatchCache({ context, packed: {} } as never),
    sender: { account: brokerAccount },
    partitionId: 1,
  }
  for (let first = 0; first < offsets.length; first += jobsPerTake) {
    const wanted = offsets.slice(first, first + jobsPerTake).sort((one, other) => one - other)
    const ranges = wanted.map((offset) => ({ offset, count: 1, attempt: 1, lock: offset }))
    const taken = new TakenRecords(
      { ...options, budget: { leftBytes: 1 << 20, isEmpty: true }, isKafka: false },
      ranges,
    )
    await taken.read()
    const found: number[] = []
    for (const bytes of taken.batches) {
      for (const reader = new RecordReader().over(new RecordBatchView(bytes)); reader.next();) found.push(reader.offset)
    }
    expect(found).to.deep.equal(wanted)
  }
  return { bytes: work.bytes / offsets.length, wakes: work.wakes / offsets.length }
}

/** Offsets without a pattern, and without repeats. */
function scattered(logCount: number, count: number): number[] {
  const offsets = new Set<number>()
  for (let state = 1; offsets.size < count;) offsets.add((state = (state * 48_271) % 0x7fff_ffff) % logCount)
  return [...offsets]
}

describe('reading due jobs', () => {
  it('costs at most about a batch a job, and one wake of the shard for ten, also beyond the cache', async () => {
    expect((200_000 / jobsPerBatch) * batch.length).to.be.above(queueLimits.cacheBytes)
    for (const logCount of [20_000, 60_000, 200_000]) {
      const { bytes, wakes } = await workOf(logCount, scattered(logCount, 3000))
      expect(bytes, `bytes with ${logCount} jobs`).to.be.below(1.1 * batch.length)
      expect(wakes, `wakes with ${logCount} jobs`).to.be.below(0.1)
    }
  })

  it('reads the log once, in large pieces, if they are due in its order', async () => {
    const { bytes, wakes } = await workOf(20_000, [...Array(20_000).keys()])
    expect(bytes).to.equal(batch.length / jobsPerBatch)
    expect(wakes).to.be.below(0.001)
  })
})
