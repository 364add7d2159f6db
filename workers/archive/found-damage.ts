/**
 * Describes the damage that a point's entries list, and adds what `backup verify` has found.
 * Runs on: the archivist. Touches: nothing.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import type { Catalog, CatalogTopic, OffsetRange, PartitionEntry } from '#core/archive/catalog.js'
import { withDamage } from '#core/archive/damaged-ranges.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { withStaleTables } from './stored-tables.js'

/** What a verification has found in the entries and tables of its point. */
export interface Verdict {
  readonly catalog: Catalog
  readonly ranges: ReadonlyMap<PartitionEntry, readonly OffsetRange[]>
  /** The objects of the damaged tables. */
  readonly tables: readonly string[]
}

const maxReported = 5

export function isDamaged({ partitions }: CatalogTopic): boolean {
  return partitions.some(({ damaged }) => damaged !== undefined)
}

export function damageProblemsOf(topics: readonly CatalogTopic[]): ArchiveProblem[] {
  return topics
    .filter(isDamaged)
    .slice(0, maxReported)
    .map(({ name, configs, partitions }) => {
      const partition = partitions.findIndex(({ damaged }) => damaged !== undefined)
      const { baseOffset, endOffset } = partitions[partition]!.damaged![0]!
      const where = `the offsets ${baseOffset} to ${endOffset - 1} of partition ${partition}`
      return {
        code: 'ARCHIVE_DAMAGED',
        severity: 'error',
        what: `The backup of ${name} is damaged, at ${where}.`,
        remedy: isTiered(configs)
          ? 'The brokers upload again what they still have. Put its other objects back from a copy, and check them ' +
            'with `streambus backup verify`.'
          : 'The brokers upload those records again. Find out what changes or deletes objects in the store.',
      }
    })
}

/** The verdict replaces what `next` knows of the offsets that its point has. */
export function withVerdict(next: Catalog, { catalog, ranges, tables }: Verdict): Catalog {
  const topics = new Map(next.topics)
  for (const [topicId, topic] of next.topics) {
    const read = catalog.topics.get(topicId)
    if (read?.home !== topic.home) continue
    const partitions = topic.partitions.map((entry, partition) => {
      const then = read.partitions[partition]
      return then === undefined ? entry : withDamage(entry, { baseOffset: 0, endOffset: then.end }, ranges.get(then))
    })
    topics.set(topicId, { ...topic, partitions })
  }
  return { ...next, head: withStaleTables(next.head, tables), topics }
}
