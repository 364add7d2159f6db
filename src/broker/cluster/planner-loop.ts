/**
 * Runs the planner while this broker leads the metadata, and proposes its steps one command at a time.
 * Runs on: main. Touches: the metadata.
 */
import type { ClusterState } from '#core/cluster/placement/cluster-state.js'
import type { ChangePlacement } from '#core/cluster/placement/placement-commands.js'
import { type MoveHistories, watchMoves } from '#core/cluster/planner/move-watch.js'
import { plan } from '#core/cluster/planner/plan.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ControlOptions } from './control-options.js'

export class PlannerLoop {
  private readonly options: ControlOptions
  private histories: MoveHistories = new Map()
  private isProposing = false

  constructor(options: ControlOptions) {
    this.options = options
  }

  step(state: ClusterState): void {
    const { config } = this.options
    if (this.isProposing || this.options.metadataLeader() !== config.brokerId) return
    this.histories = watchMoves(state, this.histories)
    const command = plan(state, this.histories, config.replaceAfterMs)
    if (command !== undefined) void this.propose(command)
  }

  private async propose(command: ChangePlacement): Promise<void> {
    const { log } = this.options
    this.isProposing = true
    try {
      await this.options.propose(command)
      log.debug(`cluster: planned ${JSON.stringify(command.steps)}`)
    } catch (error) {
      // Another change came first, or this broker lost leadership. The next step plans again.
      log.debug(`cluster: a plan was dropped: ${StreamBusError.from(error).message}`)
    } finally {
      this.isProposing = false
    }
  }
}
