/**
 * Previews a rebalance by simulating it on a copy of the image.
 * Runs on: main. Touches: nothing.
 */
import { MetadataImage } from '../metadata/metadata-image.js'
import { applyPlacement } from '../placement/apply-placement.js'
import { PlacementIndex } from '../placement/placement-index.js'
import type { MoveStatus } from '../status/cluster-document.js'
import { brokerOfCopy, type SetImage } from '../placement/cluster-image.js'
import type { SetKind } from '../placement/new-sets.js'
import { homeOf } from '../placement/partition-load.js'
import { brokersAt } from '../placement/placement-change.js'
import type { Step } from '../placement/placement-commands.js'
import { nameOf, type Share, shareOf } from '../status/partition-counts.js'
import { balancingMoves, evenLeaders, holdersOf, kindsInUse, nextSwap } from './balance.js'

export interface RebalancePreview {
  readonly brokers: readonly { readonly brokerId: number; readonly before: Share; readonly after: Share }[]
  /** The first moves, out of `moveCount` in all. */
  readonly moves: readonly MoveStatus[]
  readonly moveCount: number
}

const maxListed = 1000

/** No partition may be moving, and no set may be changing its members. */
export function previewRebalance(present: MetadataImage): RebalancePreview {
  const image = new MetadataImage(present)
  for (const kind of kindsInUse(image)) balanceSets(image, kind)
  const moves: MoveStatus[] = []
  for (const { setId } of present.cluster!.sets) {
    const [from, to] = [brokersAt(present.cluster!, { setId }), brokersAt(image.cluster!, { setId })]
    const matters = String(from) !== String(to) && PlacementIndex.of(image).at({ setId }).length > 0
    if (matters) moves.push({ what: `set ${setId}`, from, to, progress: 0 })
  }
  const steps = [...balancingMoves(image)].flatMap((move): Step[] => {
    const { partitionId, to } = move
    const place = image.partitionById(partitionId)!
    const from = brokersAt(image.cluster!, homeOf(place.partition))
    moves.push({ what: nameOf(place), from, to: brokersAt(image.cluster!, to), progress: 0 })
    return [
      move,
      { do: 'close', partitionId },
      { do: 'finish', partitionId, leaderEpoch: place.partition.leaderEpoch + 1 },
    ]
  })
  play(image, steps)
  const preferred = (set: SetImage) => set.preferredLeader
  const brokers = image.brokers.map(({ brokerId }) => ({
    brokerId,
    before: shareOf(present, brokerId, preferred),
    after: shareOf(image, brokerId, preferred),
  }))
  return { brokers, moves: moves.slice(0, maxListed), moveCount: moves.length }
}

function balanceSets(image: MetadataImage, kind: SetKind): void {
  const open = image.brokers.filter(({ isDraining }) => isDraining !== true)
  if (open.length >= kind.replicationFactor) play(image, [{ do: 'addSets', ...kind, downBrokers: [] }])
  for (let swap = nextSwap(image, kind); swap !== undefined; swap = nextSwap(image, kind)) {
    const { set, from, to } = swap
    const { setId } = set
    const { raftId } = set.members.find((member) => brokerOfCopy(member.raftId) === from)!
    play(image, [{ do: 'join', setId, brokerId: to }])
    play(image, [
      { do: 'promote', setId, raftId: image.cluster!.sets[setId]!.members.at(-1)!.raftId },
      { do: 'prefer', setId, brokerId: set.preferredLeader === from ? to : set.preferredLeader },
      { do: 'leave', setId, raftId },
      { do: 'forget', setId, raftId },
    ])
  }
  const able = (set: SetImage) =>
    holdersOf(image, set)
      .filter((one) => open.includes(one))
      .map(({ brokerId }) => brokerId)
  const next = () => evenLeaders(image.cluster!, kind, able)
  for (let steps = next(); steps.length > 0; steps = next()) play(image, steps)
}

function play(image: MetadataImage, steps: readonly Step[]): void {
  const { placementVersion } = image.cluster!
  const version = image.version + 1
  const change = applyPlacement(image, { type: 'changePlacement', version: 1, placementVersion, steps }, version)
  image.apply({ ...change, previousVersion: image.version, version })
}
