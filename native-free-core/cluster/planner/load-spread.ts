/**
 * How bytes on disk and leaders' traffic are spread over the brokers, and which move evens them out the most.
 * Runs on: main. Touches: nothing.
 *
 * One number measures both: the sum of the squares of the brokers' distances from their fair shares. A move must lower
 * it by more than a toll on what it shifts. So the two aims can't undo each other's moves, a steady load comes to rest,
 * and the way back opens only after the load has changed by twice the toll.
 */
import type { MetadataImage, PartitionPlace } from '../metadata/metadata-image.js'
import { inSameRack } from '../placement/new-sets.js'
import { factorOf, type Home, homeOf, leaderAt } from '../placement/partition-load.js'
import { brokersAt } from '../placement/placement-change.js'
import type { BrokerLoad, LoadOfPartition } from '../reports/load-meter.js'
import { homesFor } from './balance.js'

export const aims = ['disk', 'traffic'] as const
export type Aim = (typeof aims)[number]
/** By broker id. Drained brokers are left out. */
export type Loads = ReadonlyMap<number, BrokerLoad>

/**
 * Between two equal brokers, the giver must stay this part of its share above where the taker was. Half the swing of
 * their figures is added, so that noise can't pay the toll.
 */
const baseToll = 0.1
/** A move must shift at least this part of a share, or the pause of its writes isn't worth it. */
const minShift = 0.005
/** Smaller shares count as this large, so that a nearly empty or idle cluster is left alone. */
const minShareOfDisk = 0.05
const minShareBytesPerSecond = 1 << 20
/** A broker takes a copy only if its space is at most this full afterwards, with some more writes to the partition. */
export const maxFullness = 0.8
const growthSeconds = 3600

export interface LoadMove {
  readonly partition: LoadOfPartition
  readonly from: Home
  readonly to: Home
  /** The aim that gains the most. */
  readonly aim: Aim
}

/** The rules that can rule out a move that would help. */
export type Obstacle = 'racks' | 'space' | 'partitions' | 'speed'

interface GaugeRow {
  readonly brokerId: number
  readonly amount: number
  readonly swing: number
  /** Shares are in proportion to this. */
  readonly weight: number
  readonly minShare: number
}

/** One aim's amounts by broker. */
export class Gauge {
  private readonly amounts: Map<number, number>
  private readonly shares = new Map<number, number>()
  private readonly scales = new Map<number, number>()
  private readonly tolls = new Map<number, number>()
  private readonly totalScale: number

  constructor(rows: readonly GaugeRow[]) {
    this.amounts = new Map(rows.map(({ brokerId, amount }) => [brokerId, amount]))
    const perWeight = sum(this.amounts.values()) / sum(rows.map(({ weight }) => weight))
    for (const { brokerId, swing, weight, minShare } of rows) {
      this.shares.set(brokerId, weight * perWeight)
      const scale = Math.max(weight * perWeight, minShare)
      this.scales.set(brokerId, scale)
      this.tolls.set(brokerId, baseToll + swing / 2 / scale)
    }
    this.totalScale = sum(this.scales.values())
  }

  amountOf(brokerId: number): number {
    return this.amounts.get(brokerId)!
  }

  shareOf(brokerId: number): number {
    return this.shares.get(brokerId)!
  }

  /** 0.2 means a fifth above the broker's share. */
  excessOf(brokerId: number): number {
    return (this.amountOf(brokerId) - this.shareOf(brokerId)) / this.scales.get(brokerId)!
  }

  /** The largest distance of a broker from its share, in either direction. */
  get unevenness(): number {
    return Math.max(...Array.from(this.amounts.keys(), (brokerId) => Math.abs(this.excessOf(brokerId))))
  }

  isWorthShifting(amount: number): boolean {
    return amount >= (minShift * this.totalScale) / this.amounts.size
  }

  /** How much the sum of squares falls, less the toll. */
  gainOf({ givers, takers, amount }: Shift, tollFactor: number): number {
    const gainAt = (brokerId: number, change: number): number =>
      -2 * change * this.excessOf(brokerId) -
      (change * change) / this.scales.get(brokerId)! -
      tollFactor * this.tolls.get(brokerId)! * amount
    return (
      (sum(givers.map((id) => gainAt(id, -amount))) + sum(takers.map((id) => gainAt(id, amount)))) / this.totalScale
    )
  }

  shift({ givers, takers, amount }: Shift): void {
    for (const id of givers) this.amounts.set(id, this.amountOf(id) - amount)
    for (const id of takers) this.amounts.set(id, this.amountOf(id) + amount)
  }
}

interface Shift {
  readonly givers: readonly number[]
  readonly takers: readonly number[]
  readonly amount: number
}

export class LoadSpread {
  readonly gauges: Readonly<Record<Aim, Gauge>>
  /** What ruled out helpful moves in the last call of `bestMove`. */
  readonly obstacles = new Set<Obstacle>()
  private readonly image: MetadataImage
  private readonly loads: Loads
  private readonly sparePartitions: Map<number, number>

