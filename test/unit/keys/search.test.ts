/**
 * The short cuts of a get: searching a block in place, skipping records, and sharing questions to a shard.
 * Runs on: the test process. Touches: nothing.
 */
import { expect } from 'chai'
import { SharedQuestion } from '#workers/keys/shared-question.js'
import { RunCache } from '#workers/shared/key-runs/run-cache.js'
import { blockBytes, markBelowIn, readEntries } from '#workers/shared/key-runs/run-format.js'
import { RunWriter } from '#workers/shared/key-runs/run-writer.js'
import { DamagedRun, Run } from '#workers/shared/key-runs/run.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { batchOf, bytesOf, KeyIndexFixture, type Pair } from '../../support/key-index-fixture.js'

function nameOf(random: Random): string {
  const part = (): string => (random.chance(0.05) ? 'a'.repeat(63) : random.pick(['\0', 'a', 'b', '\xff']))
  return Array.from({ length: random.below(7) }, part).join('')
}

function runOf(random: Random, names: readonly string[]): { cache: RunCache; run: Run } {
  const cache = new RunCache(new MemoryDisk({ random }))
  const writer = new RunWriter(cache.disk, '/run')
  for (const name of [...new Set(names)].sort()) {
    let mark = -1
    do writer.add(name, (mark += random.pick([1, 64, 10_000, 2 ** 40])))
    while (random.chance(0.3))
  }
  writer.finish()
  return { cache, run: new Run(cache, '/run') }
}

describe('a get by key', () => {
  it('finds in place what the decoded entries hold', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/keys/search.test.ts', (random) => {
      for (const length of [1, 5, 50, 300, 2000]) {
        const { cache, run } = runOf(
          random,
          Array.from({ length }, () => nameOf(random)),
        )
        for (let number = 0; number < run.sizeBytes / blockBytes - 1; number++) {
          const block = cache.read(run.path, number)
          const { names, marks } = readEntries(block, blockBytes)
          for (const [index, stored] of names.entries()) {
            for (const name of [stored, stored.slice(0, -1), `${stored}\0`, nameOf(random)]) {
              const below = random.pick([marks[index]!, marks[index]! + 1, Infinity])
              const expected = marks.findLast((mark, at) => names[at] === name && mark < below)
              expect(markBelowIn(block, name, below), JSON.stringify(name)).to.equal(expected)
            }
          }
        }
      }
    })
  })

  it('checks the CRC of a block that it searches in place', () => {
    const { cache, run } = runOf(new Random(1), ['a', 'b'])
    expect(run.markBelow('b', Infinity)).to.be.a('number')
    const read = cache.read.bind(cache)
    cache.read = (path, number) => read(path, number).fill(1, blockBytes - 1)
    expect(() => run.markBelow('b', Infinity)).to.throw(DamagedRun)
  })

  it('finds any record of a long batch, in which some have no key', async () => {
    const world = new KeyIndexFixture(new Random(1), { partitionBytes: 1 << 20 })
    world.produce(batchOf(Array.from({ length: 9000 }, (_, index): Pair => [index % 3 === 1 ? null : `${index}`, ''])))
    for (const offset of [0, 2, 4095, 4097, 4098, 8193, 8999]) {
      expect((await world.finish(world.keys.latest(0, bytesOf(`${offset}`)))).record?.offset).to.equal(offset)
    }
  })

  it('shares a question about its partition only until that is sent', async () => {
    const replies: ((answer: number) => void)[] = []
    const send = (): Promise<number> => new Promise((resolve) => replies.push(resolve))
    const question = new SharedQuestion({ nextTurn: setImmediate }, send)
    const answers = [question.ask(0), question.ask(1), question.ask(0)]
    await new Promise(setImmediate)
    answers.push(question.ask(0))
    await new Promise(setImmediate)
    for (const [index, reply] of replies.entries()) reply(index)
    expect(await Promise.all(answers)).to.deep.equal([0, 1, 0, 2])
  })
})
