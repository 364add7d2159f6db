/**
 * Opens the data folder exclusively for this broker: takes the lock, checks broker.meta, and checks that the folder is
 * writable.
 * Runs on: metadata worker, before anything else is read there. Touches: broker.meta, the folder's lock.
 */
import { randomBytes } from 'node:crypto'
import type { Uuid } from '#core/base/bytes/uuid.js'
import {
  brokerMetaName,
  type BrokerMeta,
  dataFormat,
  formatBrokerMeta,
  parseBrokerMeta,
} from '#core/base/config/broker-meta.js'
import { checkFolderIsUnused, checkFolderOwner } from '#core/cluster/metadata/data-folder-rules.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { releaseVersion } from '#core/version.js'
import { type Disk, systemErrorCode } from './disk.js'
import { type FolderLock, lockFolder } from './folder-lock.js'
import { folderOf } from './journal-file.js'
import { readText, writeText } from './small-files.js'

export interface DataFolderIdentity {
  readonly brokerId: number
  /** Used if the folder has no cluster id yet. */
  readonly clusterId: Uuid
  /** Distinguishes two openings by the same process. Generated if absent. */
  readonly lockToken?: string | undefined
  /** The tokens of this process's earlier openings that ended without releasing their lock. */
  readonly endedLockTokens?: readonly string[] | undefined
  /** Present when the broker has clusterPeers. */
  readonly cluster?: object
}

export interface OpenDataFolder extends Pick<FolderLock, 'renew' | 'unlock'> {
  readonly clusterId: Uuid
  /** The folder was new. */
  readonly created: boolean
}

const folders = ['journals', 'metadata', 'topics']

/** Throws DATA_FOLDER_IN_USE, DATA_FOLDER_UNUSABLE or DATA_FORMAT_TOO_NEW. */
export function openDataFolder(disk: Disk, folder: string, identity: DataFolderIdentity): OpenDataFolder {
  usable(folder, () => disk.makeFolder(folder))
  const token = identity.lockToken ?? randomBytes(8).toString('hex')
  const { verify, renew, unlock } = usable(folder, () =>
    lockFolder(disk, folder, token, identity.endedLockTokens ?? []),
  )
  try {
    const known = readMeta(disk, folder)
    if (known === undefined) checkFolderIsUnused(folder, (one) => (disk.exists(one) ? disk.list(one) : []))
    else checkFolderOwner(folder, known, { ...identity, hasClusterPeers: identity.cluster !== undefined })
    usable(folder, () => {
      for (const name of folders) disk.makeFolder(`${folder}/${name}`)
      if (known === undefined) syncNamesAbove(disk, folder)
      // Sync at every start, because the process that created a name may have been killed before syncing it.
      disk.syncFolder(folder)
      writeMeta(disk, folder, known, identity)
    })
    verify()
    return { clusterId: known?.clusterId ?? identity.clusterId, created: known === undefined, renew, unlock }
  } catch (error) {
    unlock()
    throw error
  }
}

/** A new folder is durable only once the names on the path to it are. */
function syncNamesAbove(disk: Disk, folder: string): void {
  for (let at = folder; at !== folderOf(at); at = folderOf(at)) {
    try {
      disk.syncFolder(folderOf(at))
    } catch (error) {
      // If this user can't read a folder, it hasn't created anything in it.
      if (!isRefusal(systemErrorCode(error))) throw error
    }
  }
}

function isRefusal(code: string | undefined): boolean {
  return code === 'EACCES' || code === 'EPERM' || code === 'EROFS'
}

/** Runs `action`, and reports a system error as an unusable data folder. */
function usable<T>(folder: string, action: () => T): T {
  try {
    return action()
  } catch (error) {
    if (StreamBusError.is(error) && error.name !== 'KAFKA_STORAGE_ERROR') throw error
    const { message, remedy } = StreamBusError.from(error)
    throw new StreamBusError('DATA_FOLDER_UNUSABLE', `the data folder ${folder} can't be used: ${message}`, {
      cause: error,
      remedy,
    })
  }
}

export function holdsTopics(disk: Disk, folder: string): boolean {
  return disk.exists(`${folder}/topics`) && disk.list(`${folder}/topics`).length > 0
}

// ---- broker.meta

export function readMeta(disk: Disk, folder: string): BrokerMeta | undefined {
  const path = `${folder}/${brokerMetaName}`
  if (!disk.exists(path)) return undefined
  return parseBrokerMeta(readText(disk, path), path)
}

function writeMeta(disk: Disk, folder: string, known: BrokerMeta | undefined, identity: DataFolderIdentity): void {
  if (known?.writer === releaseVersion) return
  const { clusterId, brokerId } = identity
  replaceMeta(disk, folder, { format: dataFormat, clusterId, brokerId, ...known, writer: releaseVersion })
}

export function replaceMeta(disk: Disk, folder: string, meta: BrokerMeta): void {
  const path = `${folder}/${brokerMetaName}`
  if (disk.exists(`${path}.new`)) disk.remove(`${path}.new`)
  writeText(disk, `${path}.new`, formatBrokerMeta(meta), true)
  disk.rename(`${path}.new`, path)
  disk.syncFolder(folder)
}
