/**
 * Commits one offset at a time from eight groups, each on its own connection: at a fixed rate, then flat out.
 * Runs on: main. Touches: the stage.
 */
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import { clockMs } from '#src/tools/bench/clock.js'
import { Pacer } from '#src/tools/bench/load-threads.js'
import { ThreadMemory } from '#src/tools/bench/thread-memory.js'
import { paced } from '#src/tools/bench/thread/pace.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { BareMember } from './bare-member.js'
import type { Figures } from '../runner/benchmark.js'
import type { Prepare } from './stage.js'

const load = { topic: 'committed', groups: 8, rate: 1000, pipelined: 100, seconds: 2 }
/** The JVMs compile for a long time. Both sides get the same. */
const warmUpSeconds = 25

export const commits: Prepare = async (stage) => {
  const { kafka } = stage
  await stage.createTopic(load.topic, 1, 100)
  await kafka?.command('commit', { ...load, synced: 'no', rate: 0, seconds: warmUpSeconds })
  const members: BareMember[] = []
  while (members.length < load.groups) members.push(new BareMember(await stage.connection(), `group-${members.length}`))
  for (const member of members) await member.join(load.topic)
  await flatOut(members, warmUpSeconds)
  return async ({ subject }) => {
    if (subject === 'streambus') return figuresOf(await atRate(members), await flatOut(members))
    const synced = subject === 'kafka-synced' ? 'yes' : 'no'
    const { latency } = await kafka!.command('commit', { ...load, synced })
    const { counted, seconds } = await kafka!.command('commit', { ...load, synced, rate: 0 })
    return figuresOf(latency!, counted! / seconds!)
  }
}

function figuresOf({ p50Ms, p99Ms }: LatencyResult, commitsPerSecond: number): Figures {
  return { commitP50Ms: p50Ms, commitP99Ms: p99Ms, commitsPerSecond }
}

/**
 * Latency counts from when a commit was due. A pacer keeps the time as exactly as the Java driver's threads do: a timer
 * would add up to a millisecond to our side alone.
 */
async function atRate(members: readonly BareMember[]): Promise<LatencyResult> {
  const memory = new ThreadMemory()
  const schedule = { rate: load.rate, seconds: load.seconds, stepMs: 1, threadIndex: 0, threadCount: 1 }
  const pacer = new Pacer([memory], schedule)
  const times: number[] = []
  const lastCommits = members.map(() => Promise.resolve())
  let sentCount = 0
  const send = (count: number, dueMs: number): undefined => {
    for (let left = count; left > 0; left--) {
      const index = sentCount++ % members.length
      lastCommits[index] = lastCommits[index]!.then(async () => {
        await members[index]!.commit()
        times.push(clockMs() - dueMs)
      })
      // A failure is thrown below.
      lastCommits[index].catch(() => undefined)
    }
  }
  try {
    await pacer.ready
    const work = { send, late: () => undefined, isStopped: () => false }
    await paced({ ...schedule, startMs: pacer.nextFrom(clockMs()) }, memory.alarm, work)
    await Promise.all(lastCommits)
  } finally {
    pacer.stop()
  }
  return latencyOf(times)
}

async function flatOut(members: readonly BareMember[], seconds = load.seconds): Promise<number> {
  const startMs = performance.now()
  let count = 0
  const loops = members.map(async (member) => {
    while (performance.now() - startMs < seconds * 1000) {
      await Promise.all(Array.from({ length: load.pipelined }, () => member.commit()))
      count += load.pipelined
    }
  })
  await Promise.all(loops)
  return (count * 1000) / (performance.now() - startMs)
}
