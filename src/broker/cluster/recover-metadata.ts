/**
 * The last resort when the metadata has lost its majority for good: makes a stopped broker the only voter.
 * Runs on: main of the command line. Touches: broker.meta (reads), a metadata worker of its own.
 */
import { readFile } from 'node:fs/promises'
import { resolve as absolute } from 'node:path'
import { brokerMetaName, parseBrokerMeta } from '#core/base/config/broker-meta.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromMetadata } from '#core/cluster/metadata/metadata-control.js'
import type { MetadataRecovery } from '#core/cluster/quorum/quorum-control.js'
import { startMetadataEarly } from '../threads/early-metadata.js'

/** Throws DATA_FOLDER_IN_USE while the broker runs. */
export async function recoverMetadata(
  folder: string,
  recover: { readonly lost: readonly number[]; readonly isDryRun: boolean },
): Promise<MetadataRecovery & { readonly brokerId: number }> {
  const dataFolder = absolute(folder)
  const { brokerId, clusterId } = await readMeta(`${dataFolder}/${brokerMetaName}`)
  const cluster = { electionTimeoutMs: 0, recover }
  const thread = startMetadataEarly()
  try {
    return await new Promise((resolve, reject) => {
      const onMessage = (said: FromMetadata): void => {
        if (said.kind === 'fatal') reject(StreamBusError.fromCode(said.code, said.message, said.remedy))
        if (said.kind === 'quorum' && said.message.kind === 'recovered') resolve({ brokerId, ...said.message.recovery })
      }
      thread.open({ dataFolder, brokerId, clusterId, diskModule: undefined, cluster }, { onMessage, onFailed: reject })
    })
  } finally {
    thread.send({ kind: 'stop' })
    await thread.exited
  }
}

async function readMeta(path: string) {
  const remedy = 'Name the data folder of a broker that survived, and run the command as the user who owns it.'
  const text = await readFile(path, 'utf8').catch((cause: NodeJS.ErrnoException) => {
    throw new StreamBusError('DATA_FOLDER_UNUSABLE', `${path} can't be read (${cause.code})`, { cause, remedy })
  })
  const meta = parseBrokerMeta(text, path)
  if (meta.raftId !== undefined) return meta
  throw new StreamBusError('DATA_FOLDER_UNUSABLE', `${path} belongs to a broker on its own`, { remedy })
}
