/**
 * Counts every record, job and row: compares what the clients were told with what a cluster holds.
 * Runs on: the process of a long run. It imports nothing of the product, so it can't share one of its mistakes.
 */
import type { Episode, Ledger, Place } from './ledger.js'

/** What is promised about the records of one ledger. */
export interface Rules {
  /**
   * - `log`: each record once, where it was acknowledged.
   * - `retried`: the same, but its producer isn't idempotent, so a fault may store a record again.
   * - `latest`: the latest record of each key.
   * - `derived`: each record once, at any place.
   * - `merged`: the same, and in any order.
   */
  readonly promise: 'log' | 'retried' | 'latest' | 'derived' | 'merged'
  /** Whether a reader follows it. */
  readonly isRead?: boolean
  /** Each partition has a record at every offset from this one to its end. Retention may have removed earlier ones. */
  readonly denseFrom?: number
}

/** With the promise `latest`, a record's key is `key-${id % keyCount}`. */
export const keyCount = 500

/** A record as a reader finds it. A list has each partition's records in the order of their offsets. */
export interface Held extends Place {
  readonly key: string
  readonly value: string
}

export interface Count {
  readonly acknowledged: number
  readonly failed: number
  /** By a producer that isn't idempotent, during a fault. */
  readonly storedAgain: number
  /** By a group or a queue, during a fault. */
  readonly readAgain: number
  readonly problems: readonly string[]
}

/** A flow or a connector wraps the text in JSON. */
const textOf = ({ value }: Held): string => /\d+~[\d~]*/.exec(value)?.[0] ?? ''
const idOf = (record: Held): number => Number.parseInt(textOf(record), 10)
const placeOf = ({ partition, offset }: Place): string => `${partition}:${offset}`

/** A record that was sent just before a fault can still be under way when it begins. */
export function episodeAt(episodes: readonly Episode[], atMs: number): Episode | undefined {
  return episodes.find(({ startMs, endMs }) => atMs >= startMs - 1000 && atMs <= endMs)
}

function latestByKey(records: readonly Held[]): Held[] {
  const latest = new Set(new Map(records.map((record) => [record.key, record])).values())
  return records.filter((record) => latest.has(record))
}

export function countLane(lane: Rules, ledger: Ledger, records: readonly Held[], episodes: readonly Episode[]): Count {
  const found = new Map<string, number[]>()
  const note = (what: string, id: number): void => void (found.get(what)?.push(id) ?? found.set(what, [id]))
  const placesById = new Map<number, string[]>()
  const lastIdByKey = new Map<string, number>()
  const nextOffsets: number[] = []
  const { denseFrom = 0 } = lane
  let storedAgain = 0
  for (const record of records) {
    const dueOffset = nextOffsets[record.partition] ?? lane.denseFrom ?? record.offset
    if (record.offset !== dueOffset) note('offsets skipped or repeated', dueOffset)
    if (lane.denseFrom !== undefined) nextOffsets[record.partition] = record.offset + 1
    const id = idOf(record)
    if (!(id < ledger.sentAtMs.length) || textOf(record) !== ledger.valueOf(id)) note('never written', record.offset)
    if (ledger.aborted.has(id)) note('aborted, but visible', id)
    const mayRepeat = lane.promise === 'retried' && episodeAt(episodes, ledger.sentAtMs[id]!) !== undefined
    const places = placesById.get(id) ?? []
    if (places.length > 0 && mayRepeat) storedAgain++
    else if (places.length > 0) note('repeated', id)
    placesById.set(id, [...places, placeOf(record)])
    const isOrdered = !mayRepeat && lane.promise !== 'merged'
    if (isOrdered && id < (lastIdByKey.get(record.key) ?? -1)) note('out of order', id)
    lastIdByKey.set(record.key, id)
  }
  const taken = new Set<string>()
  const firstId = records.length === 0 ? Infinity : idOf(records[0]!)
  for (const [id, place] of ledger.places) {
    const hasPlace = lane.promise !== 'derived' && lane.promise !== 'merged' && place.offset >= 0
    const places = placesById.get(id)
    const isReplaced = lane.promise === 'latest' && id < (lastIdByKey.get(`key-${id % keyCount}`) ?? -1)
    const isTrimmed = denseFrom > 0 && (hasPlace ? place.offset < denseFrom : id < firstId)
    if (places === undefined && !isReplaced && !isTrimmed) note('lost', id)
    if (places !== undefined && hasPlace && !places.includes(placeOf(place))) note('moved', id)
    if (hasPlace && taken.has(placeOf(place))) note('given the offset of a lost record', id)
    taken.add(placeOf(place))
    if (lane.isRead && ledger.readAtMs[id] === undefined) note('never read', id)
  }
  for (const [id, atMs] of ledger.readAtMs.entries()) {
    if (atMs !== undefined && !placesById.has(id) && !ledger.places.has(id)) note('read, and then lost', id)
  }
  const problems = [...found].map(
    ([what, ids]) => `${ids.length} ${what}, beginning with ${ids.slice(0, 3).join(', ')}`,
  )
  const calm = ledger.rereadAtMs.filter((atMs) => episodeAt(episodes, atMs) === undefined).length
  if (calm > 0) problems.push(`${calm} read again without a fault`)
  for (const [id, error] of ledger.failures) {
    if (episodeAt(episodes, ledger.sentAtMs[id]!) !== undefined) continue
    problems.push(`record ${id} failed without a fault: ${error}`)
    break
  }
  const { places, failures, rereadAtMs } = ledger
  return { acknowledged: places.size, failed: failures.size, storedAgain, readAgain: rereadAtMs.length, problems }
}

/** Throws what `countLane` finds. */
export function checkRecords(
  name: string,
  rules: Rules,
  ledger: Ledger,
  records: readonly Held[],
  episodes: readonly Episode[] = [],
): void {
  const { problems } = countLane(rules, ledger, records, episodes)
  if (problems.length > 0) throw new Error(`${name}: ${problems.join('; ')}`)
}

/** The flow counts each customer's orders, so a count that skips or repeats shows damaged state. */
export function countFlow(records: readonly Held[]): string[] {
  const counts = new Map<string, number>()
  for (const { key, value } of records) {
    const expected = (counts.get(key) ?? 0) + 1
    const { count } = JSON.parse(value) as { count: number }
    if (count !== expected) return [`customer ${key} has the count ${count} where ${expected} is due`]
    counts.set(key, count)
  }
  return []
}

/** Compaction may have gone further on either side. */
export function compareRestored(lane: Rules, original: readonly Held[], restored: readonly Held[]): string[] {
  const linesOf = (records: readonly Held[]): string[] =>
    (lane.promise === 'latest' ? latestByKey(records) : records).map((one) => `${placeOf(one)} ${one.key} ${one.value}`)
  const [expected, actual] = [linesOf(original), linesOf(restored)]
  const index = expected.findIndex((line, at) => line !== actual[at])
  if (index >= 0) return [`the restore has ${actual[index]?.slice(0, 60)} in place of ${expected[index]!.slice(0, 60)}`]
  return actual.length > expected.length ? [`the restore has ${actual.length - expected.length} records too many`] : []
}
