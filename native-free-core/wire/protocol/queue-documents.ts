/**
 * The JSON documents that describe work queues and their jobs.
 * Runs on: every thread, and browsers. Touches: types only.
 */

/** The unfinished jobs of a queue or of one of its partitions. */
export interface JobCounts {
  /** Jobs that wait for a worker, or for an earlier job of their key. */
  readonly waiting: number
  /** Jobs that wait for their due time. */
  readonly delayed: number
  /** Jobs that a worker has. */
  readonly running: number
  /** Jobs that have failed, and wait for their next attempt. */
  readonly retrying: number
  /** Jobs whose dead letters are not stored yet. */
  readonly dying: number
}

/** The job that has waited longest for a worker. */
export interface OldestJob {
  /** The job's topic. */
  readonly topic: string
  /** PARTITION:OFFSET. */
  readonly id: string
  /** The time since it was added, became due, or ended its backoff. */
  readonly waitedMs: number
}

/** What became of the jobs that a queue has finished, since it was created. */
export interface JobTotals {
  /** Jobs that a worker accepted. */
  readonly done: number
  /** Dead letters that were stored, including those that were sent back. */
  readonly dead: number
  /** Jobs that failed for good while the queue had no dead-letter topic. */
  readonly dropped: number
  /** Jobs that retention, compaction or a user deleted from the topic before they were finished. */
  readonly expired: number
}

/** A queue, as lists show it. It covers only the topics that you may see. */
export interface QueueSummary extends JobCounts, JobTotals {
  /** The queue's name, which is that of its share group. */
  readonly group: string
  /** The topics that it takes jobs from. */
  readonly topics: readonly string[]
  /** Empty if it has none, or if you may not see it. */
  readonly deadLetterTopic: string
  /**
   * Its dead letters that have not been sent back. Absent if you may not see their topic, and while the broker can't
   * read it to its end.
   */
  readonly pendingLetters?: number
  /** Workers that asked for jobs in the last 15 seconds or still have some, and Kafka's members. */
  readonly workers: number
  /** Null if no job waits. */
  readonly oldest: OldestJob | null
  /** The queue has not read all of a topic with delays, so `waiting` and `delayed` are right only in their sum. */
  readonly isEstimate: boolean
  /** Otherwise `waiting` is an upper bound. */
  readonly isExact: boolean
  /** Its first unfinished job is older than the topic's retention, so that job and all later records stay. */
  readonly holdsRetention: boolean
  /** Why its dead letters can't be stored or its topic can't be read. Empty if all is well. */
  readonly problem: string
}

/** A queue's state in one partition. */
export interface QueuePartition extends JobCounts {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** The lowest offset that is unfinished and not delayed, or -1 while the queue looks for its start. */
  readonly startOffset: number
  /** Where the partition ends. */
  readonly endOffset: number
}

/** An unfinished job. */
export interface OpenJob {
  /** The job's topic. */
  readonly topic: string
  /** PARTITION:OFFSET. */
  readonly id: string
  /** Which of the counts includes it. */
  readonly state: keyof JobCounts
  /** How often a worker has had it. */
  readonly attempts: number
}

/** A member of a share group, which is a worker that uses Kafka's protocol. */
export interface QueueMember {
  /** The member's id. */
  readonly memberId: string
  /** The member's epoch. */
  readonly epoch: number
  /** The program's client.id. */
  readonly clientId: string
  /** Where it connects from. */
  readonly address: string
  /** Its client.rack, or empty. */
  readonly rackId: string
  /** The topics that it subscribes to. */
  readonly topics: readonly string[]
}

/** A queue in full. */
export interface QueueDescription extends QueueSummary {
  /** Rises when Kafka's members or their partitions change. */
  readonly epoch: number
  /** All settings in force. Empty if you may not see them. */
  readonly settings: Readonly<Record<string, string>>
  /** Ordered by topic and number. */
  readonly partitions: readonly QueuePartition[]
  /** Kafka's members. */
  readonly members: readonly QueueMember[]
  /** Up to 50 of the jobs that the queue has read and not finished, the oldest of each partition first. */
  readonly jobs: readonly OpenJob[]
  /** What puts its jobs at risk or holds them up, in sentences. */
  readonly warnings: readonly string[]
}

/**
 * Why a job isn't finished yet, or that it is:
 * - `delayed`: it isn't due yet
 * - `backoff`: it has failed, and waits for its next attempt
 * - `behindKey`: it waits for an earlier job with its key
 * - `running`: a worker has it
 * - `queued`: other jobs are ahead of it; add workers or raise `concurrency`
 * - `suspect`: it may have crashed a worker, and waits to run on its own
 * - `noWorker`: the queue has no worker
 * - `locksTaken`: its partition is running `share.partition.max.record.locks` jobs already
 * - `windowFull`: its partition has too many jobs in memory, so the queue hasn't read it yet
 * - `openTransaction`: it is in or behind an open transaction
 * - `deadLetter`: it waits for dead letters to be stored; `describe` names the problem
 * - `finished`: it has succeeded or become a dead letter; the broker doesn't remember which
 * - `deleted`: it is no longer in the topic
 */
export type WaitReason =
  | 'delayed'
  | 'backoff'
  | 'behindKey'
  | 'running'
  | 'queued'
  | 'suspect'
  | 'noWorker'
  | 'locksTaken'
  | 'windowFull'
  | 'openTransaction'
  | 'deadLetter'
  | 'finished'
  | 'deleted'

/** The answer to "why does this job wait?". */
export interface JobExplanation {
  /** PARTITION:OFFSET. */
  readonly id: string
  /** The answer for programs. */
  readonly reason: WaitReason
  /** The answer for people, such as "due in 3 days". */
  readonly text: string
  /** How often a worker has had it. 0 once it is finished. */
  readonly attempts: number
  /** With `delayed` and `backoff`: when it may run, in milliseconds since 1970. With `running`: when it began. */
  readonly atMs?: number
  /** Why its last attempt failed. */
  readonly error?: string
  /** With `behindKey`: the id of the job that holds its key. */
  readonly behind?: string
  /** With `running`: the worker's id. */
  readonly worker?: string
  /** With `queued`: about how many jobs of its partition go first. */
  readonly ahead?: number
}

/** The result of opening a queue. */
export interface OpenedQueue {
  /** All settings in force. */
  readonly settings: Readonly<Record<string, string>>
  /** The settings that differ from what you asked for, because you may not change them. */
  readonly refused: readonly string[]
  /** The topic's delay.max.ms. 0 if it takes no delayed jobs. */
  readonly maxDelayMs: number
}
