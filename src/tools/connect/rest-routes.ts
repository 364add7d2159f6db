/**
 * The routes of Kafka Connect's REST API. Every connector has one task, whose state is the connector's.
 * Runs on: main. Touches: the manager.
 */
import { releaseVersion } from '#core/version.js'
import { configOf, connectorClasses, problemsOfChange, rowsIn } from './check-config.js'
import { failure, gapText, isObject, type Offset } from './connector.js'
import { type Manager, Refusal } from './manager.js'
import { metricsText } from './metrics.js'
import { withoutSecrets } from './secrets.js'
import type { Config, SettingRow, SettingRows } from './settings.js'
import type { StoredConnector, TargetState } from './store.js'

interface Call {
  readonly manager: Manager
  /** The second part of the path: a connector, or a class. */
  readonly name: string
  readonly query: URLSearchParams
  readonly body: Readonly<Record<string, unknown>>
}

export type Answer = readonly [status: number, body?: unknown]
type Route = (call: Call) => Answer | Promise<Answer>

const targets: readonly TargetState[] = ['RUNNING', 'PAUSED', 'STOPPED']

export const routes: Readonly<Record<string, Route>> = {
  'GET /': ({ manager }) => [
    200,
    { version: releaseVersion, commit: '', kafka_cluster_id: manager.context.store.client.clusterId },
  ],
  'GET /metrics': async ({ manager }) => [200, await metricsText(manager.context.store)],
  'GET /connectors': list,
  'POST /connectors': create,
  'GET /connectors/*': async ({ manager, name }) => [200, infoOf(await manager.get(name))],
  'DELETE /connectors/*': ({ manager, name, query }) =>
    manager.delete(name, { force: query.get('force') === 'true' }).then(() => [204]),
  'GET /connectors/*/config': async ({ manager, name }) => [200, infoOf(await manager.get(name)).config],
  'PUT /connectors/*/config': putConfig,
  'PATCH /connectors/*/config': patchConfig,
  'GET /connectors/*/status': async (call) => [200, await statusOf(call, await call.manager.get(call.name))],
  'PUT /connectors/*/pause': ({ manager, name }) => manager.setTarget(name, 'PAUSED').then(() => [202]),
  'PUT /connectors/*/resume': ({ manager, name }) => manager.setTarget(name, 'RUNNING').then(() => [202]),
  'PUT /connectors/*/stop': ({ manager, name }) => manager.setTarget(name, 'STOPPED').then(() => [204]),
  'POST /connectors/*/restart': restart,
  'GET /connectors/*/tasks': async ({ manager, name }) => {
    const { tasks, config } = infoOf(await manager.get(name))
    return [200, tasks.map((id) => ({ id, config }))]
  },
  'GET /connectors/*/tasks/0/status': async (call) => [
    200,
    { id: 0, ...(await statusOf(call, await call.manager.get(call.name))).connector },
  ],
  'POST /connectors/*/tasks/0/restart': restart,
  'GET /connectors/*/topics': async ({ manager, name }) => [
    200,
    { [name]: { topics: await manager.withTask(name, (kind, task) => kind.topics(task)) } },
  ],
  'GET /connectors/*/offsets': async ({ manager, name }) => [
    200,
    { offsets: await manager.withTask(name, (kind, task) => kind.offsets(task)) },
  ],
  'PATCH /connectors/*/offsets': alterOffsets,
  'DELETE /connectors/*/offsets': async ({ manager, name }) => {
    await manager.untilStopped(name)
    await manager.withTask(name, (kind, task) => kind.reset(task))
    return [200, { message: `The offsets of ${name} are reset.` }]
  },
  'GET /connector-plugins': () => [
    200,
    Array.from(connectorClasses, ([name, { type }]) => ({ class: name, type, version: releaseVersion })),
  ],
  'GET /connector-plugins/*/config': ({ name }) => [
    200,
    Object.entries(rowsOf(name)).map(([key, row], order) => definitionOf(key, row, order)),
  ],
  'PUT /connector-plugins/*/config/validate': validate,
}

function infoOf({ config, target }: StoredConnector): { name: string; config: Config; tasks: object[]; type: string } {
  const name = config['name']!
  const type = connectorClasses.get(config['connector.class']!)?.type ?? 'unknown'
  const tasks = target === 'STOPPED' ? [] : [{ connector: name, task: 0 }]
  return { name, config: withoutSecrets(config, rowsIn(config)), tasks, type }
}

