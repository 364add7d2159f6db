/**
 * Balancing by load: measures this broker and, while it leads the metadata, gathers all loads and proposes moves.
 * Runs on: main. Touches: the shards' boards and metrics (reads), the peers, the metadata.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ClusterState } from '#core/cluster/placement/cluster-state.js'
import type { PartitionStep } from '#core/cluster/placement/placement-commands.js'
import type { Loads } from '#core/cluster/planner/load-spread.js'
import { balancedBrokers, LoadPlanner, reasonToWait } from '#core/cluster/planner/plan-load.js'
import {
  type BrokerLoad,
  type CopyReading,
  isBrokerLoad,
  LoadMeter,
  samplesPerRate,
} from '#core/cluster/reports/load-meter.js'
import type { BalancePreview } from '#core/cluster/status/management.js'
import { PartitionBoard } from '#core/threads/mailbox/partition-board.js'
import { MetricsReader } from '#core/threads/metrics/shared-metrics.js'
import { diskLevels } from '../gateway/status-document.js'
import type { ControlOptions } from './control-options.js'

const askTimeoutMs = 5000

export class LoadBalancer {
  private readonly options: ControlOptions
  private readonly state: () => ClusterState
  private readonly meter = new LoadMeter()
  private planner = new LoadPlanner()
  private sampledMs = Number.NEGATIVE_INFINITY
  private isAsking = false

  constructor(options: ControlOptions, state: () => ClusterState) {
    this.options = options
    this.state = state
    options.peers.handle('load', () => this.ownLoad())
    options.peers.handle('previewLoad', () => this.ownPreview())
  }

  step(state: ClusterState): void {
    const { config } = this.options
    const isSampling = state.nowMs - this.sampledMs >= config.balanceIntervalMs / samplesPerRate
    if (isSampling && state.isWorking(config.brokerId)) {
      this.sampledMs = state.nowMs
      this.meter.sample(this.readings(), state.nowMs)
    }
    if (this.isAsking) return
    if (this.options.metadataLeader() !== config.brokerId) {
      this.planner = new LoadPlanner()
    } else if (config.balanceByLoad && this.planner.isDue(state, config.balanceIntervalMs)) {
      this.run(() => this.look(state.cluster.placementVersion))
    } else if (isSampling && this.planner.receivers(state.image).length > 0) {
      this.run(() => this.watchMove())
    }
  }

  /** Asks the leader of the metadata, because it knows which partitions have moved lately. */
  async preview(): Promise<BalancePreview> {
    const { config, peers } = this.options
    const leader = this.options.metadataLeader()
    if (leader < 0) throw notNow('the metadata has no leader')
    if (leader === config.brokerId) return this.ownPreview()
    return (await peers.ask(leader, 'previewLoad', {}, 2 * askTimeoutMs)) as BalancePreview
  }

  private async ownPreview(): Promise<BalancePreview> {
    const state = this.state()
    const reason = reasonToWait(state)
    if (reason !== undefined) throw notNow(reason)
    const loads = await this.loadsAt(state.cluster.placementVersion)
    const { balanceByLoad: isOn, balanceIntervalMs: intervalMs } = this.options.config
    return { isOn, intervalMs, ...this.planner.preview(this.options.image(), loads) }
  }

  private run(work: () => Promise<void>): void {
    this.isAsking = true
    void work()
      .catch((error) => this.options.log.debug(`balancer: no step this time: ${StreamBusError.from(error).message}`))
      .finally(() => (this.isAsking = false))
  }

  private async look(placementVersion: number): Promise<void> {
    const loads = await this.loadsAt(placementVersion)
    if (reasonToWait(this.state()) !== undefined) return
    const move = this.planner.look(this.options.image(), loads)
    if (move === undefined) return
    await this.propose(placementVersion, move.step)
    const { what, from, to, reason } = move
    this.options.log.info(`balancer: moving ${what} from ${from.join(',')} to ${to.join(',')}: ${reason}`)
  }

  private async watchMove(): Promise<void> {
    const loads = await this.loadsOf(this.planner.receivers(this.options.image()))
    const image = this.options.image()
    const step = this.planner.cancellation(image, loads)
    if (step === undefined) return
    await this.propose(image.cluster!.placementVersion, step)
    this.options.log.warn('balancer: cancelled its move, because the disk of a broker that receives it is nearly full')
  }

  private propose(placementVersion: number, step: PartitionStep): Promise<unknown> {
    return this.options.propose({ type: 'changePlacement', version: 1, placementVersion, steps: [step] })
  }

  private async loadsAt(placementVersion: number): Promise<Loads> {
    const loads = await this.loadsOf(balancedBrokers(this.options.image()))
    const seen = [this.options.image().cluster!, ...loads.values()]
    if (seen.some((one) => one.placementVersion !== placementVersion)) throw notNow('copies are moving')
    return loads
  }

  private async loadsOf(brokerIds: readonly number[]): Promise<Loads> {
    const { config, peers } = this.options
    const loadOf = async (brokerId: number): Promise<[number, BrokerLoad]> => {
      const load = brokerId === config.brokerId ? this.ownLoad() : await peers.ask(brokerId, 'load', {}, askTimeoutMs)
      if (!isBrokerLoad(load)) throw notNow(`broker ${brokerId} sent no valid figures`)
      return [brokerId, load]
    }
    return new Map(await Promise.all(brokerIds.map(loadOf)))
  }

  private ownLoad(): BrokerLoad {
    const { config } = this.options
    const readings = this.readings()
    const { diskFreeBytes, diskReserveBytes } = diskLevels(
      this.options.shards().map(({ metrics }) => ({ owner: 'shard', reader: new MetricsReader(metrics) })),
    )
    return this.meter.loadOf(this.options.image(), config.brokerId, readings, {
      spareBytes: diskFreeBytes - diskReserveBytes,
      sparePartitions: this.options.maxPartitions() - readings.length,
      copyBytesPerSecond: config.catchUpBytesPerSecond,
    })
  }

  private readings(): CopyReading[] {
    const readings: CopyReading[] = []
    for (const shard of this.options.shards()) {
      const board = new PartitionBoard(shard.board)
      for (let slot = 0; slot < board.slotCount; slot++) {
        const partitionId = board.partitionIdAt(slot)
        if (partitionId < 0) continue
        readings.push({ partitionId, sizeBytes: board.sizeBytesAt(slot), appendedBytes: board.appendedBytesAt(slot) })
      }
    }
    return readings
  }
}

function notNow(reason: string): StreamBusError {
  const remedy = 'Try again when `streambus cluster status` shows no problems or moves'
  return new StreamBusError('INVALID_REQUEST', `the balancer is waiting: ${reason}. ${remedy}`)
}
