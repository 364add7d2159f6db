/**
 * JSON Schema's checks and compatibility.
 */
import { expect } from 'chai'
import { jsonFormat } from '#workers/schemas/json/json-format.js'
import { bundleOf } from '../../support/schema-fixture.js'

const [text, integer] = [{ type: 'string' }, { type: 'integer' }]
const open = (properties, more = {}) => ({ type: 'object', properties, ...more })
const closed = (properties, more = {}) => open(properties, { additionalProperties: false, ...more })
const event = (kind) => open({ kind: { const: kind } }, { required: ['kind'] })
const tree = (leaf) => closed({ leaf, children: { type: 'array', items: { $ref: '#' } } })
const problems = (reader, writer, isLenient = false) =>
  [...jsonFormat.compare(bundleOf('JSON', reader), bundleOf('JSON', writer), isLenient)].join()

function check(schema, value, imports = {}): void {
  const bytes = Buffer.from(JSON.stringify(value))
  jsonFormat.open(bundleOf('JSON', schema, imports)).check(bytes, { start: 0, end: bytes.length })
}

describe('JSON Schema', () => {
  it('accepts a wider reader, and refuses the way back with the path', () => {
    for (const [wide, narrow, reason] of [
      [{ type: 'number' }, integer, "#: number can't be read as integer"],
      [{ type: ['string', 'null'] }, text, 'allows null'],
      [{ oneOf: [{ type: 'null' }, text] }, text, 'allows null'],
      [{ enum: ['a', 'b'] }, { enum: ['a'] }, 'allows "b"'],
      [{ ...text, maxLength: 9 }, { ...text, maxLength: 8 }, '"maxLength"'],
      [{ minimum: 0 }, { exclusiveMinimum: 0 }, '"minimum"'],
      [text, { ...text, pattern: 'a' }, '"pattern"'],
      [closed({ a: text, b: text }), closed({ a: text }), '#/b: the writer allows it'],
      [open({ a: text }), open({ a: text }, { required: ['a'] }), '#/a: the reader requires it'],
      [open({}), open({ a: text }), 'compatibilityPolicy to LENIENT'],
      [tree({ type: 'number' }), tree(integer), '#/leaf: number'],
      [{ oneOf: [event('a'), event('b')] }, { oneOf: [event('a')] }, "none of the reader's alternatives"],
    ]) {
      expect(problems(wide, narrow), JSON.stringify(wide)).to.equal('')
      expect(problems(narrow, wide)).to.include(reason)
    }
  })

  it('lets an open schema gain optional properties under the lenient policy, and nothing else', () => {
    expect(problems(open({ a: text }), open({}), true)).to.equal('')
    expect(problems(open({ a: text }, { required: ['a'] }), open({}), true)).to.include('requires it')
    expect(problems(open({ a: text }), open({ a: integer }), true)).to.include("integer can't be read as string")
  })

  it('sees a change behind a reference that is spelt the same', () => {
    const [reader, writer] = [text, integer].map((id) =>
      bundleOf('JSON', open({ id: { $ref: 'id.json' } }), { 'id.json': id }),
    )
    expect([...jsonFormat.compare(reader, writer, false)]).to.deep.equal(["#/id: integer can't be read as string"])
  })

  it('names the field of a value that does not fit', () => {
    const schema = closed({ lines: { items: { $ref: 'line.json#/$defs/line' } } })
    const imports = {
      'line.json': { $defs: { line: open({ sku: { pattern: '^\\d\\-\\d$' } }, { required: ['sku'] }) } },
    }
    check(schema, { lines: [{ sku: '1-2' }] }, imports)
    expect(() => check(schema, { lines: [{ sku: 'x' }] }, imports)).to.throw(/^lines.0.sku: String does not match/)
    expect(() => check(schema, { lines: [{}] }, imports)).to.throw('lines.0: it does not have required property "sku"')
    expect(() => check(schema, { line: 1 }, imports)).to.throw('"line"')
  })

  it('takes format for an annotation, because libraries write times without a zone', () => {
    const schema = open({ at: { format: 'date-time' }, format: integer })
    check(schema, { at: '2026-01-01T10:00:00' })
    expect(() => check(schema, { format: 'a' })).to.throw('format: the type')
  })

  it('runs the patterns of Java and of plain JavaScript with their meaning', () => {
    for (const [pattern, fitting, other] of [
      ['^[\\w-.]+$', 'a-.', ','],
      ['^[+-\\d]$', '-', ','],
      ['^\\[[a-z]+]$', '[a]', 'a'],
      ['^{a{2}}\\é$', '{aa}é', '{a}é'],
      ['\\A\\p{Alnum}[\\p{Punct}]\\Q.+\\E\\z', 'a-.+', 'a-a+'],
    ]) {
      check({ pattern }, fitting)
      expect(() => check({ pattern }, other), pattern).to.throw('does not match')
      expect(() => check({ patternProperties: { [pattern]: false } }, { [fitting]: 1 }), pattern).to.throw()
    }
  })

  it("registers a pattern that only another language can run, and doesn't check values against it", () => {
    for (const pattern of ['(?i)^a$', '^a++(?>b)$', '^[a-z&&[^b]]$', '[]a]', '(?P<n>a)', '\\h\\p{InGreek}']) {
      jsonFormat.checkNew(bundleOf('JSON', { pattern }))
      expect(() => check({ pattern }, 'a'), pattern).to.throw('that JavaScript can run')
    }
  })

  it('takes id for an address only where it is one', () => {
    const sample = { ...integer, example: { id: 'x1' } }
    const same = { ...integer, $id: 'http://example.invalid/n' }
    const old = { definitions: { n: { ...integer, id: 'n.json' } } }
    for (const schema of [
      open({ a: sample, b: sample }),
      open({ a: { ...sample, $id: 'a' } }, { $id: 'urn:shop:order' }),
      open({ b: same, a: same }),
      open({ a: { id: 'a', allOf: [{ $ref: '#/definitions/n' }] } }, old),
      open({ a: { $ref: 'n.json' } }, old),
      open({ a: { ...integer, dependencies: { id: ['b'] } }, b: { dependencies: { id: ['b'] } } }),
    ]) {
      check(schema, { a: 1 })
      expect(() => check(schema, { a: 'x' })).to.throw('a: the type')
    }
  })

  it('names the line of a comment', () => {
    expect(() => jsonFormat.parse(bundleOf('JSON', '{\n// a\n}'))).to.throw('line 2 has a comment; remove it')
  })

  it('refuses schemas that could not be applied', () => {
    for (const [schema, message] of [
      [{ allOf: [{ $ref: '#' }] }, 'refers to itself'],
      [{ $ref: 'https://example.invalid/a.json' }, 'list it under "references"'],
      [open({ a: { type: 'text' } }), '#/properties/a: "type" is "text"'],
      [open({ a: 'string' }), '#/properties/a is "string"'],
      [{ pattern: '(' }, 'regular expression'],
      [{ $dynamicRef: '#a' }, '"$ref" in its place'],
    ])
      expect(() => jsonFormat.checkNew(bundleOf('JSON', schema))).to.throw(message)
  })
})
