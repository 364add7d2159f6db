/**
 * The parts of a broker's environment that tests can replace: threads, sockets and long intervals.
 * Runs on: main. Touches: nothing; makes worker threads.
 */
import type { Worker, WorkerOptions } from 'node:worker_threads'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { Transport, TransportOptions } from './gateway/transport.js'
import { GuardedWorker } from './threads/guarded-worker.js'

/** The part of a worker thread that the main thread uses. */
export type WorkerThread = Pick<Worker, 'threadId' | 'on' | 'once' | 'off' | 'postMessage' | 'terminate'>

/** `name` is the worker's file name, without its extension. */
export type StartWorker = (name: string, options: WorkerOptions) => WorkerThread

export interface TestHooks {
  readonly startWorker?: StartWorker
  readonly makeTransport?: (options: TransportOptions) => Transport
  /** Replaces the timer that checks the Kafka thread. */
  readonly everyKafkaCheck?: EventLoop['every']
  /** Replaces the default `purgeAfterMs`. */
  readonly purgeAfterMs?: number
  /** The time between two history samples. If set, the history is stored on disk from the first sample. */
  readonly historyIntervalMs?: number
}

/** Returns a function that starts threads from the built files in `folder`. */
export function workersIn(folder: string): StartWorker {
  return (name, options) => new GuardedWorker(`${folder}/${name}.js`, options)
}
