/**
 * Owns a running connector's position. The stream, the copies and the surveys take turns at it, and each commits its
 * records together with its changes of the position.
 * Runs on: main. Touches: the connector's producer, its status.
 */
import { randomUUID } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { assert } from '#core/base/errors/assert.js'
import type { Producer, Transaction } from '#src/client/index.js'
import type { Gap, Task } from '../connector.js'
import type { Settings } from '../settings.js'
import { lsnOf, lsnText } from './pgoutput.js'
import {
  type Cursor,
  type FollowedTable,
  healsItself,
  isBefore,
  lowestOf,
  type Position,
  type TableGap,
  versionOf,
} from './position.js'
import type { Shape } from './shape.js'
import type { Server } from './slot.js'

const maxGapsOfTable = 5
const maxReasonLength = 400

export class Ledger {
  /** Change it only within `commit`. After a failed commit, it is ahead of what is stored, and the ledger is void. */
  readonly position: Position
  /** What each table looked like when it was last surveyed or copied. */
  readonly shapes = new Map<number, Shape>()
  readonly server: Server
  /** The slot may forget the log before this. */
  confirmedLsn: bigint
  /** Whether the open transaction has records. Whoever writes one sets it. */
  hasRecords = false
  /** Partitions with old rows whose changes the stream has sent since they were attached, before their copy. */
  readonly earlyPartitions = new Set<number>()
  /** A table's changes are held back from this commit on, while it is being copied. */
  private readonly limits = new WeakMap<FollowedTable, bigint>()
  private readonly unstoredShapes = new Set<number>()
  /** The table whose topic is being compared with all of its rows. */
  private healing: FollowedTable | undefined
  private readonly task: Task
  private readonly producer: Producer
  private readonly waiters = new Set<() => void>()
  /** The cursors in the last position that this ledger has stored, beginning with the position's own. */
  private storedCursors: readonly Cursor[] = []
  private last: Promise<unknown> = Promise.resolve()

  private constructor(task: Task, producer: Producer, position: Position, server: Server) {
    this.server = server
    this.task = task
    this.producer = producer
    this.position = position
    this.confirmedLsn = lsnOf(lowestOf(position).lsn)
  }

  static async open(task: Task, producer: Producer, position: Position, server: Server): Promise<Ledger> {
    const ledger = new Ledger(task, producer, position, server)
    for (const { id } of position.tables) {
      const shape = await task.store.position<Shape | Packed>(`${task.name}/${id}`)
      if (shape !== undefined) ledger.shapes.set(id, unpacked(shape))
    }
    return ledger
  }

  /** Runs `work` alone in a transaction. It returns false if it has changed nothing that must be stored. */
  commit(work: (tx: Transaction) => unknown): Promise<void> {
    const { store, name, signal } = this.task
    const { position } = this
    const committed = this.last.then(async () => {
      signal.throwIfAborted()
      const cursors = await this.producer.transaction(async (tx) => {
        this.hasRecords = false
        if ((await work(tx)) === false) {
          // After a restart, records without their position would be sent again.
          assert(!this.hasRecords, 'records are committed only together with the position')
          return undefined
        }
        for (const id of this.unstoredShapes)
          tx.write(store.positionRecord(`${name}/${id}`, packed(this.shapes.get(id))))
        this.unstoredShapes.clear()
        position.version = versionOf(position)
        tx.write(store.positionRecord(name, position))
        return this.checkedCursors()
      })
      if (cursors === undefined) return
      this.storedCursors = cursors
      this.confirm(lsnOf(lowestOf(position).lsn))
      this.task.reportGaps(gapsOf(position, this.task.settings))
      for (const wake of this.waiters) wake()
    })
    this.last = committed
    return committed
  }

  /** Returns copies of the cursors that are about to be stored. */
  private checkedCursors(): Cursor[] {
    const { position, storedCursors } = this
    const all = [position, ...position.tables.flatMap(({ behind }) => behind ?? [])]
    // Only a run's first commit may move back, after a failover or with a new slot.
    if (storedCursors.length > 0) {
      // Otherwise changes would be sent twice.
      assert(!isBefore(position, storedCursors[0]!), 'the position never moves back')
      // PostgreSQL skips what was confirmed, without an error.
      const isKept = all.every(({ lsn }) => lsnOf(lsn) >= this.confirmedLsn)
      assert(isKept, 'no table waits for changes that the slot may have forgotten')
    }
    return all.map(({ lsn, changes }) => ({ lsn, changes }))
  }

