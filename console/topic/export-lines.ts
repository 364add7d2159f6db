/**
 * Saves the records of a list, loaded or not, as lines of JSON, as `streambus consume --json` prints them.
 * Runs on: browsers. Touches: the broker.
 */
import { encodeBase64 } from '#core/base/bytes/base64.js'
import type { Client } from '#src/client/exports.js'
import { textOf } from './field-text.js'
import { readMatches, readRecord } from './read-spans.js'
import { type Field, isShortened, type ShownRecord, type Span } from './records.js'
import { SearchPace } from './search.js'

function fieldsOf(name: string, encodingName: string, field: Field | null): Record<string, unknown> {
  if (field === null) return { [name]: null }
  const text = textOf(field)
  return text === undefined ? { [name]: encodeBase64(field.bytes), [encodingName]: 'base64' } : { [name]: text }
}

function jsonOf(record: ShownRecord): string {
  const { topic, partition, offset, timestampMs: timestamp, key, value, headers } = record
  return JSON.stringify({
    topic,
    partition,
    offset,
    timestamp,
    ...fieldsOf('key', 'keyEncoding', key),
    encoding: 'text',
    ...fieldsOf('value', 'encoding', value),
    headers: headers.map((header) => ({ name: header.name, ...fieldsOf('value', 'encoding', header.value) })),
  })
}

/** A file holds the newest records, up to either of these limits. */
export const maxRecords = 100_000
const maxCharacters = 128 * 1024 * 1024
/** How many records are read at a time. A filter leaves fewer. */
const partLength = 1000

export interface Saved {
  readonly records: number
  /** True if records were left out because the file would have been too large. */
  readonly isCut: boolean
  /** The number of records that can't be read, such as damaged ones. */
  readonly unreadable: number
}

interface ExportOptions {
  /** Empty for all records. */
  readonly filter: string
  readonly signal: AbortSignal
  progress(records: number): void
}

/** Saves the records of the spans to a file. If there are too many, it saves the newest. */
export async function exportLines(
  client: Client,
  name: string,
  spans: readonly Span[],
  { filter, signal, progress }: ExportOptions,
): Promise<Saved> {
  const pace = new SearchPace(filter === '' ? partLength : undefined)
  const parts: Blob[] = []
  let records = 0
  let characters = 0
  let unreadable = 0
  const isFull = () => records >= maxRecords || characters >= maxCharacters
  let rest = spans
  let isCut = false
  while (rest.length > 0 && !isFull()) {
    const part = pace.next(rest)
    const startMs = performance.now()
    const lines = await readMatches(client, part, {
      filter: filter === '' ? undefined : filter,
      signal,
    })
    pace.took(performance.now() - startMs, lines.length)
    const texts: string[] = []
    for (const line of lines.reverse()) {
      if (isFull()) {
        isCut = true
        break
      }
      signal.throwIfAborted()
      if (line.kind === 'gap') {
        unreadable += line.count
        continue
      }
      const whole = isShortened(line) ? await readRecord(client, line, { isWhole: true, signal }) : line
      if (whole === undefined) {
        unreadable++
        continue
      }
      const text = `${jsonOf(whole)}\n`
      texts.push(text)
      characters += text.length
      records++
    }
    parts.push(new Blob(texts.reverse()))
    progress(records)
    rest = rest
      .map((span, index) => ({ ...span, endOffset: part[index]!.startOffset }))
      .filter(({ startOffset, endOffset }) => startOffset < endOffset)
  }
  save(`${name}.ndjson`, new Blob(parts.reverse()))
  return { records, isCut: isCut || rest.length > 0, unreadable }
}

export function save(name: string, file: Blob): void {
  const link = document.createElement('a')
  link.download = name
  link.href = URL.createObjectURL(file)
  link.click()
  URL.revokeObjectURL(link.href)
}
