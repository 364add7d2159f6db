/**
 * Rules that a client must always follow, whatever the broker does, and the first violation of each.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { batchError, checkProducedBatch, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { decompressWith } from '#src/client/compression.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'

export const clientRules = {
  handshake: {
    about: 'says Hello and authenticates in the first frame',
    expected: 'Hello, then Authenticate with the token in the same frame',
    page: 'connect',
  },
  frames: {
    about: 'sends frames as documented',
    expected: 'binary frames of whole messages, with flags 0 and correlation ids that are not in use',
    page: 'connect',
  },
  batches: {
    about: 'builds correct record batches',
    expected: 'a header and records that agree with each other',
    page: 'produce',
  },
  limits: {
    about: 'keeps the limits',
    expected: 'no more than Hello allows, and at most five batches per partition without an answer',
    page: 'connect',
  },
  credit: {
    about: 'grants as much credit as it has received',
    expected: 'credit for the bytes of each delivery, once',
    page: 'consume',
  },
  ping: {
    about: 'sends Ping when it is idle',
    expected: 'a message at least every idleTimeoutMs',
    page: 'connect',
  },
} as const

export type RuleName = keyof typeof clientRules

/** A description of the first violation of each rule. */
export type Breaks = Map<RuleName, string>

const decompress = decompressWith(nodePlatform)

export interface SentRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly (readonly [name: string, value: Uint8Array | null])[]
}

/** Returns copies of the records in a client's batch. Throws the error that the real broker would return. */
export function recordsOf(sent: Uint8Array): SentRecord[] {
  const bytes = new Uint8Array(sent)
  const batch = new RecordBatchView(bytes)
  const damage = batch.validate()
  const problem = damage === 'ok' ? checkProducedBatch(batch.view, batch.position) : damage
  if (problem !== 'ok') throw batchError(problem, 'the record batch')
  if (batch.sizeBytes !== bytes.length) throw wrongBatch(`length is ${batch.sizeBytes - 12} for ${bytes.length} bytes`)
  const records: SentRecord[] = []
  const reader = new RecordReader().over(batch, decompress)
  let maxTimestamp = -1
  while (reader.next()) {
    const { key, value, headers, timestamp } = reader
    maxTimestamp = Math.max(maxTimestamp, timestamp)
    records.push({ key, value, headers: headers.map((header) => [header.key, header.value]) })
  }
  if (batch.maxTimestamp !== maxTimestamp && batch.maxTimestamp !== -1) {
    throw wrongBatch(`max timestamp is ${batch.maxTimestamp}, but the largest in the records is ${maxTimestamp}`)
  }
  return records
}

function wrongBatch(what: string): StreamBusError {
  return new StreamBusError('INVALID_RECORD', `the record batch is wrong: ${what}`)
}
