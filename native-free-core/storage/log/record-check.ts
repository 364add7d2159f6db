/**
 * Checks the records of a batch on arrival, so that every reader can read any batch that passes.
 * Runs on: shards, and main for compressed batches; once per record. Touches: the bytes it is given (reads).
 *
 * It costs 10 to 17 ns a record, a quarter of a walk with RecordReader, because it reads varints of one and two bytes
 * in place: a function that returns value and position took 6 ns more. Nothing is allocated or thrown.
 */
import { isUtf8 } from '#core/base/bytes/utf8.js'
import { isDelayHeaderAt } from './delayed-record.js'
import { anyKeys, isMisplaced } from './key-rules.js'
import { type BatchProblem, maxRecordHeaders, minRecordBytes } from './record-batch.js'
import { maxVarint32Bytes, maxVarint64Bytes } from './varint.js'

/** The largest value of two varint bytes. */
const twoBytes = 0x3fff

export class RecordCheck {
  /** The smallest and largest timestamp deltas of the records checked so far. */
  minDelta = Number.POSITIVE_INFINITY
  largestDelta = Number.NEGATIVE_INFINITY
  /** The largest timestamp delta among the delayed ones, and the record that has it. */
  dueDelta = Number.NEGATIVE_INFINITY
  dueIndex = -1
  /** Where the records checked so far end. */
  position = 0
  /** The record with the problem, or the last one checked, counted from 0. */
  index = 0
  /** A budget of headers. A walk stops after the record that uses it up, so that its caller can yield to other work. */
  headersLeft = Number.POSITIVE_INFINITY
  keys = anyKeys
  /** The number of the batch's offsets that have no record. Only a copied batch has any. */
  maxMissing = 0
  /** How many of those come before the last record checked. */
  private missingCount = 0
  /** The position after the long varint or headers that were read last, or -1 if they are invalid. */
  private after = 0
  private headerProblem: BatchProblem = 'headers'
  /** The headers that were read last delay their record. */
  private isDelayed = false

  /** Checks a batch whose `count` records are in bytes[start, end). */
  check(bytes: Uint8Array, start: number, end: number, count: number): BatchProblem | 'ok' {
    this.minDelta = Number.POSITIVE_INFINITY
    this.largestDelta = Number.NEGATIVE_INFINITY
    this.dueDelta = Number.NEGATIVE_INFINITY
    this.missingCount = 0
    const problem = this.walk(bytes, start, end, 0, count)
    return problem === 'ok' && this.position !== end ? 'records' : problem
  }

  /** Checks the records [first, last) of a batch, which begin at `start`. May stop early: see `headersLeft`. */
  walk(bytes: Uint8Array, start: number, end: number, first: number, last: number): BatchProblem | 'ok' {
    let least = this.minDelta
    let largest = this.largestDelta
    let at = start
    let until = last
    const { keys } = this
    const checksPlaces = keys.partitionCount > 1
    for (let index = first; index < until; index++) {
      this.index = index
      if (end - at < minRecordBytes) return 'records'
      // Each of these blocks reads a varint into `zigzag`. An even result is twice the value, and 1 means -1.
      let zigzag = bytes[at++]!
      if (zigzag > 127) {
        zigzag = (zigzag & 127) | (bytes[at++]! << 7)
        if (zigzag > twoBytes) {
          zigzag = this.longVarint32(bytes, at - 2, end)
          at = this.after
          if (at < 0) return 'varint'
        }
      }
      const length = zigzag >>> 1
      if ((zigzag & 1) === 1 || length > end - at || length < minRecordBytes - 1) return 'recordLength'
      const stop = at + length
      if (bytes[at++] !== 0) return 'recordAttributes'

      zigzag = bytes[at++]!
      if (zigzag > 127) zigzag = (zigzag & 127) | (bytes[at++]! << 7)
      let delta = (zigzag >>> 1) ^ -(zigzag & 1)
      if (zigzag > twoBytes) {
        delta = this.varint64(bytes, at - 2, end)
        at = this.after
        if (at < 0) return 'varint'
      }
      if (delta < least) least = delta
      if (delta > largest) largest = delta
      if (at >= stop) return 'recordLength'

      zigzag = bytes[at++]!
      if (zigzag > 127) {
        if (at === end) return 'recordLength'
        zigzag = (zigzag & 127) | (bytes[at++]! << 7)
        if (zigzag > twoBytes) {
          zigzag = this.longVarint32(bytes, at - 2, end)
          at = this.after
          if (at < 0) return 'varint'
        }
      }
      if (zigzag !== (index + this.missingCount) << 1 && !this.passGap(zigzag, index)) return 'offsetDelta'
      if (at >= stop) return 'recordLength'

      // The key, then the value. A length of -1 is null, which takes no bytes.
      zigzag = bytes[at++]!
      if (zigzag > 127) {
        if (at === end) return 'recordLength'
        zigzag = (zigzag & 127) | (bytes[at++]! << 7)
        if (zigzag > twoBytes) {
          zigzag = this.longVarint32(bytes, at - 2, end)
          at = this.after
          if (at < 0) return 'varint'
        }
      }
      if (zigzag === 1) {
        if (keys.needsKeys) return 'keyless'
        if (at >= stop) return 'recordLength'
      } else if ((zigzag & 1) === 1 || zigzag >>> 1 >= stop - at) return 'recordLength'
      else if (checksPlaces && isMisplaced(keys, bytes, at, at + (zigzag >>> 1))) return 'misplacedKey'
      at += zigzag >>> 1

      zigzag = bytes[at++]!
      if (zigzag > 127) {
        if (at === end) return 'recordLength'
        zigzag = (zigzag & 127) | (bytes[at++]! << 7)
        if (zigzag > twoBytes) {
          zigzag = this.longVarint32(bytes, at - 2, end)
          at = this.after
          if (at < 0) return 'varint'
        }
      }
      if (zigzag === 1) zigzag = 0
      if ((zigzag & 1) === 1 || zigzag >>> 1 >= stop - at) return 'recordLength'
      at += zigzag >>> 1

      if (bytes[at] === 0) at++
      else {
        at = this.headersEnd(bytes, at, stop)
        if (at < 0) return this.headerProblem
        if (this.isDelayed && delta > this.dueDelta) {
          this.dueDelta = delta
          this.dueIndex = index
        }
        if (this.headersLeft <= 0) until = index + 1
      }
      if (at !== stop) return 'recordLength'
    }
    this.minDelta = least
    this.largestDelta = largest
    this.position = at
    return 'ok'
  }