async function statusOf(
  { manager }: Call,
  stored: StoredConnector,
): Promise<{ connector: { state: string } } & Record<string, unknown>> {
  const { name, type, tasks } = infoOf(stored)
  const status = await manager.context.store.status(name)
  const state = status === undefined ? 'UNASSIGNED' : status.revision === stored.revision ? status.state : 'RESTARTING'
  const connector = { state, worker_id: status?.worker ?? '', trace: status?.trace }
  return {
    name,
    connector,
    // The task runs, and tools for Connect know no other word for that.
    tasks: tasks.map((_, id) => ({ id, ...connector, state: state === 'GAP' ? 'RUNNING' : state })),
    type,
    retained_bytes: status?.retainedBytes,
    progress: status?.progress,
    gaps: status?.gaps?.length
      ? status.gaps.map((gap) => ({ table: gap.table, trace: gapText({ store: manager.context.store, name }, gap) }))
      : undefined,
  }
}

async function list(call: Call): Promise<Answer> {
  const all = await call.manager.context.store.list()
  const expand = call.query.getAll('expand')
  if (expand.length === 0) return [200, [...all.keys()].sort()]
  const entries = Array.from(all, async ([name, stored]) => {
    const status = expand.includes('status') ? await statusOf(call, stored) : undefined
    return [name, { status, info: expand.includes('info') ? infoOf(stored) : undefined }]
  })
  return [200, Object.fromEntries(await Promise.all(entries))]
}

async function create({ manager, body }: Call): Promise<Answer> {
  const config = configOf(body['name'], body['config'])
  const given = body['initial_state'] ?? 'RUNNING'
  const target = targets.find((one) => one === given)
  if (target === undefined) throw failure(`initial_state is ${JSON.stringify(given)}`, `Use ${targets.join(' or ')}.`)
  return [201, infoOf(await manager.create(config['name']!, { config, target }))]
}

async function putConfig({ manager, name, body }: Call): Promise<Answer> {
  const config = configOf(name, body)
  const isNew = (await manager.context.store.connectors.get(name)) === undefined
  return [isNew ? 201 : 200, infoOf(await manager.configure(name, () => config))]
}

async function patchConfig({ manager, name, body }: Call): Promise<Answer> {
  await manager.get(name)
  const stored = await manager.configure(name, (before) => {
    const entries = Object.entries({ ...before, ...body }).filter(([, value]) => value !== null)
    return configOf(name, Object.fromEntries(entries))
  })
  return [200, infoOf(stored)]
}

async function restart(call: Call): Promise<Answer> {
  const { manager, name, query } = call
  const onlyFailed = query.get('onlyFailed') === 'true'
  if (!onlyFailed || (await manager.context.store.status(name))?.state === 'FAILED') await manager.restart(name)
  return onlyFailed || query.get('includeTasks') === 'true'
    ? [202, await statusOf(call, await manager.get(name))]
    : [204]
}

async function alterOffsets({ manager, name, body: { offsets } }: Call): Promise<Answer> {
  const isOffset = (one: unknown): one is Offset =>
    isObject(one) && isObject(one['partition']) && isObject(one['offset'])
  if (!Array.isArray(offsets) || offsets.length === 0 || !offsets.every(isOffset)) {
    throw failure('offsets must be a list of { partition, offset }', 'Use the form that GET returns.')
  }
  await manager.untilStopped(name)
  await manager.withTask(name, (kind, task) => kind.alterOffsets(task, offsets))
  return [200, { message: `The offsets of ${name} are changed.` }]
}

function rowsOf(className: string): SettingRows {
  const rows = connectorClasses.get(className)?.rows
  if (rows === undefined) throw new Refusal(404, `there is no class "${className}"`, 'Use postgres or webhook.')
  return rows
}

function definitionOf(name: string, row: SettingRow | undefined, order: number): object {
  const required = row !== undefined && row.defaultValue === undefined
  return {
    name,
    type: row?.kind === 'secret' ? 'PASSWORD' : 'STRING',
    required,
    default_value: row?.defaultValue ?? null,
    importance: required ? 'HIGH' : 'MEDIUM',
    documentation: row?.description ?? '',
    group: 'Common',
    width: 'LONG',
    display_name: name,
    dependents: [],
    order,
  }
}

function validate({ manager, name, body }: Call): Answer {
  const rows = new Map(Object.entries(rowsOf(name)))
  const config = configOf(body['name'] ?? name, { ...body, 'connector.class': name })
  const problems = problemsOfChange(config, undefined, manager.context.allowed)
  const shown = withoutSecrets(config, rowsIn(config))
  const configs = [...new Set([...rows.keys(), ...problems.keys()])].map((key, order) => {
    const errors = problems.has(key) ? [`${key} ${problems.get(key)}`] : []
    const value = { name: key, value: shown[key] ?? null, recommended_values: [], errors, visible: true }
    return { definition: definitionOf(key, rows.get(key), order), value }
  })
  return [200, { name, error_count: problems.size, groups: ['Common'], configs }]
}
