/**
 * A migration's progress, and what keeps it from being ready to finish.
 * Runs on: main. Touches: nothing.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GroupProgress } from './group-copier.js'
import { groupedBy } from './tasks.js'

export interface Problem {
  /** The affected topics, partitions or groups. Empty if the problem affects everything. */
  readonly subjects: readonly string[]
  readonly message: string
  readonly remedy: string
  /** Whether the problem may clear on its own. */
  readonly isPassing: boolean
}

export interface TopicProgress {
  readonly name: string
  /** The lag in offsets, which includes aborted and compacted records. */
  readonly behind: number
  /** False until it is known how far each partition is copied. */
  readonly isCounted: boolean
  /** Whether the source topic was written to since the previous `look`. */
  readonly isWritten: boolean
  readonly hasOpenTransaction: boolean
  /**
   * Whether the copy has everything that the source had at the previous `look`, even past the start of a transaction.
   */
  readonly isLevel: boolean
}

/**
 * `blocked`: a problem needs an operator. `caught-up`: the copy has everything that the source had a moment ago.
 * `ready`: the source is unused, and everything is copied. `finished`: no topic is left to copy.
 */
export type Phase = 'copying' | 'blocked' | 'caught-up' | 'ready' | 'finished'

export interface Progress {
  readonly phase: Phase
  readonly topics: readonly TopicProgress[]
  readonly groups: readonly GroupProgress[]
  readonly problems: readonly Problem[]
  /** The bytes copied by this process. */
  readonly copiedBytes: number
}

export interface Finding {
  readonly subject: string | undefined
  readonly error: StreamBusError
  readonly isPassing: boolean
}

/** Groups the findings into one problem per message. */
export function problemsOf(findings: readonly Finding[]): Problem[] {
  return Array.from(
    groupedBy(findings, ({ error }) => error.message),
    ([message, same]) => ({
      subjects: same.flatMap(({ subject }) => subject ?? []),
      message,
      remedy: same[0]!.error.remedy,
      isPassing: same.every(({ isPassing }) => isPassing),
    }),
  )
}

export function findingOf(subject: string | undefined, error: StreamBusError): Finding {
  return { subject, error, isPassing: error.retriable }
}

/** Such as "a, b, c and 4 more". */
export function someOf(names: readonly string[], most = 3): string {
  if (names.length > most + 1) return `${names.slice(0, most).join(', ')} and ${names.length - most} more`
  return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
