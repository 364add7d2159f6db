/**
 * Messages about work queues. HTTP and gRPC run the same operations.
 * Runs on: main. Touches: the queues through FrontEndServices.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { outcomes, type Settlement } from '#core/coordinators/share/messages.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { Take, TakenPart } from '../queues/queues.js'
import { offsetForTime } from '../reads/offset-for-time.js'
import type { Caller } from '../requests/caller.js'
import { recordOf } from '../requests/operation-texts.js'
import { type Operation, writeNothing } from './operation.js'

const { jobsPerRequest, minLockMs, maxLockMs, maxBackoffMs, reasonCharacters } = queueLimits

function checkRange(name: string, value: number, min: number, max: number): void {
  if (value >= min && value <= max) return
  throw new StreamBusError('INVALID_REQUEST', `${name} is ${value}; expected ${min} to ${max}`, {
    remedy: 'Correct the request.',
  })
}

const jsonOf = (document: object): { json: Uint8Array } => ({ json: encodeUtf8(JSON.stringify(document)) })

/** Returns a take that only settles. The right to the group is checked first, so that no error reveals a topic. */
function settlingOf(
  services: FrontEndServices,
  caller: Caller,
  request: Omit<codecs.SettleJobsRequest, 'endsWait' | 'isLeaving'>,
): Take {
  const { group, worker } = request
  services.admission.rights.enforce(caller, rowOf('SettleJobs'), group)
  services.admission.rights.enforce(caller, rowOf('Fetch'), request.topic)
  const { topicId } = services.topicNamed(caller, request.topic)
  checkRange('the number of settlements', request.settlements.length, 0, jobsPerRequest)
  const settlements = request.settlements.map(
    ({ partition, offset, count, lock, outcome, delayMs, reason }): Settlement => {
      checkRange('outcome', outcome, 0, outcomes.indexOf('giveBack'))
      checkRange('count', count, 1, jobsPerRequest)
      checkRange('lock', lock, 0, Number.MAX_SAFE_INTEGER)
      checkRange('delayMs', delayMs, -1, maxBackoffMs)
      const kept =
        reason.length <= reasonCharacters ? reason : reason.slice(0, reasonCharacters).replace(/[\ud800-\udbff]$/, '')
      return {
        topicId,
        partition,
        ranges: [{ offset, count, lock, outcome: outcomes[outcome]!, delayMs, reason: kept }],
      }
    },
  )
  const nothing = { maxRecords: 0, maxBytes: 0, waitMs: 0, lockMs: 0, number: 0, finishesBatch: false, isKafka: false }
  return { group, worker, settlements, from: [{ topicId, partitions: null }], ...nothing }
}

export const openQueue: Operation<codecs.OpenQueueRequest, codecs.OpenQueueResponse> = {
  name: 'OpenQueue',
  read: codecs.readOpenQueueRequest,
  write: codecs.writeOpenQueueResponse,
  run: async ({ queues }, caller, request) =>
    jsonOf(await queues.admin.open(caller, { ...request, settings: recordOf(request.settings) })),
}

export const takeJobs: Operation<codecs.TakeJobsRequest, codecs.TakeJobsResponse> = {
  name: 'TakeJobs',
  read: codecs.readTakeJobsRequest,
  write: codecs.writeTakeJobsResponse,
  async run(services, caller, request) {
    const { maxFetches, maxFetchBytes, maxFetchWaitMs } = services.context.config
    const { maxJobs: maxRecords, lockMs, number } = request
    const settling = settlingOf(services, caller, request)
    checkRange('maxJobs', maxRecords, 1, jobsPerRequest)
    if (lockMs !== 0) checkRange('lockMs', lockMs, minLockMs, maxLockMs)
    const { usage, quota, traffic } = caller
    if (usage.isFull('fetches', maxFetches)) throw services.throttled('maxFetches', maxFetches)
    const maxBytes = Math.min(request.maxBytes || maxFetchBytes, maxFetchBytes, quota?.pieceBytes ?? maxFetchBytes)
    const waitMs = Math.min(request.waitMs, maxFetchWaitMs)
    usage.addFetches(1)
    try {
      const taken = await services.queues.take(caller, { ...settling, maxRecords, maxBytes, waitMs, lockMs, number })
      const parts = taken.parts.filter(({ ranges }) => ranges.length > 0)
      if (parts.length === 0 && taken.parts.length > 0) throw taken.parts[0]!.error!
      for (const { ranges } of parts) for (const { count } of ranges) traffic.sentRecords += count
      return { stale: taken.stale, lockMs: taken.lockMs, taken: parts.map(takenJobsOf) }
    } finally {
      usage.addFetches(-1)
    }
  },
}

