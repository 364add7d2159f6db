/**
 * What a benchmark is: a list of rows, each measured for some subjects, round after round.
 * Runs on: main. Touches: nothing.
 */
import type { OptionTable, OptionValues } from './options.js'

/** The figures of one run, by names that hold their units. */
export type Figures = Readonly<Record<string, number>>

/** One run of one row for one subject. It has either `figures` or `failed`. */
export interface Sample {
  readonly round: number
  readonly row: string
  readonly subject: string
  readonly figures?: Figures
  readonly failed?: string
  /** The run failed with a VoidRun. */
  readonly isVoid?: true
}

/** The load itself was late, so the figures would describe the benchmark. The runner tries once more. */
export class VoidRun extends Error {}

export interface Figure {
  /** It includes the unit. */
  readonly title: string
  readonly isHigherBetter?: true
  /** The figure describes the conditions of a run, so no subject wins by it. */
  readonly isNeutral?: true
  /** The terminal shows the figure, and the manual leaves it out. */
  readonly isDetail?: true
}

/** A figure must be at least or at most a bound. With `over`, it is first divided by a figure of the same round. */
export interface Aim {
  readonly figure: string
  readonly atLeast?: number
  readonly atMost?: number
  readonly over?: { readonly row?: string; readonly subject?: string; readonly figure?: string }
  /** How the rounds become one figure. The default is the median. */
  readonly pool?: 'largest' | 'per-minute'
  /** The default is `streambus`. */
  readonly subject?: string
}

/** A limit of the machine that the tables show below a row, with our figure as a share of it. */
export interface Share {
  /** The row and the figure of the limit. Its subject is `machine`. */
  readonly row: string
  readonly figure: string
  /** The word LIMIT is replaced by the limit. */
  readonly title: string
  /** The share is this figure of ours, times `factor`, divided by the median of the limit. */
  readonly of: string
  readonly factor: number
}

export interface Turn {
  readonly subject: string
  /** Measured rounds count from 1. Warm-up rounds are 0 and below. */
  readonly round: number
  /** All measured runs so far. In a warm-up round, the warm-up runs. */
  readonly samples: readonly Sample[]
}

export interface Row<Stage = unknown> {
  readonly id: string
  readonly title: string
  readonly subjects: readonly string[]
  readonly figures: Readonly<Record<string, Figure>>
  readonly aims?: readonly Aim[]
  readonly shares?: readonly Share[]
  /** The subjects that `--side-rounds` applies to. */
  readonly sideSubjects?: readonly string[]
  /** Rows that are measured whenever this one is, because it reads their figures. */
  readonly needs?: readonly string[]
  readonly warmUpRounds?: number
  /** The row would disturb the others, so all its rounds come after theirs. */
  readonly isAlone?: true
  /** Replaces `--rounds`. */
  roundsOf?(subject: string): number
  measure(stage: Stage, turn: Turn): Promise<Figures>
  /** Called after the row's last round. */
  finish?(stage: Stage): Promise<unknown>
}

export interface Places {
  /** The checkout. */
  readonly root: string
  /** An empty folder, which the runner deletes. */
  readonly folder: string
  /** Where the peers' programs are kept between runs. */
  readonly cache: string
}

/** Rows that share a stage: the servers and the data that they are measured on. */
export interface Part<Stage = unknown> {
  readonly rows: readonly Row<Stage>[]
  /** Only the subjects and the ids of the rows that will be measured are passed. */
  start(places: Places, subjects: readonly string[], rowIds: readonly string[]): Promise<Stage>
  /** The runner ends the processes of `start` by itself. */
  stop?(stage: Stage): Promise<unknown>
}

export interface Plan {
  /** The column heads by id. The ids of our own subjects begin with `streambus`. */
  readonly subjects: Readonly<Record<string, string>>
  readonly parts: readonly Part[]
  /** The folders of `--against`. A plan that has this field also prints its ratios. */
  readonly checkouts?: readonly string[]
  /** Replaces the usual table in the terminal. */
  report?(samples: readonly Sample[]): string
  /** Replaces the usual table in the manual. */
  summary?(samples: readonly Sample[]): string
}

export interface Benchmark<Table extends OptionTable = OptionTable> {
  /** The default of `--rounds`. */
  readonly rounds: number
  readonly options: Table
  /** How the usage names the arguments that are not options. Without it, there are none. */
  readonly operands?: string
  /** Starts nothing: the pages are written from a plan and its stored samples. */
  plan(options: OptionValues<Table>, operands: readonly string[]): Plan
}

/** Infers the types of the options. */
export const defineBenchmark = <Table extends OptionTable>(benchmark: Benchmark<Table>): Benchmark<Table> => benchmark

/** Infers the type of the stage. */
export const definePart = <Stage>(part: Part<Stage>): Part<Stage> => part

export const rowsOf = (plan: Plan): Row[] => plan.parts.flatMap((part) => part.rows)

/** The stage of rows that start their own servers. */
export const placesOnly = (places: Places): Promise<Places> => Promise.resolve(places)
