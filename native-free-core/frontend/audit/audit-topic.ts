/**
 * Stores this broker's audit entries in the cluster's audit topic, one JSON record each, in order and at least once.
 * Runs on: main. Touches: the topic's leader, and the metadata to create the topic.
 */
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { AuditEntry } from '../auth/audit.js'
import type { EventLoop } from '../event-loop.js'

export interface AuditTopicOptions {
  readonly brokerId: number
  readonly loop: Pick<EventLoop, 'after' | 'nowMs' | 'timeMs'>
  /** Resolves once the batch is acknowledged. */
  write(batch: Uint8Array): Promise<void>
  missed(reason: 'late' | 'dropped'): void
  warn(message: string): void
}

interface Pending {
  readonly key: Uint8Array
  readonly value: Uint8Array
  readonly sinceMs: number
  /** Undefined once the entry is late. */
  release: (() => void) | undefined
}

const batchBytes = 256 * 1024
/** For topics and groups, which any team may change. Large entries would push older ones out sooner. */
const entryBytes = 2000
const retryMs = 500

export class AuditTopic {
  private readonly options: AuditTopicOptions
  private readonly pending: Pending[] = []
  private pendingBytes = 0
  private newest: Promise<void> = Promise.resolve()
  private problem = 'its leader does not answer'
  private isWriting = false
  private isWatching = false
  private isLate = false
  private isStopped = false

  constructor(options: AuditTopicOptions) {
    this.options = options
  }

  /** Resolves when the entry is stored or late, and never rejects: a full disk must not block a revocation. */
  store(entry: AuditEntry): Promise<void> {
    const value = this.encode(entry)
    // A burst loses nothing while the topic keeps up, so it can't hide a change.
    if (this.isStopped || (this.isLate && this.pendingBytes + value.length > fixedLimits.auditBacklogBytes)) {
      this.options.missed('dropped')
      return this.newest
    }
    const sinceMs = this.options.loop.nowMs()
    const pending: Pending = { key: encodeUtf8(entry.principal), value, sinceMs, release: undefined }
    if (this.isLate) this.options.missed('late')
    else this.newest = new Promise((resolve) => (pending.release = resolve))
    this.pending.push(pending)
    this.pendingBytes += value.length
    if (!this.isWriting) void this.writeAll()
    if (!this.isWatching) this.watch()
    return this.newest
  }

  /** Resolves when every entry so far is stored or late. */
  flush(): Promise<void> {
    return this.newest
  }

  stop(): void {
    this.isStopped = true
    for (const { release } of this.pending) release?.()
  }

  private encode(entry: AuditEntry): Uint8Array {
    const head = { time: new Date(this.options.loop.timeMs()).toISOString(), broker: this.options.brokerId, ...entry }
    const value = encodeUtf8(JSON.stringify(head))
    if (value.length <= (entry.resource === 'cluster' ? batchBytes : entryBytes)) return value
    return encodeUtf8(
      JSON.stringify({ ...head, details: { cut: JSON.stringify(entry.details).slice(0, entryBytes / 2) } }),
    )
  }

  private async writeAll(): Promise<void> {
    const { loop } = this.options
    this.isWriting = true
    while (this.pending.length > 0 && !this.isStopped) {
      const builder = new RecordBatchBuilder(1024)
      for (const { key, value } of this.pending) if (builder.append(key, value, recordTimeMs(loop)) >= batchBytes) break
      const { recordCount } = builder
      try {
        await this.options.write(builder.finish())
        this.stored(recordCount)
      } catch (error) {
        this.problem = StreamBusError.from(error).message
        await new Promise<void>((resolve) => loop.after(retryMs, resolve))
      }
    }
    this.isWriting = false
  }

  private stored(count: number): void {
    for (const { value, release } of this.pending.splice(0, count)) {
      this.pendingBytes -= value.length
      release?.()
    }
    this.isLate &&= this.pendingBytes > fixedLimits.auditBacklogBytes / 2
    this.problem = 'its leader does not answer'
  }

  private watch(): void {
    const { loop } = this.options
    const oldest = this.isLate || this.isStopped ? undefined : this.pending.find(({ release }) => release !== undefined)
    this.isWatching = oldest !== undefined
    if (oldest === undefined) return
    // Short steps, so that a timer doesn't keep a stopped broker's process alive.
    if (loop.nowMs() - oldest.sinceMs < fixedLimits.auditWaitMs) return void loop.after(100, () => this.watch())
    this.isWatching = false
    this.isLate = true
    this.options.warn(`the audit topic can't be written: ${this.problem}. Changes go ahead, and this log has them`)
    for (const pending of this.pending) {
      if (pending.release !== undefined) this.options.missed('late')
      pending.release?.()
      pending.release = undefined
    }
  }
}
