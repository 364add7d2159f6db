/**
 * A planted fault: a broker that is started with `--import` of this file keeps memory that it never frees.
 * Runs on: a broker's main thread.
 */
import { isMainThread } from 'node:worker_threads'

const bytesPerSecond = Number(process.env['SOAK_LEAK_BYTES_PER_SECOND'])
const kept: Buffer[] = []
if (isMainThread) setInterval(() => kept.push(Buffer.alloc(bytesPerSecond, 1)), 1000).unref()
