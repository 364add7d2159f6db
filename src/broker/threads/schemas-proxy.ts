/**
 * The main thread's proxy for the schemas worker. The worker starts with a task, and ends after a while without any.
 * Runs on: main. Touches: the worker's port, a timer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import type { Registry } from '#core/frontend/schemas/registry.js'
import type { BatchCheck, CheckedBatch, FromSchemas, ToSchemas } from '#core/frontend/workers/schema-messages.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { workerExecArgv } from './worker-exec-argv.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { Account } from '#core/frontend/fair/account.js'
import { isPowerOfTwo, RepeatCounter } from '#core/threads/metrics/repeat-counter.js'

interface Running {
  readonly thread: WorkerThread
  readonly waiting: { resolve(answer: FromSchemas): void; reject(error: Error): void }[]
  /** Ends a thread that is idle, or that hangs despite its own time limit. */
  readonly silence: NodeJS.Timeout
}

const silenceMs = 60_000
const resourceLimits = { maxYoungGenerationSizeMb: 32, maxOldGenerationSizeMb: 768 }

export class SchemasProxy {
  private readonly startWorker: StartWorker
  private readonly warn: (message: string) => void
  private registry: Promise<Registry> | undefined
  private running: Running | undefined
  private readonly refusals = new RepeatCounter(fixedLimits.rememberedRefusals, fixedLimits.forgetRepeatsAfterMs)
  private isClosed = false

  constructor(startWorker: StartWorker, warn: (message: string) => void) {
    this.startWorker = startWorker
    this.warn = warn
  }

  /** A broker that uses no schema never loads the registry's code. */
  loadRegistry(services: BaseServices): Promise<Registry> {
    this.registry ??= import('#core/frontend/schemas/registry.js').then(
      ({ Registry }) => new Registry(services, (message) => this.run(message), this.warn),
    )
    return this.registry
  }

  /** Many of Kafka's clients drop an error's message, so the log has a topic's 1st, 2nd, 4th, 8th ... refusal. */
  async check(services: BaseServices, account: Account, check: BatchCheck): Promise<CheckedBatch> {
    const checked = await (await this.loadRegistry(services)).records.check(account, check)
    if (checked.bad === undefined) return checked
    const count = this.refusals.add(check.topic, performance.now())
    if (isPowerOfTwo(count))
      this.warn(`${check.topic} refused a batch (${count} lately): ${visibleInLine(checked.bad.message)}`)
    return checked
  }

  close(): void {
    this.isClosed = true
    if (this.running !== undefined) this.end(this.running)
  }

  run(message: ToSchemas): Promise<FromSchemas> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) throw new StreamBusError('SHUTTING_DOWN', 'the broker is stopping')
      const { thread, waiting, silence } = (this.running ??= this.start())
      thread.postMessage(message)
      if (waiting.push({ resolve, reject }) === 1) silence.refresh()
    })
  }

  private start(): Running {
    const thread = this.startWorker('schemas', { name: 'schemas', resourceLimits, ...workerExecArgv() })
    const running: Running = { thread, waiting: [], silence: setTimeout(() => this.end(running), silenceMs).unref() }
    thread.on('message', (answer: FromSchemas) => {
      running.silence.refresh()
      running.waiting.shift()?.resolve(answer)
    })
    thread.on('error', ({ message }: Error) => this.warn(`the schemas thread failed, and will be replaced: ${message}`))
    thread.once('exit', () => this.end(running))
    return running
  }

  private end(running: Running): void {
    if (this.running !== running) return
    this.running = undefined
    clearTimeout(running.silence)
    void running.thread.terminate()
    for (const { reject } of running.waiting.splice(0))
      reject(new StreamBusError('REQUEST_TIMED_OUT', 'the schemas thread ended'))
  }
}
