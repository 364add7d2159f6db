/**
 * Sums up a connector from the two records that its workers store. It passes on no setting that may hold a secret.
 * Runs on: main, the command line. Touches: nothing.
 */
import { isCount, isFlag, listOf, maybe, objectOf, oneOf, type Shape } from '#core/base/text/json-shape.js'
import type { ConnectorGap, ConnectorState, ConnectorSummary } from '#core/wire/protocol/pipeline-documents.js'

export interface ConnectorRecord {
  readonly config: Readonly<Record<string, string>>
  readonly target: string
}

export interface ConnectorStatus {
  readonly state: ConnectorState
  readonly worker: string
  readonly trace?: string | undefined
  readonly retainedBytes?: number | undefined
  readonly gaps?: readonly ConnectorGap[] | undefined
  readonly gapCount?: number | undefined
  readonly isWaiting?: true | undefined
  readonly progress?: string | undefined
}

/** An owner repeats each status this often. After three intervals, it counts as gone. */
export const statusIntervalMs = 10_000

const isString: Shape = (value) => typeof value === 'string'
const isConfig: Shape = (value) => objectOf({})(value) && Object.values(value as object).every(isString)
export const isConnectorRecord = objectOf({ version: oneOf(1), config: isConfig, target: isString })
export const isConnectorStatus = objectOf({
  version: oneOf(1),
  state: oneOf('RUNNING', 'GAP', 'RESTARTING', 'FAILED', 'PAUSED', 'STOPPED', 'UNASSIGNED'),
  worker: isString,
  trace: maybe(isString),
  retainedBytes: maybe(Number.isFinite),
  gaps: maybe(listOf(objectOf({ table: maybe(isString), reason: isString, fix: maybe(isString) }))),
  gapCount: maybe(isCount),
  isWaiting: maybe(isFlag),
  progress: maybe(isString),
})

export const configTopicOf = (group: string): string => `_connectors${group && `-${group}`}`
export const stateTopicOf = (group: string): string => `_connector_state${group && `-${group}`}`
export const workerGroupOf = (group: string): string => `streambus-connect${group && `-${group}`}`

export const connectorPath = ({ group, name }: Pick<ConnectorSummary, 'group' | 'name'>): string =>
  group === '' ? name : `${group}/${name}`

/** `status` is undefined if no worker has the connector. */
export function connectorSummaryOf(
  { name, group }: Pick<ConnectorSummary, 'group' | 'name'>,
  { config, target }: ConnectorRecord,
  status: ConnectorStatus | undefined,
): ConnectorSummary {
  const { state = 'UNASSIGNED', worker = '', trace = '', progress = '', retainedBytes = -1, gaps = [] } = status ?? {}
  const isSink = config['topics'] !== undefined
  const prefix = `${config['topic.prefix'] || name}.`
  const hasOutbox = config['outbox.table'] || config['outbox.messages']
  const tables = itemsOf(config['tables']).map((table) => ({ table, topic: prefix + topicPartOf(table) }))
  const problem = problemOf(target, status)
  const retries = problem === 'keeps failing' || problem === 'is held up'
  const noWorker = problem === '' ? '' : `Start one with streambus connect${group && ` --group ${group}`}`
  return {
    name,
    group,
    class: config['connector.class'] ?? '',
    target,
    state,
    worker,
    problem,
    reason: status === undefined ? noWorker : retries ? `${trace.replace(/\.$/, '')}. It tries again by itself` : trace,
    progress,
    retainedBytes,
    gapCount: status?.gapCount ?? 0,
    gaps,
    tables,
    inputs: itemsOf(config['topics']),
    prefixes: [
      ...(tables.length > 0 ? [prefix] : []),
      ...(hasOutbox ? [`${config['outbox.topic.prefix'] || 'outbox.event'}.`] : []),
    ],
    deadLetters: isSink ? config['dead.letters'] || `${name}.dead` : '',
  }
}

/** Its problem, or else its state. A worker takes a moment to follow a change of the target. */
export function connectorStateText({ problem, state, target }: ConnectorSummary): string {
  if (problem !== '') return target === 'PAUSED' && state === 'UNASSIGNED' ? `paused, and ${problem}` : problem
  if (state === target || state === 'UNASSIGNED') return target.toLowerCase()
  return target === 'RUNNING' ? 'starting' : target === 'PAUSED' ? 'pausing' : 'stopping'
}

function problemOf(target: string, status: ConnectorStatus | undefined): string {
  if (status === undefined) return target === 'STOPPED' ? '' : 'has no worker'
  if (status.state === 'FAILED') return 'has failed'
  // Without a reason, it is only starting.
  if (status.state === 'RESTARTING' && status.trace !== undefined) return 'keeps failing'
  if (status.isWaiting) return 'is held up'
  if ((status.gapCount ?? 0) > 0) return 'has a gap'
  // A paused connector has a reason only if it has lost its slot.
  return status.trace === undefined ? '' : "can't continue"
}

function itemsOf(list = ''): string[] {
  return (list.match(/(?:"[^"]*"|[^,])+/g) ?? []).map((item) => item.trim()).filter((item) => item !== '')
}

/** Right for usual names. The connector escapes others, whose topics are found by their prefix instead. */
function topicPartOf(table: string): string {
  const plain = table.replace(/"([^"]*)"|[^"]+/g, (part, quoted: string | undefined) => quoted ?? part.toLowerCase())
  return plain.includes('.') ? plain : `public.${plain}`
}
