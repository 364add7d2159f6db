/**
 * The documents of ManageArchive, and the archive's part of ClusterStatus. Times are milliseconds since 1970.
 * Runs on: main, the archive worker, the command line, the console. Touches: types only.
 */

/** Only a primary takes writes and groups. A standby follows the other region, and a fenced cluster does neither. */
export type RegionRole = 'primary' | 'standby' | 'fenced'

export interface PointSummary {
  readonly number: number
  readonly timeMs: number
  /** A whole point has all partitions, and each transaction wholly or not at all. */
  readonly isWhole: boolean
}

export interface RecordCount {
  readonly records: number
  /** Otherwise `records` is an upper bound. */
  readonly isExact: boolean
}

/** The names go over the wire, so never change one. Treat one that you don't know as OTHER. */
export type ArchiveProblemCode =
  /** An object is missing, or differs from what was stored. */
  | 'ARCHIVE_DAMAGED'
  /** These two mean the same as the reasons of errors with their names. */
  | 'ARCHIVE_KEY_MISSING'
  | 'FOREIGN_ARCHIVE'
  | 'OTHER'

export interface ArchiveProblem {
  /** Programs decide by this. */
  readonly code: ArchiveProblemCode
  readonly severity: 'error' | 'warning'
  /** Whole sentences. */
  readonly what: string
  readonly remedy: string
}

export interface RestoreProgress {
  readonly point: PointSummary
  /** The names under which they are restored; at most 100. */
  readonly topics: readonly string[]
  readonly partitions: number
  readonly donePartitions: number
  readonly totalBytes: number
  readonly doneBytes: number
}

export interface PeerStatus {
  readonly role: RegionRole
  readonly term: number
  readonly seenMs: number
  /** It is a standby that is being promoted by force. */
  readonly isPromoting?: boolean | undefined
  /** It has no topics. */
  readonly isEmpty?: boolean | undefined
}

export interface RegionStatus {
  readonly role: RegionRole
  /** Rises whenever the other region becomes the primary, or this one. */
  readonly term: number
  /** Empty without `peerArchiveUrl`. */
  readonly peerUrl: string
  /** What the other region last wrote about itself. Absent while its archive is empty or out of reach. */
  readonly peer?: PeerStatus | undefined
  /**
   * Both regions are primaries. `unfenced`: this one is right, but the other still runs. `undecided`: an operator has
   * to choose.
   */
  readonly conflict?: 'unfenced' | 'undecided' | undefined
  /** A step that is under way. It continues after a restart. */
  readonly change?: 'switch' | 'promote' | 'rejoin' | undefined
  /** On a standby: it has everything that the primary had at this time. Absent until it has first caught up. */
  readonly followedMs?: number | undefined
}

/**
 * How far the archive has moved to the first key of `archiveKeyFile`. `mixed`: any object may need an older key.
 * `old points`: only earlier points do. `done`: nothing does.
 */
export interface KeyStatus {
  readonly count: number
  readonly state: 'mixed' | 'rekeying' | 'old points' | 'done'
  readonly leftBytes?: number
  /** The points before this time need an older key, and so do those with these names. */
  readonly beforeMs?: number | undefined
  readonly names?: readonly string[]
}

/** How far the brokers have read back the objects of the newest point. */
export interface VerificationStatus {
  /** Each chunk has been read since this time, or is waiting for its first pass since then. Absent without chunks. */
  readonly sinceMs?: number | undefined
  /** Roughly what the running passes have yet to read. */
  readonly leftBytes: number
  /** Those with damage that isn't repaired yet. */
  readonly damagedPartitions: number
}

/** `archive` in the document of ClusterStatus, on every broker. Absent if the broker has no `archiveUrl`. */
export interface ArchiveStatus {
  readonly url: string
  readonly isEncrypted: boolean
  readonly intervalMs: number
  readonly retentionMs: number
  /** The broker's time, from which ages count. */
  readonly nowMs: number
  readonly newest?: PointSummary | undefined
  /** The newest whole point has everything that the cluster had at this time. Absent if there is none yet. */
  readonly wholeMs?: number | undefined
  /** The time of the oldest point that is kept. */
  readonly oldestMs?: number | undefined
  /** The size of the records that the newest point names. */
  readonly storedBytes: number
  /** Roughly how much is waiting to be uploaded. */
  readonly backlogBytes: number
  readonly partitions: { readonly current: number; readonly behind: number; readonly diverged: number }
  /** How long the last cut held back the ends of transactions. */
  readonly holdMs: number
  /** Objects that the last sweep needed and didn't find. */
  readonly missingObjects: number
  /** Brokers of 0.26 and earlier don't send it. */
  readonly verification?: VerificationStatus | undefined
  /** What the last sweep could not delete, and why, as whole sentences. */
  readonly undeleted?: readonly string[] | undefined
  /** Absent unless the key is being changed. */
  readonly keys?: KeyStatus | undefined
  readonly problems: readonly ArchiveProblem[]
  readonly restore?: RestoreProgress | undefined
  readonly region: RegionStatus
}

