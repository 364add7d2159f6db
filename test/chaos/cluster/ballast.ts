/**
 * A second topic, whose bursts turn the journals over. A broker that misses one has to pull records to catch up.
 * Runs on: the process of a chaos run. Touches: that topic.
 */
import { createHash, randomBytes } from 'node:crypto'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import type { BrokerConnection } from '#src/tools/chaos/broker-connection.js'
import type { Testbed } from '#src/tools/chaos/testbed.js'

const topic = 'ballast'
const partitions = 6
const value = randomBytes(256 << 10)
const recordsPerBurst = 26
const patienceMs = 60_000

export class Ballast {
  private readonly testbed: Testbed
  /** The same in all partitions. */
  private start = 0
  private end = 0

  constructor(testbed: Testbed) {
    this.testbed = testbed
  }

  async create(): Promise<void> {
    const configs = { 'segment.bytes': 4 << 20 }
    await this.testbed.client.admin().createTopic({ name: topic, partitions, replicationFactor: 3, configs })
  }

  /** Writes 39 MiB. Then deletes all but the last half of it, so that an absent copy ends below the log start. */
  async burst(): Promise<void> {
    const { client } = this.testbed
    const producer = client.producer({ acks: -1 })
    const records = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value }))
    for (let count = 0; count < recordsPerBurst; count++, this.end++) {
      const wrong = (await producer.sendBatch(records)).find(({ offset }) => offset !== this.end)
      if (wrong !== undefined) throw new Error(`record ${this.end} of the ballast went to ${JSON.stringify(wrong)}`)
    }
    await producer.close()
    this.start = this.end - recordsPerBurst / 2
    await Promise.all(records.map(({ partition }) => client.admin().deleteRecords(topic, partition, this.start)))
  }

  /** Throws unless all brokers hold the same bytes. */
  async compareCopies(): Promise<void> {
    const { client, brokerConnections } = this.testbed
    const [info] = await client.admin().listTopics({ names: [topic] })
    for (const { partition, partitionId } of info!.partitions) {
      const digests = await Promise.all(
        brokerConnections.map((brokerConnection) => this.digestAt(brokerConnection, partitionId)),
      )
      if (new Set(digests).size > 1) throw new Error(`the copies of ballast-${partition} differ: ${digests.join(' ')}`)
    }
  }

  private async digestAt(brokerConnection: BrokerConnection, partitionId: number): Promise<string> {
    const hash = createHash('sha1')
    const endMs = performance.now() + patienceMs
    for (let offset = this.start; offset < this.end;) {
      if (performance.now() > endMs)
        throw new Error(`the ballast on broker ${brokerConnection.brokerId} ends at ${offset}`)
      const { batches } = await brokerConnection.fetch(partitionId, offset, patienceMs)
      hash.update(batches)
      forEachBatch(batches, 0, batches.length, ({ lastOffset }) => {
        offset = lastOffset + 1
      })
    }
    return hash.digest('hex')
  }
}
