/**
 * Finds the letters that a point shows as sent back, although its queue hasn't reopened their jobs.
 * Runs on: the archivist. Touches: the store (reads).
 *
 * Queues are cut before records, so a redrive can fall between the two. Its mark is then newer than the last record of
 * the queue's coordinator, whose broker also wrote the mark. The restored queue writes a new letter for such a job.
 */
import type { PartitionEntry, Row } from '#core/archive/catalog.js'
import { JobRun } from '#core/coordinators/share/job-run.js'
import type { Cursors } from '#core/coordinators/share/job-window.js'
import { RecordReader } from '#core/storage/log/record-batch.js'
import { type LetterFacts, letterFactsOf } from '#core/wire/protocol/dead-letter-headers.js'
import { committedPieces } from './committed-batches.js'
import type { Objects } from './objects.js'

const reason = 'it was being sent back when the restored point was taken'

/** Returns the queue's marks in one partition of its dead-letter topic that were written after `sinceMs`. */
export async function marksSince(
  objects: Objects,
  entry: PartitionEntry,
  group: string,
  sinceMs: number,
): Promise<LetterFacts[]> {
  const isNew = ({ maxTimeMs }: Row): boolean => maxTimeMs >= sinceMs
  const chunk = await objects.chunks(entry, entry.start, isNew).next()
  const first = chunk.done === true ? entry.tail.find(isNew) : chunk.value
  if (first === undefined) return []
  const marks: LetterFacts[] = []
  const reader = new RecordReader()
  for await (const { batches } of committedPieces(objects, entry, first.baseOffset, entry.end)) {
    // The broker doesn't compress its marks.
    for (const batch of batches) {
      if (batch.codec !== 0 || batch.maxTimestamp < sinceMs) continue
      for (reader.over(batch); reader.next();) {
        const facts = reader.timestamp < sinceMs ? undefined : letterFactsOf(reader.headers)
        if (facts?.isMark === true && facts.group === group && facts.addsFrom === undefined) marks.push(facts)
      }
    }
  }
  return marks
}

/** Returns a run that waits for its letter for each marked job that the queue has finished. It advances `serial`. */
export function runsForMarks(
  marks: readonly LetterFacts[],
  open: readonly JobRun[],
  cursors: Cursors,
  { start }: Pick<PartitionEntry, 'start'>,
): JobRun[] {
  const isFinished = (offset: number): boolean =>
    offset >= start && offset < cursors.offset && !open.some((run) => run.offset <= offset && offset < run.endOffset)
  const timesMs = new Map(marks.map(({ offset, timestampMs }) => [offset, timestampMs]))
  return [...timesMs]
    .filter(([offset]) => Number.isSafeInteger(offset) && isFinished(offset))
    .map(([offset, timeMs]) =>
      Object.assign(new JobRun(offset, 1, cursors.serial++), { state: 'dying', attempts: 1, reason, timeMs }),
    )
}
