/**
 * CountRecords: how many records a topic has, or some ranges of its offsets.
 * Runs on: front-end threads. Touches: the rings through FrontEndServices.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { topic } from '../requests/json-rules.js'
import { countsOf } from '../shards/counts.js'
import type { Operation } from './operation.js'

export const countRecords: Operation<codecs.CountRecordsRequest, codecs.CountRecordsResponse> = {
  name: 'CountRecords',
  read: codecs.readCountRecordsRequest,
  write: codecs.writeCountRecordsResponse,
  json: {
    rules: { topic },
    read: (fields) => ({ name: fields['topic'] as string, ranges: [] }),
    write: (response) => response,
  },
  async run(services, caller, { name, ranges }) {
    const { partitions } = services.topicNamed(caller, name)
    services.admission.capacity.enforce(caller, 'CountRecords')
    const wanted =
      ranges.length > 0 ? ranges : partitions.map(({ partition }) => ({ partition, fromOffset: 0, endOffset: -1 }))
    const asked = wanted.map(({ partition, fromOffset, endOffset }) => ({
      partitionId: services.partitionNamed(caller, name, partition).partitionId,
      fromOffset,
      toOffset: endOffset < 0 ? Number.POSITIVE_INFINITY : endOffset,
    }))
    const standings = await countsOf(services, caller, asked)
    const counts = wanted.map(({ partition }, index) => {
      const { records, isExact } = standings[index]!
      return { partition, records, isExact }
    })
    return { counts }
  },
}
