/**
 * The routes of the schema registry. They follow Confluent's REST API, so that its clients need only the address.
 * Runs on: main. Touches: the registry.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { schemaTypes, type VersionRow } from '#core/wire/schemas/registry-rows.js'
import { registryError } from '../../schemas/registry-error.js'
import { isLive } from '../../schemas/registry-state.js'
import { permanentDeletion, selected, softDeletion } from '../../schemas/subjects.js'
import { mayBeOldJava } from '../registry/old-java-clients.js'
import { type RegistryCall, versionOf } from '../registry/registry-call.js'
import { type RouteRow, registryRoute } from '../registry/registry-route.js'
import { settingsRows } from '../registry/settings-rows.js'
import type { Route } from '../route.js'

const body = '`schema`, and perhaps `schemaType` (AVRO, PROTOBUF or JSON), `references` and `metadata`.'
const versions = '/subjects/{subject}/versions'
const paged = ['deleted', 'offset', 'limit'] as const

const rows: readonly RouteRow[] = [
  { name: 'pingRegistry', request: 'GET /', summary: 'See that the registry answers', answer: () => ({}) },
  {
    name: 'listSubjects',
    request: 'GET /subjects',
    summary: 'List subjects',
    query: ['subjectPrefix', 'deletedOnly', 'deleted_only', ...paged],
    answer: listSubjects,
  },
  {
    name: 'summarizeSubjects',
    request: 'GET /summaries',
    summary: 'List subjects with their formats, versions and levels, 100 at a time (only in StreamBus)',
    query: ['subjectPrefix', 'search', 'offset'],
    answer: summarizeSubjects,
  },
  {
    name: 'registerSchema',
    request: `POST ${versions}`,
    summary: 'Register a schema',
    right: 'write',
    query: ['format', 'normalize'],
    body: `${body} An import adds \`id\` and \`version\`.`,
    answer: registerSchema,
  },
  {
    name: 'findSchema',
    request: 'POST /subjects/{subject}',
    summary: 'Find the version that has a schema',
    query: ['deleted', 'format', 'normalize'],
    body,
    answer: findSchema,
  },
  {
    name: 'checkSchema',
    request: `POST /compatibility${versions}`,
    summary: 'Try a schema as the next version',
    query: ['normalize', 'verbose'],
    body,
    answer: checkSchema,
  },
  {
    name: 'compareSchema',
    request: `POST /compatibility${versions}/{version}`,
    summary: 'Try a schema against one version',
    query: ['normalize', 'verbose'],
    body,
    answer: checkSchema,
  },
  {
    name: 'listSchemaVersions',
    request: `GET ${versions}`,
    summary: "List a subject's versions",
    query: ['deletedOnly', 'deleted_only', ...paged],
    answer: listVersions,
  },
  {
    name: 'getSchemaVersion',
    request: `GET ${versions}/{version}`,
    summary: 'Read a version, or `latest`',
    query: ['deleted', 'format'],
    answer: async (request) => request.versionDocument((await request.versions())[0]!),
  },
  {
    name: 'getSchemaVersionText',
    request: `GET ${versions}/{version}/schema`,
    summary: "Read only a version's text",
    query: ['deleted', 'format'],
    answer: async (request) => request.versionDocument((await request.versions())[0]!).schema,
  },
  {
    name: 'getSchemaDifference',
    request: `GET ${versions}/{version}/difference`,
    summary: 'Read the lines that a version adds and removes (only in StreamBus)',
    query: ['from'],
    answer: difference,
  },
  {
    name: 'listSchemaReferrers',
    request: `GET ${versions}/{version}/referencedby`,
    summary: 'List the ids that refer to a version',
    query: paged,
    answer: listReferrers,
  },
  {
    name: 'deleteSchemaVersion',
    request: `DELETE ${versions}/{version}`,
    summary: 'Delete a version',
    right: 'delete',
    query: ['permanent'],
    answer: async (request) => (await remove(request))[0],
  },
  {
    name: 'deleteSubject',
    request: 'DELETE /subjects/{subject}',
    summary: 'Delete a subject',
    right: 'delete',
    query: ['permanent'],
    answer: remove,
  },
  {
    name: 'listSchemas',
    request: 'GET /schemas',
    summary: 'List versions with their schemas',
    query: ['subjectPrefix', 'latestOnly', ...paged],
    answer: listSchemas,
  },
  {
    name: 'getSchema',
    request: 'GET /schemas/ids/{id}',
    summary: 'Read a schema by its id',
    query: ['format'],
    answer: getSchema,
  },
  {
    name: 'getSchemaByGuid',
    request: 'GET /schemas/guids/{guid}',
    summary: 'Read a schema by its GUID',
    query: ['format'],
    answer: getSchema,
  },
  {
    name: 'getSchemaText',
    request: 'GET /schemas/ids/{id}/schema',
    summary: "Read only a schema's text",
    query: ['format'],
    answer: async (request) => (await getSchema(request)).schema,
  },
  {
    name: 'listSchemaSubjects',
    request: 'GET /schemas/ids/{id}/subjects',
    summary: 'List the subjects that have a schema',
    query: paged,
    answer: async (request) => request.page([...new Set((await usesOf(request)).map(({ subject }) => subject))]),
  },
  {
    name: 'listSchemaUses',
    request: 'GET /schemas/ids/{id}/versions',
    summary: 'List the versions that have a schema',
    query: paged,
    answer: async (request) =>
      request.page(await usesOf(request)).map(({ subject, version }) => ({ subject, version })),
  },
  { name: 'listSchemaTypes', request: 'GET /schemas/types', summary: 'List the formats', answer: () => schemaTypes },
  { name: 'listContexts', request: 'GET /contexts', summary: 'List the one context', answer: () => ['.'] },
  ...settingsRows,
]

export const registryRoutes: readonly Route[] = rows.map(registryRoute)

async function listSubjects(request: RegistryCall): Promise<string[]> {
  const all = (await request.subjects()).map(([first]) => first!.subject)
  return request.page(
    request.flag('deletedOnly') ? all.filter((one) => !request.state.allVersions(one).some(isLive)) : all,
  )
}

async function summarizeSubjects(request: RegistryCall): Promise<object> {
  const { search = '', offset = 0 } = request.call.query
  const part = String(search).toLowerCase()
  const found = (await request.subjects())
    .map((all) => all.at(-1)!)
    .filter(({ subject }) => subject.toLowerCase().includes(part))
  const items = found.slice(Number(offset), Number(offset) + 100).map((row) => {
    const { subject, version, id } = row
    const { compatibilityLevel } = request.state.settingsOf(subject)
    return { subject, version, id, schemaType: request.schemaOf(row).type, compatibilityLevel }
  })
  return { total: found.length, items }
}

async function listVersions(request: RegistryCall): Promise<number[]> {
  const includesDeleted = request.flag('deleted') || request.flag('deletedOnly')
  const all = selected(await request.registry.log.catchUp(), { ...request.selection, includesDeleted })
  return request.page(all.filter(request.lists).map(({ version }) => version))
}

async function listSchemas(request: RegistryCall): Promise<object[]> {
  const page = request.page(
    (await request.subjects()).flatMap((all) => (request.flag('latestOnly') ? all.slice(-1) : all)),
  )
  let leftBytes = 2 * schemaLimits.bundleBytes
  return page.map((row) => {
    const document = request.versionDocument(row)
    if ((leftBytes -= JSON.stringify(document).length) >= 0) return document
    throw registryError('tooLarge', `${page.length} schemas are too large for one answer. Use offset and limit.`)
  })
}

async function getSchema(request: RegistryCall): Promise<{ readonly schema: string }> {
  return request.schemaDocument(await request.schema())
}

async function usesOf(request: RegistryCall): Promise<VersionRow[]> {
  const { id } = await request.schema()
  const uses = (await request.registry.log.catchUp()).usesOf(id).filter(request.lists)
  return uses.sort((a, b) => (a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1))
}

async function listReferrers(request: RegistryCall): Promise<number[]> {
  const [version] = await request.versions()
  const ids = request.state.referrersOf(version!).map(({ id }) => id)
  return request.page(ids.filter((id) => request.state.usesOf(id).some(request.lists)).sort((a, b) => a - b))
}

const schemaFields = ['schema', 'schemaType', 'references', 'metadata', 'id', 'guid', 'version']
/** A program may post a version as it has read it from a registry. */
const versionFields = ['subject', 'ts', 'deleted', 'schemaTags']