  private confirm(confirmedLsn: bigint): void {
    // After a restart, the slot must still have the log from each stored cursor on.
    const isStored = this.storedCursors.every(({ lsn }) => confirmedLsn <= lsnOf(lsn))
    assert(isStored, 'the slot is confirmed only up to what is stored')
    this.confirmedLsn = confirmedLsn
  }

  /** Waits until `condition` holds between two commits, or the time is up. */
  async until(condition: () => boolean, timeoutMs?: number): Promise<void> {
    const { signal } = this.task
    let [isOver, wake] = [false, (): void => {}]
    const onEvent = (): void => wake()
    const timer = timeoutMs === undefined ? undefined : setTimeout(() => ((isOver = true), wake()), timeoutMs)
    this.waiters.add(onEvent)
    signal.addEventListener('abort', onEvent)
    try {
      for (;;) {
        const woken = new Promise<void>((resolve) => (wake = resolve))
        const isMet = await (this.last = this.last.then(condition))
        signal.throwIfAborted()
        if (isMet || isOver) return
        await woken
      }
    } finally {
      clearTimeout(timer)
      this.waiters.delete(onEvent)
      signal.removeEventListener('abort', onEvent)
    }
  }

  tableOf(id: number | undefined): FollowedTable | undefined {
    return id === undefined ? undefined : this.position.tables.find((table) => table.id === id)
  }

  setShape(id: number, shape: Shape | undefined): void {
    if (shape === undefined) this.shapes.delete(id)
    else this.shapes.set(id, shape)
    this.unstoredShapes.add(id)
  }

  /** Undefined stands for the logical messages. A gap that is found again is not covered by the copy in progress. */
  addGap(table: FollowedTable | undefined, given: TableGap): void {
    const owner = this.tableOf(table?.parentId) ?? table ?? this.position
    const gaps = (owner.gaps ??= [])
    const own = given.reason.slice(0, maxReasonLength)
    // All lasting gaps have the same repair, so one can stand for the rest. It still shows a fix that the repair needs.
    const fix = given.fix && `${own}. ${given.fix}`
    const gap: TableGap =
      gaps.length < maxGapsOfTable || gaps.some(({ reason }) => reason === own)
        ? { ...given, reason: own }
        : { ...given, reason: `${'sqlName' in owner ? owner.sqlName : 'the outbox'} has further gaps`, fix }
    const same = gaps.find(({ reason }) => reason === gap.reason)
    if (same === undefined) {
      gaps.push(gap)
      this.task.log(`warning: ${gap.reason}`)
    } else {
      // It passes, or is covered, only if that holds for both.
      Object.assign(same, gap, {
        isPassing: gap.isPassing && same.isPassing,
        isHealing: gap.isHealing && same.isHealing,
      })
    }
  }

  /** Rows have vanished from a table, but not from its topic. */
  addRemoval(table: FollowedTable, reason: string, isHealing: boolean = false): void {
    if (this.task.settings['removed.rows'] === 'keep') this.task.log(`warning: ${reason}`)
    else this.addGap(table, { reason, ...(isHealing && { isHealing }) })
  }

  /** Call this before the snapshot, which then covers every gap so far. */
  beginHealing(root: FollowedTable): void {
    this.healing = root
    for (const gap of root.gaps ?? []) gap.isHealing = true
  }

  endHealing(root: FollowedTable): void {
    this.healing = undefined
    const left = root.gaps?.filter(({ isHealing, isPassing }) => !isHealing || isPassing)
    root.gaps = left?.length ? left : undefined
  }

  /** The copy has failed, so its gaps stay. */
  abandonHealing(root: FollowedTable): void {
    this.healing = undefined
    for (const gap of root.gaps ?? []) gap.isHealing = undefined
  }

  /** Whether the stream's changes of this table are from before a snapshot that covers them. */
  isHealing(table: FollowedTable): boolean {
    return this.limits.has(table) && this.healing?.id === (table.parentId ?? table.id)
  }

  /** Asks for a comparison with the topic: of the whole table, unless both requests name partitions. */
  requestRecopy(table: FollowedTable, only?: { partitions: readonly number[]; sinceMs: number }): void {
    const root = this.tableOf(table.parentId) ?? table
    const { partitions, sinceMs = 0 } = root.recopy ?? { partitions: [], sinceMs: only?.sinceMs }
    root.recopy = {
      id: randomUUID(),
      ...(only && partitions && { partitions: [...new Set([...partitions, ...only.partitions])], sinceMs }),
    }
  }

