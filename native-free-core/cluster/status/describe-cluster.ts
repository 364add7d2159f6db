/**
 * Builds the document that `cluster status`, the console and the metrics show.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerImage, PartitionPlace } from '../metadata/metadata-image.js'
import { PlacementIndex } from '../placement/placement-index.js'
import type { BrokerStatus, ClusterDocument, CopyStatus, MoveStatus, SetStatus } from './cluster-document.js'
import { brokerOfCopy, type SetImage, type SetMember } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import type { Minority } from '../reports/leaders.js'
import { homeOf } from '../placement/partition-load.js'
import type { PeerLink } from '../reports/peers.js'
import { brokersAt, holdsAnything } from '../placement/placement-change.js'
import { MemberPlan } from '../planner/plan-members.js'
import { waitingToMove } from '../planner/plan-moves.js'
import { brokenLinksOf, faultOf } from './link-faults.js'
import { isBehind, problemsOf } from './problems.js'
import { nameOf, shareOf } from './partition-counts.js'

interface Circumstances extends Pick<ClusterDocument, 'metadataLeader' | 'metadataVoters' | 'events'> {
  readonly links: readonly PeerLink[]
  readonly replaceAfterMs: number
  /** Set only while this broker has no majority. */
  readonly minority?: Minority | undefined
}

export function describeCluster(
  state: ClusterState,
  { metadataLeader, metadataVoters = [], events, links, replaceAfterMs, minority }: Circumstances,
): ClusterDocument {
  const { image, cluster } = state
  const sets = cluster.sets.filter(({ members }) => members.length > 0)
  const brokenLinks = brokenLinksOf(state)
  return {
    metadataLeader,
    metadataVoters,
    brokers: image.brokers.map((broker) => brokerStatus(state, broker, links)),
    sets: sets.map((set) => setStatus(state, set)),
    moves: [
      ...sets.flatMap((set) => memberMove(state, set, replaceAfterMs) ?? []),
      ...PlacementIndex.of(image).moving.map((place) => partitionMove(state, place)),
    ],
    waitingMoves: waitingToMove(image).length,
    isRebalancing: cluster.isRebalancing === true,
    brokenLinks,
    problems: problemsOf(state, { metadataLeader, metadataVoters, replaceAfterMs, brokenLinks, minority }),
    events,
  }
}

export function brokerStateOf(state: ClusterState, { brokerId, isDraining }: BrokerImage): BrokerStatus['state'] {
  if (!state.isUp(brokerId)) return 'down'
  if (isDraining === true) return holdsAnything(state.image, brokerId) ? 'draining' : 'drained'
  return isBehind(state, brokerId) ? 'catching up' : 'up'
}

function brokerStatus(state: ClusterState, broker: BrokerImage, links: readonly PeerLink[]): BrokerStatus {
  const { brokerId, host, port, rack = '' } = broker
  const report = state.reportOf(brokerId)
  const roundTripMs = links.find((link) => link.brokerId === brokerId && link.isUp)?.roundTripMs ?? Number.NaN
  const { leads, holds } = shareOf(state.image, brokerId, (set) => state.leaderOf(set).brokerId)
  const fault = faultOf(state, brokerId)
  return {
    brokerId,
    host,
    port,
    rack,
    release: report?.release ?? '',
    state: brokerStateOf(state, broker),
    ...(fault && { fault }),
    forMs: report?.uptimeMs ?? Math.round(state.downForMs(brokerId)),
    roundTripMs: Number.isNaN(roundTripMs) ? null : roundTripMs,
    catchUpBytesPerSecond: report?.catchUpBytesPerSecond ?? 0,
    leads: report === undefined ? 0 : leads,
    holds,
  }
}

function setStatus(state: ClusterState, set: SetImage): SetStatus {
  const { brokerId: leader, term } = state.leaderOf(set)
  const copies = set.members.map((member) => copyStatus(state, set, member)).sort((a, b) => a.brokerId - b.brokerId)
  const partitions = PlacementIndex.of(state.image).at(set).length
  return { setId: set.setId, leader, term, partitions, ...(set.isPinned === true && { isAssigned: true }), copies }
}

function maxRecords(state: ClusterState, { members }: SetImage): number {
  return Math.max(0, ...members.map((member) => state.copyOf(member)?.records ?? 0))
}

function copyStatus(state: ClusterState, set: SetImage, member: SetMember): CopyStatus {
  const brokerId = brokerOfCopy(member.raftId)
  const copy = state.copyOf(member)
  const progress = state.leadOf(set)?.members.find(({ raftId }) => raftId === member.raftId)
  const behindRecords = progress?.behindRecords ?? (copy === undefined ? 0 : maxRecords(state, set) - copy.records)
  const behind = {
    brokerId,
    behindRecords,
    behindMs: Math.round(Math.max(progress?.behindMs ?? 0, state.downForMs(brokerId))),
  }
  if (member.state === 'leaving') return { ...behind, state: 'leaving' }
  if (state.isLost(member)) return { ...behind, state: 'lost' }
  if (copy === undefined && !state.isWorking(brokerId)) return { ...behind, state: 'down' }
  if (member.state === 'joining') return { ...behind, state: 'joining' }
  return { ...behind, state: (progress ?? copy)?.isInSync === true ? 'in sync' : 'behind' }
}

function memberMove(state: ClusterState, set: SetImage, replaceAfterMs: number): MoveStatus | undefined {
  const { setId, members, replicationFactor } = set
  if (members.length <= replicationFactor && members.every((member) => member.state === 'voting')) return undefined
  const staying = members.filter((member) => member.state !== 'leaving')
  const surplus =
    staying.length > replicationFactor ? new MemberPlan(state, set, replaceAfterMs).minNeeded() : undefined
  const joining = members.filter((member) => member.state === 'joining')
  const brokers = (some: readonly SetMember[]) => some.map(({ raftId }) => brokerOfCopy(raftId))
  return {
    what: `set ${setId}`,
    from: brokers(members.filter((member) => member.state !== 'joining').slice(0, replicationFactor)),
    to: brokers(staying.filter((member) => member !== surplus)),
    progress: slowest(
      joining.map((member) => state.copyOf(member)?.records),
      maxRecords(state, set),
    ),
  }
}

function partitionMove(state: ClusterState, place: PartitionPlace): MoveStatus {
  const { source, targets } = state.progressOf(place.partition)
  const { to, phase } = place.partition.move!
  const copied =
    source === undefined
      ? 0
      : slowest(
          targets.map((target) => target?.endOffset),
          source.endOffset,
        )
  return {
    what: nameOf(place),
    from: brokersAt(state.cluster, homeOf(place.partition)),
    to: brokersAt(state.cluster, to),
    progress: phase === 'closing' ? 1 : copied,
  }
}

function slowest(ends: readonly (number | undefined)[], goal: number): number {
  return Math.min(1, ...ends.map((end) => (end ?? 0) / Math.max(1, goal)))
}
