/**
 * Frames in the rings between a front-end thread and a shard, and between a front-end thread and the read thread.
 * Runs on: front-end threads, shards, the read thread. Touches: constants only.
 * Little-endian. Offsets, positions and times are float64: exact up to 2^53, and published with the frame.
 *
 * Every request begins                         Every reply begins
 *  0            4              8                0            4              8
 *  +------------+--------------+- - -           +------------+--------------+- - -
 *  | request id | partition id |                | request id | error code   |
 *  +------------+--------------+- - -           +------------+--------------+- - -
 */
import { maxFetchAborted } from '#core/storage/transactions/committed-reads.js'

export const RequestType = {
  produce: 1,
  produceIf: 20,
  fetch: 2,
  cancelFetch: 3,
  survey: 135,
  awaitChanges: 136,
  listOffsets: 5,
  deleteRecords: 6,
  describe: 7,
  coldRead: 8,
  coordinate: 9,
  stream: 95,
  takeAnswer: 10,
  awaitEvents: 11,
  unread: 12,
  marker: 13,
  producers: 14,
  archive: 16,
  /** What the shard makes of a read that it has served ahead of its turn. */
  served: 15,
} as const

/** These requests keep their order among themselves, but may overtake all others. */
export function isRead(type: number): boolean {
  const { fetch, cancelFetch, survey, awaitChanges } = RequestType
  return type === fetch || type === cancelFetch || type === survey || type === awaitChanges
}

export const ReplyType = {
  produce: 1,
  fetch: 2,
  ends: 135,
  offsets: 3,
  describe: 4,
  coldRead: 5,
  fetchCold: 6,
  coordinate: 7,
  events: 8,
  unread: 9,
  producers: 10,
} as const

export const requestIdAt = 0
export const partitionIdAt = 4
export const errorCodeAt = 4

/**
 * Produce: acks i32 @8, the batch's length u32 @12, when it entered the ring f64 @16 (ms of the shared clock; 0: its
 * stages are not timed), the record batch @24.
 */
export const ProduceRequest = { acksAt: 8, lengthAt: 12, enteredMsAt: 16, batchAt: 24 } as const
/** Like acks -1, but a producer that the partition doesn't know may have any sequence. No client can send it. */
export const anySequenceAcks = -2
/**
 * produceIf: appends a checked batch of one record, unless its key may have a record at or after `sinceOffset` (f64; -1
 * for no condition). In that case the reply is KEY_CHANGED with the log's end, and other producers may wait for
 * `holdMs` (u32).
 */
export const ProduceIfRequest = { holdMsAt: 8, lengthAt: 12, sinceOffsetAt: 16, batchAt: 24 } as const
/**
 * Produce reply: base offset, log start offset and, for a timed request, when its commit ended. A refusal has an error
 * code from log/batch-refusal.ts, and its base offset is a number that belongs to the error, or -1. The append time is
 * -1 unless the topic has LogAppendTime. For a duplicate, the time of the commit is -1. A refusal may
 * go on with the bad records: see refusal-bitmap.ts.
 */
export const ProduceReply = {
  baseOffsetAt: 8,
  logStartOffsetAt: 16,
  committedMsAt: 24,
  appendMsAt: 32,
  sizeBytes: 40,
} as const

/**
 * Fetch: maxBytes u32 @8, minBytes u32 @12, offset f64 @16, maxWaitMs u32 @24, FetchFlags u32 @28.
 */
export const FetchRequest = {
  maxBytesAt: 8,
  minBytesAt: 12,
  offsetAt: 16,
  maxWaitMsAt: 24,
  flagsAt: 28,
  sizeBytes: 32,
} as const

/**
 * Fetch reply from the journal's memory: ranges of whole batches there. Copy, then check that the floor has not
 * passed them (JournalReader); if it has, fetch again. No ranges: the wait ended, or an error.
 *
 *  0            4            8                16          24            32        36      40       48
 *  +------------+------------+----------------+-----------+-------------+---------+-------+--------+--------------+- -
 *  | request id | error code | high watermark | log start | unused      | aborted | count | bytes  | position f64 |
 *  +------------+------------+----------------+-----------+-------------+---------+-------+--------+--------------+- -
 *                                                                                           of all   length, ring: u32
 *
 * Aborted: how many aborted transactions may have records in the answer. They follow the ranges, each as three f64:
 * producer id, first offset, and the offset of the marker.
 */
