/**
 * Partitions of several topics, each with a value: who owns it, or since which epoch.
 * Runs on: shard workers. Touches: itself.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'

export class PartitionMap<Value> {
  private readonly topics = new Map<Uuid, Map<number, Value>>()
  private count = 0

  get size(): number {
    return this.count
  }

  get topicCount(): number {
    return this.topics.size
  }

  get(topicId: Uuid, partition: number): Value | undefined {
    return this.topics.get(topicId)?.get(partition)
  }

  has(topicId: Uuid, partition: number): boolean {
    return this.topics.get(topicId)?.has(partition) === true
  }

  of(topicId: Uuid): ReadonlyMap<number, Value> | undefined {
    return this.topics.get(topicId)
  }

  hasTopic(topicId: Uuid): boolean {
    return this.topics.has(topicId)
  }

  set(topicId: Uuid, partition: number, value: Value): void {
    let partitions = this.topics.get(topicId)
    if (partitions === undefined) {
      partitions = new Map()
      this.topics.set(topicId, partitions)
    }
    if (!partitions.has(partition)) this.count++
    partitions.set(partition, value)
  }

  delete(topicId: Uuid, partition: number): void {
    const partitions = this.topics.get(topicId)
    if (partitions?.delete(partition) !== true) return
    this.count--
    if (partitions.size === 0) this.topics.delete(topicId)
  }

  /** `visit` may delete the partition that it is called with. */
  forEach(visit: (topicId: Uuid, partition: number, value: Value) => void): void {
    for (const [topicId, partitions] of this.topics) {
      for (const [partition, value] of partitions) visit(topicId, partition, value)
    }
  }

  /** Returns rows sorted by topic id and partition, so that equal maps give equal rows. */
  rows(): { readonly topicId: Uuid; readonly partitions: number[]; readonly values: Value[] }[] {
    return Array.from(this.topics.keys())
      .sort()
      .map((topicId) => {
        const partitions = this.topics.get(topicId)!
        const numbers = Array.from(partitions.keys()).sort((a, b) => a - b)
        return { topicId, partitions: numbers, values: numbers.map((number) => partitions.get(number)!) }
      })
  }
}

/** The partitions that a member has, each with the epoch in which it got them. In a target, the value is 0. */
export type PartitionSet = PartitionMap<number>

/** Whether `one` has a partition that `other` lacks. */
export function hasMore(one: PartitionSet, other: PartitionMap<unknown>): boolean {
  if (one.size > other.size) return true
  let isMore = false
  one.forEach((topicId, partition) => {
    isMore ||= !other.has(topicId, partition)
  })
  return isMore
}
