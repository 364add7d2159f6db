/**
 * A queue whose worker is mostly away. Some of its jobs are delayed, and some become dead letters.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Client } from '#src/index.js'
import type { Random } from '../../../bench/support/random.js'
import { quiet, untilCounts } from '../../support/queue-fixture.js'
import { until } from '../../support/until.js'
import { dayMs } from './aging-broker.js'
import { readAll, type Subject } from './subject.js'

interface JobsOptions {
  /** The share of the days of use on which a worker runs. One always runs on the last day. */
  readonly workChance: number
  /** The queue reads an ordinary topic, which takes no delays. */
  readonly topic?: string
}

/** Every fifth job fails for good. */
const isPoison = (job: number) => job % 5 === 0

export class Jobs implements Subject {
  private readonly name: string
  private readonly options: JobsOptions
  /** When each unfinished job is due. */
  private readonly waiting = new Map<number, number>()
  private readonly dead: number[] = []
  private addedCount = 0

  constructor(name: string, options: JobsOptions) {
    this.name = name
    this.options = options
  }

  async create(client: Client) {
    if (this.options.topic !== undefined) await client.admin().createTopic({ name: this.options.topic })
    await this.add(client, 0)
    if (this.options.workChance > 0) await this.work(client)
  }

  async use(client: Client, random: Random) {
    for (let count = 0; count < 6; count++) {
      const isDelayed = this.options.topic === undefined && random.chance(0.4)
      await this.add(client, isDelayed ? random.between(1, 365) * dayMs : 0)
    }
    if (random.chance(this.options.workChance)) await this.work(client)
  }

  async check(client: Client) {
    // Finished jobs may expire during the read.
    const valuesOf = async (topic: string) =>
      (await readAll(client, topic, { whenOutOfRange: 'earliest' })).map((record) => record.json())
    const stored = await valuesOf(this.options.topic ?? this.name)
    expect(stored, `the unfinished jobs of ${this.name}`).to.include.members([...this.waiting.keys()])
    if (this.dead.length === 0) return
    // A crash of the broker can write a letter twice.
    const letters = new Set(await valuesOf(`${this.name}.dead`))
    expect([...letters], `the dead letters of ${this.name}`).to.have.members(this.dead)
  }

  async finish(client: Client) {
    await this.work(client)
    await this.check(client)
  }

  private queueOf(client: Client) {
    return client.queue(this.name, { topic: this.options.topic })
  }

  private async add(client: Client, delayMs: number) {
    const job = this.addedCount++
    this.waiting.set(job, Date.now() + delayMs)
    await this.queueOf(client).add(job, delayMs > 0 ? { delay: delayMs } : {})
  }

  /** Runs a worker until it has had every job that is due, each once, and no other. */
  private async work(client: Client) {
    const due = [...this.waiting.keys()].filter((job) => this.waiting.get(job)! <= Date.now())
    const [queue, ran] = [this.queueOf(client), [] as number[]]
    const working = queue.work({ ...quiet, concurrency: 10 }, ({ value }) => {
      ran.push(value)
      if (isPoison(value)) throw Object.assign(new Error('poison'), { retriable: false })
    })
    for (const job of due) this.waiting.delete(job)
    this.dead.push(...due.filter(isPoison))
    await until(`${this.name} runs the jobs ${due}`, () => ran.length >= due.length)
    await untilCounts(queue, { delayed: this.waiting.size, dead: this.dead.length, expired: 0 })
    await Promise.all([queue.close(), working])
    expect(ran, `the jobs that ${this.name} ran`).to.have.members(due)
  }
}