function takenJobsOf({ partition, ranges: locks, batches }: TakenPart): codecs.TakenJobs {
  if (batches.length === 1) return { partition, locks, batches: batches[0]! }
  const bytes = new Uint8Array(batches.reduce((sum, batch) => sum + batch.length, 0))
  batches.reduce((at, batch) => (bytes.set(batch, at), at + batch.length), 0)
  return { partition, locks, batches: bytes }
}

export const settleJobs: Operation<codecs.SettleJobsRequest, codecs.SettleJobsResponse> = {
  name: 'SettleJobs',
  read: codecs.readSettleJobsRequest,
  write: codecs.writeSettleJobsResponse,
  async run(services, caller, request) {
    const { queues } = services
    const settling = settlingOf(services, caller, request)
    if (request.endsWait) queues.endWait(settling)
    const { stale } = await queues.take(caller, settling)
    if (request.isLeaving) await queues.leave(caller, { ...settling, how: 'giveBack' })
    return { stale }
  },
}

export const renewJobs: Operation<codecs.RenewJobsRequest, codecs.RenewJobsResponse> = {
  name: 'RenewJobs',
  read: codecs.readRenewJobsRequest,
  write: codecs.writeRenewJobsResponse,
  async run({ queues }, caller, request) {
    if (request.lockMs !== 0) checkRange('lockMs', request.lockMs, minLockMs, maxLockMs)
    return { jobs: await queues.renew(caller, request) }
  },
}

export const describeQueue: Operation<codecs.DescribeQueueRequest, codecs.DescribeQueueResponse> = {
  name: 'DescribeQueue',
  read: codecs.readDescribeQueueRequest,
  write: codecs.writeDescribeQueueResponse,
  run: async ({ queues }, caller, { group }) => jsonOf(await queues.admin.describe(caller, group)),
}

export const listQueues: Operation<codecs.ListQueuesRequest, codecs.ListQueuesResponse> = {
  name: 'ListQueues',
  read: codecs.readListQueuesRequest,
  write: codecs.writeListQueuesResponse,
  run: async ({ queues }, caller, page) => jsonOf(await queues.admin.list(caller, page)),
}

export const explainJob: Operation<codecs.ExplainJobRequest, codecs.ExplainJobResponse> = {
  name: 'ExplainJob',
  read: codecs.readExplainJobRequest,
  write: codecs.writeExplainJobResponse,
  run: async ({ queues }, caller, job) => jsonOf(await queues.admin.explain(caller, job.group, job.topic, job)),
}

export const configureQueue: Operation<codecs.ConfigureQueueRequest, codecs.ConfigureQueueResponse> = {
  name: 'ConfigureQueue',
  read: codecs.readConfigureQueueRequest,
  write: codecs.writeConfigureQueueResponse,
  async run({ queues }, caller, { group, settings }) {
    const entries = await queues.admin.configure(caller, group, recordOf(settings))
    return { settings: Object.entries(entries).map(([name, value]) => ({ name, value })) }
  },
}

export const resetQueue: Operation<codecs.ResetQueueRequest, void> = {
  name: 'ResetQueue',
  read: codecs.readResetQueueRequest,
  write: writeNothing,
  async run(services, caller, { group, topic, timestampMs }) {
    services.admission.admit(caller, 'ResetQueue', group)
    services.admission.rights.enforce(caller, rowOf('Fetch'), topic)
    checkRange('timestampMs', timestampMs, -2, Number.MAX_SAFE_INTEGER)
    const { topicId, partitions } = services.topicNamed(caller, topic)
    // A mistyped name must not create a queue.
    await services.queues.admin.requireQueue(caller, group)
    const starts = []
    for (const { partition, partitionId } of partitions.slice(0, queueLimits.partitions)) {
      const { offset } =
        timestampMs === -1 ? { offset: -1 } : await offsetForTime(services, caller, partitionId, timestampMs)
      starts.push({
        topicId,
        partition,
        offset: offset < 0 ? await services.questions.of(caller).stableEnd(partitionId) : offset,
      })
    }
    await services.queues.admin.reset(caller, group, starts)
  },
}

export const redriveJobs: Operation<codecs.RedriveJobsRequest, codecs.RedriveJobsResponse> = {
  name: 'RedriveJobs',
  read: codecs.readRedriveJobsRequest,
  write: codecs.writeRedriveJobsResponse,
  async run({ queues }, caller, { group, topic, jobs }) {
    checkRange('the number of jobs', jobs.length, 0, jobsPerRequest)
    return { outcomes: await queues.admin.redrive(caller, group, topic, jobs) }
  },
}

export const sendBack: Operation<codecs.SendBackRequest, codecs.SendBackResponse> = {
  name: 'SendBack',
  read: codecs.readSendBackRequest,
  write: codecs.writeSendBackResponse,
  run: ({ queues }, caller, request) => queues.redrives.named(caller, request),
}