/** The newest whole point at or before a time, a point by its number, or one that `backup keep` has named. */
export type PointChoice = { readonly timeMs: number } | { readonly number: number } | { readonly name: string }

export interface RestoreRequest {
  /** Absent: the whole cluster. */
  readonly topics?: readonly string[] | undefined
  /** Absent: the newest whole point, and for each deleted topic its own last point. */
  readonly at?: PointChoice | undefined
  /** Another name for the one topic. Groups get no offsets for it. */
  readonly as?: string | undefined
  /** Deletes topics that have the same names. */
  readonly replace?: boolean | undefined
  /** The URL of another archive, which is only read. */
  readonly from?: string | undefined
  /** Makes this new, empty cluster the owner of the archive at `archiveUrl`. */
  readonly takeOver?: boolean | undefined
  /** Takes over although the old cluster has just written to the archive, or the other region's can't be read. */
  readonly force?: boolean | undefined
  /**
   * Whether the users, ACLs, quotas and settings of the point replace the cluster's. `only` restores no topics.
   * Absent: a new cluster that restores everything gets those of the newest point.
   */
  readonly access?: boolean | 'only' | undefined
  /** Accepts a point that isn't whole. */
  readonly rough?: boolean | undefined
  /**
   * Topic settings that replace the stored ones. A name such as orders:retention.ms applies to that topic only. Naming
   * `retention.ms` accepts that old records expire.
   */
  readonly configs?: Readonly<Record<string, string>> | undefined
}

export interface PlannedTopic {
  readonly name: string
  readonly as: string
  readonly partitions: number
  readonly replicationFactor: number
  /** What has to be downloaded. The older part of a tiered topic stays in the archive. */
  readonly sizeBytes: number
  /** An existing topic is deleted for it. */
  readonly isReplacing: boolean
  /** How many offsets are skipped after the highest one that the name ever had, so that none is used twice. */
  readonly leap: number
  readonly point: PointSummary
  /** Which topic of that name it is, among those in kept points. The oldest has number 1. Absent for the audit. */
  readonly life?: { readonly number: number; readonly count: number; readonly deletedMs?: number | undefined }
  readonly count: RecordCount
  /** How it will differ from the topic that it replaces, or else from the point. Empty stands for the default. */
  readonly changes: readonly { readonly name: string; readonly from: string; readonly to: string }[]
  /** What the backup has of the topic that is replaced. Absent if some of its records are deleted for good. */
  readonly replaced?: RecordCount | undefined
  /** Other points that have more records of that name. */
  readonly fullerPoints: readonly number[]
}

export interface PlannedAccess {
  readonly point: PointSummary
  readonly tables: readonly {
    readonly table: string
    readonly added: number
    readonly changed: number
    readonly deleted: number
  }[]
}

export interface RestorePlan {
  /** The newest of the topics' points. */
  readonly point: PointSummary
  /** Set if a takeover restores no topics, because the cluster comes back as the other region's standby. */
  readonly role?: 'standby' | undefined
  readonly topics: readonly PlannedTopic[]
  /** Absent if users, ACLs, quotas and settings stay as they are. */
  readonly access?: PlannedAccess | undefined
  /** Whole sentences about what the operator may not expect. */
  readonly notes: readonly string[]
  /** How many of the first notes are about records that are lost or left out. */
  readonly warningCount: number
  /**
   * Above 0 if the old cluster wrote to the archive so recently that it may still run. A takeover without `force` is
   * refused until this much time has passed without another write.
   */
  readonly waitMs: number
}

export interface PointList {
  /** The newest ones, and then ever fewer back to the oldest. Newest first. */
  readonly points: readonly PointSummary[]
  /** How many are kept. */
  readonly count: number
  readonly named: readonly (PointSummary & { readonly name: string })[]
  /** Every deletion of the names that are free, oldest first. `topic undelete` brings back a name's last one. */
  readonly deleted: readonly ListedDeletion[]
  /** The deletions of names that are in use again. */
  readonly replaced: PointList['deleted']
  /** Topics that exist, but have backup.enable=false since that time. */
  readonly leftOut: PointList['deleted']
}

export interface ListedDeletion {
  readonly name: string
  readonly deletedMs: number
  readonly point: number
  /** Absent if 0.18 or earlier recorded the deletion. */
  readonly count?: RecordCount | undefined
  readonly sizeBytes?: number | undefined
}

export interface TopicCoverage {
  /** Why a deletion now would lose records for good, as a part of a sentence. Absent if it wouldn't. */
  readonly gap?: string | undefined
  /** The newest point that has the topic. */
  readonly last?: (RecordCount & { readonly point: number }) | undefined
}

