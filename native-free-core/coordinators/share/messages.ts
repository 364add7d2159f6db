/**
 * What front ends ask the coordinators of queues. Brokers forward these messages to each other, so one that changes
 * needs a new number. The front end has checked the client's rights and the limits of its request.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { grant } from '../common/grant.js'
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
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { QueueEntries } from '#core/base/config/queue-config.js'
import type { JobExplanation, QueueDescription, QueueSummary } from '#core/wire/protocol/queue-documents.js'

export function json<Value>(): Shape<Value> {
  return {
    read(from) {
      const bytes = from.blob()
      return JSON.parse(decodeUtf8(bytes, 0, bytes.length)) as Value
    },
    write: (to, value) => to.blob(encodeUtf8(JSON.stringify(value))),
  }
}

const nothing = struct({})
/** Offsets that `waiting` includes, though some may have no job. `isExact` holds once the front end counts them. */
export interface UnreadJobs {
  readonly unread?: readonly { readonly partitionId: number; readonly fromOffset: number; readonly toOffset: number }[]
}

const entries = json<QueueEntries>()
const place = { topicId: uuid, partition: i32 }
/** Null stands for all of the topic's partitions. */
const selection = struct({ topicId: uuid, partitions: nullable(list(i32)) })
export type Selection = ValueOf<typeof selection>

/** `release` counts the attempt and `giveBack` doesn't. `gone`: the log no longer has the records. */
export const outcomes = ['accept', 'release', 'reject', 'renew', 'giveBack', 'gone'] as const
export type Outcome = (typeof outcomes)[number]

/** `lock` is -1 for any lock of the worker. `delayMs` replaces the backoff of a release, unless it is -1. */
const settled = struct({ offset: i64, count: i32, lock: i64, outcome: choice(outcomes), delayMs: i32, reason: text })
export type Settled = ValueOf<typeof settled>
/** Its ranges ascend, and apply all or none. */
const settlement = struct({ ...place, ranges: list(settled) })
export type Settlement = ValueOf<typeof settlement>

const lockedRange = struct({ offset: i64, count: i32, attempt: i32, lock: i64 })
export type LockedRange = ValueOf<typeof lockedRange>

/** A position in the due index, which is sorted by these two fields. */
const duePosition = struct({ dueMs: i64, offset: i64 })
export type DuePosition = ValueOf<typeof duePosition>

/** What the feeder is to look for: the partition's start, the records after the log cursor, or delayed ones now due. */
const scanOrder = struct({
  ticket: i64,
  kind: choice(['start', 'log', 'due']),
  /** The principal whose turn the scan takes. */
  payer: text,
  ...place,
  /** A value of share.auto.offset.reset. */
  start: text,
  offset: i64,
  floorOffset: i64,
  /** Where the log ended at the last scan. */
  endOffset: i64,
  due: duePosition,
  /** The most records to report. With 0, only the log's bounds are wanted. */
  maxRecords: i32,
  isCommitted: bool,
  isOrdered: bool,
  hasDelays: bool,
  /** The window has no jobs that a new log start could expire, so only records are news. */
  isEmpty: bool,
})
export type ScanOrder = ValueOf<typeof scanOrder>

/** `timeMs` is the first record's timestamp. A range with a key hash or a delay has one record. */
const foundRange = struct({ offset: i64, count: i32, timeMs: i64, keyHash: i64, isDelayed: bool, isBatch: bool })
export type FoundRange = ValueOf<typeof foundRange>

const scanResult = struct({
  ranges: list(foundRange),
  /** The new log cursor. A scan of the due index repeats the order's. */
  offset: i64,
  /** These two are -1 if the scan didn't learn them. */
  logStartOffset: i64,
  endOffset: i64,
  /** For a scan of the log: how many delayed records it passed. */
  skippedCount: i32,
  /** For a scan of the log: the earliest of those. For a scan of the due index: the new time cursor. */
  due: duePosition,
  /** For a scan of the due index: when its next entry is due, or -1 if there is none. */
  nextDueMs: i64,
  /** Why the scan failed, or empty. */
  problem: text,
})
export type ScanResult = ValueOf<typeof scanResult>

/** A partition of a dead-letter topic, and the last offset there that a mark covers. */
const markPlace = { topic: text, partition: i32, coveredOffset: i64 }
/** With `mark`, the job is on its way back, and its letters get a mark instead. */
const letter = struct({
  ...place,
  offset: i64,
  attempts: i32,
  reason: text,
  mark: nullable(struct({ ...markPlace, timestampMs: i64 })),
})
export type Letter = ValueOf<typeof letter>
const letterOrder = struct({ ticket: i64, group: text, topic: text, copiesRecord: bool, letters: list(letter) })
export type LetterOrder = ValueOf<typeof letterOrder>

/** The most ranges in one scan or take, so that a step's records fit into the smallest batch. */
export const maxRangesPerStep = 1000
/** A waiting request is answered after this time, well before a broker that forwarded it gives up. */
export const parkMs = 10_000

