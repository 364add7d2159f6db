/**
 * Measures rows in interleaved rounds, so that a slow minute of the machine affects all subjects alike.
 * Runs on: main. Touches: whatever the rows touch.
 */
import { type Row, type Sample, type Turn, VoidRun } from './benchmark.js'

export interface Rounds {
  readonly rounds: number
  /** For the rows' side subjects. Without it, or with 0, they get all rounds. */
  readonly sideRounds?: number
  readonly subjects: readonly string[]
  /** Receives each measured run. */
  readonly samples: Sample[]
  /** Ends the rounds after the current run. */
  readonly signal: AbortSignal
  beforeRun(): Promise<unknown>
  /** Called for warm-up runs too. */
  afterRun(sample: Sample, row: Row, seconds: number): void
}

/** A run that fails is recorded, and the others go on. */
export async function measureRounds(rows: readonly Row[], stage: unknown, run: Rounds): Promise<void> {
  const warmUps: Sample[] = []
  const alone = rows.filter((row) => row.isAlone).map((row) => [row])
  for (const group of [rows.filter((row) => !row.isAlone), ...alone]) {
    for (const [row, subject, round] of turnsOf(group, run)) {
      const startMs = performance.now()
      const turn = { subject, round, samples: round > 0 ? run.samples : warmUps }
      let sample = await measureOnce(row, stage, turn, run)
      if (sample.isVoid) sample = await measureOnce(row, stage, turn, run)
      if (run.signal.aborted) return
      turn.samples.push(sample)
      run.afterRun(sample, row, (performance.now() - startMs) / 1000)
    }
    // A row that can't clean up must not cost the later rows their runs.
    for (const row of group) await row.finish?.(stage).catch((error) => console.error(`after ${row.id}: ${error}`))
  }
}

/**
 * A run inherits what the one before left behind, such as files to delete. So another subject goes first in each round,
 * and every second round runs backwards, which gives each subject another predecessor.
 */
function* turnsOf(rows: readonly Row[], run: Rounds): Generator<[Row, string, number]> {
  const sideRounds = Math.min(run.rounds, run.sideRounds || run.rounds)
  const roundsOf = (row: Row, subject: string): number =>
    row.roundsOf?.(subject) ?? (row.sideSubjects?.includes(subject) ? sideRounds : run.rounds)
  const first = 1 - Math.max(0, ...rows.map((row) => row.warmUpRounds ?? 0))
  const last = Math.max(0, ...rows.flatMap((row) => row.subjects.map((subject) => roundsOf(row, subject))))
  for (let round = first; round <= last; round++) {
    for (const row of rows) {
      if (round <= -(row.warmUpRounds ?? 0)) continue
      const due = row.subjects.filter((id) => run.subjects.includes(id) && roundsOf(row, id) >= Math.max(1, round))
      const shift = round - first
      const step = shift % 2 === 0 ? 1 : due.length - 1
      for (const index of due.keys()) yield [row, due[(shift + index * step) % due.length]!, round]
    }
  }
}

async function measureOnce(row: Row, stage: unknown, turn: Turn, run: Rounds): Promise<Sample> {
  const place = { round: turn.round, row: row.id, subject: turn.subject }
  try {
    run.signal.throwIfAborted()
    await run.beforeRun()
    const found = Object.entries(await row.measure(stage, turn)).filter(([, value]) => Number.isFinite(value))
    return { ...place, figures: Object.fromEntries(found.map(([name, value]) => [name, Number(value.toPrecision(6))])) }
  } catch (error) {
    const failed = (error instanceof Error ? error.message : String(error)).slice(0, 1500)
    return { ...place, failed, ...(error instanceof VoidRun && { isVoid: true }) }
  }
}
