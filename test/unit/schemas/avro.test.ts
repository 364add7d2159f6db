/**
 * Avro's schemas and values. The package avsc judges the bytes.
 */
import avsc from 'avsc'
import { expect } from 'chai'
import { AvroReader } from '#core/wire/schemas/avro-reader.js'
import { parseAvro } from '#core/wire/schemas/avro-schema.js'
import { AvroWriter } from '#core/wire/schemas/avro-writer.js'
import { avroFormat } from '#workers/schemas/avro/avro-format.js'
import { bundleOf, order, orderWith, record, textOf } from '../../support/schema-fixture.js'

const typeOf = (schema) => parseAvro(textOf(schema)).root
const write = (schema, value) => new AvroWriter().write(typeOf(schema), value)
const read = (schema, bytes, reader = schema) => new AvroReader().read(typeOf(schema), typeOf(reader), bytes)
const use = (method, schema, bytes) =>
  avroFormat.open(bundleOf('AVRO', schema))[method](Uint8Array.from(bytes), { start: 0, end: bytes.length })
const problems = (reader, writer, isLenient = false) => [
  ...avroFormat.compare(bundleOf('AVRO', reader), bundleOf('AVRO', writer), isLenient),
]
const decimal = (scale) => ({ type: 'bytes', logicalType: 'decimal', precision: 30, scale })

