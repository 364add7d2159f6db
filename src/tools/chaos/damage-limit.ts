/**
 * Which brokers a step hits, and whether the cluster stays available without them.
 * Runs on: the command line. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PartitionInfo } from '#core/wire/protocol/codecs.generated.js'
import { brokersText, type Target } from './scenario.js'

type Copies = Pick<PartitionInfo, 'leader' | 'replicas'>

export interface Layout {
  readonly brokers: readonly number[]
  readonly metadataLeader: number
  /** Partition 0 of the run's topic. */
  readonly own: Copies
  readonly topics: readonly { readonly name: string; readonly partitions: readonly Copies[] }[]
}

export function brokersOf(target: Target, { brokers, metadataLeader, own }: Layout): readonly number[] {
  const followers = own.replicas.filter((id) => id !== own.leader)
  const byRole = {
    leader: [own.leader],
    follower: followers.slice(0, 1),
    'metadata-leader': [metadataLeader],
    majority: [own.leader, ...followers.slice(0, own.replicas.length >> 1)].sort((a, b) => a - b),
    all: brokers,
  }
  const chosen = typeof target === 'number' ? [target] : byRole[target]
  if (chosen.every((id) => brokers.includes(id))) return chosen
  const missing = typeof target === 'number' ? `broker ${target}` : `${target} now`
  throw new StreamBusError('USAGE', `the cluster has no ${missing}`, { remedy: `It has ${brokersText(brokers)}.` })
}

/** Throws USAGE if the cluster, or any partition, would have no majority without those brokers. */
export function refuseOutage(hit: readonly number[], { brokers, topics }: Layout): void {
  const losesMajority = (all: readonly number[]) => 2 * all.filter((id) => !hit.includes(id)).length <= all.length
  const topic = topics.find(({ partitions }) => partitions.some(({ replicas }) => losesMajority(replicas)))
  if (topic === undefined && !losesMajority(brokers)) return
  const victim = losesMajority(brokers) ? 'the cluster' : `the topic "${topic!.name}"`
  throw new StreamBusError('USAGE', `a fault on ${brokersText(hit)} would make ${victim} unavailable`, {
    remedy: `${hit.length === 1 ? 'Give the topic three copies, or add' : 'Add'} --allow-outage if you accept that.`,
  })
}
