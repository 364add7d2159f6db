/**
 * One request to the registry: its fields as Confluent's clients send them, and its answer as they expect it.
 * Runs on: main. Touches: the registry.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import { type Reference, type SchemaRow, schemaTypes, type VersionRow } from '#core/wire/schemas/registry-rows.js'
import { isObject, type JsonObject, sortedJson } from '#core/wire/schemas/schema-json.js'
import { OfferedSchema } from '../../schemas/offered-schema.js'
import { registryError, type RegistryErrorName } from '../../schemas/registry-error.js'
import { isLive, type RegistryState } from '../../schemas/registry-state.js'
import type { Action, Registry } from '../../schemas/registry.js'
import { type Selection, selected } from '../../schemas/subjects.js'
import type { Call } from '../call.js'
import { shown } from '../../validation/problem.js'
import { mayBeOldJava } from './old-java-clients.js'

type SchemaDocument = JsonObject & { readonly schema: string }

const metadataBytes = 64 * 1024

export class RegistryCall {
  readonly call: Call
  readonly registry: Registry
  readonly action: Action
  readonly body: JsonObject

  constructor(call: Call, registry: Registry, action: Action, body: JsonObject) {
    this.call = call
    this.registry = registry
    this.action = action
    this.body = body
  }

  get state(): RegistryState {
    return this.registry.log.state
  }

  /** Python's client writes True and False. */
  flag(name: string): boolean {
    const { query } = this.call
    return String(query[name] ?? (name === 'deletedOnly' && query['deleted_only'])).toLowerCase() === 'true'
  }

  get selection(): Selection {
    const { version } = this.call.params
    return {
      subject: this.action.subject,
      includesDeleted: this.flag('deleted'),
      version: version === undefined ? undefined : versionOf(version),
    }
  }

  async versions(): Promise<VersionRow[]> {
    return selected(await this.registry.log.catchUp(), this.selection)
  }

  /** Whether the request lists the version. */
  readonly lists = (row: VersionRow): boolean =>
    (this.flag('deletedOnly') ? !isLive(row) : isLive(row) || this.flag('deleted')) &&
    this.registry.shows(this.call, row.subject)

  /** Returns the listed versions of each subject that has some. */
  async subjects(): Promise<VersionRow[][]> {
    const { call } = this
    const prefix = String(call.query['subjectPrefix'] ?? '').replace(/^:[.*]:/, '')
    const found: VersionRow[][] = []
    for (const [index, subject] of (await this.registry.log.catchUp()).subjects().entries()) {
      if (index % 256 === 255) await call.services.context.router.turns.turn(call.account, 'request')
      if (subject.startsWith(prefix)) found.push(this.state.allVersions(subject).filter(this.lists))
    }
    return found.filter(({ length }) => length > 0)
  }

  page<Item>(items: readonly Item[]): Item[] {
    const [offset, limit] = [Number(this.call.query['offset'] ?? 0), Number(this.call.query['limit'] ?? -1)]
    return items.slice(offset, limit > 0 ? offset + limit : undefined)
  }

  /** A schema that the caller may not see looks like one that doesn't exist. */
  async schema(): Promise<SchemaRow> {
    const { call, registry } = this
    const key: SchemaKey = call.params['guid']?.toLowerCase() ?? Number(call.params['id'])
    const find = (state: RegistryState): SchemaRow | undefined =>
      state.schema(state.usesOf(key).find(({ subject }) => registry.shows(call, subject))?.id ?? 0)
    const schema = find(await registry.recent()) ?? find(await registry.log.catchUp())
    if (schema === undefined) throw registryError('noSchema', `Schema ${String(key).slice(0, 40)} not found.`)
    return schema
  }

  schemaDocument({ guid, type, text, descriptor = text, references, metadata }: SchemaRow): SchemaDocument {
    return {
      ...(!mayBeOldJava(this.call) && { guid }),
      schemaType: type,
      ...(references.length > 0 && { references }),
      ...(metadata !== undefined && { metadata: JSON.parse(metadata) }),
      schema: this.call.query['format'] === 'serialized' ? descriptor : text,
    }
  }

  schemaOf({ id }: VersionRow): SchemaRow {
    const schema = this.state.schema(id)
    if (schema === undefined) throw registryError('noSchema', `Schema ${id} has just been deleted.`)
    return schema
  }

  versionDocument(row: VersionRow): SchemaDocument {
    const { subject, version, id, isDeleted: deleted } = row
    return {
      subject,
      version,
      id,
      ...(!mayBeOldJava(this.call) && { deleted }),
      ...this.schemaDocument(this.schemaOf(row)),
    }
  }

  offered(): Promise<OfferedSchema> {
    const { schema, schemaType, references, metadata, id, guid, version } = this.body
    this.refuseUnsupported(['ruleSet', 'schemaTagsToAdd', 'schemaTagsToRemove'])
    if (typeof schema !== 'string' || schema.trim() === '')
      throw registryError('invalidSchema', `"schema" is ${shown(schema)}; expected the schema's text as a string.`)
    const sizeBytes = encodeUtf8(schema).length
    if (sizeBytes > schemaLimits.schemaBytes)
      throw registryError(
        'tooLarge',
        `The schema has ${sizeBytes} bytes; at most ${schemaLimits.schemaBytes} are allowed.`,
      )
    const chosenId = numberOf('id', id)
    return OfferedSchema.parse(this.registry, this.call, {
      subject: this.action.subject,
      type: choiceOf('schemaType', schemaType || 'AVRO', schemaTypes, 'invalidSchema'),
      text: schema.replace(/^\uFEFF/, ''),
      references: referencesOf(references ?? []),
      metadata: isEmpty(metadata) ? undefined : metadataOf(metadata),
      id: chosenId,
      guid:
        chosenId !== undefined && typeof guid === 'string' && /^[\da-f-]{36}$/i.test(guid)
          ? guid.toLowerCase()
          : undefined,
      version: numberOf('version', version),
    })
  }

  /** Like `refuseUnsupported`, for every field but these. Confluent's clients send more, but leave them empty. */
  refuseAllBut(names: readonly string[]): void {
    this.refuseUnsupported(Object.keys(this.body).filter((name) => !names.includes(name)))
  }

  /** Ignoring such a field would drop a rule without a word, such as one that encrypts. */
  refuseUnsupported(names: readonly string[]): void {
    const name = names.find((one) => !isEmpty(this.body[one]))
    if (name !== undefined)
      throw registryError('notPermitted', `StreamBus doesn't support ${shown(name)}. Leave it out.`)
  }
}

