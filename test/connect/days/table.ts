/**
 * A table by key, and a group that copies it on the first day, pauses, and continues on the last.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Client, ConsumedRecord } from '#src/index.js'
import type { Random } from '../../../bench/support/random.js'
import { applyTo, readAll, type Subject } from './subject.js'

const topic = 'accounts'
const group = 'mirror'
const keys = Array.from({ length: 40 }, (_, index) => `account-${index}`)
const placeOf = ({ partition, offset }: ConsumedRecord) => `${partition}:${offset}`

export class Table implements Subject {
  private readonly rows = new Map<string, number>()
  private writeCount = 0
  private readBeforePause: ConsumedRecord[]

  async create(client: Client) {
    await client.admin().createTopic({ name: topic, partitions: 2, configs: { 'key.index': 'latest' } })
    await Promise.all(keys.map((key) => this.put(client, key)))
    this.readBeforePause = await this.readAsGroup(client)
  }

  async use(client: Client, random: Random) {
    for (let count = 0; count < 6; count++) {
      const key = random.pick(keys)
      if (random.chance(0.6)) await this.put(client, key)
      else await this.delete(client, key)
    }
  }

  async check(client: Client) {
    const values = await Promise.all(keys.map((key) => client.topic(topic).get(key)))
    expect(values, 'the values by key').to.deep.equal(keys.map((key) => this.rows.get(key)))
    expect(applyTo(new Map(), await readAll(client, topic)), "the table's records").to.deep.equal(this.rows)
  }

  async finish(client: Client) {
    expect((await readAll(client, topic)).length, 'compaction has run').to.be.below(this.writeCount)
    const records = [...this.readBeforePause, ...(await this.readAsGroup(client))]
    expect(new Set(records.map(placeOf)).size, 'the paused group repeats no record').to.equal(records.length)
    expect(applyTo(new Map(), records), "the paused group's copy").to.deep.equal(this.rows)
  }

  private put(client: Client, key: string) {
    this.rows.set(key, ++this.writeCount)
    return client.topic(topic).put(key, this.writeCount)
  }

  private delete(client: Client, key: string) {
    this.rows.delete(key)
    this.writeCount++
    return client.topic(topic).delete(key)
  }

  private async readAsGroup(client: Client) {
    const records: ConsumedRecord[] = []
    const consumer = client.consumer({ topic, group, untilEnd: true })
    await consumer.run({ eachRecord: (record) => void records.push(record) })
    await consumer.close()
    return records
  }
}
