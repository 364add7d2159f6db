/**
 * Writes the codecs in native-free-core/wire/kafka from Apache Kafka's definitions: records in message/, requests in
 * api/.
 * Usage: node tools/kafka/generate-codecs.mjs [--check]   (--check only compares; exit code 1 when they differ)
 *
 * For each message: an interface, `defaultX()`, `readX(reader, version)` and `writeX(writer, version, message)`. One
 * function serves all versions of a message. To add fields of our own to a record, add them to its definition, with
 * tags from 100 on: Kafka's readers skip those.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url))

const outputs = [
  { folder: 'message', file: 'group-records', about: 'the records in which Apache Kafka keeps consumer groups' },
  { folder: 'api', file: 'messages', about: "the requests and responses of Apache Kafka's protocol" },
]

const scalars = {
  bool: 'boolean',
  int8: 'number',
  int16: 'number',
  uint16: 'number',
  int32: 'number',
  uint32: 'number',
  int64: 'number',
  hash64: 'bigint',
  float64: 'number',
  uuid: 'string',
}
/** These have a length, and a length for null. */
const blobs = { string: 'string', bytes: 'Uint8Array', records: 'Uint8Array' }

// ---- versions

/** "3+", "0-4" or "2" as { low, high }; undefined for "none". */
function rangeOf(text) {
  if (text === undefined || text === 'none') return undefined
  if (text.endsWith('+')) return { low: Number(text.slice(0, -1)), high: Infinity }
  const [low, high = low] = text.split('-').map(Number)
  return { low, high }
}

/** The code that tests whether version `v` is in `inner`, when it is known to be in `outer`. */
function isIn(inner, outer) {
  if (inner === undefined) return 'false'
  const tests = []
  if (inner.low > outer.low) tests.push(`v >= ${inner.low}`)
  if (inner.high < outer.high) tests.push(`v <= ${inner.high}`)
  return tests.join(' && ') || 'true'
}

const overlap = (one, other) => ({ low: Math.max(one.low, other.low), high: Math.min(one.high, other.high) })

function allOf(...tests) {
  if (tests.includes('false')) return 'false'
  return tests.filter((test) => test !== 'true').join(' && ') || 'true'
}

function when(test, statement) {
  if (test === 'false') return ''
  return test === 'true' ? statement : `if (${test}) { ${statement} }`
}

function either(test, yes, no) {
  if (test === 'false') return no
  return test === 'true' ? yes : `(${test} ? ${yes} : ${no})`
}

// ---- one message

const lowerFirst = (name) => name[0].toLowerCase() + name.slice(1)

function load(path) {
  const text = readFileSync(path, 'utf8').replace(/^\s*\/\/.*$/gm, '')
  // A hash needs all of its 64 bits; the other 64-bit fields are counts, offsets, times and ids.
  return JSON.parse(text.replace(/("MetadataHash"[^}]*?)"int64"/, '$1"hash64"'))
}

class MessageCodec {
  constructor(definition) {
    this.definition = definition
    this.valid = rangeOf(definition.validVersions)
    this.flexible = rangeOf(definition.flexibleVersions)
    this.structs = new Map((definition.commonStructs ?? []).map(({ name, fields }) => [name, fields]))
    this.findStructs(definition.fields)
    for (const { fields } of definition.commonStructs ?? []) this.findStructs(fields)
    this.done = new Set()
    this.lines = []
    /** Code of isDefaultX by X: only a few are needed. */
    this.defaultTests = new Map()
  }

  findStructs(fields) {
    for (const { type, fields: inner } of fields) {
      if (inner === undefined) continue
      this.structs.set(type.replace('[]', ''), inner)
      this.findStructs(inner)
    }
  }

  generate() {
    const { name, fields } = this.definition
    this.struct(name, fields)
    this.addDefaultTests()
    return this.lines
  }

  /** The TypeScript name of a struct: names of structs are unique within a message only. */
  nameOf(struct) {
    const { name } = this.definition
    return struct.startsWith(name) ? struct : `${name}${struct}`
  }

  field(json) {
    const isArray = json.type.startsWith('[]')
    const item = json.type.replace('[]', '')
    return {
      item,
      isArray,
      isStruct: this.structs.has(item),
      at: `m.${lowerFirst(json.name)}`,
      name: lowerFirst(json.name),
      about: json.about,
      tag: json.tag,
      versions: rangeOf(json.versions),
      tagged: rangeOf(json.taggedVersions),
      nullable: rangeOf(json.nullableVersions),
      flexible: json.flexibleVersions === undefined ? this.flexible : rangeOf(json.flexibleVersions),
      default: json.default,
    }
  }

