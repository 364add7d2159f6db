/**
 * `schema list | get | add | check | diff | level | types | delete`.
 * Runs on: main. Touches: the registry, the schema's file, stdout.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visible, visibleInLine } from '#core/base/text/safe-text.js'
import type { Reference, Settings } from '#core/wire/schemas/registry-rows.js'
import { indentedJson } from '#core/wire/schemas/schema-json.js'
import { configText } from '#src/broker/config/config-text.js'
import { startProgress } from '#src/terminal/progress.js'
import { type RegisteredVersion, type RegistryHttp, statusOf, subjectPath } from '#src/tools/registry/registry-http.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { notice, printJson, printOutcome, printTable } from '../output.js'
import { avroTypes, jsonSchemaTypes } from '../schemas/declarations.js'
import { ownRegistry } from '../schemas/own-registry.js'
import { readBytes } from '../target.js'
import { nearestOf } from '#core/base/errors/nearest.js'

interface FileOptions {
  readonly type?: string
  readonly reference?: readonly Reference[]
}

const versionPath = (subject: string, version: string | number = 'latest'): string =>
  `${subjectPath(subject)}/versions/${encodeURIComponent(version)}`
const configPath = (subject: string): string => `/config/${encodeURIComponent(subject)}`

/** Schemas come from other people, and may hold control characters. */
function show(invocation: Invocation, text: string, facts: Readonly<Record<string, unknown>>): void {
  printOutcome(invocation, process.stdout.isTTY ? visible(text) : text, facts)
}

function read(registry: RegistryHttp, subject: string, version?: string | number): Promise<RegisteredVersion> {
  return registry.send('GET', versionPath(subject, version))
}

export async function list(invocation: Invocation): Promise<void> {
  const registry = await ownRegistry(invocation)
  const subjects = await registry.send<string[]>('GET', '/subjects')
  const bar = await startProgress({ title: 'Reading', total: subjects.length, unit: 'subjects' })
  const rows: Omit<RegisteredVersion, 'schema'>[] = []
  try {
    for (const subject of subjects) {
      const one = await registry.find<RegisteredVersion>(versionPath(subject))
      if (one !== undefined)
        bar.update(rows.push({ subject, schemaType: one.schemaType!, version: one.version, id: one.id }))
    }
  } finally {
    bar.end()
  }
  if (invocation.isJson) return printJson(rows)
  if (rows.length === 0)
    return notice(invocation, `No schemas yet. Register one: ${invocation.typed} schema add SUBJECT FILE`)
  printTable(
    ['SUBJECT', 'TYPE', 'VERSION', 'ID'],
    rows.map((row) => [row.subject, row.schemaType!, row.version, row.id]),
  )
}

export async function get(invocation: Invocation, subject: string, version?: string): Promise<void> {
  const found = await read(await ownRegistry(invocation), subject, version)
  const text =
    found.schemaType === 'PROTOBUF' ? found.schema.replaceAll('\r\n', '\n').trimEnd() : indentedJson(found.schema)
  show(invocation, text, { ...found })
}

function offerOf(file: string, { type, reference: references }: FileOptions): object {
  const schema = configText(readBytes('the schema', file), file).replace(/\r\n?/g, '\n')
  // Avro schemas are often saved as .json too.
  const isAvro =
    /\.av(sc|ro)$/i.test(file) || (/"type"\s*:\s*"(record|enum|fixed)"/.test(schema) && !schema.includes('"$schema"'))
  const schemaType =
    type ?? (/\.proto$/i.test(file) ? 'protobuf' : isAvro ? 'avro' : /\.json$/i.test(file) ? 'json' : undefined)
  if (schemaType !== undefined) return { schema, schemaType, references }
  throw new StreamBusError('USAGE', `the name ${file} doesn't show the schema's format`, {
    remedy: 'Add --type avro, --type protobuf or --type json.',
  })
}

export async function add(invocation: Invocation, subject: string, file: string, options: FileOptions): Promise<void> {
  const offer = offerOf(file, options)
  const { version, id } = await (await ownRegistry(invocation)).send<RegisteredVersion>(
    'POST',
    `${subjectPath(subject)}/versions`,
    offer,
  )
  show(invocation, `${file} is version ${version} of ${subject}, with id ${id}.`, { subject, version, id })
}

