/**
 * QueueService. The client runs the worker's loop, so the broker keeps nothing between calls.
 * Runs on: main. Touches: the queues through the operations.
 */
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import {
  type Ending,
  heldJobsOf,
  onceKnown,
  open,
  placeOfJob,
  type QueueName,
  refusalOf,
  settlementsOf,
} from '#core/frontend/http/queues/queue-calls.js'
import { redriveQueue } from '#core/frontend/http/queues/redrive-queue.js'
import { run } from '#core/frontend/http/run-operation.js'
import { renewJobs, settleJobs, takeJobs } from '#core/frontend/operations/queues.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { forEachBatch, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { TakenJobs } from '#core/wire/protocol/codecs.generated.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'
import {
  type JobSchema,
  QueueService,
  type QueueSummarySchema,
  type SettleJobsRequest,
  TakeJobsRequestSchema,
  TakeJobsResponseSchema,
} from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { type GrpcMethod, method, numberOf, unary } from '../method.js'
import { decode } from '../records/decode.js'

type JobMessage = MessageInitShape<typeof JobSchema>

/** By the number in the API. */
const outcomes: readonly (Ending['outcome'] | undefined)[] = [undefined, 'done', 'retry', 'reject', 'giveBack']
/** How many jobs and headers are encoded in one turn. */
const itemsPerTurn = 200

export const queueMethods: readonly GrpcMethod[] = [
  unary(QueueService.method.openQueue, async (call, request) => {
    const name = nameOf(request)
    call.require('OpenQueue', name.topic)
    const partitions = numberOf('partitions', request.partitions || 1, queueLimits.partitions)
    const opened = await open(call, { ...name, partitions, isWorker: request.worker, settings: request.settings })
    const warning = opened.refused.length === 0 ? undefined : refusalOf(name.group, opened)
    return {
      settings: opened.settings,
      maxDelayMs: BigInt(opened.maxDelayMs),
      warning: warning && { name: 'GROUP_AUTHORIZATION_FAILED', ...warning },
    }
  }),

  method(QueueService.method.takeJobs, async (call) => {
    const request = decode(TakeJobsRequestSchema, await call.readFirst())
    const { maxJobs, waitMs, lockMs, number, settlements } = request
    const settling = settlingOf(call, 'TakeJobs', request)
    const limits = { maxJobs: maxJobs || 1, maxBytes: fixedLimits.httpPageBytes, waitMs, lockMs }
    const ask = () => run(call, takeJobs, { ...settling, ...limits, number: number | 0 })
    const answer = await (number === 1 ? onceKnown(call, ask) : ask())
    const encoded = (part: MessageInitShape<typeof TakeJobsResponseSchema>): Uint8Array =>
      toBinary(TakeJobsResponseSchema, create(TakeJobsResponseSchema, part))
    const parts = [encoded({ lockMs: answer.lockMs, stale: answer.stale.map((index) => settlements[index]!.receipt) })]
    for (const jobs of piecesOf(settling, answer.taken)) {
      parts.push(encoded({ jobs }))
      await call.formats.turn(call)
    }
    call.sendParts(parts)
    call.end()
  }),

  unary(QueueService.method.settleJobs, async (call, request) => {
    const settling = settlingOf(call, 'SettleJobs', request)
    const { stale } = await run(call, settleJobs, { ...settling, endsWait: false, isLeaving: request.leave })
    return { stale: stale.map((index) => request.settlements[index]!.receipt) }
  }),

  unary(QueueService.method.renewJobs, (call, { queue: group, worker, timeoutMs }) => {
    call.require('RenewJobs', group)
    return run(call, renewJobs, { group, worker, lockMs: 0, timeoutMs: Math.min(timeoutMs, 2 ** 31 - 1), idleMs: 0 })
  }),

  unary(QueueService.method.explainJob, async (call, request) => {
    const { group, topic } = nameOf(request)
    call.require('ExplainJob', group)
    const answer = await call.services.queues.admin.explain(call, group, topic, placeOfJob(request.id))
    const { reason, text, attempts, atMs, error = '', behind = '', worker = '', ahead = 0 } = answer
    const time = atMs === undefined ? undefined : BigInt(Math.ceil(atMs))
    return { reason, text, attempts, atMs: time, error, behind, worker, ahead: BigInt(ahead) }
  }),

  unary(QueueService.method.describeQueue, async (call, { queue }) => {
    call.require('DescribeQueue', queue)
    const found = await call.services.queues.admin.describe(call, queue)
    return { summary: summaryOf(found), settings: found.settings, warnings: [...found.warnings] }
  }),

  unary(QueueService.method.listQueues, async (call, { after, limit }) => {
    call.require('ListQueues')
    const { queues, next } = await call.services.queues.admin.list(call, { prefix: '', after, limit })
    return { queues: queues.map(summaryOf), next }
  }),

  unary(QueueService.method.redriveQueue, (call, { queue: group, filter, toTopic, after }) => {
    call.require('RedriveJobs', group)
    return redriveQueue(call, { group, filter, toTopic, after })
  }),
]