  struct(struct, jsonFields) {
    if (this.done.has(struct)) return
    this.done.add(struct)
    const fields = jsonFields.map((json) => this.field(json))
    for (const { isStruct, item } of fields) if (isStruct) this.struct(item, this.structs.get(item))
    const type = this.nameOf(struct)
    const plain = fields.filter(({ versions }) => versions !== undefined)
    const tagged = fields.filter((field) => field.tagged !== undefined).sort((a, b) => a.tag - b.tag)
    const hasTags = isIn(this.flexible, this.valid)
    const isDefault = fields.map((field) => this.isDefault(field)).join(' && ') || 'true'
    this.defaultTests.set(`isDefault${type}`, `(m: ${type}): boolean {\n  return ${isDefault}\n}`)
    const reads = [
      ...this.body(plain.map((field) => when(this.isPlain(field), this.read(field, field.versions, false)))),
      ...this.body([when(hasTags, this.readTags(tagged))]),
    ]
    const writes = [
      ...this.body(plain.map((field) => when(this.isPlain(field), this.write(field, field.versions, false)))),
      ...this.body([when(hasTags, this.writeTags(tagged))]),
    ]
    // Only structures with versions need to know theirs.
    const version = (lines) => (lines.some((line) => /\bv\b/.test(line)) ? 'v' : '_v')
    this.lines.push(
      '',
      `export interface ${type} {`,
      ...fields.flatMap((field) => [
        ...(field.about === undefined ? [] : [`  /** ${field.about} */`]),
        `  ${field.name}: ${this.typeOf(field)}`,
      ]),
      '}',
      '',
      `export function default${type}(): ${type} {`,
      `  return { ${fields.map((field) => `${field.name}: ${this.defaultOf(field)}`).join(', ')} }`,
      '}',
      '',
      `export function read${type}(r: KafkaReader, ${version(reads)}: number): ${type} {`,
      `  const m = default${type}()`,
      ...reads,
      '  return m',
      '}',
      '',
      `export function write${type}(w: KafkaWriter, ${version(writes)}: number, m: ${type}): void {`,
      ...writes,
      '}',
    )
  }

  body(statements) {
    return statements.filter((statement) => statement !== '').map((statement) => `  ${statement}`)
  }

  /** Whether the field stands among the others in version `v`, and not among the tags. */
  isPlain({ versions, tagged }) {
    const isThere = isIn(versions, this.valid)
    if (tagged === undefined) return isThere
    return tagged.low <= versions.low ? 'false' : allOf(isThere, `v < ${tagged.low}`)
  }

  // ---- types and defaults

  typeOf({ item, isArray, nullable }) {
    const type = `${scalars[item] ?? blobs[item] ?? this.nameOf(item)}${isArray ? '[]' : ''}`
    return nullable === undefined ? type : `${type} | null`
  }

  defaultOf({ item, isArray, isStruct, default: value }) {
    // The text "null". A null without quotes says that no default is given.
    if (value === 'null' || (value === null && !(item in blobs))) return 'null'
    if (isArray) return '[]'
    if (isStruct) return `default${this.nameOf(item)}()`
    if (item === 'string') return `'${value ?? ''}'`
    if (item in blobs) return 'noBytes'
    if (item === 'bool') return String(value ?? false)
    if (item === 'uuid') return 'zeroUuid'
    return item === 'hash64' ? '0n' : String(Number(value ?? 0))
  }

  isDefault(field) {
    const { at, item, isArray, isStruct, nullable } = field
    const value = this.defaultOf(field)
    if (value === 'null' || (!isArray && !isStruct)) return `${at} === ${value}`
    if (isArray) return `${at}${nullable === undefined ? '' : '?'}.length === 0`
    return `${nullable === undefined ? '' : `${at} !== null && `}isDefault${this.nameOf(item)}(${at})`
  }

  /** Adds the tests that the code calls, and those that these call. */
  addDefaultTests() {
    const called = (code) => Array.from(this.defaultTests.keys()).filter((name) => code.includes(`${name}(`))
    const waiting = called(this.lines.join('\n'))
    for (const name of waiting) {
      const code = this.defaultTests.get(name)
      if (code === undefined) continue
      this.defaultTests.delete(name)
      this.lines.push('', `function ${name}${code}`)
      waiting.push(...called(code))
    }
  }

  // ---- reading

