/**
 * What the benchmark asks of a cluster of three nodes, which keeps three copies of records of 100 bytes.
 * Runs on: main. Touches: nothing.
 */
import { freePort } from '#src/tools/bench/free-port.js'
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import type { Kafka } from '../single/kafka.js'
import type { ServerProcess } from '../support/server-process.js'
import type { Figures } from '../runner/benchmark.js'

export type Fault = 'killed' | 'frozen' | 'cut-off'

export interface Times {
  readonly seconds: number
  readonly warmUpSeconds: number
}

export interface ClusterSubject {
  start(): Promise<void>
  /** Writes to one partition. */
  flatOut(times: Times): Promise<Figures>
  /** The same with Java's producer at its defaults. */
  withJava?(driver: Kafka, times: Times): Promise<Figures>
  atRate(rate: number, times: Times): Promise<Figures>
  /** Milliseconds without an acknowledgement after a leader's fault. The node is back when it resolves. */
  failover(fault: Fault, partitions: number): Promise<number>
  stop(): Promise<void>
}

export const nodeIds = [0, 1, 2] as const

export function latencyFigures({ p50Ms, p99Ms, maxMs }: LatencyResult, recordsPerSecond: number): Figures {
  return { p50Ms, p99Ms, maxMs, recordsPerSecond }
}

export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>()
  while (ports.size < count) ports.add(await freePort())
  return [...ports]
}

/** For the driver of a peer, which finds the leader and signals it. */
export function faultArguments(fault: Fault, nodes: readonly ServerProcess[]): { signal: string; pids: string } {
  if (fault === 'cut-off') throw new Error("a peer can't be cut off here")
  return { signal: fault === 'killed' ? 'KILL' : 'STOP', pids: nodes.map(({ pid }) => pid).join() }
}

/** Thaws a node, or starts it again. */
export async function revived(node: ServerProcess): Promise<ServerProcess> {
  if (!node.isRunning) return node.startAgain()
  process.kill(node.pid, 'SIGCONT')
  return node
}
