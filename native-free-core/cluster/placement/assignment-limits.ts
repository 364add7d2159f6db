/**
 * Refuses assignments that would give a broker too many partitions, or the cluster too many replica sets.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage } from '../metadata/metadata-image.js'
import { pinnedSetKey } from './assignments.js'
import { homeOf } from './partition-load.js'
import { brokersAt, placesOf } from './placement-change.js'
import type { Assignment } from './placement-commands.js'
import { CountMap } from './count-map.js'

/** Throws TOO_MANY_PARTITIONS. The partitions may be new. A request that doesn't make things worse is accepted. */
export function checkAssignmentLimits(image: MetadataImage, asked: readonly Assignment[], maxPartitions: number): void {
  const cluster = image.cluster!
  const copies = new CountMap()
  const setKeys = new Set<string>()
  const count = ({ partitionId, brokerIds }: Assignment, holders: readonly number[]): number[] => {
    if (brokerIds.length > 1) setKeys.add(pinnedSetKey(partitionId % cluster.slotCount, brokerIds))
    const added = brokerIds.filter((id) => !holders.includes(id))
    for (const id of added) copies.add(id)
    return added
  }
  const holdersById = new Map<number, number[]>()
  for (const { partition } of placesOf(image)) {
    const { partitionId, assigned = [], wanted = [] } = partition
    const holders = brokersAt(cluster, homeOf(partition))
    for (const id of holders) copies.add(id)
    count({ partitionId, brokerIds: assigned }, assigned)
    holdersById.set(partitionId, [...holders, ...count({ partitionId, brokerIds: wanted }, holders)])
  }
  const setsBefore = setKeys.size
  const growing = new Set(asked.flatMap((one) => count(one, holdersById.get(one.partitionId) ?? [])))
  for (const id of growing) {
    if (copies.of(id) <= maxPartitions) continue
    const what = `broker ${id} would hold ${copies.of(id)} partitions, and has room for ${maxPartitions}`
    throw new StreamBusError('TOO_MANY_PARTITIONS', `${what}; assign some to other brokers`)
  }
  if (setKeys.size <= Math.max(setsBefore, fixedLimits.pinnedSets)) return
  const what = `the assignments would need ${setKeys.size} replica sets, and the limit is ${fixedLimits.pinnedSets}`
  throw new StreamBusError('TOO_MANY_PARTITIONS', `${what}; use fewer different lists of brokers`)
}
