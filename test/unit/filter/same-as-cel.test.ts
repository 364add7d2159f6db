/**
 * Expressions mean here what they mean in CEL: random ones are compared with the package that parses them, wherever it
 * has an answer. It throws for missing fields, and for numbers of two kinds, which are one here.
 * Runs on: the test process.
 */
import { evaluate } from '@marcbachmann/cel-js'
import { expect } from 'chai'
import { batchOf, offsetsOf } from '../../support/filter-fixture.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

const value = {
  text: 'two apples',
  other: 'Two',
  empty: '',
  number: 2.5,
  one: 1.5,
  yes: true,
  no: false,
  nothing: null,
  list: ['a', 'two', 'b'],
  items: [
    { name: 'a', price: 2.5 },
    { name: 'b', price: 7.5 },
  ],
}

const numbers = ['value.number', 'value.one', '2.5', '-1.5', 'value.items[1].price', 'value.missing']
const texts = [
  'value.text',
  'value.other',
  'value.empty',
  '"two"',
  '"a"',
  'value.items[0].name',
  'value.list[1]',
  'key',
]
const anything = [
  ...numbers,
  ...texts,
  'value.yes',
  'value.nothing',
  'true',
  'null',
  'value.list',
  'value.missing.name',
]

function expression(random: Random, depth: number): string {
  const pick = (items: readonly string[]): string => random.pick(items)
  const inner = (): string => expression(random, depth - 1)
  const forms = [
    () => `${pick(numbers)} ${pick(['<', '<=', '>', '>=', '==', '!='])} ${pick(numbers)}`,
    () => `${pick(numbers)} ${pick(['+', '-', '*', '/'])} ${pick(numbers)} > ${pick(numbers)}`,
    () => `${pick(texts)} ${pick(['<', '==', '!=', '>='])} ${pick(texts)}`,
    () => `${pick(anything)} ${pick(['==', '!='])} ${pick(anything)}`,
    () => `${pick(texts)}.${pick(['contains', 'startsWith', 'endsWith'])}(${pick(texts)})`,
    () => `${pick(texts)} in value.list`,
    () => `has(value.${pick(['text', 'missing', 'nothing'])})`,
    () => pick(['value.yes', 'value.no', 'value.missing', 'true']),
  ]
  const compound = [
    () => `(${inner()}) && (${inner()})`,
    () => `(${inner()}) || (${inner()})`,
    () => `!(${inner()})`,
    () => `(${inner()}) ? (${inner()}) : (${inner()})`,
    () => `value.items.${pick(['exists', 'all', 'exists_one'])}(item, item.price > ${pick(numbers)} || (${inner()}))`,
  ]
  return random.pick(depth === 0 || random.chance(0.3) ? forms : compound)()
}

/** Undefined: it throws, or the answer is none that a filter can have. */
function answerOfCel(text: string): boolean | undefined {
  try {
    const answer: unknown = evaluate(text, { value, key: 'two' })
    return typeof answer === 'boolean' ? answer : undefined
  } catch {
    return undefined
  }
}

describe('random expressions', () => {
  it('match where CEL says so', () => {
    const batch = batchOf([{ key: 'two', value }])
    withSeed(seedOfRun(), 'npm test -- test/unit/filter/same-as-cel.test.ts', (random) => {
      let answers = 0
      for (let count = 0; count < 2000; count++) {
        // Else a text such as `true` would be a word.
        const text = `${expression(random, 2)} || 1 == 2`
        const answer = answerOfCel(text)
        if (answer === undefined) continue
        answers++
        expect(offsetsOf(text, batch).length === 1, text).to.equal(answer)
      }
      expect(answers).to.be.greaterThan(500)
    })
  })
})
