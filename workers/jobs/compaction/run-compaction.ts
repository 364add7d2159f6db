/**
 * Runs a compaction at the permitted speed, and passes its segments to the shard.
 * Runs on: job workers. Touches: its port, the priority of its thread.
 */
import { once } from 'node:events'
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises'
import type { MessagePort } from 'node:worker_threads'
import type { CompactionPlan, CompactionResult } from '#core/threads/mailbox/compaction-messages.js'
import { openBackgroundBudget } from '../../shared/background-budget.js'
import { loadDisk } from '../../shared/disk.js'
import { installNativeCrc32c } from '../../shared/native-crc32c.js'
import { compact } from './compact.js'
import { CompactionPace } from './compaction-pace.js'

export interface CompactionJob {
  readonly kind: 'compact'
  readonly plan: CompactionPlan
  /** Receives staged segments, and replies to each with whether it was swapped in. */
  readonly port: MessagePort
  /** A Float64 that main keeps up to date. */
  readonly bytesPerSecond: SharedArrayBuffer
  readonly budget: SharedArrayBuffer
  readonly diskModule: string | undefined
}

/** Yield to the event loop at least this often, because native codecs free their memory only then. */
const sliceBytes = 256 * 1024
const sliceMs = 1

export async function runCompaction(job: CompactionJob): Promise<CompactionResult> {
  installNativeCrc32c()
  const rate = new Float64Array(job.bytesPerSecond)
  const pace = new CompactionPace(openBackgroundBudget(job.budget))
  const work = compact(await loadDisk(job), job.plan)
  let [handledBytes, startedMs, isSwapped] = [0, performance.now(), true]
  for (;;) {
    const { done, value } = work.next(isSwapped)
    if (done) return value
    if (typeof value === 'number') handledBytes += value
    else {
      job.port.postMessage(value)
      isSwapped = (await once(job.port, 'message'))[0] === true
    }
    const busyMs = performance.now() - startedMs
    if (handledBytes < sliceBytes && busyMs < sliceMs) continue
    const pauseMs = pace.pauseMsAfter(handledBytes, busyMs, rate[0]!)
    await (pauseMs > 0 ? delay(pauseMs) : nextTurn())
    handledBytes = 0
    startedMs = performance.now()
  }
}
