/**
 * Balancing by load: decides when to look at the brokers' load, and whether a partition should move.
 * Runs on: main of the metadata leader. Touches: nothing.
 *
 * Nothing here is stored. A new leader starts without history, which delays the next move.
 */
import { sizeText } from '#core/base/text/quantities.js'
import type { MetadataImage } from '../metadata/metadata-image.js'
import { orderedBrokersAt } from '../placement/assignments.js'
import type { ClusterState } from '../placement/cluster-state.js'
import { cheapest } from '../placement/count-map.js'
import { homeOf } from '../placement/partition-load.js'
import { brokersAt, holdsAnything } from '../placement/placement-change.js'
import type { PartitionStep } from '../placement/placement-commands.js'
import { PlacementIndex } from '../placement/placement-index.js'
import { nameOf } from '../status/partition-counts.js'
import { type Aim, aims, type LoadMove, type Loads, LoadSpread, type Obstacle, spaceOf } from './load-spread.js'
import { waitingToMove } from './plan-moves.js'

/** An aim is taken up when a broker is this far from its share at two looks in a row, and dropped below the second. */
const startAbove = 0.2
const stopBelow = 0.1
const looksToStart = 2
/** A partition that has moved stays for this many looks. */
export const restingLooks = 12
/** For this many looks, a day by default, each move of a partition triples the toll of its next one. */
const rememberedLooks = 288
const tollFactorPerMove = 3
/** A move is cancelled when the space of a broker that receives it gets this full. */
const cancelAboveFullness = 0.9
export const maxPreviewedMoves = 20

export interface PlannedMove {
  /** Such as "orders-3". */
  readonly what: string
  /** The leader comes first. */
  readonly from: readonly number[]
  readonly to: readonly number[]
  /** What all new copies have to fetch. */
  readonly copiedBytes: number
  readonly aim: Aim
  readonly reason: string
}

export interface LoadPreview {
  readonly brokers: readonly {
    readonly brokerId: number
    readonly spaceBytes: number
    /** `disk` is in bytes, and `traffic` in bytes a second. */
    readonly share: Readonly<Record<Aim, number>>
    readonly before: Readonly<Record<Aim, number>>
    readonly after: Readonly<Record<Aim, number>>
  }[]
  /** The next moves, if the load stays as it is. */
  readonly moves: readonly PlannedMove[]
  readonly hasMoreMoves: boolean
  /** The aims that stay uneven after all moves, and the rules that keep them so. */
  readonly uneven: readonly Aim[]
  readonly obstacles: readonly Obstacle[]
}

/** The brokers that take part: all but the drained ones. */
export function balancedBrokers({ brokers }: MetadataImage): number[] {
  return brokers.flatMap(({ brokerId, isDraining }) => (isDraining === true ? [] : [brokerId]))
}

/** Repairs and operators' requests go first, and the figures of a cluster that is changing mean little. */
export function reasonToWait(state: ClusterState): string | undefined {
  const { image, cluster } = state
  const draining = image.brokers.find((one) => one.isDraining === true && holdsAnything(image, one.brokerId))
  if (draining !== undefined) return `broker ${draining.brokerId} is draining`
  for (const brokerId of balancedBrokers(image)) {
    if (!state.isUp(brokerId)) return `broker ${brokerId} is down`
    if (!state.isWorking(brokerId)) return `broker ${brokerId} can't store records`
    if (!state.isInSync(brokerId)) return `broker ${brokerId} is catching up`
  }
  const isMoving =
    cluster.isRebalancing === true ||
    PlacementIndex.of(image).moving.length > 0 ||
    waitingToMove(image).length > 0 ||
    cluster.sets.some(
      ({ members, replicationFactor }) =>
        members.length > 0 && (members.length !== replicationFactor || members.some((one) => one.state !== 'voting')),
    ) ||
    !balancedBrokers(image).every((brokerId) => state.mayReceive(brokerId))
  return isMoving ? 'copies are moving' : undefined
}

export class LoadPlanner {
  /** For each aim, at how many looks in a row it was uneven. */
  private readonly unevenLooks: Record<Aim, number> = { disk: 0, traffic: 0 }
  /** Oldest first. */
  private recentMoves: { readonly partitionId: number; readonly look: number }[] = []
  private looks = 0
  private calmSinceMs: number | undefined
  private placementVersion = -1
  private lastMove: LoadMove | undefined

  /**
   * Returns true at most once in `intervalMs`, and only after the cluster has been calm for that long. So moves happen
   * one at a time, and the rates that a look sees were all measured after the last one.
   */
  isDue(state: ClusterState, intervalMs: number): boolean {
    const { nowMs, cluster } = state
    if (cluster.placementVersion !== this.placementVersion) this.calmSinceMs = undefined
    this.placementVersion = cluster.placementVersion
    this.calmSinceMs = reasonToWait(state) === undefined ? (this.calmSinceMs ?? nowMs) : undefined
    if (this.calmSinceMs === undefined || nowMs - this.calmSinceMs < intervalMs) return false
    this.calmSinceMs = nowMs
    return true
  }

