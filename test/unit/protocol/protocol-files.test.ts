/**
 * The files that authors of clients work with (docs/protocol): each frame decodes to its fields and they encode to it;
 * the tables agree with each other and with what the broker sends.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { clientActionRows } from '#core/base/errors/client-actions.js'
import { errorRows, type ErrorName } from '#core/base/errors/error-table.js'
import { murmur2, partitionForKey } from '#core/storage/log/murmur2.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { closeCodeRows } from '#core/wire/protocol/close-codes.js'
import { codecs, readErrorBody, writeErrorBody } from '#core/wire/protocol/codecs.generated.js'
import { protocolVersion } from '#core/wire/protocol/protocol-version.js'
import { exampleMessages } from '#core/wire/protocol/example-messages.js'
import { FrameWriter, MessageFlag, readFrame } from '#core/wire/protocol/frame.js'
import { errorsOf, type FieldRow, messageRows, structRows } from '#core/wire/protocol/message-table.js'
import { decompressWith } from '#src/client/compression.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { closeCodes } from '#src/broker/gateway/origin-policy.js'
import { readText } from '../../tidy/source-tree.js'

type Fields = Readonly<Record<string, unknown>>

interface MessageExample {
  readonly message: string
  readonly api: number
  readonly flags: number
  readonly correlationId: number
  readonly fields: Fields
}

interface FrameExample {
  readonly name: string
  readonly hex: string
  readonly messages: readonly MessageExample[]
}

interface BatchExample {
  readonly name: string
  readonly hex: string
  readonly recordsOf: string
  readonly header: Fields
  readonly records: readonly Fields[]
}

interface Codec {
  readonly write: (writer: ByteWriter, value: unknown) => void
  readonly read: (reader: ByteReader) => unknown
}

function fileOf<Content>(name: string): Content {
  return JSON.parse(readText(`docs/protocol/${name}.json`)) as Content
}

function bytesOf(hex: string): Uint8Array {
  return new Uint8Array(Buffer.from(hex, 'hex'))
}

function codecOf({ message, flags }: MessageExample): Codec {
  if ((flags & MessageFlag.error) !== 0) return { write: writeErrorBody, read: readErrorBody } as Codec
  const { request, response } = codecs[message as keyof typeof codecs]
  return ((flags & MessageFlag.response) === 0 ? request : response) as Codec
}

function rowsOf({ message, flags }: MessageExample): readonly FieldRow[] {
  if ((flags & MessageFlag.error) !== 0) return structRows['ErrorBody']!
  const { fields, response } = messageRows[message]!
  return (flags & MessageFlag.response) === 0 ? fields : response!
}

/** The fields as the codecs take them: the file has bytes as hexadecimal. */
function valuesOf(rows: readonly FieldRow[], fields: Fields): Fields {
  const values = { ...fields }
  for (const { name, type } of rows) {
    const inner = type.endsWith('[]') ? structRows[type.slice(0, -2)] : undefined
    if (type === 'bytes') values[name] = bytesOf(fields[name] as string)
    else if (inner !== undefined) values[name] = (fields[name] as Fields[]).map((one) => valuesOf(inner, one))
  }
  return values
}

