/**
 * Declares a function of the C library again and again, as a shard does once, until it is terminated.
 * Runs on: a worker thread.
 */
import { parentPort } from 'node:worker_threads'
import { pinThread } from '#workers/shared/pin-thread.js'

parentPort!.postMessage('loading')
// No machine has this core, so the thread stays where it is.
pinThread(1023)
parentPort!.postMessage('loaded')
for (;;) pinThread(1023)
