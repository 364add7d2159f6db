/**
 * Receives the answer of a state machine on a shard, in parts if it is long.
 * Runs on: front-end threads. Touches: the rings through a proxy.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { errorFromBytes } from '#core/threads/mailbox/error-bytes.js'
import {
  CoordinateReply,
  errorCodeAt,
  RequestType,
  shortAnswerBytes,
  TakeAnswerRequest,
} from '#core/threads/mailbox/shard-frames.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'
import type { ReplyHandler, ShardProxy } from './shard-proxy.js'
import type { Sender } from './sender.js'

/** What the request has to reserve in the reply ring. */
export const firstPartBytes = CoordinateReply.bytesAt + shortAnswerBytes
/** How much of a long answer one request returns. */
const answerPartBytes = 64 * 1024

interface Asked {
  readonly sender: Sender
  readonly proxy: ShardProxy
  readonly partitionId: number
  readonly resolve: (answer: Uint8Array) => void
  readonly reject: (error: StreamBusError) => void
}

interface BegunAnswer {
  readonly code: number
  readonly bytes: Uint8Array
  filledBytes: number
}

export function answerHandler(asked: Asked): ReplyHandler {
  return { sender: asked.sender, onReply: (replies) => take(replies, asked, undefined) }
}

/** Takes a part of an answer, and asks for the next one if there is more. */
function take({ view, bytes, bodyPosition: at }: RingConsumer, asked: Asked, begun: BegunAnswer | undefined): void {
  const from = at + CoordinateReply.bytesAt
  const part = bytes.subarray(from, from + view.getUint32(at + CoordinateReply.lengthAt, true))
  const answer = begun ?? {
    code: view.getInt32(at + errorCodeAt, true),
    bytes: new Uint8Array(view.getUint32(at + CoordinateReply.totalLengthAt, true)),
    filledBytes: 0,
  }
  answer.bytes.set(part, answer.filledBytes)
  answer.filledBytes += part.length
  const answerId = view.getUint32(at + CoordinateReply.answerIdAt, true)
  if (answerId !== 0) takeRest(asked, answer, answerId)
  else if (answer.code === 0) asked.resolve(answer.bytes)
  else asked.reject(errorFromBytes(answer.code, answer.bytes))
}

function takeRest(asked: Asked, answer: BegunAnswer, answerId: number): void {
  const { answerIdAt, fromAt, maxBytesAt, sizeBytes } = TakeAnswerRequest
  const fill = (view: DataView, at: number): void => {
    view.setUint32(at + answerIdAt, answerId, true)
    view.setUint32(at + fromAt, answer.filledBytes, true)
    view.setUint32(at + maxBytesAt, answerPartBytes, true)
  }
  const replyBytes = CoordinateReply.bytesAt + Math.min(answerPartBytes, answer.bytes.length - answer.filledBytes)
  const onReply = (replies: RingConsumer): void => take(replies, asked, answer)
  // A lane of its own lets it pass the sender's later requests, whose answers would pile up in the shard meanwhile.
  const handler = { sender: { account: asked.sender.account }, onReply }
  asked.proxy.request(RequestType.takeAnswer, asked.partitionId, sizeBytes, replyBytes, handler, true, fill)
}
