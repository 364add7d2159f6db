/**
 * The messages of PostgreSQL's streaming replication, with version 1 of pgoutput inside them.
 * Runs on: main. Touches: nothing.
 */

/** Values in PostgreSQL's text form. Undefined is a large (TOAST) value that an update left unchanged. */
export type Row = readonly (string | null | undefined)[]

export interface Column {
  readonly name: string
  readonly typeId: number
  readonly modifier: number
  readonly isIdentity: boolean
}

export interface Relation {
  readonly tableId: number
  readonly schema: string
  readonly name: string
  /** REPLICA IDENTITY FULL: updates and deletions bring the whole old row, not only its key. */
  readonly isFull: boolean
  readonly columns: readonly Column[]
}

export type Change = { readonly lsn: bigint } & (
  | {
      readonly kind: 'row'
      readonly tableId: number
      readonly before: Row | undefined
      readonly after: Row | undefined
      /** Neither row was read, because no record could hold it. */
      readonly isOversized?: boolean
    }
  | { readonly kind: 'truncate'; readonly tableIds: readonly number[] }
  | { readonly kind: 'message'; readonly prefix: string; readonly content: Buffer }
)

export interface Begin {
  readonly kind: 'begin'
  /** Where the transaction's commit record begins. */
  readonly lsn: bigint
  readonly timeUs: number
  readonly transactionId: number
}

export type Message =
  | Change
  | Begin
  | { readonly kind: 'commit' | 'keepalive'; readonly endLsn: bigint }
  | ({ readonly kind: 'relation' } & Relation)
  | { readonly kind: 'type'; readonly typeId: number; readonly name: string }
  | { readonly kind: 'untransactional'; readonly prefix: string }
  | { readonly kind: 'other' }

/** Its JSON, with six characters for each byte at worst, still fits into a string. */
export const maxRowBytes = 80 << 20
const epochUs = Date.UTC(2000, 0) * 1000
/** After the header of XLogData, and the letter of the message. */
const bodyPosition = 26

export function lsnOf(text: string): bigint {
  const [high, low] = text.split('/')
  return (BigInt(`0x${high}`) << 32n) | BigInt(`0x${low}`)
}

export function lsnText(lsn: bigint): string {
  return `${(lsn >> 32n).toString(16)}/${(lsn & 0xffff_ffffn).toString(16)}`.toUpperCase()
}

/** A CopyData message that confirms everything before `lsn`, and asks for a keepalive. */
export function statusUpdate(lsn: bigint, nowMs: number): Buffer {
  const bytes = Buffer.alloc(39)
  bytes.write('d')
  bytes.writeUInt32BE(bytes.length - 1, 1)
  bytes.write('r', 5)
  for (const position of [6, 14, 22]) bytes.writeBigUInt64BE(lsn, position)
  bytes.writeBigInt64BE(BigInt(nowMs * 1000 - epochUs), 30)
  bytes[38] = 1
  return bytes
}

export function parseMessage(bytes: Buffer): Message {
  const lsn = bytes.readBigUInt64BE(1)
  if (String.fromCharCode(bytes[0]!) === 'k') return { kind: 'keepalive', endLsn: lsn }
  const body = new Body(bytes)
  const letter = String.fromCharCode(bytes[bodyPosition - 1]!)
  switch (letter) {
    case 'B':
      return { kind: 'begin', lsn: body.uint64(), timeUs: Number(body.uint64()) + epochUs, transactionId: body.uint(4) }
    case 'C':
      return { kind: 'commit', endLsn: body.skip(9).uint64() }
    case 'I':
    case 'U':
    case 'D': {
      const tableId = body.uint(4)
      if (bytes.length > maxRowBytes) return { kind: 'row', lsn, tableId, before: [], after: [], isOversized: true }
      const before = body.letter() === 'N' ? undefined : body.row()
      const after = letter === 'D' ? undefined : body.skip(before === undefined ? 0 : 1).row()
      // An empty old row distinguishes an update from an insert.
      return { kind: 'row', lsn, tableId, before: before ?? (letter === 'U' ? [] : undefined), after }
    }
    case 'R':
      return { kind: 'relation', ...body.relation() }
    case 'T': {
      const length = body.uint(4)
      body.skip(1)
      return { kind: 'truncate', lsn, tableIds: Array.from({ length }, () => body.uint(4)) }
    }
    case 'M': {
      const [flags, prefix] = [body.uint(1), body.skip(8).name()]
      return flags === 0
        ? { kind: 'untransactional', prefix }
        : { kind: 'message', lsn, prefix, content: body.skip(4).rest() }
    }
    case 'Y': {
      // For a domain, the name is that of its base type.
      const [typeId, , name] = [body.uint(4), body.name(), body.name()]
      return { kind: 'type', typeId, name }
    }
    case 'O':
      return { kind: 'other' }
    default:
      throw new RangeError(`PostgreSQL sent the unknown message "${letter}"`)
  }
}

class Body {
  private readonly bytes: Buffer
  private position = bodyPosition

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  skip(sizeBytes: number): this {
    this.position += sizeBytes
    return this
  }

  uint(sizeBytes: number): number {
    return this.bytes.readUIntBE((this.position += sizeBytes) - sizeBytes, sizeBytes)
  }

  uint64(): bigint {
    return this.bytes.readBigUInt64BE((this.position += 8) - 8)
  }

  letter(): string {
    return String.fromCharCode(this.bytes[this.position++]!)
  }

  name(): string {
    return this.text(this.bytes.indexOf(0, this.position) + 1 - this.position).slice(0, -1)
  }

  rest(): Buffer {
    return Buffer.from(this.bytes.subarray(this.position))
  }

  row(): Row {
    const row: Row[number][] = []
    for (let count = this.uint(2); count > 0; count--) {
      const form = this.letter()
      row.push(form === 'n' ? null : form === 'u' ? undefined : this.text(this.uint(4)))
    }
    return row
  }

  relation(): Relation {
    const [tableId, schema, name, identity] = [this.uint(4), this.name(), this.name(), this.letter()]
    const column = (): Column => ({
      isIdentity: this.uint(1) === 1,
      name: this.name(),
      typeId: this.uint(4),
      modifier: this.uint(4) | 0,
    })
    return { tableId, schema, name, isFull: identity === 'f', columns: Array.from({ length: this.uint(2) }, column) }
  }

  private text(sizeBytes: number): string {
    return this.bytes.toString('utf8', this.position, (this.position += sizeBytes))
  }
}
