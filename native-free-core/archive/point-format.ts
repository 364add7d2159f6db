/**
 * The document of a point: its head, and how its catalog differs from its parent's. A base differs from nothing.
 * Runs on: the archive worker. Touches: nothing. docs/internals/archive.md describes the format.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import {
  type Catalog,
  type CatalogTopic,
  type DeletedTopicEntry,
  emptyEntry,
  type PartitionEntry,
  type PointHead,
  type Row,
} from './catalog.js'

/** Skip this many of the earlier items, keep this many, then add these. */
type ListPatch<Item> = readonly [number, number, readonly Item[]]

export interface EntryPatch extends Omit<PartitionEntry, 'pages' | 'chunks' | 'tail'> {
  readonly pages: ListPatch<Row>
  readonly chunks: ListPatch<Row>
  readonly tail: ListPatch<Row>
}

type TopicFacts = Omit<CatalogTopic, 'partitions'>

interface TopicPatch {
  readonly topicId: Uuid
  /** Absent if they are unchanged. */
  readonly facts?: TopicFacts | undefined
  readonly partitionCount: number
  /** By partition number; only those that have changed. */
  readonly entries: Readonly<Record<number, EntryPatch>>
}

export interface PointDocument {
  readonly head: PointHead
  readonly topics: readonly TopicPatch[]
  readonly removed: readonly Uuid[]
  readonly deleted: ListPatch<DeletedTopicEntry>
}

/** Items count as the same only if they are the same object. */
function listPatchOf<Item>(before: readonly Item[], after: readonly Item[]): ListPatch<Item> {
  const skip = after.length === 0 ? 0 : Math.max(0, before.indexOf(after[0]!))
  let keep = 0
  while (keep < after.length && before[skip + keep] === after[keep]) keep++
  return [skip, keep, after.slice(keep)]
}

function patchedList<Item>(before: readonly Item[], [skip, keep, added]: ListPatch<Item>): readonly Item[] {
  return keep === before.length && added.length === 0 ? before : [...before.slice(skip, skip + keep), ...added]
}

/** Returns undefined if nothing has changed. */
export function entryPatchOf(before: PartitionEntry, after: PartitionEntry): EntryPatch | undefined {
  if (before === after) return undefined
  const lists = ['pages', 'chunks', 'tail'] as const
  const [pages, chunks, tail] = lists.map((list) => listPatchOf(before[list], after[list]))
  const patch = { ...after, pages: pages!, chunks: chunks!, tail: tail! }
  const hasSameRows = lists.every((list) => patch[list][1] === before[list].length && patch[list][2].length === 0)
  const keys = Object.keys({ ...before, ...after }) as (keyof PartitionEntry)[]
  const isSame = (key: keyof PartitionEntry): boolean =>
    lists.some((list) => list === key) || before[key] === after[key]
  return hasSameRows && keys.every(isSame) ? undefined : patch
}

export function patchedEntry(before: PartitionEntry, patch: EntryPatch): PartitionEntry {
  return {
    ...patch,
    pages: patchedList(before.pages, patch.pages),
    chunks: patchedList(before.chunks, patch.chunks),
    tail: patchedList(before.tail, patch.tail),
  }
}

const factsOf = ({ partitions: _partitions, ...facts }: CatalogTopic): TopicFacts => facts

/** Without `parent`, the document is a base. */
export function pointDocumentOf(parent: Catalog | undefined, { head, topics, deleted }: Catalog): PointDocument {
  const patches: TopicPatch[] = []
  for (const [topicId, topic] of topics) {
    const before = parent?.topics.get(topicId)
    const entries: Record<number, EntryPatch> = {}
    for (const [partition, entry] of topic.partitions.entries()) {
      const patch = entryPatchOf(before?.partitions[partition] ?? emptyEntry, entry)
      if (patch !== undefined) entries[partition] = patch
    }
    const isKnown = before !== undefined && JSON.stringify(factsOf(before)) === JSON.stringify(factsOf(topic))
    const partitionCount = topic.partitions.length
    if (isKnown && Object.keys(entries).length === 0 && partitionCount === before.partitions.length) continue
    patches.push({ topicId, facts: isKnown ? undefined : factsOf(topic), partitionCount, entries })
  }
  const removed = [...(parent?.topics.keys() ?? [])].filter((topicId) => !topics.has(topicId))
  return { head, topics: patches, removed, deleted: listPatchOf(parent?.deleted ?? [], deleted) }
}

export function isBase({ number, base }: PointHead): boolean {
  return number === base
}

/** `parent` is ignored for a base. */
export function catalogOf(parent: Catalog | undefined, document: PointDocument): Catalog {
  const known = isBase(document.head) ? undefined : parent
  const topics = new Map(known?.topics)
  for (const topicId of document.removed) topics.delete(topicId)
  for (const { topicId, facts, partitionCount, entries } of document.topics) {
    const before = topics.get(topicId)
    const partitions = Array.from({ length: partitionCount }, (_, partition) => {
      const [entry, patch] = [before?.partitions[partition] ?? emptyEntry, entries[partition]]
      return patch === undefined ? entry : patchedEntry(entry, patch)
    })
    topics.set(topicId, { ...(facts ?? factsOf(before!)), partitions })
  }
  return { head: document.head, topics, deleted: patchedList(known?.deleted ?? [], document.deleted) }
}
