/**
 * A group of 1,000 members on 10,000 partitions: all join, one leaves, one joins, while a producer sends beside them.
 * Runs on: main. Touches: the stage.
 */
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import type { Producer } from '#src/client/index.js'
import { pause } from '../support/processes.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { BareMember } from './bare-member.js'
import type { Prepare } from './stage.js'

const topic = 'wide'
const memberCount = 1000
const partitionCount = 10_000
const stableLimitMs = 60_000

export const largeGroup: Prepare = async (stage) => {
  await stage.createTopic(topic, partitionCount, 0)
  const producer = stage.client.producer({ lingerMs: 0 })
  return async ({ round }) => {
    const members: BareMember[] = []
    while (members.length <= memberCount) members.push(new BareMember(await stage.connection(), `large-${round}`))
    const newcomer = members.pop()!
    const all = await timeChange(members, () => Promise.all(members.map((member) => member.join(topic))))
    // Lets the collectors catch up with the joins.
    await produceDuring(producer, pause(1000))
    const calm = await produceDuring(producer, pause(50))

    const before = ownersOf(members)
    const leaver = members.pop()!
    const leaving = timeChange(members, () => leaver.leave())
    const whileLeaving = await produceDuring(producer, leaving)
    const moved = ownersOf(members).filter((owner, partition) => owner !== before[partition]).length

    members.push(newcomer)
    const joining = timeChange(members, () => newcomer.join(topic))
    const whileJoining = await produceDuring(producer, joining)

    const [left, joined] = await Promise.all([leaving, joining])
    await Promise.all(members.map((member) => member.leave()))
    return {
      allStableBeats: all.stableMs / leaver.heartbeatMs,
      targetMs: Math.max(left.targetMs, joined.targetMs),
      stableBeats: Math.max(left.stableMs, joined.stableMs) / leaver.heartbeatMs,
      moved,
      calmProduceMs: calm.maxMs,
      produceDelayMs: Math.max(whileLeaving.maxMs, whileJoining.maxMs) - calm.p50Ms,
    }
  }
}

/** The broker notifies members once the new target is on disk. */
async function timeChange(
  members: readonly BareMember[],
  change: () => Promise<unknown>,
): Promise<{ targetMs: number; stableMs: number }> {
  const startMs = performance.now()
  await change()
  while (!isStable(members)) {
    if (performance.now() - startMs > stableLimitMs) throw new Error(`the group is unstable after ${stableLimitMs} ms`)
    await pause(2)
  }
  const stableMs = performance.now() - startMs
  const notified = members.map(({ notifiedAtMs }) => notifiedAtMs - startMs).filter((afterMs) => afterMs > 0)
  return { targetMs: Math.min(...notified), stableMs }
}

/** Whether the members share all partitions evenly. Throws a member's failure. */
function isStable(members: readonly BareMember[]): boolean {
  let count = 0
  for (const { owned, failure } of members) {
    if (failure !== undefined) throw failure
    if (Math.abs(owned.length - partitionCount / members.length) >= 1) return false
    count += owned.length
  }
  return count === partitionCount
}

function ownersOf(members: readonly BareMember[]): BareMember[] {
  const owners = new Array<BareMember>(partitionCount)
  for (const member of members) {
    for (const { partition } of member.owned) {
      if (owners[partition] !== undefined) throw new Error(`partition ${partition} has two owners`)
      owners[partition] = member
    }
  }
  return owners
}

/** Keeps one record in flight, so that every pause of the broker delays one. */
async function produceDuring(producer: Producer, work: Promise<unknown>): Promise<LatencyResult> {
  const times: number[] = []
  const done = new AbortController()
  const produce = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const startMs = performance.now()
      await producer.send({ topic, partition: 0, value: 'probe' })
      times.push(performance.now() - startMs)
    }
  }
  await Promise.all([produce(), work.finally(() => done.abort())])
  return latencyOf(times)
}
