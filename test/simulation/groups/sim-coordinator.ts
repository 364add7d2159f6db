/**
 * A broker as far as a coordinator of groups needs one: a log whose end can be lost until it is agreed, answers that
 * wait for that, checkpoints, stalls and crashes.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import type { MachineRecord, MachineReply, MachineRequest } from '#core/coordinators/common/machine.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import {
  batchOfRecords,
  decodeReply,
  encodeRequest,
  type FakeTopics,
  type GroupApi,
  type RequestOf,
} from '../../support/group-fixture.js'
import type { Random } from '../../../bench/support/random.js'
import { type GroupJudge, keyOf } from './group-judge.js'
import type { Timeline } from './timeline.js'
import { Grant } from '#core/coordinators/common/grant.js'

/** What a history shares. */
export interface GroupWorld {
  readonly timeline: Timeline
  readonly random: Random
  readonly topics: FakeTopics
  readonly judge: GroupJudge
  readonly tell: (event: string) => void
  readonly assignor: string
  /** Mistakes of the host or of members, by name. */
  readonly mistake: string
  /** False once faults have ended. */
  hasFaults: boolean
}

interface Waiting<Name extends GroupApi = GroupApi> {
  readonly name: Name
  readonly request: RequestOf<Name>
  readonly owner: number
  readonly onReply: (reply: MachineReply) => void
}

interface Encoded extends Pick<MachineRequest, 'api' | 'body' | 'owner'> {
  readonly isReset?: boolean
  /** Before the reply is agreed. */
  readonly onStep?: (reply: MachineReply) => void
  readonly onReply: (reply: MachineReply, step: number) => void
}

interface Held {
  /** The log's end after the step. */
  readonly end: number
  readonly release: () => void
}

const wallStartMs = 1_700_000_000_000

export class SimCoordinator {
  readonly counts = { steps: 0, crashes: 0, checkpoints: 0, replays: 0 }
  private readonly world: GroupWorld
  /** Calls with the member's id, when its assignment has changed. */
  private readonly onEvent: (owner: number, memberId: string) => void
  private machine: GroupCoordinator | undefined
  private log: RecordBatchView[] = []
  /** The number of the log's first batch. */
  private logStart = 0
  private agreedEnd = 0
  private held: Held[] = []
  private waiting: Encoded[] = []
  private readonly asked = new Map<number, Encoded>()
  private lastCallId = 0
  private stalledMs = 0
  private isStalled = false
  private checkpoint: { readonly start: number; cursor: unknown } | undefined
  /** When the machine last heard from each member, by its steady clock. */
  private readonly contacts = new Map<string, number>()
  /** Members with an agreed answer. A crash may undo the join of any other. */
  private readonly admitted = new Set<string>()
  private loadedMs = 0
  private tickNumber = 0
  private crashesSoon = false

  constructor(world: GroupWorld, onEvent: (owner: number, memberId: string) => void) {
    this.world = world
    this.onEvent = onEvent
    this.start()
  }

  private get steadyMs(): number {
    return this.world.timeline.nowMs - this.stalledMs
  }

  private get wallMs(): number {
    return wallStartMs + this.world.timeline.nowMs
  }

  private get logEnd(): number {
    return this.logStart + this.log.length
  }

  get isUp(): boolean {
    return this.machine !== undefined
  }

  hasMember(memberId: string): boolean {
    return this.machine?.['store'].get('shop')?.membership.members.has(memberId) === true
  }

  /** A request has arrived. Without a broker nobody answers. */
  receive<Name extends GroupApi>(waiting: Waiting<Name>): void {
    const { name, request, owner } = waiting
    const { memberId = '' } = request as { readonly memberId?: string }
    this.receiveEncoded({
      api: Api[name],
      body: encodeRequest(name, request),
      owner,
      isReset: name === 'DeleteGroup' || (name === 'CommitOffsets' && memberId === ''),
      onStep: (reply) => {
        if (!this.replaceable.has(owner)) this.checkLiveness(name, memberId, reply)
      },
      onReply: (reply, step) => {
        if (reply.code === 0) this.admitted.add(memberId)
        this.showJudge(step, name, request, reply)
        waiting.onReply(reply)
      },
    })
  }

  receiveEncoded(waiting: Encoded): void {
    if (this.machine === undefined || this.isStalled) this.waiting.push(waiting)
    else this.step(waiting)
  }

