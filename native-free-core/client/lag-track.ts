/**
 * How far a group is behind, which way that goes, and when it ends: readings made a sentence.
 * Runs on: clients, browsers. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { countText, spanText } from '#core/base/text/quantities.js'

export interface LagReading {
  readonly timeMs: number
  /** The age of the oldest record that the group has not committed. */
  readonly behindMs: number
  readonly behindRecords: number
  /** Kept for the newest readings only. */
  readonly partitions?: readonly PartitionLag[] | undefined
}

export interface LagTrend {
  readonly direction: 'falling' | 'growing' | 'steady'
  /** While it falls: when nothing is left if it goes on like this. */
  readonly caughtUpInMs: number | undefined
  /** How much further behind it is with each millisecond; negative while it falls. */
  readonly slope: number
}

export interface LagSentence {
  /** calm: it may be passed over; warn: somebody should look. */
  readonly tone: 'calm' | 'plain' | 'warn'
  readonly text: string
}

/** How the reader's program writes spans and counts. */
export interface LagWords {
  span(ms: number): string
  /** One unit: it is an estimate. */
  roughSpan(ms: number): string
  records(count: number): string
}

export const plainWords: LagWords = {
  span: (ms) => spanText(Math.max(1000, Math.round(ms / 1000) * 1000)),
  roughSpan: (ms) => plainWords.span(ms).split(' ', 2).join(' '),
  records: (count) => `${countText(count)} record${count === 1 ? '' : 's'}`,
}

/** Nobody notices less. */
const keepsUpMs = 1000
/** Less is made up for quickly. */
const farMs = 10_000
/** A trend is seen over this time; at first over less. */
const slopeMs = 20_000
const minSpanMs = 2000
const minuteMs = 60_000
/** So far behind that it needs no history to say so. */
const lateMs = 2 * minuteMs
const keptMs = 15 * minuteMs
/** Of milliseconds a millisecond; slower changes are none. */
const minSlope = 0.02
/** Positions are committed ten times a second, so that every reading is off by so much. */
const jitterMs = 200

export function readingOf(partitions: readonly PartitionLag[], timeMs: number): LagReading {
  let [behindMs, behindRecords] = [0, 0]
  for (const { lagMs, lagRecords } of partitions) {
    behindMs = Math.max(behindMs, lagMs)
    behindRecords += lagRecords
  }
  return { timeMs, behindMs, behindRecords, partitions }
}

/** What was seen of one group. */
export class LagTrack {
  private readings: LagReading[] = []

  add(reading: LagReading): void {
    const { timeMs } = reading
    const before = this.before(timeMs, slopeMs)
    const kept = this.readings.filter((one) => one.timeMs >= timeMs - keptMs)
    // There may be thousands of partitions.
    const slim = (one: LagReading) =>
      one.partitions === undefined || before === undefined || one.timeMs >= before.timeMs
        ? one
        : { timeMs: one.timeMs, behindMs: one.behindMs, behindRecords: one.behindRecords }
    this.readings = [...kept.map(slim), reading]
  }

  /** Of the last 15 minutes, the oldest first. */
  get all(): readonly LagReading[] {
    return this.readings
  }

  get last(): LagReading | undefined {
    return this.readings.at(-1)
  }

  /** Undefined: not known yet. */
  get trend(): LagTrend | undefined {
    const { last } = this
    if (last === undefined) return undefined
    const [oldest] = this.readings
    const before = this.before(last.timeMs, slopeMs) ?? oldest!
    const spanMs = last.timeMs - before.timeMs
    if (spanMs < minSpanMs) return undefined
    const slope = slopeBetween(before, last)
    const least = Math.max(minSlope, jitterMs / spanMs)
    if (Math.abs(slope) <= least) return { direction: 'steady', caughtUpInMs: undefined, slope }
    // Records that were produced all at once are of one age, which grows until the last of them is read: there the
    // number of records tells when it ends.
    const caughtUpInMs = slope < 0 ? last.behindMs / -slope : untilRead(before, last)
    return { direction: caughtUpInMs === undefined ? 'growing' : 'falling', caughtUpInMs, slope }
  }

  /** So long that somebody should look, and by more than noise. */
  get growsForMinutes(): boolean {
    const { last, trend } = this
    if (last === undefined || last.behindMs <= farMs || trend?.direction !== 'growing') return false
    return [minuteMs, 2 * minuteMs].every((ms) => {
      const before = this.before(last.timeMs, ms)
      return before !== undefined && slopeBetween(before, last) > minSlope
    })
  }

  /** Somebody should look: it grows, or it is far behind and does not catch up. */
  get needsLook(): boolean {
    const { last, trend } = this
    if (last === undefined) return false
    return this.growsForMinutes || (last.behindMs > lateMs && trend?.direction !== 'falling')
  }

  /** The newest reading that is at least so much older. */
  private before(timeMs: number, ms: number): LagReading | undefined {
    return this.readings.filter((reading) => timeMs - reading.timeMs >= ms).at(-1)
  }
}

function slopeBetween(before: LagReading, last: LagReading): number {
  return (last.behindMs - before.behindMs) / (last.timeMs - before.timeMs)
}

/** Undefined: in some partition that is behind, the records don't become fewer, or too slowly to say so. */
function untilRead(before: LagReading, last: LagReading): number | undefined {
  if (before.partitions === undefined || last.partitions === undefined || last.behindMs <= keepsUpMs) return undefined
  const keyOf = ({ topicId, partition }: PartitionLag) => `${topicId} ${partition}`
  const recordsBefore = new Map(before.partitions.map((one) => [keyOf(one), one.lagRecords]))
  const spanMs = last.timeMs - before.timeMs
  let longestMs = 0
  for (const one of last.partitions) {
    if (one.lagRecords === 0 || one.lagMs <= keepsUpMs) continue
    const readCount = (recordsBefore.get(keyOf(one)) ?? 0) - one.lagRecords
    if (readCount <= 0) return undefined
    longestMs = Math.max(longestMs, (one.lagRecords * spanMs) / readCount)
  }
  return last.behindMs / longestMs > minSlope ? longestMs : undefined
}

export function lagSentence(
  { last, trend }: Pick<LagTrack, 'last' | 'trend'>,
  isRead: boolean,
  words: LagWords = plainWords,
): LagSentence {
  if (last === undefined) return { tone: 'calm', text: '' }
  const { behindMs, behindRecords } = last
  if (behindRecords === 0) return { tone: 'calm', text: isRead ? 'keeps up' : 'nobody reads, nothing waits' }
  // Records without a time.
  const behind = behindMs <= 0 ? `${words.records(behindRecords)} behind` : `${words.span(behindMs)} behind`
  if (!isRead) return { tone: 'calm', text: `nobody reads, ${behind}` }
  if (behindMs > 0 && behindMs < keepsUpMs) return { tone: 'calm', text: 'keeps up' }
  if (trend === undefined) return { tone: 'plain', text: behind }
  const { direction, caughtUpInMs = 0, slope } = trend
  if (direction === 'steady') return { tone: 'plain', text: `${behind}, steady` }
  if (direction === 'growing') {
    return { tone: 'warn', text: `${behind}, growing by ${words.roughSpan(slope * minuteMs)} a minute` }
  }
  return { tone: 'plain', text: `${behind}, falling, caught up in ${words.roughSpan(caughtUpInMs)}` }
}
