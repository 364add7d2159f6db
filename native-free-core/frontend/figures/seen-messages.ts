/**
 * Summarizes the messages of a frame for someone who watches a connection. It never shows the content of records, or
 * anything from a login.
 * Runs on: front-end threads. Touches: the bytes it is given.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import {
  batchBaseOffset,
  batchHeaderBytes,
  batchLastOffset,
  batchRecordCount,
  batchSizeBytes,
} from '#core/storage/log/record-batch.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { MessageFlag, messageHeaderBytes } from '#core/wire/protocol/frame.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { countText, sizeText } from '#core/base/text/quantities.js'

/** Display names of partitions, such as "orders 3". */
export interface Names {
  partition(partitionId: number): string
  subscription(subscriptionId: number): string
}

export interface SeenMessage {
  readonly name: string
  readonly text: string
  readonly sizeBytes: number
}

const nameByApi = new Map(Object.entries(messageRows).map(([name, { api }]) => [api, name]))

type DescribeMessage = (body: ByteReader, names: Names) => string

const requests: Readonly<Record<number, DescribeMessage>> = {
  [codecs.Api.Hello]: (body) => codecs.readHelloRequest(body).clientName,
  [codecs.Api.Produce]: (body, names) => {
    const { partitionId, batch } = codecs.readProduceRequest(body)
    return `${names.partition(partitionId)}: ${contentOf(batch)}`
  },
  [codecs.Api.Fetch]: (body, names) => {
    const { partitionId, offset } = codecs.readFetchRequest(body)
    return `${names.partition(partitionId)} from ${countText(offset)}`
  },
  [codecs.Api.Subscribe]: (body, names) => {
    const { partitionId, offset, creditBytes } = codecs.readSubscribeRequest(body)
    const from = offset === -1 ? 'the end' : offset === -2 ? 'the beginning' : countText(offset)
    return `${names.partition(partitionId)} from ${from}, ${sizeText(creditBytes)} of credit`
  },
  [codecs.Api.Credit]: (body, names) => {
    const { subscriptionId, creditBytes } = codecs.readCreditRequest(body)
    return `${names.subscription(subscriptionId)}: ${sizeText(creditBytes)} more`
  },
}

const sent: Readonly<Record<number, DescribeMessage>> = {
  [codecs.Api.Delivery]: (body, names) => {
    const { subscriptionId, batches } = codecs.readDeliveryPush(body)
    return `${names.subscription(subscriptionId)}, ${rangeOf(batches)}`
  },
  [codecs.Api.SubscriptionEnd]: (body) => codecs.readSubscriptionEndPush(body).message,
  [codecs.Api.Failure]: (body) => codecs.readFailurePush(body).message,
}

const answers: Readonly<Record<number, DescribeMessage>> = {
  [codecs.Api.Fetch]: (body) => rangeOf(codecs.readFetchResponse(body).batches),
  [codecs.Api.Produce]: (body) => `from ${countText(codecs.readProduceResponse(body).baseOffset)}`,
}

/** Calls `see` with each message until it returns false; returns how many are left. */
export function seeMessages(
  frame: Uint8Array,
  isSent: boolean,
  names: Names,
  see: (message: SeenMessage) => boolean,
): number {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength)
  let isWanted = true
  let left = 0
  for (let at = 0; at + messageHeaderBytes <= frame.length;) {
    const sizeBytes = 4 + view.getUint32(at)
    const api = view.getUint16(at + 4)
    if (sizeBytes < messageHeaderBytes || at + sizeBytes > frame.length) break
    // Skip these, or a connection that watches itself would loop forever.
    if (api !== codecs.Api.ConnectionFrames) {
      if (isWanted) isWanted = see(messageAt(frame, view, at, sizeBytes, isSent, names))
      if (!isWanted) left++
    }
    at += sizeBytes
  }
  return left
}

function messageAt(
  frame: Uint8Array,
  view: DataView,
  at: number,
  sizeBytes: number,
  isSent: boolean,
  names: Names,
): SeenMessage {
  const api = view.getUint16(at + 4)
  const flags = view.getUint16(at + 6)
  const body = new ByteReader(frame).window(at + messageHeaderBytes, at + sizeBytes)
  const describe = !isSent ? requests[api] : (flags & MessageFlag.response) !== 0 ? answers[api] : sent[api]
  const name = nameByApi.get(api) ?? `api ${api}`
  try {
    const isError = isSent && (flags & MessageFlag.error) !== 0
    const text = isError ? errorIn(body) : (describe?.(body, names) ?? '')
    return { name, text: text.slice(0, 300), sizeBytes }
  } catch {
    return { name, text: "can't be read", sizeBytes }
  }
}

function errorIn(body: ByteReader): string {
  const { code, message } = codecs.readErrorBody(body)
  return `${errorNameOf(code)}: ${message}`
}

/** Describes a batch that the broker has not validated. */
function contentOf(batch: Uint8Array): string {
  if (batch.length < batchHeaderBytes) return sizeText(batch.length)
  const view = new DataView(batch.buffer, batch.byteOffset, batch.byteLength)
  return `${recordsInWords(batchRecordCount(view, 0))}, ${sizeText(batch.length)}`
}

function rangeOf(batches: Uint8Array): string {
  if (batches.length === 0) return 'nothing new'
  const view = new DataView(batches.buffer, batches.byteOffset, batches.byteLength)
  const first = batchBaseOffset(view, 0)
  let [last, records] = [first, 0]
  for (let at = 0; at < batches.length; at += batchSizeBytes(view, at)) {
    last = batchLastOffset(view, at)
    records += batchRecordCount(view, at)
  }
  return `${countText(first)} to ${countText(last)}: ${recordsInWords(records)}, ${sizeText(batches.length)}`
}

function recordsInWords(count: number): string {
  return count === 1 ? '1 record' : `${countText(count)} records`
}
