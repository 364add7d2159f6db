/**
 * Compares a range of a partition with its copy, record by record, and computes a checksum of each side.
 * Runs on: main. Touches: both clusters, reading.
 *
 * | A record is on one side only      | Verdict                                                              |
 * |-----------------------------------|----------------------------------------------------------------------|
 * | below the other side's log start  | deleted there; not compared                                          |
 * | of a compacted topic              | compacted there, if a later record has its key                       |
 * | a tombstone of a compacted topic  | compacted there, unless the copy is too young to have lost one       |
 * | otherwise                         | a difference                                                         |
 */
import { createHash } from 'node:crypto'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import type { LogReader } from './log-reader.js'
import type { OffsetMap } from './offset-map.js'
import type { Records } from './records.js'

export interface Comparison {
  /** The number of records that both sides have. */
  readonly recordCount: number
  readonly sourceChecksum: Buffer
  readonly targetChecksum: Buffer
  /** Records that one side has compacted away. */
  readonly compactedCount: number
  /** The first difference. The comparison stops there. */
  readonly difference: string | undefined
  /** The first record that the copy lacks, although compaction can't have removed it. */
  readonly missing: string | undefined
  /** The first record that only the copy has, and that nothing in this range replaces. */
  readonly unexplained: string | undefined
  /** How many keys have such a record, and the first few offsets. */
  readonly unexplainedKeys: { readonly count: number; readonly offsets: readonly number[] }
}

export interface Sides {
  readonly source: LogReader
  readonly target: LogReader
  readonly map: OffsetMap
  readonly isCompacted: boolean
  /**
   * The records after this range, which may have replaced some that the copy lacks. They are read only if it lacks any.
   */
  readonly later?: LogReader | undefined
  /** The target can't have removed a tombstone yet. */
  readonly keepsTombstones?: boolean
  readonly names: readonly [source: string, target: string]
}

/** SHA-256 over each record's timestamp, key, value and headers. It is independent of batches and offsets. */
class Checksum {
  private readonly hash = createHash('sha256')
  /** Records are buffered because a call to the hash costs more than copying a small record. */
  private readonly buffer = Buffer.allocUnsafe(64 << 10)
  private sizeBytes = 0

  add({ timestamp, bytes, bodyStart, bodyEnd }: Records): void {
    const { buffer } = this
    if (this.sizeBytes + 8 + bodyEnd - bodyStart > buffer.length) this.flush()
    this.sizeBytes = buffer.writeDoubleBE(timestamp, this.sizeBytes)
    if (8 + bodyEnd - bodyStart <= buffer.length)
      this.sizeBytes += bytes.copy(buffer, this.sizeBytes, bodyStart, bodyEnd)
    else this.flush().update(bytes.subarray(bodyStart, bodyEnd))
  }

  private flush() {
    this.hash.update(this.buffer.subarray(0, this.sizeBytes))
    this.sizeBytes = 0
    return this.hash
  }

  digest(): Buffer {
    return this.flush().digest()
  }
}

const namedOffsets = 10

interface Lone {
  readonly side: string
  readonly offset: number
}

const loneText = ({ side, offset }: Lone): string => `only ${side} has a record at offset ${offset}`

/** Keys whose latest value so far is on one side only. */
class OpenKeys {
  private readonly offsets = new Map<string, Lone>()
  private readonly countsTombstones: boolean

  constructor({ countsTombstones } = { countsTombstones: false }) {
    this.countsTombstones = countsTombstones
  }

  get isEmpty(): boolean {
    return this.offsets.size === 0
  }

  /** `onlyWhere` is undefined if both sides have the record. */
  note(record: Records, onlyWhere?: Lone): void {
    if (onlyWhere === undefined && this.offsets.size === 0) return
    const { key, isTombstone } = record.keyAndKind()
    if (key === null) return
    const name = key.length < 32 ? key.toString('latin1') : createHash('sha256').update(key).digest('binary')
    this.offsets.delete(name)
    const counts = !isTombstone || this.countsTombstones
    if (onlyWhere !== undefined && counts && this.offsets.size < migrationLimits.openKeys)
      this.offsets.set(name, onlyWhere)
  }

  summary(): Pick<Comparison, 'unexplained' | 'unexplainedKeys'> {
    const some = [...this.offsets.values()].slice(0, namedOffsets)
    const unexplainedKeys = { count: this.offsets.size, offsets: some.map(({ offset }) => offset) }
    return { unexplained: some[0] && loneText(some[0]), unexplainedKeys }
  }
}

export async function compare(sides: Sides): Promise<Comparison> {
  const { source, target, map, isCompacted, later, keepsTombstones = false, names } = sides
  const missingKeys = new OpenKeys({ countsTombstones: keepsTombstones })
  const [sourceSum, targetSum, openKeys] = [new Checksum(), new Checksum(), new OpenKeys()]
  let [recordCount, compactedCount] = [0, 0]
  let difference: string | undefined
  await Promise.all([source.advance(), target.advance()])
  while (difference === undefined && (source.record ?? target.record) !== undefined) {
    const sourceOffset = source.record?.offset ?? Number.POSITIVE_INFINITY
    const copiedOffset = target.record === undefined ? Number.POSITIVE_INFINITY : map.sourceOf(target.record.offset)
    if (sourceOffset === copiedOffset) {
      recordCount++
      sourceSum.add(source.record!)
      targetSum.add(target.record!)
      openKeys.note(source.record!)
      missingKeys.note(source.record!)
      if (!areEqual(source.record!, target.record!)) difference = `the records at offset ${sourceOffset} differ`
    } else {
      const isOfSource = sourceOffset < copiedOffset
      const offset = Math.min(sourceOffset, copiedOffset)
      const isDeleted = isOfSource ? map.targetOf(offset) < target.startOffset : offset < source.startOffset
      const where = { side: names[isOfSource ? 0 : 1], offset }
      if (isCompacted) {
        const { record } = isOfSource ? source : target
        openKeys.note(record!, isDeleted || isOfSource ? undefined : where)
        missingKeys.note(record!, isDeleted || !isOfSource ? undefined : where)
      }
      if (isCompacted && !isDeleted) compactedCount++
      else if (!isDeleted) difference = loneText(where)
    }
    if (sourceOffset <= copiedOffset && !source.step()) await source.advance()
    if (copiedOffset <= sourceOffset && !target.step()) await target.advance()
  }
  if (later !== undefined && difference === undefined) await closeKeys(missingKeys, later)
  const missing = missingKeys.summary()
  const more = missing.unexplainedKeys.count > 1 ? ` (${missing.unexplainedKeys.count} keys in all)` : ''
  const checksums = { sourceChecksum: sourceSum.digest(), targetChecksum: targetSum.digest() }
  return {
    recordCount,
    compactedCount,
    ...checksums,
    difference,
    missing: missing.unexplained && missing.unexplained + more,
    ...openKeys.summary(),
  }
}

async function closeKeys(keys: OpenKeys, later: LogReader): Promise<void> {
  while (!keys.isEmpty) {
    if (!later.step()) await later.advance()
    if (later.record === undefined) return
    keys.note(later.record)
  }
}

function areEqual(one: Records, other: Records): boolean {
  const { bytes, bodyStart, bodyEnd, timestamp } = other
  return one.timestamp === timestamp && one.bytes.compare(bytes, bodyStart, bodyEnd, one.bodyStart, one.bodyEnd) === 0
}
