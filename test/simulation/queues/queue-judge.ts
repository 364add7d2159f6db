/**
 * A model of each job, kept from the coordinator's requests and answers alone. A violation begins with the number of
 * its invariant, as in ../README.md.
 * Runs on: the process that simulates. Touches: itself; it reads the partitions.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { decode } from '#core/coordinators/common/shapes.js'
import {
  type Answered,
  type Asked,
  type Letter,
  type LockedRange,
  type Settled,
  type ShareMessageName,
  shareMessages,
} from '#core/coordinators/share/messages.js'
import type { ShareGroup } from '#core/coordinators/share/share-group.js'
import type { Moment, QueueWorld } from './queue-world.js'
import type { SimRecord } from './sim-partition.js'

interface Lock {
  readonly worker: string
  readonly number: number
  /** It can't run out before this time. */
  untilMs: number
  hasCompany: boolean
}

class Job {
  readonly id: string
  readonly partition: number
  readonly record: SimRecord
  outcome: 'accepted' | 'rejected' | undefined
  lock: Lock | undefined
  /** The count is uncertain if a worker gives back a lock that may have run out. */
  leastAttempts = 0
  mostAttempts = 0
  backoff: { readonly untilMs: number; readonly clockSteps: number } | undefined
  wasLostInCompany = false
  hasBegun = false
  hasLetter = false
  isRedriven = false

  constructor(partition: number, record: SimRecord) {
    this.id = `${partition}:${record.offset}`
    this.partition = partition
    this.record = record
  }
}

type Observers = { [Name in ShareMessageName]?: (asked: Asked<Name>, answer: Answered<Name>) => void }
const names = new Map(Object.entries(shareMessages).map(([name, { api }]) => [api, name as ShareMessageName]))

export class QueueJudge {
  readonly counts = { deliveries: 0, acceptances: 0, letters: 0, resets: 0, redrives: 0 }
  /** The lowest and the highest limit of attempts that the queue may have had. */
  readonly limits = { least: Number.POSITIVE_INFINITY, most: 0 }
  private readonly world: QueueWorld
  private readonly jobs = new Map<SimRecord, Job>()
  private readonly locked = new Set<Job>()
  private readonly floors: number[] = []
  /** Their letters may have been ordered before a reset. */
  private readonly failedBeforeReset = new Set<SimRecord>()
  private now!: Moment

  private readonly observers: Observers = {
    take: (asked, answer) => this.take(asked, answer),
    renew: ({ worker, lockMs }) => {
      for (const { lock } of this.liveJobsOf(worker)) lock!.untilMs = this.now.steadyMs + lockMs
    },
    leave: (asked) => this.leave(asked),
    orders: (_, { letters }) => {
      for (const letter of letters.flatMap((order) => order.letters)) this.letterOrdered(letter)
    },
    reset: ({ starts }) => {
      for (const { partition, offset } of starts) this.reset(partition, offset)
    },
    reopen: ({ partition, jobs }, count) => {
      for (const { offset } of jobs.slice(0, count)) this.redrive(partition, offset)
    },
  }

  constructor(world: QueueWorld) {
    this.world = world
  }

  /** Call it for each answer that no failover can undo, in the order of the steps. */
  see(api: number, asked: Uint8Array, answer: Uint8Array, moment: Moment): void {
    const name = names.get(api)!
    const { request, response } = shareMessages[name]
    const observe = this.observers[name] as ((asked: unknown, answer: unknown) => void) | undefined
    this.now = moment
    observe?.(decode<unknown>(request, asked), decode<unknown>(response, answer))
  }

  jobAt(partition: number, offset: number): Job {
    const record = this.world.partitions[partition]!.records[offset]!
    if (!this.jobs.has(record)) this.jobs.set(record, new Job(partition, record))
    return this.jobs.get(record)!
  }

  private jobsIn(partition: number, { offset, count }: Pick<LockedRange, 'offset' | 'count'>): Job[] {
    return Array.from({ length: count }, (_, index) => this.jobAt(partition, offset + index))
  }

  /** The records that are the queue's jobs. */
  allJobs(partitions = [...this.world.partitions.keys()]): Job[] {
    return partitions
      .flatMap((at) => this.jobsIn(at, { offset: 0, count: this.world.partitions[at]!.records.length }))
      .filter((job) => this.isJob(job))
  }