  /** Call it when `isDue`, with the loads of all `balancedBrokers`. */
  look(image: MetadataImage, loads: Loads): (PlannedMove & { readonly step: PartitionStep }) | undefined {
    this.looks++
    this.recentMoves = this.recentMoves.filter(({ look }) => this.looks - look <= rememberedLooks)
    const spread = new LoadSpread(image, loads)
    for (const aim of aims) {
      const threshold = this.isTakenUp(aim) ? stopBelow : startAbove
      this.unevenLooks[aim] = spread.gauges[aim].unevenness > threshold ? this.unevenLooks[aim] + 1 : 0
    }
    const wanted = aims.filter((aim) => this.isTakenUp(aim))
    const move = spread.bestMove(wanted, (partitionId) => this.tollFactorOf(partitionId))
    if (move === undefined) {
      for (const aim of wanted) this.unevenLooks[aim] = 0
      return undefined
    }
    const { partitionId } = move.partition
    this.recentMoves.push({ partitionId, look: this.looks })
    this.lastMove = move
    return { ...described(image, spread, move), step: { do: 'move', partitionId, to: move.to } }
  }

  /** The brokers that are getting a new copy through the last move. */
  receivers(image: MetadataImage): number[] {
    if (this.lastMove === undefined) return []
    const { partition, to } = this.lastMove
    const row = image.partitionById(partition.partitionId)?.partition
    if (row === undefined || row.wanted !== undefined || JSON.stringify(row.move?.to) !== JSON.stringify(to)) return []
    const holders = brokersAt(image.cluster!, homeOf(row))
    return brokersAt(image.cluster!, to).filter((brokerId) => !holders.includes(brokerId))
  }

  /** Returns the step that ends the last move, if other writes have filled one of its `receivers` meanwhile. */
  cancellation(image: MetadataImage, loads: Loads): PartitionStep | undefined {
    const isFull = this.receivers(image)
      .flatMap((brokerId) => loads.get(brokerId) ?? [])
      .some((load) => load.storedBytes > cancelAboveFullness * spaceOf(load))
    return isFull ? { do: 'cancel', partitionId: this.lastMove!.partition.partitionId } : undefined
  }

  preview(image: MetadataImage, loads: Loads): LoadPreview {
    const spread = new LoadSpread(image, loads)
    const { disk, traffic } = spread.gauges
    const amountsOf = (brokerId: number) => ({ disk: disk.amountOf(brokerId), traffic: traffic.amountOf(brokerId) })
    const brokers = Array.from(loads, ([brokerId, load]) => ({
      brokerId,
      spaceBytes: spaceOf(load),
      share: { disk: Math.round(disk.shareOf(brokerId)), traffic: Math.round(traffic.shareOf(brokerId)) },
      before: amountsOf(brokerId),
    }))
    const moved = new Set<number>()
    const moves: PlannedMove[] = []
    let wanted = aims.filter((aim) => this.isTakenUp(aim))
    const nextMove = (): LoadMove | undefined => {
      wanted = aims.filter((aim) => spread.gauges[aim].unevenness > (wanted.includes(aim) ? stopBelow : startAbove))
      return spread.bestMove(wanted, (id) => (moved.has(id) ? Number.POSITIVE_INFINITY : this.tollFactorOf(id)))
    }
    let move = nextMove()
    for (; move !== undefined && moves.length < maxPreviewedMoves; move = nextMove()) {
      moves.push(described(image, spread, move))
      spread.apply(move)
      moved.add(move.partition.partitionId)
    }
    const uneven = move === undefined ? aims.filter((aim) => spread.gauges[aim].unevenness > startAbove) : []
    return {
      brokers: brokers.map((broker) => ({ ...broker, after: amountsOf(broker.brokerId) })),
      moves,
      hasMoreMoves: move !== undefined,
      uneven,
      obstacles: uneven.length > 0 ? [...spread.obstacles] : [],
    }
  }

  private tollFactorOf(partitionId: number): number {
    const moves = this.recentMoves.filter((move) => move.partitionId === partitionId)
    const isResting = moves.some(({ look }) => this.looks - look <= restingLooks)
    return isResting ? Number.POSITIVE_INFINITY : tollFactorPerMove ** moves.length
  }

  private isTakenUp(aim: Aim): boolean {
    return this.unevenLooks[aim] >= looksToStart
  }
}

function described(image: MetadataImage, spread: LoadSpread, move: LoadMove): PlannedMove {
  const { partition, aim } = move
  const shifts = spread.shiftsOf(move)
  const gauge = spread.gauges[aim]
  const giver = cheapest(shifts[aim].givers, (brokerId) => [-gauge.excessOf(brokerId)])!
  const taker = cheapest(shifts[aim].takers, (brokerId) => [gauge.excessOf(brokerId)])!
  const amountAt = (brokerId: number): string =>
    aim === 'disk'
      ? `${sizeText(gauge.amountOf(brokerId))} (share: ${sizeText(Math.round(gauge.shareOf(brokerId)))})`
      : `${sizeText(gauge.amountOf(brokerId))}/s`
  const verb = aim === 'disk' ? 'holds' : 'leads'
  return {
    what: nameOf(image.partitionById(partition.partitionId)!),
    from: orderedBrokersAt(image.cluster!, move.from),
    to: orderedBrokersAt(image.cluster!, move.to),
    copiedBytes: partition.sizeBytes * shifts.disk.takers.length,
    aim,
    reason: `broker ${giver} ${verb} ${amountAt(giver)}, broker ${taker} ${amountAt(taker)}`,
  }
}
