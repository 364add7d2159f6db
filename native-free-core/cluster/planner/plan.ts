/**
 * The planner: from the image and the brokers' reports to the next steps. Repairs go first, then moves that an
 * operator asked for, then balance.
 * Runs on: main of the metadata leader. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { PlacementIndex } from '../placement/placement-index.js'
import { brokerOfCopy } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import { type ChangePlacement, maxSteps, type SetStep, type Step } from '../placement/placement-commands.js'
import { balancingMoves, evenLeaders, kindsInUse, nextSwap } from './balance.js'
import type { MoveHistories } from './move-watch.js'
import { assignmentSteps } from './plan-assignments.js'
import { MemberPlan } from './plan-members.js'
import { missingSets, MovePlan, waitingToMove } from './plan-moves.js'

/** Returns undefined if there is nothing to do yet. `histories` must come from `watchMoves` for this state. */
export function plan(
  state: ClusterState,
  histories: MoveHistories,
  replaceAfterMs: number,
): ChangePlacement | undefined {
  const { sets, placementVersion } = state.cluster
  const members = sets.map((set) => new MemberPlan(state, set, replaceAfterMs))
  const wanted = members.flatMap((one) => one.steps())
  const unsettled = sets.filter((set) => set.members.some((member) => member.state !== 'voting'))
  const changing = new Set([...wanted, ...unsettled].map(({ setId }) => setId))
  const moves = new MovePlan(state, changing)
  const stages: (() => Step[])[] = [
    () => [...moves.advance(histories), ...allowedNow(state, wanted)],
    () => members.flatMap((one) => one.leaderSteps()),
    () =>
      kindsInUse(state.image).flatMap((kind) =>
        evenLeaders(state.cluster, kind, ({ setId }) => members[setId]!.ableToLead()),
      ),
    () => assignmentSteps(state),
    () => moves.startAssigned(),
    () => moves.startWaiting(),
    () => (state.cluster.isRebalancing === true && changing.size === 0 ? rebalance(state, moves) : []),
  ]
  for (const stage of stages) {
    const steps = stage().slice(0, maxSteps)
    if (steps.length > 0) return { type: 'changePlacement', version: 1, placementVersion, steps }
  }
  return undefined
}

/** One copy joins in each command, so that the choice of the next broker takes it into account. */
function allowedNow(state: ClusterState, wanted: readonly SetStep[]): Step[] {
  const resting = wanted.filter(({ setId }) => PlacementIndex.of(state.image).movingThrough(setId).length === 0)
  const others = resting.filter((step) => step.do !== 'join')
  const catchingUp = state.cluster.sets
    .filter((set) => state.leadOf(set) !== undefined)
    .flatMap(({ members }) => members)
    .filter((member) => member.state === 'joining' && state.isWorking(brokerOfCopy(member.raftId)))
  if (catchingUp.length >= fixedLimits.joiningCopies) return others
  const join = resting.find((step) => step.do === 'join' && state.mayReceive(step.brokerId))
  return join === undefined ? others : [...others, join]
}

function rebalance(state: ClusterState, moves: MovePlan): Step[] {
  const { image } = state
  if (PlacementIndex.of(image).moving.length > 0 || waitingToMove(image).length > 0) return []
  if (!image.brokers.every(({ brokerId, isDraining }) => isDraining === true || isReady(state, brokerId))) return []
  const kinds = kindsInUse(image)
  const newSets = kinds.flatMap((kind) => missingSets(state, kind))
  if (newSets.length > 0) return newSets
  const swaps = kinds.flatMap((kind) => nextSwap(image, kind) ?? [])
  if (swaps.length > 0) {
    const possible = swaps.filter(({ set, to }) => state.leadOf(set) !== undefined && state.mayReceive(to))
    return possible
      .slice(0, fixedLimits.joiningCopies)
      .map(({ set, to }) => ({ do: 'join', setId: set.setId, brokerId: to }))
  }
  return balancingMoves(image).next().done === true ? [{ do: 'endRebalance' }] : moves.start(balancingMoves(image))
}

function isReady(state: ClusterState, brokerId: number): boolean {
  return state.mayReceive(brokerId) && state.isInSync(brokerId)
}
