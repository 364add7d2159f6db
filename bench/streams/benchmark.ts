/**
 * `npm run bench -- streams`: streams beside their protocol's reference server.
 * Runs on: main. Touches: the servers that it starts.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { openFileLimit } from '#src/broker/partition-limit.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { endAll } from '../support/processes.js'
import { ServerProcess } from '../support/server-process.js'
import { isReady, startBrokerOf } from '../single/streambus.js'
import { defineBenchmark, definePart, type Places, placesOnly, type Row } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { installedProject } from '../support/installed-project.js'
import { followedBy } from '../support/followed-by.js'
import { appends, audience, cold, readers } from './parts.js'

type Servers = ReadonlyMap<string, ServerProcess>

const names = { streambus: 'StreamBus', 'streambus-ws': 'StreamBus on ws', reference: 'Reference server' }
const subjects = Object.keys(names)
const countText = (number: number): string => number.toLocaleString('en-US')

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    seconds: { default: 3, about: 'of each run; readers are measured three times as long' },
    // The broker gives half of its open files to sockets, and keeps some of those in reserve.
    readers: count(Math.min(10_000, Math.floor(openFileLimit() / 2) - 800), 'live readers, each on its own stream'),
    streams: count(1_000_000, 'among which cold ones are read'),
  },
  plan(given) {
    const start = (places: Places, subject: string) => startServer(places, subject, given.readers)
    const appending = definePart<Servers>({
      rows: [1, 64, 1000].map((writers) => appendRow(writers, given.seconds)),
      async start(places, ids) {
        const servers = new Map<string, ServerProcess>()
        for (const id of ids) servers.set(id, await start(places, id))
        return servers
      },
    })
    const live: Row<Places> = {
      id: 'readers',
      title: `${countText(given.readers)} live readers, 2,000 appends/s`,
      subjects,
      figures: {
        readerKB: { title: 'memory of each, KB' },
        liveP50Ms: { title: 'append to delivery, P50, ms' },
        liveP99Ms: { title: 'append to delivery, P99, ms' },
        undelivered: { title: 'due and never delivered' },
      },
      aims: [
        { figure: 'readerKB', atMost: 10 },
        { figure: 'liveP99Ms', atMost: 25 },
        { figure: 'undelivered', atMost: 0 },
      ],
      measure: async (places, { subject }) =>
        followedBy(readers(await start(places, subject), given.readers, 3 * given.seconds), endAll),
    }
    const shared: Row<Places> = {
      id: 'audience',
      title: `${countText(given.readers)} live readers of one stream`,
      subjects: ['streambus', 'streambus-ws'],
      figures: { lastMs: { title: 'append to the last delivery, ms' }, cpuUs: { title: 'server CPU, µs a delivery' } },
      measure: async (places, { subject }) =>
        followedBy(audience(await start(places, subject), given.readers, given.seconds), endAll),
    }
    const restarted: Row<Places> = {
      id: 'cold',
      title: `${countText(given.streams)} streams`,
      // The reference server would need a file for each stream.
      subjects: ['streambus'],
      figures: {
        createRate: { title: 'created a second', isHigherBetter: true },
        coldP50Ms: { title: 'read one after a restart, P50, ms' },
        coldP99Ms: { title: 'read one after a restart, P99, ms' },
        coldMaxMs: { title: 'the slowest read, ms' },
        coldMiB: { title: 'memory afterwards, MiB' },
      },
      aims: [{ figure: 'coldP99Ms', atMost: 10 }],
      measure: async (places, { subject }) => followedBy(cold(await start(places, subject), given.streams), endAll),
    }
    return { subjects: names, parts: [appending, definePart({ start: placesOnly, rows: [live, shared, restarted] })] }
  },
})

/** The reference server fails most appends of 1,000 writers, so read its rate together with its failures. */
function appendRow(writers: number, seconds: number): Row<Servers> {
  return {
    id: `append-${writers}`,
    title: writers === 1 ? '1 writer' : `${countText(writers)} writers`,
    subjects,
    figures: {
      rate: { title: 'appends/s', isHigherBetter: true },
      p99Ms: { title: 'P99, ms' },
      failed: { title: 'failed appends', ...(writers < 1000 && { isDetail: true }) },
    },
    aims: [
      { figure: 'failed', atMost: 0, pool: 'largest' },
      ...(writers > 1 ? [{ figure: 'rate', atLeast: 2, over: { subject: 'reference' } }] : []),
    ],
    measure: (servers, { subject }) => appends(servers.get(subject)!, writers, seconds),
  }
}

async function startServer({ root, folder }: Places, subject: string, readerCount: number): Promise<ServerProcess> {
  const data = mkdtempSync(join(folder, 'data-'))
  if (subject !== 'reference') {
    return startBrokerOf(root, data, {
      STREAMBUS_FRONT_END: subject === 'streambus' ? 'auto' : 'ws',
      STREAMBUS_MAX_CONNECTIONS: String(2 * readerCount + 10_000),
    })
  }
  const program = join(installedProject(join(root, 'bench/streams/reference')), 'server.mjs')
  const port = await freePort()
  const probe = { ...isReady, isReady: (answer: Buffer) => answer.length > 0 }
  return ServerProcess.start(process.execPath, [program, String(port), data], port, probe)
}
