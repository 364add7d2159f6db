/**
 * What the language of filters means. docs/using/filters.md explains it to users, and its examples run here too.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { compileFilter } from '#workers/filter/compile-filter.js'
import { batchOf, offsetsOf, type TestRecord } from '../../support/filter-fixture.js'
import { Random } from '../../../bench/support/random.js'
import { compilePattern } from '#workers/filter/regular-expressions.js'

const order: TestRecord = {
  key: 'alice',
  value: {
    country: 'DE',
    total: 150.5,
    paid: true,
    note: null,
    customer: { name: 'Müller "the" one', tags: ['new', 'eu'] },
    items: [
      { sku: 'a-1', price: 3 },
      { sku: 'b-2', price: 70 },
    ],
  },
  headers: { trace: 'abc', 'content-type': 'json' },
  timestampMs: Date.parse('2026-12-17T10:30:00Z'),
}

const matches = (filter: string, record: TestRecord = order): boolean => offsetsOf(filter, batchOf([record])).length > 0

function expectAll(filters: readonly string[], expected: boolean, record = order): void {
  for (const filter of filters) expect(matches(filter, record), filter).to.equal(expected)
}

describe('expressions in filters', () => {
  it('compare fields of a JSON value', () => {
    expectAll(
      [
        'value.country == "DE"',
        'value.country != "FR"',
        '"DE" == value.country',
        'value.total > 100',
        'value.total == 150.5',
        'value.total * 2 + 1 == 302',
        '-value.total < 0',
        'value.paid == true',
        'value.paid',
        '!(value.country == "FR")',
        'value.note == null',
        'value.customer.name == "Müller \\"the\\" one"',
        'value["customer"]["name"].startsWith("Mül")',
        'value.items[1].price == 70',
        'value.items[1]["sku"] == "b-2"',
        'value.country == "DE" && value.total > 100',
        'value.country == "FR" || value.total > 100',
        'value.country in ["DE", "FR"]',
        '"eu" in value.customer.tags',
        'value.total > 100 ? value.paid : false',
      ],
      true,
    )
    expectAll(
      [
        'value.country == "D"',
        'value.country == "DEU"',
        'value.total > 150.5',
        'value.total == "150.5"',
        'value.items[2].price == 70',
        'value.country in ["FR"]',
        'value.country < 5',
        '["DE"] in value.country',
        'value.total',
      ],
      false,
    )
  })

  it('match no record that lacks a field, and fail on none', () => {
    const filters = [
      'value.city == "Berlin"',
      'value.city != "Berlin"',
      '!(value.city == "Berlin")',
      'value.city.name == "x"',
      'value.city.startsWith("B")',
      'value.city > 5',
      'value.city in ["Berlin"]',
      'value.city + 1 > 0',
      'headers["missing"] == "a"',
      'value.country == "DE" && value.city == "Berlin"',
    ]
    expectAll(filters, false)
    for (const value of ['no JSON', '{"city"', '{"city":', '{"city" 1}', '[1,2', '', null, 5, []]) {
      expectAll(filters, false, { value })
    }
    expect(matches('value.city == "Berlin" || value.country == "DE"')).to.equal(true)
    expectAll(['has(value.country)', '!has(value.city)', '!has(value.city.name)', 'has(value.note)'], true)
  })

  it('look at key, text, headers, time, partition and offset', () => {
    expectAll(
      [
        'key == "alice"',
        'key.startsWith("al") && key.size() == 5',
        'headers["trace"] == "abc"',
        'headers.trace == "abc"',
        '"content-type" in headers',
        'size(headers) == 2',
        'partition == 3',
        'offset == 0',
        'time >= "2026-12-17"',
        'time < "2026-12-17T10:30:01Z"',
        'timestamp == timestamp("2026-12-17T10:30:00Z")',
        'time.getHours() == 10',
        'text.contains("items")',
        'value.contains("b-2")',
        'value.matches("b-\\\\d")',
      ],
      true,
    )
    expectAll(['key == "bob"', 'key == "alic"', 'headers["Trace"] == "abc"', 'time > "2027-01-01"'], false)
    expectAll(['key == "a"', 'key.startsWith("a")'], false, { key: null, value: 'x' })
    expectAll(['value == "plain"', 'value.size() == 5', 'value != null'], true, { value: 'plain' })
    expectAll(['value == null', 'key == null'], true, { value: null })
    expectAll(['key.id == 7'], true, { key: '{"id":7}' })
  })

  it('loop over lists', () => {
    expectAll(
      [
        'value.items.exists(item, item.price > 50)',
        'value.items.all(item, item.price > 1)',
        'value.items.exists_one(item, item.price > 50)',
        'value.items.filter(item, item.price > 50).size() == 1',
        'value.items.map(item, item.sku)[0] == "a-1"',
        'value.items.exists(one, value.items.exists(other, one.price < other.price))',
        'value.customer.exists(name, name == "tags")',
      ],
      true,
    )
    expectAll(['value.items.exists(item, item.price > 70)', 'value.items.all(item, item.weight > 1)'], false)
  })

  it('find texts that the value writes with escapes', () => {
    const value = '{"c\\u006funtry":"D\\u0045","name":"M\\u00fcller"}'
    expectAll(['value.country == "DE"', 'value.name == "Müller"', 'value.name.startsWith("Mü")'], true, { value })
  })

  it('say what is wrong, and where', () => {
    const problems: Record<string, string> = {
      'value.country = "DE" && true': 'at character 15: use == to compare',
      'value.a == 1 AND value.b == 2': 'at character 14: use && for "and"',
      'value.a == 1 or value.b == 2': 'at character 14: use || for "or"',
      'NOT value.a == 1': 'at character 5: use ! for "not"',
      'value.a <> 1 || true': 'at character 10: use != for "is not"',
      'value.a == 1 unless value.b': 'at character 14: unexpected word "unless"',
      'value.country == DE': 'at character 18: there is no "DE"; a field of the value is value.DE, a text needs quotes',
      'total > 100': 'at character 1: there is no "total"; a field of the value is value.total',
      'country == "DE"': 'at character 1: there is no "country"; a field of the value is value.country',
      'value.a ==': 'at character 11: unexpected token: the end',
      'value.a.foo() == 1': 'at character 1: there is no method foo()',
      'foo(value.a) == 1': 'at character 1: there is no function foo()',
      'time > "yesterday"': 'at character 8: "yesterday" is no time',
      'value.a.matches("(") == true': 'at character 17: ',
      'value.a.matches("(?=a)") == true': 'RE2',
      'value.a.matches("((a{100}){100}){10}")': 'at character 17: ',
      'value.a.exists(1, true) == true': 'at character 1',
      [`value.a == ${'('.repeat(60)}1${')'.repeat(60)}`]: 'maxDepth',
      [`value.a in [${'1,'.repeat(600)}1]`]: 'maxListElements',
    }
    for (const [filter, problem] of Object.entries(problems)) {
      expect(() => compileFilter(filter), filter).to.throw(problem)
    }
  })

  it('end when they take too long for one record', () => {
    const value = { list: Array.from({ length: 1000 }, (_, index) => index) }
    const filter = 'value.list.all(a, value.list.all(b, value.list.all(c, a + b + c >= 0)))'
    expect(() => matches(filter, { value })).to.throw('too many steps')
    expect(matches('value.list.exists(a, a == 999)', { value })).to.equal(true)
  })

  it('end soon for a record that is large once it is unpacked', () => {
    const value = `{"l":[${'0,'.repeat(4_000_000)}0],"a":1}`
    const filters = [
      'value.l.all(x, value.l.all(y, y >= 0))',
      'value.l.map(x, [x, x, x, x, x, x, x, x]).size() > 0',
      'text.matches("[0-9]x*$")',
      'value == 1',
    ]
    for (const filter of filters) expect(() => matches(filter, { value }), filter).to.throw('too many steps')
    expectAll(['value.a == 1', 'value.l[7] == 0', '"a"'], true, { value })
  })

  it('look into no record of more than 16 MiB', () => {
    const value = `{"a":1,"b":"${'x'.repeat(16 << 20)}"}`
    for (const filter of ['value.a == 1', 'value.a == "x"', 'xxx', 'text.size() > 5']) {
      expect(() => matches(filter, { value }), filter).to.throw('too large to look into')
    }
    expectAll(['offset == 0', ''], true, { value })
    expectAll(['value.a == "y"', 'zzz'], false, { value })
  })

  it('pay in loops for what takes long', () => {
    const names = Object.fromEntries(Array.from({ length: 3000 }, (_, index) => [`n${index}`, index]))
    const list = Array.from({ length: 3000 }, () => 'a'.repeat(10))
    const value = { list, names, text: 'a'.repeat(50_000), part: `b${'a'.repeat(20_000)}` }
    const filters = [
      'value.list.all(x, value.names.exists(name, true))',
      'value.list.all(x, !("b" in value.text))',
      'value.list.all(x, value.text + "a" >= value.text)',
      'value.list.all(x, string(value.text) == value.text + "")',
      'value.text.contains(value.part)',
    ]
    for (const filter of filters) expect(() => matches(filter, { value }), filter).to.throw('too many steps')
  })

  it('survive values that are deeply nested', () => {
    const deep = `${'['.repeat(100_000)}${']'.repeat(100_000)}`
    const value = `{"a":${deep},"b":${deep},"c":1}`
    expect(matches('value.a == value.b || value.c == 1', { value })).to.equal(true)
  })

  it('need linear time for regular expressions', () => {
    const value = { text: `${'a'.repeat(10_000)}!` }
    expect(matches('value.text.matches("(a+)+$")', { value })).to.equal(false)
  })

  it('refuse regular expressions that take long to compile', () => {
    const filterOf = (pattern: string) => `text.matches(${JSON.stringify(pattern)})`
    const costly = {
      '(?i)[B-\u{1E942}]': 'smaller ranges',
      '(?si:[\\\\x{1E900}-\\x{1E942}])': 'smaller ranges',
      [`[${'\\pL'.repeat(21)}]`]: 'at most 20 times',
      // The last bracket is a mistake, which the package would report if it were asked.
      [`(${'ab'.repeat(900)}){1000}(`]: 'repeat fewer times',
      [`(${'ab'.repeat(900)})\\Q\\E{2,1000}(`]: 'repeat fewer times',
      [`${'a{1000}'.repeat(200)}(`]: 'repeat fewer times',
    }
    for (const [pattern, remedy] of Object.entries(costly))
      expect(() => compileFilter(filterOf(pattern))).to.throw(remedy)
    const usual = ['(?i)^[a-zа-я一-龥]+$', '^\\pL{2,40} \\pL{2,40}$', '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}']
    for (const pattern of usual) compileFilter(filterOf(pattern))
  })

  it('keep no large tables for a regular expression', () => {
    expect(compilePattern('^\\pL{900}x$').re2Input.onepass).to.equal(null)
    expect(matches('value.text.matches("^\\\\pL{30}$")', { value: { text: 'ä'.repeat(30) } })).to.equal(true)
  })

  it('end for regular expressions that have no small automaton', () => {
    // As text that compresses badly: every position is a new state.
    const random = new Random(1)
    const text = Array.from({ length: 8000 }, () => random.pick(['a', 'b'])).join('')
    const filter = 'value.text.matches("[ab]*a[ab]{300}c?$")'
    expect(() => matches(filter, { value: { text: `${text}!` } })).to.throw('too many steps')
    expect(matches(filter, { value: { text: `a${text.slice(0, 300)}` } })).to.equal(true)
    expect(matches(filter, { value: { text: `b${text.slice(0, 200)}` } })).to.equal(false)
    const many = Array.from({ length: 5 }, () => 'value.a.matches("a{500}")').join(' || ')
    expect(() => compileFilter(many)).to.throw('too large')
  })
})
