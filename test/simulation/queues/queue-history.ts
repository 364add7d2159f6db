/**
 * One history of a queue: producers, workers and an operator under faults, then a calm in which everything must finish.
 * Runs on: the process that simulates. Touches: `queueLimits`, which it lowers so that small histories reach them.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { hasWork, isBlockedByLetters } from '#core/coordinators/share/locks.js'
import type { Answered, Asked, ShareMessageName } from '#core/coordinators/share/messages.js'
import { brokerCaller } from '#core/frontend/groups/broker-caller.js'
import type { Queues } from '#core/frontend/queues/queues.js'
import { QueueJudge } from './queue-judge.js'
import { group, QueueWorld } from './queue-world.js'
import { SimFrontEnd } from './sim-front-end.js'
import { SimHost } from './sim-host.js'
import { hashOf, type JobKind, type NewRecord } from './sim-partition.js'
import { SimWorker } from './sim-worker.js'

const faultsMs = 12_000
const dayMs = 86_400_000
/** A waiting take asks again after ten seconds, which must not be what wakes it. */
const promptMs = 2000

export async function runQueueHistory(seed: number): Promise<Record<string, number>> {
  const world = new QueueWorld(seed)
  const limits = { ...queueLimits }
  Object.assign(queueLimits, world.plan.limits)
  try {
    return await new QueueHistory(world).run()
  } catch (error) {
    const events = world.events.slice(-Number(process.env['STREAMBUS_EVENTS'] ?? 30)).join('\n')
    const replay = `replay: npm run simulate -- queues --seeds 1 --seed ${seed}`
    throw new Error(`${(error as Error).message}\n${JSON.stringify(world.plan)}\n${events}\n${replay}`, {
      cause: error,
    })
  } finally {
    Object.assign(queueLimits, limits)
  }
}

class QueueHistory {
  private readonly world: QueueWorld
  private readonly judge: QueueJudge
  private readonly host: SimHost
  private readonly frontEnds: readonly Queues[]
  private workers: SimWorker[] = []
  private workerCount = 0
  private awayUntilMs = 0
  private wantedWorkers = 0
  private isOperating = false
  private readonly idleSinceMs = new Map<SimWorker, number>()

  constructor(world: QueueWorld) {
    this.world = world
    this.judge = new QueueJudge(world)
    this.host = new SimHost(world, this.judge)
    const frontEnds = [0, 1].map(() => new SimFrontEnd(world, this.host, this.judge))
    frontEnds[0]!.startFeeder()
    this.frontEnds = frontEnds.map(({ queues }) => queues)
  }

  async run(): Promise<Record<string, number>> {
    const { world, judge } = this
    const { random } = world
    this.operate(() => this.open())
    while (world.timeline.nowMs < faultsMs || this.isOperating) {
      if (world.timeline.nowMs > 600_000) throw new Error('1: the operator gets no answer')
      if (world.timeline.nowMs < faultsMs) this.act()
      await this.pass(random.below(200))
    }
    world.hasFaults = false
    for (const partition of world.partitions) partition.endTransaction('committed', world.wallMs)
    await this.untilFinished(600_000)
    if (world.plan.isGentle) await this.probe()
    await this.checkQuiet()
    return { ...this.host.counts, ...judge.counts }
  }

  private async pass(ms: number): Promise<void> {
    this.workers = this.workers.filter(({ isOver }) => !isOver)
    while (this.workers.length < this.wantedWorkers && this.world.timeline.nowMs >= this.awayUntilMs) {
      this.workers.push(new SimWorker(this.world, this.host, this.frontEnds, `w${++this.workerCount}`))
    }
    await this.world.pass(ms)
    if (this.world.plan.isGentle) this.checkIdleWorkers()
  }

  // ---- what happens

  private act(): void {
    const { world, host } = this
    const { random, plan, wallMs } = world
    const partition = random.pick(world.partitions)
    const stableOffset = partition.endOffset(true)
    if (random.chance(0.4)) {
      const records = Array.from({ length: random.pick([1, 1, 1, 2, 4, 9]) }, () => this.newRecord())
      partition.append(records, random.chance(0.08) ? 'pending' : 'committed')
    }
    if (random.chance(0.2)) partition.endTransaction(random.pick(['committed', 'aborted']), wallMs)
    if (random.chance(0.02)) this.workers[0]?.end(random.pick([undefined, 'giveBack', 'release', 'lost']))
    if (random.chance(0.02)) {
      for (const worker of this.workers) worker.end('giveBack')
      this.awayUntilMs = world.timeline.nowMs + random.below(1500)
    }
    if (random.chance(0.04)) host.checkpoint()
    if (random.chance(0.005)) this.addPartition()
    if (random.chance(0.02)) this.operate(() => this.configure())
    if (random.chance(0.04)) this.operate(() => this.redrive())
    if (random.chance(0.004)) this.operate(() => this.reset())
    if (world.fails(0.01)) host.failOver()
    if (world.fails(0.005)) world.stepClock(random.between(-6000, 6000))
    if (world.fails(0.005)) partition.logStartOffset = random.between(partition.logStartOffset, stableOffset)
    if (world.fails(0.02) && plan.hasDelays) partition.thin(stableOffset, wallMs - random.below(3000))
  }

