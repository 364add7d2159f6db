/**
 * DescribeCopies and ListPartitions: the copies of topics and partitions. Both answer while brokers are down.
 * Runs on: front-end threads. Touches: the metadata's image, the rings through FrontEndServices.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import { copiesOf, topicCopiesOf } from '../figures/copies.js'
import type { FrontEndServices } from '../front-end-services.js'
import { checkLimit } from './list-topics.js'
import type { Operation } from './operation.js'

type Standing = Pick<codecs.PartitionSummary, 'logStartOffset' | 'highWatermark' | 'sizeBytes' | 'segmentCount'>

const copiesRow = rowOf('DescribeCopies')
const unknown: Standing = { logStartOffset: -1, highWatermark: -1, sizeBytes: -1, segmentCount: -1 }

export const describeCopies: Operation<codecs.DescribeCopiesRequest, codecs.DescribeCopiesResponse> = {
  name: 'DescribeCopies',
  read: codecs.readDescribeCopiesRequest,
  write: codecs.writeDescribeCopiesResponse,
  run(services, caller, { names }) {
    services.admission.admit(caller, 'DescribeCopies')
    if (names.length > fixedLimits.listItems) {
      const what = `names has ${names.length} topics; expected at most ${fixedLimits.listItems}`
      throw new StreamBusError('INVALID_REQUEST', what)
    }
    const { authorize, cluster } = services.context
    const topics = [...new Set(names)]
      .filter((name) => authorize(caller.principal, copiesRow.operation, copiesRow.resource, name))
      .flatMap((name) => cluster.image().topicByName(name) ?? [])
    return { topics: topics.map((topic) => topicCopiesOf(cluster, topic)) }
  },
}

export const listPartitions: Operation<codecs.ListPartitionsRequest, codecs.ListPartitionsResponse> = {
  name: 'ListPartitions',
  read: codecs.readListPartitionsRequest,
  write: codecs.writeListPartitionsResponse,
  async run(services, caller, { name, skip, limit }) {
    services.admission.rights.enforce(caller, rowOf('ListPartitions'), name)
    const topic = services.topicNamed(caller, name)
    checkLimit(limit)
    services.admission.capacity.enforce(caller, 'ListPartitions')
    const items = topic.partitions.slice(skip, skip + limit).map(async (one): Promise<codecs.PartitionSummary> => {
      const { partition, partitionId } = one
      const { leader, copies } = copiesOf(services.context.cluster, topic, one)
      return { partition, partitionId, leader, copies, ...(await standingOf(services, partitionId)) }
    })
    return { total: topic.partitions.length, items: await Promise.all(items) }
  },
}

async function standingOf({ context, questions }: FrontEndServices, partitionId: number): Promise<Standing> {
  if (context.router.forwarder?.obstacleOf(partitionId) !== undefined) return unknown
  // One partition's failure must not hide the others. Its row says that nothing is known.
  const state = await questions.describe(partitionId).catch(() => unknown)
  const { logStartOffset, highWatermark, sizeBytes, segmentCount } = state
  return { logStartOffset, highWatermark, sizeBytes, segmentCount }
}