async function registerSchema(request: RegistryCall): Promise<object> {
  request.refuseAllBut([...schemaFields, ...versionFields, 'propagateSchemaTags'])
  const row = await (await request.offered()).register()
  return mayBeOldJava(request.call) ? { id: row.id } : request.versionDocument(row)
}

async function findSchema(request: RegistryCall): Promise<object> {
  const all = await request.versions()
  const offered = await request.offered()
  const found = offered.among(all) ?? offered.among(all, 'shape')
  if (found === undefined) throw registryError('noSchema', `Schema not found in subject ${request.action.subject}.`)
  return request.versionDocument(found)
}

async function checkSchema(request: RegistryCall): Promise<object> {
  const { selection } = request
  const offered = await request.offered()
  const isFirst = selection.version === -1 && request.state.liveVersions(selection.subject).length === 0
  const messages = await offered.problems(
    selection.version === undefined || isFirst ? undefined : selected(request.state, selection)[0],
  )
  const hasMessages = !mayBeOldJava(request.call) || request.flag('verbose')
  return { is_compatible: messages.length === 0, ...(hasMessages && { messages }) }
}

async function difference(request: RegistryCall): Promise<object> {
  const { call, registry } = request
  const row = (await request.versions())[0]!
  const { subject, version, id } = row
  const all = request.state.liveVersions(subject)
  const { from } = call.query
  const other = from
    ? selected(request.state, { subject, version: versionOf(from) })[0]!
    : (all[all.indexOf(row) - 1] ?? row)
  const [older, newer] = [request.schemaOf(other), request.schemaOf(row)]
  const { result: lines, problem } = await registry.work(call.account, 'difference', { older, newer })
  if (lines === undefined) throw registryError('tooLarge', `The versions can't be compared: ${problem}.`)
  const { compatibilityLevel } = request.state.settingsOf(subject)
  const facts = { id, schemaType: newer.type, references: newer.references, compatibilityLevel }
  return { version, from: other.version, versions: all.map((one) => one.version), ...facts, lines }
}

function remove(request: RegistryCall): Promise<number[]> {
  const { registry, call, action, selection } = request
  const permanent = request.flag('permanent')
  const deletion = permanent ? permanentDeletion : softDeletion
  return registry.change(call, { ...action, details: { version: selection.version, permanent } }, (state) =>
    deletion(state, selection),
  )
}
