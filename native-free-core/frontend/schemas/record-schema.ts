/**
 * Finds the schema that a record's key or value names, in a header or in its first bytes.
 * Runs on: front-end threads, the filter and schemas workers. Touches: the record.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import { VarintCursor } from '#core/storage/log/varint.js'
import { prefixBytesOf, type SchemaKey, schemaKeyAt } from '#core/wire/schemas/framing.js'
import type { Side } from '../workers/schema-messages.js'

/** The positions are in the reader's bytes, and describe the record that `keyOf` saw last. */
export class RecordSchema {
  readonly side: Side
  /** The data, after any id. `start` is -1 for null. */
  start = 0
  end = 0
  /** What follows the id in a header. `headerStart` is -1 if no header names the schema. */
  headerStart = -1
  headerEnd = -1
  private readonly headerName: Uint8Array
  private readonly cursor = new VarintCursor()

  constructor(side: Side) {
    this.side = side
    this.headerName = encodeUtf8(`__${side}_schema_id`)
  }

  keyOf(record: RecordReader): SchemaKey | undefined {
    this.start = this.side === 'key' ? record.keyStart : record.valueStart
    this.end = this.side === 'key' ? record.keyEnd : record.valueEnd
    this.headerStart = -1
    if (this.start < 0) return undefined
    if (record.headerCount > 0) this.findHeader(record)
    const isInHeader = this.headerStart >= 0
    const key = isInHeader
      ? schemaKeyAt(record.bytes, this.headerStart, this.headerEnd)
      : schemaKeyAt(record.bytes, this.start, this.end)
    // No schema has id 0, and small 64-bit integers begin like that.
    if (key === undefined || key === 0) return undefined
    if (isInHeader) this.headerStart += prefixBytesOf(key)
    else this.start += prefixBytesOf(key)
    return key
  }

  /** The last header of that name counts, as in Kafka's clients. */
  private findHeader({ bytes, headersStart, headerCount }: RecordReader): void {
    const { headerName } = this
    const cursor = this.cursor.over(bytes, headersStart, bytes.length)
    for (let index = 0; index < headerCount; index++) {
      const nameBytes = cursor.int32()
      const nameStart = cursor.skip(nameBytes)
      const valueBytes = cursor.int32()
      const valueStart = valueBytes < 0 ? -1 : cursor.skip(valueBytes)
      if (nameBytes !== headerName.length) continue
      let equal = 0
      while (equal < nameBytes && bytes[nameStart + equal] === headerName[equal]) equal++
      if (equal < nameBytes) continue
      this.headerStart = valueStart
      this.headerEnd = valueStart + valueBytes
    }
  }
}
