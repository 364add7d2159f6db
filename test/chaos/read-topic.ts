/**
 * Reads a topic with our client, in the form that the checker takes.
 * Runs on: the process of a long run. Touches: the client's connections.
 */
import type { Client, ConsumedRecord } from '#src/client/index.js'
import type { Held } from './checker.js'

/** The partition stands in for the key, so the checker expects order in each partition. */
export function heldOf(record: ConsumedRecord): Held {
  return { partition: record.partition, offset: record.offset, key: `${record.partition}`, value: record.text() ?? '' }
}

export async function readTopic(client: Client, topic: string, signal?: AbortSignal): Promise<Held[]> {
  return Array.fromAsync(client.consumer({ topic, from: 'earliest', untilEnd: true, signal }).records(), heldOf)
}
