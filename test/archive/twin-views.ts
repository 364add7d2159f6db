/**
 * Compares all that clients can see of twin topics with each other, and with what was written.
 * Runs on: the test process. Touches: the twins' broker (reads), the offsets of one group.
 */
import { expect } from 'chai'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { ConsumerOptions } from '#src/client/index.js'
import { unpack } from '#workers/shared/unpack.js'
import { ListTime, type Name, names, type TwinTopics, type Written } from './twin-topics.js'

interface Seen {
  readonly offset: number
  readonly timestampMs: number
  /** Undefined for a marker. */
  readonly value: string | undefined
}

const [uncommitted, committed] = [0, 1]
const offsetOutOfRange = 1
const textOf = (bytes: Uint8Array | null): string => Buffer.from(bytes!).toString()

export async function compareTwins(twins: TwinTopics): Promise<void> {
  const { random, start, kept, one } = twins
  const end = await twins.both((name) => twins.offsetAt(name, ListTime.latest))
  const stableEnd = Math.max(start, twins.records.find(({ fate }) => fate === 'open')?.offset ?? end)
  const readable = kept.filter(({ fate, offset }) => fate === 'committed' && offset < stableEnd)
  const [offset, count] = [Math.min(twins.someOffset(), stableEnd), random.between(1, 40)]
  const from = (first: number): Written[] => readable.filter((record) => record.offset >= first)
  for (const name of names) {
    const { partitions } = await one.admin.describeTopic(name)
    expect(partitions[0], `the bounds of ${name}`).to.include({ logStartOffset: start, highWatermark: end })
    expect(await twins.offsetAt(name, ListTime.earliest), `the earliest offset of ${name}`).to.equal(start)
    expect((await one.admin.listOffsets(name, 'latest'))[0].offset, `the stable end of ${name}`).to.equal(stableEnd)
    const below = start > 0 && (await twins.kafka.fetch(name, [start - 1]))[0]
    if (below) expect(below.errorCode, `a fetch below the start of ${name}`).to.equal(offsetOutOfRange)
    for (const [options, wanted] of [
      [{ from: 'earliest' }, readable],
      [{ from: offset }, from(offset)],
      [{ from: { last: count } }, from(stableEnd - count)],
      [{ from: 'earliest', filter: 'key == "k1"' }, readable.filter(({ key }) => key === 'k1')],
    ] as const) {
      expectRecords(await consume(twins, { topic: name, ...options }), wanted, `${name} ${JSON.stringify(options)}`)
    }
    expectRecords(await fetchAll(twins, name, offset, committed), from(offset), `${name}, committed from ${offset}`)
  }
  await compareLogs(twins, stableEnd)
  await compareLags(twins, offset)
}

function expectRecords(seen: readonly Seen[], wanted: readonly Written[], what: string): void {
  const records = seen.filter(({ value }) => value !== undefined)
  const offsetsOf = (all: readonly { offset: number }[]): number[] => all.map(({ offset }) => offset)
  expect(offsetsOf(records), what).to.deep.equal(offsetsOf(wanted))
  for (const [index, { offset, value, timestampMs, keptFromMs }] of wanted.entries()) {
    const record = records[index]!
    expect(record.value === value, `${what}: the value at ${offset}`).to.equal(true)
    const [least, most] = timestampMs === undefined ? [keptFromMs, Date.now()] : [timestampMs, timestampMs]
    expect(record.timestampMs, `${what}: the time at ${offset}`).to.be.within(least, most)
  }
}

async function consume({ one }: TwinTopics, options: ConsumerOptions): Promise<Seen[]> {
  const seen: Seen[] = []
  for await (const { offset, timestampMs, value } of one.client.consumer({ untilEnd: true, ...options }).records())
    seen.push({ offset, timestampMs, value: textOf(value) })
  return seen
}

/** Reads as Kafka's consumer does, but returns the markers too. */
async function fetchAll({ kafka }: TwinTopics, name: Name, fromOffset: number, isolationLevel: number) {
  const seen: Seen[] = []
  for (let next = fromOffset; ;) {
    const [answer] = await kafka.fetch(name, [next], { isolationLevel })
    expect(answer.errorCode, `the error of a fetch from ${next} in ${name}`).to.equal(0)
    if (next >= (isolationLevel === committed ? answer.lastStableOffset : answer.highWatermark)) return seen
    let aborted = answer.abortedTransactions ?? []
    forEachBatch(answer.records, 0, answer.records.length, (batch) => {
      expect(batch.crcMatches(), `the checksum at ${batch.baseOffset} in ${name}`).to.equal(true)
      const own = aborted.find((one) => one.producerId === batch.producerId && one.firstOffset <= batch.lastOffset)
      if (batch.isControl) aborted = aborted.filter((one) => one !== own)
      const reader = new RecordReader().over(batch, unpack)
      while (!(own !== undefined && batch.isTransactional) && reader.next()) {
        const value = batch.isControl ? undefined : textOf(reader.value)
        if (reader.offset >= next) seen.push({ offset: reader.offset, timestampMs: reader.timestamp, value })
      }
      next = batch.lastOffset + 1
    })
  }
}