  private step(waiting: Encoded): void {
    const { api, body, owner, isReset = false } = waiting
    const callId = ++this.lastCallId
    this.asked.set(callId, waiting)
    this.counts.steps++
    const asked: MachineRequest = {
      callId,
      api,
      body,
      principal: 'p',
      address: '127.0.0.1',
      owner,
      readable: Grant.all,
    }
    if (isReset) this.world.judge.reset(this.counts.steps)
    this.machine!.step(asked, this.wallMs, this.steadyMs)
    this.takeEffects()
  }

  private takeEffects(): void {
    const { records, replies, events } = this.machine!.takeEffects()
    this.append(records)
    if (this.crashesSoon && records.length > 0) {
      this.crashesSoon = false
      this.world.timeline.after(this.world.random.below(15), () => this.crash())
    }
    for (const reply of replies) {
      const { onStep, onReply } = this.asked.get(reply.callId)!
      this.asked.delete(reply.callId)
      onStep?.(reply)
      const step = this.counts.steps
      this.hold(() => onReply(reply, step))
    }
    for (const { owner, memberId } of events) this.hold(() => this.onEvent(owner, memberId))
    this.agreeSoon()
    this.planTick()
    if (this.world.random.chance(0.02)) this.checkReplay()
  }

  private hold(release: () => void): void {
    this.held.push({ end: this.world.mistake === 'reply-before-agreed' ? 0 : this.logEnd, release })
    if (this.world.mistake === 'reply-before-agreed') this.releaseHeld()
  }

  private append(records: readonly MachineRecord[]): void {
    if (records.length > 0) this.log.push(batchOfRecords(records, this.wallMs))
  }

  private agreeSoon(): void {
    const { timeline, random } = this.world
    const end = this.logEnd
    const life = this.counts.crashes
    const delayMs = random.chance(0.03) ? random.below(1000) : random.below(20)
    timeline.after(delayMs, () => {
      if (life !== this.counts.crashes) return
      this.agreedEnd = Math.max(this.agreedEnd, end)
      this.releaseHeld()
    })
  }

  private releaseHeld(): void {
    while (this.held.length > 0 && this.held[0]!.end <= this.agreedEnd) this.held.shift()!.release()
  }

  /** What the answer promises, to everybody who may hear of it. */
  private showJudge(step: number, name: GroupApi, request: unknown, reply: MachineReply): void {
    if (reply.code !== 0) return
    const { judge } = this.world
    const { memberId } = request as RequestOf<'SyncGroup'>
    if (name === 'JoinGroup' || name === 'SyncGroup') {
      const { assigned } = decodeReply(name, reply)
      for (const { topicId, partition, offset } of assigned)
        judge.own(step, keyOf(topicId, partition), memberId, offset)
    }
    if (name !== 'CommitOffsets') return
    const refused = new Set(
      decodeReply(name, reply).problems.map(({ topicId, partition }) => keyOf(topicId, partition)),
    )
    for (const { topicId, partition, offset } of (request as RequestOf<'CommitOffsets'>).offsets) {
      const key = keyOf(topicId, partition)
      if (!refused.has(key) && memberId !== '') judge.commit(step, key, memberId, offset)
    }
  }

  /** Members that were heard within their session have a place, unless their program hangs or they took too long. */
  private checkLiveness(name: GroupApi, memberId: string, { code }: MachineReply): void {
    if (code === 0 && name !== 'LeaveGroup') this.contacts.set(memberId, this.steadyMs)
    if (code === 0 && name === 'LeaveGroup') this.contacts.delete(memberId)
    if (code === errorTable.FENCED_MEMBER_EPOCH.code) this.contacts.delete(memberId)
    if (code !== errorTable.UNKNOWN_MEMBER_ID.code) return
    const heardMs = this.contacts.get(memberId)
    this.contacts.delete(memberId)
    if (heardMs === undefined || this.slowMembers.has(memberId)) return
    const silentMs = this.steadyMs - Math.max(heardMs, this.loadedMs)
    if (silentMs < sessionTimeoutMs) throw new Error(`${memberId} lost its place ${silentMs} ms after it was heard`)
  }

  /** Owners of members with an instance id. */
  readonly replaceable = new Set<number>()
  /** Those that may have been late to give something up. */
  readonly slowMembers = new Set<string>()

