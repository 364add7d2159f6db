/**
 * Adds records to a partition unless it has them already, however many brokers try at once.
 * Runs on: main. Touches: the partition's leader.
 *
 * It reads the partition to its end, and appends what it hasn't found in a guarded batch. The leader refuses that batch
 * if another writer was faster, and it reads on.
 */
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { guarded } from '#core/storage/log/guarded-batch.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { isRefusalOfContent } from '#core/wire/protocol/dead-letter-headers.js'
import { wholeBatch } from '../admission/write-rules.js'
import type { BaseServices } from '../front-end-services.js'
import { produceOwnBatch } from '../requests/own-batch.js'
import { type Draft, partitionIdAt, type Place } from './letter-records.js'
import type { QueueCaller } from './queues.js'
import { readRecords } from './read-records.js'

/** `gone`: another writer has added it. `missing`: it has no draft. An error: the topic refuses its content. */
export type Appended = 'sent' | 'gone' | 'missing' | StreamBusError

export interface Appending {
  readonly place: Place
  /** The partition has none of the records before this offset. */
  readonly fromOffset: number
  readonly ids: readonly string[]
  /** Returns the id that a stored record stands for. */
  idOf(record: RecordReader): string | undefined
  draftOf(id: string): Draft | undefined | Promise<Draft | undefined>
  /** The records have no content that a schema could describe. */
  readonly isBare?: boolean
}

const batchBytes = 256 * 1024
const patienceMs = 10_000

/** Returns a function that waits a little longer each time, and rejects once ten seconds have passed. */
export function patienceFor({ context: { loop } }: BaseServices, what: string): () => Promise<void> {
  const untilMs = loop.nowMs() + patienceMs
  let count = 0
  return async () => {
    if (loop.nowMs() >= untilMs) throw new StreamBusError('REQUEST_TIMED_OUT', `the broker still waits for ${what}`)
    await new Promise<void>((resolve) => loop.after(Math.min(100, 2 ** count++), resolve))
  }
}

/** The caller has checked the rights. */
export async function appendOnce(
  services: BaseServices,
  caller: QueueCaller,
  appending: Appending,
): Promise<Map<string, Appended>> {
  const outcomes = new Map<string, Appended>()
  const left = new Set(appending.ids)
  const settle = (id: string | undefined, outcome: Appended): void => {
    if (id !== undefined && left.delete(id)) outcomes.set(id, outcome)
  }
  const partitionId = partitionIdAt(appending.place)
  const pause = patienceFor(services, `others who send dead letters back to ${appending.place.topic.name}`)
  let [offset, maxCount] = [appending.fromOffset, left.size]
  while (left.size > 0) {
    offset = await readRecords(services, caller, partitionId, offset, (record) =>
      settle(appending.idOf(record), 'gone'),
    )
    const builder = new RecordBatchBuilder()
    const ids: string[] = []
    for (const id of left) {
      if (ids.length >= maxCount) break
      const draft = await appending.draftOf(id)
      if (draft === undefined) {
        settle(id, 'missing')
        continue
      }
      const { key, value, headers } = draft
      if (ids.length > 0 && builder.sizeWith(key, value, headers) > batchBytes) break
      builder.append(key, value, recordTimeMs(services.context.loop), headers)
      ids.push(id)
    }
    if (ids.length === 0) break
    try {
      offset = (await write(services, caller, appending, guarded(builder.finish(), offset))) + ids.length
      for (const id of ids) settle(id, 'sent')
      maxCount *= 2
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      if (error.name === 'KEY_CHANGED') await pause()
      else if (!isRefusalOfContent(error)) throw error
      else if (ids.length > 1) maxCount = ids.length >> 1
      else settle(ids[0], error)
    }
  }
  return outcomes
}

function write(services: BaseServices, caller: QueueCaller, { place, isBare }: Appending, batch: Uint8Array) {
  const partitionId = partitionIdAt(place)
  const { principal, quota } = caller
  services.admission.requireWritable({ kind: 'produce', topic: place.topic, principal, batch: wholeBatch(batch) })
  const send = (bytes: Uint8Array): Promise<number> => produceOwnBatch(services, partitionId, bytes)
  if (isBare === true) return send(batch)
  quota?.spend('produce', batch.length)
  return services.schemaChecks.write(caller, partitionId, batch, send)
}