describe('Avro', () => {
  it('reads and writes the bytes of another implementation', () => {
    const all = record('All', {
      ...Object.fromEntries(
        ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'].map((one) => [one, one]),
      ),
      list: { type: 'array', items: ['null', order] },
      map: { type: 'map', values: { type: 'fixed', name: 'Two', size: 2 } },
      suit: { type: 'enum', name: 'Suit', symbols: ['A', 'B'] },
    })
    const other = avsc.Type.forSchema(all)
    for (let round = 0; round < 50; round++) {
      const bytes = other.toBuffer(other.random())
      const value: any = read(all, bytes)
      const { bytes: _bytes, map: _map, list: _list, ...scalars } = other.fromBuffer(bytes)
      expect(value).to.include(scalars)
      expect(Buffer.from(write(all, value))).to.deep.equal(bytes)
      use('check', all, bytes)
      expect(() => use('check', all, bytes.subarray(0, -1))).to.throw('suit: the value ends too early')
    }
  })

  it('keeps every digit of a long', () => {
    for (const value of [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n, 2 ** 53 - 1, 1 - 2 ** 53, 2 ** 52, -1])
      expect(read('"long"', write('"long"', value))).to.equal(value)
    expect([...write('"long"', -(2n ** 63n))]).to.deep.equal([...Array(9).fill(255), 1])
    const text = '{"type":"record","name":"A","fields":[{"name":"n","type":"long","default":9223372036854775807}]}'
    expect(avroFormat.parse(bundleOf('AVRO', text)).text).to.equal(text)
    expect(use('json', text, write(text, {}))).to.equal('{"n":"9223372036854775807"}')
  })

  it("resolves the writer's value to the reader's schema", () => {
    const writer = record('A', { gone: 'string', n: 'int', old: 'string' })
    const reader = record('A', {
      n: ['null', 'double'],
      name: { type: 'string', aliases: ['old'], default: '' },
      more: { type: { type: 'array', items: 'int' }, default: [1] },
    })
    expect(read(writer, write(writer, { gone: 'x', n: 3, old: 'a' }), reader)).to.deep.equal({
      n: 3,
      name: 'a',
      more: [1],
    })
  })

  it('writes the branch of a union that keeps the whole value', () => {
    const union = [record('Short', { a: 'int' }), record('Long', { a: 'int', b: 'int' }), 'float', 'double']
    for (const value of [{ a: 1, b: 2 }, { a: 1 }, 0.1]) expect(read(union, write(union, value))).to.deep.equal(value)
    expect(() => write(union, { a: 1, b: 'x' })).to.throw('b: it is "x"; expected int')
  })

  it('names the branch of records and symbols that look alike, and never guesses it', () => {
    const suit = (name) => ({ type: 'enum', name, symbols: ['A', name] })
    const events = ['shop.Paid', 'shop.Refunded'].map((name) => record(name, { order: 'long' }))
    const union = [...events, record('Note', { order: 'string' }), suit('X'), suit('Y')]
    for (const [bytes, value] of [
      [[0, 14], { $type: 'shop.Paid', order: 7 }],
      [[2, 14], { $type: 'shop.Refunded', order: 7 }],
      [[4, 0], { order: '' }],
      [[8, 0], { $type: 'Y', $value: 'A' }],
      [[8, 2], 'Y'],
    ]) {
      expect(read(union, Uint8Array.from(bytes))).to.eql(value)
      expect(use('json', union, bytes)).to.equal(JSON.stringify(value))
      expect([...write(union, value)]).to.eql(bytes)
    }
    expect([...write(union, { $type: 'Refunded', order: 7 })]).to.eql([2, 14])
    expect(() => write(union, { order: 7 })).to.throw('it fits shop.Paid and shop.Refunded; name its branch')
    expect(() => write(union, 'A')).to.throw('it fits X and Y')
    expect(() => write(union, { $type: 'Lost', order: 7 })).to.throw('$type: it is "Lost"; expected shop.Paid or')
    expect([...write(record('A', { what: { type: events, default: { order: 7 } } }), {})]).to.eql([0, 14])
  })

  it('keeps plain values in the branches of other unions', () => {
    const schema = record('A', { n: ['int', 'long', 'double'] })
    const value: any = read(schema, Uint8Array.of(2, 10))
    expect(value).to.eql({ n: 5 })
    expect([...write(schema, value)]).to.eql([2, 10])
    expect([...write(schema, Object.assign(value, { n: 6 }))]).to.eql([0, 12])
  })

  it('refuses a value that its type would change', () => {
    expect(() => write('"float"', 1e300)).to.throw('expected float')
    expect(() => write('"string"', '\ud800')).to.throw('half of a surrogate pair')
    expect(() => write('"long"', 2 ** 60)).to.throw('must be a bigint')
  })

  it('reads no time or amount in another unit, and only the lenient policy calls that compatible', () => {
    const of = (logicalType, type = 'long') => ({ type, logicalType })
    const millis = of('timestamp-millis')
    for (const [writer, reader] of [
      [millis, of('timestamp-micros')],
      [millis, ['null', of('timestamp-nanos')]],
      [of('date', 'int'), millis],
      [decimal(2), '"string"'],
      ['"string"', decimal(2)],
    ]) {
      expect(problems(reader, writer).join()).to.include("can't be read as")
      expect(problems(reader, writer, true)).to.eql([])
      expect(() => read(writer, Uint8Array.of(0), reader)).to.throw("which can't be read as")
    }
    expect([...problems(millis, '"long"'), ...problems('"long"', millis)]).to.eql([])
  })

  it("takes comments, and a default that doesn't fit, as Confluent's registry does", () => {
    const flawed = orderWith({ note: { type: 'string', default: null, doc: 'http://a /* b */' } })
    const commented = `// an order\r${JSON.stringify(flawed, null, 1).replace(',', ', /* "a\n */')} // end`
    avroFormat.checkNew(bundleOf('AVRO', commented))
    expect(avroFormat.parse(bundleOf('AVRO', commented))).to.eql(avroFormat.parse(bundleOf('AVRO', flawed)))
    avroFormat.checkNew(bundleOf('AVRO', { type: 'enum', name: 'E', symbols: ['A'], default: null }))
    expect(problems(flawed, flawed)).to.eql([])
    expect(problems(flawed, order)).to.eql([])
  })

  it('shows a whole value of bytes, which has no length', () => {
    expect([use('json', '"bytes"', [2, 120]), use('json', decimal(2), [2, 120])]).to.eql(['"Ang="', '6.32'])
  })

  it('gives decimals and floats as the numbers that were meant, and any key as a property', () => {
    const schema = record('A', { price: decimal(2), rate: 'float', map: { type: 'map', values: 'bytes' } })
    const value = {
      price: Uint8Array.of(0xcf, 0xc7),
      rate: 0.1,
      map: Object.fromEntries([['__proto__', Uint8Array.of(1)]]),
    }
    expect(use('json', schema, write(schema, value))).to.equal(
      '{"price":-123.45,"rate":0.1,"map":{"__proto__":"AQ=="}}',
    )
  })

  it('refuses a tiny value that claims billions of parts, or nests without end', () => {
    for (const method of ['check', 'json']) {
      expect(() => use(method, { type: 'array', items: 'null' }, write('"long"', 2 ** 40))).to.throw('too many parts')
      expect(() => use(method, record('L', { next: ['null', 'L'] }), Array(999).fill(2))).to.throw('200 levels')
    }
  })

  it('takes spelling for the same schema, and docs and defaults for another', () => {
    const identityOf = (schema) => avroFormat.parse(bundleOf('AVRO', schema)).identity
    const respelt = { namespace: 'shop', ...record('Order', { id: { type: 'string' }, total: 'double' }) }
    expect(identityOf(JSON.stringify(respelt, null, 2))).to.equal(identityOf(order))
    expect(
      new Set([order, { ...order, doc: 'a' }, orderWith({ total: { type: 'double', default: 0 } })].map(identityOf))
        .size,
    ).to.equal(3)
    expect(avroFormat.parse(bundleOf('AVRO', { type: 'string' })).text).to.equal('"string"')
  })

  it('says what is wrong with a schema, and where', () => {
    for (const [schema, message] of [
      [orderWith({ at: 'Address' }), 'at: the type "Address" is unknown'],
      ['{\n"type": "int" /* open', 'in line 2'],
      [orderWith({ 'a-b': 'int' }), '"a-b" isn\'t a valid name'],
      [record('L', { next: 'L' }), 'L contains itself'],
      [['int', 'int'], '"int" occurs twice'],
      ['['.repeat(9999) + ']'.repeat(9999), 'more than 200 levels'],
    ])
      expect(() => avroFormat.checkNew(bundleOf('AVRO', schema))).to.throw(message)
  })

  it('names the path and the reason of each incompatibility', () => {
    const lines = (type) => ({ type: 'array', items: record('Line', { price: type }) })
    expect(
      problems(orderWith({ lines: lines(decimal(2)), note: 'string' }), orderWith({ lines: lines(decimal(3)) })),
    ).to.deep.equal([
      'Order.note: the writer lacks this field, so the reader needs a "default" for it',
      "Order.lines[].price: bytes with scale 3 can't be read as bytes with scale 2",
    ])
  })
})
