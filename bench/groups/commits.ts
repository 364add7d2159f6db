/**
 * Commits one offset at a time from eight groups, each on its own connection: at a fixed rate, then flat out.
 * Runs on: main. Touches: the stage.
 */
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import { pause } from '../support/processes.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { BareMember } from './bare-member.js'
import type { Figures } from '../runner/benchmark.js'
import type { Prepare } from './stage.js'

const load = { topic: 'committed', groups: 8, rate: 1000, pipelined: 100, seconds: 2 }
/** The JVMs compile for a long time. */
const kafkaWarmUpSeconds = 25

export const commits: Prepare = async (stage) => {
  const { kafka } = stage
  await stage.createTopic(load.topic, 1, 100)
  await kafka?.command('commit', { ...load, synced: 'no', rate: 0, seconds: kafkaWarmUpSeconds })
  const members: BareMember[] = []
  while (members.length < load.groups) members.push(new BareMember(await stage.connection(), `group-${members.length}`))
  for (const member of members) await member.join(load.topic)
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

/** Latency counts from when a commit was due, so it includes up to a millisecond that the timer is late. */
async function atRate(members: readonly BareMember[]): Promise<LatencyResult> {
  const startMs = performance.now()
  const times: number[] = []
  const loops = members.map(async (member, first) => {
    for (let index = first; index < load.rate * load.seconds; index += members.length) {
      const dueMs = startMs + (index * 1000) / load.rate
      while (performance.now() < dueMs) await pause(dueMs - performance.now())
      await member.commit()
      times.push(performance.now() - dueMs)
    }
  })
  await Promise.all(loops)
  return latencyOf(times)
}

async function flatOut(members: readonly BareMember[]): Promise<number> {
  const startMs = performance.now()
  let count = 0
  const loops = members.map(async (member) => {
    while (performance.now() - startMs < load.seconds * 1000) {
      await Promise.all(Array.from({ length: load.pipelined }, () => member.commit()))
      count += load.pipelined
    }
  })
  await Promise.all(loops)
  return (count * 1000) / (performance.now() - startMs)
}
