/**
 * What workers of every protocol do with a queue: take jobs, settle them, renew their locks, and leave.
 * Runs on: front-end threads. Touches: the coordinators, the topics' records (reads), the audit log.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { shown } from '#core/coordinators/common/names.js'
import {
  type Answered,
  type Asked,
  type LockedRange,
  maxRangesPerStep,
  parkMs,
  type Settlement,
} from '#core/coordinators/share/messages.js'
import type { AdmittedCaller } from '../admission/capacity.js'
import { rowOf } from '../auth/authorize.js'
import type { Account } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import { AsyncGate } from '../shards/async-gate.js'
import { BatchCache } from './batch-cache.js'
import { CoordinatorLink } from './coordinator-link.js'
import { QueueAdmin } from './queue-admin.js'
import { Redrives } from './redrives.js'
import { TakenRecords } from './taken-records.js'
import { type WaitingTake, WaitingTakes } from './waiting-takes.js'

export type QueueCaller = CoordinatorCaller & AdmittedCaller & { readonly account: Account }

/** See the coordinator's message `take`. With `maxRecords` 0 it only settles. */
export interface Take extends Omit<Asked<'take'>, 'watcher'> {
  readonly maxBytes: number
  readonly waitMs: number
  /** See RecordsOptions. */
  readonly isKafka: boolean
}

export interface TakenPart {
  readonly topicId: Uuid
  readonly partition: number
  readonly partitionId: number
  readonly ranges: readonly LockedRange[]
  /** They must not be changed, because the cache shares them. */
  readonly batches: readonly Uint8Array[]
  /** Why some of the partition's jobs could not be read. They were given back. */
  readonly error: StreamBusError | undefined
}

export interface Taken extends Pick<Answered<'take'>, 'stale' | 'lockMs'> {
  readonly parts: readonly TakenPart[]
}

const fetchRow = rowOf('Fetch')
const takeRow = rowOf('TakeJobs')
/** What the settlements of one message may cause to be stored, so that a step fits into the smallest batch. */
const settlementBytes = 96 * 1024
/** Each take that reads may hold its `maxBytes`. */
const concurrentReads = 16

export class Queues {
  readonly link: CoordinatorLink
  readonly cache: BatchCache
  readonly admin: QueueAdmin
  readonly redrives: Redrives
  private readonly services: BaseServices
  private readonly waiting: WaitingTakes
  private readonly reads: AsyncGate

  constructor(services: BaseServices) {
    const { loop } = services.context
    this.services = services
    this.link = new CoordinatorLink(services)
    this.cache = new BatchCache(services)
    this.admin = new QueueAdmin(services, this.link, this.cache)
    this.redrives = new Redrives(services)
    this.waiting = new WaitingTakes(this.link, loop)
    this.reads = new AsyncGate({ name: 'reads', window: concurrentReads, nowMs: loop.nowMs })
  }

  /** Needs the right to read the group and each topic. If it rejects, some of the settlements may have applied. */
  async take(caller: QueueCaller, take: Take): Promise<Taken> {
    this.services.admission.admit(caller, take.maxRecords > 0 ? 'TakeJobs' : 'SettleJobs', take.group)
    this.requireTopics(caller, take)
    checkWorker(take.worker)
    const parked = take.maxRecords > 0 && take.waitMs > 0 ? this.waiting.add(take.group, take.worker) : undefined
    try {
      const first = await this.ask(caller, take, parked === undefined ? 0 : this.waiting.id)
      const { taken } = parked === undefined ? first : await this.awaitWork(caller, take, parked, first)
      const parts = taken.length === 0 ? [] : await this.read(caller, take, taken)
      return { stale: first.stale, lockMs: first.lockMs, parts }
    } finally {
      if (parked !== undefined) this.waiting.delete(parked)
    }
  }

  private requireTopics(caller: QueueCaller, { from, settlements }: Take): void {
    const { admission, context } = this.services
    let checked = ''
    for (const { topicId } of [...from, ...settlements]) {
      const name = topicId === checked ? undefined : context.cluster.image().topicById(topicId)?.name
      if (name !== undefined) admission.rights.enforce(caller, fetchRow, name)
      checked = topicId
    }
  }

  /** Sends the settlements in pieces, and the take with the last one. */
  private async ask(caller: QueueCaller, take: Take, watcher: number): Promise<Answered<'take'>> {
    const { settlements } = take
    const stale: number[] = []
    for (let first = 0; ;) {
      const end = pieceEnd(settlements, first)
      const rest = end === settlements.length ? { watcher } : { watcher: 0, maxRecords: 0 }
      const answer = await this.link.ask(caller, 'take', {
        ...take,
        ...rest,
        settlements: settlements.slice(first, end),
      })
      for (const index of answer.stale) stale.push(first + index)
      if (end === settlements.length) return { ...answer, stale }
      first = end
    }
  }

