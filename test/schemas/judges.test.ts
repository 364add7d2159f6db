/**
 * The formats against judges that others wrote: Apache Avro's cases, buf, and a validator of JSON Schema.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { fromBinary, toBinary, toJson } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { Validator } from '@cfworker/json-schema'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { builtInFile } from '#workers/schemas/protobuf/built-in-files.js'
import { protobufFormat } from '#workers/schemas/protobuf/protobuf-format.js'
import { tasks } from '#workers/schemas/tasks.js'
import { bundleOf } from '../support/schema-fixture.js'
import { python, pythonPackages } from './python.js'

const base64Of = (file) => Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64')
const compare = (type, reader, writer) =>
  tasks.compare({ reader: bundleOf(type, reader), writer: bundleOf(type, writer), isLenient: false })

/** Custom options are left out of JSON, which can leave empty options behind. */
function plainOf(descriptor: string): object {
  const json: any = toJson(
    FileDescriptorProtoSchema,
    fromBinary(FileDescriptorProtoSchema, Buffer.from(descriptor, 'base64')),
  )
  return JSON.parse(
    JSON.stringify({ ...json, name: '' }, (_key, value) => (JSON.stringify(value) === '{}' ? undefined : value)),
  )
}

/** Returns how many files of the folder it has compared. */
function compareWithBuf(folder: string, ...paths: string[]): number {
  const args = [
    'build',
    '--exclude-source-info',
    '--as-file-descriptor-set',
    '-o',
    '-',
    ...paths.flatMap((path) => ['--path', path]),
  ]
  const set = fromBinary(
    FileDescriptorSetSchema,
    execFileSync(`${process.cwd()}/node_modules/.bin/buf`, args, { cwd: folder }),
  )
  const imports = []
  for (const file of set.file.filter(({ name }) => !name.startsWith('google/protobuf/'))) {
    const parse = (text: string) => protobufFormat.parse({ type: 'PROTOBUF', text, imports })
    const [ours, theirs] = [parse(readFileSync(`${folder}/${file.name}`, 'utf8')), parse(base64Of(file))]
    expect(plainOf(ours.descriptor), file.name).to.deep.equal(plainOf(base64Of(file)))
    expect(theirs.identity, file.name).to.equal(ours.identity)
    expect(plainOf(parse(theirs.text).descriptor), `${file.name}, printed`).to.deep.equal(plainOf(base64Of(file)))
    imports.push({ ...ours, name: file.name })
  }
  return imports.length
}

describe('schemas, as others judge them', () => {
  it("agrees with Apache Avro's verdicts", async () => {
    const cases = JSON.parse(await python('avro_verdicts'))
    expect(cases).to.have.length(131)
    expect(
      cases.filter(([reader, writer, verdict]) => (compare('AVRO', reader, writer).length === 0) !== verdict),
    ).to.deep.equal([])
  })

  it("makes buf's descriptors of our files, and prints them back", () => {
    expect(compareWithBuf('test/vectors/schemas-v1') + compareWithBuf('sdk/proto')).to.be.at.least(4)
  })

  it("does so for Google's common files", async () => {
    expect(
      compareWithBuf(await pythonPackages(), 'google/api', 'google/rpc', 'google/type', 'google/logging'),
    ).to.be.above(50)
  })

  it('has the files that serializers import without a reference', async () => {
    const files = Object.entries<string>(JSON.parse(await python('built_in_files')))
    const textOf = (base64) => protobufFormat.parse(bundleOf('PROTOBUF', base64)).text.replace(/^option .*\n/gm, '')
    expect(files).to.have.length(20)
    for (const [path, descriptor] of files) expect(textOf(base64Of(builtInFile(path)))).to.equal(textOf(descriptor))
  })

  it('never calls a JSON schema compatible if it refuses a value of the other', async () => {
    const scalars = [null, true, 0, 1, 1.5, 2, 4, '', 'a', 'ab']
    const values = [
      ...scalars,
      [],
      {},
      [1, 1],
      [1, 'a'],
      { a: 1, b: 'a' },
      { a: { a: 1 } },
      ...scalars.flatMap((one) => [[one], { a: one }, { b: one }, { ab: one }, { c: one }]),
    ]
    const schemaOf = (depth: number) => {
      const small = fc.constantFrom(1, 2)
      const keywords: any = {
        type: fc.constantFrom('string', 'integer', 'number', 'object', 'array', ['string', 'null']),
        enum: fc.subarray(scalars),
        required: fc.subarray(['a', 'b']),
        pattern: fc.constantFrom('a', 'b'),
        uniqueItems: fc.boolean(),
        ...Object.fromEntries(
          'minimum exclusiveMinimum maximum multipleOf maxLength minItems maxProperties'
            .split(' ')
            .map((one) => [one, small]),
        ),
      }
      if (depth > 0) {
        const inner = fc.oneof({ weight: 5, arbitrary: schemaOf(depth - 1) }, fc.boolean())
        const list = fc.array(inner, { minLength: 1, maxLength: 2 })
        const named = fc.dictionary(
          fc.constantFrom('a', 'b'),
          fc.oneof({ weight: 5, arbitrary: inner }, fc.constant({ $ref: '#' })),
        )
        Object.assign(keywords, {
          anyOf: list,
          oneOf: list,
          allOf: list,
          items: fc.oneof(inner, list),
          properties: named,
          patternProperties: named,
        })
        for (const one of ['not', 'additionalProperties', 'additionalItems']) keywords[one] = inner
      }
      const entries = Object.entries<any>(keywords).map(([name, value]) => fc.tuple(fc.constant(name), value))
      return fc.array(fc.oneof(...entries), { maxLength: 3 }).map(Object.fromEntries)
    }
    let compatibleCount = 0
    const property = fc.property(schemaOf(2), schemaOf(2), schemaOf(2), (shared, one, other) => {
      const [reader, writer] = [one, other].map((own) => JSON.stringify({ ...shared, ...own }))
      if (compare('JSON', reader, writer).length > 0) return
      compatibleCount++
      const [reads, writes] = [reader, writer].map((text) => new Validator(JSON.parse(text), '7'))
      expect(values.filter((value) => writes.validate(value).valid && !reads.validate(value).valid)).to.deep.equal([])
    })
    await fc.assert(property, { numRuns: 40_000, seed: 1 })
    expect(compatibleCount).to.be.above(5000)
  })
})