export function subjectOf(written: unknown): string {
  const subject = typeof written === 'string' ? written.replace(/^:\.:/, '') : ''
  if (subject.startsWith(':.'))
    throw registryError('invalidSubject', `${shown(subject)} is in a context, and StreamBus has none. Use a prefix.`)
  const { subjectCharacters } = schemaLimits
  if (subject.length <= subjectCharacters && /^(?!\.\.?$)\P{C}+$/u.test(subject)) return subject
  throw registryError(
    'invalidSubject',
    `The subject is ${shown(written)}; use 1 to ${subjectCharacters} printable characters.`,
  )
}

export function versionOf(written: unknown): number {
  if (written === 'latest') return -1
  if (/^(-1|[1-9]\d{0,9})$/.test(shown(written).replaceAll('"', ''))) return Number(written)
  throw registryError(
    'invalidVersion',
    `The version ${shown(written)} is not a valid version id. Use 1 or more, or "latest".`,
  )
}

export function choiceOf<Choice extends string>(
  name: string,
  written: unknown,
  choices: readonly Choice[],
  error: RegistryErrorName,
): Choice {
  const choice = choices.find((one) => typeof written === 'string' && one === written.toUpperCase())
  if (choice === undefined) throw registryError(error, `Invalid ${name} ${shown(written)}. Use ${choices.join(', ')}.`)
  return choice
}

/** Clients send null, 0 or -1 for none. */
function numberOf(name: string, written: unknown): number | undefined {
  if (Number.isInteger(written ?? 0) && Number(written ?? 0) < 2 ** 31)
    return Number(written) > 0 ? Number(written) : undefined
  throw registryError('invalidSchema', `"${name}" is ${shown(written)}; expected a whole number below 2^31.`)
}

function referencesOf(written: unknown): Reference[] {
  const isNamed = (one: unknown): one is JsonObject =>
    isObject(one) && typeof one['name'] === 'string' && one['name'].length <= 1000
  if (!Array.isArray(written) || written.length > schemaLimits.references || !written.every(isNamed))
    throw registryError(
      'invalidSchema',
      `"references" must list at most ${schemaLimits.references} objects with name, subject and version.`,
    )
  return written.map(({ name, subject, version }) => ({
    name: String(name),
    subject: subjectOf(subject),
    version: versionOf(version),
  }))
}

function metadataOf(written: unknown): string {
  const isShallow = (value: unknown, levels: number): boolean =>
    typeof value !== 'object' || (levels > 0 && Object.values(value ?? {}).every((one) => isShallow(one, levels - 1)))
  if (isObject(written) && isShallow(written, 4) && JSON.stringify(written).length <= metadataBytes)
    return sortedJson(written)
  throw registryError(
    'invalidSchema',
    `"metadata" must be an object of tags and properties, within ${metadataBytes} bytes.`,
  )
}

function isEmpty(value: unknown, levels = 2): boolean {
  return (
    !value || (typeof value === 'object' && levels > 0 && Object.values(value).every((one) => isEmpty(one, levels - 1)))
  )
}
