/**
 * docs/protocol/frames.json and batches.json: examples that authors of clients test their codecs with. The frames are
 * written by the codecs that broker and client use.
 */
import { readFileSync } from 'node:fs'
import { jsonFile } from './protocol-pages.mjs'

const responseFlag = 1
const errorFlags = 3

export function renderFramesJson(tables) {
  const { codecs, FrameWriter, exampleMessages, messageRows, errorRows, errorsOf, protocolVersion } = tables
  const write = (messages) => {
    const writer = new FrameWriter()
    writer.body.protocolVersion = protocolVersion
    for (const { api, flags, correlationId, fields, codec } of messages) {
      codec.write(writer.begin(api, flags, correlationId), fields)
      writer.end()
    }
    return Buffer.from(writer.view()).toString('hex')
  }
  const example = (message, flags, correlationId, fields, codec) => {
    const { api } = messageRows[message]
    return { message, api, flags, correlationId, fields, codec }
  }
  const numberOf = (message) => (messageRows[message].kind === 'request' ? messageRows[message].api + 1 : 0)
  const asked = (message) =>
    example(message, 0, numberOf(message), exampleMessages[message].request, codecs[message].request)
  const answered = (message) =>
    example(message, responseFlag, numberOf(message), exampleMessages[message].response, codecs[message].response)
  const refused = (message, error) => {
    const fields = { code: errorRows[error].code, message: errorRows[error].meaning }
    return example(message, errorFlags, numberOf(message), fields, { write: errorWriter })
  }
  const errorWriter = (body, { code, message }) => {
    body.i16(code)
    body.string(message)
  }
  const names = Object.keys(messageRows)
  const groups = [
    ...names.map((name) => [`${name}: ${messageRows[name].kind}`, asked(name)]),
    ...names
      .filter((name) => messageRows[name].response !== undefined)
      .map((name) => [`${name}: response`, answered(name)]),
    ...errorExamples(names, messageRows, errorRows, errorsOf).map(([name, error]) => [
      `${name}: ${error}`,
      refused(name, error),
    ]),
    ['two messages in one frame', asked('Hello'), asked('Authenticate')],
  ]
  return jsonFile({
    about:
      'WebSocket frames of streambus.v1 as hexadecimal, and the messages in them. Fields of type bytes and uuid are ' +
      'hexadecimal too. Encode the fields and compare, then decode the frame and compare.',
    frames: groups.map(([name, ...messages]) => ({
      name,
      hex: write(messages),
      messages: messages.map(({ codec: _, fields, ...head }) => ({ ...head, fields: plain(fields) })),
    })),
  })
}

/** Each error once, as the answer to the first request that it is documented for. */
function errorExamples(names, messageRows, errorRows, errorsOf) {
  const requests = names.filter((name) => messageRows[name].kind === 'request')
  return Object.keys(errorRows).flatMap((error) => {
    const request = requests.find((name) => errorsOf(messageRows[name]).includes(error))
    return request === undefined ? [] : [[request, error]]
  })
}

function plain(value) {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex')
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value !== 'object') return value
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, plain(part)]))
}

export function renderBatchesJson({ RecordBatchView, RecordReader, codecNames }) {
  const vectors = JSON.parse(readFileSync(new URL('../../test/vectors/kafka-log.json', import.meta.url), 'utf8'))
  const packed = JSON.parse(readFileSync(new URL('../../test/vectors/packed-batches.json', import.meta.url), 'utf8'))
  return jsonFile({
    about:
      'Record batches that Apache Kafka wrote, and the partitions of keys. Bytes are hexadecimal. A packed batch has ' +
      'the records of the batch in recordsOf.',
    partitionOfKey: vectors.murmur2.map(({ hex, murmur2, partitionOf7 }) => ({ key: hex, murmur2, partitionOf7 })),
    batches: vectors.batches.map(({ name, hex }) => ({ name, hex, ...batchFields(hex) })),
    packedBatches: packed.map(({ codec, recordsOf, hex }) => ({ codec, name: codecNames[codec], recordsOf, hex })),
  })

  function batchFields(hex) {
    const batch = new RecordBatchView(new Uint8Array(Buffer.from(hex, 'hex')))
    const { baseOffset, sizeBytes, partitionLeaderEpoch, magic, crc, attributes, lastOffsetDelta } = batch
    const { baseTimestamp, maxTimestamp, producerId, producerEpoch, baseSequence, recordCount } = batch
    const records = []
    const reader = new RecordReader().over(batch)
    while (reader.next()) {
      const { offset, timestamp, key, value, headers } = reader
      records.push({ offset, timestamp, key: hexOf(key), value: hexOf(value), headers: headers.map(headerOf) })
    }
    return {
      header: {
        baseOffset,
        length: sizeBytes - 12,
        partitionLeaderEpoch,
        magic,
        crc,
        attributes,
        lastOffsetDelta,
        baseTimestamp,
        maxTimestamp,
        producerId,
        producerEpoch,
        baseSequence,
        recordCount,
      },
      records,
    }
  }
}

function headerOf({ key, value }) {
  return [key, hexOf(value)]
}

function hexOf(bytes) {
  return bytes === null ? null : Buffer.from(bytes).toString('hex')
}
