/**
 * Answers read queries. The index supplies offsets, but the log is the authority on what is stored there.
 * Runs on: keys worker. Touches: indexes, logs (reads).
 */
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Account } from '#core/frontend/fair/account.js'
import { AsyncGate } from '#core/frontend/shards/async-gate.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { dueQueryOf, encodeDuePage } from '#core/frontend/keys/due-query.js'
import { type KeyAnswer, type KeyQuery, noBytes } from '#core/frontend/keys/key-query.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { bufferOf, isTombstone, markOf, nameOfKey, offsetOf } from '../shared/key-runs/entry.js'
import { walkDue } from './due-index.js'
import type { Indexer } from './indexer.js'
import type { Logs } from './logs.js'
import type { PartitionIndex } from './partition-index.js'
import { type Found, RecordFinder, type WantedRecord, WrongEntry } from './record-finder.js'
import { SharedQuestion } from './shared-question.js'
import type { RunningQuery } from './waiters.js'

/** The entries of a page, and the first entry that didn't fit. */
interface Selection {
  readonly wanted: readonly WantedRecord[]
  readonly next?: WantedRecord | undefined
}

export const emptyAnswer: KeyAnswer = {
  endOffset: -1,
  logStartOffset: -1,
  offset: -1,
  batches: noBytes,
  names: [],
  cursor: noBytes,
}

/** A page ends after this many keys, even if all of them were deleted. */
const maxKeysSeen = 4 * fixedLimits.keyPageRecords
const maxAttempts = 3
const hugeBytes = 2 << 20

export class Queries {
  private readonly logs: Logs
  private readonly bounds: SharedQuestion<[{ readonly logStartOffset: number }, agreedEnd: number]>
  /** These gates bound the records in memory, and keep look-ups from queueing behind pages. */
  private readonly slots: Readonly<Record<'single' | 'range' | 'list' | 'huge', AsyncGate>>
  /** The topic in which an account has just read a huge batch. Its next query there will probably do the same. */
  private readonly hugeTopics = new WeakMap<Account, string>()

  constructor(logs: Logs, loop: EventLoop) {
    const gateOf = (window: number): AsyncGate => new AsyncGate({ name: 'reads', window, nowMs: loop.nowMs })
    this.slots = { single: gateOf(32), range: gateOf(8), list: gateOf(2), huge: gateOf(1) }
    this.logs = logs
    this.bounds = new SharedQuestion(loop, (id) => Promise.all([logs.describe(id), logs.agreedEnd(id)]))
  }

  async read(indexer: Indexer, runningQuery: RunningQuery, query: KeyQuery): Promise<KeyAnswer> {
    const { partitionId, topic } = indexer.partition
    check(indexer, query)
    const [{ logStartOffset }, coverOffset] =
      query.coverOffset < 0
        ? await this.bounds.ask(partitionId)
        : [await this.logs.describe(partitionId), query.coverOffset]
    // Wait for the index first, so that a partition that is still being indexed doesn't take up the slots.
    await indexer.search(runningQuery, coverOffset, () => undefined)
    const { single, range, list, huge } = this.slots
    const { account } = runningQuery
    const usual = query.kind === 'list' ? list : query.kind === 'latest' || query.limit === 1 ? single : range
    const slots = this.hugeTopics.get(account) === topic ? huge : usual
    const narrowed = { ...query, coverOffset, fromOffset: Math.max(query.fromOffset, logStartOffset) }
    return { ...(await slots.run(account, () => this.find(indexer, runningQuery, narrowed))), logStartOffset }
  }

  async change(
    indexer: Indexer,
    runningQuery: RunningQuery,
    { key, fromOffset, waitMs }: KeyQuery,
  ): Promise<KeyAnswer> {
    const name = nameOfKey(bufferOf(key))
    await indexer.search(runningQuery, fromOffset, ({ storedOffset, memory }) => {
      const mayHaveChanged = fromOffset < storedOffset || memory.markFrom(name, markOf(fromOffset)) !== undefined
      return mayHaveChanged ? undefined : indexer.nextChange(runningQuery, name, waitMs)
    })
    return emptyAnswer
  }

  async due(indexer: Indexer, runningQuery: RunningQuery, query: KeyQuery): Promise<KeyAnswer> {
    const { mode, topic } = indexer.partition
    if (mode !== 'due') throw new StreamBusError('KEY_INDEX_OFF', `topic ${topic} has no delay.max.ms`)
    const wanted = dueQueryOf(query)
    await this.logs.turns.turn(runningQuery.account, 'keys')
    const page = await indexer.search(runningQuery, wanted.belowOffset, (index) =>
      walkDue(index, { ...wanted, floorOffset: Math.max(wanted.floorOffset, indexer.logStartOffset) }),
    )
    return { ...emptyAnswer, batches: encodeDuePage(page) }
  }

