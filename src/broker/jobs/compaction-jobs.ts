/**
 * Runs the compactions that shards ask for in the job pool, one at a time. Its thread exists only while there is work.
 * Runs on: main. Touches: nothing itself.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { Piscina } from 'piscina'
import type {
  CompactionPlan,
  FromCompaction,
  StagedSegment,
  ToCompaction,
} from '#core/threads/mailbox/compaction-messages.js'
import { workerExecArgv } from '../threads/worker-exec-argv.js'

type Reply = (message: FromCompaction) => void

const idleMs = 5000
/** Without limits, V8 lets several times as much garbage pile up. */
const resourceLimits = { maxYoungGenerationSizeMb: 8, maxOldGenerationSizeMb: 48 }

export class CompactionJobs {
  private readonly file: string
  private readonly diskModule: string | undefined
  private readonly bytesPerSecond = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)
  private last = Promise.resolve()
  private pool: Piscina | undefined
  private running: { readonly shard: number; readonly port: MessagePort } | undefined
  private idleTimer: NodeJS.Timeout | undefined
  private isStopped = false

  constructor(workerFolder: string, diskModule: string | undefined, bytesPerSecond: number) {
    this.file = `${workerFolder}/jobs.js`
    this.diskModule = diskModule
    this.throttle(bytesPerSecond)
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
    clearTimeout(this.idleTimer)
    const { port1: port, port2 } = new MessageChannel()
    port.on('message', (segment: StagedSegment) => reply({ kind: 'staged', segment }))
    this.running = { shard, port }
    try {
      const { Piscina } = await import('piscina')
      if (this.isStopped) return
      this.pool ??= new Piscina({
        filename: this.file,
        minThreads: 1,
        maxThreads: 1,
        resourceLimits,
        ...workerExecArgv(),
      })
      const { bytesPerSecond, diskModule } = this
      const job = { kind: 'compact', plan, port: port2, bytesPerSecond, diskModule }
      reply({ kind: 'compacted', result: await this.pool.run(job, { transferList: [port2] }) })
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error)
      if (!this.isStopped) reply({ kind: 'compactionFailed', message })
    } finally {
      // A segment that a dying thread has offered must not reach the shard's next pass.
      port.removeAllListeners('message').close()
      this.running = undefined
      this.idleTimer = setTimeout(() => void this.endThread(), idleMs).unref()
    }
  }

  private async endThread(): Promise<void> {
    const { pool } = this
    this.pool = undefined
    await pool?.destroy()
  }

  /** A job can be ended at any moment: the next start deletes its files. */
  stop(): Promise<void> {
    this.isStopped = true
    return this.endThread()
  }
}
