/**
 * What a broker knows about its cluster beyond the metadata: who is up, who leads, and who is in sync. The planner
 * and the commands of operators work from that.
 * Runs on: main. Touches: the peers, a timer.
 */
import type { BrokerReport, KafkaAddresses } from '#core/cluster/reports/broker-report.js'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { ClusterState } from '#core/cluster/placement/cluster-state.js'
import { inSyncMs } from '#core/cluster/replica-set/followers.js'
import { LeaderTable } from '#core/cluster/reports/leader-table.js'
import type { MemberProgress, ShardReport } from '#core/cluster/reports/shard-report.js'
import { ClusterEvents } from '#core/cluster/status/cluster-events.js'
import { describeCluster } from '#core/cluster/status/describe-cluster.js'
import { eventLoop } from '../gateway/event-loop.js'
import { ClusterAdmin } from './cluster-admin.js'
import type { ControlOptions } from './control-options.js'
import { LoadBalancer } from './load-balancer.js'
import { PlannerLoop } from './planner-loop.js'
import { ReportExchange } from './report-exchange.js'

const tickMs = 250
const unfitAfterMs = 1000
const storySubject = 'events'
/** After this many ticks, the other broker has recorded that this one is back. */
const storyAfterTicks = 3

export class ClusterControl {
  readonly leaders = new LeaderTable()
  readonly admin: ClusterAdmin
  /** Adds what the broker knows about clocks. */
  describeClocks = (document: ClusterDocument): ClusterDocument => document
  private readonly planner: PlannerLoop
  private readonly balancer: LoadBalancer
  readonly events: ClusterEvents
  private isStopped = false
  private reviewedVersion = -1
  /** The ticks since this broker first reached another. */
  private ticksInCompany = 0
  private readonly options: ControlOptions
  private readonly exchange: ReportExchange
  private readonly listeners: (() => void)[] = []
  private readonly timer = setInterval(() => this.tick(), tickMs).unref()

  constructor(options: ControlOptions) {
    const { config, storageId, shardCount, peers } = options
    this.options = options
    this.balancer = new LoadBalancer(options, () => this.state())
    this.admin = new ClusterAdmin(options, () => this.state(), this.balancer)
    this.planner = new PlannerLoop(options)
    this.events = new ClusterEvents((line) => options.log.info(`cluster: ${line}`))
    peers.handle(storySubject, () => this.events.list())
    this.exchange = new ReportExchange({
      brokerId: config.brokerId,
      storageId,
      shardCount,
      peers,
      nowMs: () => performance.now(),
      onReportsChanged: (isUrgent) => {
        if (isUrgent) this.review()
      },
    })
  }

  get peers(): ControlOptions['peers'] {
    return this.options.peers
  }

  takeReport(report: ShardReport): void {
    this.exchange.takeReport(report)
  }

  /**
   * Calls the listener at once when a leader changes, within 250 ms of any other change, and otherwise once a second.
   */
  onReport(listener: () => void): void {
    this.listeners.push(listener)
  }

  ownShards(): readonly ShardReport[] {
    return this.exchange.ownShards()
  }

  announceKafka(addresses: KafkaAddresses): void {
    this.exchange.announceKafka(addresses)
  }

  announceGrpc(address: string): void {
    this.exchange.announceGrpc(address)
  }

  grpcAddressOf(brokerId: number): string | undefined {
    return this.exchange.grpcAddressOf(brokerId)
  }

  kafkaAddressesOf(brokerId: number): KafkaAddresses | undefined {
    return this.exchange.reports.get(brokerId)?.report?.kafka
  }

  /** Returns undefined if the broker is down. */
  reportOf(brokerId: number): BrokerReport | undefined {
    return this.exchange.reports.get(brokerId)?.report
  }

  isUp(brokerId: number): boolean {
    return this.exchange.reports.get(brokerId)?.report !== undefined
  }

  /** Whether all copies of this broker have caught up. It is false during an election, too. */
  isInSync(): boolean {
    return this.state().isInSync(this.options.config.brokerId)
  }

  /** Whether a leader finds a copy of this broker behind. Unlike `isInSync`, an election doesn't change that. */
  isBehind(): boolean {
    const state = this.state()
    const isLate = ({ raftId, isInSync, behindMs }: MemberProgress): boolean =>
      brokerOfCopy(raftId) === this.options.config.brokerId && !isInSync && behindMs >= inSyncMs
    return state.cluster.sets.some((set) => state.leadOf(set)?.members.some(isLate))
  }

  /** Whether any broker is up and can store records. */
  hasWorkingBroker(): boolean {
    const state = this.state()
    return state.image.brokers.some(({ brokerId }) => state.isWorking(brokerId))
  }

  /** Whether this broker has handed over every set that another broker could lead. */
  leadsNothing(): boolean {
    const copies = this.ownShards().flatMap((shard) => shard.copies)
    // Right after an election no follower has reported yet, so none is in sync.
    const mayTakeOver = ({ raftId, isVoter, isInSync, behindMs }: MemberProgress): boolean =>
      isVoter && (isInSync || (behindMs < inSyncMs && this.isUp(brokerOfCopy(raftId))))
    return copies.every(({ raftId, leader, lead }) => {
      if (leader !== this.options.config.brokerId) return true
      return lead?.members.every((other) => other.raftId === raftId || !mayTakeOver(other)) ?? false
    })
  }

  /** Whether a copy of this broker knows no leader, and so may become one. */
  isElecting(): boolean {
    return this.ownShards().some(({ copies }) => copies.some(({ leader }) => leader < 0))
  }

  /** Returns the brokers that should get no new partitions. A broker that has just started can't know them yet. */
  unfitBrokers(): number[] {
    const state = this.state()
    return state
      .unfitBrokers()
      .filter((id) => state.diskProblemOf(id) !== undefined || state.downForMs(id) > unfitAfterMs)
  }

  document(): ClusterDocument {
    const document = describeCluster(this.state(), {
      metadataLeader: this.options.metadataLeader(),
      metadataVoters: this.options
        .metadataVoters()
        .map(brokerOfCopy)
        .sort((a, b) => a - b),
      events: this.events.list(),
      links: this.options.peers.links(),
      minority: this.leaders.minority,
      replaceAfterMs: this.options.config.replaceAfterMs,
    })
    return this.describeClocks({ ...document, isCutOff: this.leaders.minority !== undefined })
  }

  stop(): void {
    this.isStopped = true
    clearInterval(this.timer)
  }

  state(): ClusterState {
    return new ClusterState(this.options.image(), this.exchange.reports, performance.now())
  }

  private tick(): void {
    const { brokers, version } = this.options.image()
    if (this.exchange.tick(brokers.map(({ brokerId }) => brokerId)) || version !== this.reviewedVersion) this.review()
    if (this.ticksInCompany < storyAfterTicks) this.askWhatHappened()
  }

  private askWhatHappened(): void {
    const { peers } = this.options
    const others = peers.links().filter(({ brokerId }) => this.isUp(brokerId))
    if (others.length === 0 || this.ownShards().length === 0 || ++this.ticksInCompany < storyAfterTicks) return
    for (const { brokerId } of others) {
      peers.ask(brokerId, storySubject, {}, 5000).then(
        (events) => this.events.inherit(events),
        () => undefined,
      )
    }
  }

  private review(): void {
    if (this.isStopped) return
    const state = this.state()
    this.reviewedVersion = state.image.version
    this.leaders.update(state)
    this.events.observe(state, eventLoop.timeMs())
    this.planner.step(state)
    this.balancer.step(state)
    for (const listener of this.listeners) listener()
  }
}
