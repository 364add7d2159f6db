/**
 * Produces to a cluster of three scratch shards, so that V8 compiles a leader's code before real writes need it.
 * Runs on: shard worker. Touches: its own memory, the raft module.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Account } from '#core/frontend/fair/account.js'
import { ProduceStages } from '#core/frontend/shards/produce-stages.js'
import type { ProduceOutcome, ProduceOwner } from '#core/frontend/shards/produce-target.js'
import { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { ShardSettings } from '#core/threads/mailbox/control.js'
import { sharedClockOffsetMs } from '#core/threads/metrics/shared-clock.js'
import { createMetricsMemory, MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { eventLoop } from '../../shared/event-loop.js'
import type { Replication } from '../sets/set-context.js'
import { ScratchCopy, scratchBrokers } from './scratch-copy.js'

const value = new Uint8Array(100)
const maxInFlight = 3
/** The scratch cluster's time moves only with its steps, so that a pause of the thread starts no election. */
const stepMs = 0.7

export class Rehearsal implements ProduceOwner {
  readonly account = new Account('')
  acknowledgedCount = 0
  private readonly copies: readonly ScratchCopy[]
  private readonly proxy: ShardProxy
  private readonly stages: ProduceStages
  private readonly builder = new RecordBatchBuilder(0)
  private steadyMs = performance.now()
  private sentCount = 0
  private sequence = 0

  constructor(config: ShardSettings['config'], replication: Pick<Replication, 'raft' | 'clockMs'>) {
    const { nowMs } = eventLoop
    const writer = new MetricsWriter(createMetricsMemory('frontEnd'), 'frontEnd')
    const stages = (this.stages = new ProduceStages(writer, nowMs, sharedClockOffsetMs(process.hrtime, nowMs)))
    const budget = { usedBytes: 0, maxBytes: Number.POSITIVE_INFINITY }
    this.copies = scratchBrokers.map((brokerId) => new ScratchCopy(brokerId, config, replication))
    this.proxy = new ShardProxy({ ...this.copies[0]!.frontEnd, budget, nowMs, stages })
  }

  step(): void {
    const { copies, proxy } = this
    const isLeading = copies[0]!.shard.partitions.get(0)!.set!.leadership !== undefined
    if (isLeading && this.sentCount < this.acknowledgedCount + maxInFlight) this.produce()
    this.steadyMs += stepMs
    for (const copy of copies) copy.turn(this.steadyMs, copies)
    if (proxy.hasReplies()) proxy.drain(Number.POSITIVE_INFINITY)
    this.stages.sent()
  }

  produced({ code }: ProduceOutcome): void {
    if (code !== 0) throw StreamBusError.fromCode(code, '')
    this.acknowledgedCount++
  }

  /** Frees its nodes in the raft module. */
  close(): void {
    for (const { shard } of this.copies) shard.sets!.close(errorTable.NOT_LEADER_OR_FOLLOWER.code)
  }

  private produce(): void {
    const { builder, proxy, sequence: baseSequence } = this
    const token = this.sentCount++
    builder.reset()
    for (let left = token % 8; left >= 0; left--, this.sequence++) {
      builder.append(left % 2 === 0 ? null : value, value, Date.now() - left)
    }
    const bytes = builder.finish({ producerId: 0, producerEpoch: 0, baseSequence })
    proxy.produce(this, {
      token,
      partitionId: 0,
      acks: -1,
      bytes,
      start: 0,
      length: bytes.length,
      startedMs: performance.now(),
    })
    proxy.flush()
  }
}
