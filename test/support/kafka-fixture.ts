/**
 * A broker with a Kafka listener in this process, and batches to send to it.
 * Runs on: the test's main thread. Touches: a temporary folder, free ports.
 */
import type { ConnectionOptions } from 'node:tls'
import { type BatchOptions, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import { type Broker, type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { KafkaClient } from './kafka-client.js'
import { smallBroker } from './small-broker.js'

/** The long stage repeats Kafka's tests with four. */
export const networkThreads = Number(process.env['STREAMBUS_TEST_NETWORK_THREADS'] ?? 1)

export const firstTimestamp = Date.now()

/** Each record is a millisecond later than the one before. */
export function batchOf(values: readonly string[], options: BatchOptions = {}): Uint8Array {
  const builder = new RecordBatchBuilder(256)
  for (const [index, value] of values.entries()) builder.append(null, Buffer.from(value), firstTimestamp + index)
  return builder.finish(options)
}

/** The values in a fetched partition, whose batches are not compressed. */
export function valuesOf(fetched: { readonly records: Uint8Array | null } | undefined): string[] {
  const bytes = Buffer.from(fetched!.records!)
  const values: string[] = []
  forEachBatch(bytes, 0, bytes.length, (batch) => {
    if (batch.validate() !== 'ok') throw new Error(`the batch at offset ${batch.baseOffset} is damaged`)
    const reader = new RecordReader().over(batch)
    while (reader.next()) values.push(bytes.toString('utf8', reader.valueStart, reader.valueEnd))
  })
  return values
}

export class KafkaFixture {
  readonly broker: Broker
  /** With the audit log, as JSON. */
  readonly logs: string[]

  /** For `metric`, if the broker has tokens. */
  token: string | undefined

  private constructor(broker: Broker, logs: string[]) {
    this.broker = broker
    this.logs = logs
  }

  static async start(options: BrokerOptions = {}): Promise<KafkaFixture> {
    const logs: string[] = []
    const note = (line: string): void => void logs.push(line)
    const log = { debug: () => undefined, info: note, warn: note, error: note }
    const small = { ...smallBroker, journalMemoryBytes: 8 << 20, diskReserveBytes: 1 }
    const usual = { temporary: true, kafkaPort: 0, networkThreads, log, onFatal: ({ message }: Error) => note(message) }
    return new KafkaFixture(await startBroker({ ...small, ...usual, ...options }), logs)
  }

  connect(tls?: ConnectionOptions): Promise<KafkaClient> {
    return KafkaClient.connect(this.broker.kafkaAddress, tls)
  }

  /** `name`: with its labels. */
  metric(name: string): Promise<number> {
    return metricAt(this.broker.port, name, this.token)
  }
}

export async function metricAt(port: number, name: string, token?: string): Promise<number> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`, { headers })).text()
  return Number(text.split(`\nstreambus_${name} `)[1]?.split('\n')[0])
}
