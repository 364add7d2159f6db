/**
 * A worker that takes, runs and settles jobs, and dies of poison. Ours number their takes, and Kafka's don't.
 * Runs on: the process that simulates. Touches: the timeline, the front ends.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import type { Outcome, Settlement } from '#core/coordinators/share/messages.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import type { QueueCaller, Queues, Take, Taken, TakenPart } from '#core/frontend/queues/queues.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { group, type QueueWorld } from './queue-world.js'
import type { SimHost } from './sim-host.js'

const lockMs = 2 * queueLimits.minLockMs

function idsIn(partition: number, { offset, count }: { offset: number; count: number }): string[] {
  return Array.from({ length: count }, (_, index) => `${partition}:${offset + index}`)
}

export class SimWorker {
  readonly id: string
  isOver = false
  /** When its present take began. */
  takingSinceMs: number | undefined
  private readonly world: QueueWorld
  private readonly host: SimHost
  private readonly frontEnds: readonly Queues[]
  private readonly caller = { account: brokerAccount, isClosed: false } as QueueCaller
  private readonly isKafka: boolean
  private readonly concurrency: number
  private readonly finished: Settlement[] = []
  private runningCount = 0
  private wake: (() => void) | undefined

  constructor(world: QueueWorld, host: SimHost, frontEnds: readonly Queues[], id: string) {
    this.world = world
    this.host = host
    this.frontEnds = frontEnds
    this.id = id
    this.isKafka = !world.plan.isCommitted || world.random.chance(0.2)
    this.concurrency = world.random.pick([1, 3, 10])
    void world.attempt(this.work())
    this.renewSoon()
  }

  /** Without `how`, the broker doesn't notice. */
  end(how?: 'giveBack' | 'release' | 'lost'): void {
    if (this.isOver) return
    this.world.tell(`${this.id} ends: ${how ?? 'silently'}`)
    this.isOver = true
    Object.assign(this.caller, { isClosed: true })
    const name = { group, worker: this.id }
    if (how !== undefined) void this.world.attempt(this.frontEnd.leave(this.caller, { ...name, from: null, how }))
  }

  private get frontEnd(): Queues {
    return this.world.random.pick(this.frontEnds)
  }

  private async work(): Promise<void> {
    for (let number = 1; !this.isOver; number++) {
      while (this.runningCount >= this.concurrency) await new Promise<void>((resolve) => (this.wake = resolve))
      const maxRecords = this.concurrency - this.runningCount
      this.takingSinceMs = this.world.timeline.nowMs
      const taken = await this.ask({ maxRecords, number: this.isKafka ? 0 : number })
      this.takingSinceMs = undefined
      for (const part of taken?.parts ?? []) this.start(part)
      if (taken !== undefined && !this.isKafka && !this.isOver) this.checkNoneHidden(number, taken)
    }
  }

  /** Its renewals would keep such a job from all workers. */
  private checkNoneHidden(number: number, { parts }: Taken): void {
    const known = new Set(parts.flatMap(({ partition, ranges }) => ranges.flatMap((range) => idsIn(partition, range))))
    for (const [run, { partition }] of this.host.queue?.workers.get(this.id)?.runs ?? []) {
      const hidden = run.takeNumber === number ? idsIn(partition, run).find((id) => !known.has(id)) : undefined
      if (hidden !== undefined) throw new Error(`1: job ${hidden} is locked for ${this.id}, which never got it`)
    }
  }

  private async ask(fields: Partial<Take>): Promise<Taken | undefined> {
    const { world, isKafka } = this
    const take = {
      group,
      worker: this.id,
      settlements: this.finished.splice(0),
      maxRecords: 0,
      number: 0,
      lockMs,
      from: [{ topicId: world.topicId, partitions: null }],
      maxBytes: world.random.chance(0.1) ? 1 : 1 << 20,
      waitMs: 10_000,
      isKafka,
      finishesBatch: isKafka,
      ...fields,
    }
    while (!this.isOver) {
      const taken = await world.attempt(this.frontEnd.take(this.caller, take))
      if (taken !== undefined) return taken
      await world.sleep(200)
    }
    return undefined
  }

  private start({ partition, ranges, batches }: TakenPart): void {
    const values = new Map<number, string>()
    for (const batch of batches) {
      for (const reader = new RecordReader().over(new RecordBatchView(batch)); reader.next();) {
        values.set(reader.offset, decodeUtf8(reader.value!, 0, reader.value!.length))
      }
    }
    for (const { offset: first, count, attempt, lock } of ranges) {
      for (let offset = first; offset < first + count; offset++) {
        if (values.get(offset) !== String(offset)) throw new Error(`job ${partition}:${offset} came without its record`)
        this.run(partition, offset, attempt, lock)
      }
    }
  }

  private run(partition: number, offset: number, attempt: number, lock: number): void {
    const { world } = this
    const { random } = world
    const { kind } = world.partitions[partition]!.records[offset]!
    this.runningCount++
    world.timeline.after(random.below(random.chance(0.02) ? 2 * lockMs : 60), () => {
      if (this.isOver) return
      if (kind === 'poison') return this.end(this.isKafka ? 'lost' : undefined)
      const fails = kind === 'failing' || (kind === 'flaky' && attempt === 1)
      const usual: Outcome = kind === 'invalid' ? 'reject' : fails ? 'release' : 'accept'
      const outcome = random.chance(0.02) ? 'giveBack' : usual
      const delayMs = random.chance(0.2) ? random.below(1500) : -1
      const range = { offset, count: 1, lock, outcome, delayMs, reason: usual === 'accept' ? '' : kind } as const
      this.finished.push({ topicId: world.topicId, partition, ranges: [range] })
      this.runningCount--
      if (this.takingSinceMs !== undefined) void world.attempt(this.ask({}))
      else this.wake?.()
    })
  }

  /** Some renewals fail to appear, so that a living worker can lose its locks. */
  private renewSoon(): void {
    const { world } = this
    world.timeline.after(world.hasFaults && world.random.chance(0.1) ? 2 * lockMs : lockMs / 3, () => {
      if (this.isOver) return
      const renewal = { group, worker: this.id, lockMs, timeoutMs: 0 }
      if (this.runningCount > 0) void world.attempt(this.frontEnd.renew(this.caller, renewal))
      this.renewSoon()
    })
  }
}
