/**
 * Checks whether a cluster is ready for a fault: every broker must report that the cluster is healthy.
 * Runs on: the command line. Touches: the connections to the brokers.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import type { BrokerConnection } from './broker-connection.js'

const pollMs = 100

/** Returns the first thing that is wrong, if any. */
export function firstProblemIn({
  brokers,
  metadataLeader,
  sets,
  moves,
  problems,
}: ClusterDocument): string | undefined {
  const away = brokers.find(({ state }) => state !== 'up' && state !== 'drained')
  if (away !== undefined) return `broker ${away.brokerId} is ${away.state}`
  if (metadataLeader < 0) return 'the metadata has no leader'
  for (const { setId, leader, copies } of sets) {
    if (leader < 0 && copies.length > 0) return `set ${setId} has no leader`
    const copy = copies.find(({ state }) => state !== 'in sync')
    if (copy !== undefined) return `the copy of set ${setId} on broker ${copy.brokerId} is ${copy.state}`
  }
  if (moves.length > 0) return `${moves[0]!.what} is moving`
  return problems.find(({ severity }) => severity === 'critical')?.what
}

async function firstProblemAt(brokerConnection: BrokerConnection): Promise<string | undefined> {
  const silent = `broker ${brokerConnection.brokerId} doesn't answer`
  return brokerConnection.isConnected ? brokerConnection.document().then(firstProblemIn, () => silent) : silent
}

/** Waits until the cluster is healthy. On timeout, returns the problem that remains. */
export async function waitUntilHealthy(
  brokerConnections: readonly BrokerConnection[],
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    const problem = (await Promise.all(brokerConnections.map(firstProblemAt))).find((found) => found !== undefined)
    if (problem === undefined || performance.now() >= endMs || signal?.aborted === true) return problem
    await delay(pollMs)
  }
}
