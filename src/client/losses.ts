/**
 * Finds out what a change would destroy, so that the command line, the console and the operator can ask first.
 * Runs on: main, browsers. Touches: the client's connection.
 */
import type { RecordCount } from '#core/archive/archive-api.js'
import { brokerConfigTable } from '#core/base/config/broker-config.js'
import { formatQuantity, parseQuantity } from '#core/base/config/quantity.js'
import { totalOf } from '#core/client/record-total.js'
import {
  Api,
  type PartitionLag,
  readPreviewTopicConfigResponse,
  writePreviewTopicConfigRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { countProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import type { Client } from './client.js'
import type { Call } from './connection.js'
import { manageArchive } from './manage-requests.js'
import { configEntriesOf, type TopicConfigs } from './topic-configs.js'

export interface ConfigLoss extends RecordCount {
  /** Such as `retention.ms=30ms`. */
  readonly causes: string
}

/** The settings by which a broker of 0.26 may delete records. */
const mayDelete = /^(retention\.|cleanup\.policy|min\.compaction\.lag|remote\.storage|migrating)/

/** Returns undefined if the change deletes nothing. Rejects as `alterTopicConfig` would. */
export async function lossOfConfig(
  client: Client,
  name: string,
  changes: TopicConfigs,
): Promise<ConfigLoss | undefined> {
  const configs = configEntriesOf(changes)
  const { connection } = client
  const isKnown = (): boolean => connection.hello!.protocolVersion >= countProtocolVersion
  const call: Call<ReturnType<typeof readPreviewTopicConfigResponse> | undefined> = {
    // A broker of 0.26 would close the connection at the message.
    get api() {
      return isKnown() ? Api.PreviewTopicConfig : Api.Ping
    },
    write: (writer) => isKnown() && writePreviewTopicConfigRequest(writer, { name, configs }),
    read: (reader) => (isKnown() ? readPreviewTopicConfigResponse(reader) : undefined),
    isRepeatable: true,
  }
  const preview = await connection.request(call, {})
  const causes = preview?.causes ?? configs.filter((entry) => mayDelete.test(entry.name))
  if (causes.length === 0) return undefined
  const { records, isExact } = preview ?? (await client.admin().countRecords(name))
  if (records === 0) return undefined
  return { records, isExact, causes: causes.map((entry) => `${entry.name}=${entry.value}`).join(', ') }
}

/**
 * Says which backups a change of the broker's settings gives up, or returns undefined. Null stands for a setting that
 * is removed, which counts as its default.
 */
export async function lossOfBrokerConfig(
  client: Client,
  changes: Readonly<Record<string, string | null>>,
): Promise<string | undefined> {
  const text = changes['backupRetentionMs']
  if (text === undefined) return undefined
  const row = brokerConfigTable.backupRetentionMs
  const keptMs = text === null ? Number(row.defaultValue) : (parseQuantity(text.trim(), 'ms') ?? Number(text))
  // The broker refuses the value.
  if (!(keptMs >= row.min!)) return undefined
  const entries = await client.admin().describeBrokerConfig(['backupRetentionMs', 'archiveUrl'])
  const inForce = (wanted: string): string => entries.find(({ key }) => key === wanted)!.value
  if (inForce('archiveUrl') === '' || keptMs >= Number(inForce('backupRetentionMs'))) return undefined
  const list = await manageArchive(client, 'list', {}).catch(() => undefined)
  const beforeMs = Date.now() - keptMs
  if (list?.points.every(({ timeMs }) => timeMs >= beforeMs)) return undefined
  const lost = new Set(list?.deleted.filter(({ deletedMs }) => deletedMs < beforeMs).map(({ name }) => name))
  const topics = lost.size === 0 ? '' : `, with the last copy of ${lost.size} deleted topic${lost.size > 1 ? 's' : ''}`
  return `the backups that are older than ${formatQuantity(keptMs, 'ms')}${topics}`
}

export interface Move {
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly to: number
}

/** Counts the records that a group passes in each move, and how many in all it skips and reads again. */
export async function effectOfMoves(client: Client, moves: readonly Move[], signal?: AbortSignal) {
  const counts = new Map<Move, RecordCount>()
  for (const topic of new Set(moves.map((move) => move.topic))) {
    const own = moves.filter((move) => move.topic === topic)
    const ranges = own.map(({ partition, from, to }) => {
      return { partition, fromOffset: Math.min(from, to), endOffset: Math.max(from, to) }
    })
    const { partitions } = await client.admin().countRecords(topic, { ranges, signal })
    for (const [index, move] of own.entries()) counts.set(move, partitions[index]!)
  }
  const totalIn = (some: readonly Move[]): RecordCount => totalOf(some.map((move) => counts.get(move)!))
  return {
    counts: moves.map((move) => counts.get(move)!),
    again: totalIn(moves.filter(({ from, to }) => to < from)),
    skipped: totalIn(moves.filter(({ from, to }) => to > from)),
  }
}

/** Without its positions, a group repeats the records that it has read, or skips those that are left. */
export async function progressOf(client: Client, partitions: readonly PartitionLag[], signal?: AbortSignal) {
  const moves = partitions.map(({ topic, partition, committedOffset }) => {
    return { topic, partition, from: Math.max(0, committedOffset), to: 0 }
  })
  const left = totalOf(partitions.map(({ lagRecords: records, isExact }) => ({ records, isExact })))
  return { read: (await effectOfMoves(client, moves, signal)).again, left }
}
