/**
 * Stored records of the history topic, which every later release must read. Add records here, and change none.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { HistoryLog, type HistoryLogOptions } from '#core/frontend/figures/history-log.js'
import type { Past } from '#core/frontend/figures/history.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'

const timeMs = 1_700_000_040_000
const figures =
  '"timeMs":1700000020000,"spanMs":20000,"writtenPerS":50,"writtenBytesPerS":6400,"readPerS":25,' +
  '"readBytesPerS":3200,"refused":1,"produceP50Ms":0.8,"produceP99Ms":4.5,"commitP50Ms":0.4,"commitP99Ms":2,' +
  '"connections":3,"ringShare":0.01,"lateP99Ms":1.5,"collectionShare":0.002,"cpuShare":0.05,' +
  '"residentBytes":150000000,"diskFreeBytes":9000000000,"shards":[{"busyShare":0.02,"journalShare":0.1}]'
const stored = {
  '0.10': [
    `{"sample":{${figures}},"traffic":[["orders",1000,500]]}`,
    '{"event":{"timeMs":1700000021000,"kind":"change","text":"created topic orders",' +
      '"plain":"Topic orders was created","topic":"orders","principal":"admin"}}',
  ],
  '0.11': [
    `{"sample":{${figures},"isPartial":true},"traffic":[]}`,
    '{"event":{"timeMs":1700000022000,"kind":"good","text":"Broker 2 is back","topic":"","principal":"",' +
      '"outage":{"text":"Broker 2 was down","lastedMs":12000}}}',
  ],
}

/** Reads a topic that holds these values in one batch. */
function read(values: readonly string[]): Promise<Past> {
  const builder = new RecordBatchBuilder()
  for (const value of values) builder.append(null, encodeUtf8(value), timeMs)
  const bytes = builder.finish()
  const start = ({ offset }: { offset: number }, owner: { onBatches(block: unknown): void }): void =>
    owner.onBatches(offset === 0 ? { bytes, start: 0, end: bytes.length } : undefined)
  const options = {
    topics: { find: () => ({ partitions: [{ partitionId: 0 }] }) },
    router: { fetches: { start }, blocks: { release: () => undefined }, flushShards: () => undefined },
    questions: () => ({ offsetAt: async () => ({ offset: 0 }) }),
    timeMs: () => timeMs,
    rest: async () => undefined,
  }
  // Reading uses only these parts of the options.
  return new HistoryLog(options as unknown as HistoryLogOptions).read()
}

describe('the history topic', () => {
  for (const [release, values] of Object.entries(stored)) {
    it(`gives back every field of the records of release ${release}`, async () => {
      const { samples, events } = await read(values)
      const entries = [...samples, ...events.map((event) => ({ event }))]
      expect(entries).to.deep.equal(values.map((value): unknown => JSON.parse(value)))
    })
  }
})
