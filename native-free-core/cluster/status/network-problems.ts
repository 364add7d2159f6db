/**
 * The problems of a cluster whose brokers can't talk, each with the remedy for its cause.
 * Runs on: main. Touches: nothing.
 */
import type { BrokenLink, ClusterProblem } from './cluster-document.js'
import type { ClusterState } from '../placement/cluster-state.js'
import type { Minority } from '../reports/leaders.js'
import type { LinkFault } from '../reports/peers.js'
import { faultOf } from './link-faults.js'
import { listed, spanText } from './partition-counts.js'

/** Beyond this number, the remaining links are summarized as one problem. */
const maxLinks = 6

interface Words {
  /** The text that follows "Broker 1". */
  readonly what: string
  /** `at` is the broker's peer address. */
  remedy(at: string): string
}

const words: Readonly<Record<LinkFault, Words>> = {
  'not running': {
    what: 'refuses connections',
    remedy: (at) => `Check that it listens on ${at}, with host: 0.0.0.0, and that no firewall rejects that port.`,
  },
  unreachable: {
    what: "can't be reached",
    remedy: (at) => `Check that the network and firewalls let TCP through to ${at}, and back.`,
  },
  'unknown name': {
    what: "has a name that doesn't resolve",
    remedy: (at) => `Check DNS or /etc/hosts for ${at.replace(/:\d+$/, '')}. The brokers keep trying.`,
  },
  'wrong secret': {
    what: 'runs with another clusterSecret',
    remedy: () => 'Give all brokers the same clusterSecretFile, or the same clusterSecret and a restart.',
  },
  refused: {
    what: 'refuses to talk, or something else has its address',
    remedy: (at) => `The brokers' logs have the reason. Check what listens on ${at}, and that all use TLS or none.`,
  },
}

function addressOf(state: ClusterState, brokerId: number): string {
  return state.image.brokerById(brokerId)?.peerAddress ?? 'its peerPort'
}

/** Describes a silent broker that may well be running. */
export function silenceOf(state: ClusterState, brokerId: number, fault: LinkFault): Omit<ClusterProblem, 'severity'> {
  const { what, remedy } = words[fault]
  const machine = fault === 'unreachable' ? 'Its machine may be off, or its process frozen. ' : ''
  return {
    what: `Broker ${brokerId} ${what}; it has been away for ${spanText(state.downForMs(brokerId))}.`,
    remedy: machine + remedy(addressOf(state, brokerId)),
  }
}

/** Describes a broker that is cut off. Everything else that it could report about the cluster is out of date. */
export function cutOffProblem(state: ClusterState, { brokers }: Minority): ClusterProblem {
  const others = state.image.brokers.map(({ brokerId }) => brokerId).filter((id) => !brokers.includes(id))
  const causes = others.map((id) => ({ id, fault: faultOf(state, id) ?? 'unreachable' }))
  const { id, fault } = causes.find((cause) => cause.fault !== 'not running') ?? causes[0]!
  const who = `B${listed('broker', brokers).slice(1)} ${brokers.length === 1 ? 'is' : 'are'}`
  return {
    severity: 'critical',
    what: `${who} cut off from ${listed('broker', others)}, which may be working as usual.`,
    remedy:
      `Ask one of those for the cluster's state. From here, broker ${id} ${words[fault].what}. ` +
      `${words[fault].remedy(addressOf(state, id))} If those machines are gone for good, see ` +
      `docs/operating/recovery.md.`,
  }
}

export function linkProblems(state: ClusterState, links: readonly BrokenLink[]): ClusterProblem[] {
  const problems = links.slice(0, maxLinks).map(({ from, to, fault, via }): ClusterProblem => {
    const relay = via === undefined ? 'No broker relays their traffic.' : `Broker ${via} relays their traffic.`
    const cause = `From broker ${from}, broker ${to} ${words[fault].what}.`
    return {
      severity: 'warning',
      what: `The link between ${listed('broker', [from, to])} is broken, though both run. ${relay}`,
      remedy: `${cause} ${words[fault].remedy(addressOf(state, to))} Stop no broker meanwhile.`,
    }
  })
  if (links.length <= maxLinks) return problems
  const what = `${links.length} links are broken in all.`
  return [...problems, { severity: 'warning', what, remedy: 'To list them: streambus cluster status --json' }]
}
