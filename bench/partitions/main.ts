/**
 * `npm run bench:partitions [-- COUNT...]`: what many partitions cost a cluster of three brokers with three copies.
 * `--brokers 1` measures a broker on its own.
 * Runs on: a process of its own. Touches: broker processes, a temporary folder, loopback, /proc.
 */
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { ClusterDocument, SetStatus } from '#core/cluster/status/cluster-document.js'
import { cpuMsOf, residentMiBOf, threadCpuMs } from '#src/tools/bench/process-cpu.js'
import { type Client, connect } from '#src/client/index.js'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { brokers: { type: 'string', default: '3' }, program: { type: 'string', default: 'bin/streambus.js' } },
})
const brokerCount = Number(values.brokers)
const counts = positionals.length > 0 ? positionals.map(Number) : [3000, 30_000]
const partitionsPerTopic = 3000
const requestsAtOnce = 500
const idleMs = 5000
/** Brokers count as quiet below this share of a core each. */
const quietShare = 0.2
const longestWaitMs = 120_000

class Run {
  private readonly cluster: LocalCluster
  private readonly client: Client
  private readonly topics: { name: string; partitions: number }[] = []

  constructor(cluster: LocalCluster, client: Client, count: number) {
    this.cluster = cluster
    this.client = client
    for (let left = count; left > 0; left -= partitionsPerTopic) {
      this.topics.push({ name: `many-${this.topics.length}`, partitions: Math.min(left, partitionsPerTopic) })
    }
  }

  async measure(): Promise<void> {
    await this.untilLeadersRest()
    const before = await this.sets()
    const startedMs = performance.now()
    for (const topic of this.topics) await this.client.admin().createTopic({ ...topic, replicationFactor: brokerCount })
    print('create', secondsSince(startedMs))
    await this.untilQuiet()
    print('... until all folders exist', secondsSince(startedMs))
    print('... leader changes', electionsBetween(before, await this.sets()))
    await this.killAndReturn('empty')
    await this.fill()
    await this.killAndReturn('a record in each, just written')
    await this.killAndReturn('a record in each, in segments')
    await this.checkEnds()
    await this.measureIdle()
  }

  private get victim(): LocalBroker {
    return this.cluster.brokers.at(-1)!
  }

  private async killAndReturn(state: string): Promise<void> {
    const { victim } = this
    await victim.kill()
    await until(async () => (await this.sets()).every(({ leader }) => leader >= 0 && leader !== victim.id))
    const before = await this.sets()
    const startedMs = performance.now()
    await victim.start(longestWaitMs)
    print(`ready after a kill: ${state}`, `${secondsSince(startedMs)}, ${seconds(cpuMsOf(victim.pid!) ?? 0)} of CPU`)
    await this.untilQuiet()
    print('... until all logs are open', secondsSince(startedMs))
    await this.untilLeadersRest()
    const after = await this.sets()
    const takenBack = after.filter(({ leader }) => leader === victim.id).length
    print('... leads taken back, other leader changes', `${takenBack}, ${electionsBetween(before, after) - takenBack}`)
  }

  private async fill(): Promise<void> {
    const startedMs = performance.now()
    const producer = this.client.producer()
    for (const { name: topic, partitions } of this.topics) {
      const sent = Array.from({ length: partitions }, (_, partition) => producer.send({ topic, partition, value: 'x' }))
      await Promise.all(sent)
    }
    await producer.close()
    print('write a record to each', secondsSince(startedMs))
  }

  private async checkEnds(): Promise<void> {
    for (const { name, partitions: count } of this.topics) {
      for (const left = Array.from({ length: count }, (_, partition) => partition); left.length > 0; ) {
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
    const shares = await this.sharesOver(idleMs)
    print("an idle broker's share of a core", shares.map((share) => `${(100 * share).toFixed(1)} %`).join(', '))
    print('memory', this.cluster.brokers.map(({ pid }) => `${Math.round(residentMiBOf(pid!) ?? 0)} MiB`).join(', '))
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
      const least = Math.floor(sets.length / brokerCount)
      return this.cluster.brokers.every(({ id }) => sets.filter(({ leader }) => leader === id).length >= least)
    })
  }

  private async sets(): Promise<readonly SetStatus[]> {
    if (brokerCount === 1) return []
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

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}

function secondsSince(startedMs: number): string {
  return seconds(performance.now() - startedMs)
}

function print(what: string, figure: string | number): void {
  console.log(`  ${what.padEnd(52)} ${figure}`)
}

for (const count of counts) {
  console.log(`${count} partitions, ${brokerCount} broker(s) on ${availableParallelism()} cores`)
  const config = brokerCount === 1 ? { clusterPeers: [] } : {}
  const cluster = await LocalCluster.start({ program: [resolve(values.program)], size: brokerCount, config })
  let client: Client | undefined
  try {
    client = await connect({ servers: cluster.servers })
    await new Run(cluster, client, count).measure()
  } finally {
    await client?.close()
    // A clean stop would sync files that are about to be deleted.
    await Promise.all(cluster.brokers.map((broker) => broker.kill()))
    await cluster.close()
  }
}
