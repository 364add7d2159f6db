/**
 * Which data folders a broker may open.
 * Runs on: the metadata worker, the command line. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type BrokerMeta, brokerMetaName, clusterDataFormat } from '#core/base/config/broker-meta.js'

export interface FolderClaim {
  readonly brokerId: number
  readonly hasClusterPeers: boolean
}

/** Checks a folder that has a broker.meta. Throws DATA_FOLDER_UNUSABLE. */
export function checkFolderOwner(folder: string, known: BrokerMeta, { brokerId, hasClusterPeers }: FolderClaim): void {
  if (known.format === clusterDataFormat && !hasClusterPeers) {
    const what = `the data folder ${folder} belongs to cluster ${known.clusterId}, but clusterPeers is not set`
    throw new StreamBusError('DATA_FOLDER_UNUSABLE', what, {
      remedy: 'Set clusterPeers and clusterSecret as on the other brokers, or give this broker another dataFolder.',
    })
  }
  if (known.brokerId === brokerId) return
  throw new StreamBusError(
    'DATA_FOLDER_UNUSABLE',
    `the data folder ${folder} belongs to broker ${known.brokerId}; this broker's brokerId is ${brokerId}`,
    {
      remedy:
        `If this is broker ${known.brokerId}, set brokerId: ${known.brokerId}. ` +
        'If not, give it its own dataFolder, new or empty.',
    },
  )
}

/** Names that don't suggest that the folder is someone else's: our own, those of file systems, and hidden ones. */
const harmlessName = /^(journals|metadata|topics|broker\.(clock|lock|meta).*|lost\+found|\..*)$/

/**
 * Checks a folder that has no broker.meta. `list` returns nothing for a missing folder. Throws DATA_FOLDER_UNUSABLE.
 */
export function checkFolderIsUnused(folder: string, list: (folder: string) => readonly string[]): void {
  // `data` is a common name: a broker that starts with its defaults must not mix its files with somebody else's.
  const other = list(folder).find((name) => !harmlessName.test(name))
  if (other !== undefined) {
    throw new StreamBusError('DATA_FOLDER_UNUSABLE', `${folder} holds ${other}, and is no data folder of StreamBus`, {
      remedy: 'Set dataFolder (or STREAMBUS_DATA_FOLDER) to a folder that is new or empty.',
    })
  }
  // Refuse to start afresh on top of data whose broker.meta is missing, because that data would be lost.
  const journals = `${folder}/journals`
  if (list(journals).length === 0) return
  throw new StreamBusError('DATA_FOLDER_UNUSABLE', `${journals} holds journals, but ${brokerMetaName} is missing`, {
    remedy: `Restore ${folder}/${brokerMetaName} from a copy, or give the broker another dataFolder.`,
  })
}
