/**
 * A new broker and client for each test of a suite, with short ways to write and read JSON.
 * Runs on: the test process. Touches: a temporary data folder.
 */
import { silentLog } from '#src/broker/process/log-sink.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect, type ProducerRecord, type StreamBusError } from '#src/client/index.js'

export async function entriesOf(client: Client, topic: string): Promise<[string, unknown][]> {
  const entries: [string, unknown][] = []
  for await (const batch of client.consumer({ topic, untilEnd: true })) {
    for (const record of batch) entries.push([record.keyText()!, record.json()])
  }
  return entries
}

export function failureOf(work: Promise<unknown>): Promise<StreamBusError> {
  return work.then(
    () => Promise.reject(new Error('it succeeded')),
    (error: StreamBusError) => error,
  )
}

export class OneBroker {
  broker!: Broker
  client!: Client
  warnings: string[] = []
  readonly live = { onWarning: ({ message }: Error) => void this.warnings.push(message) }
  readonly toEnd = { ...this.live, untilEnd: true }

  constructor() {
    beforeEach(async () => {
      const small = { shards: 1, pinShards: false, compactionCheckIntervalMs: 20, log: silentLog }
      this.broker = await startBroker({ temporary: true, port: 0, ...small })
      this.client = await connect({ server: this.broker.url })
      this.warnings = []
    })
    afterEach(async () => {
      try {
        await this.client.close()
      } finally {
        await this.broker.close()
      }
    })
  }

  async create(topics: Record<string, number>): Promise<void> {
    for (const [name, partitions] of Object.entries(topics)) {
      await this.client.admin().createTopic({ name, partitions, configs: { 'retention.ms': -1 } })
    }
  }

  async send(topic: string, records: [key: string, value: unknown, timestampMs?: number, partition?: number][]) {
    const producer = this.client.topic(topic).producer()
    await producer.sendBatch(
      records.map(([key, value, timestampMs, partition]) => ({ key, value, timestampMs, partition })),
    )
    await producer.close()
  }

  /** Waits for the markers of committed transactions first. */
  async entries(topic: string): Promise<[string, unknown][]> {
    const isEnding = ({ state }: { state: string }) => state !== 'open'
    while ((await this.client.admin().listTransactions()).transactions.some(isEnding));
    return entriesOf(this.client, topic)
  }

  async values(topic: string): Promise<unknown[]> {
    return (await this.entries(topic)).map(([, value]) => value)
  }

  /** Resolves with a function that ends the transaction. */
  leaveOpen(record: ProducerRecord): Promise<(how: 'commit' | 'abort') => Promise<unknown>> {
    return new Promise((resolve) => {
      const ended: Promise<unknown> = this.client.producer({ transactionalId: 'other' }).transaction(async (tx) => {
        await tx.send(record)
        await new Promise<void>((commit, abort) =>
          resolve((how) => {
            if (how === 'commit') commit()
            else abort(new Error('on purpose'))
            return how === 'commit' ? ended : failureOf(ended)
          }),
        )
      })
    })
  }
}
