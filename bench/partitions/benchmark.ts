/**
 * `npm run bench -- partitions`: what many partitions cost a cluster of three brokers with three copies.
 * Runs on: main. Touches: broker processes, loopback, /proc.
 */
import { mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterDocument, SetStatus } from '#core/cluster/status/cluster-document.js'
import { cpuMsOf, residentMiBOf, threadCpuMs } from '#src/tools/bench/process-cpu.js'
import { type Client, connect } from '#src/client/index.js'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { defineBenchmark, definePart, type Figures, type Places, placesOnly, type Row } from '../runner/benchmark.js'
import { count as wholeNumber, UsageError } from '../runner/options.js'

const detail = (title: string) => ({ title, isDetail: true }) as const
const states = { empty: 'empty', written: 'a record in each, just written', settled: 'a record in each, in segments' }
const figures = {
  createSeconds: { title: 'create them, s' },
  foldersSeconds: detail('until all folders exist, s'),
  createElections: detail('leader changes meanwhile'),
  fillSeconds: detail('write a record to each, s'),
  ...Object.fromEntries(
    Object.entries(states).flatMap(([state, text]) => [
      [
        `${state}ReadySeconds`,
        { title: `ready after kill -9 (${text}), s`, ...(state === 'empty' && { isDetail: true }) },
      ],
      [`${state}CpuSeconds`, detail('... its CPU time, s')],
      [`${state}OpenSeconds`, detail('... until all logs are open, s')],
      [`${state}Elections`, detail('... leader changes, apart from those to the returning broker')],
    ]),
  ),
  idlePercent: { title: 'the busiest idle broker, % of a core' },
  residentMiB: { title: 'the largest broker, MiB' },
}

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    counts: { default: '3000,30000', about: 'numbers of partitions, separated by commas' },
    brokers: wholeNumber(3, 'and as many copies'),
    'skip-empty': { default: false, about: 'no restart while the partitions are empty' },
    program: { default: '', about: 'the bin/streambus.js of another checkout' },
  },
  plan({ counts, brokers, program, 'skip-empty': skipsEmpty }) {
    if (!/^[1-9]\d*(,[1-9]\d*)*$/.test(counts)) throw new UsageError(`--counts is "${counts}"; use a list like 10,3000`)
    const rows = counts.split(',').map(
      (id): Row<Places> => ({
        id,
        title: `${Number(id).toLocaleString('en-US')} partitions`,
        subjects: ['streambus'],
        figures,
        measure: ({ root, folder }) =>
          measure(
            resolve(program || join(root, 'bin/streambus.js')),
            folder,
            brokers,
            Number(id),
            skipsEmpty ? [] : ['empty'],
          ),
      }),
    )
    return { subjects: { streambus: 'StreamBus' }, parts: [definePart({ start: placesOnly, rows })] }
  },
})

const partitionsPerTopic = 3000
const requestsAtOnce = 500
/** After a load, V8 spends about half a minute on shrinking each thread's heap. */
const restMs = 40_000
const idleMs = 10_000
/** Brokers count as quiet below this share of a core each. */
const quietShare = 0.2
const longestWaitMs = 120_000

class Run {
  private readonly cluster: LocalCluster
  private readonly client: Client
  private readonly found: Record<string, number> = {}
  private readonly topics: { name: string; partitions: number }[] = []

  constructor(cluster: LocalCluster, client: Client, count: number) {
    this.cluster = cluster
    this.client = client
    for (let left = count; left > 0; left -= partitionsPerTopic) {
      this.topics.push({ name: `many-${this.topics.length}`, partitions: Math.min(left, partitionsPerTopic) })
    }
  }

  /** `firstStates` are those in which a broker is killed before any record is written. */
  async measure(firstStates: readonly 'empty'[]): Promise<Figures> {
    await this.untilLeadersRest()
    const before = await this.sets()
    const startedMs = performance.now()
    const replicationFactor = this.cluster.brokers.length
    for (const topic of this.topics) await this.client.admin().createTopic({ ...topic, replicationFactor })
    this.found['createSeconds'] = secondsSince(startedMs)
    await this.untilQuiet()
    this.found['foldersSeconds'] = secondsSince(startedMs)
    this.found['createElections'] = electionsBetween(before, await this.sets())
    for (const state of firstStates) await this.killAndReturn(state)
    await this.fill()
    await this.killAndReturn('written')
    await this.killAndReturn('settled')
    await this.checkEnds()
    await this.measureIdle()
    return this.found
  }

  private get victim(): LocalBroker {
    return this.cluster.brokers.at(-1)!
  }

