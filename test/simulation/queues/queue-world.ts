/**
 * What the parts of a queue's history share: time, chance, the topic, and the settings that the seed has chosen.
 * Runs on: the process that simulates. Touches: itself.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Random } from '../../../bench/support/random.js'
import { FakeTopics } from '../../support/group-fixture.js'
import { Timeline } from '../groups/timeline.js'
import { SimPartition } from './sim-partition.js'

export const group = 'jobs'
const wallStartMs = 1_700_000_000_000

/** The clocks at a step of the coordinator. */
export interface Moment {
  readonly steadyMs: number
  readonly wallMs: number
  /** The latest time that the wall clock has shown. */
  readonly highestMs: number
  readonly clockSteps: number
}

function planOf(random: Random) {
  const hasDelays = random.chance(0.7)
  return {
    hasDelays,
    /** Only workers fail, so nothing excuses a wait. */
    isGentle: random.chance(0.25),
    isCommitted: hasDelays || random.chance(0.6),
    isOrdered: random.chance(0.5),
    hasLetters: random.chance(0.85),
    backoffMs: random.pick([0, 100, 700]),
    budgetBytes: random.chance(0.15) ? 24_000 : 1 << 26,
    limits: { openJobs: random.pick([24, 60, 100_000]), minOpenJobs: 8, idleOpenJobs: 12, dyingJobs: 6 },
  }
}

export class QueueWorld {
  readonly timeline = new Timeline()
  readonly random: Random
  readonly plan: ReturnType<typeof planOf>
  readonly topics = new FakeTopics()
  readonly partitions: SimPartition[] = []
  readonly events: string[] = []
  topicId = ''
  hasFaults = true
  private failure: unknown
  private skewMs = 0
  private highestMs = 0
  private clockSteps = 0

  constructor(seed: number) {
    this.random = new Random(seed)
    this.plan = planOf(this.random)
    const deadId = this.topics.set('dead', 1)
    Object.assign(this.topics.topicById(deadId)!.partitions[0]!, { partitionId: 100 })
    for (let count = this.random.between(1, 3); count > 0; count--) this.addPartition()
  }

  /** A partition's id is its number. */
  addPartition(): void {
    this.partitions.push(new SimPartition())
    this.topicId = this.topics.set('jobs', this.partitions.length)
    const { configs, partitions } = this.topics.topicById(this.topicId)!
    if (this.plan.hasDelays) Object.assign(configs, { 'delay.max.ms': '1000000000' })
    for (const one of partitions) Object.assign(one, { partitionId: one.partition })
  }

  get wallMs(): number {
    return wallStartMs + this.timeline.nowMs + this.skewMs
  }

  get moment(): Moment {
    const { wallMs, clockSteps } = this
    return { steadyMs: this.timeline.nowMs, wallMs, highestMs: Math.max(this.highestMs, wallMs), clockSteps }
  }

  stepClock(ms: number): void {
    this.tell(`the clock moves by ${ms} ms`)
    this.highestMs = this.moment.highestMs
    this.skewMs += ms
    this.clockSteps++
  }

  /** Whether a fault of the broker or the network happens now. */
  fails(probability: number): boolean {
    return this.hasFaults && !this.plan.isGentle && this.random.chance(probability)
  }

  tell(event: string): void {
    this.events.push(`${this.timeline.nowMs} ${event}`)
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.timeline.after(ms, resolve))
  }

  /** Resolves with undefined after an error of the table. Any other error ends the history. */
  async attempt<Result>(work: Promise<Result>): Promise<Result | undefined> {
    return work.catch((error: unknown) => {
      if (!StreamBusError.is(error)) this.failure ??= error
      return undefined
    })
  }

  /** The product's promises settle between two actions. */
  async pass(ms: number): Promise<void> {
    const endMs = this.timeline.nowMs + ms
    do {
      await nextTurn()
      if (this.failure !== undefined) throw this.failure as Error
    } while (this.timeline.runNext(endMs))
  }
}