  private planTick(): void {
    const number = ++this.tickNumber
    const { nextDeadlineMs } = this.machine!
    if (nextDeadlineMs === Number.POSITIVE_INFINITY) return
    const delayMs = Math.max(0, nextDeadlineMs - this.steadyMs) + this.world.random.below(3)
    this.world.timeline.after(delayMs, () => {
      if (number !== this.tickNumber || this.machine === undefined || this.isStalled) return
      this.machine.tick(this.wallMs, this.steadyMs, this.wallMs)
      this.takeEffects()
    })
  }

  topicsChanged(): void {
    if (this.machine === undefined) return
    this.machine.topicsChanged(this.wallMs, this.steadyMs)
    this.takeEffects()
  }

  // ---- what goes wrong

  /** Soon after the next records are written: some are not agreed yet. */
  crashSoon(): void {
    this.crashesSoon = true
  }

  crash(): void {
    if (this.machine === undefined) return
    const { random, timeline, tell } = this.world
    if (this.world.mistake !== 'reply-before-agreed') this.checkReplay()
    const end = random.between(Math.max(this.agreedEnd, this.logStart), this.logEnd)
    tell(`crash: the log ends at ${end} of ${this.logEnd}, agreed ${this.agreedEnd}`)
    this.log.length = end - this.logStart
    this.agreedEnd = end
    this.held = []
    this.waiting = []
    this.asked.clear()
    for (const memberId of this.contacts.keys()) if (!this.admitted.has(memberId)) this.contacts.delete(memberId)
    this.checkpoint = undefined
    this.machine = undefined
    this.isStalled = false
    this.counts.crashes++
    timeline.after(random.below(3000), () => this.start())
  }

  private start(): void {
    const machine = this.load()
    this.machine = machine
    this.loadedMs = this.steadyMs
    this.world.tell(`loaded ${this.log.length} batches`)
    this.takeEffects()
    this.serveWaiting()
  }

  private load(): GroupCoordinator {
    const machine = new GroupCoordinator(this.world.topics, new SharedBudget(64 << 20), brokerConfigOf())
    for (const batch of this.log) machine.apply(batch)
    machine.finishLoading(this.wallMs, this.steadyMs)
    return machine
  }

  private serveWaiting(): void {
    const { waiting } = this
    this.waiting = []
    for (const one of waiting) this.receiveEncoded(one)
  }

  /** The thread stands still, and its steady clock with it. */
  stall(ms: number): void {
    if (this.machine === undefined || this.isStalled) return
    this.isStalled = true
    const life = this.counts.crashes
    this.world.timeline.after(ms, () => {
      if (life !== this.counts.crashes) return
      this.isStalled = false
      this.stalledMs += ms
      this.serveWaiting()
      this.planTick()
    })
  }

  /** Writes the live state again, and then forgets what came before. */
  beginCheckpoint(): void {
    if (this.machine === undefined || this.checkpoint !== undefined) return
    this.checkpoint = { start: this.logEnd, cursor: undefined }
    this.walkOn()
  }

  private walkOn(): void {
    const { checkpoint, machine } = this
    const { timeline, random, mistake } = this.world
    if (checkpoint === undefined || machine === undefined) return
    const { records, cursor } = machine.walk(checkpoint.cursor, random.below(600))
    this.append(records)
    this.agreeSoon()
    checkpoint.cursor = cursor
    const isEarly = mistake === 'log-start-too-early'
    if (cursor === undefined || isEarly) {
      this.hold(() => this.endCheckpoint(checkpoint.start))
      if (!isEarly) return
    }
    const life = this.counts.crashes
    timeline.after(random.below(100), () => {
      if (life === this.counts.crashes) this.walkOn()
    })
  }

  private endCheckpoint(start: number): void {
    this.log.splice(0, start - this.logStart)
    this.logStart = start
    this.checkpoint = undefined
    this.counts.checkpoints++
  }

  /** The log alone gives the state. */
  checkReplay(): void {
    if (this.machine === undefined) return
    this.counts.replays++
    const expected = this.machine.dump()
    const found = this.load().dump()
    if (found === expected) return
    const lines = new Set(found.split('\n'))
    const missing = expected.split('\n').filter((line) => !lines.has(line))
    throw new Error(`the log gives another state; it lacks\n${missing.slice(0, 5).join('\n')}`)
  }
}

export const sessionTimeoutMs = 6000