function nameOf({ queue, topic }: { queue: string; topic: string }): QueueName {
  return { group: queue, topic: topic || queue }
}

function settlingOf(
  call: GrpcCall,
  message: 'TakeJobs' | 'SettleJobs',
  request: Pick<SettleJobsRequest, 'queue' | 'topic' | 'worker' | 'settlements'>,
) {
  const name = nameOf(request)
  call.require(message, name.group)
  call.require('Fetch', name.topic)
  const endings = request.settlements.map(({ receipt, outcome: code, delayMs, reason }): Ending => {
    const outcome = outcomes[code]
    if (outcome === undefined) throw invalid(`outcome is ${code}; expected 1 (done) to 4 (give back)`)
    return { receipt, outcome, delayMs, reason }
  })
  return { ...name, worker: request.worker, settlements: settlementsOf(name, endings) }
}

function* piecesOf(name: QueueName, taken: readonly TakenJobs[]): Generator<JobMessage[]> {
  const reader = new RecordReader()
  const piece: JobMessage[] = []
  let itemCount = 0
  for (const part of taken) {
    const { partition, batches } = part
    const held = new Map(heldJobsOf(name, part).map(({ offset, ...job }) => [offset, job]))
    const positions: number[] = []
    forEachBatch(batches, 0, batches.length, ({ position }) => void positions.push(position))
    for (const position of positions) {
      for (reader.over(new RecordBatchView().over(batches, position)); reader.next();) {
        const record = {
          key: reader.key ?? undefined,
          value: reader.value ?? undefined,
          headers: reader.headers.map(({ key, value }) => ({ key, value: value ?? undefined })),
          timestampMs: BigInt(reader.timestamp),
          offset: BigInt(reader.offset),
        }
        piece.push({ ...held.get(reader.offset)!, partition, record })
        itemCount += 1 + reader.headerCount
        if (itemCount < itemsPerTurn) continue
        itemCount = 0
        yield piece.splice(0)
      }
    }
  }
  yield piece
}

function summaryOf(queue: QueueSummary): MessageInitShape<typeof QueueSummarySchema> {
  const counts = ['waiting', 'delayed', 'running', 'retrying', 'dying', 'done', 'dead', 'dropped', 'expired'] as const
  const { deadLetterTopic, workers, oldest, problem } = queue
  return {
    name: queue.group,
    topics: [...queue.topics],
    deadLetterTopic,
    workers,
    estimate: queue.isEstimate,
    upperBound: !queue.isExact,
    problem,
    ...Object.fromEntries(counts.map((count) => [count, BigInt(queue[count])])),
    oldestId: oldest?.id ?? '',
    oldestWaitedMs: BigInt(Math.round(oldest?.waitedMs ?? 0)),
  }
}