/** The archive and copies have no aborted records, and copies have no markers. All else is the same. */
async function compareLogs(twins: TwinTopics, stableEnd: number): Promise<void> {
  const { random, start, kept, copiedEnd } = twins
  const aborted = new Set(kept.flatMap(({ fate, offset }) => (fate === 'aborted' ? offset : [])))
  const times = [0, 1, ListTime.largest, Date.now() + 7_200_000]
  const picks = Array.from({ length: 6 }, () => [random.word(), random.below(3) - 1] as const)
  const markers: number[][] = []
  for (const name of names) {
    const log = await fetchAll(twins, name, start, uncommitted)
    const localStart = await twins.offsetAt(name, ListTime.earliestLocal)
    const archivedEnd = (await twins.offsetAt(name, ListTime.latestTiered)) + 1
    if (name === 'plain') expect([localStart, archivedEnd], 'the tiers of plain').to.deep.equal([start, 0])
    const mayLack = (offset: number): boolean => aborted.has(offset) && offset < Math.max(archivedEnd, copiedEnd)
    const wanted = kept.filter(({ offset }) => !mayLack(offset) || log.some((one) => one.offset === offset))
    expectRecords(log, wanted, `${name}, uncommitted`)
    markers.push(log.flatMap(({ offset, value }) => (value === undefined && offset >= copiedEnd ? offset : [])))
    const near = picks.map(([word, stepMs]) => Math.max(0, (log[word % log.length]?.timestampMs ?? 0) + stepMs))
    for (const timeMs of [...times, ...near]) await checkLookUp(twins, name, timeMs, { log, aborted, stableEnd })
  }
  expect(markers[1], 'the offsets of the markers').to.deep.equal(markers[0])
}

interface Searched {
  readonly log: readonly Seen[]
  readonly aborted: ReadonlySet<number>
  readonly stableEnd: number
}

/** As in Kafka, the answer may be a marker. */
function foundIn(log: readonly Pick<Seen, 'offset' | 'timestampMs'>[], timeMs: number): [number, number] {
  const wantedMs = timeMs === ListTime.largest ? Math.max(0, ...log.map(({ timestampMs }) => timestampMs)) : timeMs
  const { offset = -1, timestampMs = -1 } = log.find((one) => one.timestampMs >= wantedMs) ?? {}
  return [offset, timestampMs]
}

async function checkLookUp(twins: TwinTopics, name: Name, timeMs: number, { log, aborted, stableEnd }: Searched) {
  const what = `the time ${timeMs} in ${name}`
  const expected = ([offset, timestampMs]: readonly number[]): [number, number] => {
    if (name === 'plain') return foundIn(log, timeMs)
    // An aborted record counts while it is on the disk.
    const own = aborted.has(offset) ? [{ offset, timestampMs }] : []
    const others = log.filter((one) => !aborted.has(one.offset))
    return foundIn(
      [...others, ...own].sort((one, other) => one.offset - other.offset),
      timeMs,
    )
  }
  const spec = timeMs === ListTime.largest ? 'max-timestamp' : { timestampMs: timeMs }
  const [ours] = await twins.one.admin.listOffsets(name, spec)
  expect([ours.offset, ours.timestampMs], what).to.deep.equal(expected([ours.offset, ours.timestampMs]))
  const isolationLevel = twins.random.below(2)
  const topics = [{ name, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: timeMs }] }]
  const [theirs] = (await twins.kafka.ask('ListOffsets', { topics, isolationLevel })).topics[0].partitions
  const found = expected([theirs.offset, theirs.timestamp])
  const [offset, timestamp] = isolationLevel === committed && found[0] >= stableEnd ? [-1, -1] : found
  expect(theirs, `${what}, for Kafka`).to.include({ errorCode: 0, offset, timestamp, leaderEpoch: -1 })
}

/** The lag in time is an estimate, which may be unknown, but never counts from 1970. */
async function compareLags(twins: TwinTopics, offset: number): Promise<void> {
  const { admin } = twins.one
  const lags: { lagRecords: number; isExact: boolean }[] = []
  await twins.both(async (topic) => {
    await admin.resetOffsets(topic, offset, { topic })
    const [{ committedOffset, lagRecords, lagMs, isExact }] = (await admin.describeGroup(topic)).partitions
    expect(lagMs, `the lag in ms at ${offset} in ${topic}`).to.be.within(-1, 30 * 86_400_000)
    lags.push({ lagRecords, isExact })
    return committedOffset
  }, `the position at ${offset}`)
  // Records that are only in the archive get an upper bound, which says so.
  for (const exact of lags.filter(({ isExact }) => isExact))
    for (const { lagRecords } of lags)
      expect(lagRecords, `the lag at ${offset}: ${JSON.stringify(lags)}`).to.be.at.least(exact.lagRecords)
}
