/**
 * What a running broker can find out about its machine without writing, blocking or starting a program.
 * Runs on: main. Touches: /sys and /run, and the attributes of the data and archive folders.
 */
import { existsSync } from 'node:fs'
import { readdir, readFile, stat, statfs } from 'node:fs/promises'
import { availableParallelism, hostname, release, totalmem } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArchiveUrl } from '#core/archive/archive-url.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { MachineFacts } from './inspection.js'

type FolderFacts = Pick<MachineFacts, 'volume' | 'folderError'>

const diskTimeoutMs = 2000
/** A mount that hangs keeps a thread of Node's pool, so each broker has only one probe under way. */
const probes = new WeakMap<BrokerConfig, Promise<FolderFacts>>()

export async function machineFactsOf(config: BrokerConfig): Promise<MachineFacts> {
  const probe =
    probes.get(config) ??
    folderFactsOf(config)
      .catch(({ message }: Error) => ({ folderError: message }))
      .finally(() => probes.delete(config))
  probes.set(config, probe)
  return {
    hostName: hostname(),
    platform: process.platform,
    kernel: release(),
    cores: availableParallelism(),
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
    hasTimeServer: existsSync('/run/systemd/timesync/synchronized'),
    ...(await Promise.race([probe, delay(diskTimeoutMs, undefined, { ref: false })])),
  }
}

async function folderFactsOf({ dataFolder, archiveUrl }: BrokerConfig): Promise<FolderFacts> {
  const { type, bavail, blocks } = await statfs(dataFolder)
  const { dev } = await stat(dataFolder)
  const location = archiveUrl === '' ? undefined : parseArchiveUrl(archiveUrl, 'archiveUrl')
  const archive =
    location?.kind === 'folder' ? await stat(location.path).catch(({ message }: Error) => message) : undefined
  // See makedev(3).
  const [major, minor] = [(dev >>> 8) & 0xfff, (dev & 0xff) | ((dev >>> 12) & 0xfff00)]
  const volume = {
    type,
    freeRatio: bavail / Math.max(1, blocks),
    isOnDmCrypt: await isOnDmCrypt(`/sys/dev/block/${major}:${minor}`),
    holdsArchive: typeof archive === 'object' && archive.dev === dev,
  }
  return typeof archive === 'string' ? { volume, folderError: archive } : { volume }
}

/** `device` is a folder in sysfs. A logical volume or an array counts if all devices below it do. */
export async function isOnDmCrypt(device: string): Promise<boolean> {
  if (/^CRYPT-(LUKS|PLAIN)/.test(await readFile(`${device}/dm/uuid`, 'latin1').catch(() => ''))) return true
  const below = await readdir(`${device}/slaves`).catch(() => [])
  const verdicts = await Promise.all(below.map((name) => isOnDmCrypt(`${device}/slaves/${name}`)))
  return verdicts.length > 0 && !verdicts.includes(false)
}
