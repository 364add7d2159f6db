/**
 * Three servers of NATS JetStream with file storage. They acknowledge without syncing, as is their default. NATS has
 * no partitions: every row uses one stream.
 * Runs on: main. Touches: processes, loopback.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import { fetchNats, type NatsPrograms, rateIn } from '../single/nats.js'
import { cpuSecondsOf, pause, runTool } from '../support/processes.js'
import { type Probe, ServerProcess } from '../support/server-process.js'
import type { Figures, Places } from '../runner/benchmark.js'
import {
  type ClusterSubject,
  type Fault,
  faultArguments,
  freePorts,
  latencyFigures,
  nodeIds,
  revived,
  type Times,
} from './subject.js'

const batchMessages = 500
const probe: Probe = { question: 'GET /healthz HTTP/1.0\r\n\r\n', isReady: (answer) => answer.includes(' 200 ') }
/** Until the others place streams on a server that has come. */
const settleMs = 3000

interface Answer {
  readonly records: number
  readonly failed: number
  readonly seconds: number
  readonly latency: LatencyResult
}

export class NatsCluster implements ClusterSubject {
  private readonly places: Places
  private programs: NatsPrograms | undefined
  private nodes: ServerProcess[] = []
  /** Three each for clients, routes and health. */
  private ports: number[] = []
  /** The tool wants a number of messages, not a time. */
  private lastRate = 40_000

  constructor(places: Places) {
    this.places = places
  }

  async start(): Promise<void> {
    this.programs = await fetchNats(this.places)
    this.ports = await freePorts(9)
    this.nodes = await Promise.all(nodeIds.map((id) => this.startNode(id)))
    await pause(settleMs)
  }

  private startNode(id: number): Promise<ServerProcess> {
    const { ports, places } = this
    const config = join(places.folder, `nats-${id}.conf`)
    const lines = [
      `server_name: n${id}`,
      `listen: 127.0.0.1:${ports[id]}`,
      `http: 127.0.0.1:${ports[6 + id]}`,
      `jetstream { store_dir: "${join(places.folder, `nats-${id}`)}" }`,
      `cluster { name: bench, listen: 127.0.0.1:${ports[3 + id]}, routes: [${this.urlsFrom(3)}] }`,
    ]
    writeFileSync(config, `${lines.join('\n')}\n`)
    return ServerProcess.start(join(this.programs!.tools, 'nats-server'), ['-c', config], ports[6 + id]!, probe)
  }

  private urlsFrom(index: number): string {
    return nodeIds.map((id) => `nats://127.0.0.1:${this.ports[index + id]}`).join()
  }

  async flatOut({ seconds }: Times): Promise<Figures> {
    const messages = Math.ceil((this.lastRate * seconds) / batchMessages) * batchMessages
    const stream = ['--create', '--replicas=3', '--maxbytes=4GB']
    const load = ['--size=100', `--msgs=${messages}`, `--batch=${batchMessages}`, '--no-progress']
    this.lastRate = rateIn(await this.tool(['bench', 'js', 'pub', 'fast', 's1', ...stream, ...load]))
    await this.tool(['stream', 'rm', '-f', 'benchstream'])
    return { recordsPerSecond: this.lastRate }
  }

  async atRate(rate: number, { seconds, warmUpSeconds }: Times): Promise<Figures> {
    const pids = this.nodes.map(({ pid }) => pid)
    const cpuBefore = cpuSecondsOf(...pids)
    const answer = await this.drive('rate', { rate, seconds, warm: warmUpSeconds })
    if (answer.failed !== 0) throw new Error(`${answer.failed} messages failed`)
    const cores = (cpuSecondsOf(...pids) - cpuBefore) / answer.seconds
    return { ...latencyFigures(answer.latency, answer.records / answer.seconds), cores }
  }

  async failover(fault: Fault): Promise<number> {
    try {
      return (await this.drive('failover', faultArguments(fault, this.nodes))).seconds * 1000
    } finally {
      this.nodes = await Promise.all(this.nodes.map(revived))
      await pause(settleMs)
    }
  }

  private tool(args: readonly string[]): Promise<string> {
    const program = join(this.programs!.tools, 'nats')
    return runTool(program, ['-s', this.urlsFrom(0), '--no-context', '--timeout=60s', ...args])
  }

  private async drive(verb: string, given: Readonly<Record<string, string | number>>): Promise<Answer> {
    const flags = Object.entries({ url: this.urlsFrom(0), copies: 3, ...given }).map(([name, it]) => `-${name}=${it}`)
    return JSON.parse(await runTool(this.programs!.driver, [verb, ...flags])) as Answer
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop('SIGKILL')))
  }
}
