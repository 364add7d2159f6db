/**
 * What one command changed in the metadata, as the state machine finds it and every thread applies it to its image.
 * Runs on: every thread. Touches: nothing.
 *
 * Between threads, changes travel as JSON: a new topic of 10 partitions takes about 350 bytes.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { ClusterImage } from '../placement/cluster-image.js'
import {
  type BrokerImage,
  decodeTopic,
  type EncodedTopic,
  encodeTopic,
  type PartitionImage,
  type TopicImage,
} from './metadata-image.js'

export interface MetadataChange {
  /** The version of the image that it changes. */
  readonly previousVersion: number
  readonly version: number
  /** New, or at another address. */
  readonly broker?: BrokerImage
  readonly removedBroker?: number
  /** New, or with other entries. */
  readonly topic?: TopicImage
  readonly cluster?: ClusterImage
  /** Partitions with another set, broker or move. */
  readonly moved?: readonly { readonly topicId: Uuid; readonly partitions: readonly PartitionImage[] }[]
  readonly deletedTopic?: Uuid
  /** Topics that were deleted up to this version are remembered no more. */
  readonly forgottenVersion?: number
  readonly nextPartitionId?: number
  readonly nextProducerId?: number
}

type EncodedChange = Omit<MetadataChange, 'topic'> & { readonly topic?: EncodedTopic }

export function encodeChanges(changes: readonly MetadataChange[]): string {
  const encoded = changes.map(
    ({ topic, ...rest }): EncodedChange => (topic === undefined ? rest : { ...rest, topic: encodeTopic(topic) }),
  )
  return JSON.stringify(encoded)
}

/** Of `encodeChanges` in this process: it is not checked. */
export function decodeChanges(text: string): readonly MetadataChange[] {
  return (JSON.parse(text) as readonly EncodedChange[]).map(({ topic, ...rest }) =>
    topic === undefined ? rest : { ...rest, topic: decodeTopic(topic) },
  )
}
