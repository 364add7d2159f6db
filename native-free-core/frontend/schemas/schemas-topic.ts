/**
 * The registry's log as an internal topic, which the first write creates.
 * Runs on: main. Touches: the metadata, the topic's leader.
 */
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { schemasTopicName } from '#core/cluster/metadata/internal-topics.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { batchError, forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import { DeleteRecordsRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { fetchOnce } from '../reads/fetch-once.js'
import type { BaseServices } from '../front-end-services.js'
import { InternalTopics } from '../requests/internal-topics.js'
import { produceOwnBatch } from '../requests/own-batch.js'
import type { LogRecord, LogStore } from './registry-log.js'

const fetchBytes = 128 * 1024
const [latest, earliest] = [-1, -2]

export function schemasTopic(services: BaseServices, warn: LogStore['warn']): LogStore {
  const { questions, admission } = services
  const { cluster, router, loop } = services.context
  const topics = new InternalTopics(cluster)
  const partitionId = (): number => topics.find(schemasTopicName)!.partitions[0]!.partitionId
  return {
    async bounds() {
      admission.capacity.requireRunning()
      if (topics.find(schemasTopicName) === undefined) {
        if (cluster.leaders?.minority === undefined) return { start: 0, end: 0 }
        throw new StreamBusError('NOT_ENOUGH_REPLICAS', "this broker is cut off, and can't know which schemas exist")
      }
      // The end is asked for last, so that it covers the rows which were written again for this start.
      const { offset: start } = await questions.offsetAt(partitionId(), earliest)
      return { start, end: (await questions.offsetAt(partitionId(), latest)).offset }
    },
    async read(offset) {
      const bytes = await fetchOnce(router, partitionId(), offset, fetchBytes)
      const records: LogRecord[] = []
      forEachBatch(bytes, 0, bytes.length, (batch) => {
        const problem = batch.validate()
        if (problem !== 'ok') throw batchError(problem, `${schemasTopicName}: the batch at offset ${batch.baseOffset}`)
        for (const record = new RecordReader().over(batch); record.next();)
          records.push({ offset: record.offset, key: record.key!, value: record.value! })
      })
      if (records.length > 0) return records
      throw new StreamBusError('REQUEST_TIMED_OUT', `this broker's copy of ${schemasTopicName} is behind`)
    },
    async append(key, value) {
      await topics.ensure(schemasTopicName)
      const builder = new RecordBatchBuilder(0)
      builder.append(key, value, recordTimeMs(loop))
      return produceOwnBatch(services, partitionId(), builder.finish())
    },
    async trim(offset) {
      const fill = (view: DataView, at: number): void =>
        view.setFloat64(at + DeleteRecordsRequest.beforeOffsetAt, offset, true)
      await questions.offsets(RequestType.deleteRecords, partitionId(), DeleteRecordsRequest.sizeBytes, fill)
    },
    warn,
    newId: () => cluster.newTopicId(),
    nowMs: () => loop.nowMs(),
    sleep: (durationMs) => new Promise((resolve) => loop.after(durationMs, resolve)),
  }
}
