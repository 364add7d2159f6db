/**
 * Lists the subscriptions that are furthest behind, and their owners, to help an operator find a slow consumer.
 * Runs on: main. Touches: the subscriptions of all sessions, reading.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { Subscription } from '#core/frontend/reads/subscriptions.js'

export interface Subscribed {
  readonly principal: Principal
  readonly remoteAddress: string
  readonly subscriptions: ReadonlyMap<number, Pick<Subscription, 'partitionId' | 'nextOffset' | 'state'>>
}

export interface SlowSubscription {
  readonly topic: string
  readonly partition: number
  readonly principal: string
  readonly address: string
  readonly nextOffset: number
  /** The number of records that it hasn't received yet. */
  readonly lag: number
}

export interface SlowSources {
  readonly sessions: Iterable<Subscribed>
  placeOf(partitionId: number): PartitionPlace | undefined
  /** The high watermark. May reject. */
  endOf(partitionId: number): Promise<number>
}

const maxShown = 20
const maxPartitionsAsked = 400
/** A stalled shard must not keep the operator from seeing the rest of the status. */
const patienceMs = 1000

export async function slowSubscriptions({ sessions, placeOf, endOf }: SlowSources): Promise<SlowSubscription[]> {
  const ends = new Map<number, number>()
  const behind: { session: Subscribed; partitionId: number; nextOffset: number }[] = []
  for (const session of sessions) {
    for (const { partitionId, nextOffset, state } of session.subscriptions.values()) {
      // A subscription at the tail has no lag.
      if (state === 'tail' || (!ends.has(partitionId) && ends.size === maxPartitionsAsked)) continue
      ends.set(partitionId, 0)
      behind.push({ session, partitionId, nextOffset })
    }
  }
  if (behind.length === 0) return []
  const questions = [...ends.keys()].map(async (partitionId) => {
    ends.set(partitionId, await endOf(partitionId).catch(() => 0))
  })
  await Promise.race([Promise.all(questions), delay(patienceMs, undefined, { ref: false })])
  return behind
    .map((one) => ({ ...one, lag: ends.get(one.partitionId)! - one.nextOffset }))
    .filter(({ lag }) => lag > 0)
    .sort((one, other) => other.lag - one.lag)
    .slice(0, maxShown)
    .flatMap(({ session, partitionId, nextOffset, lag }) => {
      const place = placeOf(partitionId)
      if (place === undefined) return []
      const { principal, remoteAddress: address } = session
      const [topic, partition] = [place.topic.name, place.partition.partition]
      return { topic, partition, principal: principal.name.slice(0, 100), address, nextOffset, lag }
    })
}
