/**
 * What of the world around a broker a test may put something else in place of: threads, sockets, long times.
 * Runs on: main. Touches: nothing; makes worker threads.
 */
import type { Worker, WorkerOptions } from 'node:worker_threads'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Transport, TransportOptions } from './gateway/transport.js'
import { GuardedWorker } from './threads/guarded-worker.js'

/** What main needs of a worker thread. */
export type WorkerThread = Pick<Worker, 'threadId' | 'on' | 'once' | 'off' | 'postMessage' | 'terminate'>

/** `name` is that of the worker's file, without its ending. */
export type StartWorker = (name: string, options: WorkerOptions) => WorkerThread

export interface TestHooks {
  readonly startWorker?: StartWorker
  readonly makeTransport?: (options: TransportOptions) => Transport
  /** In place of the timer that checks the Kafka thread. */
  readonly everyKafkaCheck?: EventLoop['every']
  /** In place of `purgeAfterMs`. */
  readonly purgeAfterMs?: number
  /** Between two samples of the history, which is kept on disk from the first on. */
  readonly historyIntervalMs?: number
}

/** Threads of the built files in `folder`. */
export function workersIn(folder: string): StartWorker {
  return (name, options) => new GuardedWorker(`${folder}/${name}.js`, options)
}
