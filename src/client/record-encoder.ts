/**
 * Converts one record's text and headers to bytes, in memory that the next record reuses.
 * Runs on: main thread of clients, browsers. Touches: its own memory.
 */
import type { HeaderBytes } from '#core/storage/log/record-batch-builder.js'
import { type BytesLike, bytesOrNull, type Headers, headersToBytes, textToBytes, writeText } from './text-bytes.js'

/** Beyond these limits, a record gets memory of its own. They bound the views that are kept. */
const maxValueLength = 2048
const maxFieldLength = 128
const maxHeaders = 8

/** The memory of one field. It keeps a view for each length, because a new view costs more than encoding a key. */
class Field {
  private readonly maxLength: number
  private readonly bytes: Uint8Array
  private readonly views: (Uint8Array | undefined)[]

  constructor(maxLength: number) {
    this.maxLength = maxLength
    this.bytes = new Uint8Array(3 * maxLength)
    this.views = Array<undefined>(this.bytes.length + 1)
  }

  encode(text: string): Uint8Array {
    if (text.length > this.maxLength) return textToBytes(text)
    const sizeBytes = writeText(text, this.bytes, 0)
    return (this.views[sizeBytes] ??= this.bytes.subarray(0, sizeBytes))
  }
}

class Header implements HeaderBytes {
  key: Uint8Array = new Uint8Array(0)
  value: Uint8Array | null = null
  private name = ''
  private readonly nameField = new Field(maxFieldLength)
  private readonly valueField = new Field(maxFieldLength)

  set(name: string, value: BytesLike | null): void {
    if (name !== this.name) this.key = this.nameField.encode((this.name = name))
    this.value = typeof value === 'string' ? this.valueField.encode(value) : value
  }
}

/** Each result is valid until the next call of the same method. The errors are those of text-bytes.ts. */
export class RecordEncoder {
  private readonly keyField = new Field(maxFieldLength)
  private readonly valueField = new Field(maxValueLength)
  private readonly all: Header[] = []
  private readonly listsByLength: (readonly Header[] | undefined)[] = []

  key(key: BytesLike | null): Uint8Array | null {
    return typeof key === 'string' ? this.keyField.encode(key) : bytesOrNull(key, 'key')
  }

  value(value: BytesLike | null): Uint8Array | null {
    return typeof value === 'string' ? this.valueField.encode(value) : bytesOrNull(value)
  }

  headers(headers: Headers): readonly HeaderBytes[] {
    if (typeof headers !== 'object' || headers === null) return headersToBytes(headers)
    const count = Array.isArray(headers) ? this.setListed(headers) : this.setNamed(headers)
    return count < 0 ? headersToBytes(headers) : (this.listsByLength[count] ??= this.all.slice(0, count))
  }

  /** Returns the number of headers, or -1 if one is unusual or wrong. So does `setNamed`. */
  private setListed(headers: readonly ({ key: unknown; value: unknown } | unknown[] | undefined)[]): number {
    for (let index = 0; index < headers.length; index++) {
      const one = headers[index]
      if (!(Array.isArray(one) ? this.set(index, one[0], one[1]) : this.set(index, one?.key, one?.value))) return -1
    }
    return headers.length
  }

  private setNamed(headers: object): number {
    let count = 0
    for (const name in headers) {
      // V8 answers this form from the loop's own state, unlike Object.hasOwn.
      if (!Object.prototype.hasOwnProperty.call(headers, name)) continue
      if (!this.set(count++, name, headers[name as never])) return -1
    }
    return count === 0 && Symbol.iterator in headers ? -1 : count
  }

  private set(index: number, name: unknown, value: unknown): boolean {
    if (index === maxHeaders || typeof name !== 'string') return false
    if (typeof value !== 'string' && value !== null && !(value instanceof Uint8Array)) return false
    const header = (this.all[index] ??= new Header())
    header.set(name, value)
    return true
  }
}
