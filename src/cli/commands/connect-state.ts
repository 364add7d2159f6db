/**
 * `connect list`, `status`, `pause`, `resume` and `restart`. They use the topics that workers share.
 * Runs on: main. Touches: the client, stdout, stderr.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { bytesText } from '#core/base/text/quantities.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { configTopicOf, connectorStateText, connectorSummaryOf } from '#core/frontend/pipeline/connector-summary.js'
import type { ConnectorSummary } from '#core/wire/protocol/pipeline-documents.js'
import type { Client } from '#src/client/index.js'
import { failure, gapText, repairCommand } from '#src/tools/connect/connector.js'
import { Manager } from '#src/tools/connect/manager.js'
import { patiently, type Status, Store } from '#src/tools/connect/store.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { notice, printFacts, printJson, printLine, printOutcome, printTable } from '../output.js'
import { withClient } from '../with-client.js'

interface Wanted {
  readonly name: string
  readonly group: string | undefined
}

/** How long a change waits for the worker to follow. A connector first finishes the work in progress. */
const followMs = 10_000

async function groupsOf(client: Client): Promise<string[]> {
  const names = (await client.admin().listTopics()).map(({ name }) => name)
  return names
    .map((name) => name.slice('_connectors-'.length))
    .filter((group, index) => names[index] === configTopicOf(group))
}

async function connectorsOf(client: Client, groups: readonly string[]): Promise<ConnectorSummary[]> {
  const found: ConnectorSummary[] = []
  for (const group of groups) {
    const store = Store.existing(client, group || undefined)
    const stored = [...(await store.list())].sort(([one], [other]) => (one < other ? -1 : 1))
    const statuses = await Promise.all(stored.map(([name]) => patiently(() => store.status(name))))
    found.push(
      ...stored.map(([name, connector], index) => connectorSummaryOf({ name, group }, connector, statuses[index])),
    )
  }
  return found
}

async function find(client: Client, { name, group = '' }: Wanted): Promise<ConnectorSummary> {
  const groups = await groupsOf(client)
  const found = (await connectorsOf(client, groups.includes(group) ? [group] : [])).find((one) => one.name === name)
  if (found !== undefined) return found
  const elsewhere = (await connectorsOf(client, groups).catch(() => [])).find((one) => one.name === name)
  const remedy =
    elsewhere === undefined
      ? 'See: streambus connect list'
      : elsewhere.group === ''
        ? 'Leave out --group.'
        : `Add --group ${elsewhere.group}.`
  throw failure(`there is no connector "${visibleInLine(name)}"${group && ` in the group ${group}`}`, remedy)
}

export async function listConnectors(invocation: Invocation, group: string | undefined): Promise<void> {
  const connectors = await withClient(invocation, async (client) =>
    connectorsOf(
      client,
      (await groupsOf(client)).filter((one) => one === (group ?? one)),
    ),
  )
  if (invocation.isJson) return printJson({ connectors })
  if (connectors.length === 0)
    return notice(invocation, 'there are no connectors, or you may not see the topic _connectors')
  const hasGroups = connectors.some((one) => one.group !== '')
  printTable(
    ['CONNECTOR', ...(hasGroups ? ['GROUP'] : []), 'CLASS', 'STATE', 'SLOT', 'WORKER'],
    connectors.map((one) =>
      [one.name, ...(hasGroups ? [one.group] : []), one.class, connectorStateText(one), slotText(one), one.worker].map(
        visibleInLine,
      ),
    ),
  )
  const reasons = connectors.filter(({ problem }) => problem !== '').map(({ name, reason }) => `${name}: ${reason}`)
  if (reasons.length > 0) for (const line of ['', ...reasons]) printLine(visibleInLine(line))
}

const slotText = ({ retainedBytes }: ConnectorSummary): string => (retainedBytes < 0 ? '' : bytesText(retainedBytes))

export function showConnector(invocation: Invocation, wanted: Wanted): Promise<number> {
  return withClient(invocation, async (client) => {
    const connector = await find(client, wanted)
    const { name, gaps, gapCount, tables } = connector
    const task = { store: Store.existing(client, wanted.group), name }
    const facts: [string, string][] = [
      ['connector', `${name} (${connector.class})`],
      ['state', connectorStateText(connector)],
      ['why', connector.state === 'GAP' && connector.problem === 'has a gap' ? '' : connector.reason],
      ['progress', connector.progress],
      ['worker', connector.worker],
      ['slot', slotText(connector) && `PostgreSQL keeps ${slotText(connector)} of its log`],
      ['reads', connector.inputs.join(', ')],
      ['dead letters', connector.deadLetters],
      ...tables.map(({ table, topic }): [string, string] => ['table', `${table}, to ${topic}`]),
      ...(gaps as NonNullable<Status['gaps']>).map((gap): [string, string] => ['gap', gapText(task, gap)]),
      ['more gaps', gapCount > gaps.length ? String(gapCount - gaps.length) : ''],
    ]
    if (invocation.isJson) printJson(connector)
    else printFacts(facts.filter(([, text]) => text !== '').map(([label, text]) => [label, visibleInLine(text)]))
    return connector.problem === '' ? ExitCode.done : ExitCode.failed
  })
}

export function changeConnector(
  invocation: Invocation,
  action: 'pause' | 'resume' | 'restart',
  wanted: Wanted,
): Promise<void> {
  return withClient(invocation, async (client) => {
    const { name, target } = await find(client, wanted)
    const store = Store.existing(client, wanted.group)
    if (action === 'restart' && target !== 'RUNNING') {
      throw failure(
        `connector ${name} is ${target.toLowerCase()}`,
        `Resume it: ${repairCommand({ store, name }, 'resume')}`,
      )
    }
    const manager = new Manager({ id: '', store, allowed: { configs: [], hosts: [], variables: [] }, log: () => {} })
    await (action === 'restart'
      ? manager.restart(name)
      : manager.setTarget(name, action === 'pause' ? 'PAUSED' : 'RUNNING'))
    const connector = await afterChange(invocation, store, wanted)
    const done = { pause: 'paused', resume: 'resumed', restart: 'restarted' }[action]
    const { problem, reason, state } = connector
    const rest =
      problem !== ''
        ? `, but it ${problem}: ${reason}`
        : state === connector.target
          ? ''
          : `; it is still ${connectorStateText(connector)}`
    printOutcome(invocation, visibleInLine(`${done} connector ${name}${rest}`), { ...connector })
  })
}

/** Waits a few seconds for the worker's first word on the new revision. */
async function afterChange(
  invocation: Invocation,
  store: Store,
  { name, group = '' }: Wanted,
): Promise<ConnectorSummary> {
  const stored = (await store.connectors.get(name))!
  for (let waitedMs = 0; ; waitedMs += 100) {
    const status = await patiently(() => store.status(name))
    const isNew = status?.revision === stored.revision
    const isStarting = status !== undefined && (!isNew || (status.state === 'RESTARTING' && status.trace === undefined))
    if (!isStarting || waitedMs >= followMs) {
      return connectorSummaryOf(
        { name, group },
        stored,
        isStarting ? { state: 'RESTARTING', worker: status.worker } : status,
      )
    }
    if (waitedMs === 2000) notice(invocation, `waiting for the worker ${visibleInLine(status.worker)}`)
    await delay(100)
  }
}
