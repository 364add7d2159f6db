/**
 * Which partition of `__consumer_offsets` has a group's state: Kafka's rule, so that its tools find it as well.
 * Runs on: front-end threads, shards. Touches: nothing.
 */
export function groupPartitionOf(group: string, partitions: number): number {
  let hash = 0
  for (let index = 0; index < group.length; index++) hash = (Math.imul(hash, 31) + group.charCodeAt(index)) | 0
  // The smallest integer has no positive counterpart; Java counts it as 0.
  return hash === -(2 ** 31) ? 0 : Math.abs(hash) % partitions
}
