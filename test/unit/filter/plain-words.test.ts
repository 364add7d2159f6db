/**
 * Filters without operators.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { isPlain } from '#workers/filter/plain-words.js'
import { batchOf, offsetsOf } from '../../support/filter-fixture.js'

const records = [
  { key: 'alice', value: 'two apples' },
  { key: 'bob', value: { fruit: 'Apples', count: 2 } },
  { key: 'carol', value: 'pears', headers: { Origin: 'Übersee' } },
  { value: null },
  { key: 'dave', value: 'apples two' },
]

describe('plain words', () => {
  const batch = batchOf(records)
  const found: Readonly<Record<string, readonly number[]>> = {
    '': [0, 1, 2, 3, 4],
    APPLES: [0, 1, 4],
    'apples two': [0, 4],
    '"two apples"': [0],
    'alice apples': [0],
    origin: [2],
    übersee: [2],
    'ÜBERSEE carol': [2],
    alicetwo: [],
    '{"fruit"': [1],
    zebra: [],
  }
  for (const [filter, offsets] of Object.entries(found)) {
    it(`find ${JSON.stringify(filter)} in key, value and headers, in any case`, () => {
      expect(offsetsOf(filter, batch)).to.deep.equal(offsets)
    })
  }

  it('are told from expressions', () => {
    const plain = [
      'error in line 5',
      '[ERROR] failed (again)',
      'a->b',
      '<html>',
      'x=1',
      "don't",
      '"a == b"',
      'key',
      'time.com',
      'int(11)',
      '<key>a</key>',
      '<value>5</value>',
      'http://a/b?c=d',
    ]
    const expressions = [
      'value.paid',
      '!value.paid',
      'a == b',
      'offset > 5',
      '"x" in headers',
      'has(value.a)',
      'key in ["a"]',
      'value["a"] > 1',
      'total > 100',
      'order.total<=-1.5',
      'time.getHours() < 6',
      'int(key) > 5',
      'double(value) < 1.5',
      'string(offset).endsWith("0")',
      'offset % 10 < 2',
      'key > "m"',
      '5 < offset',
    ]
    for (const text of plain) expect(isPlain(text), text).to.equal(true)
    for (const text of expressions) expect(isPlain(text), text).to.equal(false)
  })

  it('are what is typed, not patterns', () => {
    const odd = batchOf([{ value: 'a.c' }, { value: 'abc' }, { value: '(x' }])
    expect(offsetsOf('a.c', odd)).to.deep.equal([0])
    expect(offsetsOf('(x', odd)).to.deep.equal([2])
  })
})