  /** Offsets must ascend, and leave enough offsets for the records that follow. */
  private passGap(zigzag: number, index: number): boolean {
    const missingCount = (zigzag >>> 1) - index
    if ((zigzag & 1) === 1 || missingCount < this.missingCount || missingCount > this.maxMissing) return false
    this.missingCount = missingCount
    return true
  }

  /**
   * Returns where the headers that begin at `start` end, or a negative number if they are invalid (see
   * `headerProblem`).
   */
  private headersEnd(bytes: Uint8Array, start: number, stop: number): number {
    const count = this.int32(bytes, start, stop)
    let at = this.after
    // A header takes two bytes at least.
    if (at < 0 || count < 0 || count > (stop - at) / 2) return this.refuseHeader('headers')
    if (count > maxRecordHeaders) return this.refuseHeader('headerCount')
    this.headersLeft -= count
    this.isDelayed = false
    for (let index = 0; index < count; index++) {
      const nameBytes = this.int32(bytes, at, stop)
      at = this.after
      if (at < 0 || nameBytes > stop - at) return this.refuseHeader('headers')
      if (nameBytes < 0 || !isUtf8(bytes, at, at + nameBytes)) return this.refuseHeader('headerName')
      this.isDelayed ||= isDelayHeaderAt(bytes, at, nameBytes)
      const valueBytes = this.int32(bytes, at + nameBytes, stop)
      at = this.after
      if (at < 0 || valueBytes < -1 || valueBytes > stop - at) return this.refuseHeader('headers')
      if (valueBytes > 0) at += valueBytes
    }
    return at
  }

  private refuseHeader(problem: BatchProblem): -1 {
    this.headerProblem = problem
    return -1
  }

  private int32(bytes: Uint8Array, at: number, end: number): number {
    let zigzag = at < end ? bytes[at]! : 128
    if (zigzag < 128) this.after = at + 1
    else zigzag = this.longVarint32(bytes, at, end)
    return (zigzag >>> 1) ^ -(zigzag & 1)
  }

  /** Returns the value still zigzag-encoded, with the sign in its lowest bit. */
  private longVarint32(bytes: Uint8Array, start: number, end: number): number {
    const last = Math.min(end, start + maxVarint32Bytes)
    let zigzag = 0
    for (let at = start, shift = 0; at < last; at++, shift += 7) {
      const byte = bytes[at]!
      zigzag |= (byte & 127) << shift
      if (byte > 127) continue
      this.after = shift === 28 && byte > 15 ? -1 : at + 1
      return zigzag
    }
    this.after = -1
    return 0
  }

  /** A value beyond 2^53 - 1 counts as too long. */
  private varint64(bytes: Uint8Array, start: number, end: number): number {
    const last = Math.min(end, start + maxVarint64Bytes)
    const isNegative = (bytes[start]! & 1) === 1
    let magnitude = (bytes[start]! & 127) >> 1
    for (let at = start + 1, scale = 64; at < last; at++, scale *= 128) {
      const byte = bytes[at]!
      magnitude += (byte & 127) * scale
      if (byte > 127) continue
      this.after = magnitude > Number.MAX_SAFE_INTEGER ? -1 : at + 1
      return isNegative ? -magnitude - 1 : magnitude
    }
    this.after = -1
    return 0
  }
}