  /** The code for versions in `range`. */
  read(field, range, isTag) {
    const outer = overlap(range, this.valid)
    const flexible = isIn(field.flexible, outer)
    const nullable = isIn(field.nullable, outer)
    if (!field.isArray) return `${field.at} = ${this.readItem(field, flexible, nullable, isTag)}`
    const item = `(${flexible}, () => ${this.readItem(field, flexible, 'false', false)})`
    return `${field.at} = ${either(nullable, `r.nullableArray${item}`, `r.array${item}`)}`
  }

  readItem({ item, isStruct }, flexible, nullable, isTag) {
    if (isStruct) {
      const read = `read${this.nameOf(item)}(r, v)`
      // Before a struct that may be null stands an i8 (-1: null, 1), but before a tagged one a varint (0: null, 1).
      return either(nullable, `(r.${isTag ? 'uvarint() === 0' : 'int8() < 0'} ? null : ${read})`, read)
    }
    if (item in scalars) return `r.${item}()`
    return item === 'string'
      ? either(nullable, `r.nullableString(${flexible})`, `r.string(${flexible})`)
      : either(nullable, `r.nullableBytes(${flexible})`, `r.bytes(${flexible})`)
  }

  readTags(tagged) {
    if (tagged.length === 0) return 'r.skipTags()'
    const cases = tagged.map((field) => `    if (tag === ${field.tag}) ${this.read(field, field.tagged, true)}`)
    return `r.tags((tag) => {\n${cases.join('\n')}\n  })`
  }

  // ---- writing

  write(field, range, isTag) {
    const outer = overlap(range, this.valid)
    const flexible = isIn(field.flexible, outer)
    const nullable = isIn(field.nullable, outer)
    if (!field.isArray) return this.writeItem(field, field.at, flexible, nullable, isTag)
    return `w.array(${field.at}, ${flexible}, (item) => ${this.writeItem(field, 'item', flexible, 'false', false)})`
  }

  writeItem({ item, isStruct }, value, flexible, nullable, isTag) {
    if (item in scalars) return `w.${item}(${value})`
    if (!isStruct) return `w.${item === 'string' ? 'string' : 'bytes'}(${value}, ${flexible})`
    const write = `write${this.nameOf(item)}(w, v, ${value})`
    if (nullable === 'false') return write
    return `if (${value} === null) w.int8(${isTag ? 0 : -1}); else { ${when(nullable, 'w.int8(1)')}; ${write} }`
  }

  /** Only what differs from its default is written. */
  writeTags(tagged) {
    if (tagged.length === 0) return 'w.uvarint(0)'
    const tags = tagged.map((field) => {
      const test = allOf(isIn(field.tagged, this.valid), `!(${this.isDefault(field)})`)
      return `    if (${test}) w.tag(${field.tag}, () => { ${this.write(field, field.tagged, true)} })`
    })
    return `w.tags(() => {\n${tags.join('\n')}\n  })`
  }
}

// ---- all of them

/** What a broker needs to serve a request: see KafkaMessage. */
function rowOf({ name: request, apiKey, validVersions, flexibleVersions, latestVersionUnstable }) {
  const name = request.replace(/Request$/, '')
  const { low, high } = rangeOf(validVersions)
  return [
    '',
    `export const ${lowerFirst(name)}Message = {`,
    `  key: ${apiKey}, name: '${name}', low: ${low}, high: ${latestVersionUnstable ? high - 1 : high},`,
    `  flexibleFrom: ${rangeOf(flexibleVersions)?.low ?? Infinity},`,
    `  read: read${name}Request, write: write${name}Response,`,
    '}',
  ]
}

/** What the file should hold. */
function generate({ folder, about }) {
  const names = readdirSync(pathOf(folder)).sort()
  const definitions = names.map((name) => load(pathOf(`${folder}/${name}`)))
  return [
    '/**',
    ` * Codecs of ${about}. Generated by`,
    " * tools/kafka/generate-codecs.mjs from Kafka's message definitions (Apache-2.0, see NOTICE): do not edit.",
    ' * Runs on: every thread. Touches: the reader or writer it is given.',
    ' */',
    "import { type KafkaReader, type KafkaWriter, noBytes, zeroUuid } from './kafka-wire.js'",
    ...definitions.flatMap((definition) => new MessageCodec(definition).generate()),
    ...definitions.filter(({ type }) => type === 'request').flatMap(rowOf),
    '',
  ].join('\n')
}

for (const output of outputs) {
  const target = pathOf(`../../native-free-core/wire/kafka/${output.file}.generated.ts`)
  if (!process.argv.includes('--check')) writeFileSync(target, generate(output))
  else if (readFileSync(target, 'utf8') !== generate(output)) {
    console.error(`${target} differs from its definitions; run: node tools/kafka/generate-codecs.mjs`)
    process.exit(1)
  }
}
