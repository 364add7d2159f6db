/**
 * Assignors, by random groups: nobody is left out, no partition moves without need.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type Assignor, type Owners, range, type TopicToAssign, uniform } from '#core/coordinators/group/assignors.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

function run(assignor: Assignor, memberCount: number, topics: readonly TopicToAssign[]): Owners {
  const work = assignor(memberCount, topics)
  for (;;) {
    const { done, value } = work.next()
    if (done === true) return value
  }
}

const everybody = (count: number): Int32Array => Int32Array.from({ length: count }, (_, index) => index)
const unowned = (count: number): Int32Array => new Int32Array(count).fill(-1)

const ascending = (a: number, b: number): number => a - b

function countsOf(owners: Owners, memberCount: number): number[] {
  const counts = new Array<number>(memberCount).fill(0)
  for (const part of owners) for (const owner of part) counts[owner]!++
  return counts
}

function movedBetween(before: Owners, after: Owners): number {
  let moved = 0
  for (const [topic, part] of after.entries()) {
    for (const [partition, owner] of part.entries()) if (before[topic]![partition] !== owner) moved++
  }
  return moved
}

describe('the uniform assignor', () => {
  const readers = everybody(4)
  const topics = [10, 3].map((partitionCount) => ({ partitionCount, readers, owners: unowned(partitionCount) }))

  it('shares partitions equally, and gives everybody some of the first topic', () => {
    const owners = run(uniform, 4, topics)
    expect(countsOf(owners, 4).sort(ascending)).to.deep.equal([3, 3, 3, 4])
    expect(countsOf([owners[0]!], 4).sort(ascending)).to.deep.equal([2, 2, 3, 3])
  })

  it('moves nothing when nothing has changed', () => {
    const owners = run(uniform, 4, topics)
    const again = topics.map((topic, index) => ({ ...topic, owners: owners[index]! }))
    expect(run(uniform, 4, again)).to.deep.equal(owners)
  })

  it('moves only the share of a member that leaves or joins', () => {
    const seed = seedOfRun()
    withSeed(seed, 'npm test -- test/unit/group/assignors', (random) => {
      for (let round = 0; round < 200; round++) {
        const count = random.between(1, 12)
        const sizes = Array.from({ length: random.between(1, 4) }, () => random.between(1, 30))
        const total = sizes.reduce((sum, size) => sum + size, 0)
        const all = everybody(count)
        const before = run(
          uniform,
          count + 1,
          sizes.map((size) => ({ partitionCount: size, readers: all, owners: unowned(size) })),
        )
        const more = everybody(count + 1)
        const joined = run(
          uniform,
          count + 1,
          sizes.map((size, index) => ({ partitionCount: size, readers: more, owners: before[index]! })),
        )
        expect(movedBetween(before, joined)).to.equal(Math.floor(total / (count + 1)))
        const gone = random.below(count + 1)
        const left = run(
          uniform,
          count + 1,
          sizes.map((size, index) => ({
            partitionCount: size,
            readers: more.filter((member) => member !== gone),
            owners: joined[index]!,
          })),
        )
        expect(movedBetween(joined, left)).to.equal(countsOf(joined, count + 1)[gone])
      }
    })
  })

  it('leaves no two members with a common topic two partitions apart, whatever they read', () => {
    const seed = seedOfRun()
    withSeed(seed, 'npm test -- test/unit/group/assignors', (random) => {
      for (let round = 0; round < 300; round++) checkMixedGroup(random)
    })
  })
})

function checkMixedGroup(random: Random): void {
  const count = random.between(1, 8)
  const topics = Array.from({ length: random.between(1, 5) }, (): TopicToAssign => {
    const readers = everybody(count).filter(() => random.chance(0.6))
    const partitionCount = random.between(1, 12)
    return { partitionCount, readers, owners: unowned(partitionCount).map(() => random.below(count + 1) - 1) }
  })
  const owners = run(uniform, count, topics)
  const loads = new Array<number>(count).fill(0)
  for (const [index, part] of owners.entries()) {
    const { readers, partitionCount } = topics[index]!
    expect(part.length).to.equal(partitionCount)
    for (const owner of part) {
      if (readers.length === 0) expect(owner).to.equal(-1)
      else {
        expect(readers.includes(owner), 'a stranger has a partition').to.equal(true)
        loads[owner]!++
      }
    }
  }
  for (const [index, part] of owners.entries()) {
    const least = Math.min(...Array.from(topics[index]!.readers, (reader) => loads[reader]!))
    for (const owner of part) if (owner >= 0) expect(loads[owner]! - least).to.be.at.most(1)
  }
}

describe('the range assignor', () => {
  it('gives each member the same partitions of every topic', () => {
    const readers = everybody(3)
    const topics = [8, 8, 2].map((partitionCount) => ({ partitionCount, readers, owners: unowned(partitionCount) }))
    const owners = run(range, 3, topics).map((part) => Array.from(part))
    expect(owners).to.deep.equal([
      [0, 0, 0, 1, 1, 1, 2, 2],
      [0, 0, 0, 1, 1, 1, 2, 2],
      [0, 1],
    ])
  })
})
