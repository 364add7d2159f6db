/**
 * The archives of two regions, in folders or in SeaweedFS. West reads east's archive over a link that can be cut.
 * Runs on: the process of a chaos run. Touches: the run's folder; SeaweedFS and a proxy on loopback.
 */
import { randomBytes } from 'node:crypto'
import { mkdirSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { BrokerOverrides } from '#src/tools/local-cluster/local-broker.js'
import { Seaweed } from '../../support/seaweed.js'
import { TcpProxy } from '../../support/tcp-proxy.js'

export interface Stores {
  readonly east: BrokerOverrides
  readonly west: BrokerOverrides
  /** From now on, west can't reach east's archive. */
  cutLink(): void
  restoreLink(): void
  close(): Promise<void>
}

export const openStores = { folder: openFolders, s3: openBuckets }

function openFolders(folder: string): Promise<Stores> {
  const [east, west, link] = ['east', 'west', 'link'].map((name) => join(folder, `archive-${name}`))
  const urlOf = (path: string) => pathToFileURL(path).href
  for (const path of [east, west]) mkdirSync(path)
  symlinkSync(east, link)
  return Promise.resolve({
    east: { config: { archiveUrl: urlOf(east), peerArchiveUrl: urlOf(west) } },
    west: { config: { archiveUrl: urlOf(west), peerArchiveUrl: urlOf(link) } },
    cutLink: () => unlinkSync(link),
    restoreLink: () => symlinkSync(east, link),
    close: () => Promise.resolve(),
  })
}

async function openBuckets(folder: string): Promise<Stores> {
  const seaweed = await Seaweed.start()
  let isCut = false
  const link = await TcpProxy.start(seaweed.port, () => (isCut ? { cutAfterBytesUp: 0 } : {}))
  const archiveKeyFile = join(folder, 'archive.key')
  writeFileSync(archiveKeyFile, randomBytes(32).toString('hex'), { mode: 0o600 })
  const [east, west, env] = [seaweed.url('east'), seaweed.url('west'), seaweed.environment]
  const linked = east.replace(`127.0.0.1:${seaweed.port}`, link.address)
  return {
    east: { env, config: { archiveKeyFile, archiveUrl: east, peerArchiveUrl: west } },
    west: { env, config: { archiveKeyFile, archiveUrl: west, peerArchiveUrl: linked } },
    cutLink() {
      isCut = true
      link.cutAll()
    },
    restoreLink: () => void (isCut = false),
    async close() {
      await link.stop()
      await seaweed.close()
    },
  }
}
