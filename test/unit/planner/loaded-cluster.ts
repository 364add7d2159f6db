/**
 * A model of a cluster whose partitions have sizes and traffic, around the real meters and the real balancer.
 * Runs on: the test process.
 */
import { homeOf } from '#core/cluster/placement/partition-load.js'
import { brokersAt, placesOf } from '#core/cluster/placement/placement-change.js'
import type { Loads } from '#core/cluster/planner/load-spread.js'
import { balancedBrokers, LoadPlanner, type PlannedMove } from '#core/cluster/planner/plan-load.js'
import { LoadMeter, samplesPerRate } from '#core/cluster/reports/load-meter.js'
import type { ModelCluster } from '../../../bench/support/model-cluster.js'

export const MiB = 2 ** 20
export const GiB = 2 ** 30
export const intervalMs = samplesPerRate * 1000

export class LoadedCluster {
  readonly model: ModelCluster
  readonly planner = new LoadPlanner()
  /** By partition id. */
  readonly sizes: number[] = []
  readonly rates: number[] = []
  /** By broker id. The default is 1000 GiB. */
  readonly spaces: number[] = []
  readonly moves: (PlannedMove & { readonly atMs: number })[] = []
  sparePartitions = 1000
  /** Returns the factor by which a partition's traffic differs from its rate in one second. */
  noise = (): number => 1
  private readonly appended: number[] = []
  private readonly meters: LoadMeter[] = []

  constructor(model: ModelCluster) {
    this.model = model
    model.settle()
  }

  get loads(): Loads {
    const { image } = this.model
    const loadOf = (brokerId: number) => {
      const readings = this.readingsAt(brokerId)
      const spareBytes = readings.reduce((left, one) => left - one.sizeBytes, this.spaces[brokerId] ?? 1000 * GiB)
      const spare = { spareBytes, sparePartitions: this.sparePartitions, copyBytesPerSecond: 128 * MiB }
      return (this.meters[brokerId] ?? new LoadMeter()).loadOf(image, brokerId, readings, spare)
    }
    return new Map(balancedBrokers(image).map((brokerId) => [brokerId, loadOf(brokerId)]))
  }

  get preview() {
    return this.planner.preview(this.model.image, this.loads)
  }

  /** Lets the meters see the rates, without any balancing. */
  measure(): void {
    for (let second = 0; second <= samplesPerRate; second++) this.passSecond()
  }

  run(intervals: number): void {
    for (let second = 0; second < intervals * samplesPerRate; second++) {
      this.passSecond()
      const { state, image } = this.model
      const move = this.planner.isDue(state, intervalMs) ? this.planner.look(image, this.loads) : undefined
      if (move === undefined) continue
      this.model.change(move.step)
      this.moves.push({ ...move, atMs: state.nowMs })
    }
  }

  /** Runs until nothing has moved for that many intervals. */
  settle(quietIntervals: number): void {
    for (let count = -1; count !== this.moves.length; this.run(quietIntervals)) {
      count = this.moves.length
      if (count > 100) throw new Error(`the balancer never rests: ${JSON.stringify(this.moves.slice(-4))}`)
    }
  }

  private passSecond(): void {
    this.model.run(1)
    this.rates.forEach((rate, id) => (this.appended[id] = (this.appended[id] ?? 0) + rate * this.noise()))
    const { nowMs } = this.model.state
    for (const { brokerId } of this.model.image.brokers) {
      this.meters[brokerId] ??= new LoadMeter()
      this.meters[brokerId].sample(this.readingsAt(brokerId), nowMs)
    }
  }

  private readingsAt(brokerId: number) {
    const { image } = this.model
    return placesOf(image)
      .filter(({ partition }) => brokersAt(image.cluster!, homeOf(partition)).includes(brokerId))
      .map(({ partition: { partitionId } }) => ({
        partitionId,
        sizeBytes: this.sizes[partitionId] ?? 0,
        appendedBytes: this.appended[partitionId] ?? 0,
      }))
  }
}
