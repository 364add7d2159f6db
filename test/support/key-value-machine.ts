/**
 * A small coordinator for tests of its host: keeps texts by key. Its requests are JSON.
 * Runs on: the test process, in a shard.
 */
import type {
  Effects,
  Machine,
  MachineRecord,
  MachineReply,
  MachineRequest,
  WalkedSlice,
} from '#core/coordinators/common/machine.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'

export interface KeyValueRequest {
  readonly put?: Readonly<Record<string, string | null>>
  readonly get?: string
  /** Answers `late` at the next deadline, in so many ms. */
  readonly answerInMs?: number
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array | null): string | null => (bytes === null ? null : Buffer.from(bytes).toString())

export class KeyValueMachine implements Machine {
  readonly values = new Map<string, string>()
  isLoaded = false
  nextDeadlineMs = Number.POSITIVE_INFINITY
  private late: number[] = []
  private records: MachineRecord[] = []
  private replies: MachineReply[] = []

  step({ callId, body }: MachineRequest, _nowMs: number, steadyMs: number): void {
    const { put = {}, get, answerInMs } = JSON.parse(Buffer.from(body).toString()) as KeyValueRequest
    for (const [key, value] of Object.entries(put)) {
      this.set(key, value)
      this.records.push({ key: bytesOf(key), value: value === null ? null : bytesOf(value) })
    }
    if (answerInMs === undefined) this.reply(callId, get === undefined ? '' : (this.values.get(get) ?? 'nothing'))
    else {
      this.late.push(callId)
      this.nextDeadlineMs = steadyMs + answerInMs
    }
  }

  private set(key: string, value: string | null): void {
    if (value === null) this.values.delete(key)
    else this.values.set(key, value)
  }

  private reply(callId: number, text: string): void {
    this.replies.push({ callId, code: 0, message: '', body: bytesOf(text) })
  }

  tick(): void {
    this.nextDeadlineMs = Number.POSITIVE_INFINITY
    for (const callId of this.late.splice(0)) this.reply(callId, 'late')
  }

  apply(batch: RecordBatchView): void {
    const reader = new RecordReader().over(batch, undefined)
    while (reader.next()) this.set(textOf(reader.key)!, textOf(reader.value))
  }

  finishLoading(): void {
    this.isLoaded = true
  }

  topicsChanged(): void {}

  close(): void {}

  takeEffects(): Effects {
    const { records, replies } = this
    this.records = []
    this.replies = []
    return { records, replies, events: [] }
  }

  /** The cursor is the last key that was written. */
  walk(cursor: unknown, budgetBytes: number): WalkedSlice {
    const records: MachineRecord[] = []
    let left = budgetBytes
    for (const key of [...this.values.keys()].sort()) {
      if (cursor !== undefined && key <= (cursor as string)) continue
      if (left <= 0) return { records, cursor: textOf(records.at(-1)!.key) }
      const record = { key: bytesOf(key), value: bytesOf(this.values.get(key)!) }
      records.push(record)
      left -= record.key.length + record.value.length
    }
    return { records, cursor: undefined }
  }

  dump(): string {
    return Array.from(this.values, ([key, value]) => `${key}: ${value}`)
      .sort()
      .join('\n')
  }
}
