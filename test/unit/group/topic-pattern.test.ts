/**
 * Patterns over topic names: the same answers as JavaScript's RegExp, in a time that no pattern can stretch.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Pace } from '#core/coordinators/group/pace.js'
import { PatternProblem, TopicPattern } from '#core/coordinators/group/topic-pattern.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

function randomPattern(random: Random, depth: number): string {
  const inner = (): string => randomPattern(random, depth - 1)
  if (depth === 0)
    return random.pick(['a', 'b', '.', '\\.', '[ab]', '[^a]', '[a-c]', '\\d', '\\w', '1', '-', '^', '$', ''])
  const group = (): string => `(?:${inner()})`
  return random.pick([
    () => inner() + inner(),
    () => `${inner()}|${inner()}`,
    () => `${group()}*`,
    () => `${group()}+`,
    () => `${group()}?`,
    () => `${group()}{${random.below(3)},${random.between(2, 4)}}`,
    () => `(${inner()})`,
  ])()
}

describe('TopicPattern', () => {
  it("matches the names that JavaScript's RegExp matches", () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/group/topic-pattern', (random) => {
      for (let round = 0; round < 3000; round++) {
        const text = randomPattern(random, random.between(0, 3))
        const pattern = new TopicPattern(text)
        const judge = new RegExp(`^(?:${text})$`)
        for (let count = 0; count < 10; count++) {
          const name = Array.from({ length: random.below(6) }, () => random.pick(['a', 'b', 'c', '1', '.', '-'])).join(
            '',
          )
          expect(pattern.matches(name), `${text} and "${name}"`).to.equal(judge.test(name))
        }
      }
    })
  })

  it('matches whole names', () => {
    const orders = new TopicPattern('orders\\..*')
    expect(['orders.eu', 'orders.', 'orders', 'xorders.eu'].map((name) => orders.matches(name))).to.deep.equal([
      true,
      true,
      false,
      false,
    ])
    expect(new TopicPattern('(?i)Orders').matches('oRDERS')).to.equal(true)
    expect(new TopicPattern('(?is).*(?:^ORDERS$|x).*').matches('orders')).to.equal(true)
    expect(new TopicPattern('').matches('orders')).to.equal(false)
  })

  it('takes no longer for a pattern that would keep RegExp busy for years', () => {
    const hostile = new TopicPattern('((a*)*)*b')
    expect(hostile.matches('a'.repeat(249))).to.equal(false)
    const many = new TopicPattern('(a|b)*a(a|b){15}')
    let word = 12_345
    const name = Array.from({ length: 249 }, () => {
      word = (word * 1_103_515_245 + 12_345) % 2 ** 31
      return word % 7 < 3 ? 'a' : 'b'
    }).join('')
    expect(many.matches(name)).to.equal(/^(a|b)*a(a|b){15}$/.test(name))
  })

  it('pauses while it matches a long name with a large pattern', () => {
    const pattern = new TopicPattern('(a?){450}(.*a?){20}b')
    const matching = pattern.matching('a'.repeat(249), new Pace())
    let pauses = 0
    while (matching.next().done !== true) pauses++
    expect(pauses).to.be.greaterThan(0)
  })

  const refused: readonly (readonly [pattern: string, reason: RegExp])[] = [
    ['(a', /\( without its \)/],
    ['a)', /\) without its \(/],
    ['[a', /\[ without its \]/],
    ['[', /\[ without its \]/],
    ['a**', /two repetitions/],
    ['*a', /repeats nothing/],
    ['(?=a)', /only \(\?: /],
    ['(?<n>a)', /only \(\?: /],
    ['(a)\\1', /\\1 has no meaning/],
    ['\\bword', /\\b has no meaning/],
    ['[[:alpha:]]', /named class/],
    ['[z-a]', /not a range/],
    ['a{5,2}', /not a repetition/],
    ['a{2000}', /not a repetition/],
    ['((a{100}){100}){100}', /more than 1000 steps/],
    ['((){1000}){1000}', /more than 1000 steps/],
    ['a'.repeat(1001), /at most 1000/],
    ['a\\', /ends with/],
  ]
  for (const [pattern, reason] of refused) {
    it(`refuses ${pattern.slice(0, 30)} with a reason`, () => {
      expect(() => new TopicPattern(pattern)).to.throw(PatternProblem, reason)
    })
  }
})
