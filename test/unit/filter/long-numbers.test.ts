/**
 * Filters compare and calculate with all digits of a number.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { seedOfRun, withSeed } from '../../../bench/support/random.js'
import { batchOf, offsetsOf } from '../../support/filter-fixture.js'

const decoded = { 'streambus-value-schema': '1' }

function expectOffsets(batch: ReturnType<typeof batchOf>, filters: Record<string, number[]>): void {
  for (const [filter, offsets] of Object.entries(filters)) expect(offsetsOf(filter, batch), filter).to.eql(offsets)
}

describe('long numbers in filters', () => {
  for (const [form, quote, headers] of [
    ['JSON', '', {}],
    ['a decoded record', '"', decoded],
  ] as const) {
    const batch = batchOf(
      [6, 7, 8].map((last) => {
        const [id, price] = [`123456789012345077${last}`, `12345678901234567.8${last}`].map((n) => quote + n + quote)
        const rest = `"next":${quote}1234567890123450778${quote},"items":[{"id":${id},"count":2}]`
        return { key: `123456789012345077${last}`, value: `{"id":${id},"price":${price},${rest}}`, headers }
      }),
    )

    it(`compare exactly in ${form}`, () => {
      expectOffsets(batch, {
        'value.id == 1234567890123450777': [1],
        '(1234567890123450777.00) == value.id': [1],
        'value.id == 1.234567890123450777e18': [1],
        'value.id != 1234567890123450777': [0, 2],
        'value.id < 1234567890123450777': [0],
        'value.id <= 1234567890123450777': [0, 1],
        'value.id > 1234567890123450777': [2],
        'value.id >= 1234567890123450777': [1, 2],
        'value.id > 5': [0, 1, 2],
        'value.id < value.next': [0, 1],
        'value.id in [1, 1234567890123450776, 1234567890123450778]': [0, 2],
        'value.price == 12345678901234567.87': [1],
        'value.price > 12345678901234567.865': [1, 2],
        'value.items.exists(item, item.id == 1234567890123450777 && item.count == 2)': [1],
        '1234567890123450777 in value.items.map(item, item.id)': [1],
        'has(value.id.text) || value.id.exists(name, true)': [],
      })
    })

    it(`keep their digits in arithmetic and conversions in ${form}`, () => {
      expectOffsets(batch, {
        'value.id + 1 == value.next': [1],
        'value.next - value.id == 1': [1],
        'value.id % 10 == 7': [1],
        'value.id * 3 == 3703703670370352331': [1],
        'value.id / 1000 == 1234567890123450.777': [1],
        'value.id / 0 > value.next': [0, 1, 2],
        '-value.id == -1234567890123450777': [1],
        '-value.id < -1234567890123450777': [2],
        'value.price * 100 == 1234567890123456787': [1],
        'int(value.price) == 12345678901234567': [0, 1, 2],
        'int(key) == 1234567890123450777': [1],
        'double(string(value.price)) == 12345678901234567.87': [1],
        'string(value.id + 10) == "1234567890123450787"': [1],
      })
    })
  }

  it('may be quoted for a decoded record, while strings of plain JSON stay strings', () => {
    const value = '{"id":"1234567890123450777"}'
    expectOffsets(
      batchOf([
        { value, headers: decoded },
        { value, headers: { a: 'b' } },
      ]),
      {
        'value.id == "1234567890123450777"': [0, 1],
        'value.id.endsWith("777")': [0, 1],
        'value.id == 1234567890123450777': [0],
      },
    )
  })

  it('are exact at the edges of a double', () => {
    const values = ['9007199254740992', '9007199254740993', '18446744073709551615', '1e400', '1e-400', '0', '-1e400']
    expectOffsets(batchOf(values.map((value) => ({ value }))), {
      'value == 9007199254740991 + 2': [1],
      'value == 0xffffffffffffffff': [2],
      'value == 0': [5],
      'value > 0 && value < 1': [4],
      'value < 1 / 0 && value > 1e308': [3],
      'value > -1 / 0 && value < 0': [6],
      'value == 1e200 * 1e200': [3],
    })
  })

  it('agree with BigInt on random integers', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/filter/long-numbers.test.ts', (random) => {
      const digits = () => Array.from({ length: 1 + random.below(24) }, () => random.pick([0, 0, 1, 5, 9])).join('')
      const integer = () => BigInt(digits()) * random.pick([1n, -1n])
      for (let count = 0; count < 300; count++) {
        const a = integer()
        const b = (random.chance(0.5) ? a + BigInt(random.below(3) - 1) : integer()) || 1n
        const facts = Object.entries({ '+': a + b, '-': a - b, '*': a * b, '%': a % b, '<': a < b, '==': a === b })
        const filter = facts.map(([op, result]) => `(value.a ${op} value.b) == ${result}`).join(' && ')
        expectOffsets(batchOf([{ value: `{"a":${a},"b":${b}}` }]), { [filter]: [0] })
      }
    })
  })

  it('pay for their digits', () => {
    const batch = batchOf([{ value: `{"far":1e999999999,"long":1${'0'.repeat(100_000)}1}` }])
    expectOffsets(batch, { 'value.far > value.long': [0] })
    for (const name of ['far', 'long']) expect(() => offsetsOf(`value.${name} + 1 > 0`, batch)).to.throw('many steps')
  })
})
