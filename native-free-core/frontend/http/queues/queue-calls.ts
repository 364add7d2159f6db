/**
 * What the queues of HTTP and gRPC share: opening a queue, receipts, and the ids of jobs.
 * Runs on: main. Touches: the queues through the operations.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { JobSettlement, TakenJobs } from '#core/wire/protocol/codecs.generated.js'
import type { OpenedQueue } from '#core/wire/protocol/queue-documents.js'
import type { Opening } from '../../queues/queue-admin.js'
import { invalid, shown } from '../../validation/problem.js'
import type { Call } from '../call.js'

export interface QueueName {
  readonly group: string
  readonly topic: string
}

export interface HeldJob {
  readonly id: string
  readonly offset: number
  readonly attempt: number
  readonly receipt: string
}

export interface Ending {
  readonly receipt: string
  readonly outcome: keyof typeof outcomeCodes
  readonly delayMs?: number | undefined
  readonly reason?: string | undefined
}

const outcomeCodes = { done: 0, retry: 1, reject: 2, renew: 3, giveBack: 4 } as const
/** Another broker may learn of a new topic, or of a cluster's first queue, a moment later. */
const newQueueMs = 5000

/** A worker that relies on order must not run without it, so that refusal is an error. */
export async function open(call: Call, opening: Opening): Promise<OpenedQueue> {
  const opened = await call.services.queues.admin.open(call, opening)
  if (!opened.refused.includes('queue.order') || opened.settings['queue.order'] === 'key') return opened
  const { message, remedy } = refusalOf(opening.group, opened)
  throw new StreamBusError('GROUP_AUTHORIZATION_FAILED', message, { remedy })
}

export function refusalOf(group: string, { refused, settings }: OpenedQueue): { message: string; remedy: string } {
  const kept = refused.map((name) => (name in settings ? `${name}=${settings[name]}` : `its ${name}`)).join(', ')
  return {
    message: `queue ${shown(group)} keeps ${kept}, because changing that needs alterConfigs on its group`,
    remedy: "Ask the broker's operator to run `streambus queue set`, or leave these options out.",
  }
}

export function isMissing(error: unknown): boolean {
  return StreamBusError.is(error) && ['GROUP_ID_NOT_FOUND', 'UNKNOWN_TOPIC_OR_PARTITION'].includes(error.name)
}

/** Repeats a request for a queue that was just opened, perhaps at another broker. */
export async function onceKnown<Answer>(call: Call, ask: () => Promise<Answer>): Promise<Answer> {
  const { loop, cluster } = call.services.context
  for (const untilMs = loop.nowMs() + newQueueMs; ;) {
    try {
      return await ask()
    } catch (error) {
      if (cluster.leaders === undefined || !isMissing(error) || loop.nowMs() >= untilMs) throw error
    }
    await new Promise<void>((resolve) => loop.after(100, resolve))
  }
}

/** With it, a receipt that is sent to the wrong queue or topic gets an error, and is not merely stale. */
function sealOf({ group, topic }: QueueName): string {
  return crc32cOf(encodeUtf8(`${topic} ${group}`), 0).toString(36)
}

/** Returns the jobs by offset, as their batches have them. */
export function heldJobsOf(name: QueueName, { partition, locks }: TakenJobs): HeldJob[] {
  const seal = sealOf(name)
  return locks.flatMap(({ offset: first, count, attempt, lock }) =>
    Array.from({ length: count }, (_, index) => {
      const offset = first + index
      return { id: `${partition}:${offset}`, offset, attempt, receipt: `r${partition}-${offset}-${lock}-${seal}` }
    }),
  )
}

export function settlementsOf(name: QueueName, endings: readonly Ending[]): JobSettlement[] {
  const seal = sealOf(name)
  return endings.map(({ receipt, outcome, delayMs = -1, reason = '' }) => {
    const [, partition, offset, lock, given] = /^r(\d{1,9})-(\d{1,15})-(\d{1,16})-(\w+)$/.exec(receipt) ?? []
    if (given !== seal) {
      const what = `the receipt ${shown(receipt)} is not from queue ${shown(name.group)} and topic ${shown(name.topic)}`
      const remedy = 'Send the receipt as the take returned it, with the same queue and topic.'
      throw new StreamBusError('INVALID_REQUEST', what, { remedy })
    }
    if (delayMs >= 0 && outcome !== 'retry') throw invalid(`the outcome ${outcome} has a delay; only a retry takes one`)
    const place = { partition: Number(partition), offset: Number(offset), count: 1 }
    return { ...place, lock: Number(lock), outcome: outcomeCodes[outcome], delayMs, reason }
  })
}

export function placeOfJob(id: string): { partition: number; offset: number } {
  const [, partition, offset] = /^(\d{1,9}):(\d{1,15})$/.exec(id) ?? []
  if (offset === undefined) throw invalid(`the job's id is ${shown(id)}; expected PARTITION:OFFSET, such as 0:42`)
  return { partition: Number(partition), offset: Number(offset) }
}
