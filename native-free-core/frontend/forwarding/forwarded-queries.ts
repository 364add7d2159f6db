/**
 * The queries that one broker may send to another's shard, and which replica must answer each.
 * Runs on: main. Touches: a shard's ring.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import type { Router } from '../router.js'
import * as frames from '#core/threads/mailbox/shard-frames.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'
import { answerOf, malformed, type Message, type OnAnswer, viewOf } from './message.js'
import type { ReplicaRequirement } from './routes.js'
import { latestStable } from '#core/storage/transactions/committed-reads.js'
import { brokerSender } from '../shards/sender.js'

const { RequestType, ListOffsetsRequest, UnreadRequest, UnreadReply } = frames
/** The request id and the partition id, which the shard's proxy writes. */
const headBytes = 8
const latest = -1

export function requirementOf({ first: type, bytes }: Message): ReplicaRequirement {
  if (type === RequestType.deleteRecords || type === RequestType.marker) return 'leader'
  // A copy that is behind would report too small a lag.
  if (type === RequestType.unread) return 'leader'
  if (type !== RequestType.listOffsets) return 'newest'
  const timestamp = viewOf(bytes).getFloat64(ListOffsetsRequest.timestampAt, true)
  return timestamp === latest || timestamp === latestStable ? 'leader' : 'newest'
}

/** Shards trust their rings, so this throws for every frame that a front end would not have written. */
function replyBytesOf({ first: type, bytes }: Message): number {
  const view = viewOf(bytes)
  if (type === RequestType.describe && bytes.length === headBytes) return frames.DescribeReply.sizeBytes
  if (type === RequestType.producers && bytes.length === headBytes) return frames.producersReplyBytes
  if (type === RequestType.marker && isMarkerRequest(view)) return frames.OffsetsReply.sizeBytes
  const isAboutOffsets = type === RequestType.listOffsets || type === RequestType.deleteRecords
  if (isAboutOffsets && bytes.length === headBytes + 8 && Number.isInteger(view.getFloat64(headBytes, true))) {
    return frames.OffsetsReply.sizeBytes
  }
  if (type === RequestType.listOffsets && isSearchFromOffset(view)) return frames.OffsetsReply.sizeBytes
  if (type === RequestType.unread && isUnreadRequest(view)) {
    const { statesAt, stateBytes, countBytes } = UnreadReply
    return statesAt + view.getUint32(UnreadRequest.countAt, true) * (stateBytes + countBytes)
  }
  throw malformed(`a question of type ${type} with ${bytes.length} bytes`)
}

function isUnreadRequest(view: DataView): boolean {
  const { countAt, offsetsAt, offsetBytes, endBytes } = UnreadRequest
  const count = view.byteLength < offsetsAt ? 0 : view.getUint32(countAt, true)
  const entryBytes = (view.byteLength - offsetsAt) / count
  return count > 0 && count <= frames.maxUnreadOffsets && [offsetBytes, offsetBytes + endBytes].includes(entryBytes)
}

function isSearchFromOffset(view: DataView): boolean {
  const { timestampAt, fromOffsetAt, longBytes } = ListOffsetsRequest
  const isInteger = (at: number): boolean => Number.isInteger(view.getFloat64(at, true))
  return view.byteLength === longBytes && isInteger(timestampAt) && isInteger(fromOffsetAt)
}

function isMarkerRequest(view: DataView): boolean {
  const { producerIdAt, epochAt, serialAt, sizeBytes } = frames.MarkerRequest
  if (view.byteLength !== sizeBytes) return false
  const [producerId, epoch] = [view.getFloat64(producerIdAt, true), view.getInt32(epochAt, true)]
  const isProducer = Number.isSafeInteger(producerId) && producerId >= 0 && epoch >= 0 && epoch <= 0x7fff
  return isProducer && view.getInt32(serialAt, true) >= 0
}

export function queryLocalShard(router: Router, query: Message, onAnswer: OnAnswer, sender = brokerSender): void {
  const { subject: partitionId, first: type, bytes: frame } = query
  const fill = (view: DataView, at: number): void =>
    new Uint8Array(view.buffer, view.byteOffset).set(frame.subarray(headBytes), at + headBytes)
  const onReply = ({ view, bytes, bodyPosition: at, bodyBytes }: RingConsumer): void =>
    onAnswer(answerOf(view.getInt32(at + frames.errorCodeAt, true), -1, -1, bytes.slice(at, at + bodyBytes)))
  const { proxy } = router.shardFor(partitionId)
  const id = proxy.request(type, partitionId, frame.length, replyBytesOf(query), { sender, onReply }, false, fill)
  if (id < 0) onAnswer(answerOf(errorTable.THROTTLING_QUOTA_EXCEEDED.code))
  router.flushShards()
}
