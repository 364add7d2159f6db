/**
 * The last hour of a partition. The broker keeps no history of partitions, so this derives one from offsets by time.
 * Runs on: browsers. Touches: the broker, through the function that it is given.
 */
import type { PartitionDetail } from '#core/wire/protocol/codecs.generated.js'

interface Found {
  /** -1 if no record is that new. */
  readonly offset: number
  readonly timestampMs: number
}

const stepMs = 120_000
const stepCount = 30

export class PartitionHour {
  /** The first record at or after the start of each step. Later records can't change it, so it is looked up once. */
  private firsts = new Map<number, Found>()

  /** Returns the records per second of each step, or -1 if some of the step's records may have been trimmed. */
  async rates(
    { logStartOffset, highWatermark }: Pick<PartitionDetail, 'logStartOffset' | 'highWatermark'>,
    nowMs: number,
    firstSince: (timestampMs: number) => Promise<Found>,
  ): Promise<number[]> {
    // Rounding gives the last step one to three minutes: a rate over a few seconds would jump.
    const firstStep = Math.round(nowMs / stepMs) - stepCount
    const startsMs = Array.from({ length: stepCount }, (_, index) => (firstStep + index) * stepMs)
    const firsts = new Map<number, Found>()
    let found: Found | undefined
    for (const startMs of startsMs) {
      if (found === undefined || found.timestampMs < startMs) {
        found = this.firsts.get(startMs) ?? (await firstSince(startMs))
      }
      if (found.offset < 0) break
      firsts.set(startMs, found)
    }
    this.firsts = firsts
    const offsetAt = (timeMs: number) => Math.min(firsts.get(timeMs)?.offset ?? highWatermark, highWatermark)
    return startsMs.map((startMs, index) => {
      if (logStartOffset > 0 && offsetAt(startMs) <= logStartOffset) return -1
      const endMs = startsMs[index + 1] ?? nowMs
      return ((offsetAt(endMs) - offsetAt(startMs)) * 1000) / (endMs - startMs)
    })
  }
}
