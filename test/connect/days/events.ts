/**
 * An ordinary topic. Its records stay for a week after they were written, whatever their timestamps, and then they go.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Client } from '#src/index.js'
import type { Random } from '../../../bench/support/random.js'
import { dayMs } from './aging-broker.js'
import { readAll, type Subject } from './subject.js'

const leastLifeMs = 7 * dayMs
/** The sum of segment.ms, retention.ms and the longest outage, with a day to spare. */
const mostLifeMs = 19 * dayMs

export class Events implements Subject {
  private readonly topic: string
  private readonly ageInDays: readonly [least: number, most: number]
  /** By offset, which is also the record's value. */
  private readonly writtenMs: number[] = []

  constructor(topic: string, ageInDays: readonly [least: number, most: number]) {
    this.topic = topic
    this.ageInDays = ageInDays
  }

  create(client: Client) {
    return client.admin().createTopic({ name: this.topic, partitions: 1 })
  }

  use(client: Client, random: Random) {
    const records = Array.from({ length: random.between(1, 20) }, () => ({
      value: this.writtenMs.push(Date.now()) - 1,
      timestampMs: Date.now() - random.between(...this.ageInDays) * dayMs,
    }))
    return client.topic(this.topic).producer().sendBatch(records)
  }

  async check(client: Client) {
    const found = (await readAll(client, this.topic)).map((record) => record.json())
    const youngerThan = (ms: number) => [...this.writtenMs.keys()].filter((at) => this.writtenMs[at] > Date.now() - ms)
    expect(found, `${this.topic} keeps its records for a week`).to.include.members(youngerThan(leastLifeMs))
    expect(youngerThan(mostLifeMs), `the old records of ${this.topic} expire`).to.include.members(found)
  }
}
