/**
 * A run: unfinished jobs with consecutive offsets that share their state. A batch usually passes through a queue as one
 * run, so the coordinator's work hardly depends on the number of records.
 * Runs on: shard workers, the archive worker. Touches: itself.
 */

/** `behind` waits for an earlier job of its key. It is stored as `ready`. */
export type RunState = 'ready' | 'locked' | 'backoff' | 'dying' | 'done' | 'behind'

export class JobRun {
  // These fields are stored.
  offset: number
  count: number
  state: RunState = 'ready'
  /** The order in which jobs entered the window. Each further job of the run has the next number. */
  rank: number
  /** The first record's timestamp. */
  timeMs = 0
  /** By the wall clock: when its last lock began, or when the backoff ends. */
  atMs = 0
  attempts = 0
  /**
   * How many attempts in a row ended without a word from the worker. It is 1 after a release by one of Kafka's members,
   * because another job may have caused that too.
   */
  losses = 0
  /** -1 unless the queue is ordered and the record has a key. */
  keyHash = -1
  /** The run ends where its batch ends. */
  isBatch = false
  /** Its worker has no other job. */
  isAlone = false
  reason = ''
  /** These four apply while it is locked. */
  worker = ''
  lock = 0
  lockMs = 0
  takeNumber = 0

  // These fields are rebuilt after loading.
  /** These two are by the steady clock. */
  lockedMs = 0
  deadlineMs = 0
  /** How the lock ends when its deadline has passed. */
  ending: 'giveBack' | 'release' | 'lost' = 'lost'
  /** The connection that fetched it has ended, so it is locked only while its member sends heartbeats. */
  isDetached = false
  /** Its neighbours in the line of its key. */
  before: JobRun | undefined
  after: JobRun | undefined

  constructor(offset: number, count: number, rank: number) {
    this.offset = offset
    this.count = count
    this.rank = rank
  }

  get endOffset(): number {
    return this.offset + this.count
  }

  /** Moves the first `count` jobs into a new run. This one keeps its place in heaps, because ranks don't overlap. */
  splitOff(count: number): JobRun {
    const front = Object.assign(new JobRun(0, 0, 0), this)
    front.count = count
    front.isBatch = false
    this.offset += count
    this.rank += count
    this.count -= count
    return front
  }
}