export const FetchReply = {
  highWatermarkAt: 8,
  logStartOffsetAt: 16,
  abortedCountAt: 32,
  rangeCountAt: 36,
  totalBytesAt: 40,
  rangesAt: 48,
  rangeBytes: 16,
  rangeLengthAt: 8,
  rangeRingAt: 12,
} as const
/** Which memory a range is in: the index of the JournalReader. */
export const FetchRing = { journal: 0, volatile: 1 } as const
/** The most ranges in one reply. Each batch is a range, and neighbours in the journal are not merged. */
export const maxFetchRanges = 512
export const abortedBytes = 24
export const maxFetchRangesBesideAborted = maxFetchRanges - (maxFetchAborted * abortedBytes) / FetchReply.rangeBytes
/** What a front end reserves of the reply ring for one fetch: ranges, or a path of up to 4 KiB. */
export const fetchReplyReserveBytes = FetchReply.rangesAt + maxFetchRanges * FetchReply.rangeBytes

/**
 * Fetch reply that points into a segment (ReplyType.fetchCold): send a coldRead with the fetch's offset and maxBytes
 * to the read thread. It begins as the other one. The file is settled up to limit f64 @40; path length u32 @48, the
 * RewriteCounter u32 @52, path UTF-8 @64, then the aborted transactions. Nothing from the end offset f64 @24 on may be
 * read. Finding the batch is the read thread's work.
 */
export const FetchColdReply = {
  highWatermarkAt: 8,
  logStartOffsetAt: 16,
  endOffsetAt: 24,
  abortedCountAt: 32,
  limitAt: 40,
  pathLengthAt: 48,
  rewritesAt: 52,
  /** f64: the offset at the limit, or 0 if it isn't known. */
  limitOffsetAt: 56,
  pathAt: 64,
} as const

/**
 * To the read thread: maxBytes u32 @8, path length u32 @12, limit f64 @16, offset f64 @24, high watermark f64 @32, u32
 * @40 (1: the shard names this file for the second time), the RewriteCounter u32 @44, path UTF-8 @60. It answers with
 * whole batches from the one that holds the offset on, below the high watermark: at least one, whatever maxBytes says,
 * as long as that is no more than a batch may have.
 */
export const ColdReadRequest = {
  maxBytesAt: 8,
  pathLengthAt: 12,
  limitAt: 16,
  offsetAt: 24,
  highWatermarkAt: 32,
  isRepeatedAt: 40,
  rewritesAt: 44,
  /** i32: the index of a shared block that may take the batches, or -1. */
  blockAt: 48,
  /** See FetchColdReply. */
  limitOffsetAt: 52,
  pathAt: 60,
} as const
/** From the read thread: request id, error code, then length u32 @8, and the bytes @16 unless the block has them. */
export const ColdReadReply = { lengthAt: 8, isInBlockAt: 12, bytesAt: 16 } as const
/**
 * Sent instead of an error code if the segment was deleted after the shard had named it. Fetch again. The shard moves
 * the log start before it touches a file, so it reports where the records are now, or that they are gone.
 */
export const segmentGone = 0x7fff_0001
/** Like `segmentGone`, but compaction has replaced files of the partition. The shard may name the same path again. */
export const segmentRewritten = 0x7fff_0002

/** archive: an ArchiveStep u32 @8, and its offset f64 @16. A cut is answered like `unread`, with its own numbers. */
export const ArchiveRequest = { stepAt: 8, offsetAt: 16, sizeBytes: 24 } as const

/**
 * survey asks where many partitions end, and is laid out like UnreadRequest, with FetchFlags u32 @12 in each entry.
 * Each partition is also named once in a reply to awaitChanges, when it next changes.
 * Both replies have a count u32 @8, and from @16 on that many PartitionEnds.
 */
export const EndsReply = {
  countAt: 8,
  endsAt: 16,
  endBytes: 40,
  codeAt: 4,
  highWatermarkAt: 8,
  logStartOffsetAt: 16,
  availableBytesAt: 24,
  lastStableOffsetAt: 32,
} as const
/** The most partitions in one survey frame. Its reply is no larger than that of a fetch. */
export const maxSurveyed = 200

export interface PartitionEnd {
  readonly partitionId: number
  /** An error unless this broker leads the partition. */
  readonly code: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  /** The bytes from the surveyed offset on, or infinity if some of them are in segments. */
  readonly availableBytes: number
}

/**
 * listOffsets: timestampMs f64 @8 (-1 latest, -2 earliest, -3 max timestamp, or latestStable). The offset f64 @16
 * at which the search begins may follow.
 */
export const ListOffsetsRequest = { timestampAt: 8, sizeBytes: 16, fromOffsetAt: 16, longBytes: 24 } as const
/** deleteRecords: beforeOffset f64 @8 (-1: high watermark). */
export const DeleteRecordsRequest = { beforeOffsetAt: 8, sizeBytes: 16 } as const
/**
 * marker: ends a producer's transaction. Producer id f64 @8, epoch i32 @16, serial i32 @20, 1 for a commit u32 @24. If
 * the first offset f64 @32 is not -1, it is an operator's abort of the transaction that begins there, whatever its
 * epoch and serial.
 */
