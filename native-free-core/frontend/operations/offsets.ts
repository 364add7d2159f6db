/**
 * Messages about a partition's offsets: ListOffsets finds one by time, DeleteRecords moves the log start.
 * Runs on: front-end threads. Touches: the rings through FrontEndServices.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isTiered } from '#core/base/config/topic-config.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import * as frames from '#core/threads/mailbox/shard-frames.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { auditedAtOnce } from '../auth/audit.js'
import type { Caller } from '../requests/caller.js'
import type { BaseServices, FrontEndServices } from '../front-end-services.js'
import { either, integer, type JsonFields, oneOf, partition, topic } from '../requests/json-rules.js'
import { offsetForTime } from '../reads/offset-for-time.js'
import type { Operation } from './operation.js'
import type { AdmittedCaller } from '../admission/capacity.js'
import type { Sender } from '../shards/sender.js'
import { isTrimmedByReader } from '#core/base/config/topic-kind.js'

const timestamps: Readonly<Record<string, number>> = { latest: -1, earliest: -2, max: -3 }

function partitionIdOf(fields: JsonFields, services: FrontEndServices, caller: Caller): number {
  return services.partitionNamed(caller, fields['topic'] as string, fields['partition'] as number).partitionId
}

export const listOffsets: Operation<codecs.ListOffsetsRequest, codecs.ListOffsetsResponse> = {
  name: 'ListOffsets',
  read: codecs.readListOffsetsRequest,
  write: codecs.writeListOffsetsResponse,
  json: {
    rules: { topic, partition, timestamp: either(integer(0), oneOf(...Object.keys(timestamps))) },
    read(fields, services, caller) {
      const given = fields['timestamp'] as number | string
      const timestampMs = typeof given === 'number' ? given : timestamps[given]!
      return { partitionId: partitionIdOf(fields, services, caller), timestampMs }
    },
    write: ({ offset, timestampMs }) => ({ offset, timestamp: timestampMs }),
  },
  run(services, caller, { partitionId, timestampMs }) {
    services.admission.admitToPartition(caller, 'ListOffsets', partitionId)
    if (timestampMs < -3) {
      throw new StreamBusError('INVALID_REQUEST', `timestampMs is ${timestampMs}; expected -3 or more`)
    }
    if (timestampMs !== timestamps['latest']) return offsetForTime(services, caller, partitionId, timestampMs)
    return services.questions
      .of(caller)
      .stableEnd(partitionId)
      .then((offset) => ({ offset, timestampMs: -1 }))
  },
}

export const deleteRecords: Operation<codecs.DeleteRecordsRequest, codecs.DeleteRecordsResponse> = {
  name: 'DeleteRecords',
  read: codecs.readDeleteRecordsRequest,
  write: codecs.writeDeleteRecordsResponse,
  json: {
    rules: { topic, partition, beforeOffset: integer(-1) },
    read: (fields, services, caller) => ({
      partitionId: partitionIdOf(fields, services, caller),
      beforeOffset: fields['beforeOffset'] as number,
    }),
    write: (response) => response,
  },
  run: deleteRecordsOf,
}

export function deleteRecordsOf(
  services: BaseServices,
  caller: AdmittedCaller & Sender,
  { partitionId, beforeOffset }: codecs.DeleteRecordsRequest,
): Promise<codecs.DeleteRecordsResponse> {
  const known = services.context.cluster.image().partitionById(partitionId)
  const isRoutine = known !== undefined && beforeOffset !== -1 && isTrimmedByReader(known.topic)
  const what = {
    operation: 'DeleteRecords',
    resource: 'topic',
    resourceName: known?.topic.name ?? '',
    details: { partition: known?.partition.partition, partitionId, beforeOffset, ...(isRoutine && { isRoutine }) },
  } as const
  return auditedAtOnce(services.context.audit, caller, what, async (started) => {
    services.admission.admitToPartition(caller, 'DeleteRecords', partitionId)
    let end = beforeOffset
    const hasArchive = known !== undefined && isTiered(known.topic.configs)
    // Find the end in the order of the caller's requests. Records that it sends while this one waits must stay.
    if (end === -1 && (started !== undefined || hasArchive))
      end = (await services.questions.of(caller).offsetAt(partitionId, timestamps['latest']!)).offset
    if (started !== undefined) await started
    if (hasArchive) end = await moveArchiveStart(services, known, end)
    const { beforeOffsetAt, sizeBytes } = frames.DeleteRecordsRequest
    const fill = (view: DataView, at: number): void => view.setFloat64(at + beforeOffsetAt, end, true)
    const { offset } = await services.questions
      .of(caller)
      .offsets(frames.RequestType.deleteRecords, partitionId, sizeBytes, fill)
    return { logStartOffset: offset }
  })
}

/** The start of a tiered partition moves in the metadata first. Returns the offset for the shard, which checks it. */
async function moveArchiveStart(
  { questions, context }: BaseServices,
  { topic: { topicId }, partition: { partition: number, partitionId } }: PartitionPlace,
  end: number,
): Promise<number> {
  const { offset: highWatermark } = await questions.offsetAt(partitionId, timestamps['latest']!)
  if (!(end >= 0 && end <= highWatermark)) return end
  const { offset: start } = await questions.offsetAt(partitionId, timestamps['earliest']!)
  await context.cluster.change({
    type: 'moveArchiveStarts',
    version: 1,
    topicId,
    starts: [[number, Math.max(start, end)]],
  })
  return end
}
