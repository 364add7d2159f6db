/**
 * What is wrong with a cluster, and what to do about it.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerImage } from '../metadata/metadata-image.js'
import { displacedBrokers } from '../placement/assignments.js'
import { PlacementIndex } from '../placement/placement-index.js'
import type { BrokenLink, ClusterProblem } from './cluster-document.js'
import { brokerOfCopy, type SetImage } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import type { Minority } from '../reports/leaders.js'
import { wantedFactorOf } from '../placement/partition-load.js'
import { brokersAt, holdsAnything } from '../placement/placement-change.js'
import { MemberPlan } from '../planner/plan-members.js'
import { waitingToMove } from '../planner/plan-moves.js'
import { faultOf } from './link-faults.js'
import { cutOffProblem, linkProblems, silenceOf } from './network-problems.js'
import { listed, partitionsText, spanText } from './partition-counts.js'
import { rotationProblems } from './rotation-problems.js'
import { voterProblems } from './voter-problems.js'

type Problems = Generator<ClusterProblem>

const critical = (what: string, remedy: string): ClusterProblem => ({ severity: 'critical', what, remedy })
const warning = (what: string, remedy: string): ClusterProblem => ({ severity: 'warning', what, remedy })
const note = (what: string, remedy: string): ClusterProblem => ({ severity: 'note', what, remedy })

interface ProblemInputs {
  readonly metadataLeader: number
  readonly metadataVoters: readonly number[]
  readonly replaceAfterMs: number
  readonly brokenLinks: readonly BrokenLink[]
  readonly minority: Minority | undefined
}

/** Returns the problems, worst first. A remedy that includes a command ends with it. */
export function problemsOf(state: ClusterState, situation: ProblemInputs): ClusterProblem[] {
  const { metadataLeader, replaceAfterMs, brokenLinks, minority } = situation
  if (minority?.mayOthersWork === true) return [cutOffProblem(state, minority)]
  const all = [
    ...metadataProblems(state, metadataLeader),
    ...leaderProblems(state, situation),
    ...linkProblems(state, brokenLinks),
    ...state.image.brokers.flatMap((broker) => [...brokerProblems(state, broker, situation)]),
    ...copyProblems(state, replaceAfterMs),
    ...kafkaProblems(state, 'internal', 'kafkaPort'),
    ...kafkaProblems(state, 'external', 'kafkaExternalPort'),
    ...notes(state),
    ...voterProblems(state.image.brokers, situation.metadataVoters),
    ...rotationProblems(state),
  ]
  return ['critical', 'warning', 'note'].flatMap((wanted) => all.filter(({ severity }) => severity === wanted))
}

function setsText(sets: readonly SetImage[]): string {
  return listed(
    'set',
    sets.map(({ setId }) => setId),
  )
}

function usedSets({ cluster, image }: ClusterState): SetImage[] {
  return cluster.sets.filter((set) => PlacementIndex.of(image).at(set).length > 0)
}

/**
 * Whether each of these brokers is up or known not to be running. Any other may be working in a majority that we can't
 * see.
 */
function areAccountedFor(state: ClusterState, brokerIds: readonly number[]): boolean {
  return brokerIds.every((id) => state.isUp(id) || faultOf(state, id) === 'not running')
}

function* metadataProblems(state: ClusterState, metadataLeader: number): Problems {
  if (metadataLeader >= 0) return
  const down = state.image.brokers.map(({ brokerId }) => brokerId).filter((id) => !state.isUp(id))
  const remedy =
    down.length === 0
      ? "An election takes about a second. If this lasts, read the brokers' logs."
      : areAccountedFor(state, down)
        ? 'Start the brokers that are down. If most disks are gone for good, see: ' +
          'streambus cluster recover-metadata --help'
        : 'Bring back the brokers that are away. If they are running, this broker is cut off: ask another one.'
  yield critical("The metadata has no leader: topics can't be created, and copies can't be replaced.", remedy)
}

function* leaderProblems(state: ClusterState, { brokenLinks }: ProblemInputs): Problems {
  const placementIndex = PlacementIndex.of(state.image)
  const affected = (sets: SetImage[]) =>
    `${setsText(sets)}: no writes to ${partitionsText(sets.flatMap((set) => placementIndex.at(set)))}.`
  const leaderless = usedSets(state).filter((set) => state.leaderOf(set).brokerId < 0)
  const isOut = (brokerId: number) => !state.isWorking(brokerId)
  const stuck = leaderless.filter(
    (set) =>
      state.lacksMajority(set) && set.members.some((one) => state.isLost(one) || isOut(brokerOfCopy(one.raftId))),
  )
  if (stuck.length > 0) {
    const kept = stuck.flatMap(({ members }) => members).filter((member) => !state.isLost(member))
    const needed = kept.map(({ raftId }) => brokerOfCopy(raftId)).filter(isOut)
    const back = `Bring back ${listed('broker', needed)}.`
    const first = needed.length === 0 ? 'The other copies are gone. See' : `${back} Only if that is impossible, see`
    const mayRecover = areAccountedFor(state, needed)
    yield critical(
      `No majority in ${affected(stuck)}`,
      mayRecover
        ? `${first} what a recovery would lose: streambus cluster recover-set --dry-run`
        : `${back} If a machine is gone for good, see "If a majority is lost" in docs/operating/recovery.md.`,
    )
  }
  const electing = leaderless.filter((set) => !stuck.includes(set))
  if (electing.length > 0) {
    yield critical(
      `No leader in ${affected(electing)}`,
      brokenLinks.length > 0
        ? 'An election takes about a second. If this lasts, repair the broken links.'
        : 'An election takes about a second. If this lasts, check the network between the brokers, and their logs.',
    )
  }
  if (placementIndex.lost.length > 0) {
    yield critical(
      `The only copy of ${partitionsText(placementIndex.lost)} was on a disk that is gone.`,
      'To accept the loss and continue without those records: streambus cluster recover-set',
    )
  }
}

