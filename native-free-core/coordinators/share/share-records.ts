/**
 * The records that hold queues in __consumer_offsets. Their types begin at 1100, clear of Kafka's.
 * Runs on: shard workers, the archive worker. Touches: nothing. Big-endian; docs/internals/storage.md has the layout.
 *
 * A record of changes lists windows with their cursors, and the runs that have changed. A run replaces the stored one
 * with the same first offset, and a finished one deletes it. Deleting a queue's own record deletes all that it has.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { QueueEntries } from '#core/base/config/queue-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { JobTotals } from '#core/wire/protocol/queue-documents.js'
import { grant } from '../common/grant.js'
import type { MachineRecord } from '../common/machine.js'
import { bool, choice, i32, i64, list, type Shape, struct, text, uuid, type ValueOf } from '../common/shapes.js'
import { JobRun } from './job-run.js'
import type { Cursors } from './job-window.js'
import { json } from './messages.js'

const RecordType = { queue: 1100, changes: 1101, member: 1102 } as const
const version = 0

export const queueFacts = struct({
  /** False while only its settings exist. */
  exists: bool,
  hadWorker: bool,
  /** The principal whose budget it uses. */
  payer: text,
  epoch: i32,
  entries: json<QueueEntries>(),
  /** The topics that whoever chose the dead-letter topic may read. */
  letterSources: grant,
})
export type QueueFacts = ValueOf<typeof queueFacts>

const memberFacts = struct({
  epoch: i32,
  previousEpoch: i32,
  principal: text,
  clientId: text,
  address: text,
  rackId: text,
  topics: list(text),
})
export type MemberFacts = ValueOf<typeof memberFacts>

const storedStates = ['ready', 'locked', 'backoff', 'dying', 'done'] as const
const Flag = { batch: 1, alone: 2, key: 4, attempts: 8, newReason: 16, newWorker: 32 } as const

/** A reason or a worker is written only if it differs from the one before it in the list. */
const runList: Shape<readonly JobRun[]> = {
  write(to, runs) {
    to.count(runs.length)
    let [reason, worker] = ['', '']
    for (const run of runs) {
      to.i64(run.offset)
      to.u8(run.state === 'behind' ? 0 : storedStates.indexOf(run.state))
      if (run.state === 'done') continue
      const isLocked = run.state === 'locked'
      const flags =
        (run.isBatch ? Flag.batch : 0) |
        (run.isAlone ? Flag.alone : 0) |
        (run.keyHash >= 0 ? Flag.key : 0) |
        (run.attempts > 0 || run.atMs !== 0 ? Flag.attempts : 0) |
        (run.reason === reason ? 0 : Flag.newReason) |
        (isLocked && run.worker !== worker ? Flag.newWorker : 0)
      to.u8(flags)
      to.u16(run.count)
      to.i64(run.rank)
      to.i64(run.timeMs)
      if (flags & Flag.key) to.u32(run.keyHash)
      if (flags & Flag.attempts) {
        to.u16(run.attempts)
        to.u16(run.losses)
        to.i64(run.atMs)
      }
      if (flags & Flag.newReason) to.string((reason = run.reason))
      if (flags & Flag.newWorker) to.string((worker = run.worker))
      if (!isLocked) continue
      to.i64(run.lock)
      to.i32(run.lockMs)
      to.i32(run.takeNumber)
    }
  },
  read(from) {
    let [reason, worker] = ['', '']
    return Array.from({ length: from.count() }, () => {
      const run = new JobRun(from.i64(), 0, 0)
      run.state = choice(storedStates).read(from)
      if (run.state === 'done') return run
      const flags = from.u8()
      run.isBatch = (flags & Flag.batch) !== 0
      run.isAlone = (flags & Flag.alone) !== 0
      run.count = from.u16()
      run.rank = from.i64()
      run.timeMs = from.i64()
      if (flags & Flag.key) run.keyHash = from.u32()
      if (flags & Flag.attempts) {
        run.attempts = from.u16()
        run.losses = from.u16()
        run.atMs = from.i64()
      }
      run.reason = flags & Flag.newReason ? (reason = from.string()) : reason
      if (flags & Flag.newWorker) worker = from.string()
      if (run.state !== 'locked') return run
      run.worker = worker
      run.lock = from.i64()
      run.lockMs = from.i32()
      run.takeNumber = from.i32()
      return run
    })
  },
}

