/**
 * The index of due times, against a sorted list of the delayed records.
 * Runs on: the test process. Touches: nothing.
 */
import { expect } from 'chai'
import { rejects } from 'node:assert'
import { gzipSync } from 'node:zlib'
import type { DueEntry, DuePosition, DueQuery } from '#core/frontend/keys/due-query.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import { murmur2 } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { Random, seedOfRun, withSeedAsync } from '../../../bench/support/random.js'
import { bytesOf, KeyIndexFixture } from '../../support/key-index-fixture.js'

const baseMs = 1_800_000_000_000
const start = { dueMs: 0, offset: 0 }
const order = (one: DuePosition, other: DuePosition) => one.dueMs - other.dueMs || one.offset - other.offset
const header = (name: string, value: string | null) => ({
  key: bytesOf(name),
  value: value === null ? null : bytesOf(value),
})

function dueWorld(random: Random, partitionBytes = 20_000) {
  const world = new KeyIndexFixture(random, { partitionBytes })
  world.index('due')
  const delayed: DueEntry[] = []
  const produce = (count: number, share = 0.7) => {
    const builder = new RecordBatchBuilder(256)
    for (let index = 0; index < count; index++) {
      const key = random.chance(0.5) ? null : bytesOf(`key-${random.below(50)}`)
      const dueMs = random.chance(0.01) ? -1 : baseMs + random.below(500)
      const headers = random.chance(0.5)
        ? []
        : [header('streambus-delaY', null), header(`${delayHeader}s`, delayHeader)]
      if (random.chance(share)) {
        headers.push(header(delayHeader, random.pick([null, '', '3d'])))
        const keyHash = key === null ? -1 : murmur2(key) >>> 0
        if (dueMs >= 0) delayed.push({ offset: world.logEndOffset + index, dueMs, keyHash })
      }
      builder.append(key, bytesOf('job'), dueMs, headers)
    }
    const compress = (_: number, bytes: Uint8Array, from: number, to: number) => gzipSync(bytes.subarray(from, to))
    world.produce(builder.finish({ codec: random.below(2), compress }).slice())
  }
  const due = (query: Partial<DueQuery>) => {
    const all = { from: start, untilMs: baseMs + 500, floorOffset: 0, belowOffset: world.logEndOffset, limit: 1000 }
    return world.finish(world.keys.due(0, { ...all, ...query }))
  }
  return { world, delayed, produce, due }
}

describe('the index of due times', () => {
  it('returns every delayed record in order, through merges, restarts and damage', async () => {
    const seed = seedOfRun()
    await withSeedAsync(seed, 'npm test -- test/unit/keys/due-index.test.ts', async (random) => {
      const { world, delayed, produce, due } = dueWorld(random)
      for (let round = 0; round < 60; round++) {
        produce(random.between(1, 150))
        if (random.chance(0.1)) world.restart()
        else if (random.chance(0.05) && world.runPaths.length > 0) world.disk.remove(random.pick(world.runPaths))
        const from = { dueMs: baseMs + random.below(500), offset: random.below(world.logEndOffset) }
        const untilMs = from.dueMs + random.between(-2, 200)
        const belowOffset = random.between(0, world.logEndOffset)
        const floorOffset = random.chance(0.5) ? 0 : random.between(0, belowOffset)
        const query = { untilMs, floorOffset, belowOffset, limit: random.between(20, 300) }
        const end = untilMs < from.dueMs ? from : { dueMs: untilMs + 1, offset: 0 }
        const wanted = delayed.filter(
          (one) => order(one, from) >= 0 && one.offset >= floorOffset && one.offset < belowOffset,
        )
        wanted.sort(order)
        const found: DueEntry[] = []
        for (let next: DuePosition = from, isDone = false; !isDone;) {
          const page = await due({ ...query, from: next })
          expect(page.entries.length).to.be.at.most(query.limit)
          expect(order(page.next, end)).to.be.at.most(0)
          found.push(...page.entries)
          expect(page.nextDueMs).to.be.within(page.next.dueMs, wanted[found.length]?.dueMs ?? Number.POSITIVE_INFINITY)
          next = page.next
          isDone = order(next, end) === 0
        }
        expect(found).to.deep.equal(wanted.filter(({ dueMs }) => dueMs <= untilMs))
      }
    })
  })

  it('names the next due time, or none', async () => {
    const { delayed, produce, due } = dueWorld(new Random(1))
    produce(20, 0)
    const next = { dueMs: 6, offset: 0 }
    expect(await due({ untilMs: 5 })).to.deep.equal({ entries: [], next, nextDueMs: Number.POSITIVE_INFINITY })
    produce(20)
    expect(await due({ untilMs: 5 })).to.deep.equal({ entries: [], next, nextDueMs: delayed.sort(order)[0]!.dueMs })
  })

  it('ends a page early when it has passed over many entries, and leaves out deleted records', async () => {
    const { world, produce, due } = dueWorld(new Random(1), 1 << 20)
    for (let count = 0; count < 9; count++) produce(1000, 1)
    await world.settle()
    const page = await due({ belowOffset: 0 })
    expect(page.entries).to.deep.equal([])
    expect(page.next.dueMs).to.be.within(baseMs + 1, baseMs + 499)
    world.logStartOffset = 9000
    produce(1, 0)
    expect((await due({})).entries).to.deep.equal([])
  })

  it('is no index of keys, and an index of keys is none of due times', async () => {
    const { world, delayed, produce, due } = dueWorld(new Random(1), 2000)
    produce(200)
    await rejects(world.finish(world.keys.latest(0, bytesOf('key-1'))), { name: 'KEY_INDEX_OFF' })
    world.index('all')
    await world.settle()
    await rejects(due({}), { name: 'KEY_INDEX_OFF' })
    world.index('due')
    expect((await due({})).entries).to.deep.equal(delayed.sort(order))
  })
})
