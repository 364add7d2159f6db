/**
 * JSON Schema in the registry: a schema's identity, the rules for new schemas, and the check of values.
 * Runs on: the schemas worker. Touches: nothing.
 */
import type { OutputUnit } from '@cfworker/json-schema'
import { isForeignPattern, isPattern } from '#core/wire/schemas/json-patterns.js'
import { isObject, jsonTokens, parseSchemaJson, sortedJson } from '#core/wire/schemas/schema-json.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'
import type { Format, ValuePlace } from '../format.js'
import { JsonComparison } from './json-compatibility.js'
import { JsonDocument, mapKeywords, type Node } from './json-document.js'
import { jsonTypes } from './json-cases.js'

type Rule = readonly [keywords: readonly string[], expected: string, holds: (value: unknown, draft: string) => boolean]

const counts = ['Length', 'Items', 'Properties', 'Contains'].flatMap((what) => [`min${what}`, `max${what}`])

const rules: readonly Rule[] = [
  [['type'], jsonTypes.join(', '), (value) => [value].flat().every((one) => jsonTypes.some((type) => type === one))],
  [['required'], 'a list of names', (value) => Array.isArray(value) && value.every((one) => typeof one === 'string')],
  [['enum', 'allOf', 'anyOf', 'oneOf', 'prefixItems'], 'a list', Array.isArray],
  [[...mapKeywords, 'dependentRequired'], 'an object', isObject],
  [['minimum', 'maximum', 'multipleOf', ...counts], 'a number', (value) => typeof value === 'number'],
  [
    ['exclusiveMinimum', 'exclusiveMaximum'],
    'a number, or a boolean in draft 4',
    (value, draft) => typeof value === (draft === '4' ? 'boolean' : 'number'),
  ],
  [['$dynamicRef', '$recursiveRef'], '"$ref" in its place', () => false],
]

const patternRules = (expected: string, holds: (pattern: string) => boolean): Rule[] => [
  [['pattern'], expected, (value) => typeof value === 'string' && holds(value)],
  [['patternProperties'], `keys that are each ${expected}`, (value) => Object.keys(Object(value)).every(holds)],
]
/** A serializer checks values itself, so the registry also takes patterns that only its language can run. */
const rulesToRegister = [
  ...rules,
  ...patternRules('a regular expression', (one) => isPattern(one) || isForeignPattern(one)),
]
const rulesToCheck = [...rules, ...patternRules('a regular expression that JavaScript can run', isPattern)]

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export const jsonFormat: Format = {
  parse: ({ text }) => ({ identity: sortedJson(parseSchemaJson(text)), text: text.match(jsonTokens)!.join('') }),
  checkNew: (bundle) => void checked(new JsonDocument(bundle), rulesToRegister),
  compare: (reader, writer, isLenient) =>
    new JsonComparison(new JsonDocument(reader), new JsonDocument(writer), isLenient).problems(),
  open(bundle) {
    let document: JsonDocument | undefined
    return {
      check(bytes, place) {
        // The validator would pass over what it doesn't understand in an imported schema.
        document ??= checked(new JsonDocument(bundle), rulesToCheck)
        const errors = document.errorsOf(read(bytes, place).value)
        if (errors.length > 0) throw problemOf(errors)
      },
      json: (bytes, place) => read(bytes, place).text,
    }
  },
}

function read(bytes: Uint8Array, { start, end }: ValuePlace): { text: string; value: unknown } {
  try {
    const text = decoder.decode(bytes.subarray(start, end))
    return { text, value: JSON.parse(text) }
  } catch {
    throw new SchemaProblem("it isn't JSON in UTF-8")
  }
}

/** Each error is followed by its causes. */
function problemOf(errors: readonly OutputUnit[]): SchemaProblem {
  const isCause = ({ keywordLocation }: OutputUnit, index: number): boolean =>
    !keywordLocation.endsWith('/if') && errors[index + 1]?.keywordLocation.startsWith(keywordLocation) !== true
  const { instanceLocation, error } = errors.find(isCause) ?? errors[0]!
  const path = decodeURI(instanceLocation).split('/').slice(1).join('.')
  const reason = error
    .replace(/^Instance type/, 'the type')
    .replace(/^Instance/, 'it')
    .replace(/\.$/, '')
  return new SchemaProblem(path === '' ? reason : `${path}: ${reason}`)
}

function checked(document: JsonDocument, applied: readonly Rule[]): JsonDocument {
  const ends = new Map<Node, boolean>()
  const requireEnd = (node: Node): void => {
    if (typeof node === 'boolean' || ends.get(node) === true) return
    if (ends.has(node)) throw new SchemaProblem(`${document.paths.get(node)} refers to itself, so no check could end`)
    ends.set(node, false)
    for (const inner of document.inPlaceOf(node)) requireEnd(inner)
    ends.set(node, true)
  }
  for (const [schema, path] of document.paths) {
    for (const [keyword, value] of Object.entries<unknown>(schema)) {
      const broken = applied.find(([keywords, , holds]) => keywords.includes(keyword) && !holds(value, document.draft))
      if (broken !== undefined)
        throw new SchemaProblem(`${path}: "${keyword}" is ${shownValue(value)}; expected ${broken[1]}`)
    }
    requireEnd(schema)
  }
  return document
}
