/**
 * The faults that a broker can inject into itself, and their limits.
 * Runs on: main, the command line. Touches: nothing.
 */
import { fixedLimits } from '../config/fixed-limits.js'

interface FaultRow {
  /** Follows "broker 2". */
  readonly text: string
  /** The lowest and highest `amountMs`. Absent if the fault takes no amount. */
  readonly amount?: readonly [number, number]
  /** For faults of the network: which traffic they hit. */
  readonly direction?: 'in' | 'out' | 'both'
  /** The process may end, and something has to start it again. */
  readonly mayEnd?: true
}

/** Topics refuse records that are an hour ahead of the broker's clock. */
const longestJumpMs = 1_800_000

const rows = {
  kill: { text: 'is killed', mayEnd: true },
  freeze: { text: 'is frozen' },
  'cut-off': { text: 'is cut off', direction: 'both' },
  'cut-incoming': { text: 'receives nothing', direction: 'in' },
  'cut-outgoing': { text: 'sends nothing', direction: 'out' },
  delay: { text: 'has its traffic delayed', direction: 'both', amount: [1, 5000] },
  'slow-disk': { text: 'has its disk slowed', amount: [1, 5000] },
  'hanging-disk': { text: 'has a hanging disk' },
  'low-disk': { text: 'is low on disk space' },
  'full-disk': { text: 'has a full disk', mayEnd: true },
  'failing-disk': { text: 'has a failing disk', mayEnd: true },
  'clock-jump': { text: 'has its clock moved', amount: [-longestJumpMs, longestJumpMs] },
} as const satisfies Record<string, FaultRow>

export type FaultKind = keyof typeof rows
export const faultTable: Readonly<Record<FaultKind, FaultRow>> = rows
export const faultKinds = Object.keys(rows) as readonly FaultKind[]

export interface Fault {
  readonly kind: FaultKind
  /** 0 for `kill`. */
  readonly durationMs: number
  readonly amountMs: number
}

export function isFaultKind(kind: string): kind is FaultKind {
  return Object.hasOwn(rows, kind)
}

/** Returns what is wrong with a fault, if anything. */
export function faultProblem({ kind, durationMs, amountMs }: Fault): string | undefined {
  const [shortest, longest] = kind === 'kill' ? [0, 0] : [1, fixedLimits.faultMs]
  const [least, most] = faultTable[kind].amount ?? [0, 0]
  const remedy = (from: number, to: number) => (to === 0 ? 'it takes none' : `use ${from} to ${to} ms`)
  if (durationMs < shortest || durationMs > longest) {
    return `the duration of ${kind} is ${durationMs} ms; ${remedy(shortest, longest)}`
  }
  if (amountMs < least || amountMs > most) return `the amount of ${kind} is ${amountMs} ms; ${remedy(least, most)}`
  return undefined
}