  private newRecord(): NewRecord {
    const { random, plan, wallMs } = this.world
    const isDelayed = plan.hasDelays && random.chance(0.35)
    const delayMs = random.chance(0.1) ? dayMs : random.pick([20, 300, 6000]) * (random.below(11) / 10) - 10
    const odd: JobKind = random.pick(['flaky', 'flaky', 'flaky', 'failing', 'invalid', 'invalid', 'poison'])
    const key = random.chance(0.7) ? `k${random.below(6)}` : undefined
    const timeMs = Math.floor(wallMs + (isDelayed ? delayMs : 0))
    return { kind: random.chance(0.12) ? odd : 'good', key, timeMs, isDelayed }
  }

  private addPartition(): void {
    this.world.addPartition()
    this.host.topicsChanged()
  }

  /** The operator does one thing at a time. */
  private operate(work: () => Promise<void>): void {
    if (this.isOperating) return
    this.isOperating = true
    void this.world.attempt(work()).then(() => (this.isOperating = false))
  }

  private ask<Name extends ShareMessageName>(name: Name, asked: Asked<Name>): Promise<Answered<Name>> {
    const { link } = this.frontEnds[1]!
    return link.askAt(brokerCaller, link.coordinatorOf(group), name, asked)
  }

  private async insist<Name extends ShareMessageName>(name: Name, asked: Asked<Name>): Promise<void> {
    while ((await this.world.attempt(this.ask(name, asked))) === undefined) await this.world.sleep(500)
  }

  /** A producer creates the queue, and its first worker chooses the order later. */
  private async open(): Promise<void> {
    const { random, plan, topicId } = this.world
    const defaults = {
      ...this.newLimits(),
      'errors.deadletterqueue.copy.record.enable': 'true',
      'errors.deadletterqueue.topic.name': plan.hasLetters ? 'dead' : '',
      'queue.backoff': plan.backoffMs === 0 ? '0' : `${plan.backoffMs}ms..2s`,
      'share.auto.offset.reset': 'earliest',
      'share.isolation.level': plan.isCommitted ? 'read_committed' : 'read_uncommitted',
      'share.record.lock.duration.ms': '2000',
    }
    const opening = { group, topicId, defaults, isWorker: false, mayAlter: true, letterSources: Grant.all }
    await this.insist('open', { ...opening, wanted: {} })
    await this.world.sleep(random.below(2000))
    await this.insist('open', { ...opening, wanted: { 'queue.order': plan.isOrdered ? 'key' : 'none' } })
    this.wantedWorkers = random.between(1, 4)
  }

  private newLimits(): Record<string, string> {
    const { random } = this.world
    const { limits } = this.judge
    const attempts = random.between(1, 4)
    Object.assign(limits, { least: Math.min(limits.least, attempts), most: Math.max(limits.most, attempts) })
    return {
      'share.delivery.count.limit': String(attempts),
      'share.partition.max.record.locks': String(random.pick([2, 6, 2000])),
    }
  }

  private async configure(): Promise<void> {
    await this.ask('configure', { group, changes: this.newLimits(), letterSources: Grant.all, validateOnly: false })
  }

  private why(partition: number, offset: number): Promise<Answered<'explain'>> {
    const { isDelayed, timeMs } = this.world.partitions[partition]!.records[offset]!
    const place = { topicId: this.world.topicId, partition, offset }
    return this.ask('explain', { group, ...place, dueMs: isDelayed ? timeMs : -1, isPending: false })
  }

  private async redrive(): Promise<void> {
    const { world, judge } = this
    const letters = judge.allJobs().filter((job) => job.hasLetter && !judge.isGone(job))
    if (letters.length === 0) return
    const { partition, record } = world.random.pick(letters)
    const { offset, timeMs, key, isDelayed } = record
    if ((await this.why(partition, offset)).reason !== 'finished') return
    const jobs = [{ offset, count: 1, timeMs, keyHash: hashOf(key), isDelayed, isBatch: false }]
    await this.ask('reopen', { group, topicId: world.topicId, partition, jobs })
  }

