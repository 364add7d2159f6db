/**
 * Runs the compactions that shards ask for in the job pool, one at a time.
 * Runs on: main. Touches: nothing itself.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type {
  CompactionPlan,
  FromCompaction,
  StagedSegment,
  ToCompaction,
} from '#core/threads/mailbox/compaction-messages.js'
import type { JobPool } from './job-pool.js'

type Reply = (message: FromCompaction) => void

export class CompactionJobs {
  private readonly pool: JobPool
  private readonly diskModule: string | undefined
  private readonly bytesPerSecond = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)
  private readonly budget: SharedArrayBuffer
  private last = Promise.resolve()
  private running: { readonly shard: number; readonly port: MessagePort } | undefined

  constructor(pool: JobPool, diskModule: string | undefined, budget: SharedArrayBuffer) {
    this.pool = pool
    this.diskModule = diskModule
    this.budget = budget
  }

  /** Also applies to a job that is running. */
  throttle(bytesPerSecond: number): void {
    new Float64Array(this.bytesPerSecond)[0] = bytesPerSecond
  }

  receive(shard: number, message: ToCompaction, reply: Reply): void {
    if (message.kind === 'compact') this.last = this.last.then(() => this.run(shard, message.plan, reply))
    else if (this.running?.shard === shard) this.running.port.postMessage(message.isDone)
  }

  private async run(shard: number, plan: CompactionPlan, reply: Reply): Promise<void> {
    const { port1: port, port2 } = new MessageChannel()
    port.on('message', (segment: StagedSegment) => reply({ kind: 'staged', segment }))
    this.running = { shard, port }
    try {
      const { bytesPerSecond, budget, diskModule } = this
      const job = { kind: 'compact', plan, port: port2, bytesPerSecond, budget, diskModule } as const
      reply({ kind: 'compacted', result: await this.pool.run(job, { transferList: [port2] }) })
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error)
      if (!this.pool.isStopped) reply({ kind: 'compactionFailed', message })
    } finally {
      // A segment that a dying thread has offered must not reach the shard's next pass.
      port.removeAllListeners('message').close()
      this.running = undefined
    }
  }
}
