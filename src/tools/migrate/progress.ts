/**
 * Where a migration stands, and what keeps it from being ready to finish.
 * Runs on: main. Touches: nothing.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GroupProgress } from './group-copier.js'
import { groupedBy } from './tasks.js'

export interface Problem {
  /** The topics, partitions or groups that have it; none if it concerns everything. */
  readonly subjects: readonly string[]
  readonly message: string
  readonly remedy: string
  /** It may pass by itself. */
  readonly isPassing: boolean
}

export interface TopicProgress {
  readonly name: string
  /** In offsets, so records that were aborted or compacted count too. */
  readonly behind: number
  /** False until it is known how far each partition is copied. */
  readonly isCounted: boolean
  /** Since the look before. */
  readonly isWritten: boolean
  readonly hasOpenTransaction: boolean
  /** The copy has all that the source had at the look before, also behind the start of a transaction. */
  readonly isLevel: boolean
}

/**
 * `blocked`: a problem needs a person. `caught-up`: it has all that the source had a moment ago.
 * `ready`: nobody uses the source any more, and everything is copied. `finished`: no topic is left to copy.
 */
export type Phase = 'copying' | 'blocked' | 'caught-up' | 'ready' | 'finished'

export interface Progress {
  readonly phase: Phase
  readonly topics: readonly TopicProgress[]
  readonly groups: readonly GroupProgress[]
  readonly problems: readonly Problem[]
  /** By this process. */
  readonly copiedBytes: number
}

export interface Finding {
  readonly subject: string | undefined
  readonly error: StreamBusError
  readonly isPassing: boolean
}

/** One for each message. */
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
