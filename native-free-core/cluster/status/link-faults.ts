/**
 * Combines the brokers' reports of failing links to find why a broker is silent, and which links are broken.
 * Runs on: main. Touches: nothing.
 */
import type { BrokenLink } from './cluster-document.js'
import type { ClusterState } from '../placement/cluster-state.js'
import type { LinkFault } from '../reports/peers.js'

/** A response is more informative than silence, so where brokers disagree, the earlier fault in this list wins. */
const faults: readonly LinkFault[] = ['wrong secret', 'refused', 'not running', 'unknown name', 'unreachable']
/** Within this time, every broker that has lost a link has reported it. */
const reportedMs = 3000
/** Within this time of starting, a broker has tried all its links. */
const settledMs = 15_000

/**
 * Returns the failing links of brokers that are up, most informative first. Faults that only a later release knows are
 * omitted.
 */
function failingLinksOf(state: ClusterState): BrokenLink[] {
  const links = state.image.brokers.flatMap(({ brokerId: from }) =>
    (state.reportOf(from)?.failingLinks ?? []).map(({ brokerId: to, fault, via }) =>
      via === undefined ? { from, to, fault } : { from, to, fault, via },
    ),
  )
  return faults.flatMap((fault) => links.filter((link) => link.fault === fault && state.image.brokerById(link.to)))
}

/** Returns why the broker is down, or undefined if it is up or no broker knows yet. */
export function faultOf(state: ClusterState, brokerId: number): LinkFault | undefined {
  if (state.isUp(brokerId)) return undefined
  const seen = state.image.brokers.map(
    (one) => state.reportOf(one.brokerId)?.failingLinks?.find((link) => link.brokerId === brokerId)?.fault,
  )
  return faults.find((fault) => seen.includes(fault))
}

/** One for each pair of running brokers without a direct connection. */
export function brokenLinksOf(state: ClusterState): BrokenLink[] {
  const pairs = new Map<string, BrokenLink>()
  const failing = failingLinksOf(state)
  const running = new Set([...new Set(failing.map(({ to }) => to))].filter((to) => isRunning(state, to)))
  for (const link of failing) {
    const pair = String([link.from, link.to].sort((a, b) => a - b))
    if (running.has(link.to) && !pairs.has(pair)) pairs.set(pair, link)
  }
  return [...pairs.values()]
}

/** Whether this broker or another one can reach it. */
function isRunning(state: ClusterState, brokerId: number): boolean {
  if (state.isUp(brokerId)) return true
  if (state.downForMs(brokerId) < reportedMs || faultOf(state, brokerId) === 'not running') return false
  return state.image.brokers.some((other) => {
    const report = state.reportOf(other.brokerId)
    if (report === undefined || report.uptimeMs < settledMs) return false
    return (report.failingLinks ?? []).every((link) => link.brokerId !== brokerId)
  })
}
