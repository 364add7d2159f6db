/**
 * Collects the reports of this broker's shards, sends them to the other brokers, and keeps theirs.
 * Runs on: main. Touches: the peers. Its owner passes the time.
 */
import {
  type BrokerReport,
  isBrokerReport,
  type KafkaAddresses,
  type Reports,
  type LatestReport,
} from '#core/cluster/reports/broker-report.js'
import type { Peers } from '#core/cluster/reports/peers.js'
import type { ShardReport } from '#core/cluster/reports/shard-report.js'
import { releaseVersion } from '#core/version.js'

export interface ExchangeOptions {
  readonly brokerId: number
  readonly storageId: string
  readonly shardCount: number
  readonly peers: Peers
  nowMs(): number
  /** `isUrgent` is true if a leader has changed, a move is ready, or a broker has come up or gone down. */
  onReportsChanged(isUrgent: boolean): void
}

/** A broker or a shard that has been silent for this long counts as down. */
const silenceMs = 2000
/** An unchanged report is repeated at this interval. */
const repeatMs = 900
const subject = 'report'

export class ReportExchange {
  private readonly options: ExchangeOptions
  private readonly startedMs: number
  private readonly sightings = new Map<number, LatestReport>()
  private readonly shards = new Map<number, { readonly report: ShardReport; readonly seenMs: number }>()
  private pulled: { readonly atMs: number; readonly bytes: number; readonly perSecond: number }
  private tickedMs: number
  private sentMs = Number.NEGATIVE_INFINITY
  /** Each broker's last report, without the fields that change on their own. */
  private readonly contents = new Map<number, string>()
  private hasChanges = true
  private hasOwnChanges = true
  private kafka: KafkaAddresses | undefined
  /** By broker id. A broker that is down keeps its address, because clients may need it when it is back. */
  private readonly grpc = new Map<number, string | undefined>()

  constructor(options: ExchangeOptions) {
    this.options = options
    this.startedMs = options.nowMs()
    this.tickedMs = this.startedMs
    this.pulled = { atMs: this.startedMs, bytes: 0, perSecond: 0 }
    options.peers.handle(subject, (message, from) => {
      if (!isBrokerReport(message) || from === options.brokerId) return
      // A starting broker drops the report sent when its link comes up. Its own first report shows that it is
      // listening.
      if (this.sightings.get(from)?.report === undefined) options.peers.send(from, subject, this.ownReport())
      options.onReportsChanged(this.keep(from, message))
    })
    options.peers.onLink(({ brokerId, isUp }) => {
      this.hasOwnChanges = true
      if (isUp) return options.peers.send(brokerId, subject, this.ownReport())
      this.markDown(brokerId)
      options.onReportsChanged(true)
    })
  }

  get reports(): Reports {
    return this.sightings
  }

  /** The last report of each shard, however old. */
  ownShards(): ShardReport[] {
    return Array.from(this.shards.values(), ({ report }) => report)
  }

  announceKafka(addresses: KafkaAddresses): void {
    this.kafka = addresses
    this.send(this.ownReport())
  }

  announceGrpc(address: string): void {
    this.grpc.set(this.options.brokerId, address)
    this.send(this.ownReport())
  }

  grpcAddressOf(brokerId: number): string | undefined {
    return this.grpc.get(brokerId)
  }

  takeReport(report: ShardReport): void {
    this.shards.set(report.shard, { report, seenMs: this.options.nowMs() })
    const own = this.ownReport()
    const isUrgent = this.keep(this.options.brokerId, own)
    if (isUrgent) this.send(own)
    this.options.onReportsChanged(isUrgent)
  }

