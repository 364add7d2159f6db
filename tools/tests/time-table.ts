/**
 * The table of times that ends a run of the tests or of CI.
 */

export interface Times {
  readonly seconds: number
  /** A busy machine changes this much less than the time that it took. */
  readonly cpuSeconds: number
}

export type TimeRow = readonly [name: string, times: Times]

export function sumOf(all: readonly Times[]): Times {
  return {
    seconds: all.reduce((sum, { seconds }) => sum + seconds, 0),
    cpuSeconds: all.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
  }
}

/** Returns the longest `count` rows, and the sum of all. Rows overlap in time, so the sum exceeds the run's time. */
export function timeTable(rows: readonly TimeRow[], count = rows.length): string[] {
  const lineOf = ([name, { seconds, cpuSeconds }]: TimeRow): string =>
    `${seconds.toFixed(1).padStart(7)} s ${cpuSeconds.toFixed(1).padStart(7)} s  ${name}`
  const longest = [...rows].sort(([, one], [, other]) => other.seconds - one.seconds).slice(0, count)
  const sum: TimeRow = [`the sum of all ${rows.length}`, sumOf(rows.map(([, times]) => times))]
  return ['     took       CPU', ...[...longest, sum].map(lineOf)]
}
