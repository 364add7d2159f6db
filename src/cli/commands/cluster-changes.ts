/**
 * `cluster add | drain | remove | replace-disk | rebalance | replicate | unassign`.
 * Runs on: main. Touches: the client, stdout.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import type { RebalancePreview } from '#core/cluster/planner/preview-rebalance.js'
import { listed } from '#core/cluster/status/partition-counts.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { idsText } from '../cluster/cluster-lines.js'
import { manage } from '#src/client/manage-requests.js'
import { clusterOf, waitUntil } from '../cluster/cluster-requests.js'
import { MoveGoal } from '../cluster/move-goal.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, printJson, printLine, printOutcome, printTable } from '../output.js'
import { requireTopic, withBroker } from '../with-client.js'
import type { Client } from '#src/client/index.js'

export interface WaitOptions {
  readonly wait: boolean
}

/** Work that the cluster has begun, and continues without this command. */
interface Work {
  readonly doing: string
  readonly facts: Readonly<Record<string, unknown>>
  readonly goal?: MoveGoal | undefined
  isDone(cluster: ClusterDocument): boolean
  done(cluster: ClusterDocument): string
}

const maxListed = 20

async function follow(invocation: Invocation, client: Client, { wait }: WaitOptions, work: Work): Promise<void> {
  if (!wait)
    return printOutcome(invocation, `${work.doing}; watch it with: ${invocation.typed} cluster status`, {
      ...work.facts,
      done: false,
    })
  notice(invocation, `${work.doing}; the cluster continues if you press Ctrl-C`)
  const cluster = await waitUntil(invocation, client, work.isDone, work.goal)
  printOutcome(invocation, work.done(cluster), { ...work.facts, done: true })
}

function brokerIn({ brokers }: ClusterDocument, brokerId: number) {
  return brokers.find((broker) => broker.brokerId === brokerId)
}

/** Must be called before the rebalance begins. */
async function rebalanceGoal(client: Client, { wait }: WaitOptions): Promise<MoveGoal | undefined> {
  // There is no preview while copies are moving; the command then counts moves.
  const preview = wait ? await manage<RebalancePreview>(client, 'preview-rebalance').catch(() => undefined) : undefined
  const changes = preview?.brokers.map(({ brokerId, before, after }) => ({
    brokerId,
    before: before.holds,
    after: after.holds,
  }))
  return changes && new MoveGoal(changes.filter(({ before, after }) => after > before))
}

const isBalanced = ({ isRebalancing }: ClusterDocument) => isRebalancing !== true
const hasNoMoves = ({ moves, waitingMoves }: ClusterDocument) => moves.length === 0 && waitingMoves === 0

export function addBroker(invocation: Invocation, brokerId: number, options: WaitOptions): Promise<void> {
  const isUp = (cluster: ClusterDocument) => (brokerIn(cluster, brokerId)?.state ?? 'down') !== 'down'
  return withBroker(invocation, async (client) => {
    const cluster = await clusterOf(client)
    if (options.wait && !isUp(cluster)) {
      const empty = cluster.brokers
        .filter(({ state, holds }) => state === 'up' && holds === 0)
        .map((one) => one.brokerId)
      if (empty.length > 0) notice(invocation, `running, and without partitions: ${listed('broker', empty)}`)
      notice(invocation, `waiting for broker ${brokerId}; start it with this cluster's clusterPeers and clusterSecret`)
      await waitUntil(invocation, client, isUp)
    }
    const goal = await rebalanceGoal(client, options)
    await manage(client, 'add', { brokerId })
    await follow(invocation, client, options, {
      doing: `giving broker ${brokerId} its share`,
      facts: { brokerId },
      goal,
      isDone: isBalanced,
      done: (cluster) => `broker ${brokerId} holds ${countOf(brokerIn(cluster, brokerId)?.holds ?? 0, 'partition')}`,
    })
  })
}

export function drainBroker(invocation: Invocation, brokerId: number, options: WaitOptions): Promise<void> {
  return withBroker(invocation, async (client) => {
    const before = brokerIn(await clusterOf(client), brokerId)?.holds ?? 0
    await manage(client, 'drain', { brokerId })
    await follow(invocation, client, options, {
      doing: `draining broker ${brokerId}`,
      facts: { brokerId },
      goal: new MoveGoal([{ brokerId, before, after: 0 }]),
      isDone: (cluster) =>
        (brokerIn(cluster, brokerId)?.holds ?? 0) === 0 &&
        !cluster.moves.some(({ to }) => to.includes(brokerId)) &&
        !cluster.sets.some(({ copies }) => copies.some((copy) => copy.brokerId === brokerId)),
      done: () => `broker ${brokerId} is drained; stop it, then run: ${invocation.typed} cluster remove ${brokerId}`,
    })
  })
}