  /** Notes that the records now reflect the log before `lsn`. */
  noteWritten(lsn: bigint): void {
    if (lsn > lsnOf(this.position.writtenLsn ?? '0/0')) this.position.writtenLsn = lsnText(lsn)
  }

  cursorOf(table: FollowedTable): Cursor {
    return table.behind ?? this.position
  }

  /** Undefined if the table's changes flow freely. */
  limitOf(table: FollowedTable): bigint | undefined {
    return table.copy === undefined ? this.limits.get(table) : 0n
  }

  /** Holds back the table's changes from the commit at `lsn` on. The slot keeps them. */
  hold(table: FollowedTable, lsn: bigint): void {
    const { lsn: ownLsn, changes } = this.cursorOf(table)
    table.behind = { lsn: ownLsn, changes }
    this.limits.set(table, lsn)
  }

  release(table: FollowedTable): void {
    this.limits.delete(table)
  }

  /**
   * Where a stream that began at `startLsn` must begin again. A sender of version 14 never forgets whether a table that
   * it has met was published, so it would miss the changes of one that has become a partition since.
   */
  renewalAfter(startLsn: bigint): bigint | undefined {
    if (this.server.major > 14) return undefined
    const partitioned = this.position.tables.filter(({ id }) => this.shapes.get(id)?.kind === 'p')
    const snapshots = partitioned.flatMap(({ fromLsn, parts = [] }) => [fromLsn, ...parts.map(({ lsn }) => lsn)])
    const later = snapshots.map(lsnOf).filter((lsn) => lsn > startLsn)
    return later.sort((one, other) => Number(one - other))[0]
  }

  /** The first change that anything waits for. */
  wanted(): Cursor {
    let low: Cursor = this.position
    for (const table of this.position.tables) {
      const [{ behind }, limit] = [table, this.limitOf(table)]
      if (behind && isBefore(behind, low) && (limit === undefined || lsnOf(behind.lsn) < limit)) low = behind
    }
    return { lsn: low.lsn, changes: low.changes }
  }

  /** Notes that the stream has handled everything from `wanted()` to `read`. Returns whether a table has caught up. */
  advance(read: Cursor): boolean {
    const { position } = this
    if (isBefore(position, read)) Object.assign(position, read)
    let hasCaughtUp = false
    for (const table of position.tables) {
      if (table.behind === undefined) continue
      const limit = this.limitOf(table)
      const reached = limit !== undefined && limit <= lsnOf(read.lsn) ? { lsn: lsnText(limit), changes: 0 } : read
      if (isBefore(table.behind, reached)) {
        table.behind = reached
        hasCaughtUp ||= reached !== read
      }
      if (limit !== undefined || isBefore(table.behind, position)) continue
      table.behind = undefined
      hasCaughtUp = true
    }
    // The last part of a copy has no end, so it is the table's `fromLsn` that bounds the others.
    for (const table of position.tables) {
      if (table.parts && !table.copy && lsnOf(this.cursorOf(table).lsn) >= lsnOf(table.fromLsn)) table.parts = undefined
    }
    return hasCaughtUp
  }
}

/** A shape with thousands of partitions would exceed the size of a record. */
interface Packed {
  readonly version: 1
  readonly gzip: string
}

function packed(shape: Shape | undefined): Shape | Packed | null {
  if (shape === undefined || shape.partitions.length < 100) return shape ?? null
  return { version: 1, gzip: gzipSync(JSON.stringify(shape)).toString('base64') }
}

function unpacked(stored: Shape | Packed): Shape {
  return 'gzip' in stored ? JSON.parse(gunzipSync(Buffer.from(stored.gzip, 'base64')).toString()) : stored
}

export function gapsOf(position: Position | undefined, settings: Settings = {}): Gap[] {
  const gaps = [...(position?.tables ?? []), ...(position === undefined ? [] : [position])].flatMap((owner): Gap[] =>
    (owner.gaps ?? []).map(({ reason, fix, isPassing }: TableGap) => ({
      table: 'sqlName' in owner ? owner.sqlName : undefined,
      reason,
      fix,
      repair: isPassing ? undefined : 'sqlName' in owner && !owner.isOutbox ? 'recopy' : 'accept',
      isAutomatic: (!isPassing && 'sqlName' in owner && healsItself(settings, owner)) || undefined,
    })),
  )
  // What must be done in the database comes before any copy.
  return [...gaps.filter(({ fix }) => fix), ...gaps.filter(({ fix }) => !fix)]
}
