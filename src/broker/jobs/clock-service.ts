/**
 * Manages the broker's clock on the main thread: shares it with the workers, compares it in a cluster, and reports on
 * it.
 * Runs on: main. Touches: the machine's clocks, the clock's shared memory, the time of main's event loop.
 */
import { BrokerClock } from '#core/base/clock/broker-clock.js'
import { disagreeing, holdProblem } from '#core/cluster/status/clock-problems.js'
import type { ClusterDocument, ClusterProblem } from '#core/cluster/status/cluster-document.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import { ClockExchange } from '../cluster/clock-exchange.js'
import type { ClusterMember } from '../cluster/cluster-member.js'
import { useBrokerClock } from '../gateway/event-loop.js'
import type { Log } from '../process/log-sink.js'
import type { StartWorker } from '../test-hooks.js'

export class ClockService {
  readonly clock: BrokerClock
  private readonly brokerId: number
  private exchange: ClockExchange | undefined
  private releaseEventLoop: (() => void) | undefined

  constructor({ brokerId, clusterPeers, maxExpiryHoldMs }: BrokerConfig) {
    this.brokerId = brokerId
    // The same steady clock as in workers/shared/broker-clock.ts.
    const originMs = Number(process.hrtime.bigint()) / 1e6 - performance.now()
    this.clock = new BrokerClock({ wallMs: () => Date.now(), steadyMs: () => originMs + performance.now() })
    this.clock.limitHold(maxExpiryHoldMs)
    const isConfirmed = clusterPeers.length === 0
    this.clock.setVerdict({ isConfirmed, agreedOffsetMs: Number.NaN, vouchedOffsetMs: Number.NaN })
  }

  /** Wraps `startWorker` so that every worker gets the clock. */
  around(startWorker: StartWorker): StartWorker {
    return (name, options) =>
      startWorker(name, { ...options, workerData: { ...options.workerData, clock: this.clock.memory } })
  }

  /** Call it as soon as the broker has entered its cluster, before it handles a message. */
  compare({ peers, control }: ClusterMember, image: () => MetadataImage, log: Log): void {
    const exchange = new ClockExchange({
      brokerId: this.brokerId,
      clock: this.clock,
      peers,
      log,
      brokerIds: () => image().brokers.map(({ brokerId }) => brokerId),
      isUp: (brokerId) => control.isUp(brokerId),
    })
    this.exchange = exchange
    this.releaseEventLoop = useBrokerClock(this.clock)
    control.onReport(() => {
      exchange.step()
      control.events.observeClocks(disagreeing(this.aheadMs()))
    })
    exchange.step()
  }

  stop(): void {
    this.releaseEventLoop?.()
  }

  problems(): ClusterProblem[] {
    const hold = holdProblem(this.brokerId, this.clock)
    return [...(this.exchange?.problems() ?? []), ...(hold === undefined ? [] : [hold])]
  }

  samples(): ScrapedSample[] {
    const ahead = Array.from(this.aheadMs(), ([brokerId, aheadMs]): ScrapedSample => {
      const labels = { broker: String(brokerId) }
      return { name: 'streambus_cluster_clock_ahead_seconds', labels, value: aheadMs / 1000 }
    })
    return [{ name: 'streambus_expiry_paused', value: Number(!this.clock.mayExpire) }, ...ahead]
  }

  /** Adds the clocks that disagree, and their problems. */
  describe(document: ClusterDocument): ClusterDocument {
    const wrong = disagreeing(this.aheadMs())
    const brokers = document.brokers.map((broker) => {
      const clockAheadMs = wrong.get(broker.brokerId)
      return clockAheadMs === undefined ? broker : { ...broker, clockAheadMs }
    })
    const notes = document.problems.filter(({ severity }) => severity === 'note')
    const worse = document.problems.filter(({ severity }) => severity !== 'note')
    return { ...document, brokers, problems: [...worse, ...this.problems(), ...notes] }
  }

  private aheadMs(): ReadonlyMap<number, number> {
    return this.exchange?.comparison.aheadOfMajority() ?? new Map()
  }
}