export async function check(
  invocation: Invocation,
  subject: string,
  file: string,
  options: FileOptions,
): Promise<void> {
  const offer = offerOf(file, options)
  const registry = await ownRegistry(invocation)
  const { messages } = await registry.send<{ messages: string[] }>(
    'POST',
    `/compatibility${subjectPath(subject)}/versions`,
    offer,
  )
  const { compatibilityLevel } = await registry.send<Settings>('GET', `${configPath(subject)}?defaultToGlobal=true`)
  const subjects = await registry.send<string[]>('GET', '/subjects')
  const isNew = !subjects.includes(subject)
  const nearest = subjects.find((one) => one === `${subject}-value`) ?? nearestOf(subject, subjects)
  const guess = nearest === undefined ? '' : ` Did you mean ${nearest}?`
  const isCompatible = messages.length === 0
  const verdict = isNew
    ? `${file} is valid. There is no subject ${subject} yet, so nothing was compared.${guess}`
    : `${file} is ${isCompatible ? '' : 'not '}compatible with ${subject} (${compatibilityLevel}).`
  if (!isCompatible) invocation.environment.end(ExitCode.failed)
  show(invocation, [verdict, ...messages.map((one) => `  ${visibleInLine(one)}`)].join('\n'), {
    subject,
    isCompatible,
    isNew,
    compatibilityLevel,
    messages,
  })
}

export async function diff(invocation: Invocation, subject: string, version?: string): Promise<void> {
  const registry = await ownRegistry(invocation)
  const found = await registry.send<{ from: number; version: number; lines: string[] }>(
    'GET',
    `${versionPath(subject, version)}/difference`,
  )
  show(invocation, [`--- version ${found.from}`, `+++ version ${found.version}`, ...found.lines].join('\n'), found)
}

export async function types(invocation: Invocation, subject: string, version?: string): Promise<void> {
  const registry = await ownRegistry(invocation)
  const found = await read(registry, subject, version)
  if (found.schemaType === 'PROTOBUF')
    throw new StreamBusError('USAGE', `${subject} is Protobuf`, {
      remedy: 'Save it with `schema get`, and run protoc-gen-es on the file.',
    })
  const imports = new Map<string, string>()
  const collect = async ({ references = [] }: RegisteredVersion): Promise<void> => {
    for (const reference of references) {
      if (imports.has(reference.name)) continue
      const one = await registry.send<RegisteredVersion>(
        'GET',
        `${versionPath(reference.subject, reference.version)}?deleted=true`,
      )
      await collect(one)
      imports.set(reference.name, one.schema)
    }
  }
  await collect(found)
  const text = (found.schemaType === 'JSON' ? jsonSchemaTypes : avroTypes)(found, imports)
  show(invocation, text, { subject, version: found.version, types: text })
}

export async function level(
  invocation: Invocation,
  subject: string,
  compatibility?: string,
  compatibilityPolicy?: string,
): Promise<void> {
  const registry = await ownRegistry(invocation)
  if ((compatibility ?? compatibilityPolicy) !== undefined)
    await registry.send('PUT', configPath(subject), { compatibility, compatibilityPolicy })
  const settings = await registry.send<Settings>('GET', `${configPath(subject)}?defaultToGlobal=true`)
  const policy = settings.compatibilityPolicy === undefined ? '' : `, with the policy ${settings.compatibilityPolicy}`
  const note = (await registry.find(`${subjectPath(subject)}/versions`)) === undefined ? ' It has no schema yet.' : ''
  show(invocation, `The level of ${subject} is ${settings.compatibilityLevel}${policy}.${note}`, {
    subject,
    ...settings,
  })
}

export async function remove(
  invocation: Invocation,
  subject: string,
  version: string | undefined,
  options: { permanent?: boolean; yes?: boolean },
): Promise<void> {
  const { permanent = false, yes = false } = options
  const registry = await ownRegistry(invocation)
  // After the first deletion, the latest is another one.
  const number = version === 'latest' || version === '-1' ? (await read(registry, subject)).version : version
  const [what, path] =
    number === undefined
      ? [subject, subjectPath(subject)]
      : [`version ${number} of ${subject}`, versionPath(subject, number)]
  if (!yes && permanent) await confirm(`delete ${what} for good`, "Its records can't be decoded afterwards.")
  else if (!yes) await confirm(`delete ${what}`)
  await registry.send('DELETE', path).catch((error: unknown) => {
    if (!permanent || statusOf(error) !== 404) throw error
  })
  if (permanent) await registry.send('DELETE', `${path}?permanent=true`)
  show(invocation, `Deleted ${what}${permanent ? ' for good' : '. Its records stay readable'}.`, {
    subject,
    version: number && Number(number),
    permanent,
  })
}
