/**
 * Reading chunks back: at their upload, before their segments go, and around a repair within pages.
 * Runs on: the test process, with a store in memory.
 */
import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { emptyEntry } from '#core/archive/catalog.js'
import { ArchivedEnds } from '#workers/archive/archived-ends.js'
import { sealBatches } from '#workers/archive/blob-format.js'
import { Objects, rowsPerPage } from '#workers/archive/objects.js'
import { Scrubber } from '#workers/archive/scrubber.js'
import { spliceable, spliced } from '#workers/archive/splice.js'
import { failureOf } from '../../support/archive-fixture.js'

const weekMs = 7 * 86_400_000

function memoryStore() {
  const stored = new Map<string, Buffer>()
  const gets: string[] = []
  const get = async (key: string) => gets.push(key) && stored.get(key)
  return { url: 'memory', stored, gets, get, put: async (key, parts) => void stored.set(key, Buffer.concat(parts)) }
}

/** Chunks of ten offsets each, as a release before 0.27 lists them. */
async function chunksOf(objects: Objects, first: number, count: number, text = 'old') {
  const rows = []
  for (let baseOffset = first; baseOffset < first + 10 * count; baseOffset += 10) {
    const ref = await objects.put(1, sealBatches([Buffer.from(`${text} ${baseOffset}`)], undefined))
    rows.push({ ...ref, baseOffset, endOffset: baseOffset + 10, maxTimeMs: 0 })
  }
  return rows
}

describe('an upload', () => {
  it('fails if the store has changed its first bytes', async () => {
    const store = memoryStore()
    store.put = async (key, parts) => void store.stored.set(key, Buffer.concat(parts).fill(1, 8, 9))
    const sealed = sealBatches([Buffer.alloc(1000)], undefined)
    expect(await failureOf(new Objects(store, undefined).put(1, sealed))).to.include('returns other bytes')
  })
})

describe('the scrubber of the archive', () => {
  async function stageOf(count: number) {
    const store = memoryStore()
    const objects = new Objects(store, undefined)
    const chunks = await chunksOf(objects, 0, count)
    const entry = await objects.paged({ ...emptyEntry, state: 'current', chunks, chunkedEnd: 10 * count }, 1)
    const paid = { bytes: 0, sleptMs: 0 }
    const clock = { sleep: async (durationMs: number) => void (paid.sleptMs += durationMs) }
    const scrubber = new Scrubber({ clock, config: { scrubIntervalMs: weekMs, archiveBytesPerSecond: 1 << 20 } })
    store.gets.length = 0
    const round = async (before, timeMs: number, isTiered = false, start = 0) => {
      const next = scrubber.step({ partitionId: 1, config: { isTiered }, cut: { start } }, before, timeMs)
      scrubber.start({ objects, throttle: async (sizeBytes: number) => void (paid.bytes += sizeBytes) })
      await setImmediate()
      return next
    }
    return { store, chunks, entry, paid, round }
  }

  /** How far the shard may delete the segments of a tiered partition with this entry. */
  function deletableEnd(entry): number {
    const topic = {
      topicId: 't',
      configs: { 'remote.storage.enable': 'true' },
      partitions: [{ partition: 0, partitionId: 1 }],
    }
    let end = 0
    const logs = { tellEnds: ([told]) => (end = told[1]) }
    const ends = new ArchivedEnds({ image: () => ({ clusterId: 'c', topics: [topic] }), holds: () => true, logs })
    ends.follow({ topics: new Map([['t', { home: 'c:1', partitions: [entry] }]]) })
    return end
  }

  it('reads each chunk once a week, at a quarter of the pace, and goes on behind a lost page', async () => {
    const { store, chunks, entry, paid, round } = await stageOf(rowsPerPage + 3)
    const fresh = { ...entry, verifiedMs: 1000 }
    expect([await round(fresh, weekMs), store.gets]).to.deep.equal([fresh, []])
    for (const { name } of [entry.pages[0], chunks[rowsPerPage + 1]]) store.stored.delete(name)
    const done = await round(await round(fresh, weekMs + 1000), weekMs + 2000)
    expect(done).to.include({ verifiedMs: weekMs + 1000, pass: undefined })
    expect(done.damaged).to.deep.equal([
      { baseOffset: 0, endOffset: 2560 },
      { baseOffset: 2570, endOffset: 2580 },
    ])
    expect(paid).to.deep.equal({ bytes: 1 << 20, sleptMs: 3000 })
  })

  it('takes a failing store for no damage', async () => {
    const { store, entry, round } = await stageOf(3)
    store.get = () => Promise.reject(new Error('down'))
    const next = await round(await round(entry, weekMs), weekMs)
    expect([next.damaged, next.pass.baseOffset]).to.deep.equal([undefined, 0])
  })

  it('keeps the segments of a tiered partition until their chunks have been read back', async () => {
    const { store, chunks, entry, round } = await stageOf(6)
    store.stored.get(chunks[3].name)[9] ^= 1
    const mixed = { ...entry, verifiedMs: 0, chunks: chunks.with(5, { ...chunks[5], isVerified: true }) }
    const first = await round(mixed, 0, true, 10)
    const second = await round(first, 0, true, 10)
    expect([mixed, first, second].map(deletableEnd)).to.deep.equal([0, 10, 30])
    expect([...new Set(store.gets)]).to.deep.equal(chunks.slice(1, 5).map(({ name }) => name))
    const repaired = {
      ...second,
      damaged: undefined,
      chunks: second.chunks.with(3, { ...chunks[3], isVerified: true }),
    }
    expect(deletableEnd(await round(await round(repaired, 0, true, 10), 0, true, 10))).to.equal(60)
  })
})

describe('a repair', () => {
  const cases = {
    'a chunk within a page': [50, 60],
    'a page that is lost': [2560, 5120],
    'the end of a chunk, and what follows it across pages': [2545, 2600],
    'the end of the pages and the first chunks': [5100, 5130],
    'the last chunk': [5140, 5150],
  }
  for (const [what, [baseOffset, endOffset]] of Object.entries(cases)) {
    it(`replaces ${what}, and nothing else`, async () => {
      const store = memoryStore()
      const objects = new Objects(store, undefined)
      const chunks = await chunksOf(objects, 0, 2 * rowsPerPage + 3)
      const entry = await objects.paged({ ...emptyEntry, start: 15, chunks }, 1)
      if (what.includes('lost')) store.stored.delete(entry.pages[1].name)
      const range = await spliceable(objects, entry, {
        baseOffset,
        endOffset: endOffset - Number(!what.includes('lost')),
      })
      expect(range).to.deep.equal({ baseOffset, endOffset })
      const row = { ...(await chunksOf(objects, 0, 1, 'new'))[0], ...range }
      const rows = await objects.allChunks(await spliced(objects, 2, entry, [row]))
      const expected = [
        ...chunks
          .slice(1)
          .filter((one) => one.baseOffset < baseOffset)
          .map((one) => ({ ...one, endOffset: Math.min(baseOffset, one.endOffset) })),
        row,
        ...chunks.filter((one) => one.baseOffset >= endOffset),
      ]
      const textOf = (one) => `${one.name} ${one.baseOffset} ${one.endOffset}`
      expect(rows.map(textOf)).to.deep.equal(expected.map(textOf))
    })
  }
})
