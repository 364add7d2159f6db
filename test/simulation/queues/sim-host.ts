/**
 * The host of the real coordinator: a log whose end can be lost until it is agreed, answers that wait for that,
 * checkpoints and failovers. The judge sees exactly the steps that last, in their order.
 * Runs on: the process that simulates. Touches: the timeline, the judge.
 */
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Grant } from '#core/coordinators/common/grant.js'
import type { MachineRecord, MachineReply } from '#core/coordinators/common/machine.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import type { ShareGroup } from '#core/coordinators/share/share-group.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import { batchOfRecords } from '../../support/group-fixture.js'
import type { QueueJudge } from './queue-judge.js'
import { group, type QueueWorld } from './queue-world.js'

interface Call {
  readonly api: number
  readonly body: Uint8Array
  readonly resolve: (body: Uint8Array) => void
  readonly reject: (error: Error) => void
}

interface Held {
  /** The log's end after the step. */
  readonly end: number
  readonly judge?: () => void
  readonly release: () => void
}

const unavailable = (): Error => new StreamBusError('COORDINATOR_NOT_AVAILABLE', 'the coordinator has moved')

export class SimHost {
  readonly counts = { steps: 0, ticks: 0, failovers: 0, checkpoints: 0, replays: 0 }
  private readonly world: QueueWorld
  private readonly judge: QueueJudge
  private readonly budget: SharedBudget
  private machine: GroupCoordinator | undefined
  private readonly log: RecordBatchView[] = []
  private logStart = 0
  private agreedEnd = 0
  private held: Held[] = []
  private readonly calls = new Map<number, Call>()
  private isCheckpointing = false
  private tickAtMs = Number.POSITIVE_INFINITY

  constructor(world: QueueWorld, judge: QueueJudge) {
    this.world = world
    this.judge = judge
    this.budget = new SharedBudget(world.plan.budgetBytes)
    this.start()
  }

  /** For the checks that no answer allows. */
  get queue(): ShareGroup | undefined {
    return this.machine?.['queues']['groups'].get(group)
  }

  private get logEnd(): number {
    return this.logStart + this.log.length
  }

  ask(api: number, body: Uint8Array): Promise<Uint8Array> {
    const { machine, world } = this
    if (machine === undefined) return Promise.reject(unavailable())
    const callId = ++this.counts.steps
    const answer = new Promise<Uint8Array>((resolve, reject) => this.calls.set(callId, { api, body, resolve, reject }))
    const from = { principal: 'p', address: '127.0.0.1', owner: 1, readable: Grant.all }
    machine.step({ callId, api, body, ...from }, world.wallMs, world.timeline.nowMs)
    this.takeEffects(machine)
    return answer
  }

  topicsChanged(): void {
    this.machine?.topicsChanged(this.world.wallMs, this.world.timeline.nowMs)
    if (this.machine !== undefined) this.takeEffects(this.machine)
  }

  private takeEffects(machine: GroupCoordinator): void {
    const { records, replies } = machine.takeEffects()
    this.append(records)
    for (const reply of replies) this.hold(reply)
    this.release()
    this.planTick(machine)
    this.judge.checkMemory(this.queue, this.budget['taken'])
    // A step that stores anything also stores what scans have found.
    if (records.length > 0 && this.world.random.chance(0.01)) this.checkReplay(machine)
  }

  private hold({ callId, code, message, body }: MachineReply): void {
    const call = this.calls.get(callId)!
    const { moment } = this.world
    this.held.push({
      end: this.logEnd,
      judge: () => code === 0 && this.judge.see(call.api, call.body, body, moment),
      release: () => {
        this.calls.delete(callId)
        if (code === 0) call.resolve(body)
        else call.reject(StreamBusError.fromCode(code, message))
      },
    })
  }

  private append(records: readonly MachineRecord[]): void {
    if (records.length === 0) return
    const { world } = this
    this.log.push(batchOfRecords(records, world.wallMs))
    const end = this.logEnd
    this.after(world.random.below(world.fails(0.02) ? 800 : 8), () => {
      this.agreedEnd = Math.max(this.agreedEnd, end)
      this.release()
    })
    if (world.fails(0.004)) this.after(world.random.below(4), () => this.failOver())
  }

  private release(): void {
    while (this.held.length > 0 && this.held[0]!.end <= this.agreedEnd) {
      const { judge, release } = this.held.shift()!
      judge?.()
      release()
    }
  }

  /** The action is dropped at a failover. */
  private after(ms: number, action: () => void): void {
    const { machine } = this
    this.world.timeline.after(ms, () => machine === this.machine && action())
  }

  private planTick(machine: GroupCoordinator): void {
    const { world } = this
    const atMs = Math.max(machine.nextDeadlineMs, world.timeline.nowMs + 1)
    if (atMs >= this.tickAtMs) return
    this.tickAtMs = atMs
    this.after(Math.ceil(atMs - world.timeline.nowMs), () => {
      if (this.tickAtMs !== atMs) return
      this.tickAtMs = Number.POSITIVE_INFINITY
      this.counts.ticks++
      if (machine.nextDeadlineMs <= world.timeline.nowMs) machine.tick(world.wallMs, world.timeline.nowMs, world.wallMs)
      this.takeEffects(machine)
    })
  }

  failOver(): void {
    const { machine, world } = this
    if (machine === undefined) return
    const end = world.random.between(this.agreedEnd, this.logEnd)
    world.tell(`failover: the log ends at ${end} of ${this.logEnd}`)
    for (const held of this.held) if (held.end <= end) held.judge?.()
    this.log.length = end - this.logStart
    this.agreedEnd = end
    this.held = []
    for (const { reject } of this.calls.values()) reject(unavailable())
    this.calls.clear()
    machine.close()
    this.machine = undefined
    this.judge.checkMemory(undefined, this.budget['taken'])
    this.isCheckpointing = false
    this.tickAtMs = Number.POSITIVE_INFINITY
    this.counts.failovers++
    world.timeline.after(world.random.below(1200), () => this.start())
  }

  private start(): void {
    this.machine = this.load(this.budget)
    this.takeEffects(this.machine)
  }

  private load(budget: SharedBudget): GroupCoordinator {
    const { topics, wallMs, timeline } = this.world
    const machine = new GroupCoordinator(topics, new SharedBudget(1 << 20), config, undefined, budget)
    for (const batch of this.log) machine.apply(batch)
    machine.finishLoading(wallMs, timeline.nowMs)
    return machine
  }

  checkpoint(): void {
    const { machine, world } = this
    if (machine === undefined || this.isCheckpointing) return
    this.isCheckpointing = true
    const start = this.logEnd
    const finish = (): void => {
      this.log.splice(0, start - this.logStart)
      this.logStart = start
      this.isCheckpointing = false
      this.counts.checkpoints++
    }
    const walk = (from: unknown): void => {
      const { records, cursor } = machine.walk(from, world.random.between(1, 300))
      this.append(records)
      if (cursor !== undefined) return this.after(world.random.below(150), () => walk(cursor))
      this.held.push({ end: this.logEnd, release: finish })
      this.release()
      this.checkReplay(machine)
    }
    walk(undefined)
  }

  private checkReplay(machine: GroupCoordinator): void {
    this.counts.replays++
    const [expected, found] = [machine.dump(), this.load(new SharedBudget(1 << 26)).dump()]
    if (found !== expected) throw new Error(`7: the log gives another state\n${found}\nexpected:${expected}`)
  }
}

const config = brokerConfigOf()
