/**
 * Slows an HTTP request or a gRPC call down: before it starts, and between the pieces of a long body or answer.
 * Runs on: main. Touches: the call's buckets.
 */
import type { Headers } from './call.js'
import { requestEnded } from './request-body.js'
import type { Allowance } from '../quotas/allowance.js'
import { ClientQuota, type QuotaClient, type WorkKind } from '../quotas/client-quota.js'
import type { Quotas } from '../quotas/quotas.js'

export class CallQuota extends ClientQuota {
  readonly kind: WorkKind
  private lastObstacle: Allowance | undefined
  private waitedMs = 0
  private isClosed = false
  private readonly sleepers = new Set<() => void>()

  constructor(quotas: Quotas, client: QuotaClient, kind: WorkKind) {
    super(quotas, client)
    this.kind = kind
  }

  get obstacle(): Allowance | undefined {
    return this.isClosed ? undefined : this.obstacleTo(this.kind)
  }

  /** Whether the next piece of the answer must wait. */
  get holdsAnswer(): boolean {
    return this.kind === 'consume' && this.obstacle !== undefined
  }

  /** Such as `producer_byte_rate=1000000; waited-ms=250`. Undefined if no rate applies. */
  get headers(): Headers | undefined {
    const bucket = (this.lastObstacle ?? this.bytesOf(this.kind))?.bucket
    return bucket && { 'streambus-quota': `${bucket.key}=${bucket.value}; waited-ms=${Math.ceil(this.waitedMs)}` }
  }

  /** Resolves when the call may go on, or has closed. */
  async turn(): Promise<void> {
    const { loop } = this.quotas
    for (let obstacle = this.obstacle; obstacle !== undefined; obstacle = this.obstacle) {
      const sinceMs = loop.nowMs()
      this.lastObstacle = obstacle
      await this.sleepAt(obstacle)
      this.waitedMs += loop.nowMs() - sinceMs
    }
  }

  /** Resolves when a piece of the body may be stored. */
  async received(sizeBytes: number): Promise<void> {
    if (this.kind !== 'produce' || sizeBytes === 0) return
    if (this.obstacle !== undefined) await this.turn()
    if (this.isClosed) throw requestEnded()
    this.spend('produce', sizeBytes)
  }

  sent(sizeBytes: number): void {
    if (this.kind === 'consume') this.spend('consume', sizeBytes)
  }

  override close(): void {
    this.isClosed = true
    super.close()
    for (const wake of this.sleepers) wake()
  }

  private sleepAt(obstacle: Allowance): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.sleepers.delete(wake)
        resolve()
      }
      this.sleepers.add(wake)
      obstacle.wait(wake)
    })
  }
}
