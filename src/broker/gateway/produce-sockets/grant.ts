/**
 * One session's permission to use a socket to another thread. The login, the rights and the figures stay here.
 * Runs on: main. Touches: the grant's board.
 */
import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { CarriedReport } from '#core/frontend/workers/front-end-messages.js'
import {
  LoanBoard,
  type LoanLimits,
  LoanState,
  maxLaneRequestBytes,
  type ProduceSocketExit,
  type ProduceSocketTerms,
} from '#core/threads/mailbox/socket-loans.js'
import { CarriedSubscriptions } from './carried-subscriptions.js'
import type { Contention } from './contention.js'
import type { ByTopic, Scope } from './scope.js'

/** A socket that carries less than this makes room for another. */
const usefulBytes = 64 * 1024
const usefulWithinMs = 10_000

export class Grant {
  readonly scope: Scope
  readonly terms: ProduceSocketTerms
  private readonly carried: CarriedSubscriptions
  readonly offeredMs = performance.now()
  /** Undefined once the socket has arrived. */
  tag: string | undefined
  /** Why main has ended it. */
  exit: ProduceSocketExit | undefined
  /** One partition of each topic. */
  readonly samples: readonly number[]
  readonly readSamples: readonly number[]
  private readonly board: LoanBoard
  private usefulMs = this.offeredMs
  private recentBytes = 0

  constructor(scope: Scope, writes: ByTopic, reads: ByTopic) {
    const { session, services } = scope
    this.scope = scope
    this.samples = writes.map((partitionIds) => partitionIds[0]!)
    this.readSamples = reads.map((partitionIds) => partitionIds[0]!)
    this.board = LoanBoard.over(writes.flat())
    this.carried = new CarriedSubscriptions(services.context.router.subscriptions, session)
    this.terms = {
      secret: randomBytes(24).toString('hex'),
      partitionIds: new Set(writes.flat()),
      readPartitionIds: new Set(reads.flat()),
      hearsFarewell: session.mayOpenDataSocket,
      principal: session.principal.name,
      payer: session.account.tag,
      limits: limitsOf(services.context.config),
      board: this.board.memory,
    }
  }

  /** Returns why the terms no longer hold. */
  breach(): ProduceSocketExit | undefined {
    const { scope, terms } = this
    const { obstacle, session } = scope
    if (obstacle !== undefined) return obstacle
    const { cluster, config } = scope.services.context
    const holds = (samples: readonly number[], admits: (topic: TopicImage) => boolean): boolean =>
      samples.map((id) => cluster.image().partitionById(id)).every((place) => place && admits(place.topic))
    if (!holds(this.samples, scope.admitsWrites) || !holds(this.readSamples, scope.admitsReads)) return 'admission'
    // A copy that has fallen out of sync reports no error.
    for (const { partitionId } of this.carried.all) if (!scope.readsHere(partitionId)) return 'admission'
    if (!isDeepStrictEqual([terms.payer, terms.limits], [session.account.tag, limitsOf(config)])) return 'changed'
    // A frozen client keeps its subscriptions until its connection times out, so that the console can show the cause.
    const isFrozen = session.stuckBytes !== undefined && performance.now() - session.lastReceivedMs > usefulWithinMs
    return performance.now() - this.usefulMs > usefulWithinMs && !isFrozen ? 'idle' : undefined
  }

  mirror(report: CarriedReport): void {
    const { session, services } = this.scope
    const { unsentBytes } = report
    session.stuckBytes = unsentBytes >= services.context.config.maxSendBufferBytes ? unsentBytes : undefined
    this.carried.mirror(report)
  }

  /** Call it when the socket has closed. */
  end(): void {
    if (this.scope.to === 'network') this.scope.session.stuckBytes = undefined
    this.carried.keepOnly(new Set())
  }

  /** The other thread starts no batch and no delivery after this call. */
  recall(exit: ProduceSocketExit): void {
    this.exit ??= exit
    this.board.advanceTo(LoanState.recalled)
  }

  /** Counts the other thread's work for the session. `contentions` are by shard. */
  count(nowMs: number, contentions: readonly Contention[]): void {
    const { session, services } = this.scope
    const { receivedBytes, sentBytes } = this.board.moveUsage(session.traffic, session.account.meter)
    const waitedBytes = this.board.take('waitedBytes')
    const recordsByShard = contentions.map(() => 0)
    this.board.takeWritten((partitionId, records) => {
      services.countWrite(session, partitionId, records)
      recordsByShard[services.context.router.shardNumberOf(partitionId)]! += records
    })
    const allRecords = recordsByShard.reduce((sum, records) => sum + records)
    for (const [shard, records] of recordsByShard.entries()) {
      const share = records / allRecords
      if (records > 0) contentions[shard]!.wrote(session.account.name, share * receivedBytes, share * waitedBytes)
    }
    if (receivedBytes > 0) session.lastReceivedMs = nowMs
    this.recentBytes += receivedBytes + sentBytes
    if (this.recentBytes < usefulBytes) return
    this.recentBytes = 0
    this.usefulMs = nowMs
  }
}

function limitsOf(config: BrokerConfig): LoanLimits {
  return {
    requestBytes: Math.min(maxLaneRequestBytes, config.maxFrameBytes),
    inFlightRequests: config.maxInFlightRequestsPerConnection,
    inFlightBytes: config.maxInFlightBytesPerConnection,
  }
}
