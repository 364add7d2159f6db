/**
 * The snapshot with which a cluster's metadata log begins: when it is founded, and again when its majority is lost.
 * Runs on: the metadata worker, while no raft node runs. Touches: nothing.
 */
import { brokerOfCopy, copyIdOf } from '../placement/cluster-image.js'
import { afterLostDisk } from '../placement/placement-change.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Registration, registrationOf } from '../metadata/broker-commands.js'
import type { MetadataChange } from '../metadata/metadata-change.js'
import { isVoid, readEnvelope } from '../metadata/metadata-envelope.js'
import { MetadataImage } from '../metadata/metadata-image.js'
import type { RestoredRaft } from '../metadata/metadata-node.js'
import { MetadataState } from '../metadata/metadata-state.js'
import { confStateOf, EntryType, type RaftSnapshot } from '../metadata/raft/raft-types.js'
import { firstVoters } from './voters.js'

/** The lost brokers may have used numbers that the survivor never saw. Every counter leaps past them. */
const leap = 1_000_000
const producerIdLeap = 1_000_000_000

/** `restored` is the log of `founder`, which was a standalone broker. */
export function foundingSnapshot(
  restored: RestoredRaft,
  founder: number,
  founders: readonly Registration[],
  slotCount: number,
): RaftSnapshot {
  const image = imageAfter(restored)
  const index = lastEntryOf(restored).index + 1
  const featureLevel = Math.min(...founders.map((one) => one.featureLevel))
  change(image, index, { cluster: { slotCount, featureLevel, placementVersion: index, nextCopyNumber: 2, sets: [] } })
  for (const one of founders) {
    change(image, index, { broker: { ...registrationOf(one), raftId: copyIdOf(1, one.brokerId), clearedVersion: 0 } })
  }
  const inOrder = [...founders].sort((a, b) => Number(b.brokerId === founder) - Number(a.brokerId === founder))
  const voters = firstVoters(inOrder).map(({ brokerId }) => copyIdOf(1, brokerId))
  return { index, term: (restored.hardState?.term ?? 0) + 1, confState: confStateOf(voters), data: image.encode() }
}

/** Makes `raftId` the only voter, and bans the data folders of the `lost` brokers. Throws INVALID_REQUEST. */
export function survivorSnapshot(restored: RestoredRaft, raftId: number, lost: readonly number[]): RaftSnapshot {
  const image = imageAfter(restored)
  checkLoss(image, restored.snapshot.confState.voters, brokerOfCopy(raftId), lost)
  const index = lastEntryOf(restored).index + leap
  for (const brokerId of lost) {
    const broker = { ...image.brokerById(brokerId)!, storageId: '', raftId: 0 }
    change(image, index, { ...afterLostDisk(image, brokerId, index), broker })
  }
  const cluster = image.cluster!
  change(image, index, {
    cluster: { ...cluster, placementVersion: index, nextCopyNumber: cluster.nextCopyNumber + leap },
    nextPartitionId: image.nextPartitionId + leap,
    nextProducerId: image.nextProducerId + producerIdLeap,
  })
  return { index, term: (restored.hardState?.term ?? 0) + leap, confState: confStateOf([raftId]), data: image.encode() }
}

export function lastEntryOf({ snapshot, entries }: RestoredRaft): { readonly index: number; readonly term: number } {
  const { index, term } = entries.at(-1) ?? snapshot
  return { index, term }
}

function checkLoss(image: MetadataImage, voters: readonly number[], own: number, lost: readonly number[]): void {
  const others = image.brokers.map(({ brokerId }) => brokerId).filter((brokerId) => brokerId !== own)
  const wrong = lost.find((brokerId) => !others.includes(brokerId))
  if (wrong !== undefined) {
    throw new StreamBusError('INVALID_REQUEST', `broker ${wrong} is not another broker of this cluster`, {
      remedy: `This is the data folder of broker ${own}. Choose the lost brokers from ${others.join(', ')}.`,
    })
  }
  const left = voters.filter((id) => image.brokerById(brokerOfCopy(id))?.raftId === id).map(brokerOfCopy)
  const living = left.filter((brokerId) => !lost.includes(brokerId))
  if (2 * living.length <= voters.length) return
  throw new StreamBusError('INVALID_REQUEST', `the metadata still has a majority: brokers ${living.join(', ')}`, {
    remedy: 'Start those brokers. Then start the lost ones with empty data folders.',
  })
}

/** Includes entries that aren't known to be agreed, because a lost leader may have acknowledged them. */
function imageAfter({ snapshot, entries }: RestoredRaft): MetadataImage {
  const state = new MetadataState(MetadataImage.parse(snapshot.data))
  for (const { type, index, term, data } of entries) {
    if (type !== EntryType.normal || data.length === 0) continue
    const envelope = readEnvelope(data)
    if (!isVoid(envelope, term)) state.apply(envelope.command, index)
  }
  return state.image
}

function change(image: MetadataImage, version: number, what: Partial<MetadataChange>): void {
  image.apply({ ...what, previousVersion: image.version, version })
}
