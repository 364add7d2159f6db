/**
 * Sums up the cluster's health in a sentence.
 * Runs on: browsers. Touches: nothing.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { countOf, numberWord } from '../words.js'

export interface ClusterVerdict {
  /** What is wrong, or empty if nothing is. */
  readonly trouble: string
  readonly tone: 'warn' | 'bad'
  /** What is still fine. */
  readonly comfort: string
}

export function clusterVerdictOf(cluster: ClusterDocument): ClusterVerdict {
  const { brokers, sets, moves, problems } = cluster
  if (cluster.isCutOff === true)
    return { trouble: 'This broker is cut off from its cluster.', tone: 'bad', comfort: '' }
  const down = brokers.filter(({ state }) => state === 'down').map(({ brokerId }) => brokerId)
  const copies = sets.flatMap((set) => set.copies)
  const behind = [...new Set(copies.filter(({ state }) => state === 'behind').map(({ brokerId }) => brokerId))]
  const leaderless = sets.reduce((sum, set) => sum + (set.leader < 0 ? set.partitions : 0), 0)
  const has = (severity: string) => problems.some((problem) => problem.severity === severity)
  const cause =
    brokersAre(down, 'down') || brokenLinksOf(cluster) || wrongClocksOf(cluster) || brokersAre(behind, 'behind')
  if (leaderless > 0 || has('critical')) {
    const effect = leaderless > 0 ? `${countOf(leaderless, 'partition')} can’t take writes.` : 'The cluster needs help.'
    return { trouble: `${cause} ${effect}`.trim(), tone: 'bad', comfort: '' }
  }
  if (cause !== '' || has('warning')) {
    return { trouble: cause || 'The cluster needs a look.', tone: 'warn', comfort: 'Every partition has a leader.' }
  }
  const rest = moves.length > 0 ? ', and copies are moving' : copies.length > 0 ? ', and all copies are in sync' : ''
  return { trouble: '', tone: 'warn', comfort: `All brokers are up${rest}.` }
}

function brokenLinksOf({ brokenLinks = [] }: ClusterDocument): string {
  const pairs = new Set(brokenLinks.map(({ from, to }) => `${Math.min(from, to)} and ${Math.max(from, to)}`))
  if (pairs.size > 1) return `${numberWord(pairs.size)} links between brokers are broken.`
  return pairs.size === 0 ? '' : `The link between brokers ${[...pairs][0]} is broken.`
}

function wrongClocksOf({ brokers }: ClusterDocument): string {
  const wrong = brokers.filter(({ clockAheadMs }) => clockAheadMs !== undefined)
  if (wrong.length > 1) return `The clocks of ${wrong.length} brokers are wrong.`
  return wrong.length === 0 ? '' : `The clock of broker ${wrong[0]!.brokerId} is wrong.`
}

function brokersAre(ids: readonly number[], state: string): string {
  if (ids.length === 0) return ''
  return ids.length === 1 ? `Broker ${ids[0]} is ${state}.` : `${numberWord(ids.length)} brokers are ${state}.`
}
