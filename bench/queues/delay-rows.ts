/**
 * What waiting costs: millions of delayed jobs, many that are due at once, and idle queues.
 * Runs on: main. Touches: broker processes.
 */
import { delayHeader } from '#core/storage/log/delayed-record.js'
import { latencyOf } from '#src/tools/bench/statistics.js'
import { definePart, type Figures, type Part, type Places, placesOnly, type Row } from '../runner/benchmark.js'
import { followedBy } from '../support/followed-by.js'
import { pause } from '../support/processes.js'
import { addAndFinish, jobValue, untilTrue } from './job-loads.js'
import { type OurSystem, startOurs } from './job-systems.js'

const dayMs = 86_400_000
/** Enough to touch all of the journals' memory, which is not the cost of delays. */
const baselineRecords = 2_000_000

/** Without `dueMsOf`, the records are ordinary ones. */
async function fill(
  { client }: OurSystem,
  topic: string,
  count: number,
  dueMsOf?: (index: number) => number,
): Promise<void> {
  const producer = client.producer({ batchBytes: 16 * 1024 })
  const [value, headers] = [Buffer.from(JSON.stringify(jobValue)), dueMsOf && { [delayHeader]: '' }]
  for (let index = 0; index < count; index++) {
    if (!producer.write({ topic, value, headers, timestampMs: dueMsOf?.(index) })) await producer.ready()
  }
  await producer.close()
}

/** Two brokers with the same load of fresh jobs. One has the delayed jobs in that queue. */
export function delayedPart(count: number, seconds: number): Part<Readonly<Record<string, OurSystem>>> {
  const load = { name: 'jobs', concurrency: 100, seconds }
  return definePart<Readonly<Record<string, OurSystem>>>({
    async start(places) {
      const [full, empty] = [await startOurs(places), await startOurs(places)]
      for (const system of [full, empty]) await addAndFinish(system, load)
      await empty.client.admin().createTopic({ name: 'other' })
      await fill(empty, 'other', Math.min(count, baselineRecords))
      const nowMs = Date.now()
      await fill(full, 'jobs', count, (index) => nowMs + dayMs + ((index * 7_919_003) % (300 * dayMs)))
      // This job starts once the queue has read all the others, and the index has them.
      let isDone = false
      const queue = full.client.queue('jobs')
      await queue.add(jobValue, { delay: 1 })
      const working = queue.work({ endOnSignal: false }, () => (isDone = true))
      await untilTrue(() => isDone, 100, 600_000)
      await Promise.all([queue.close(), working])
      const { delayed } = await queue.describe()
      if (delayed !== count) throw new Error(`the queue counts ${delayed} delayed jobs; expected ${count}`)
      return { streambus: full, 'streambus-empty': empty }
    },
    stop: (systems) => Promise.all(Object.values(systems).map((system) => system.stop())),
    rows: [
      {
        id: 'delayed',
        title: `fresh jobs beside ${count.toLocaleString('en-US')} delayed ones`,
        subjects: ['streambus', 'streambus-empty'],
        figures: {
          rate: { title: 'jobs/s', isHigherBetter: true },
          residentMiB: { title: "the broker's memory, MiB" },
          moreMiB: { title: 'more than without them, MiB', isDetail: true },
        },
        aims: [
          { figure: 'rate', atLeast: 0.9, over: { subject: 'streambus-empty' } },
          { figure: 'moreMiB', atMost: 100, pool: 'largest' },
        ],
        warmUpRounds: 1,
        async measure(systems, { subject }) {
          const { rate } = await addAndFinish(systems[subject]!, load)
          const residentMiB = systems[subject]!.server.residentMiB()
          return { rate: rate!, residentMiB, moreMiB: residentMiB - systems['streambus-empty']!.server.residentMiB() }
        },
      },
    ],
  })
}

/** The jobs' order in the log is unlike that of their due times. */
async function becomeDue(system: OurSystem, count: number, spanMs: number): Promise<Figures> {
  const queue = system.client.queue('due')
  const lateMs: number[] = []
  await queue.add(jobValue, { delay: '1d' })
  const working = queue.work({ concurrency: 100, endOnSignal: false }, (job) =>
    lateMs.push(Date.now() - job.timestampMs),
  )
  const firstMs = Date.now() + 2000
  await fill(system, 'due', count, (index) => firstMs + Math.floor((((index * 7919) % count) * spanMs) / count))
  await untilTrue(() => lateMs.length >= count, 10)
  const rate = (1000 * count) / (Date.now() - firstMs)
  await Promise.all([queue.close(), working])
  return { rate, p99Ms: latencyOf(lateMs).p99Ms }
}

async function stayIdle({ client, server }: OurSystem, count: number): Promise<Figures> {
  const started = new Set<number>()
  const queues = Array.from({ length: count }, (_, index) => client.queue(`idle-${index}`))
  const working: Promise<void>[] = []
  for (const [index, queue] of queues.entries()) {
    await queue.add(jobValue)
    working.push(queue.work({ endOnSignal: false }, () => started.add(index)))
  }
  await untilTrue(() => started.size === count, 100)
  const percentAfter = async (restMs: number, durationMs: number): Promise<number> => {
    await pause(restMs)
    const [startMs, cpuSeconds] = [performance.now(), server.cpuSeconds()]
    await pause(durationMs)
    return (100_000 * (server.cpuSeconds() - cpuSeconds)) / (performance.now() - startMs)
  }
  // At first, the broker still settles the jobs' records, and V8 shrinks each thread's heap.
  const cpuPercent = await percentAfter(5000, 10_000)
  const laterPercent = await percentAfter(45_000, 30_000)
  await Promise.all([...queues.map((queue) => queue.close()), ...working])
  return { cpuPercent, laterPercent }
}

function onNewBroker(measure: (system: OurSystem) => Promise<Figures>): Row<Places>['measure'] {
  return async (places) => {
    const system = await startOurs(places)
    return followedBy(measure(system), () => system.stop().then(() => system.server.stop()))
  }
}

export const waitingPart = definePart({
  start: placesOnly,
  rows: [
    {
      id: 'due-steadily',
      title: '1,000 delayed jobs become due each second',
      subjects: ['streambus'],
      figures: { p99Ms: { title: 'late, P99, ms' } },
      aims: [{ figure: 'p99Ms', atMost: 100 }],
      measure: onNewBroker((system) => becomeDue(system, 4000, 4000)),
    },
    {
      id: 'due-at-once',
      title: '50,000 delayed jobs become due within 100 ms',
      subjects: ['streambus'],
      figures: { rate: { title: 'jobs/s', isHigherBetter: true } },
      aims: [{ figure: 'rate', atLeast: 10_000 }],
      measure: onNewBroker((system) => becomeDue(system, 50_000, 100)),
    },
    {
      id: 'idle',
      title: '1,000 idle queues, each with a worker',
      subjects: ['streambus'],
      figures: {
        cpuPercent: { title: "the broker's CPU, % of a core" },
        laterPercent: { title: '... after a minute' },
      },
      aims: [{ figure: 'cpuPercent', atMost: 3 }],
      roundsOf: () => 1,
      measure: onNewBroker((system) => stayIdle(system, 1000)),
    },
  ],
})
