/**
 * Feeds this broker's links to the MajorityWatch, and publishes its verdict in the leader table and the log.
 * Runs on: main. Touches: the peers, and a timer while a verdict is due.
 */
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { MajorityWatch, type Reach } from '#core/cluster/reports/majority-watch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ClusterControl } from './cluster-control.js'
import type { ControlOptions } from './control-options.js'

export interface MonitorOptions extends Pick<ControlOptions, 'config' | 'log' | 'peers' | 'image'> {
  readonly control: Pick<ClusterControl, 'leaders' | 'onReport'>
  /** Returns the Raft ids of the voters. */
  voters(): readonly number[]
}

/**
 * The grace period, in election timeouts. A link takes a second to count as down, so the total is 1.3 to 1.5 s by
 * default.
 */
const graceTimeouts = 0.75

export class CutOffMonitor {
  private readonly options: MonitorOptions
  private readonly watch: MajorityWatch
  private timer: NodeJS.Timeout | undefined
  /** The brokers that have reported since their link came up. */
  private reporting: readonly number[] = []

  constructor(options: MonitorOptions) {
    this.options = options
    this.watch = new MajorityWatch(graceTimeouts * options.config.electionTimeoutMs)
    options.control.onReport(() => this.review())
  }

  /** Returns undefined unless the broker is cut off. */
  problem(): StreamBusError | undefined {
    const { minority } = this.watch
    if (minority === undefined) return undefined
    const count = `${minority.brokers.length - 1} of the ${this.options.image().brokers.length - 1} other brokers`
    return new StreamBusError('NO_MAJORITY', `this broker has no majority: it reaches ${count}`)
  }

  stop(): void {
    clearTimeout(this.timer)
  }

  private review(): void {
    const { watch } = this
    const { control, log } = this.options
    const [before, nowMs] = [watch.minority, performance.now()]
    watch.observe(this.reach(), nowMs)
    const { minority, dueMs } = watch
    clearTimeout(this.timer)
    if (dueMs !== undefined) this.timer = setTimeout(() => this.review(), Math.ceil(dueMs - nowMs)).unref()
    if (minority === before) return
    if (minority === undefined) log.info('cluster: this broker has a majority again')
    else if (before === undefined) log.warn(`cluster: ${this.problem()!.message}, and sends its clients to the others`)
    control.leaders.setMinority(minority)
  }

  /** A link proves that both directions work. A report proves that the broker runs on its registered data folder. */
  private reach(): Reach {
    const { config, control, peers, voters } = this.options
    const image = this.options.image()
    const links = peers.links()
    const linked = new Set(links.flatMap(({ brokerId, isUp }) => (isUp ? [brokerId] : [])))
    const brokers = image.brokers.map(({ brokerId }) => brokerId)
    // A broker's reports may pause while its main thread is busy, but Raft doesn't need that thread.
    this.reporting = brokers.filter((id) => linked.has(id) && (control.leaders.isUp(id) || this.reporting.includes(id)))
    return {
      brokers,
      voters: voters().map((id) => (image.brokerById(brokerOfCopy(id))?.raftId === id ? brokerOfCopy(id) : -1)),
      reached: brokers.filter((id) => id === config.brokerId || this.reporting.includes(id)),
      stopped: links.flatMap(({ brokerId, fault }) => (fault === 'not running' ? [brokerId] : [])),
    }
  }
}
