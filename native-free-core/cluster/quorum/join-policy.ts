/**
 * Admission: whether a broker that knows the cluster's secret may take part. A refused broker gets no link, so it
 * votes neither on metadata nor in any set.
 * Runs on: main. Touches: nothing.
 */
import { oldestFeatureLevel, oldestRelease } from '#core/version.js'
import { copyIdOf } from '../placement/cluster-image.js'
import { type Registration, registrationShape, whyIdIsTaken } from '../metadata/broker-commands.js'
import type { MetadataImage } from '../metadata/metadata-image.js'
import type { FolderFacts } from './quorum-control.js'

/** What a broker states in its hello. Newer releases may add fields. */
export interface Identity extends Registration, FolderFacts {
  /** Its clusterPeers, sorted and joined by commas. */
  readonly founders: string
}

/** What the admitting broker knows. It may be behind, so it bans a broker only if no newer image would admit it. */
export interface AdmissionContext {
  readonly own: Identity
  readonly image: MetadataImage | undefined
  readonly voters: readonly number[]
}

const identityShape = { ...registrationShape, state: 'text', clusterId: 'text', raftId: 'count', founders: 'text' }
const startEmpty = 'Move the data folder aside and start the broker with an empty one'

export function readIdentity(value: unknown): Identity | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const isWhole = Object.entries(identityShape).every(([name, type]) => {
    const field = (value as Record<string, unknown>)[name]
    return type === 'text' ? typeof field === 'string' : Number.isSafeInteger(field)
  })
  return isWhole ? (value as Identity) : undefined
}

/** Returns the reason and the remedy, or undefined if the broker is admitted. */
export function refusalOf(peer: Identity, { own, image, voters }: AdmissionContext): string | undefined {
  if (isOfOtherCluster(peer, own)) {
    return (
      `broker ${peer.brokerId} belongs to cluster ${peer.clusterId}, and broker ${own.brokerId} to cluster ` +
      `${own.clusterId}. Check clusterPeers and dataFolder of both`
    )
  }
  if (peer.featureLevel < oldestFeatureLevel) {
    return (
      `broker ${peer.brokerId} runs release ${peer.release}, but its peers need ${oldestRelease} or later. ` +
      `Upgrade all brokers to ${oldestRelease} first, or stop them all and upgrade them together`
    )
  }
  if (image === undefined) return undefined
  const ban = whyBanned(peer, image, voters)
  if (ban !== undefined) return `broker ${peer.brokerId} can't take part in the cluster: ${ban}`
  return peer.state === 'empty' ? whyIdIsTaken(image.brokerById(peer.brokerId), peer) : undefined
}

/**
 * Whether the refused broker must stop. One of another cluster goes on, because the fault may be this broker's. So does
 * one that is too old, because otherwise the first upgraded broker would stop all the others.
 */
export function isBanned(peer: Identity, { own, image, voters }: AdmissionContext): boolean {
  if (isOfOtherCluster(peer, own) || peer.featureLevel < oldestFeatureLevel) return false
  return image !== undefined && whyBanned(peer, image, voters) !== undefined
}

function isOfOtherCluster(peer: Identity, own: Identity): boolean {
  return peer.raftId !== 0 && own.raftId !== 0 && peer.clusterId !== own.clusterId
}

function whyBanned(peer: Identity, image: MetadataImage, voters: readonly number[]): string | undefined {
  const { featureLevel, nextCopyNumber } = image.cluster!
  if (peer.featureLevel < featureLevel) {
    const knows = `its release ${peer.release} knows feature level ${peer.featureLevel}`
    return `${knows}, and the cluster uses ${featureLevel}. Upgrade it to the release of the other brokers`
  }
  const known = image.brokerById(peer.brokerId)
  const isKnownFolder = known?.storageId === peer.storageId
  // A running broker's new state can reach the image before it reaches the link.
  if (isKnownFolder && peer.incarnation === known.incarnation) return undefined
  if (peer.state === 'alone') return `its data folder holds the data of a broker on its own. ${startEmpty}`
  const isNewerThanImage = peer.raftId >= copyIdOf(nextCopyNumber, 0)
  if ((peer.state === 'empty' && !isKnownFolder) || isNewerThanImage) return undefined
  if (known === undefined) {
    // The quorum may need this broker's vote to remove it as a voter.
    if (voters.includes(peer.raftId)) return undefined
    return 'it was removed. To add it again, start it with an empty data folder'
  }
  if (!isKnownFolder) {
    return `its data folder (storage id ${peer.storageId}) was replaced or given up as lost. ${startEmpty}`
  }
  if (peer.generation >= (known.generation ?? 0)) return undefined
  const generations = `generation ${peer.generation}, but the broker has reached ${known.generation}`
  return `its data folder is an old copy (${generations}). ${startEmpty}, or with the one that ran last`
}
