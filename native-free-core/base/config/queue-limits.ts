/**
 * Limits of work queues that no setting changes. The limits page documents them.
 * Runs on: every thread. Touches: nothing.
 */

export const queueLimits = {
  nameCharacters: 249,
  /** The length of a worker's or a member's id. */
  workerCharacters: 100,
  /** Partitions of all topics of one queue. */
  partitions: 2000,
  /** Jobs that a queue has read from its topics and not finished. Its partitions get equal shares. */
  openJobs: 100_000,
  /** The smallest share of a partition. While memory is short, it is that of a whole queue with workers. */
  minOpenJobs: 64,
  /** How far a partition reads ahead while its queue has no worker. */
  idleOpenJobs: 256,
  /** Queues may take this part of a shard's heap, roughly. */
  heapShare: 1 / 8,
  /** Memory is short once this part of that is taken. The rest is kept for new queues. */
  readingPart: 3 / 4,
  /** Kafka's members of one share group. */
  members: 1000,
  /** Topics in one member's subscription. */
  memberTopics: 100,
  /** A queue forgets the workers without jobs beyond this many, which only lowers its count of workers. */
  idleWorkers: 2000,
  /** Jobs in one take of our own protocols, and settlements in one request. */
  jobsPerRequest: 1000,
  /** Dead letters that go back in one step. */
  lettersPerRequest: 200,
  /** A page of a redrive over HTTP or gRPC has at most this many letters of a partition, and takes about this long. */
  lettersPerPage: 10_000,
  redrivePageMs: 5000,
  minLockMs: 1000,
  maxLockMs: 12 * 3_600_000,
  maxBackoffMs: 86_400_000,
  maxDelayMs: 366 * 86_400_000,
  /** A topic without delay.max.ms takes a delayed record that is due this soon, because clocks differ. */
  clockSkewMs: 1000,
  reasonCharacters: 1000,
  /** Beyond this much text in a queue's open jobs, reasons are cut to `shortReasonCharacters`. */
  allReasonCharacters: 1_000_000,
  shortReasonCharacters: 40,
  /** A queue hands out nothing while this many of its jobs wait for their dead letters. */
  dyingJobs: 1000,
  /** Recently read batches that each front end keeps for takes. */
  cacheBytes: 16 * 1024 * 1024,
} as const
