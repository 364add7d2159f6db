/**
 * What a worker does over HTTP: take jobs, settle them, and renew their locks.
 * Runs on: main. Touches: the queues through the operations.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { TakenJobs } from '#core/wire/protocol/codecs.generated.js'
import { renewJobs, settleJobs, takeJobs } from '../../operations/queues.js'
import type { ReadEncoding } from '../../requests/json-rules.js'
import { invalid } from '../../validation/problem.js'
import type { Call } from '../call.js'
import type { RecordText } from '../record-formats.js'
import { readDefaults } from '../records/read-records.js'
import { run } from '../run-operation.js'
import { durationOf } from './add-jobs.js'
import { type Ending, heldJobsOf, isMissing, onceKnown, open, type QueueName, settlementsOf } from './queue-calls.js'

export interface SettleBody {
  readonly worker?: string
  readonly settle?: readonly (Pick<Ending, 'receipt' | 'outcome' | 'reason'> & { readonly delay?: unknown })[]
  readonly leave?: boolean
}

export interface TakeBody extends Omit<SettleBody, 'leave'> {
  readonly max?: number
  readonly waitMs?: number
  readonly lockMs?: number
  readonly number?: number
  readonly encoding?: ReadEncoding
}

export interface RenewBody {
  readonly worker?: string
  readonly receipts?: readonly string[]
}

function settlingOf(call: Call, name: QueueName, { worker, settle = [] }: SettleBody) {
  const endings = settle.map((one) => ({ ...one, delayMs: one.delay === undefined ? -1 : durationOf(one.delay) }))
  return { ...name, worker: worker ?? `http-${call.remoteAddress}`, settlements: settlementsOf(name, endings) }
}

export async function take(call: Call, name: QueueName, body: TakeBody): Promise<void> {
  const { max: maxJobs = 1, waitMs = readDefaults.waitMs, lockMs = 0, number = 0, encoding = 'auto' } = body
  if (number !== 0 && body.worker === undefined) throw invalid('number comes without worker; expected both')
  const settling = settlingOf(call, name, body)
  const ask = () =>
    run(call, takeJobs, { ...settling, maxJobs, maxBytes: fixedLimits.httpPageBytes, waitMs, lockMs, number })
  const answer = await ask().catch(async (error: unknown) => {
    if (!isMissing(error) || settling.settlements.length > 0) throw error
    await open(call, { ...name, partitions: 1, isWorker: true, settings: {} })
    return onceKnown(call, ask)
  })
  const items: string[] = []
  for (const part of answer.taken) items.push(...(await textsOf(call, name, part, encoding)))
  const stale = JSON.stringify(answer.stale.map((index) => body.settle![index]!.receipt))
  const text = `{"items":[${items.join(',')}],"lockMs":${answer.lockMs},"stale":${stale}}\n`
  call.answer(200, { 'content-type': 'application/json' }, text)
}

async function textsOf(call: Call, name: QueueName, part: TakenJobs, encoding: ReadEncoding): Promise<string[]> {
  const reader = call.formats.read(call, part.batches, { ...name, partition: part.partition, offset: 0, encoding })
  const texts: string[] = []
  let record: RecordText | undefined
  try {
    for (const { offset, ...job } of heldJobsOf(name, part)) {
      // An error may stand for several records.
      while (record === undefined || record.nextOffset <= offset) {
        ;[record] = await reader.next(1)
        if (record === undefined) throw new Error(`a take lacks the record of job ${job.id}`)
      }
      texts.push(`${JSON.stringify(job).slice(0, -1)},${record.text.slice(1)}`)
    }
  } finally {
    reader.release()
  }
  return texts
}

/** Resolves with the stale receipts. */
export async function settle(call: Call, name: QueueName, body: SettleBody): Promise<string[]> {
  const isLeaving = body.leave === true
  if (isLeaving && body.worker === undefined) throw invalid('leave comes without worker; expected both')
  if (!isLeaving && body.settle === undefined) throw invalid('the body has neither settle nor leave')
  const { stale } = await run(call, settleJobs, { ...settlingOf(call, name, body), endsWait: false, isLeaving })
  return stale.map((index) => body.settle![index]!.receipt)
}

export async function renew(call: Call, name: QueueName, { worker, receipts }: RenewBody): Promise<void> {
  if (receipts !== undefined) {
    if (worker !== undefined) throw invalid('the body has both receipts and worker; expected one of the two')
    const stale = await settle(call, name, { settle: receipts.map((receipt) => ({ receipt, outcome: 'renew' })) })
    return call.json(200, { count: receipts.length - stale.length, stale })
  }
  if (worker === undefined) throw invalid('the body has neither receipts nor worker')
  const { jobs } = await run(call, renewJobs, { group: name.group, worker, lockMs: 0, timeoutMs: 0, idleMs: 0 })
  call.json(200, { count: jobs, stale: [] })
}