  private isJob({ record, partition, isRedriven }: Job): boolean {
    const isVisible = record.state === 'committed' || !this.world.plan.isCommitted
    return isRedriven || (record.kind !== 'marker' && isVisible && record.offset >= (this.floors[partition] ?? 0))
  }

  isGone({ partition, record }: Job): boolean {
    return this.world.partitions[partition]!.isGone(record)
  }

  /** Whether the queue may be done with it. */
  isFinished(job: Job): boolean {
    const mayBeDropped = !this.world.plan.hasLetters && this.hasFailed(job)
    return job.outcome === 'accepted' || job.hasLetter || mayBeDropped || this.isGone(job)
  }

  private hasFailed({ outcome, mostAttempts }: Job): boolean {
    return outcome === 'rejected' || (outcome === undefined && mostAttempts >= this.limits.least)
  }

  private isLive({ lock }: Job): boolean {
    return lock !== undefined && lock.untilMs > this.now.steadyMs
  }

  private liveJobsOf(worker: string): Job[] {
    return [...this.locked].filter((job) => job.lock!.worker === worker && this.isLive(job))
  }

  private take({ worker, settlements }: Asked<'take'>, { stale, taken, lockMs }: Answered<'take'>): void {
    for (const [index, { partition, ranges }] of settlements.entries()) {
      const range = ranges[0]!
      const jobs = this.jobsIn(partition, range)
      const isHeld = jobs.every(({ lock }) => lock?.number === range.lock)
      if (!stale.includes(index)) {
        if (!isHeld) throw new Error(`3: a stale receipt has settled job ${jobs[0]!.id}`)
        for (const job of jobs) this.settle(job, range)
      } else if (isHeld && jobs.every((job) => this.isLive(job))) {
        throw new Error(`3: job ${jobs[0]!.id} has lost its lock before the end of its term`)
      }
    }
    const delivered = taken.flatMap(({ partition, ranges }) =>
      ranges.flatMap((range) => this.jobsIn(partition, range).map((job) => this.deliver(job, worker, range, lockMs))),
    )
    const held = delivered.length === 0 ? [] : this.liveJobsOf(worker)
    if (held.length === 1) return
    for (const { id, lock, mostAttempts } of held) {
      lock!.hasCompany = true
      if (mostAttempts > this.limits.most) throw new Error(`4: job ${id} has an extra attempt, and company`)
    }
  }

  private deliver(job: Job, worker: string, { attempt, lock }: LockedRange, lockMs: number): void {
    const { steadyMs } = this.now
    this.world.tell(`${worker} gets ${job.id}, attempt ${attempt}, at ${steadyMs}`)
    if (job.lock?.number === lock && job.lock.worker === worker) return void (job.lock.untilMs = steadyMs + lockMs)
    if (!this.isJob(job)) throw new Error(`5: ${job.id} was delivered, but is no job: ${JSON.stringify(job.record)}`)
    if (job.outcome !== undefined) throw new Error(`2: job ${job.id} was ${job.outcome}, and is delivered again`)
    if (this.isLive(job)) throw new Error(`3: job ${job.id} has two locks`)
    if (attempt <= job.leastAttempts || attempt > Math.min(job.mostAttempts, this.limits.most) + 1) {
      throw new Error(`4: job ${job.id} has attempt ${attempt} after ${job.mostAttempts}`)
    }
    this.checkTime(job)
    if (this.world.plan.isOrdered && job.record.key !== undefined) this.checkLine(job)
    job.lock = { worker, number: lock, untilMs: steadyMs + lockMs, hasCompany: false }
    job.leastAttempts = job.mostAttempts = attempt
    job.backoff = undefined
    job.hasBegun = true
    job.wasLostInCompany = false
    this.locked.add(job)
    this.counts.deliveries++
  }

  private checkTime({ id, record, backoff }: Job): void {
    const { wallMs, highestMs, clockSteps } = this.now
    if (record.isDelayed && record.timeMs > highestMs) throw new Error(`5: job ${id} is delivered before it is due`)
    if (backoff !== undefined && backoff.untilMs > (backoff.clockSteps === clockSteps ? wallMs : highestMs)) {
      throw new Error(`5: job ${id} is delivered in its backoff`)
    }
  }

