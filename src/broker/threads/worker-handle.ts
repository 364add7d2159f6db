/**
 * Main's end of a worker that the broker can't do without: a shard, the sync worker or the read worker.
 * Runs on: main. Touches: the thread, its doorbell.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type {
  FromShard,
  FromSync,
  ReadSettings,
  ShardSettings,
  SyncSettings,
  ToRead,
  ToShard,
  ToSync,
} from '#core/threads/mailbox/control.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { workerExecArgv } from './worker-exec-argv.js'

export interface WorkerHost {
  readonly config: BrokerConfig
  readonly startWorker: StartWorker
  /** Called when a worker reports that it can't continue. */
  onFatal(error: StreamBusError): void
  /** Called once when a worker ends without having been stopped. */
  onDeath(cause: StreamBusError): void
  onLog(level: 'debug' | 'info' | 'warn' | 'error', message: string): void
}

type Message = FromShard | FromSync

/** Small, because a shard keeps its long-lived data in typed arrays and shared memory. */
const maxYoungGenerationSizeMb = 8
const MiB = 1 << 20

export class WorkerHandle<To extends ToShard | ToSync | ToRead> {
  readonly thread: WorkerThread
  readonly doorbell: SharedArrayBuffer
  private readonly host: WorkerHost
  private causeOfDeath: StreamBusError | undefined
  private isStopping = false

  /** Spawns the worker. */
  constructor(host: WorkerHost, settings: ShardSettings | SyncSettings | ReadSettings) {
    const name = settings.kind
    const heapMiB = host.config.shardHeapBytes / MiB
    this.host = host
    this.doorbell = settings.doorbell
    this.thread = host.startWorker(name, {
      name,
      workerData: settings,
      resourceLimits: { maxYoungGenerationSizeMb, maxOldGenerationSizeMb: heapMiB },
      ...workerExecArgv(),
    })
    // An error comes before the exit that it causes.
    this.thread.on('error', (error: Error) => this.ended(failureOf(name, error, Math.round(heapMiB))))
    this.thread.on('exit', (code) => {
      this.ended(new StreamBusError('UNKNOWN_SERVER_ERROR', `the ${name} thread ended with code ${code}`))
    })
    this.thread.on('message', (message: Message) => {
      if (message.kind === 'fatal') host.onFatal(StreamBusError.fromCode(message.code, message.message, message.remedy))
      else if (message.kind === 'log') host.onLog(message.level, message.message)
    })
  }

  private ended(cause: StreamBusError): void {
    if (this.causeOfDeath !== undefined) return
    this.causeOfDeath = cause
    if (!this.isStopping) this.host.onDeath(cause)
  }

  send(message: To | { readonly kind: 'stop' }): void {
    this.thread.postMessage(message)
    new Doorbell(this.doorbell).ring()
  }

  /** Resolves with the next message of that kind. Rejects if the worker reports a fatal error or exits. */
  expect<Of extends Message, Kind extends Of['kind']>(kind: Kind): Promise<Extract<Of, { kind: Kind }>> {
    const { thread } = this
    return new Promise((resolve, reject) => {
      const onMessage = (message: Of): void => {
        if (message.kind === kind) finish(() => resolve(message as Extract<Of, { kind: Kind }>))
        else if (message.kind === 'fatal')
          finish(() => reject(StreamBusError.fromCode(message.code, message.message, message.remedy)))
      }
      const onExit = (): void => finish(() => reject(this.causeOfDeath))
      const finish = (settle: () => void): void => {
        thread.off('message', onMessage)
        thread.off('exit', onExit)
        settle()
      }
      thread.on('message', onMessage)
      thread.on('exit', onExit)
      // The worker may have exited before this call.
      if (this.causeOfDeath !== undefined) onExit()
    })
  }

  /** Asks the worker to finish its work. Resolves when it has exited. */
  stop(): Promise<void> {
    this.isStopping = true
    // A worker that has already exited has no thread id, and emits no more events.
    if (this.thread.threadId === -1) return Promise.resolve()
    const exited = new Promise<void>((resolve) => this.thread.once('exit', () => resolve()))
    this.send({ kind: 'stop' })
    return exited
  }
}

function failureOf(name: string, error: Error, heapMiB: number): StreamBusError {
  if ((error as { code?: string }).code !== 'ERR_WORKER_OUT_OF_MEMORY') {
    return new StreamBusError('UNKNOWN_SERVER_ERROR', `the ${name} thread failed: ${error.stack ?? error.message}`)
  }
  return new StreamBusError('OUT_OF_MEMORY', `the ${name} thread ran out of memory: shardHeapBytes is ${heapMiB} MiB`)
}
