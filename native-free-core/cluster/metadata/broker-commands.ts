/**
 * The commands by which brokers join a cluster, stay in it and leave it, and what each changes in the image.
 * Runs on: the metadata worker. Touches: nothing.
 */
import { type ClusterImage, copyIdOf } from '../placement/cluster-image.js'
import { afterLostDisk, holdsAnything } from '../placement/placement-change.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataChange } from './metadata-change.js'
import type { BrokerImage, MetadataImage } from './metadata-image.js'

/** The highest level that this release knows. New commands, entries and messages between brokers need a new level. */
export const knownFeatureLevel = 11

/** What a broker in a cluster states about itself. */
export interface Registration {
  readonly brokerId: number
  readonly host: string
  readonly port: number
  readonly incarnation: string
  readonly peerAddress: string
  readonly rack: string
  readonly storageId: string
  /** Increases at every start and stop, and once a minute, so an older copy of the data folder has a lower value. */
  readonly generation: number
  readonly release: string
  readonly featureLevel: number
}

/** Registers a new broker, or a known one with an empty data folder. */
export interface JoinBroker extends Registration {
  readonly type: 'joinBroker'
  readonly version: 1
}

export interface RenewBroker extends Registration {
  readonly type: 'renewBroker'
  readonly version: 1
  /** The broker's disk holds no reference to any topic that was deleted up to this image version. */
  readonly clearedVersion: number
}

/** Refused while the broker holds anything. Once the broker is removed, its data folder can never rejoin. */
export interface RemoveBroker {
  readonly type: 'removeBroker'
  readonly version: 1
  readonly brokerId: number
}

export type BrokerCommand = JoinBroker | RenewBroker | RemoveBroker
type Change = Omit<MetadataChange, 'previousVersion' | 'version'>

export const registrationShape = {
  brokerId: 'count',
  host: 'text',
  port: 'count',
  incarnation: 'text',
  peerAddress: 'text',
  rack: 'text',
  storageId: 'text',
  generation: 'count',
  release: 'text',
  featureLevel: 'count',
} as const

/** Copies only the fields of a Registration. */
export function registrationOf(given: Registration): Registration {
  const { brokerId, host, port, incarnation, peerAddress, rack, storageId, generation, release, featureLevel } = given
  return { brokerId, host, port, incarnation, peerAddress, rack, storageId, generation, release, featureLevel }
}

/** `index` is the command's index in the raft log. Throws INVALID_REQUEST. */
export function brokerChangeOf(image: MetadataImage, command: BrokerCommand, index: number): Change {
  const { cluster } = image
  if (cluster === undefined) throw refusal(`${command.type}: this broker is not in a cluster`)
  if (command.type === 'removeBroker') return remove(image, command.brokerId, index)
  if (command.featureLevel < cluster.featureLevel) {
    throw refusal(`release ${command.release} doesn't know the cluster's feature level ${cluster.featureLevel}`)
  }
  return command.type === 'joinBroker' ? join(image, cluster, command, index) : renew(image, cluster, command)
}

/**
 * An empty folder may replace a broker's disk only at that broker's address. Otherwise a new machine whose brokerId was
 * left unset would ban a broker that is merely restarting.
 */
export function whyIdIsTaken(known: BrokerImage | undefined, joiner: Registration): string | undefined {
  if (known === undefined || known.storageId === '' || known.storageId === joiner.storageId) return undefined
  if (known.peerAddress === joiner.peerAddress) return undefined
  return (
    `brokerId ${known.brokerId} belongs to the broker at ${known.peerAddress}. ` +
    `Give the broker at ${joiner.peerAddress} another brokerId and an empty data folder`
  )
}

function join(image: MetadataImage, cluster: ClusterImage, command: JoinBroker, index: number): Change {
  const known = image.brokerById(command.brokerId)
  if (known?.storageId === command.storageId) return {}
  const taken = whyIdIsTaken(known, command)
  if (taken !== undefined) throw refusal(taken)
  const raftId = copyIdOf(cluster.nextCopyNumber, command.brokerId)
  const loss = known === undefined ? {} : afterLostDisk(image, known.brokerId, index)
  return {
    ...loss,
    broker: { ...known, ...registrationOf(command), raftId, clearedVersion: index },
    cluster: { ...(loss.cluster ?? cluster), nextCopyNumber: cluster.nextCopyNumber + 1 },
  }
}

function renew(image: MetadataImage, cluster: ClusterImage, command: RenewBroker): Change {
  const known = image.brokerById(command.brokerId)
  if (known?.storageId !== command.storageId || command.generation < (known.generation ?? 0)) {
    throw refusal(`renewBroker: this is not the data folder on which broker ${command.brokerId} ran last`)
  }
  const clearedVersion = Math.max(command.clearedVersion, known.clearedVersion ?? 0)
  const broker = { ...known, ...registrationOf(command), clearedVersion }
  const brokers = image.brokers.map((one) => (one === known ? broker : one))
  const featureLevel = Math.min(...brokers.map((one) => one.featureLevel ?? 0))
  return {
    broker,
    forgottenVersion: Math.min(...brokers.map((one) => one.clearedVersion ?? 0)),
    ...(featureLevel > cluster.featureLevel ? { cluster: { ...cluster, featureLevel } } : {}),
  }
}

function remove(image: MetadataImage, brokerId: number, index: number): Change {
  if (image.brokerById(brokerId) === undefined) throw refusal(`the cluster has no broker ${brokerId}`)
  if (image.brokers.length === 1) throw refusal(`broker ${brokerId} is the last of its cluster`)
  if (holdsAnything(image, brokerId)) throw refusal(`broker ${brokerId} still holds copies; drain it first`)
  return { ...afterLostDisk(image, brokerId, index), removedBroker: brokerId }
}

function refusal(message: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', message)
}