  /** `loads` must belong to the image's placement. */
  constructor(image: MetadataImage, loads: Loads) {
    this.image = image
    this.loads = loads
    this.sparePartitions = new Map(Array.from(loads, ([brokerId, load]) => [brokerId, load.sparePartitions]))
    const disks = Array.from(loads, ([brokerId, load]) => {
      const weight = spaceOf(load)
      return { brokerId, amount: load.storedBytes, swing: 0, weight, minShare: minShareOfDisk * weight }
    })
    const leaders = Array.from(loads, ([brokerId, { ledBytesPerSecond: amount, swingBytesPerSecond: swing }]) => {
      return { brokerId, amount, swing, weight: 1, minShare: minShareBytesPerSecond }
    })
    this.gauges = { disk: new Gauge(disks), traffic: new Gauge(leaders) }
  }

  /** The move must serve one of `wanted`. `tollFactorOf` multiplies a partition's toll; with Infinity it stays. */
  bestMove(wanted: readonly Aim[], tollFactorOf: (partitionId: number) => number): LoadMove | undefined {
    let best: LoadMove | undefined
    let bestGain = 0
    this.obstacles.clear()
    for (const partition of [...this.loads.values()].flatMap(({ partitions }) => partitions)) {
      const { partitionId } = partition
      const place = this.image.partitionById(partitionId)
      const tollFactor = tollFactorOf(partitionId)
      if (place === undefined || tollFactor === Number.POSITIVE_INFINITY || !isFree(place)) continue
      const large = wanted.filter((aim) => this.gauges[aim].isWorthShifting(amountOf(partition, aim)))
      if (large.length === 0) continue
      const from = homeOf(place.partition)
      for (const to of homesFor(this.image, partitionId, factorOf(this.image.cluster, from))) {
        const shifts = this.shiftsOf({ partition, from, to })
        if ([...shifts.disk.givers, ...shifts.disk.takers].some((brokerId) => !this.loads.has(brokerId))) continue
        const gains = {
          disk: this.gauges.disk.gainOf(shifts.disk, tollFactor),
          traffic: this.gauges.traffic.gainOf(shifts.traffic, tollFactor),
        }
        const aim = large.reduce((one, other) => (gains[other] > gains[one] ? other : one))
        if (gains[aim] <= 0 || gains.disk + gains.traffic <= bestGain) continue
        const move = { partition, from, to, aim }
        const obstacle = this.obstacleOf(move, shifts.disk.takers)
        if (obstacle === undefined) [best, bestGain] = [move, gains.disk + gains.traffic]
        else this.obstacles.add(obstacle)
      }
    }
    return best
  }

  /** Counts the move as done. Its partition must rest from then on, because the image still has its old home. */
  apply(move: LoadMove): void {
    const shifts = this.shiftsOf(move)
    for (const aim of aims) this.gauges[aim].shift(shifts[aim])
    for (const id of shifts.disk.takers) this.sparePartitions.set(id, this.sparePartitions.get(id)! - 1)
  }

  shiftsOf({ partition, from, to }: Omit<LoadMove, 'aim'>): Record<Aim, Shift> {
    const cluster = this.image.cluster!
    const between = (before: readonly number[], after: readonly number[], aim: Aim): Shift => ({
      givers: before.filter((brokerId) => !after.includes(brokerId)),
      takers: after.filter((brokerId) => !before.includes(brokerId)),
      amount: amountOf(partition, aim),
    })
    return {
      disk: between(brokersAt(cluster, from), brokersAt(cluster, to), 'disk'),
      traffic: between([leaderAt(cluster, from)], [leaderAt(cluster, to)], 'traffic'),
    }
  }

  private obstacleOf({ partition, from, to }: LoadMove, takers: readonly number[]): Obstacle | undefined {
    const [before, after] = [this.crowdingAt(from), this.crowdingAt(to)]
    if (Math.max(...after) > Math.max(...before) || sum(after) > sum(before)) return 'racks'
    const { sizeBytes, bytesPerSecond } = partition
    for (const brokerId of takers) {
      const load = this.loads.get(brokerId)!
      const storedBytes = this.gauges.disk.amountOf(brokerId) + sizeBytes + bytesPerSecond * growthSeconds
      if (storedBytes > maxFullness * spaceOf(load)) return 'space'
      if (this.sparePartitions.get(brokerId)! < 1) return 'partitions'
      // A copy that is fetched hardly faster than it grows would never catch up.
      if (2 * bytesPerSecond > load.copyBytesPerSecond) return 'speed'
    }
    return undefined
  }

  /** For each copy, the number of copies in its rack. */
  private crowdingAt(home: Home): number[] {
    const brokers = brokersAt(this.image.cluster!, home).map((brokerId) => this.image.brokerById(brokerId)!)
    return brokers.map((broker) => Math.max(1, inSameRack(broker, brokers)))
  }
}

/** What the broker's copies may take in all. Other files and the reserve don't count. */
export function spaceOf({ storedBytes, spareBytes }: BrokerLoad): number {
  return Math.max(1, storedBytes + spareBytes)
}

function isFree({ partition: { assigned, wanted, move, isLost } }: PartitionPlace): boolean {
  return (assigned ?? wanted ?? move) === undefined && isLost !== true
}

function amountOf({ sizeBytes, bytesPerSecond }: LoadOfPartition, aim: Aim): number {
  return aim === 'disk' ? sizeBytes : bytesPerSecond
}

function sum(numbers: Iterable<number>): number {
  let total = 0
  for (const number of numbers) total += number
  return total
}
