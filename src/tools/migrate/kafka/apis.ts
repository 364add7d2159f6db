/**
 * The requests that a migration sends, and their frames.
 * Runs on: main. Touches: one writer for all requests.
 */
import { migrationLimits } from '#core/base/config/migration-limits.js'
import { ForeignReader, zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { PartsWriter } from '#core/wire/kafka/parts-writer.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'

/** Each API with the lowest and the highest version for which our requests are valid. */
export const apis = {
  ApiVersions: [kafka.apiVersionsMessage, 0, 0],
  SaslHandshake: [kafka.saslHandshakeMessage, 1, 1],
  SaslAuthenticate: [kafka.saslAuthenticateMessage, 0, 2],
  Metadata: [kafka.metadataMessage, 4, 12],
  ListOffsets: [kafka.listOffsetsMessage, 2, 7],
  Fetch: [kafka.fetchMessage, 4, 13],
  Produce: [kafka.produceMessage, 3, 9],
  InitProducerId: [kafka.initProducerIdMessage, 0, 4],
  DeleteRecords: [kafka.deleteRecordsMessage, 0, 2],
  CreateTopics: [kafka.createTopicsMessage, 5, 7],
  CreatePartitions: [kafka.createPartitionsMessage, 0, 3],
  DescribeConfigs: [kafka.describeConfigsMessage, 1, 4],
  IncrementalAlterConfigs: [kafka.incrementalAlterConfigsMessage, 0, 1],
  DescribeLogDirs: [kafka.describeLogDirsMessage, 1, 4],
  DescribeAcls: [kafka.describeAclsMessage, 1, 3],
  CreateAcls: [kafka.createAclsMessage, 1, 3],
  DescribeClientQuotas: [kafka.describeClientQuotasMessage, 0, 1],
  AlterClientQuotas: [kafka.alterClientQuotasMessage, 0, 1],
  DescribeUserScramCredentials: [kafka.describeUserScramCredentialsMessage, 0, 0],
  FindCoordinator: [kafka.findCoordinatorMessage, 0, 3],
  ListGroups: [kafka.listGroupsMessage, 0, 5],
  DescribeGroups: [kafka.describeGroupsMessage, 0, 5],
  OffsetFetch: [kafka.offsetFetchMessage, 2, 7],
  OffsetCommit: [kafka.offsetCommitMessage, 2, 8],
} as const

type Codecs = typeof kafka
export type ApiName = keyof typeof apis
/** Fields that are left out have their defaults. */
export type RequestOf<Name extends ApiName> = Partial<ReturnType<Codecs[`default${Name}Request`]>>
export type ResponseOf<Name extends ApiName> = ReturnType<Codecs[`default${Name}Response`]>

/**
 * From version 13, Fetch identifies topics only by id. A cluster on an old inter-broker protocol offers that version
 * but has no topic ids.
 */
export function highestVersionOf<Name extends ApiName>(name: Name, fields: RequestOf<Name>): number {
  const lacksId = name === 'Fetch' && (fields as RequestOf<'Fetch'>).topics?.some(({ topicId }) => topicId === zeroUuid)
  return lacksId === true ? 12 : apis[name][2]
}

const codecs: Codecs = { ...kafka }
const writer = new PartsWriter()
const clientId = 'streambus-migrate'

export function requestFrame<Name extends ApiName>(
  name: Name,
  version: number,
  correlationId: number,
  fields: RequestOf<Name>,
): Uint8Array[] {
  const [{ key, flexibleFrom }] = apis[name]
  writer.begin()
  writer.int16(key)
  writer.int16(version)
  writer.int32(correlationId)
  writer.string(clientId, false)
  if (version >= flexibleFrom) writer.uvarint(0)
  const request = { ...codecs[`default${name as ApiName}Request`](), ...fields }
  // The compiler can't pair the name with its codec.
  codecs[`write${name as ApiName}Request`](writer, version, request as never)
  return writer.finish()
}

/** `frame` begins with the correlation id. Throws StreamBusError. */
export function readResponse<Name extends ApiName>(name: Name, version: number, frame: Uint8Array): ResponseOf<Name> {
  const reader = new ForeignReader(frame, 4, migrationLimits.responseElements)
  if (version >= apis[name][0].flexibleFrom) reader.skipTags()
  return codecs[`read${name as ApiName}Response`](reader, version) as ResponseOf<Name>
}
