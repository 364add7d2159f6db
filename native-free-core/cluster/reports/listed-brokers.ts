/**
 * The brokers that are advertised to Kafka clients: those that are up, and those that were up a moment ago.
 * Runs on: main. Touches: nothing. Its owner passes the time.
 *
 * librdkafka discards a broker that leaves the list, and a transaction that was talking to it can then hang forever.
 */
import type { KafkaAddresses } from './broker-report.js'
import { isCount, isText, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'

export interface ListedBroker {
  readonly brokerId: number
  readonly isUp: boolean
  /** Undefined if the broker has no Kafka listener. */
  readonly kafka: KafkaAddresses | undefined
}

/** What one broker passes on to another that has just started. */
export interface KnownAddress {
  readonly brokerId: number
  readonly kafka: KafkaAddresses
  readonly ageMs: number
}

/**
 * Longer than a failover or a restart takes. During this time, tools that query every broker wait for the absent one.
 */
export const absentListedMs = 30_000

const address = objectOf({ host: isText, port: isCount })
const kafka = objectOf({ internal: address, external: maybe(address) })
const isKnownList = listOf(objectOf({ brokerId: isCount, kafka, ageMs: isCount }))

export class ListedBrokers {
  private readonly seen = new Map<number, { readonly kafka: KafkaAddresses; readonly atMs: number }>()

  /**
   * `brokers` holds all the cluster's brokers with their current reports. A starting broker reports no address until it
   * listens. A broker that is cut off can't tell which others are gone, so it keeps them all.
   */
  update(brokers: readonly ListedBroker[], isCutOff: boolean, nowMs: number): ListedBroker[] {
    for (const id of this.seen.keys()) if (!brokers.some(({ brokerId }) => brokerId === id)) this.seen.delete(id)
    return brokers.flatMap((broker) => {
      const { brokerId, isUp, kafka } = broker
      if (isUp && kafka !== undefined) this.seen.set(brokerId, { kafka, atMs: nowMs })
      const seen = this.seen.get(brokerId)
      const isKept = seen !== undefined && (isCutOff || nowMs - seen.atMs < absentListedMs)
      if (isKept) return { brokerId, isUp: isUp && kafka !== undefined, kafka: seen.kafka }
      return isUp ? broker : []
    })
  }

  known(nowMs: number): KnownAddress[] {
    return Array.from(this.seen, ([brokerId, { kafka, atMs }]) => ({
      brokerId,
      kafka,
      ageMs: Math.round(nowMs - atMs),
    }))
  }

  /** Adopts the result of another broker's `known`, for the brokers that this one hasn't seen. */
  inherit(known: unknown, nowMs: number): void {
    if (!isKnownList(known)) return
    // The line above has checked the shape.
    for (const { brokerId, kafka, ageMs } of known as KnownAddress[]) {
      if (!this.seen.has(brokerId)) this.seen.set(brokerId, { kafka, atMs: nowMs - ageMs })
    }
  }
}
