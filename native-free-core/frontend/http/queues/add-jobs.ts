/**
 * Stores jobs as records. A delayed job has the delay header, and its due time as its timestamp.
 * Runs on: main. Touches: the call's body and answer.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { parseQuantity } from '#core/base/config/quantity.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { utf8Of } from '#core/base/text/text-reader.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import { jsonBytesOf } from '../../requests/batch-size.js'
import { charsetOf } from '../../validation/body-type.js'
import { invalid, shown } from '../../validation/problem.js'
import type { Call } from '../call.js'
import type { NewJob, NewRecord } from '../record-formats.js'
import { producerOf } from '../records/producer-headers.js'
import { RecordWriter } from '../records/record-writer.js'
import { requestEnded } from '../request-body.js'
import { open, type QueueName } from './queue-calls.js'

const delayed = { key: encodeUtf8(delayHeader), value: new Uint8Array(0) }
/** A smaller number is probably in seconds, and its job would run at once. */
const earliestMs = 1e11

export async function addJobs(call: Call, name: QueueName): Promise<void> {
  const producer = producerOf(call)
  const { cluster, loop } = call.services.context
  const body = await call.body(jsonBytesOf(cluster.image().topicByName(name.topic)))
  const nowMs = recordTimeMs(loop)
  const jobs: NewJob[] = []
  const parsing = call.formats.parseJobs(utf8Of(body, 'the body', charsetOf(call)), nowMs, jobs)
  while (parsing.next().done !== true && !call.isClosed) await call.formats.turn(call)
  if (call.isClosed) throw requestEnded()
  const records = jobs.map((job) => recordOf(job, nowMs))
  const { maxDelayMs } = await open(call, { ...name, partitions: 1, isWorker: false, settings: {} })
  const delayMs = records.reduce((most, { timestampMs }) => Math.max(most, timestampMs - nowMs), 0)
  if (delayMs > maxDelayMs) throw tooLate(name.topic, delayMs, maxDelayMs)
  const writer = new RecordWriter(call, call.services.topicNamed(call, name.topic), undefined, producer)
  writer.noteContent(body)
  const partitions: number[] = []
  for (const record of records) {
    if (partitions.push(writer.add(record)) % 256 === 0) await call.formats.turn(call)
  }
  await writer.flush()
  const next = new Map(Array.from(writer.stored, ([partition, { offset }]) => [partition, offset]))
  const items = partitions.map((partition) => {
    const offset = next.get(partition)!
    next.set(partition, offset + 1)
    return { id: `${partition}:${offset}` }
  })
  call.json(200, { items })
}

function recordOf(job: NewJob, nowMs: number): NewRecord {
  const { delay, at } = job
  if (delay !== undefined && at !== undefined) throw invalid('a job has both delay and at; expected one of the two')
  const dueMs = at !== undefined ? timeOf(at) : nowMs + (delay === undefined ? 0 : durationOf(delay))
  return dueMs <= nowMs ? job : { ...job, timestampMs: dueMs, headers: [...job.headers, delayed] }
}

export function durationOf(delay: unknown): number {
  const delayMs = typeof delay === 'string' ? parseQuantity(delay, 'ms') : delay
  if (typeof delayMs === 'number' && delayMs >= 0 && Number.isFinite(delayMs)) return Math.ceil(delayMs)
  throw invalid(`delay is ${shown(delay)}; expected 0 or more milliseconds, or text such as "30s", "2h" or "3d"`)
}

function timeOf(at: unknown): number {
  if (typeof at === 'number' && at >= earliestMs && Number.isFinite(at)) return Math.ceil(at)
  const [, day, time = '00:00', zone = 'Z'] =
    /^(\d{4}-\d\d-\d\d)(?:[T ]([\d:.]+)(Z|[+-]\d\d:?\d\d)?)?$/.exec(typeof at === 'string' ? at : '') ?? []
  const timeMs = Date.parse(`${day}T${time}${zone}`)
  // The runtime reads February 30 as a day in March.
  if (!Number.isNaN(timeMs) && new Date(day!).toISOString().startsWith(day!)) return timeMs
  throw invalid(`at is ${shown(at)}; expected a time such as "2027-11-23T10:00Z", or milliseconds since 1970`)
}

function tooLate(topic: string, delayMs: number, maxDelayMs: number): StreamBusError {
  const limit = maxDelayMs === 0 ? 'takes no delayed jobs' : `has delay.max.ms=${maxDelayMs}`
  const remedy =
    delayMs > queueLimits.maxDelayMs ? 'Use at most 366 days.' : "Set the topic's delay.max.ms, up to 366d."
  return new StreamBusError('INVALID_TIMESTAMP', `a job's delay is ${delayMs} ms, but topic ${topic} ${limit}`, {
    remedy,
  })
}