  /** Delayed and redriven jobs join their line at a time that only the coordinator knows. */
  private checkLine(job: Job): void {
    const hasPlace = ({ record, isRedriven }: Job): boolean => !record.isDelayed && !isRedriven
    for (const record of this.world.partitions[job.partition]!.records) {
      if (record.key !== job.record.key || record === job.record) continue
      const other = this.jobAt(job.partition, record.offset)
      if (this.isLive(other)) throw new Error(`3: jobs ${other.id} and ${job.id} have one key, and both run`)
      const isAhead = other.hasBegun || (hasPlace(job) && hasPlace(other) && record.offset < job.record.offset)
      if (isAhead && this.isJob(other) && !this.isFinished(other)) {
        throw new Error(`3: job ${job.id} has overtaken ${other.id}, which has the same key`)
      }
    }
  }

  private settle(job: Job, { outcome, delayMs }: Pick<Settled, 'outcome' | 'delayMs'>): void {
    const { wallMs, clockSteps } = this.now
    this.world.tell(`${job.lock!.worker} settles ${job.id}: ${outcome}`)
    if (outcome === 'gone' && !this.isGone(job)) throw new Error(`1: job ${job.id} was taken for deleted`)
    if (outcome === 'accept') this.counts.acceptances++
    if (outcome === 'accept' || outcome === 'reject') job.outcome = `${outcome}ed`
    if (outcome === 'release') {
      job.backoff = { untilMs: wallMs + (delayMs >= 0 ? delayMs : this.world.plan.backoffMs), clockSteps }
    }
    if (outcome === 'giveBack') job.leastAttempts = --job.mostAttempts
    job.lock = undefined
    this.locked.delete(job)
  }

  private leave({ worker, how }: Asked<'leave'>): void {
    if (how === 'lost' && this.world.plan.isOrdered) return
    for (const job of this.locked) {
      if (job.lock!.worker !== worker) continue
      job.wasLostInCompany = how !== 'giveBack' && job.lock!.hasCompany
      if (how === 'giveBack') job.leastAttempts--
      if (how === 'giveBack' && this.isLive(job)) job.mostAttempts--
      job.lock = undefined
      this.locked.delete(job)
    }
  }

  private letterOrdered({ partition, offset, reason }: Letter): void {
    const job = this.jobAt(partition, offset)
    if (this.failedBeforeReset.has(job.record)) return
    if (!this.hasFailed(job) || this.isLive(job)) throw new Error(`4: job ${job.id} gets a letter, but hasn't failed`)
    if (job.wasLostInCompany || job.lock?.hasCompany === true) {
      throw new Error(`4: job ${job.id} gets a letter, but another job may have killed its worker`)
    }
    if (job.outcome === 'rejected' && reason !== job.record.kind) throw new Error(`6: ${job.id} has reason ${reason}`)
  }

  letterStored(partition: number, offset: number, value: string | undefined): void {
    const job = this.jobAt(partition, offset)
    this.world.tell(`letter of ${job.id}`)
    if (value !== String(offset) && !this.isGone(job)) throw new Error(`6: the letter of ${job.id} lacks its value`)
    job.hasLetter = true
    this.counts.letters++
  }

  private reset(partition: number, offset: number): void {
    this.world.tell(`reset of partition ${partition} to ${offset}`)
    this.floors[partition] = offset
    for (const [record, job] of this.jobs) {
      if (job.partition !== partition) continue
      if (this.isLive(job)) throw new Error(`3: a reset has taken job ${job.id} from its worker`)
      if (this.hasFailed(job)) this.failedBeforeReset.add(record)
      this.locked.delete(job)
      this.jobs.delete(record)
    }
    this.counts.resets++
  }

  private redrive(partition: number, offset: number): void {
    const old = this.jobAt(partition, offset)
    this.world.tell(`redrive of ${old.id}`)
    this.locked.delete(old)
    this.jobs.set(old.record, Object.assign(new Job(partition, old.record), { isRedriven: true }))
    this.counts.redrives++
  }

  checkMemory(queue: ShareGroup | undefined, chargedBytes: number): void {
    if (chargedBytes !== (queue?.heapBytes ?? 0)) throw new Error(`7: the queue is charged ${chargedBytes} bytes`)
    // Retries add reasons and workers come, whatever the budget says.
    if (chargedBytes > 2 * this.world.plan.budgetBytes) throw new Error(`7: the queue has ${chargedBytes} bytes`)
    for (const { openCount, partition } of queue?.windows() ?? []) {
      if (openCount > queueLimits.openJobs) throw new Error(`7: partition ${partition} has ${openCount} open jobs`)
    }
  }
}