export const windowChange = struct({
  topicId: uuid,
  partition: i32,
  partitionId: i64,
  /** `cleared`: its earlier runs are gone. `dropped`: so is the window. */
  kind: choice(['changed', 'cleared', 'dropped']),
  cursors: struct<Cursors>({
    offset: i64,
    beginOffset: i64,
    floorOffset: i64,
    due: struct({ dueMs: i64, offset: i64 }),
    delayedCount: i64,
    serial: i64,
  }),
  runs: runList,
})
export type WindowChange = ValueOf<typeof windowChange>

export const jobTotals = struct<JobTotals>({ done: i64, dead: i64, dropped: i64, expired: i64 })
const changes = struct({ totals: jobTotals, windows: list(windowChange) })

const writer = new ByteWriter(4096)

function recordOf<Value>(
  type: number,
  names: readonly string[],
  shape: Shape<Value>,
  value: Value | null,
): MachineRecord {
  writer.reset().i16(type)
  for (const name of names) writer.string(name)
  const key = writer.copy()
  if (value === null) return { key, value: null }
  writer.reset().i16(version)
  shape.write(writer, value)
  return { key, value: writer.copy() }
}

export function queueRecord(group: string, facts: QueueFacts | null): MachineRecord {
  return recordOf(RecordType.queue, [group], queueFacts, facts)
}

export function memberRecord(group: string, memberId: string, facts: MemberFacts | null): MachineRecord {
  return recordOf(RecordType.member, [group, memberId], memberFacts, facts)
}

export function changesRecord(group: string, totals: JobTotals, windows: readonly WindowChange[]): MachineRecord {
  return recordOf(RecordType.changes, [group], changes, { totals, windows })
}

export interface StoredWindow {
  readonly topicId: Uuid
  readonly partition: number
  readonly partitionId: number
  cursors: Cursors
  /** By their first offset. */
  readonly runs: Map<number, JobRun>
}

export interface StoredQueue {
  /** Undefined until its record is read, which a checkpoint may write after its changes. */
  facts: QueueFacts | undefined
  totals: JobTotals
  readonly windows: Map<string, StoredWindow>
  readonly members: Map<string, MemberFacts>
}

export const noTotals: JobTotals = { done: 0, dead: 0, dropped: 0, expired: 0 }

/** Collects the queues of a coordinator's log. */
export class StoredQueues {
  readonly queues = new Map<string, StoredQueue>()

  /** Returns false if the record belongs to no queue. Throws DATA_FORMAT_TOO_NEW. */
  load(key: Uint8Array, value: Uint8Array | null): boolean {
    const type = key.length < 2 ? -1 : (key[0]! << 8) | key[1]!
    if (type < RecordType.queue || type > RecordType.member) return false
    const names = new ByteReader(key.subarray(2))
    const group = names.string()
    const body = value === null ? undefined : new ByteReader(value)
    const storedVersion = body?.i16() ?? version
    if (storedVersion !== version) {
      const what = `a record of type ${type} in version ${storedVersion}`
      throw new StreamBusError('DATA_FORMAT_TOO_NEW', `__consumer_offsets has ${what}, which this release can't read`)
    }
    if (body === undefined) {
      if (type === RecordType.member) this.queues.get(group)?.members.delete(names.string())
      else this.queues.delete(group)
    } else if (type === RecordType.queue) this.named(group).facts = queueFacts.read(body)
    else if (type === RecordType.member) this.named(group).members.set(names.string(), memberFacts.read(body))
    else apply(this.named(group), changes.read(body))
    return true
  }

  private named(group: string): StoredQueue {
    const queue = this.queues.get(group) ?? {
      facts: undefined,
      totals: noTotals,
      windows: new Map(),
      members: new Map(),
    }
    this.queues.set(group, queue)
    return queue
  }
}

function apply(queue: StoredQueue, { totals, windows }: ValueOf<typeof changes>): void {
  queue.totals = totals
  for (const { topicId, partition, partitionId, kind, cursors, runs } of windows) {
    const name = `${topicId}/${partition}`
    if (kind !== 'changed') queue.windows.delete(name)
    if (kind === 'dropped') continue
    const window = queue.windows.get(name) ?? {
      topicId,
      partition,
      partitionId,
      cursors,
      runs: new Map<number, JobRun>(),
    }
    queue.windows.set(name, window)
    window.cursors = cursors
    for (const run of runs) {
      if (run.state === 'done') window.runs.delete(run.offset)
      else window.runs.set(run.offset, run)
    }
  }
}