const messages = {
  /**
   * Creates a queue with `defaults` if there is none, and adds the topic. `wanted` applies with `mayAlter`, or for the
   * queue's first worker. `letterSources` has the topics that the caller may read.
   */
  open: {
    api: 0x1_0300,
    request: struct({
      group: text,
      topicId: uuid,
      defaults: entries,
      wanted: entries,
      isWorker: bool,
      mayAlter: bool,
      letterSources: grant,
    }),
    response: struct({ entries, refused: list(text) }),
  },
  /** Changes settings, also of a queue that doesn't exist yet. An empty value resets one. Returns all that are set. */
  configure: {
    api: 0x1_0301,
    request: struct({ group: text, changes: entries, letterSources: grant, validateOnly: bool }),
    response: struct({ entries }),
  },
  settings: { api: 0x1_0311, request: struct({ group: text }), response: struct({ entries, exists: bool }) },
  /** Settles, then takes. A `number` above 0 that repeats the worker's last one gets the same jobs. */
  take: {
    api: 0x1_0302,
    request: struct({
      group: text,
      worker: text,
      settlements: list(settlement),
      from: list(selection),
      maxRecords: i32,
      /** 0 stands for the queue's setting. */
      lockMs: i32,
      number: i32,
      /** Allows more than `maxRecords`, to end with a whole batch. */
      finishesBatch: bool,
      /** The front end to notify when the queue has work, or 0. */
      watcher: i64,
    }),
    response: struct({
      /** The indexes of the settlements that changed nothing, because the worker lacks one of their locks. */
      stale: list(i32),
      taken: list(struct({ ...place, ranges: list(lockedRange) })),
      lockMs: i32,
      hasMore: bool,
    }),
  },
  /** Extends the worker's locks, at most to `timeoutMs` after their take, unless that is 0. Returns their number. */
  renew: {
    api: 0x1_0303,
    request: struct({ group: text, worker: text, lockMs: i32, timeoutMs: i64 }),
    response: i32,
  },
  /** Ends the worker's locks in `from`, or all. `lost` counts towards running a job alone. */
  leave: {
    api: 0x1_0304,
    request: struct({
      group: text,
      worker: text,
      from: nullable(list(selection)),
      how: choice(['giveBack', 'release', 'lost']),
    }),
    response: nothing,
  },
  /** Waits until queues that the watcher has taken from have work. Null means that any of them may have some. */
  watch: { api: 0x1_0305, request: struct({ watcher: i64 }), response: nullable(list(text)) },
  /** ShareGroupHeartbeat. `topics` and `assignment` are null if they are unchanged. */
  heartbeat: {
    api: 0x1_0306,
    request: struct({
      group: text,
      memberId: text,
      memberEpoch: i32,
      clientId: text,
      address: text,
      rackId: nullable(text),
      topics: nullable(list(text)),
    }),
    response: struct({
      memberEpoch: i32,
      heartbeatMs: i32,
      assignment: nullable(list(struct({ topicId: uuid, partitions: list(i32) }))),
    }),
  },
  /** Waits for work for the feeder. A first request takes over from any other feeder. */
  orders: {
    api: 0x1_0307,
    request: struct({ feeder: i64, isFirst: bool }),
    response: struct({ scans: list(scanOrder), letters: list(letterOrder), cancelled: list(i64) }),
  },
  scanned: { api: 0x1_0308, request: struct({ feeder: i64, ticket: i64, result: scanResult }), response: nothing },
  /** `stored` has the indexes of the order's letters that are agreed. */
  lettersStored: {
    api: 0x1_0309,
    request: struct({ feeder: i64, ticket: i64, stored: list(i32), problem: text }),
    response: nothing,
  },
  describe: {
    api: 0x1_030a,
    request: struct({ group: text, visible: grant }),
    response: json<QueueDescription & UnreadJobs>(),
  },
  /** A page of this coordinator's queues, by name. */
  list: {
    api: 0x1_030b,
    request: struct({ prefix: text, after: text, limit: i32, groups: grant, visible: grant }),
    response: json<{ readonly queues: readonly (QueueSummary & UnreadJobs)[]; readonly hasMore: boolean }>(),
  },
  /** `dueMs` is -1 unless the record is delayed. `isPending`: an open transaction hides it from committed readers. */
  explain: {
    api: 0x1_030c,
    request: struct({ group: text, ...place, offset: i64, dueMs: i64, isPending: bool }),
    response: json<JobExplanation>(),
  },
  /** Forgets all jobs of the partitions, and begins again at the offsets. The queue must have no workers. */
  reset: {
    api: 0x1_030d,
    request: struct({ group: text, starts: list(struct({ ...place, offset: i64 })) }),
    response: nothing,
  },
  /** Forgets the topics. The queue must have no workers. Returns those that it had. */
  forget: { api: 0x1_030e, request: struct({ group: text, topicIds: list(uuid) }), response: list(uuid) },
  /** Opens finished jobs again, without attempts. Returns how many it has dealt with before the window was full. */
  reopen: { api: 0x1_030f, request: struct({ group: text, ...place, jobs: list(foundRange) }), response: i32 },
  /**
   * Sends the jobs of dead letters back; see redrives.ts. Without `outcomes` nothing has changed: read the marks up to
   * the end, and ask again with the new token, or after a pause if it is empty. The caller marks a job that is `open`.
   */
  sendBack: {
    api: 0x1_0312,
    request: struct({
      group: text,
      token: text,
      letters: struct(markPlace),
      topicId: uuid,
      jobs: list(struct({ partition: i32, job: foundRange })),
    }),
    response: struct({ token: text, outcomes: nullable(list(choice(['sent', 'open', 'full']))) }),
  },
  /** The names that have settings. */
  configured: { api: 0x1_0310, request: nothing, response: list(text) },
} as const

export type ShareMessageName = keyof typeof messages
export type Asked<Name extends ShareMessageName> = ValueOf<(typeof messages)[Name]['request']>
export type Answered<Name extends ShareMessageName> = ValueOf<(typeof messages)[Name]['response']>

/** The table, typed for code that handles any message. */
export const shareMessages: {
  readonly [Name in ShareMessageName]: {
    readonly api: number
    readonly request: Shape<Asked<Name>>
    readonly response: Shape<Answered<Name>>
  }
} = messages

export const isShareApi = (api: number): boolean => api >>> 8 === 0x103

export function isBefore(one: DuePosition, other: DuePosition): boolean {
  return one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.offset < other.offset)
}