export const MarkerRequest = {
  producerIdAt: 8,
  epochAt: 16,
  serialAt: 20,
  isCommitAt: 24,
  firstOffsetAt: 32,
  sizeBytes: 40,
} as const
/**
 * producers: has no fields. Reply: a count u32 @8, and from @16 on that many producers, those in a transaction first.
 * Each has the six f64 of `producerFields`.
 */
export const ProducersReply = { countAt: 8, producersAt: 16, producerBytes: 48, maxProducers: 160 } as const
export const producersReplyBytes =
  ProducersReply.producersAt + ProducersReply.maxProducers * ProducersReply.producerBytes
export const producerFields = [
  'producerId',
  'epoch',
  'lastSequence',
  'lastTimestamp',
  'endedSerial',
  'transactionFirstOffset',
] as const
/** Reply to listOffsets (offset, timestamp, u32 1: rough), deleteRecords (log start offset, -1) and marker. */
export const OffsetsReply = { offsetAt: 8, timestampAt: 16, isRoughAt: 24, sizeBytes: 32 } as const
/** Reply to describe. */
export const DescribeReply = {
  logStartOffsetAt: 8,
  highWatermarkAt: 16,
  sizeBytesAt: 24,
  segmentCountAt: 32,
  lastStableOffsetAt: 40,
  removedOffsetAt: 48,
  compactedOffsetAt: 56,
  sizeBytes: 64,
} as const

/**
 * coordinate: a message for the coordinator that has its state in the partition. The message's number u32 @8, the
 * connection that gets events u32 @12, then the lengths of four parts, which follow: the principal's name u32 @16, the
 * client's address u32 @20, the prefixes of topics that the principal may read, one a line, u32 @24, and the message's
 * body u32 @28.
 */
export const CoordinateRequest = {
  apiAt: 8,
  connectionAt: 12,
  principalLengthAt: 16,
  addressLengthAt: 20,
  readableLengthAt: 24,
  bodyLengthAt: 28,
  partsAt: 32,
} as const
/**
 * Reply to coordinate and takeAnswer: the answer's length u32 @8, the id of what is left u32 @12 (0: this is all), how
 * much is here u32 @16, and that @20. The answer is the body of the response, or the error's message.
 */
export const CoordinateReply = { totalLengthAt: 8, answerIdAt: 12, lengthAt: 16, bytesAt: 20 } as const
/** stream: the length u32 @8 of a request of streams/stream-messages.ts, and that @12. Reply: as for coordinate. */
export const StreamFrame = { lengthAt: 8, requestAt: 12 } as const
/** Longer answers wait on the shard until the front end has reserved space for them. */
export const shortAnswerBytes = 1024
/** takeAnswer: the answer's id u32 @8, the first byte to return u32 @12, the most bytes to return u32 @16. */
export const TakeAnswerRequest = { answerIdAt: 8, fromAt: 12, maxBytesAt: 16, sizeBytes: 24 } as const

/**
 * A shard can only reply, so awaitEvents waits on the shard until there are events for group members. Reply: their
 * number u32 @8, then from @16 on for each: connection u32, the lengths of group and member id u16, and both strings.
 */
export const EventsReply = { countAt: 8, eventsAt: 16, eventHeadBytes: 8, sizeBytes: 8192 } as const

/**
 * unread: how many offsets u32 @8, then from @16 on for each: the offset f64, the partition id u32 @8. From feature
 * level 10 on, an f64 for each may follow: the offset at which its count ends. Such a request gets no times.
 */
export const UnreadRequest = {
  countAt: 8,
  offsetsAt: 16,
  offsetBytes: 16,
  partitionIdAt: 8,
  flagsAt: 12,
  endBytes: 8,
} as const
/**
 * Reply: for each offset three f64 from @8 on: the partition's log start, its high watermark, and when the
 * first record at or after the offset was produced. All are -1 for a partition that isn't here. The last is -1 if there
 * is no such record or it has no time.
 *
 * Unless the broker is of 0.26 or earlier, three more f64 for each follow: the number of records from the offset on,
 * its Exactness, and -1 or the offset of a record that has a better time, but that a shard can't read.
 */
export const UnreadReply = { statesAt: 8, stateBytes: 24, countBytes: 24 } as const
/** `unfinished` is a bound too, but the shard may get further with the next request. */
export const Exactness = { bound: 0, exact: 1, unfinished: 2 } as const
/** The most offsets in one request. An offset in a segment costs the shard a few small reads. */
export const maxUnreadOffsets = 8
