/**
 * The texts of the routes for keys: records as JSON, bytes as hex, and the events of live answers.
 * Runs on: main. Touches: the call's answer.
 */
import type { ReadEncoding } from '../../requests/json-rules.js'
import { type KeyRecord, keyRecordsIn } from '../../keys/key-index.js'
import type { Call } from '../call.js'
import { ndjsonFraming, ndjsonType } from '../records/live-answer.js'
import { beginSse } from '../sse.js'
import { requestEnded } from '../request-body.js'

export interface PlacedRecord {
  readonly partition: number
  readonly record: KeyRecord
}

/** Converts the records one by one, because their offsets don't ascend. */
export async function textsOf(call: Call, records: readonly PlacedRecord[], encoding: ReadEncoding = 'auto') {
  const all: string[] = []
  for (const { partition, record } of records) {
    await call.formats.turn(call)
    const { batch } = call.query['decode'] === true ? await decoded(call, record) : record
    const texts = call.formats.read(call, batch, { partition, offset: record.offset, encoding })
    try {
      for (const { text } of await texts.next(1)) all.push(text)
    } finally {
      texts.release()
    }
  }
  return all
}

/** Returns the record with JSON in place of what names a schema. */
export async function decoded(call: Call, record: KeyRecord): Promise<KeyRecord> {
  const { records } = await call.services.context.loadRegistry()
  if (call.isClosed) throw requestEnded()
  return keyRecordsIn(await records.decode(call, call.params['topic']!, new Uint8Array(record.batch), 0))[0] ?? record
}

export function sendItems(call: Call, items: readonly string[], next: string | number | null): void {
  call.answer(
    200,
    { 'content-type': 'application/json' },
    `{"items":[${items.join()}],"next":${JSON.stringify(next)}}\n`,
  )
}

export function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

export function bytesOfHex(text: string): Uint8Array | undefined {
  if (text.length % 2 !== 0 || /[^\da-f]/i.test(text)) return undefined
  return Uint8Array.from(text.match(/../g) ?? [], (digits) => Number.parseInt(digits, 16))
}

/** Server-sent events, or lines of JSON. */
export class LiveAnswer {
  private readonly call: Call
  private readonly isSse: boolean

  constructor(call: Call, form: 'sse' | 'body') {
    this.call = call
    this.isSse = form === 'sse'
    if (this.isSse) beginSse(call)
    else call.begin(200, { 'content-type': ndjsonType }, ndjsonFraming)
  }

  one(json: string, id?: string): Promise<void> {
    return this.write(this.isSse ? eventOf(json, id) : `${json}\n`)
  }

  many(jsons: readonly string[], id?: string): Promise<void> {
    return this.write(this.isSse ? eventOf(`[${jsons.join()}]`, id) : jsons.map((json) => `${json}\n`).join(''))
  }

  signal(event: string, id: string): Promise<void> {
    return this.write(this.isSse ? `event: ${event}\n${eventOf('{}', id)}` : `{"event":"${event}"}\n`)
  }

  private write(text: string): Promise<void> {
    if (text !== '') this.call.write(text)
    return this.call.drained()
  }
}

function eventOf(json: string, id: string | undefined): string {
  return `${id === undefined ? '' : `id: ${id}\n`}data: ${json}\n\n`
}
