/**
 * Passes the audit entries of all threads to the audit topic.
 * Runs on: main. Touches: the log, the audit topic.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { AuditTopic } from '#core/frontend/audit/audit-topic.js'
import { writeAuditBatch } from '#core/frontend/audit/audit-writer.js'
import { TrafficAudit } from '#core/frontend/audit/traffic-audit.js'
import type { AuditEntry, AuditStore } from '#core/frontend/auth/audit.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'

type Log = { warn(message: string): void }

/** Allows for one retry. */
const leavingWaitMs = 750
/** The time that brokers which stop at the same moment get to store their entries here. */
const lingerMs = 300

export class BrokerAudit {
  readonly topic: AuditStore | undefined
  private readonly log: Log
  private readonly services: (() => BaseServices) | undefined
  private writer: AuditTopic | undefined
  private traffic: TrafficAudit | undefined

  /** Without `services`, there is only the log. */
  constructor(log: Log, services: (() => BaseServices) | undefined) {
    this.log = log
    this.services = services
    this.topic = services && {
      // The change then runs outside the turn of its request, which would have woken the shards.
      store: (entry) =>
        this.store(services(), entry).then(() => void setImmediate(() => services().context.router.flushShards())),
      newChangeId: () => services().context.cluster.newTopicId(),
      add: (entry) => void this.store(services(), entry),
    }
  }

  tick(): void {
    this.trafficAudit()?.tick(performance.now())
  }

  /** Stores what is left, before the shards stop. */
  async flush(): Promise<void> {
    this.trafficAudit()?.report()
    await this.writer?.flush()
  }

  /** If all brokers stop together, the topic soon has no majority. */
  async flushBeforeLeaving(frontEnds: readonly { reportTraffic(): Promise<void> }[]): Promise<void> {
    if (this.topic === undefined) return
    this.trafficAudit()?.report()
    const flushed = Promise.all(frontEnds.map((one) => one.reportTraffic())).then(() => this.writer?.flush())
    await Promise.race([Promise.all([flushed, delay(lingerMs)]), delay(leavingWaitMs, undefined, { ref: false })])
  }

  stop(): void {
    this.writer?.stop()
  }

  private trafficAudit(): TrafficAudit | undefined {
    return this.services && (this.traffic ??= new TrafficAudit(this.services().accounts, this))
  }

  private store(services: BaseServices, entry: AuditEntry): Promise<void> {
    const { config, loop, metrics } = services.context
    this.writer ??= new AuditTopic({
      brokerId: config.brokerId,
      loop,
      write: (batch) => writeAuditBatch(services, batch),
      missed: (reason) =>
        metrics.writer.add(metrics.writer.index('streambus_audit_missed_total') + (reason === 'late' ? 0 : 1), 1),
      warn: (message) => this.log.warn(message),
    })
    return this.writer.store(entry)
  }
}
