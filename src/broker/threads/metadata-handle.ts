/**
 * The main thread's handle for the metadata worker. The worker loads its code, which is most of the startup time, while
 * the main thread reads the configuration.
 * Runs on: main. Touches: the worker's port. Never: the disk.
 */
import type { MessagePort } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromMetadata, MetadataSettings, ToMetadata } from '#core/cluster/metadata/metadata-control.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { workerExecArgv } from './worker-exec-argv.js'

export interface MetadataHandleListeners {
  onMessage(message: FromMetadata): void
  /** Called when the thread has exited, or is about to. */
  onFailed(error: StreamBusError): void
}

/** The worker has few, long-lived objects, so a large young generation would only waste memory. */
const resourceLimits = { maxYoungGenerationSizeMb: 8 }

export class MetadataHandle {
  /** Resolves when the thread has ended. */
  readonly exited: Promise<void>
  private readonly worker: WorkerThread
  private listeners: MetadataHandleListeners | undefined
  private failure: StreamBusError | undefined

  /** Until `open` is called, the worker reads only the program's own files and sends no messages. */
  constructor(startWorker: StartWorker) {
    const worker = startWorker('metadata', { name: 'metadata', resourceLimits, ...workerExecArgv() })
    this.worker = worker
    this.exited = new Promise((resolve) => worker.once('exit', () => resolve()))
    worker.on('message', (message: FromMetadata) => this.listeners?.onMessage(message))
    worker.on('error', (error) => this.fail(StreamBusError.from(error)))
    worker.on('exit', () => this.fail(new StreamBusError('NOT_CONTROLLER', 'the metadata worker ended')))
  }

  /** Call it once. An earlier failure is reported at once. */
  open(settings: MetadataSettings, listeners: MetadataHandleListeners): void {
    this.listeners = listeners
    if (this.failure === undefined) this.send({ kind: 'open', settings })
    else listeners.onFailed(this.failure)
  }

  send(message: ToMetadata, transferred: readonly MessagePort[] = []): void {
    this.worker.postMessage(message, transferred)
  }

  /** Ends the thread at once, as a crash would. */
  async terminate(): Promise<void> {
    await this.worker.terminate()
  }

  private fail(error: StreamBusError): void {
    this.failure ??= error
    this.listeners?.onFailed(error)
  }
}