export async function removeBroker(invocation: Invocation, brokerId: number): Promise<void> {
  await withBroker(invocation, (client) => manage(client, 'remove', { brokerId }))
  printOutcome(invocation, `removed broker ${brokerId}; you can delete its data folder`, { brokerId, done: true })
}

export async function replaceDisk(invocation: Invocation, brokerId: number, { yes = false }): Promise<void> {
  const folder = `the old data folder of broker ${brokerId}`
  if (!yes) await confirm(`give up ${folder} for good, with all records that only it holds`)
  await withBroker(invocation, (client) => manage(client, 'replace-disk', { brokerId }))
  const line = `gave up ${folder}; see what follows: ${invocation.typed} cluster status`
  printOutcome(invocation, line, { brokerId, done: true })
}

export function rebalance(invocation: Invocation, options: WaitOptions): Promise<void> {
  return withBroker(invocation, async (client) => {
    const goal = await rebalanceGoal(client, options)
    await manage(client, 'rebalance')
    await follow(invocation, client, options, {
      doing: 'rebalancing',
      facts: {},
      goal,
      isDone: isBalanced,
      done: () => 'the cluster is balanced',
    })
  })
}

export async function previewRebalance(invocation: Invocation): Promise<void> {
  const preview = await withBroker(invocation, (client) => manage<RebalancePreview>(client, 'preview-rebalance'))
  if (invocation.isJson) return printJson(preview)
  const { brokers, moves, moveCount } = preview
  if (moveCount === 0) return printLine('the cluster is balanced; nothing would move')
  printTable(
    ['BROKER', 'LEADS', 'WOULD LEAD', 'HOLDS', 'WOULD HOLD'],
    brokers.map(({ brokerId, before, after }) => [brokerId, before.leads, after.leads, before.holds, after.holds]),
  )
  printLine('')
  printTable(
    ['WOULD MOVE', 'FROM', 'TO'],
    moves.slice(0, maxListed).map(({ what, from, to }) => [what, idsText(from), idsText(to)]),
  )
  if (moveCount > maxListed) printLine(`and ${moveCount - maxListed} more`)
}

export interface ReplicateOptions extends WaitOptions {
  readonly all?: boolean
  readonly replicationFactor: number
}

export async function replicate(
  invocation: Invocation,
  names: readonly string[],
  options: ReplicateOptions,
): Promise<void> {
  const { all = false, replicationFactor } = options
  if (all === names.length > 0) {
    throw new StreamBusError('USAGE', all ? '--all takes no topics' : 'no topic is named', {
      remedy: 'Name the topics, or use --all.',
    })
  }
  const copies = replicationFactor === 1 ? '1 copy' : `${replicationFactor} copies`
  await withBroker(invocation, async (client) => {
    const last = names.at(-1) ?? ''
    if (/^\d$/.test(last) && !(await client.admin().listTopics()).some(({ name }) => name === last)) {
      throw new StreamBusError('USAGE', `there is no topic "${last}"`, {
        remedy: `For that many copies, use -r ${last}.`,
      })
    }
    for (const name of names) await requireTopic(invocation, client, name)
    // Clamp to the field's range. Any larger number is too large for a cluster anyway.
    const request = { names, copies: Math.min(replicationFactor, 32_767) }
    const { topics } = await manage<{ topics: string[] }>(client, 'replicate', request)
    const facts = { topics, replicationFactor }
    if (topics.length === 0)
      return printOutcome(invocation, `nothing to do: each has ${copies}`, { ...facts, done: true })
    await follow(invocation, client, options, {
      doing: `giving ${countOf(topics.length, 'topic')} ${copies}`,
      facts,
      isDone: hasNoMoves,
      done: () => `${listed('topic', topics)} now ${topics.length === 1 ? 'has' : 'have'} ${copies}`,
    })
  })
}

export function unassign(
  invocation: Invocation,
  topic: string,
  numbers: readonly number[],
  options: WaitOptions,
): Promise<void> {
  return withBroker(invocation, async (client) => {
    await requireTopic(invocation, client, topic)
    const names = [topic, ...numbers.map(String)]
    const { partitions } = await manage<{ partitions: number[] }>(client, 'unassign', { names })
    const facts = { topic, partitions }
    if (partitions.length === 0)
      return printOutcome(invocation, 'nothing to do: none of these partitions is assigned', { ...facts, done: true })
    const which = `${listed('partition', partitions)} of topic ${topic}`
    await follow(invocation, client, options, {
      doing: `removing the assignment of ${which}`,
      facts,
      isDone: hasNoMoves,
      done: () => `the cluster now chooses the brokers of ${which}`,
    })
  })
}
