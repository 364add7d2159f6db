/**
 * Finds the offsets of a topic's last n records.
 * Runs on: every thread, and browsers. Touches: nothing; asks through the function it is given.
 *
 * The last n records are counted across the whole topic, by timestamp, because partitions fill at different speeds. One
 * partition needs only arithmetic. With several, a binary search finds the latest time since which n records arrived.
 * Each step asks every partition for its first offset at or after a time.
 */

/**
 * Asks one partition for the first offset at or after a time. The times -1, -2 and -3 mean latest, earliest and largest
 * timestamp.
 */
export type OffsetLookUp = (
  partition: number,
  timestampMs: number,
) => Promise<{ readonly offset: number; readonly timestampMs: number }>

export const specialTimestamps = { latest: -1, earliest: -2, 'max-timestamp': -3 } as const

/** The records of one partition that may be among the last n: from `start` up to, but excluding, `end`. */
interface Span {
  readonly partition: number
  readonly start: number
  readonly end: number
}

export async function lastOffsets(
  count: number,
  partitions: readonly number[],
  lookUp: OffsetLookUp,
): Promise<Map<number, number>> {
  const spans = await Promise.all(
    partitions.map(async (partition): Promise<Span> => {
      const [earliest, latest] = await Promise.all([
        lookUp(partition, specialTimestamps.earliest),
        lookUp(partition, specialTimestamps.latest),
      ])
      return { partition, start: Math.max(earliest.offset, latest.offset - count), end: latest.offset }
    }),
  )
  const all = spans.map(({ start }) => start)
  const starts = sizeOf(spans, all) <= count ? all : await newest(count, spans, lookUp)
  return new Map(spans.map(({ partition }, index) => [partition, starts[index]!]))
}

function sizeOf(spans: readonly Span[], starts: readonly number[]): number {
  return spans.reduce((sum, { end }, index) => sum + end - starts[index]!, 0)
}

/** Returns start offsets that leave exactly the newest `count` records. The spans hold more than that. */
async function newest(count: number, spans: readonly Span[], lookUp: OffsetLookUp): Promise<readonly number[]> {
  if (count === 0) return spans.map(({ end }) => end)
  const since = (timestampMs: number) =>
    Promise.all(
      spans.map(async ({ partition, start, end }) => {
        const { offset } = await lookUp(partition, timestampMs)
        return offset < 0 ? end : Math.min(end, Math.max(start, offset))
      }),
    )
  const largest = await Promise.all(spans.map(({ partition }) => lookUp(partition, specialTimestamps['max-timestamp'])))
  // Invariant: at least `count` records arrived since `early`, and fewer since `late`.
  let late = Math.max(...largest.map(({ timestampMs }) => timestampMs)) + 1
  let lateStarts: readonly number[] = spans.map(({ end }) => end)
  let early = -1
  let earlyStarts: readonly number[] = spans.map(({ start }) => start)
  for (let stepMs = 1; late - early > 1 && sizeOf(spans, earlyStarts) > count;) {
    const middle = early < 0 ? Math.max(0, late - stepMs) : Math.floor((early + late) / 2)
    const starts = await since(middle)
    if (sizeOf(spans, starts) >= count) {
      early = middle
      earlyStarts = starts
    } else {
      late = middle
      lateStarts = starts
      stepMs *= 4
    }
  }
  return without(sizeOf(spans, earlyStarts) - count, earlyStarts, lateStarts)
}

/** Records with the same timestamp have no order across partitions, so the surplus is dropped in partition order. */
function without(surplus: number, earlyStarts: readonly number[], lateStarts: readonly number[]): number[] {
  let left = surplus
  return earlyStarts.map((start, index) => {
    const omitted = Math.max(0, Math.min(left, lateStarts[index]! - start))
    left -= omitted
    return start + omitted
  })
}
