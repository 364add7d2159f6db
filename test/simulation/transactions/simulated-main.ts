/**
 * The main thread of one run of a simulated broker: the real router, proxies, confirmations and errands. Only the way
 * to other brokers is a model. It loses requests and answers, and delivers some long after their senders have given up.
 * Runs on: the test process.
 */
import { decode } from '#core/coordinators/common/shapes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { answerOf, type Message, messageOf, MessageType, viewOf } from '#core/frontend/forwarding/message.js'
import { queryLocalShard } from '#core/frontend/forwarding/forwarded-queries.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Forwarder } from '#core/frontend/forwarding/forwarder.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { BaseServices, type BaseOperationContext } from '#core/frontend/front-end-services.js'
import { Router } from '#core/frontend/router.js'
import type { ProducedBatch, ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { TransactionMarkerWriter } from '#src/broker/jobs/transaction-marker-writer.js'
import { transactionMessages } from '#core/coordinators/transaction/messages.js'
import type { InlineBroker } from '../../../bench/support/inline-shard.js'
import type { SetBroker } from '../sets/set-broker.js'
import type { TransactionCluster } from './transaction-cluster.js'

export const unreachable = new StreamBusError('NOT_LEADER_OR_FOLLOWER', "the leader can't be reached")
const { end } = transactionMessages

export class SimulatedMain {
  readonly broker: SetBroker
  readonly run: InlineBroker
  readonly router: Router
  readonly services: BaseServices
  private readonly cluster: TransactionCluster
  private readonly markerWriter: TransactionMarkerWriter
  private readonly unanswered = new Set<(error: Error) => void>()

  constructor(cluster: TransactionCluster, broker: SetBroker, run: InlineBroker) {
    this.cluster = cluster
    this.broker = broker
    this.run = run
    const loop: EventLoop = {
      nowMs: () => cluster.sets.nowMs,
      timeMs: () => run.nowMs,
      nextTurn: () => undefined,
      after: (delayMs, task) => void cluster.pause(delayMs).then(task),
      every: () => () => undefined,
    }
    const config = { maxInFlightBytes: 1 << 24, maxFetchWaitMs: 0 }
    const metrics = new FrontEndMetrics(createMetricsMemory('frontEnd'), 'frontEnd')
    const parts = { loop, config, metrics }
    this.router = new Router({
      ...parts,
      ...run.lendRings(),
      doorbell: createDoorbell(),
      dataFolderBytes: 5,
      isKnown: () => true,
    })
    this.router.forwarder = this.forwarder()
    const leaders = {
      of: (setId: number) => ({ brokerId: broker.sets.get(setId)?.leadingTerm ? broker.id : -1, term: 0, inSync: [] }),
      isUp: () => true,
      onChange: () => undefined,
    }
    let nextProducerId = cluster.takeProducerIds()
    const access = {
      brokerId: broker.id,
      leaders,
      image: () => broker.image,
      nextProducerId: async () => nextProducerId++,
    }
    // Transactions use nothing else of it.
    this.services = new BaseServices({
      ...parts,
      // Only the router's turns are left to `step`.
      loop: { ...loop, nextTurn: (task: () => void) => queueMicrotask(task) },
      router: this.router,
      cluster: access,
    } as unknown as BaseOperationContext)
    this.markerWriter = new TransactionMarkerWriter(this.services)
  }

  get isAlive(): boolean {
    return this.broker.run === this.run
  }

  step(): void {
    if (this.cluster.sets.nowMs < this.broker.frozenUntilMs) return
    for (const source of [...this.router.proxies, this.router.fetches['reads']]) {
      source.drain(Number.POSITIVE_INFINITY)
      source.pumpWaiting()
    }
    this.markerWriter.review()
  }

  end(): void {
    this.markerWriter.stop()
    for (const reject of this.unanswered) reject(unreachable)
  }

  /** Rejects if this run ends first. */
  serve<Answer>(work: () => Promise<Answer>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (!this.isAlive) throw unreachable
      this.unanswered.add(reject)
      work()
        .then(resolve, reject)
        .finally(() => this.unanswered.delete(reject))
    })
  }

  private forwarder(): Forwarder {
    const codeOf = (error: unknown): number => StreamBusError.from(error).code
    const forwarder: Pick<Forwarder, 'produce' | 'ask' | 'coordinate' | 'obstacleOf'> = {
      produce: (owner, given) => {
        const batch = { ...given, bytes: given.bytes.slice() }
        const failed = (error: unknown) => ({
          ...batch,
          code: codeOf(error),
          baseOffset: -1,
          logStartOffset: -1,
          batchBytes: 0,
        })
        void this.forward(batch.partitionId, true, (leader) => leader.append(batch))
          .catch(failed)
          .then((outcome) => owner.produced(outcome))
        return 0
      },
      ask: async (type, partitionId, frame) => {
        const question = messageOf(MessageType.question, partitionId, type, 0, frame)
        const ask = ({ router }: SimulatedMain) =>
          new Promise<Message>((resolve) => queryLocalShard(router, question, resolve))
        const answer = await this.forward(partitionId, true, ask).catch((error: unknown) => answerOf(codeOf(error)))
        return { code: answer.subject, reply: viewOf(answer.bytes) }
      },
      coordinate: ({ caller, partitionId, api, body }) => {
        // That a late end hits the next transaction of a client that keeps its epoch is the flaw that KIP-890 fixes.
        const mayBeLate = api !== end.api || decode(end.request, body).raisesEpoch
        return this.forward(partitionId, mayBeLate, ({ services }) =>
          services.groups.sendHere(caller, partitionId, api, body),
        )
      },
      obstacleOf: () => undefined,
    }
    return forwarder as Forwarder
  }

  private append(batch: ProducedBatch): Promise<ProduceOutcome> {
    return new Promise((resolve) => {
      const code = this.router
        .shardFor(batch.partitionId)
        .proxy.produce({ produced: (one) => resolve({ ...one }) }, batch)
      if (code !== 0) throw StreamBusError.fromCode(code, '')
    })
  }

  private async forward<Answer>(
    partitionId: number,
    mayBeLate: boolean,
    work: (leader: SimulatedMain) => Promise<Answer>,
  ): Promise<Answer> {
    const { cluster } = this
    const deliver = async (): Promise<Answer> => {
      const leader = cluster.leaderOf(partitionId)
      if (leader === undefined) throw unreachable
      return leader.serve(() => work(leader))
    }
    if (!this.isAlive) throw unreachable
    if (mayBeLate && cluster.hasTrouble()) {
      cluster.counts.late++
      cluster
        .pause(cluster.sets.random.pick([100, 1500]))
        .then(deliver)
        .catch(() => undefined)
      throw unreachable
    }
    const answer = await deliver()
    if (cluster.hasTrouble()) throw unreachable
    return answer
  }
}
