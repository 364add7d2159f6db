/**
 * The loads of the queue benchmark. One process adds the jobs and does them. A job has 100 bytes, and does nothing.
 * Runs on: main. Touches: a job system.
 */
import { latencyOf } from '#src/tools/bench/statistics.js'
import type { Figures } from '../runner/benchmark.js'
import { pause } from '../support/processes.js'
import type { JobSystem, JobValue, QueueUse, RunningQueue } from './job-systems.js'

export const jobValue: JobValue = { dueMs: 0, text: 'x'.repeat(78) }
const limitMs = 60_000

export async function untilTrue(
  isDone: () => boolean | Promise<boolean>,
  everyMs = 1,
  timeoutMs = limitMs,
): Promise<void> {
  const startMs = performance.now()
  while (!(await isDone())) {
    if (performance.now() - startMs > timeoutMs) throw new Error(`the jobs were not done within ${timeoutMs / 1000} s`)
    await pause(everyMs)
  }
}

/** Resolves once a first job has gone through, so that no load pays for creating the queue. */
async function openWarm(system: JobSystem, name: string, use: QueueUse): Promise<RunningQueue> {
  let isWarm = false
  const queue = await system.open(name, {
    ...use,
    onJob: (value) => (isWarm ? use.onJob(value) : void (isWarm = true)),
  })
  await queue.add(jobValue)
  await untilTrue(() => isWarm)
  return queue
}

export interface FlatLoad {
  readonly name: string
  /** Both of the calls of `add` and of the worker. */
  readonly concurrency: number
  readonly seconds: number
  /** With keys, the queue is ordered. */
  readonly keyCount?: number
}

/** Counts from the first add until the last job's end is stored. */
export async function addAndFinish(
  system: JobSystem,
  { name, concurrency, seconds, keyCount }: FlatLoad,
): Promise<Figures> {
  let [added, done] = [0, 0]
  const queue = await openWarm(system, name, { concurrency, isOrdered: keyCount !== undefined, onJob: () => done++ })
  const [startMs, cpuSeconds] = [performance.now(), system.server.cpuSeconds()]
  const addAll = async (): Promise<void> => {
    while (performance.now() - startMs < 1000 * seconds) {
      added++
      await queue.add(jobValue, keyCount === undefined ? undefined : `key-${added % keyCount}`)
    }
  }
  await Promise.all(Array.from({ length: concurrency }, addAll))
  await untilTrue(() => done >= added)
  await queue.close()
  if (done !== added) throw new Error(`${added} jobs were added, and ${done} were done`)
  return {
    rate: (1000 * done) / (performance.now() - startMs),
    serverUs: (1e6 * (system.server.cpuSeconds() - cpuSeconds)) / done,
  }
}

/** Latency counts from when a job was due to be added. */
export async function addToStart(
  system: JobSystem,
  name: string,
  perSecond: number,
  seconds: number,
): Promise<Figures> {
  const times: number[] = []
  const queue = await openWarm(system, name, {
    concurrency: 100,
    onJob: ({ dueMs }) => times.push(performance.now() - dueMs),
  })
  const [startMs, count] = [performance.now(), Math.ceil(perSecond * seconds)]
  const adding: Promise<unknown>[] = []
  while (adding.length < count) {
    const dueMs = startMs + (1000 * adding.length) / perSecond
    if (dueMs > performance.now()) await pause(1)
    else adding.push(queue.add({ ...jobValue, dueMs }))
  }
  await Promise.all(adding)
  await untilTrue(() => times.length >= count)
  await queue.close()
  const { p50Ms, p99Ms } = latencyOf(times)
  return { p50Ms, p99Ms }
}