function* brokerProblems(state: ClusterState, broker: BrokerImage, situation: ProblemInputs): Problems {
  const { brokerId, isDraining } = broker
  const name = `Broker ${brokerId}`
  const only = PlacementIndex.of(state.image).at({ brokerId })
  const outage = only.length > 0 ? critical : warning
  const offline = only.length > 0 ? ` It has the only copy of ${partitionsText(only)}.` : ''
  const trouble = state.diskProblemOf(brokerId)
  const brokenLinks = situation.brokenLinks.filter(({ from, to }) => from === brokerId || to === brokerId)
  if (isDraining === true && !holdsAnything(state.image, brokerId)) {
    yield note(`${name} is drained.`, `To take it out for good, stop it and run: streambus cluster remove ${brokerId}`)
  } else if (!state.isUp(brokerId)) {
    // A broker with a broken link is running, and the link's problem already gives the remedy.
    if (brokenLinks.length > 0 && only.length === 0) return
    const { what, remedy } = absenceOf(state, broker, situation.replaceAfterMs)
    yield outage(what + offline, remedy)
  } else if (trouble === 'disk full') {
    const [behind, caution] = isBehind(state, brokerId)
      ? [' Its copies are behind.', " Don't stop another broker until they have caught up."]
      : ['', '']
    yield outage(
      `${name} has a full disk.${behind}${offline}`,
      `Free space there, or shorten the retention of topics.${caution}`,
    )
  } else if (trouble === 'disk failed') {
    yield outage(
      `${name} can't write to its disk.${offline}`,
      'Read its log, repair or replace the disk, and restart it.',
    )
  } else if (!state.isWorking(brokerId)) {
    yield outage(
      `${name} has shards that don't answer.${offline}`,
      'Unless it is starting or stopping, check its disk.',
    )
  } else if (isBehind(state, brokerId)) {
    const cause =
      brokenLinks.length > 0 ? 'repair its broken link' : 'check its network, its log and catchUpBytesPerSecond'
    yield warning(
      `${name} is catching up.`,
      `Don't stop another broker until it is done. If it makes no progress, ${cause}.`,
    )
  }
}

function absenceOf(state: ClusterState, broker: BrokerImage, replaceAfterMs: number): Omit<ClusterProblem, 'severity'> {
  const { brokerId } = broker
  const fault = faultOf(state, brokerId)
  const down = `Broker ${brokerId} has been down for ${spanText(state.downForMs(brokerId))}`
  if (fault === 'not running') {
    return { what: `${down}: it is not running.`, remedy: downRemedy(state, broker, replaceAfterMs) }
  }
  if (fault === undefined) {
    const running = 'If it is running, read its log, and check the network to its peerPort.'
    const stopped = downRemedy(state, broker, replaceAfterMs).replace(/^Start/, 'Otherwise start')
    return { what: `${down}.`, remedy: `${running} ${stopped}` }
  }
  const { what, remedy } = silenceOf(state, brokerId, fault)
  const isDrainable = fault === 'unreachable' || fault === 'unknown name'
  return { what, remedy: isDrainable ? `${remedy} ${takeoverText(state, broker, replaceAfterMs)}`.trim() : remedy }
}

/** An election alone doesn't make a broker count as behind. */
export function isBehind(state: ClusterState, brokerId: number): boolean {
  return state.cluster.sets.some((set) => state.leadOf(set) !== undefined && !state.isInSyncWith(set, brokerId))
}

function setsOn({ cluster }: ClusterState, brokerId: number): SetImage[] {
  return cluster.sets.filter((set) => brokersAt(cluster, set).includes(brokerId))
}

/** Whether the broker may hold records that no running broker has. */
function isNeeded(state: ClusterState, brokerId: number): boolean {
  return (
    PlacementIndex.of(state.image).at({ brokerId }).length > 0 ||
    setsOn(state, brokerId).some((set) => state.lacksMajority(set))
  )
}

function downRemedy(state: ClusterState, broker: BrokerImage, replaceAfterMs: number): string {
  const { brokerId, isDraining } = broker
  if (isDraining === true && PlacementIndex.of(state.image).at({ brokerId }).length > 0) {
    return 'Start it, so that the drain can finish. To give up those records instead: streambus cluster recover-set'
  }
  if (isNeeded(state, brokerId)) {
    return 'Start it with its own data folder: that may hold records which no running broker has.'
  }
  const start = 'Start it; it catches up by itself. If its disk is lost, start it with an empty data folder.'
  return `${start} ${takeoverText(state, broker, replaceAfterMs)}`.trim()
}