  private async find(indexer: Indexer, runningQuery: RunningQuery, query: KeyQuery): Promise<KeyAnswer> {
    const { account } = runningQuery
    const { partitionId, topic } = indexer.partition
    let { coverOffset } = query
    for (let attempt = 1; ; attempt++) {
      await this.logs.turns.turn(account, 'keys')
      const [{ wanted, next }, endOffset] = await indexer.search(
        runningQuery,
        coverOffset,
        (index) => [select(index, query), index.endOffset] as const,
      )
      const finder = new RecordFinder(query, wanted)
      try {
        await finder.read(this.logs, partitionId, runningQuery)
      } catch (error) {
        if (!(error instanceof WrongEntry) || attempt === maxAttempts) throw error
        indexer.rebuild(error)
        continue
      }
      if (finder.largestFetchBytes > hugeBytes) this.hugeTopics.set(account, topic)
      else if (this.hugeTopics.get(account) === topic) this.hugeTopics.delete(account)
      const { page, highWatermark } = finder
      // A record may have been removed just now because of a newer one, which the index has yet to see.
      const mayBeStale = highWatermark > endOffset && page.some(({ batch }) => batch === undefined)
      if (!mayBeStale || attempt === maxAttempts) return answerOf(query, page, wanted[page.length] ?? next, endOffset)
      coverOffset = highWatermark
    }
  }
}

function check({ partition }: Indexer, { kind, key }: KeyQuery): void {
  const { sortedKeyBytes } = fixedLimits
  if (kind === 'list' && key.length > sortedKeyBytes) {
    throw new StreamBusError(
      'INVALID_REQUEST',
      `the prefix has ${key.length} bytes; expected at most ${sortedKeyBytes}`,
    )
  }
  if ((kind === 'records' || kind === 'batches') && partition.mode !== 'all') {
    throw new StreamBusError('KEY_INDEX_OFF', 'key.index is "latest", which keeps no history', {
      remedy: "Set the topic's key.index to all.",
    })
  }
}

function select(index: PartitionIndex, query: KeyQuery): Selection {
  if (query.kind === 'list') return selectKeys(index, query)
  if (query.kind !== 'latest') return selectRange(index, query)
  const name = nameOfKey(bufferOf(query.key))
  const offset = offsetOf(index.markBelow(name, index.endOffset) ?? -1)
  return { wanted: offset < query.fromOffset ? [] : [{ name, offset }] }
}

function selectRange(index: PartitionIndex, { key, fromOffset, belowOffset, isBackward, limit }: KeyQuery): Selection {
  const name = nameOfKey(bufferOf(key))
  const wanted: WantedRecord[] = []
  for (let offset = isBackward ? belowOffset : fromOffset - 1; ;) {
    offset = offsetOf((isBackward ? index.markBelow(name, offset) : index.markFrom(name, offset + 1)) ?? -1)
    if (offset < fromOffset || offset >= belowOffset) return { wanted }
    if (wanted.length === limit) return { wanted, next: { name, offset } }
    wanted.push({ name, offset })
  }
}

function selectKeys(index: PartitionIndex, { key, cursor, fromOffset, belowOffset, limit }: KeyQuery): Selection {
  const prefix = bufferOf(key).toString('latin1')
  const first = bufferOf(cursor).toString('latin1')
  const wanted: WantedRecord[] = []
  let seenCount = 0
  for (const { name, mark } of index.latestFrom(first > prefix ? first : prefix)) {
    if (!name.startsWith(prefix)) break
    const offset = offsetOf(mark)
    const isListed = !isTombstone(mark) && offset >= fromOffset && offset < belowOffset
    if ((isListed && wanted.length === limit) || ++seenCount > maxKeysSeen) return { wanted, next: { name, offset } }
    if (isListed) wanted.push({ name, offset })
  }
  return { wanted }
}

function answerOf(
  query: KeyQuery,
  page: readonly Found[],
  next: WantedRecord | undefined,
  endOffset: number,
): KeyAnswer {
  const found = page.filter(({ batch }) => batch !== undefined && batch.length > 0)
  const batches = found.length === 1 ? found[0]!.batch! : Buffer.concat(found.map(({ batch }) => batch!))
  const answer = { ...emptyAnswer, endOffset, batches }
  if (query.kind === 'list') {
    const names = found.map(({ name }) => Buffer.from(name, 'latin1'))
    return { ...answer, names, cursor: Buffer.from(next?.name ?? '', 'latin1') }
  }
  if (next === undefined) return answer
  // The last batch may extend beyond the requested records, and must not be returned twice.
  const last = found.length > 0 ? new RecordBatchView(found.at(-1)!.batch) : undefined
  if (query.isBackward) return { ...answer, offset: Math.min(next.offset + 1, last?.baseOffset ?? endOffset) }
  return { ...answer, offset: Math.max(next.offset, (last?.lastOffset ?? 0) + 1) }
}