  /**
   * Call four times a second, with the brokers of the image. Returns whether anything has changed, and true once a
   * second in any case.
   */
  tick(brokerIds: readonly number[]): boolean {
    const nowMs = this.options.nowMs()
    // If this process was paused, the silence of other brokers doesn't mean that they are down.
    const wasPaused = nowMs - this.tickedMs > silenceMs
    this.tickedMs = nowMs
    for (const [brokerId, { report, seenMs }] of this.sightings) {
      if (nowMs - seenMs <= silenceMs) continue
      if (!brokerIds.includes(brokerId)) this.sightings.delete(brokerId)
      else if (wasPaused && report !== undefined) this.sightings.set(brokerId, { report: undefined, seenMs: nowMs })
      else this.markDown(brokerId)
    }
    for (const brokerId of brokerIds) {
      if (!this.sightings.has(brokerId)) this.sightings.set(brokerId, { report: undefined, seenMs: nowMs })
    }
    if (this.hasOwnChanges || nowMs - this.sentMs >= repeatMs) {
      this.measurePulling(nowMs)
      const own = this.ownReport()
      this.keep(this.options.brokerId, own)
      this.send(own)
      this.hasChanges = true
    }
    const { hasChanges } = this
    this.hasChanges = false
    return hasChanges
  }

  private markDown(brokerId: number): void {
    const known = this.sightings.get(brokerId)
    if (known !== undefined) this.sightings.set(brokerId, { ...known, report: undefined })
    this.hasChanges ||= known?.report !== undefined
  }

  /** Stores the report, and returns whether it contains an urgent change. */
  private keep(brokerId: number, report: BrokerReport): boolean {
    const before = this.sightings.get(brokerId)?.report
    this.sightings.set(brokerId, { report, seenMs: this.options.nowMs() })
    this.grpc.set(brokerId, report.grpc)
    const content = JSON.stringify([report.shards, report.kafka, report.failingLinks, report.sameSecretsAs])
    if (before !== undefined && content === this.contents.get(brokerId)) return false
    this.contents.set(brokerId, content)
    this.hasChanges = true
    this.hasOwnChanges ||= brokerId === this.options.brokerId
    if (before?.kafka === undefined && report.kafka !== undefined) return true
    return before === undefined || urgentPartOf(before) !== urgentPartOf(report)
  }

  private send(report: BrokerReport): void {
    const { peers } = this.options
    this.sentMs = this.options.nowMs()
    this.hasOwnChanges = false
    for (const { brokerId, isUp } of peers.links()) if (isUp) peers.send(brokerId, subject, report)
  }

  private measurePulling(nowMs: number): void {
    const elapsedMs = nowMs - this.pulled.atMs
    if (elapsedMs < 1000) return
    const bytes = this.ownShards().reduce((sum, { pulledBytes }) => sum + pulledBytes, 0)
    this.pulled = { atMs: nowMs, bytes, perSecond: Math.round(((bytes - this.pulled.bytes) * 1000) / elapsedMs) }
  }

  private ownReport(): BrokerReport {
    const { storageId, shardCount } = this.options
    const nowMs = this.options.nowMs()
    const lately = [...this.shards.values()].filter(({ seenMs }) => nowMs - seenMs <= silenceMs)
    const failingLinks = this.options.peers
      .links()
      .flatMap(({ brokerId, fault, via }) => (fault === undefined ? [] : [{ brokerId, fault, via }]))
    const sameSecretsAs = this.options.peers.sameSecretsAs?.()
    const grpc = this.grpc.get(this.options.brokerId)
    return {
      ...(grpc && { grpc }),
      ...(sameSecretsAs && { sameSecretsAs }),
      ...(failingLinks.length > 0 && { failingLinks }),
      ...(this.kafka && { kafka: this.kafka }),
      storageId,
      release: releaseVersion,
      uptimeMs: Math.round(nowMs - this.startedMs),
      catchUpBytesPerSecond: this.pulled.perSecond,
      shardCount,
      shards: lately.map(({ report }) => report),
    }
  }
}

function urgentPartOf({ shards }: BrokerReport): string {
  return JSON.stringify(
    shards.map(({ followedVersion, copies, moves }) => [
      followedVersion,
      copies.map(({ raftId, term, leader, lead }) => [raftId, term, leader, lead !== undefined]),
      moves.filter(({ isFinal }) => isFinal).map(({ partitionId, version }) => [partitionId, version]),
    ]),
  )
}
