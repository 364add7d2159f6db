/**
 * What front ends ask coordinators about transactions. Brokers forward these messages to each other, so one that
 * changes needs a new number.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import {
  bool,
  choice,
  i32,
  i64,
  list,
  nullable,
  type Shape,
  struct,
  text,
  uuid,
  type ValueOf,
} from '../common/shapes.js'
import { grant } from '../common/grant.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'

const producer = { producerId: i64, epoch: i32 }
/** Null means that the caller must ask again with a spare producer id, because the coordinator can't allocate one. */
const nextProducer = nullable(struct(producer))
const nothing = struct({})

export const transactionStates = ['idle', 'open', 'committing', 'aborting', 'committed', 'aborted'] as const
export type TransactionState = (typeof transactionStates)[number]

const description = struct({
  id: text,
  ...producer,
  principal: text,
  state: choice(transactionStates),
  timeoutMs: i32,
  /** When the last transaction started, by the wall clock, or -1 if there was none. */
  startedMs: i64,
  /** While it is open, all of its partitions. While it ends, those that still lack their marker. */
  partitionIds: list(i32),
})
export type TransactionDescription = ValueOf<typeof description>

const pendingMarkers = struct({ id: text, ...producer, serial: i32, isCommit: bool, partitionIds: list(i32) })
/** Markers that have to be written. */
export type PendingMarkers = ValueOf<typeof pendingMarkers>

/**
 * As the producer id of `init`: a new producer, unless another has started since the id had `epoch`, which is -1 for an
 * unknown id. Coordinators before 0.21 read it as -1.
 */
export const newUnlessOvertaken = -2

const messages = {
  /** With producer id -1 it fences all earlier producers. Otherwise that producer asks for a new epoch. */
  init: {
    api: 0x1_0200,
    request: struct({ id: text, ...producer, timeoutMs: i32, spareProducerId: i64 }),
    response: nextProducer,
  },
  /** Adds partitions, or only confirms that they were added. The producer id alone finds the transaction. */
  join: {
    api: 0x1_0201,
    request: struct({ ...producer, partitionIds: list(i32), mayAdd: bool }),
    response: struct({ serial: i32 }),
  },
  /** `raisesEpoch`: the producer uses each epoch for one transaction, as KIP-890 asks. */
  end: {
    api: 0x1_0202,
    request: struct({ id: text, ...producer, isCommit: bool, raisesEpoch: bool, spareProducerId: i64 }),
    response: nextProducer,
  },
  /** For operators. It aborts only the open transaction of this epoch. */
  abort: { api: 0x1_0203, request: struct({ id: text, ...producer }), response: nothing },
  /** An empty id and producer id -1 match all. `visible` has the ids that the caller may see. */
  describe: {
    api: 0x1_0204,
    request: struct({ id: text, producerId: i64, visible: grant, onlyUnfinished: bool }),
    response: struct({ transactions: list(description), isComplete: bool }),
  },
  /** Waits until there are pending markers. */
  takePendingMarkers: { api: 0x1_0205, request: nothing, response: list(pendingMarkers) },
  /** Reports back the pending markers, listing only the partitions whose marker has been written. */
  marked: { api: 0x1_0206, request: pendingMarkers, response: nothing },
  /** `describe` in pages, and without partitions. `after` is the last page's `next`, or 0; `next` is 0 at the end. */
  list: {
    api: 0x1_0207,
    request: struct({ after: i64, producerId: i64, visible: grant, onlyUnfinished: bool }),
    response: struct({ transactions: list(description), next: i64 }),
  },
  /**
   * For a cut of the archive: holds back the markers of transactions that have none yet, and answers when the others
   * have all of theirs. With `endsAll` it first aborts the open transactions, and holds back nothing that is decided.
   */
  hold: { api: 0x1_0208, request: struct({ id: i64, forMs: i32, endsAll: bool }), response: bool },
  /** Like `hold`, but it doesn't wait for the markers of these partitions. It needs feature level 10. */
  holdExcept: { api: 0x1_020a, request: struct({ id: i64, forMs: i32, partitionIds: list(i32) }), response: bool },
  /** Answers whether that hold has lasted until now. */
  release: { api: 0x1_0209, request: struct({ id: i64 }), response: bool },

  // The remaining messages go to group coordinators.
  commitOffsets: {
    api: 0x1_0210,
    request: struct({
      producerId: i64,
      serial: i32,
      isKafka: bool,
      instanceId: text,
      commit: { read: codecs.readCommitOffsetsRequest, write: codecs.writeCommitOffsetsRequest },
    }),
    response: { read: codecs.readCommitOffsetsResponse, write: codecs.writeCommitOffsetsResponse },
  },
  endOffsets: { api: 0x1_0211, request: struct({ producerId: i64, serial: i32, isCommit: bool }), response: nothing },
  /** For a restore: sets offsets, even if the group has members or the cluster is a standby. */
  restoreOffsets: {
    api: 0x1_0213,
    request: { read: codecs.readCommitOffsetsRequest, write: codecs.writeCommitOffsetsRequest },
    response: { read: codecs.readCommitOffsetsResponse, write: codecs.writeCommitOffsetsResponse },
  },
  /** For a promotion: deletes offsets, and the group if it has none left, even if it has members. */
  dropOffsets: {
    api: 0x1_0214,
    request: { read: codecs.readDeleteOffsetsRequest, write: codecs.writeDeleteOffsetsRequest },
    response: nothing,
  },
  /** The committed offsets, and the partitions for which an open transaction has a newer one. */
  fetchStableOffsets: {
    api: 0x1_0212,
    request: { read: codecs.readFetchOffsetsRequest, write: codecs.writeFetchOffsetsRequest },
    response: struct({
      stored: { read: codecs.readFetchOffsetsResponse, write: codecs.writeFetchOffsetsResponse },
      unstable: list(struct({ topicId: uuid, partition: i32 })),
    }),
  },
} as const

export type MessageName = keyof typeof messages
export type Asked<Name extends MessageName> = ValueOf<(typeof messages)[Name]['request']>
export type Answered<Name extends MessageName> = ValueOf<(typeof messages)[Name]['response']>

/** The table, typed for code that handles any message. */
export const transactionMessages: {
  readonly [Name in MessageName]: {
    readonly api: number
    readonly request: Shape<Asked<Name>>
    readonly response: Shape<Answered<Name>>
  }
} = messages
