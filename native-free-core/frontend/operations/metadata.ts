/**
 * Metadata: which brokers and topics there are.
 * Runs on: front-end threads. Touches: the metadata's image.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import { list, optional, topic } from '../requests/json-rules.js'
import { partitionInfosOf } from '../requests/partition-leaders.js'
import type { Operation } from './operation.js'

export const metadata: Operation<codecs.MetadataRequest, codecs.MetadataResponse> = {
  name: 'Metadata',
  read: codecs.readMetadataRequest,
  write: codecs.writeMetadataResponse,
  json: {
    rules: { topics: optional(list(topic, fixedLimits.requestElements)) },
    read(fields) {
      const names = fields['topics'] as string[] | undefined
      return { all: names === undefined, names: names ?? [] }
    },
    write: ({ clusterId, version, brokers, topics }) => ({
      clusterId,
      version,
      brokers,
      topics: topics.map(({ name, topicId, partitions }) => ({ topic: name, topicId, partitions })),
    }),
  },
  run(services, caller, request) {
    const { authorize, cluster } = services.context
    const image = cluster.image()
    const row = rowOf('Metadata')
    const mayDescribe = (name: string): boolean => authorize(caller.principal, row.operation, row.resource, name)
    // Topics that the principal may not see are omitted from "all", and refused when requested by name.
    const names = new Set(request.names)
    if (!request.all) for (const name of names) services.admission.rights.enforce(caller, row, name)
    const topics = request.all
      ? image.topics.filter((one) => one.isInternal !== true && mayDescribe(one.name))
      : Array.from(names).flatMap((name) => image.topicByName(name) ?? [])
    refuseTooManyPartitions(topics)
    const brokers = image.brokers.map(({ brokerId, host, port }) => ({ brokerId, host, port }))
    const infos = topics.map((one) => ({
      name: one.name,
      topicId: one.topicId,
      partitions: partitionInfosOf(cluster, one),
    }))
    return { clusterId: image.clusterId, version: image.version, brokers, topics: infos }
  },
}

/** The size is limited because an answer is written in a single turn. */
function refuseTooManyPartitions(topics: readonly TopicImage[]): void {
  let count = 0
  for (const { partitions } of topics) count += partitions.length
  if (count <= fixedLimits.metadataPartitions) return
  const most = fixedLimits.metadataPartitions
  const what = `${topics.length} topics have ${count} partitions, and an answer at most ${most}; ask for fewer by name`
  throw new StreamBusError('INVALID_REQUEST', what)
}
