/**
 * What is known about failures at a partition's position. It is committed in the offset's metadata, so it follows the
 * partition to any member and any broker.
 * Runs on: main. Touches: nothing.
 *
 * Acks are lazy, so a crash doesn't show which record caused it. Each further crash narrows the suspects:
 *
 *   one crash: nothing changes --> two: they come one at a time --> one suspect is left: it runs alone in its member
 *
 * Only a crash while a record runs alone counts as an attempt.
 */
import { isCount, isFlag, isText, maybe, objectOf } from '#core/base/text/json-shape.js'

/** The records from the position to `until` were unfinished when their program ended, `crashes` times in a row. */
export interface Suspects {
  readonly until: number
  readonly crashes: number
}

export interface AttemptNotes {
  /** How often the record at the position has failed. */
  readonly attempts?: number | undefined
  /** Present after the last attempt. */
  readonly reason?: string | undefined
  readonly suspects?: Suspects | undefined
  /** A call broke with unfinished records below `until`. That was a crash, unless its program comes back. */
  readonly broken?: { readonly program: string; readonly until: number; readonly wasAlone: boolean } | undefined
}

/** Bounds how many records of a partition come one at a time. A record beyond them needs further crashes. */
export const maxSuspects = 10_000
export const maxNotedReasonLength = 100
export const crashReason = 'the program ended while it was processing this record'

const isNotes = objectOf({
  attempts: maybe(isCount),
  reason: maybe(isText),
  suspects: maybe(objectOf({ until: isCount, crashes: isCount })),
  broken: maybe(objectOf({ program: isText, until: isCount, wasAlone: isFlag })),
})

/** Adds the notes to the metadata that our own client writes. */
export function withNotes(metadata: string, notes: AttemptNotes): string {
  if (Object.values(notes).every((note) => note === undefined)) return metadata
  return JSON.stringify({ ...JSON.parse(metadata || '{}'), failures: notes })
}

/** Returns the notes as `program` must understand them, or undefined if the metadata has none. */
export function notesFor(program: string, metadata: string): Omit<AttemptNotes, 'broken'> | undefined {
  const notes = parse(metadata)
  if (notes?.broken === undefined || notes.broken.program === program) return notes
  const suspects = { until: notes.broken.until, crashes: (notes.suspects?.crashes ?? 0) + 1 }
  if (!notes.broken.wasAlone) return { ...notes, suspects }
  return { attempts: (notes.attempts ?? 0) + 1, reason: crashReason, suspects }
}

function parse(metadata: string): AttemptNotes | undefined {
  if (metadata === '') return undefined
  try {
    const { failures } = JSON.parse(metadata) as { failures?: unknown }
    return isNotes(failures) ? (failures as AttemptNotes) : undefined
  } catch {
    // Another program wrote this metadata.
    return undefined
  }
}
