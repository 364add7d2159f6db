/**
 * Counts every record, job and row: compares what the clients were told with what a cluster holds.
 * Runs on: the clients' host. It imports nothing of the product, so it can't share one of its mistakes.
 */
import { keyCount, type Lane } from './lanes.js'
import type { Episode, Ledger } from './ledger.js'

/** A record as a reader finds it. Lists of them are sorted by partition and offset. */
export interface Held {
  readonly partition: number
  readonly offset: number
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
const textOf = ({ value }: Held): string => /\d+~+/.exec(value)?.[0] ?? ''
const idOf = (record: Held): number => Number.parseInt(textOf(record), 10)
const placeOf = ({ partition, offset }: Held): string => `${partition}:${offset}`

/** A record that was sent just before a fault can still be under way when it begins. */
export function episodeAt(episodes: readonly Episode[], atMs: number): Episode | undefined {
  return episodes.find(({ startMs, endMs }) => atMs >= startMs - 1000 && atMs <= endMs)
}

function latestByKey(records: readonly Held[]): Held[] {
  const latest = new Set(new Map(records.map((record) => [record.key, record])).values())
  return records.filter((record) => latest.has(record))
}

export function countLane(lane: Lane, ledger: Ledger, records: readonly Held[], episodes: readonly Episode[]): Count {
  const found = new Map<string, number[]>()
  const note = (what: string, id: number): void => void (found.get(what)?.push(id) ?? found.set(what, [id]))
  const placesById = new Map<number, string[]>()
  const lastIdByKey = new Map<string, number>()
  let storedAgain = 0
  for (const record of records) {
    const id = idOf(record)
    if (!(id < ledger.sentAtMs.length) || textOf(record) !== ledger.valueOf(id)) note('never written', record.offset)
    const mayRepeat = lane.promise === 'retried' && episodeAt(episodes, ledger.sentAtMs[id]!) !== undefined
    const places = placesById.get(id) ?? []
    if (places.length > 0 && mayRepeat) storedAgain++
    else if (places.length > 0) note('repeated', id)
    placesById.set(id, [...places, placeOf(record)])
    const isOrdered = !mayRepeat && lane.promise !== 'merged'
    if (isOrdered && id < (lastIdByKey.get(record.key) ?? -1)) note('out of order', id)
    lastIdByKey.set(record.key, id)
  }
  let acknowledged = 0
  const hasPlaces = lane.promise !== 'derived' && lane.promise !== 'merged'
  for (const [id, place] of ledger.places.entries()) {
    if (place === undefined) continue
    acknowledged++
    const places = placesById.get(id)
    const isReplaced = lane.promise === 'latest' && id < (lastIdByKey.get(`key-${id % keyCount}`) ?? -1)
    if (places === undefined && !isReplaced) note('lost', id)
    if (places !== undefined && hasPlaces && !places.includes(place)) note('moved', id)
    if (lane.isRead && ledger.readAtMs[id] === undefined) note('never read', id)
  }
  for (const [id, atMs] of ledger.readAtMs.entries()) {
    if (atMs !== undefined && !placesById.has(id) && ledger.places[id] === undefined) note('read, and then lost', id)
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
  return { acknowledged, failed: ledger.failures.size, storedAgain, readAgain: ledger.rereadAtMs.length, problems }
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
export function compareRestored(lane: Lane, original: readonly Held[], restored: readonly Held[]): string[] {
  const linesOf = (records: readonly Held[]): string[] =>
    (lane.promise === 'latest' ? latestByKey(records) : records).map((one) => `${placeOf(one)} ${one.key} ${one.value}`)
  const [expected, actual] = [linesOf(original), linesOf(restored)]
  const index = expected.findIndex((line, at) => line !== actual[at])
  if (index >= 0) return [`the restore has ${actual[index]?.slice(0, 60)} in place of ${expected[index]!.slice(0, 60)}`]
  return actual.length > expected.length ? [`the restore has ${actual.length - expected.length} records too many`] : []
}