  private async awaitWork(caller: QueueCaller, take: Take, parked: WaitingTake, first: Answered<'take'>) {
    const { context, admission } = this.services
    const { loop } = context
    const untilMs = loop.nowMs() + take.waitMs
    const names = take.from.map(({ topicId }) => context.cluster.image().topicById(topicId)?.name ?? '')
    // The worker's next take finds the new topic.
    const isRecreated = (name: string, index: number): boolean =>
      ![undefined, take.from[index]!.topicId].includes(context.cluster.image().topicByName(name)?.topicId)
    let answer = first
    try {
      while (answer.taken.length === 0) {
        // Asking again shows the coordinator that the worker is still there.
        await this.waiting.wait(parked, Math.min(untilMs, loop.nowMs() + parkMs))
        answer = { ...answer, hasMore: true }
        if (parked.waiter.isCancelled || caller.isClosed || context.isStopping() || loop.nowMs() >= untilMs) break
        if (names.some(isRecreated)) break
        admission.rights.enforce(caller, takeRow, take.group)
        this.requireTopics(caller, take)
        answer = await this.ask(caller, { ...take, settlements: [] }, this.waiting.id)
        if (answer.hasMore && answer.taken.length === 0) this.waiting.passOn(parked.line)
      }
    } catch (error) {
      // The client must learn that its settlements have applied. Its next take gets the error.
      if (take.settlements.length === 0 || needsRepeat(take, error)) throw error
    } finally {
      if (answer.hasMore) this.waiting.passOn(parked.line)
    }
    return answer
  }

  private async read(caller: QueueCaller, take: Take, taken: Answered<'take'>['taken']): Promise<TakenPart[]> {
    const { cluster, metrics } = this.services.context
    const budget = { leftBytes: take.maxBytes, isEmpty: true }
    const parts: TakenPart[] = []
    const settlements: Settlement[] = []
    await this.reads.run(caller.account, async () => {
      for (const { topicId, partition, ranges } of taken) {
        const partitionId = cluster.image().topicById(topicId)?.partitions[partition]?.partitionId ?? -1
        // A worker that numbers its takes asks for these jobs again. Others are gone with their connection.
        const isAbandoned = caller.isClosed && take.number === 0
        const own = isAbandoned || partitionId < 0 ? { leftBytes: 0, isEmpty: false } : budget
        const records = new TakenRecords(
          { cache: this.cache, sender: caller, partitionId, budget: own, isKafka: take.isKafka },
          ranges,
        )
        const error = await records.read().then(() => undefined, StreamBusError.from)
        const { delivered, batches, returned } = records
        for (const range of returned) settlements.push({ topicId, partition, ranges: [range] })
        if (delivered.length === 0 && error === undefined) continue
        parts.push({ topicId, partition, partitionId, ranges: delivered, batches, error })
        const count = delivered.reduce((sum, range) => sum + range.count, 0)
        metrics.fetched(
          partitionId,
          count,
          batches.reduce((sum, batch) => sum + batch.length, 0),
        )
      }
    })
    if (settlements.length === 0) return parts
    await this.ask(caller, { ...take, maxRecords: 0, settlements }, 0).catch((error: unknown) => {
      if (needsRepeat(take, error)) throw error
    })
    return parts
  }

  /** Resolves with the number of the worker's jobs. */
  renew(caller: QueueCaller, renewal: Asked<'renew'>): Promise<number> {
    this.services.admission.admit(caller, 'RenewJobs', renewal.group)
    checkWorker(renewal.worker)
    return this.link.ask(caller, 'renew', renewal)
  }

  /** Also works for a caller whose connection has ended. */
  async leave(caller: QueueCaller, leave: Asked<'leave'>): Promise<void> {
    this.services.admission.rights.enforce(caller, rowOf('SettleJobs'), leave.group)
    checkWorker(leave.worker)
    this.endWait(leave)
    await this.link.ask(caller, 'leave', leave)
  }

  /** Answers the takes of a worker that wait in this front end, or those of all workers. */
  endWait(only?: { readonly group: string; readonly worker: string }): void {
    this.waiting.end(only)
  }

  /** ShareGroupHeartbeat. The caller has checked that the member may see its topics. */
  async heartbeat(caller: QueueCaller, heartbeat: Asked<'heartbeat'>): Promise<Answered<'heartbeat'>> {
    this.services.admission.admit(caller, 'GroupHeartbeat', heartbeat.group)
    checkWorker(heartbeat.memberId)
    if (heartbeat.memberEpoch === 0) await this.link.enable(heartbeat.group)
    return this.link.ask(caller, 'heartbeat', heartbeat)
  }
}

/**
 * After a failure, the worker may have locks that it knows nothing of, and its renewals would keep them. It gets those
 * jobs only by repeating the take's number. Without numbers, they are left to run out.
 */
function needsRepeat({ number }: Take, error: unknown): boolean {
  return number !== 0 && StreamBusError.from(error).retriable
}

function checkWorker(worker: string): void {
  const { workerCharacters } = queueLimits
  if (worker.length > 0 && worker.length <= workerCharacters) return
  const message = `the worker's id ${shown(worker)} has ${worker.length} characters; expected 1 to ${workerCharacters}`
  throw new StreamBusError('INVALID_REQUEST', message, { remedy: 'Give each worker an id of its own.' })
}

/** A piece has at least one settlement. An accepted job takes 9 bytes, and any other up to 48 and its reason. */
function pieceEnd(settlements: readonly Settlement[], first: number): number {
  let sizeBytes = 0
  for (let index = first; index < settlements.length; index++) {
    for (const { outcome, count, reason } of settlements[index]!.ranges) {
      sizeBytes += 100 + (outcome === 'accept' ? 9 : 48) * Math.min(count, maxRangesPerStep) + 3 * reason.length
    }
    if (sizeBytes > settlementBytes && index > first) return index
  }
  return settlements.length
}
