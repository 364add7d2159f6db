/**
 * The records of one request, as rows of numbers. Keys and values stay in the message.
 * Runs on: main. Touches: nothing.
 */

/** A row begins with where a key and a value end in the message, and their lengths. A length of -1 means null. */
export const Pair = { keyEnd: 0, keyBytes: 1, valueEnd: 2, valueBytes: 3, fields: 4 } as const
/** `sizeBytes` is the record's size in the message. Its headers are a range of `SentRecords.headers`. */
export const Row = { sizeBytes: 4, headersStart: 5, headersEnd: 6, fields: 12 } as const
/** The rest of a row holds two doubles, which are -1 if absent. */
export const WideRow = { timestampMs: 4, partition: 5, fields: 6 } as const

const none = new Int32Array(0)

export class SentRecords {
  length = 0
  rows: Int32Array = none
  /** The same memory as `rows`. */
  wideRows: Float64Array = new Float64Array(0)
  headers: Int32Array = none
  headersEnd = 0

  /** Returns the index of a new row, all of whose fields the caller must set. */
  add(): number {
    if (this.length * Row.fields === this.rows.length) {
      this.rows = grown(this.rows)
      this.wideRows = new Float64Array(this.rows.buffer)
    }
    return this.length++
  }

  /** Returns the position of a new pair in `headers`. */
  addHeader(): number {
    if (this.headersEnd === this.headers.length) this.headers = grown(this.headers)
    return (this.headersEnd += Pair.fields) - Pair.fields
  }

  sizeOf(index: number): number {
    return this.rows[index * Row.fields + Row.sizeBytes]!
  }

  partitionOf(index: number): number {
    return this.wideRows[index * WideRow.fields + WideRow.partition]!
  }
}

function grown(table: Int32Array): Int32Array {
  const larger = new Int32Array(Math.max(16 * Row.fields, 2 * table.length))
  larger.set(table)
  return larger
}

let spare: SentRecords | undefined

export function newRecords(): SentRecords {
  const records = spare ?? new SentRecords()
  spare = undefined
  return records
}

/** The next request reuses the table. */
export function recycleRecords(records: SentRecords): void {
  records.length = records.headersEnd = 0
  spare = records
}