  private async killAndReturn(state: keyof typeof states): Promise<void> {
    const { victim } = this
    await victim.kill()
    await until(async () => (await this.sets()).every(({ leader }) => leader >= 0 && leader !== victim.id))
    const before = await this.sets()
    const startedMs = performance.now()
    await victim.start(longestWaitMs)
    this.found[`${state}ReadySeconds`] = secondsSince(startedMs)
    this.found[`${state}CpuSeconds`] = (cpuMsOf(victim.pid!) ?? 0) / 1000
    await this.untilQuiet()
    this.found[`${state}OpenSeconds`] = secondsSince(startedMs)
    await this.untilLeadersRest()
    const after = await this.sets()
    const takenBack = after.filter(({ leader }) => leader === victim.id).length
    this.found[`${state}Elections`] = electionsBetween(before, after) - takenBack
  }

  private async fill(): Promise<void> {
    const startedMs = performance.now()
    const producer = this.client.producer()
    for (const { name: topic, partitions } of this.topics) {
      const sent = Array.from({ length: partitions }, (_, partition) => producer.send({ topic, partition, value: 'x' }))
      await Promise.all(sent)
    }
    await producer.close()
    this.found['fillSeconds'] = secondsSince(startedMs)
  }

  private async checkEnds(): Promise<void> {
    for (const { name, partitions: count } of this.topics) {
      for (const left = Array.from({ length: count }, (_, partition) => partition); left.length > 0;) {
        const ends = await this.client
          .admin()
          .listOffsets(name, 'latest', { partitions: left.splice(0, requestsAtOnce) })
        const wrong = ends.find(({ offset }) => offset !== 1)
        if (wrong !== undefined) throw new Error(`${name} should end at offset 1: ${JSON.stringify(wrong)}`)
      }
    }
  }

  private async measureIdle(): Promise<void> {
    await this.untilQuiet()
    await delay(restMs)
    const shares = await this.sharesOver(idleMs)
    this.found['idlePercent'] = 100 * Math.max(...shares)
    this.found['residentMiB'] = Math.max(...this.cluster.brokers.map(({ pid }) => residentMiBOf(pid!) ?? 0))
  }

  private async sharesOver(durationMs: number): Promise<number[]> {
    const usedMs = () => this.cluster.brokers.map(({ pid }) => sum(threadCpuMs(pid!).values()))
    const before = usedMs()
    await delay(durationMs)
    return usedMs().map((ms, index) => (ms - before[index]!) / durationMs)
  }

  private untilQuiet(): Promise<void> {
    return until(async () => (await this.sharesOver(500)).every((share) => share < quietShare))
  }

  /** Until every broker leads its share of the sets. */
  private untilLeadersRest(): Promise<void> {
    return until(async () => {
      const sets = await this.sets()
      const least = Math.floor(sets.length / this.cluster.brokers.length)
      return this.cluster.brokers.every(({ id }) => sets.filter(({ leader }) => leader === id).length >= least)
    })
  }

  private async sets(): Promise<readonly SetStatus[]> {
    if (this.cluster.brokers.length === 1) return []
    const answer = await fetch(`http://${this.cluster.servers[0]}/v1/cluster`)
    // The route answers with the status document.
    return ((await answer.json()) as { cluster: ClusterDocument }).cluster.sets
  }
}

/** Every election raises its set's term. */
function electionsBetween(before: readonly SetStatus[], after: readonly SetStatus[]): number {
  return sum(after.map(({ setId, term }) => term - (before.find((set) => set.setId === setId)?.term ?? term)))
}

async function until(isMet: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + longestWaitMs; !(await isMet()); await delay(100)) {
    if (performance.now() > endMs) throw new Error(`the cluster did not come to rest within ${longestWaitMs} ms`)
  }
}

function sum(numbers: Iterable<number>): number {
  return [...numbers].reduce((total, number) => total + number, 0)
}

function secondsSince(startedMs: number): number {
  return (performance.now() - startedMs) / 1000
}

async function measure(
  program: string,
  parent: string,
  size: number,
  count: number,
  firstStates: readonly 'empty'[],
): Promise<Figures> {
  const folder = mkdtempSync(join(parent, 'cluster-'))
  const cluster = await LocalCluster.start({
    program: [program],
    folder,
    size,
    config: size === 1 ? { clusterPeers: [] } : {},
  })
  let client: Client | undefined
  try {
    client = await connect({ servers: cluster.servers })
    return await new Run(cluster, client, count).measure(firstStates)
  } finally {
    await client?.close()
    // A clean stop would sync files that are about to be deleted.
    await Promise.all(cluster.brokers.map((broker) => broker.kill()))
    await cluster.close()
  }
}
