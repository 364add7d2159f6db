/**
 * One partition of a source: decodes its next record, and keeps its time.
 * Runs on: main thread of clients. Touches: nothing.
 *
 * Behind a `keyBy`, records of many partitions mix, and a fast one must not make the records of a slow one late. So the
 * time there is the lowest that those partitions have announced, in records without a key.
 *
 * Silence doesn't move the time, because old records may follow it. It only allows the task to move the time as far as
 * its open windows and timers need.
 */
import { isUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import type { ConsumedRecord } from '../consumed-record.js'
import { checkedTime, maxAheadMs, synchronous } from './checks.js'
import type { FlowRecord } from './flow-types.js'
import type { Source } from './graph.js'
import type { Cipher } from './state/cipher.js'
import { valueOfText } from './state/stored-value.js'
import type { Emit } from './step.js'

export type InputRecord = Pick<
  ConsumedRecord,
  'topic' | 'partition' | 'offset' | 'timestampMs' | 'key' | 'value' | 'headers' | 'keyText' | 'text'
>

/** One with neither time withdraws the partition's earlier ones, because old records follow. */
export interface Announcement {
  readonly partition: number
  readonly partitions: number
  readonly timeMs: number
  readonly quietMs?: number | undefined
}

export function headerTexts({ headers }: InputRecord): FlowRecord<unknown>['headers'] {
  const textOf = (bytes: Uint8Array): unknown =>
    isUtf8(bytes, 0, bytes.length) ? textOfUtf8(bytes, 0, bytes.length) : new Uint8Array(bytes)
  return Object.fromEntries(headers.map(({ key, value }) => [key, value && (textOf(value) as string)]))
}

export class Input {
  readonly source: Source
  emit: Emit = () => {}
  /** The tables that get the deletions which the other steps don't see. */
  readonly tables: Emit[] = []
  timeMs = -1
  committedTimeMs = -1
  /** How far the time may move without a record, because the partition is quiet. */
  quietMs = -1
  /** Whether `quietMs` may be lower than the next stage believes. The task clears it. */
  hasWoken = true
  /** The next record. The five fields below describe it. */
  record: InputRecord | undefined
  kind: 'value' | 'deletion' | 'skipped' | 'announcement' | 'error' = 'skipped'
  key: unknown
  value: unknown
  timestampMs = -1
  isTombstone = false
  /** It isn't stored, because announcements are repeated. */
  private readonly announced = new Map<number, Pick<Announcement, 'timeMs' | 'quietMs'>>()
  private announcerCount = 0
  private readonly takesNull: boolean
  private readonly cipher: Cipher | undefined

  constructor(source: Source, cipher?: Cipher) {
    this.cipher = cipher
    this.source = source
    this.takesNull = takesNull(source)
  }

  /** Never throws: an error waits for the record's turn. */
  load(record: InputRecord): void {
    this.record = record
    this.timestampMs = -1
    try {
      this.kind = this.source.kind === 'rekeyed' ? this.decodeRekeyed(record) : this.decode(record)
    } catch (error) {
      this.kind = 'error'
      this.value = error
    }
    const hasTime = this.source.kind !== 'rekeyed' && !this.isTombstone && this.timestampMs >= 0
    if (hasTime && this.timestampMs < this.quietMs) this.setQuiet(-1)
  }

  /** Returns where the record stands among those of other inputs. One from the future must not hold back its own. */
  orderMs(nowMs: number): number {
    return this.timestampMs > nowMs + maxAheadMs ? -1 : this.timestampMs
  }

  reach(timeMs: number): void {
    if (timeMs > this.timeMs) this.timeMs = timeMs
  }

  setQuiet(quietMs: number): void {
    if (quietMs < this.quietMs) this.hasWoken = true
    this.quietMs = quietMs
  }

  applyAnnouncement(): void {
    const { announced } = this
    const { partition, partitions, timeMs, quietMs } = this.value as Announcement
    // An import into a quiet topic reaches the other partitions too, so each must confirm that it is still quiet.
    const isWithdrawal = timeMs < 0 && quietMs === undefined
    if (isWithdrawal && [...announced.values()].every((one) => one.quietMs !== undefined)) {
      for (const [other, one] of announced) announced.set(other, { timeMs: one.timeMs })
    }
    announced.set(partition, { timeMs, quietMs })
    this.announcerCount = Math.max(this.announcerCount, partitions)
    if (announced.size < this.announcerCount) return this.setQuiet(-1)
    const all = [...announced.values()]
    this.reach(Math.min(...all.map((one) => one.timeMs)))
    this.setQuiet(Math.min(...all.map((one) => one.quietMs ?? one.timeMs)))
  }

  abort(): void {
    this.record = undefined
    this.timeMs = this.committedTimeMs
    this.announced.clear()
    if (this.source.kind === 'rekeyed') this.quietMs = -1
    this.hasWoken = true
  }

  private decodeRekeyed(record: InputRecord): Input['kind'] {
    const key = record.keyText()
    const cipher = key === null ? undefined : this.cipher
    const text = cipher === undefined ? (record.text() ?? 'null') : cipher.decrypt(record.value, record.topic)
    if (text === null) return 'skipped'
    this.key = cipher === undefined ? key : cipher.decryptKey(key!, record.topic)
    this.value = valueOfText(text)
    if (key === null) return 'announcement'
    this.timestampMs = record.timestampMs
    return 'value'
  }

  private decode(record: InputRecord): Input['kind'] {
    const { source } = this
    const bytes = record.value
    this.isTombstone = bytes === null
    if (bytes === null && (!this.takesNull || source.kind === 'table')) return this.decodeDeletion(record)
    const key = source.key.decode(record.key)
    const value = source.value.decode(bytes)
    const timestampMs =
      source.time === undefined || bytes === null
        ? Math.max(0, source.time === undefined ? record.timestampMs : this.timeMs)
        : checkedTime("the record's time", synchronous(source.time(value as never)))
    this.key = key
    this.value = source.kind === 'records' ? { key, value, timestampMs, headers: headerTexts(record) } : value
    this.timestampMs = timestampMs
    return 'value'
  }

  private decodeDeletion(record: InputRecord): Input['kind'] {
    const { source } = this
    if (source.kind !== 'table' && (this.tables.length === 0 || record.key === null)) return 'skipped'
    this.key = source.key.decode(record.key)
    // Its timestamp is of another clock than the result of `time`. With 0, it directly follows the record before it.
    this.timestampMs = source.time === undefined ? Math.max(0, record.timestampMs) : 0
    return 'deletion'
  }
}

function takesNull({ value }: Source): boolean {
  try {
    value.decode(null)
    return true
  } catch {
    return false
  }
}
