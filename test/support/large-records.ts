/**
 * Values that fill the largest batch.
 * Runs on: the test process. Touches: nothing.
 */
import { largestBatchBytes } from '#core/base/config/batch-limits.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { Client } from '#src/client/index.js'

export const largestLimit = { 'max.message.bytes': String(largestBatchBytes) }

/** With a key of one byte, its batch has exactly the largest size. */
export function largestValue(letter: string): Buffer {
  const builder = new RecordBatchBuilder(0)
  const sizeBytes = builder.sizeWith(Buffer.from('k'), new Uint8Array(largestBatchBytes - 100), [])
  return Buffer.alloc(2 * largestBatchBytes - 100 - sizeBytes, letter)
}

/** A value in few words, because a failed comparison would print all of it. */
export function summaryOf(value: Uint8Array | string | null | undefined): string {
  const bytes = Buffer.from(value ?? '')
  const isWhole = bytes.equals(Buffer.alloc(bytes.length, bytes[0]))
  return `${bytes.length} times ${isWhole ? bytes[0] : 'several bytes'}`
}

export async function summariesIn(client: Client, topic: string, filter?: string): Promise<string[]> {
  const summaries: string[] = []
  for await (const { value } of client.consumer({ topic, filter, untilEnd: true }).records()) {
    summaries.push(summaryOf(value))
  }
  return summaries
}
