/**
 * Turns readings of a group's lag into a sentence: how far behind it is, the trend, and when it will catch up.
 * Runs on: clients, browsers. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { countText, spanText } from '#core/base/text/quantities.js'

export interface LagReading {
  readonly timeMs: number
  /** The age of the oldest record that the group has not committed. */
  readonly behindMs: number
  readonly behindRecords: number
  /** False if `behindRecords` is an upper bound. The broker's history doesn't say. */
  readonly isExact?: boolean | undefined
  /** Kept for the newest readings only. */
  readonly partitions?: readonly PartitionLag[] | undefined
}

export interface LagTrend {
  readonly direction: 'falling' | 'growing' | 'steady'
  /** While the lag falls: the time until it is gone at this rate. */
  readonly caughtUpInMs: number | undefined
  /** How much further behind it is with each millisecond; negative while it falls. */
  readonly slope: number
}

export interface LagSentence {
  /** `calm` can be ignored, and `warn` needs attention. */
  readonly tone: 'calm' | 'plain' | 'warn'
  readonly text: string
}

/** How the caller formats durations and counts. */
export interface LagWords {
  span(ms: number): string
  /** Formats an estimate, with a single unit. */
  roughSpan(ms: number): string
  records(count: number): string
}

export const plainWords: LagWords = {
  span: (ms) => spanText(Math.max(1000, Math.round(ms / 1000) * 1000)),
  roughSpan: (ms) => plainWords.span(ms).split(' ', 2).join(' '),
  records: (count) => `${countText(count)} record${count === 1 ? '' : 's'}`,
}

/** A smaller lag goes unnoticed. */
const keepsUpMs = 1000
/** A group makes up a smaller lag quickly. */
const farMs = 10_000
/** The trend is measured over this time, or over less at first. */
const slopeMs = 20_000
const minSpanMs = 2000
const minuteMs = 60_000
/** A lag this large is reported without any history. */
const lateMs = 2 * minuteMs
const keptMs = 15 * minuteMs
/** In milliseconds per millisecond. A slower change counts as none. */
const minSlope = 0.02
/** Positions are committed ten times a second, so every reading can be off by this much. */
const jitterMs = 200

export function readingOf(partitions: readonly PartitionLag[], timeMs: number): LagReading {
  let [behindMs, behindRecords] = [0, 0]
  for (const { lagMs, lagRecords } of partitions) {
    behindMs = Math.max(behindMs, lagMs)
    behindRecords += lagRecords
  }
  return { timeMs, behindMs, behindRecords, isExact: partitions.every(({ isExact }) => isExact), partitions }
}

/** The readings of one group. */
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

  /** The readings of the last 15 minutes, oldest first. */
  get all(): readonly LagReading[] {
    return this.readings
  }

  get last(): LagReading | undefined {
    return this.readings.at(-1)
  }

  /** Undefined until it is known. */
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
    // Records that were produced at once have the same age, which grows until the last is read. In that case, the
    // number of records predicts the end.
    const caughtUpInMs = slope < 0 ? last.behindMs / -slope : untilRead(before, last)
    return { direction: caughtUpInMs === undefined ? 'growing' : 'falling', caughtUpInMs, slope }
  }

  /** The lag has lasted long enough to need attention, and is more than noise. */
  get growsForMinutes(): boolean {
    const { last, trend } = this
    if (last === undefined || last.behindMs <= farMs || trend?.direction !== 'growing') return false
    return [minuteMs, 2 * minuteMs].every((ms) => {
      const before = this.before(last.timeMs, ms)
      return before !== undefined && slopeBetween(before, last) > minSlope
    })
  }

  /** The lag needs attention if it grows, or if the group is far behind and isn't catching up. */
  get needsLook(): boolean {
    const { last, trend } = this
    if (last === undefined) return false
    return this.growsForMinutes || (last.behindMs > lateMs && trend?.direction !== 'falling')
  }

  /** Returns the newest reading that is at least that much older. */
  private before(timeMs: number, ms: number): LagReading | undefined {
    return this.readings.filter((reading) => timeMs - reading.timeMs >= ms).at(-1)
  }
}

function slopeBetween(before: LagReading, last: LagReading): number {
  return (last.behindMs - before.behindMs) / (last.timeMs - before.timeMs)
}

/** Returns undefined if the backlog of some partition isn't shrinking, or shrinks too slowly for an estimate. */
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
