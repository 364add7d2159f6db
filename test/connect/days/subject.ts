/**
 * One use of a broker, with a model of what the broker must still have.
 * Runs on: the test process.
 */
import type { Client, ConsumedRecord } from '#src/index.js'
import type { Random } from '../../../bench/support/random.js'

export interface Subject {
  create(client: Client): Promise<unknown>
  /** Does a day's work, and notes it in the model. */
  use(client: Client, random: Random): Promise<unknown>
  /** Compares the broker with the model after time has passed, and changes nothing. */
  check(client: Client): Promise<unknown>
  /** Those who were away return on the last day. */
  finish?(client: Client): Promise<unknown>
}

export function readAll(client: Client, topic: string, options = {}): Promise<ConsumedRecord[]> {
  return Array.fromAsync(client.consumer({ topic, from: 'earliest', untilEnd: true, ...options }).records())
}

/** Applies the records of a table to a copy of it. */
export function applyTo<T>(rows: Map<string, T>, records: readonly ConsumedRecord[]): Map<string, T> {
  for (const record of records) {
    if (record.value === null) rows.delete(record.keyText()!)
    else rows.set(record.keyText()!, record.json())
  }
  return rows
}
