/**
 * Starts, commands, awaits and stops the threads of one run, and the pacer if the load has a rate.
 * Runs on: main. Touches: worker threads, their shared memory.
 */
import type { Worker } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { GuardedWorker } from '#src/broker/threads/guarded-worker.js'
import { findWorkers } from '#src/broker/worker-files.js'
import type { LoadPlan } from './load-options.js'
import { clockMs } from './clock.js'
import { ThreadMemory } from './thread-memory.js'
import { alarmIntervalMs } from './thread/pace.js'
import type { LoadThreadData, Phase, Sent, ThreadAnswer, ThreadData, ThreadRequest } from './thread/thread-data.js'

/** How long a thread may take to stop once asked. */
const stopTimeoutMs = 3000

type AnswerOf<Type extends ThreadAnswer['type']> = Extract<ThreadAnswer, { type: Type }>

class LoadHandle {
  readonly memory = new ThreadMemory()
  systemThreadId: number | undefined
  private readonly worker: Worker
  private readonly answers: ThreadAnswer[] = []
  private failure: Error | undefined
  private readonly waiting: (() => void)[] = []

  constructor(data: Omit<LoadThreadData, 'memory'>) {
    this.worker = startWorker({ ...data, memory: this.memory.buffer })
    this.worker.on('message', (answer: ThreadAnswer) => {
      if (answer.type === 'error')
        this.failure ??= new StreamBusError(answer.error.name, answer.error.message, answer.error)
      else this.answers.push(answer)
      this.wakeAll()
    })
    this.worker.on('error', (error) => {
      this.failure ??= error as Error
      this.wakeAll()
    })
    this.worker.on('exit', () => {
      this.failure ??= new StreamBusError('UNKNOWN_SERVER_ERROR', 'a thread of the benchmark has ended')
      this.wakeAll()
    })
  }

  tell(request: ThreadRequest): void {
    this.worker.postMessage(request)
  }

  private wakeAll(): void {
    for (const wake of this.waiting.splice(0)) wake()
  }

  /** Rejects with the thread's error. */
  async answer<Type extends ThreadAnswer['type']>(type: Type): Promise<AnswerOf<Type>> {
    for (;;) {
      const at = this.answers.findIndex((answer) => answer.type === type)
      if (at >= 0) return this.answers.splice(at, 1)[0] as AnswerOf<Type>
      if (this.failure !== undefined) throw this.failure
      await new Promise<void>((resolve) => this.waiting.push(resolve))
    }
  }

  async end(): Promise<void> {
    await this.worker.terminate()
  }
}

function startWorker(workerData: ThreadData): Worker {
  return new GuardedWorker(`${findWorkers()}/load.js`, { workerData, name: `bench ${workerData.role}` } as object)
}

export interface ThreadResults {
  readonly sent: Sent[]
  readonly duplicated: number
  readonly outOfOrder: number
}

export class LoadThreads {
  readonly memories: readonly ThreadMemory[]
  private readonly threads: readonly LoadHandle[]
  private readonly plan: LoadPlan
  private firstError: string | undefined
  private pacer: Pacer | undefined

  constructor(plan: LoadPlan, common: Pick<LoadThreadData, 'target' | 'places' | 'firstTag' | 'reached'>) {
    this.plan = plan
    this.threads = Array.from({ length: plan.threads }, (_, index) => {
      return new LoadHandle({ role: 'load', index, plan, ...common })
    })
    this.memories = this.threads.map(({ memory }) => memory)
  }

  /** The first error that failed a record. Later ones are only counted. */
  get firstRecordError(): string | undefined {
    return this.firstError
  }

  /** The operating system's ids of the threads, omitting any that it doesn't report. */
  get systemThreadIds(): number[] {
    return this.threads.flatMap(({ systemThreadId }) => systemThreadId ?? [])
  }

  /** Resolves when all are connected and ready. */
  async ready(): Promise<void> {
    if (this.plan.rate !== undefined) this.pacer = new Pacer(this.memories, this.plan)
    await this.pacer?.ready
    await this.each(async (thread) => {
      thread.systemThreadId = (await thread.answer('ready')).threadId
    })
  }

  /** Returns the pacer's first tick at or after `earliestMs`, or `earliestMs` itself if there is no pacer. */
  startFrom(earliestMs: number): number {
    return this.pacer?.nextFrom(earliestMs) ?? earliestMs
  }

  /** Resets the counters and runs the phase. Resolves when nothing of the phase is still in flight. */
  async run(phase: Phase): Promise<void> {
    for (const memory of this.memories) memory.clear()
    for (const thread of this.threads) thread.tell({ type: 'run', phase })
    await this.each(async (thread) => {
      const { firstError } = await thread.answer('done')
      this.firstError ??= firstError
    })
  }

  /** Collects what the threads sent. They then exit on their own. */
  async finish(): Promise<ThreadResults> {
    this.pacer?.stop()
    for (const thread of this.threads) thread.tell({ type: 'finish' })
    const all = await this.each(async (thread) => (await thread.answer('finished')).finished)
    return {
      sent: all.flatMap(({ sent }) => sent),
      duplicated: all.reduce((sum, { duplicated }) => sum + duplicated, 0),
      outOfOrder: all.reduce((sum, { outOfOrder }) => sum + outOfOrder, 0),
    }
  }

  /** Asks the threads to stop, and terminates those that don't. */
  async stop(): Promise<void> {
    for (const thread of this.threads) thread.tell({ type: 'stop' })
    for (const { alarm } of this.memories) {
      Atomics.add(alarm, 0, 1)
      Atomics.notify(alarm, 0)
    }
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise((resolve) => {
      timer = setTimeout(resolve, stopTimeoutMs)
    })
    await Promise.race([timeout, this.finish().catch(() => {})])
    clearTimeout(timer)
    await this.end()
  }

  async end(): Promise<void> {
    this.pacer?.stop()
    await Promise.all(this.threads.map((thread) => thread.end()))
  }

  private each<Result>(action: (thread: LoadHandle) => Promise<Result>): Promise<Result[]> {
    return Promise.all(this.threads.map(action))
  }
}

/**
 * Runs from before the first phase until the last one ends, because a pacer thread that is still starting would miss
 * ticks.
 */
export class Pacer {
  /** Resolves when the pacer is ticking or has exited. */
  readonly ready: Promise<void>
  private readonly control = new SharedArrayBuffer(4)
  private readonly startMs = clockMs()
  private readonly intervalMs: number

  constructor(memories: readonly ThreadMemory[], { rate, stepMs }: Pick<LoadPlan, 'rate' | 'stepMs'>) {
    const buffers = memories.map(({ buffer }) => buffer)
    const { control, startMs } = this
    this.intervalMs = alarmIntervalMs(rate!, stepMs)
    const worker = startWorker({ role: 'pacer', memories: buffers, control, startMs, intervalMs: this.intervalMs })
    this.ready = new Promise((resolve) => {
      worker.once('message', () => resolve())
      worker.once('exit', () => resolve())
    })
  }

  nextFrom(earliestMs: number): number {
    return this.startMs + Math.ceil((earliestMs - this.startMs) / this.intervalMs) * this.intervalMs
  }

  stop(): void {
    const words = new Int32Array(this.control)
    Atomics.store(words, 0, 1)
    Atomics.notify(words, 0)
  }
}
