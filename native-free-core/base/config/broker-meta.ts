/**
 * The text of data/broker.meta: whose data folder this is, and in which format.
 * Runs on: main (reads) and the metadata worker (reads, writes). Touches: the text it is given.
 *
 *   streambus data folder
 *   format 1
 *   cluster 0123456789abcdef0123456789abcdef
 *   broker 0
 *   writer 0.1.0
 *
 * In a cluster the format is 2, and the lines `storage`, `raft` and `generation` follow.
 */
import { isUuid, type Uuid } from '../bytes/uuid.js'
import { StreamBusError } from '../errors/streambus-error.js'

export const brokerMetaName = 'broker.meta'
export const brokerLockName = 'broker.lock'
export const dataFormat = 1
/** Releases without clusters refuse it. */
export const clusterDataFormat = 2
const magicLine = 'streambus data folder'

export interface BrokerMeta {
  readonly format: number
  readonly clusterId: Uuid
  readonly brokerId: number
  /** The release that wrote here last. */
  readonly writer: string
  /** A random id that distinguishes this folder from others that the broker has had. */
  readonly storageId?: string
  readonly raftId?: number
  readonly generation?: number
}

export function formatBrokerMeta(meta: BrokerMeta): string {
  const { format, clusterId, brokerId, writer, storageId, raftId, generation } = meta
  const fields = { format, cluster: clusterId, broker: brokerId, writer, storage: storageId, raft: raftId, generation }
  const lines = Object.entries(fields).map(([name, value]) => (value === undefined ? '' : `${name} ${value}\n`))
  return `${magicLine}\n${lines.join('')}`
}

/** Throws DATA_FORMAT_TOO_NEW, or DATA_FOLDER_UNUSABLE if the text is malformed. `path` is used in error messages. */
export function parseBrokerMeta(text: string, path: string): BrokerMeta {
  const lines = text.split('\n')
  const field = (name: string): string =>
    lines.find((line) => line.startsWith(`${name} `))?.slice(name.length + 1) ?? ''
  const format = Number(field('format'))
  if (lines[0] !== magicLine || !Number.isInteger(format) || format < 1) throw unreadable(path, lines[0] ?? '')
  if (format > clusterDataFormat) {
    throw new StreamBusError(
      'DATA_FORMAT_TOO_NEW',
      `${path}: the data folder has format ${format}, written by version ${field('writer')}; this version knows ` +
        `formats up to ${clusterDataFormat}`,
      { remedy: `Start version ${field('writer')} or a newer one.` },
    )
  }
  const brokerId = Number(field('broker'))
  if (!isUuid(field('cluster')) || !/^\d+$/.test(field('broker'))) throw unreadable(path, text.slice(0, 80))
  if (!/^\d*$/.test(field('raft') + field('generation'))) throw unreadable(path, text.slice(-80))
  return {
    format,
    clusterId: field('cluster'),
    brokerId,
    writer: field('writer'),
    ...(field('storage') === '' ? {} : { storageId: field('storage') }),
    ...(field('raft') === '' ? {} : { raftId: Number(field('raft')) }),
    ...(field('generation') === '' ? {} : { generation: Number(field('generation')) }),
  }
}

function unreadable(path: string, found: string): StreamBusError {
  return new StreamBusError('DATA_FOLDER_UNUSABLE', `${path} is not a description of a data folder: "${found}"`, {
    remedy: `Restore ${brokerMetaName} from a copy, or give the broker another dataFolder.`,
  })
}
