/**
 * What the brokers must say about a fault while it lasts. Each function returns what is wrong, or undefined.
 * Runs on: the clients' host. Touches: connections to the brokers.
 */
import type { LinkFault } from '#core/cluster/reports/peers.js'
import { firstProblemIn } from '#src/tools/chaos/cluster-health.js'
import type { HostsScene } from '../chaos/fault-table.js'
import type { Hosts } from './hosts.js'
import { brokerIds } from './network.js'

type Wrong = Promise<string | undefined>

export async function notReady(hosts: Hosts, ids: readonly number[]): Wrong {
  for (const brokerId of ids) {
    const readiness = await hosts.readinessOf(brokerId)
    if (readiness !== 200) return `/health/ready of broker ${brokerId}: ${readiness}`
  }
  return undefined
}

export async function notHealthy({ hosts, others }: HostsScene): Wrong {
  return firstProblemIn(await hosts.statusAt(others[0])) ?? notReady(hosts, others)
}

export async function notDown({ hosts, victim, others }: HostsScene, fault: LinkFault = 'unreachable'): Wrong {
  for (const brokerId of others) {
    const { brokers, isCutOff } = await hosts.statusAt(brokerId)
    if (isCutOff === true) return `broker ${brokerId} says that it is cut off`
    const status = brokers.find((one) => one.brokerId === victim.id)!
    if (status.state === 'down' && status.fault === fault) continue
    return `broker ${brokerId} calls it ${status.state} (${status.fault}); expected down (${fault})`
  }
  return notReady(hosts, others)
}

export async function notCutOff(scene: HostsScene): Wrong {
  const { hosts, victim } = scene
  const readiness = await hosts.readinessOf(victim.id)
  if (readiness !== 503) return `/health/ready of the lone broker: ${readiness}`
  if ((await hosts.statusAt(victim.id)).isCutOff !== true) return "the lone broker doesn't say that it is cut off"
  return notDown(scene)
}

export async function linkNotNamed(hosts: Hosts, ends: readonly number[], asked: number): Wrong {
  const { brokenLinks = [] } = await hosts.statusAt(asked)
  const isNamed =
    brokenLinks.length > 0 && brokenLinks.every(({ from, to }) => ends.includes(from) && ends.includes(to))
  return isNamed ? undefined : `broker ${asked} names these broken links: ${JSON.stringify(brokenLinks)}`
}

export async function notBroken({ hosts, victim, others }: HostsScene): Wrong {
  return (await linkNotNamed(hosts, [victim.id, others[0]], others[1])) ?? notReady(hosts, brokerIds)
}

export async function notAhead({ hosts, victim, others }: HostsScene, aheadMs: number): Wrong {
  const { clockAheadMs = 0 } = (await hosts.statusAt(others[0])).brokers.find((one) => one.brokerId === victim.id)!
  if (Math.abs(clockAheadMs - aheadMs) > 60_000) return `its clock is said to be ${clockAheadMs} ms ahead`
  return notReady(hosts, brokerIds)
}
