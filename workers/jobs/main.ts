/**
 * The entry point of the job pool's threads (piscina), for long work that is not sensitive to latency.
 * Runs on: job workers. Touches: segment files (reads), temporary files.
 */
import { createDisk } from '../shared/disk.js'
import { guardZlib } from '../shared/guard-zlib.js'
import { lowerThreadPriority } from '../shared/lower-thread-priority.js'
import { type CompactionJob, runCompaction } from './compaction/run-compaction.js'
import { scrub } from './scrub.js'

export type Job =
  CompactionJob | { readonly kind: 'scrub'; readonly dataFolder: string; readonly bytesPerSecond: number }

export default function run(job: Job): unknown {
  guardZlib()
  lowerThreadPriority()
  if (job.kind === 'compact') return runCompaction(job)
  return scrub(createDisk(), job.dataFolder, job.bytesPerSecond)
}
