/**
 * What has to hold of a consumer group whatever happens. It sees what members finish and what the coordinator's answers
 * say, in their order, and throws when the two contradict each other.
 * Runs on: the process that simulates. Touches: itself.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'

export type PartitionKey = `${Uuid}/${number}`

export const keyOf = (topicId: Uuid, partition: number): PartitionKey => `${topicId}/${partition}`

export class GroupJudge {
  /** Each partition's records below this were finished by some member. */
  private readonly finished = new Map<PartitionKey, number>()
  private readonly committed = new Map<PartitionKey, number>()
  private readonly owners = new Map<PartitionKey, string>()
  private resetStep = 0
  /** Members that have done nothing to lose their place must let go before another gets their partition. */
  readonly holders: { readonly memberId: string; rightlyHolds(key: PartitionKey): boolean }[] = []

  /** A member has finished the records of a partition up to `end`. */
  finish(key: PartitionKey, start: number, end: number): void {
    const before = this.finishedOf(key)
    if (start > before) throw new Error(`records ${before} to ${start - 1} of ${key} are skipped`)
    this.finished.set(key, Math.max(before, end))
  }

  finishedOf(key: PartitionKey): number {
    return this.finished.get(key) ?? 0
  }

  /**
   * An operator set offsets, or deleted the group, in this step. Whether a crash undid it is not known until an answer
   * to a later step says so.
   */
  reset(step: number): void {
    this.resetStep = step
    this.committed.clear()
  }

  /** An answer says that the member owns the partition. */
  assign(key: PartitionKey, memberId: string): void {
    const holder = this.holders.find((one) => one.memberId !== memberId && one.rightlyHolds(key))
    if (holder !== undefined) throw new Error(`${memberId} gets ${key}, which ${holder.memberId} still reads`)
    this.owners.set(key, memberId)
  }

  /** The same with its committed offset. `offset`: -1 for none. */
  own(step: number, key: PartitionKey, memberId: string, offset: number): void {
    this.assign(key, memberId)
    if (step <= this.resetStep) return
    const committed = this.committed.get(key) ?? -1
    if (offset < committed) throw new Error(`${key}: offset ${committed} was committed, and ${offset} is returned`)
    if (offset > this.finishedOf(key)) throw new Error(`${key}: nobody finished the records below offset ${offset}`)
    this.committed.set(key, offset)
  }

  /** An answer says that an offset is committed. */
  commit(step: number, key: PartitionKey, memberId: string, offset: number): void {
    const owner = this.owners.get(key)
    if (owner !== memberId) throw new Error(`${key} belongs to ${owner}, and ${memberId} committed offset ${offset}`)
    if (offset > this.finishedOf(key)) throw new Error(`${key}: offset ${offset} is committed, but not finished`)
    if (step <= this.resetStep) return
    const committed = this.committed.get(key) ?? -1
    if (offset < committed) throw new Error(`${key}: the committed offset went back from ${committed} to ${offset}`)
    this.committed.set(key, offset)
  }
}
