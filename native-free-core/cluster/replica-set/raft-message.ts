/**
 * Extracts what a set must know about a raft message before raft gets it: which entries and which snapshot it names.
 * Runs on: shard worker. Touches: the bytes it is given. The field numbers are those of etcd's raft.proto.
 */
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { EntryType, type RaftEntry } from '../metadata/raft/raft-types.js'
import { emptyBody } from './entry-body.js'
import type { MemberStep } from './membership.js'

export interface RaftMessageFacts {
  type: number
  term: number
  /** In an append, the entry that precedes its own. In a reply, `index` is the last one that the sender has written. */
  index: number
  logTerm: number
  isRejection: boolean
  /** Each entry's `data` is the reference to its body. */
  readonly entries: RaftEntry[]
  /** 0 if the message has no snapshot. */
  snapshotIndex: number
}

/** A tag is eight times the field's number, plus 2 if the field holds bytes. */
const Tag = { type: 8, term: 32, logTerm: 40, index: 48, entry: 58, snapshot: 74, reject: 80 } as const
const EntryTag = { type: 8, term: 16, index: 24, data: 34 } as const
const InnerTag = { changeContext: 26, snapshotMetadata: 18, snapshotIndex: 16 } as const

/** Returns undefined if the bytes aren't valid protobuf. */
export function readRaftMessage(bytes: Uint8Array): RaftMessageFacts | undefined {
  const entries: RaftEntry[] = []
  const facts = { type: 0, term: 0, index: 0, logTerm: 0, isRejection: false, entries, snapshotIndex: 0 }
  try {
    for (const field = new Fields(bytes, 0, bytes.length); field.next();) {
      const { tag, value } = field
      if (tag === Tag.type) facts.type = value
      else if (tag === Tag.term) facts.term = value
      else if (tag === Tag.index) facts.index = value
      else if (tag === Tag.logTerm) facts.logTerm = value
      else if (tag === Tag.reject) facts.isRejection = value !== 0
      else if (tag === Tag.entry) entries.push(readEntry(field.inner()))
      else if (tag === Tag.snapshot) {
        const metadata = field.inner().find(InnerTag.snapshotMetadata)?.inner()
        facts.snapshotIndex = metadata?.find(InnerTag.snapshotIndex)?.value ?? 0
      }
    }
    return facts
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

function readEntry(field: Fields): RaftEntry {
  const entry = { index: 0, term: 0, type: 0, data: emptyBody }
  while (field.next()) {
    if (field.tag === EntryTag.type) entry.type = field.value
    else if (field.tag === EntryTag.term) entry.term = field.value
    else if (field.tag === EntryTag.index) entry.index = field.value
    else if (field.tag === EntryTag.data) entry.data = field.content()
  }
  if (entry.type === EntryType.normal) return entry
  entry.data = new Fields(entry.data, 0, entry.data.length).find(InnerTag.changeContext)?.content() ?? emptyBody
  return entry
}

const joined = new ByteWriter()

/**
 * Turns consecutive appends of one term into the one that raft would have sent, had it waited. Protobuf merges
 * concatenated messages: entries add up, and otherwise the last value counts. The result is valid until the next call.
 */
export function joinAppends(appends: readonly Uint8Array[], first: RaftMessageFacts): Uint8Array {
  if (appends.length === 1) return appends[0]!
  joined.reset()
  for (const bytes of appends) joined.raw(bytes)
  addNumber(Tag.logTerm, first.logTerm)
  addNumber(Tag.index, first.index)
  return joined.written()
}

function addNumber(tag: number, value: number): void {
  joined.u8(tag)
  for (const byte of varintOf(value)) joined.u8(byte)
}

/** A ConfChangeV2 with one step, and the reference as its context. */
export function encodeConfChange({ type, id }: MemberStep, reference: Uint8Array): Uint8Array {
  const step = [0x08, type, 0x10, ...varintOf(id)]
  return Uint8Array.from([0x12, step.length, ...step, 0x1a, ...varintOf(reference.length), ...reference])
}

function varintOf(value: number): number[] {
  const bytes: number[] = []
  let rest = value
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 + (rest % 128))
  bytes.push(rest)
  return bytes
}

const WireType = { varint: 0, bytes: 2 } as const

/** Walks the fields of one protobuf message. Raft uses varints and bytes only. Throws RangeError. */
class Fields {
  tag = 0
  /** The number, or the length of the bytes. */
  value = 0
  private readonly bytes: Uint8Array
  private readonly end: number
  private at: number

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.bytes = bytes
    this.at = start
    this.end = end
  }

  next(): boolean {
    if (this.at === this.end) return false
    this.tag = this.varint()
    this.value = this.varint()
    const wireType = this.tag & 7
    if (wireType === WireType.bytes && this.value <= this.end - this.at) this.at += this.value
    else if (wireType !== WireType.varint) throw new RangeError('a field has an unknown type or is cut off')
    return true
  }

  find(tag: number): this | undefined {
    while (this.next()) if (this.tag === tag) return this
    return undefined
  }

  content(): Uint8Array {
    return this.bytes.subarray(this.at - this.value, this.at)
  }

  inner(): Fields {
    return new Fields(this.bytes, this.at - this.value, this.at)
  }

  private varint(): number {
    let value = 0
    for (let scale = 1; scale <= 2 ** 63 && this.at < this.end; scale *= 128) {
      const byte = this.bytes[this.at++]!
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
    throw new RangeError('a varint does not end')
  }
}
