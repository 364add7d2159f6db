/**
 * Extracts what a set must know about a raft message before raft gets it: which entries and which snapshot it names.
 * Runs on: shard worker. Touches: the bytes it is given. The field numbers are those of etcd's raft.proto.
 */
import { EntryType, type RaftEntry } from '../metadata/raft/raft-types.js'
import { emptyBody } from './entry-body.js'
import type { MemberStep } from './membership.js'

export interface RaftMessageFacts {
  readonly type: number
  /** Each entry's `data` is the reference to its body. */
  readonly entries: readonly RaftEntry[]
  /** 0 if the message has no snapshot. */
  readonly snapshotIndex: number
}

/** Returns undefined if the bytes aren't valid protobuf. */
export function readRaftMessage(bytes: Uint8Array): RaftMessageFacts | undefined {
  try {
    const message = new Fields(bytes)
    const entries = message.all(7).map((one) => {
      const entry = new Fields(one)
      const type = entry.number(1)
      const data = type === EntryType.normal ? entry.last(4) : new Fields(entry.last(4)).last(3)
      return { type, term: entry.number(2), index: entry.number(3), data }
    })
    const snapshotIndex = new Fields(new Fields(message.last(9)).last(2)).number(2)
    return { type: message.number(1), entries, snapshotIndex }
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

/** A ConfChangeV2 with one step, and the reference as its context. */
export function encodeConfChange({ type, id }: MemberStep, reference: Uint8Array): Uint8Array {
  const step = [0x08, type, 0x10, ...varintOf(id)]
  return Uint8Array.from([0x12, step.length, ...step, 0x1a, ...varintOf(reference.length), ...reference])
}

function varintOf(value: number): number[] {
  return value < 128 ? [value] : [128 + (value % 128), ...varintOf(Math.floor(value / 128))]
}

const WireType = { varint: 0, bytes: 2 } as const

/** The fields of one protobuf message, by number. Raft uses varints and bytes only. Throws RangeError. */
class Fields {
  private readonly numbers = new Map<number, number>()
  private readonly parts: { readonly field: number; readonly bytes: Uint8Array }[] = []
  private at = 0

  constructor(bytes: Uint8Array) {
    while (this.at < bytes.length) {
      const tag = this.varint(bytes)
      const value = this.varint(bytes)
      if ((tag & 7) === WireType.varint) this.numbers.set(tag >>> 3, value)
      else if ((tag & 7) === WireType.bytes && value <= bytes.length - this.at) {
        this.parts.push({ field: tag >>> 3, bytes: bytes.subarray(this.at, this.at + value) })
        this.at += value
      } else throw new RangeError('a field has an unknown type or is cut off')
    }
  }

  private varint(bytes: Uint8Array): number {
    let value = 0
    for (let scale = 1; scale <= 2 ** 63 && this.at < bytes.length; scale *= 128) {
      const byte = bytes[this.at++]!
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
    throw new RangeError('a varint does not end')
  }

  number(field: number): number {
    return this.numbers.get(field) ?? 0
  }

  all(field: number): Uint8Array[] {
    return this.parts.filter((part) => part.field === field).map(({ bytes }) => bytes)
  }

  last(field: number): Uint8Array {
    return this.all(field).at(-1) ?? emptyBody
  }
}
