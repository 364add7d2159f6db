/**
 * One session's permission to send batches straight to one shard. The login, the rights and the figures stay here.
 * Runs on: main. Touches: the grant's board.
 */
import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import {
  LoanBoard,
  type LoanLimits,
  LoanState,
  maxLaneRequestBytes,
  type ProduceSocketExit,
  type ProduceSocketTerms,
} from '#core/threads/mailbox/socket-loans.js'
import type { BinarySession } from '../binary-session.js'
import type { Contention } from './contention.js'

/** A socket that carries less than this makes room for another. */
const usefulBytes = 64 * 1024
const usefulWithinMs = 10_000

/** Returns what the session's batches need that only main can do, whatever their topic. */
export function obstacleOf({ context }: FrontEndServices, session: BinarySession): ProduceSocketExit | undefined {
  if (session.isClosed || session.isRejected || context.isStopping()) return 'closed'
  if (session.tap !== undefined || context.router.tracer !== undefined) return 'watched'
  const rates = session.quota?.rates
  return rates?.producer_byte_rate === undefined && rates?.request_percentage === undefined ? undefined : 'quota'
}

/** Whether nothing on main has to look at the session's batches for the topic. */
export function admits({ admission, packed }: FrontEndServices, session: BinarySession, topic: TopicImage): boolean {
  return !packed.needsEveryBatch(topic.partitions[0]!.partitionId) && admission.admitsEveryBatch(session, topic)
}

export class Grant {
  readonly session: BinarySession
  readonly shard: number
  readonly terms: ProduceSocketTerms
  readonly offeredMs = performance.now()
  /** Undefined once the socket has arrived. */
  tag: string | undefined
  /** Why main has ended it. */
  exit: ProduceSocketExit | undefined
  private readonly services: FrontEndServices
  private readonly board: LoanBoard
  /** One partition of each topic. */
  readonly samples: readonly number[]
  private usefulMs = this.offeredMs
  private recentBytes = 0

  /** `byTopic` has the ids of each topic's partitions. */
  constructor(services: FrontEndServices, session: BinarySession, shard: number, byTopic: readonly number[][]) {
    this.services = services
    this.session = session
    this.shard = shard
    this.samples = byTopic.map((partitionIds) => partitionIds[0]!)
    this.board = LoanBoard.over(byTopic.flat())
    this.terms = {
      secret: randomBytes(24).toString('hex'),
      partitionIds: new Set(byTopic.flat()),
      payer: session.account.tag,
      limits: limitsOf(services.context.config),
      board: this.board.memory,
    }
  }

  /** Returns why the terms no longer hold. */
  breach(): ProduceSocketExit | undefined {
    const { services, session, terms } = this
    const obstacle = obstacleOf(services, session)
    if (obstacle !== undefined) return obstacle
    const { cluster, config } = services.context
    for (const partitionId of this.samples) {
      const topic = cluster.image().partitionById(partitionId)?.topic
      if (topic === undefined || !admits(services, session, topic)) return 'admission'
    }
    if (!isDeepStrictEqual([terms.payer, terms.limits], [session.account.tag, limitsOf(config)])) return 'changed'
    return performance.now() - this.usefulMs > usefulWithinMs ? 'idle' : undefined
  }

  /** The shard starts no batch after this call. */
  recall(exit: ProduceSocketExit): void {
    this.exit ??= exit
    this.board.advanceTo(LoanState.recalled)
  }

  /** Counts the shard's work for the session. */
  count(nowMs: number, contention: Contention): void {
    const { session } = this
    const { receivedBytes } = this.board.moveUsage(session.traffic, session.account.meter)
    this.board.takeWritten((partitionId, records) => this.services.countWrite(session, partitionId, records))
    contention.wrote(session.account.name, receivedBytes, this.board.take('waitedBytes'))
    if (receivedBytes > 0) session.lastReceivedMs = nowMs
    this.recentBytes += receivedBytes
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