  private async reset(): Promise<void> {
    const { random, partitions, topicId } = this.world
    const { wantedWorkers } = this
    this.wantedWorkers = 0
    for (const worker of this.workers) worker.end('giveBack')
    const partition = random.below(partitions.length)
    const offset = random.between(0, partitions[partition]!.endOffset(true))
    await this.insist('reset', { group, starts: [{ topicId, partition, offset }] })
    this.wantedWorkers = wantedWorkers
  }

  // ---- what must hold

  private checkIdleWorkers(): void {
    const { queue } = this.host
    const { nowMs } = this.world.timeline
    if (queue === undefined) return
    const hasSuspect = [...queue.windows()].some(({ suspects }) => suspects.first !== undefined)
    for (const worker of this.workers) {
      const runs = [...(queue.workers.get(worker.id)?.runs.keys() ?? [])]
      const mayTake = runs.length === 0 || (!hasSuspect && !runs[0]!.isAlone)
      const isIdle = mayTake && !worker.isOver && hasWork(queue) && !isBlockedByLetters(queue)
      const sinceMs = Math.max(this.idleSinceMs.get(worker) ?? nowMs, worker.takingSinceMs ?? nowMs)
      if (isIdle && nowMs - sinceMs > promptMs) throw new Error(`1: ${worker.id} idles beside ready work`)
      this.idleSinceMs.set(worker, isIdle ? sinceMs : nowMs)
    }
  }

  private isFar({ isDelayed, timeMs }: NewRecord): boolean {
    return isDelayed && timeMs > this.world.wallMs + dayMs / 2
  }

  private async untilFinished(patienceMs: number): Promise<void> {
    const { world, judge } = this
    const endMs = world.timeline.nowMs + patienceMs
    const isLeft = (job: ReturnType<QueueJudge['jobAt']>) => !judge.isFinished(job) && !this.isFar(job.record)
    for (let left = judge.allJobs(); left.length > 0 || this.host.queue?.openCount !== 0; left = left.filter(isLeft)) {
      if (world.timeline.nowMs > endMs) {
        const what = left.length === 0 ? 'a window stays open' : `job ${left[0]!.id} is never finished`
        throw new Error(`${left[0]?.outcome === 'rejected' ? 6 : 1}: ${what}: ${JSON.stringify(left[0])}`)
      }
      await this.pass(300)
    }
  }

  private async probe(): Promise<void> {
    const { world } = this
    for (const isDelayed of [false, world.plan.hasDelays]) {
      const partition = world.random.below(world.partitions.length)
      const timeMs = Math.floor(world.wallMs) + (isDelayed ? 500 : 0)
      world.partitions[partition]!.append([{ kind: 'good', key: undefined, timeMs, isDelayed }])
      const job = this.judge.allJobs([partition]).at(-1)!
      // A worker may still run a job whose lock has run out.
      for (let waitedMs = 0; !job.hasBegun; waitedMs += 250) {
        if (waitedMs > 3 * promptMs) throw new Error(`1: job ${job.id} waits beside idle workers`)
        await this.pass(250)
      }
      await this.untilFinished(60_000)
    }
  }

  private async checkQuiet(): Promise<void> {
    const { world, judge, host } = this
    // Jobs that the model has given up, such as thinned ones, may still pass through the queue.
    for (let steps = -100; host.counts.steps - steps > 30 || host.queue!.openCount > 0; await this.pass(6000)) {
      if (world.timeline.nowMs > 1_500_000) throw new Error('1: the queue never comes to rest')
      steps = host.counts.steps
    }
    const { ticks } = host.counts
    const jobs = judge.allJobs().filter((job) => !judge.isGone(job))
    const asked = Array.from({ length: Math.min(jobs.length, 8) }, () => world.random.pick(jobs))
    const answers = Promise.all(asked.map(({ partition, record }) => this.why(partition, record.offset)))
    const described = this.ask('describe', { group, visible: Grant.all })
    await this.pass(3000)
    if (host.counts.ticks - ticks > 50) throw new Error('1: a timer spins in an idle queue')
    for (const [index, { id, reason }] of (await answers).entries()) {
      if (reason !== (this.isFar(asked[index]!.record) ? 'delayed' : 'finished'))
        throw new Error(`6: ${id} is ${reason}`)
    }
    const { waiting, running, retrying, dying, delayed, done } = await described
    // The queue learns of deleted delayed jobs only when they are due.
    const isExact = judge.allJobs().every((job) => !job.record.isDelayed || !judge.isGone(job))
    const farCount = jobs.filter(({ record }) => this.isFar(record)).length
    const found = JSON.stringify([waiting, running, retrying, dying, isExact ? delayed : farCount, done])
    const expected = JSON.stringify([0, 0, 0, 0, farCount, judge.counts.acceptances])
    if (found !== expected) throw new Error(`6: the counts are ${found}; expected ${expected}`)
  }
}
