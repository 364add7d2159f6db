/**
 * The section of limit-table.ts for work queues.
 * Runs on: documentation tool and tests. Touches: nothing.
 */
import { formatQuantity } from '#core/base/config/quantity.js'
import { queueLimits as limits } from '#core/base/config/queue-limits.js'
import type { LimitRow } from './limit-table.js'

const { maxDelayMs, maxBackoffMs, minLockMs, maxLockMs } = limits
const count = (number: number): string => number.toLocaleString('en')
const time = (ms: number): string => formatQuantity(ms, 'ms')
const ofRequests = 'scenario/queues.test.ts > refuses requests beyond the limits'
const ofCoordinator = (title: string): string => `unit/share/limits.test.ts > ${title}`

export const queueLimitRows: readonly LimitRow[] = [
  {
    what: "A queue's name; a worker's id",
    limit: `${limits.nameCharacters} and ${limits.workerCharacters} characters`,
    effect: 'The request is refused.',
    test: ofRequests,
  },
  {
    what: 'Jobs in a take; entries in a settlement or a redrive',
    limit: count(limits.jobsPerRequest),
    effect: 'The request gets `INVALID_REQUEST`. Our clients send several.',
    test: ofRequests,
  },
  {
    what: 'A delay; a backoff; a lock',
    limit: `${[maxDelayMs, maxBackoffMs, minLockMs].map(time).join('; ')} to ${time(maxLockMs)}`,
    effect: 'The job, setting or request is refused. Only the disk limits the number of delayed jobs.',
    test: ofRequests,
  },
  {
    what: 'Partitions of a queue',
    limit: count(limits.partitions),
    effect: "A further topic is refused. Partitions that are added later aren't read, and `queue describe` warns.",
    test: ofCoordinator('refuses more than 2,000 partitions'),
  },
  {
    what: 'Open jobs of a queue',
    limit: `${count(limits.openJobs)} in equal shares, and at least ${limits.minOpenJobs} for each partition`,
    effect: 'Further jobs wait in the log, and `why` answers `windowFull`.',
    test: ofCoordinator('reads no further than its share'),
  },
  {
    what: 'Jobs that a partition reads ahead without a worker',
    limit: count(limits.idleOpenJobs),
    effect: 'In a topic with delays, the counts of waiting and delayed jobs are then estimates.',
    test: ofCoordinator('reads 256 jobs ahead'),
  },
  {
    what: 'Memory of the queues on a shard',
    limit: `1/${1 / limits.heapShare} of \`shardHeapBytes\`, and half of that for one principal`,
    effect: `New queues are refused. From 3/4 of it, each has ${limits.minOpenJobs} open jobs, or 4 a partition.`,
    test: ofCoordinator("refuses new queues beyond a principal's half"),
  },
  {
    what: "Kafka's members of a share group; topics of one member",
    limit: `${count(limits.members)} and ${limits.memberTopics}`,
    effect: 'The heartbeat gets `GROUP_MAX_SIZE_REACHED`.',
    test: ofCoordinator('refuses more than 1,000 members'),
  },
  {
    what: 'Workers without jobs that a queue remembers',
    limit: count(limits.idleWorkers),
    effect: 'More can work, but the count of workers leaves them out.',
    test: ofCoordinator('forgets idle workers'),
  },
  {
    what: "A failure's reason; the reasons of a queue's open jobs",
    limit: `${count(limits.reasonCharacters)} and ${count(limits.allReasonCharacters)} characters`,
    effect: `A longer reason is cut. Beyond the second limit, reasons keep ${limits.shortReasonCharacters} characters.`,
    test: ofCoordinator('cuts reasons to 40 characters'),
  },
  {
    what: 'Jobs that wait for their dead letters',
    limit: count(limits.dyingJobs),
    effect: 'The queue hands out no jobs until their letters are stored.',
    test: ofCoordinator('hands out nothing while 1,000 jobs wait'),
  },
  {
    what: 'Dead letters in one SendBack request',
    limit: count(limits.lettersPerRequest),
    effect: 'The broker refuses the request with `INVALID_REQUEST`.',
    test: 'slow/redrive.test.ts > refuses a request that names more than 200 letters',
  },
  {
    what: 'Dead letters of one partition in a page of a redrive over HTTP or gRPC',
    limit: count(limits.lettersPerPage),
    effect: 'The answer has `next`, with which the redrive continues.',
    test: 'slow/redrive.test.ts > pages through several partitions',
  },
]
