/**
 * What a replica set writes to its shard's journal: the payload of a journal entry of type `set`.
 * Runs on: shards, recovery, `log dump`. Touches: the bytes it is given. Big-endian.
 *
 *   kind u8 | set id u32 | raft id, serial, term, vote, applied index, index, entry's term: i64 each | body
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/**
 * | kind     | means                                                                             |
 * |----------|-----------------------------------------------------------------------------------|
 * | vote     | only that term or vote changed                                                    |
 * | entry    | a raft entry; it replaces the one with its index, and all behind that             |
 * | carried  | an entry that is in the log already, written again; it replaces nothing           |
 * | pulled   | agreed changes from another member, outside of raft's log; they apply at once     |
 * | snapshot | the partitions hold all up to its index, earlier entries are void; body: members  |
 */
const kinds = ['vote', 'entry', 'carried', 'pulled', 'snapshot'] as const
export type SetRecordKind = (typeof kinds)[number]

export interface SetEntry {
  readonly index: number
  readonly term: number
  readonly body: Uint8Array
}

export interface SetRecord {
  readonly kind: SetRecordKind
  readonly setId: number
  readonly raftId: number
  /** Counts the records of this copy, across restarts. */
  readonly serial: number
  readonly term: number
  readonly vote: number
  /** The index that the copy had applied before it wrote this record. */
  readonly appliedIndex: number
  readonly entry: SetEntry
}

export const setRecordHeaderBytes = 61
const header = new ByteWriter(setRecordHeaderBytes)

export function writeSetRecord(record: SetRecord, into: Uint8Array, at: number): void {
  const { raftId, serial, term, vote, appliedIndex, entry } = record
  header.reset().u8(kinds.indexOf(record.kind))
  header.u32(record.setId)
  for (const value of [raftId, serial, term, vote, appliedIndex, entry.index, entry.term]) header.i64(value)
  into.set(header.written(), at)
  copyBytes(entry.body, into, at + setRecordHeaderBytes)
}

/** The entry's body is a view on `payload`. */
export function readSetRecord(payload: Uint8Array): SetRecord {
  if (payload.length < setRecordHeaderBytes) {
    throw new StreamBusError('JOURNAL_DAMAGED', `a record of a replica set has only ${payload.length} bytes`)
  }
  const reader = new ByteReader(payload)
  const kind = kinds[reader.u8()]
  if (kind === undefined) {
    throw new StreamBusError('DATA_FORMAT_TOO_NEW', `a record of a replica set has the unknown kind ${payload[0]}`)
  }
  return {
    kind,
    setId: reader.u32(),
    raftId: reader.i64(),
    serial: reader.i64(),
    term: reader.i64(),
    vote: reader.i64(),
    appliedIndex: reader.i64(),
    entry: { index: reader.i64(), term: reader.i64(), body: payload.subarray(setRecordHeaderBytes) },
  }
}
