/**
 * Protobuf's schemas and values. test/schemas compares the descriptors with buf's.
 */
import { expect } from 'chai'
import { protobufFormat } from '#workers/schemas/protobuf/protobuf-format.js'
import { bundleOf } from '../../support/schema-fixture.js'

function stored(text: string) {
  const bundle = bundleOf('PROTOBUF', `syntax = "proto${text.includes('required') ? 2 : 3}"; ${text}`)
  return { ...bundle, ...protobufFormat.parse(bundle) }
}

const message = (fields: string) => stored(`message M { ${fields} }`)
const problems = (reader, writer) => [...protobufFormat.compare(message(reader), message(writer), false)].join()

function json(fields: string, hex: string): string {
  const bytes = Buffer.from(hex.replaceAll(' ', ''), 'hex')
  return protobufFormat.open(message(fields)).json(bytes, { start: 0, end: bytes.length, headerStart: -1 })
}

describe('Protobuf', () => {
  it('accepts changes that keep the encoding', () => {
    for (const [one, other] of [
      ['int32 a = 1;', 'int64 renamed = 1; string more = 2;'],
      ['string a = 1;', 'repeated bytes a = 1;'],
      ['int32 a = 1;', 'oneof o { int32 a = 1; }'],
      ['', 'oneof o { bool a = 1; bool b = 2; }'],
      ['optional int32 a = 1; map<string, M> m = 2;', ''],
    ])
      expect(problems(one, other) + problems(other, one)).to.equal('')
  })

  it('names the field and the reason otherwise', () => {
    for (const [reader, writer, reason] of [
      ['sint32 a = 1;', 'int32 a = 1;', "M.a = 1: int32 can't be read as sint32"],
      ['int32 a = 1;', 'repeated int32 a = 1;', 'packed list'],
      ['required int32 a = 1;', '', 'requires it'],
      ['map<int32, M> a = 1;', 'map<string, M> a = 1;', "string to message M can't"],
      ['oneof o { bool a = 1; bool b = 2; }', 'bool a = 1; bool b = 2;', 'several fields'],
      ['oneof o { bool a = 1; }', 'oneof o { bool a = 1; bool b = 2; }', 'for unset'],
      ['', 'message N {}', 'M.N: the reader lacks this message'],
    ])
      expect(problems(reader, writer)).to.include(reason)
  })

  it('decodes with the names of the schema, and numbers that filters can compare', () => {
    const fields = 'int64 total_cents = 1; uint64 big = 2; E e = 3; optional bool b = 4; map<string, int32> m = 5;'
    expect(json(`${fields} enum E { NONE = 0; }`, '00 089601 10ffffffffffffffffff01 2a050a01611001 7801')).to.equal(
      '{"total_cents":150,"big":"18446744073709551615","e":"NONE","m":{"a":1}}',
    )
  })

  it('finds a nested message whether or not the writer counts the entries of maps', () => {
    for (const index of ['00', '02'])
      expect(json('map<bool, bool> m = 1; message N { bool n = 1; }', `0400${index}`)).to.equal('{"n":false}')
  })

  it('names the field of a value that does not fit', () => {
    for (const [hex, reason] of [
      ['00 1202 0801', 'm.s: its wire type is Varint'],
      ['00 0a05 61', 's: it is cut short'],
      ['00 0a01 ff', "s: the string isn't UTF-8"],
      ['0202', 'no message with the indexes 1'],
    ])
      expect(() => json('string s = 1; M m = 2;', hex)).to.throw(reason)
    expect(() => json('required bool a = 1;', '00')).to.throw('the required field a is missing')
  })

  it('takes an option that only older releases of Protobuf know', () => {
    expect(stored('option php_generic_services = true; message M {}').customOptions).to.include('php_generic')
  })

  it('says what is wrong with a schema', () => {
    for (const [text, reason] of [
      ['message M { Other o = 1; }', 'M: the type "Other" is unknown'],
      ['import "a.proto";', 'imports "a.proto"; register that file'],
      ['import "default";', 'imports itself'],
      ['message M { bool a = 0; }', 'a has the number 0'],
      ['message M {\n bool a = 1 }', 'line 2'],
      ['message M { oneof o { optional .M m = 1; } }', 'the field m is in the oneof o; remove its "optional"'],
      ['enum E { A = 1; }', 'whose number is 0'],
      ['message M {'.repeat(999) + '}'.repeat(999), 'depth'],
    ])
      expect(() => stored(text)).to.throw(reason)
  })
})