/** Says what happens to the broker's copies if it stays away, or returns an empty string if nothing does. */
function takeoverText(state: ClusterState, { brokerId, isDraining }: BrokerImage, replaceAfterMs: number): string {
  if (isDraining === true || isNeeded(state, brokerId)) return ''
  const held = setsOn(state, brokerId)
  if (held.length === 0) return `If it won't return: streambus cluster drain ${brokerId}`
  const leftMs = replaceAfterMs - state.downForMs(brokerId)
  const canReplace = held.some(
    (set) => state.leadOf(set) !== undefined && new MemberPlan(state, set, replaceAfterMs).freeBroker() !== undefined,
  )
  if (!canReplace || leftMs <= 0) return ''
  return `Other brokers take over its copies in ${spanText(leftMs)}, or now with: streambus cluster drain ${brokerId}`
}

function* copyProblems(state: ClusterState, replaceAfterMs: number): Problems {
  const short = usedSets(state).filter((set) => {
    const members = new MemberPlan(state, set, replaceAfterMs)
    return state.leadOf(set) !== undefined && members.missingCopies() > 0 && members.freeBroker() === undefined
  })
  if (short.length > 0) {
    yield warning(
      `No broker is free to take over a copy of ${setsText(short)}.`,
      "Start one more broker with the cluster's settings, or bring back one that is down or draining.",
    )
  }
  const open = state.image.brokers.filter(
    ({ brokerId, isDraining }) => isDraining !== true && state.isWorking(brokerId),
  )
  const blocked = waitingToMove(state.image).filter(
    (place) =>
      place.partition.wanted?.some((id) => !state.isWorking(id)) ?? wantedFactorOf(state.cluster, place) > open.length,
  )
  if (blocked.length > 0) {
    yield warning(
      `Too few brokers are working to move ${partitionsText(blocked)}.`,
      'Start the brokers that are down, or add one.',
    )
  }
}

function* kafkaProblems(state: ClusterState, listener: 'internal' | 'external', setting: string): Problems {
  const working = state.image.brokers.map(({ brokerId }) => brokerId).filter((id) => state.isWorking(id))
  const lacking = working.filter((id) => state.reportOf(id)?.kafka?.[listener] === undefined)
  if (lacking.length === 0 || lacking.length === working.length) return
  yield warning(
    `No ${setting} is open on ${listed('broker', lacking)}: Kafka clients can't use the partitions that are led there.`,
    `Unless a broker is still starting, set its ${setting} and restart it.`,
  )
}

function* notes(state: ClusterState): Problems {
  const { brokers } = state.image
  const single = brokers
    .flatMap(({ brokerId }) => PlacementIndex.of(state.image).at({ brokerId }))
    .filter(
      ({ topic, partition }) => ((partition.wanted ?? partition.assigned)?.length ?? topic.wantedFactor ?? 1) === 1,
    )
  if (single.length > 0) {
    const first = brokers.length < 3 ? 'grow to three brokers, then run' : 'run'
    yield note(
      `There is only one copy of ${partitionsText(single)}.`,
      `To survive the loss of a broker, ${first}: streambus cluster replicate --all`,
    )
  }
  const assigned = usedSets(state).flatMap((set) =>
    set.isPinned === true ? PlacementIndex.of(state.image).at(set) : [],
  )
  const displaced = assigned.filter(({ partition }) => displacedBrokers(state.cluster, partition).length > 0)
  if (displaced.length > 0) {
    const left = listed(
      'broker',
      displaced.flatMap(({ partition }) => displacedBrokers(state.cluster, partition)),
    )
    yield note(
      `A drain or a repair took ${partitionsText(displaced)} off the assigned ${left}.`,
      "Choose the brokers again with Kafka's tool kafka-reassign-partitions, or run: streambus cluster unassign TOPIC",
    )
  } else if (assigned.length > 0) {
    yield note(
      `Rebalancing leaves the assigned brokers of ${partitionsText(assigned)} as they are.`,
      'To let the cluster choose them: streambus cluster unassign TOPIC',
    )
  }
  const releases = new Set(brokers.flatMap(({ brokerId }) => state.reportOf(brokerId)?.release ?? []))
  if (releases.size > 1) {
    yield note(`The brokers run ${listed('release', [...releases])}.`, 'Finish the upgrade, one broker at a time.')
  }
  if (state.cluster.isRebalancing === true || usedSets(state).length === 0) return
  const members = new Set(state.cluster.sets.flatMap((set) => brokersAt(state.cluster, set)))
  for (const { brokerId, isDraining } of brokers) {
    if (isDraining === true || !state.isUp(brokerId) || members.has(brokerId)) continue
    yield note(`Broker ${brokerId} is in no replica set.`, `To give it its share: streambus cluster add ${brokerId}`)
  }
}
