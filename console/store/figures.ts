/**
 * The last hour of the broker's figures, for the tape and the charts: a value for each 20 s, and the newest one.
 * Runs on: browsers. Touches: nothing by itself; is given what the broker answers.
 */
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'

/** A figure over time. Returns NaN where it is unknown. */
export type Series = (timeMs: number) => number

export type Figure = Exclude<keyof HistorySample, 'timeMs' | 'spanMs' | 'shards'>

export const slotMs = 20_000
/** Keep two hours, because a paused page still shows the hour before the pause. */
const slotCount = 361

/** Returns the slot that a sample mostly covers. A sample ends slightly before or after its slot does. */
export function slotOf(endMs: number): number {
  return Math.round(endMs / slotMs) - 1
}

export class Figures {
  private readonly slots = new Map<number, HistorySample>()
  /** The slot in progress, and how many readings it has. */
  private newSlot = 0
  private newCount = 0

  add(sample: HistorySample): void {
    const slot = slotOf(sample.timeMs)
    this.slots.set(slot, sample)
    for (const old of this.slots.keys()) if (old <= slot - slotCount) this.slots.delete(old)
  }

  /** Adds the newest figures, which stand in until the broker has a whole sample for that time. */
  addNow(now: HistorySample): void {
    const slot = Math.floor(now.timeMs / slotMs)
    const known = this.slots.get(slot)
    this.newCount = known === undefined || slot !== this.newSlot ? 1 : this.newCount + 1
    this.newSlot = slot
    this.slots.set(slot, known === undefined ? now : merged(known, now, this.newCount))
  }

  at(figure: Figure, timeMs: number): number {
    const value = this.sampleAt(timeMs)?.[figure] ?? -1
    return value < 0 ? Number.NaN : value
  }

  sampleAt(timeMs: number): HistorySample | undefined {
    return this.slots.get(Math.floor(timeMs / slotMs))
  }

  /** Returns the samples in a time range, oldest first. */
  between(fromMs: number, toMs: number): HistorySample[] {
    return [...this.slots.values()]
      .filter(({ timeMs }) => timeMs >= fromMs && timeMs <= toMs + slotMs)
      .sort((a, b) => a.timeMs - b.timeMs)
  }

  series(figure: Figure): Series {
    return (timeMs) => this.at(figure, timeMs)
  }

  clear(): void {
    this.slots.clear()
  }
}

/**
 * Merges a reading into the slot in progress. Rates are averaged, and latencies keep their maximum so that spikes stay
 * visible.
 */
function merged(before: HistorySample, now: HistorySample, count: number): HistorySample {
  const mean = (old: number, value: number) => old + (value - old) / count
  return {
    ...now,
    writtenPerS: mean(before.writtenPerS, now.writtenPerS),
    readPerS: mean(before.readPerS, now.readPerS),
    writtenBytesPerS: mean(before.writtenBytesPerS, now.writtenBytesPerS),
    readBytesPerS: mean(before.readBytesPerS, now.readBytesPerS),
    produceP99Ms: Math.max(before.produceP99Ms, now.produceP99Ms),
    commitP99Ms: Math.max(before.commitP99Ms, now.commitP99Ms),
    lateP99Ms: Math.max(before.lateP99Ms, now.lateP99Ms),
  }
}
