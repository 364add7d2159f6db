/**
 * Turns the body of a POST into records: JSON, lines of JSON as they arrive, or one raw value.
 * Runs on: front-end threads. Touches: the call's body and answer.
 */
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { noHeaders } from '#core/storage/log/record-batch-builder.js'
import { TextReader, utf8Of } from '#core/base/text/text-reader.js'
import { bodyKindOf, charsetOf } from '../../validation/body-type.js'
import { runAtOnce } from '#core/base/queues/sliced.js'
import type { Call } from '../call.js'
import { invalid } from '../../validation/problem.js'
import type { NewRecord } from '../record-formats.js'
import { bodyTooLarge, requestEnded } from '../request-body.js'
import { producerOf } from './producer-headers.js'
import { RecordWriter, withNote } from './record-writer.js'

export interface WriteFields {
  readonly key?: string
  readonly raw?: boolean
  readonly partition?: number
}

const lineFeed = 10
const linesPerLook = 256
const chunkBytes = 128 * 1024

export async function writeRecords(call: Call, { key, raw, partition }: WriteFields): Promise<void> {
  const producer = producerOf(call)
  const writer = new RecordWriter(call, call.services.topicNamed(call, call.params['topic']!), partition, producer)
  const kind = raw === true || key !== undefined ? 'other' : bodyKindOf(call)
  if (kind === 'json') await addJson(call, writer)
  else if (kind === 'lines') await (producer === undefined ? storeLines : addLines)(call, writer)
  else {
    const value = await call.body(writer.maxBatchBytes)
    const keyBytes = key === undefined ? null : encodeUtf8(key)
    writer.noteContent(encodeUtf8(JSON.stringify([key])))
    writer.noteContent(value)
    writer.add({ key: keyBytes, value, timestampMs: timeMs(call), headers: noHeaders })
  }
  await writer.flush()
  const items = [...writer.stored.values()].sort((one, other) => one.partition - other.partition)
  call.json(200, { count: items.reduce((sum, { count }) => sum + count, 0), items })
}

async function addJson(call: Call, writer: RecordWriter): Promise<void> {
  const body = await call.body(writer.maxJsonBytes)
  writer.noteContent(body)
  const json = utf8Of(body, 'the body', charsetOf(call))
  const records: NewRecord[] = []
  for (const parsing = call.formats.parse(json, timeMs(call), records); !call.isClosed; await call.formats.turn(call)) {
    const { done } = parsing.next()
    for (const record of records.splice(0)) writer.add(record)
    if (done) return
  }
  throw requestEnded()
}

/** A retry is recognised only if it produces the same batches, so nothing is stored until the body ends. */
async function addLines(call: Call, writer: RecordWriter): Promise<void> {
  const charset = charsetOf(call)
  let sizeBytes = 0
  for await (const lines of linesOf(call, writer, () => sizeBytes)) {
    for (let index = 0; index < lines.length; index++) {
      if (index % linesPerLook === 0) await call.formats.turn(call)
      const line = lines[index]!
      sizeBytes += line.length + 1
      if (sizeBytes > writer.maxJsonBytes) throw bodyTooLarge(writer.maxJsonBytes)
      const record = recordOf(call, line, charset)
      if (record !== undefined) writer.add(record)
    }
  }
}

async function storeLines(call: Call, writer: RecordWriter): Promise<void> {
  const charset = charsetOf(call)
  let addedCount = 0
  let storedCount = 0
  const flush = async (): Promise<void> => {
    const count = addedCount
    // If this fails, the lines are in doubt, and a later flush must not count them.
    addedCount = storedCount
    await writer.flush()
    addedCount = storedCount = count
  }
  try {
    for await (const lines of linesOf(call, writer)) {
      for (let index = 0; index < lines.length; index++) {
        if (index % linesPerLook === 0) await call.formats.turn(call)
        const line = lines[index]!
        const record = recordOf(call, line, charset)
        if (record !== undefined && !writer.hasSpaceFor(record)) await flush()
        if (record !== undefined) writer.add(record)
        addedCount++
      }
      await flush()
    }
  } catch (thrown) {
    const error = await flush().then(
      () => thrown,
      (earlier: unknown) => earlier,
    )
    throw withNote(StreamBusError.from(error), `Everything before line ${storedCount + 1} is stored`)
  }
}

/** Returns undefined for a blank line. */
function recordOf(call: Call, line: Uint8Array, charset: string | undefined): NewRecord | undefined {
  if (line.every((byte) => byte === 32 || byte === 13 || byte === 9)) return undefined
  const records = parseLine(call, utf8Of(line, 'a line', charset))
  if (records.length > 1) throw invalid(`a line has ${records.length} records; expected one`)
  return records[0]
}

function parseLine(call: Call, line: Uint8Array): NewRecord[] {
  try {
    const records: NewRecord[] = []
    runAtOnce(call.formats.parse(line, timeMs(call), records))
    return records
  } catch (error) {
    if (!line.subarray(0, -1).includes(13)) throw error
    throw withNote(StreamBusError.from(error), 'Lines must end with LF or CRLF, not with CR alone')
  }
}

/** Yields the lines that each chunk completes. `keptBytes` returns how much of them is still in memory. */
async function* linesOf(call: Call, writer: RecordWriter, keptBytes = () => 0): AsyncGenerator<Uint8Array[]> {
  const maxBytes = writer.maxJsonBytes
  let begun = new ByteWriter(256)
  const text = new TextReader({ what: 'the body', charset: charsetOf(call) })
  for (let isLast = false; !isLast;) {
    const sent = await call.nextChunk(chunkBytes, text.heldBytes + begun.position + keptBytes())
    isLast = sent === undefined
    if (sent !== undefined) writer.noteContent(sent)
    const chunk = sent === undefined ? text.finish() : text.push(sent)
    await call.formats.turn(call, chunk.length)
    const lines: Uint8Array[] = []
    let start = 0
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
      if (start === 0) begun.raw(chunk.subarray(0, end))
      lines.push(start === 0 ? begun.copy() : chunk.subarray(start, end))
      // A reset would keep the memory of the longest line.
      if (start === 0) begun = new ByteWriter(256)
      start = end + 1
    }
    begun.raw(chunk.subarray(start))
    yield lines
    // The suspended loops still refer to the array while the client is quiet.
    lines.length = 0
    if (begun.position > maxBytes) {
      throw new StreamBusError('MESSAGE_TOO_LARGE', `a line has more than ${maxBytes} bytes`)
    }
  }
  yield [begun.copy()]
}

function timeMs(call: Call): number {
  return recordTimeMs(call.services.context.loop)
}