export interface Verification {
  readonly id: number
  readonly point: PointSummary
  readonly isDone: boolean
  readonly totalBytes: number
  readonly doneBytes: number
  readonly records: number
  /** At most 100 sentences, each of which names a partition and an object. */
  readonly faults: readonly string[]
  /** The damaged topics of which the brokers have all records, and which they upload again. */
  readonly repairable?: readonly string[] | undefined
}

/** What it takes to restore a point elsewhere, and to compare that with the cluster. */
export interface PointContents {
  readonly point: PointSummary
  /** Absolute paths on the broker's machine. `keyFile` is empty without encryption. */
  readonly url: string
  readonly keyFile: string
  readonly topics: readonly {
    readonly name: string
    /** Whether the cluster still has this very topic. */
    readonly isLive: boolean
    readonly isCompacted: boolean
    /** By partition: the point has every committed record below this offset. */
    readonly stableEnds: readonly number[]
  }[]
}

export interface Erasure {
  readonly isDone: boolean
  /** How many objects were deleted. */
  readonly deleted: number
  /** Whole sentences about deleted records that the store still holds, and why. */
  readonly left: readonly string[]
}

export interface UnsentRange {
  readonly topic: string
  readonly partition: number
  readonly fromOffset: number
  readonly endOffset: number
}

export interface RejoinPlan {
  /** The name under which the point with these records is kept. */
  readonly pointName: string
  /** At most 1,000. */
  readonly unsent: readonly UnsentRange[]
  /** Topics that differ from the primary's. They are deleted here, and copied again. */
  readonly recreated: readonly string[]
}

/**
 * A request is `{ action, ...request }`. `restore`, `switch`, `promote` and `rejoin` answer once the step is stored,
 * and ArchiveStatus shows its progress. A refusal is ARCHIVE_REFUSED, whose message ends with the remedy.
 */
export interface ArchiveActions {
  /** Syncs all topics and writes a point. It isn't whole while there is a backlog: ask again. */
  now: { request: object; answer: PointSummary }
  list: { request: { readonly from?: string | undefined }; answer: PointList }
  /** Starts a verification, or with `id` reports on it. */
  verify: { request: { readonly at?: PointChoice | undefined; readonly id?: number | undefined }; answer: Verification }
  contents: { request: { readonly at?: PointChoice | undefined }; answer: PointContents }
  /** Keeps a point, by default a new one, until its name is forgotten. */
  keep: { request: { readonly name: string; readonly at?: PointChoice | undefined }; answer: PointSummary }
  /** Forgets a name, or gives up the unnamed points before a time. The newest whole point stays. */
  forget: {
    request: { readonly name?: string | undefined; readonly beforeMs?: number | undefined }
    /** `sweep` takes `point`. */
    answer: { readonly oldest: PointSummary; readonly point: number }
  }
  /** Deletes what no point needs since `point`, and reports on that. Ask again until it is done. */
  sweep: { request: { readonly point: number }; answer: Erasure }
  /** Begins to encrypt everything with the first key of `archiveKeyFile`. ArchiveStatus shows the progress. */
  rekey: { request: object; answer: object }
  /** Archives a diverged topic again, as it is now. */
  reset: { request: { readonly topic: string }; answer: object }
  /** Gives up an archive that is lost, and begins a new one in the empty store. Tiered records in it are gone. */
  planStartOver: { request: object; answer: { readonly tiered: readonly string[] } }
  /** `pointName`: the point in which a standby keeps its tiered records. */
  startOver: { request: object; answer: { readonly pointName?: string | undefined } }
  /** Writes a point, and says whether that has all of the topic. */
  coverage: { request: { readonly topic: string }; answer: TopicCoverage }
  planRestore: { request: RestoreRequest; answer: RestorePlan }
  restore: { request: RestoreRequest; answer: RestorePlan }
  /** Stops the restore, and deletes the topics that it has not finished. */
  cancelRestore: { request: object; answer: object }
  /** On an empty cluster. */
  follow: { request: object; answer: object }
  /** On the primary. It is done when this cluster is a standby and `peer` is the primary of the same term. */
  switch: { request: object; answer: object }
  /**
   * On the standby, or on a fenced cluster without a primary. It is done when the role is `primary`. `followedMs` is
   * where the loss begins.
   */
  promote: { request: object; answer: { readonly followedMs: number } }
  /** On a fenced cluster, or on one of two primaries. */
  planRejoin: { request: object; answer: RejoinPlan }
  rejoin: { request: object; answer: RejoinPlan }
}

export type ArchiveAction = keyof ArchiveActions
export type RequestOf<Action extends ArchiveAction> = ArchiveActions[Action]['request']
export type AnswerOf<Action extends ArchiveAction> = ArchiveActions[Action]['answer']