describe('the protocol files', () => {
  const { frames } = fileOf<{ frames: FrameExample[] }>('frames')

  it('have a frame for every request, response, push and error that a client can receive', () => {
    const names = frames.map(({ name }) => name)
    expect(Object.keys(exampleMessages)).to.have.members(Object.keys(messageRows))
    for (const [message, row] of Object.entries(messageRows)) {
      expect(names).to.include(`${message}: ${row.kind}`)
      if (row.response !== undefined) expect(names).to.include(`${message}: response`)
    }
    const requests = Object.values(messageRows).filter(({ kind }) => kind === 'request')
    for (const error of new Set(requests.flatMap(errorsOf))) {
      expect(names.some((name) => name.endsWith(`: ${error}`))).to.equal(true, error)
    }
  })

  it('have frames that the codecs write', () => {
    for (const { name, hex, messages } of frames) {
      const writer = new FrameWriter()
      writer.body.protocolVersion = protocolVersion
      for (const one of messages) {
        codecOf(one).write(writer.begin(one.api, one.flags, one.correlationId), valuesOf(rowsOf(one), one.fields))
        writer.end()
      }
      expect(Buffer.from(writer.view()).toString('hex'), name).to.equal(hex)
    }
  })

  it('have the first frame of "Writing a client", byte for byte', () => {
    const [, block] = /```text\n(.*?)```/s.exec(readText('docs/reference/writing-a-client.md'))!
    const hex = block!.split('\n').map((line) => line.split('   ')[0]!.replaceAll(' ', ''))
    expect(hex.join('')).to.equal(frames.find(({ name }) => name === 'two messages in one frame')!.hex)
  })

  it('have frames that the codecs read', () => {
    for (const { name, hex, messages } of frames) {
      let index = 0
      readFrame(bytesOf(hex), ({ api, flags, correlationId }, body) => {
        const one = messages[index++]!
        body.protocolVersion = protocolVersion
        expect({ api, flags, correlationId }, name).to.include({ api: one.api, flags: one.flags })
        expect(correlationId).to.equal(one.correlationId)
        expect(codecOf(one).read(body), name).to.deep.equal(valuesOf(rowsOf(one), one.fields))
        body.expectEnd(name)
      })
      expect(index).to.equal(messages.length)
    }
  })

  it('have batches that decode to their records, packed or not', () => {
    const { batches, packedBatches } = fileOf<{ batches: BatchExample[]; packedBatches: BatchExample[] }>('batches')
    const recordsIn = (hex: string): Fields[] => {
      const batch = new RecordBatchView(bytesOf(hex))
      expect(batch.validate()).to.equal('ok')
      const reader = new RecordReader().over(batch, decompressWith(nodePlatform))
      const records: Fields[] = []
      while (reader.next()) {
        const { offset, timestamp, key, value } = reader
        const headers = reader.headers.map((header) => [header.key, hexOf(header.value)])
        records.push({ offset, timestamp, key: hexOf(key), value: hexOf(value), headers })
      }
      return records
    }
    for (const { name, hex, records } of batches) expect(recordsIn(hex), name).to.deep.equal(records)
    for (const { name, hex, recordsOf } of packedBatches) {
      expect(recordsIn(hex), name).to.deep.equal(batches.find((batch) => batch.name === recordsOf)!.records)
    }
  })

  it("have the partitions of keys that the client's partitioner chooses", () => {
    const { partitionOfKey } = fileOf<{ partitionOfKey: { key: string; murmur2: number; partitionOf7: number }[] }>(
      'batches',
    )
    for (const { key, murmur2: hash, partitionOf7 } of partitionOfKey) {
      expect([murmur2(bytesOf(key)), partitionForKey(bytesOf(key), 7)]).to.deep.equal([hash, partitionOf7])
    }
  })

  it('name errors that exist, and none that only an operator sees', () => {
    const received = Object.values(messageRows).flatMap(errorsOf)
    for (const name of [...received, ...closeCodeRows.flatMap(({ errors }) => errors)]) {
      expect(errorRows, name).to.have.property(name)
      expect(clientActionRows[name as ErrorName].action, name).not.to.equal('fix broker')
    }
  })

  it('have the close codes that the broker uses, each with the errors of a Failure', () => {
    expect(closeCodeRows.map(({ code }) => code)).to.have.members(Object.values(closeCodes))
    const page = readText('docs/reference/protocol.md')
    for (const { code, about, errors, reconnect } of closeCodeRows) {
      const names = errors.map((name) => `\`${name}\``).join(', ')
      expect(page).to.include(`| ${code} | ${about} | ${names} | ${reconnect ? 'yes' : 'no'} |\n`)
    }
    expect(closeCodeRows.flatMap(({ errors }) => errors)).to.have.members(messageRows['Failure']!.errors)
  })
})

function hexOf(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : Buffer.from(bytes).toString('hex')
}
