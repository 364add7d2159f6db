/**
 * The benchmarks by name, and the options that all of them take. Each is loaded when it is used.
 * Runs on: main, and tests. Touches: nothing.
 */
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Benchmark } from './benchmark.js'
import { withCheckouts } from './checkouts.js'
import { count, parseOptions } from './options.js'

type Entry = readonly [about: string, load: () => Promise<{ readonly benchmark: Benchmark }>]

export const catalog: Readonly<Record<string, Entry>> = {
  single: ["one broker beside Kafka, NATS and the machine's limits", () => import('../single/benchmark.js')],
  cluster: [
    'three copies beside Kafka and NATS: rates, failover, catching up',
    () => import('../cluster/benchmark.js'),
  ],
  kafka: ["Kafka's own tools against our Kafka listener and against Kafka", () => import('../kafka/benchmark.js')],
  secure: ['one broker with TLS and a token, beside Kafka with SASL_SSL', () => import('../secure/benchmark.js')],
  typical: ['TLS, 8 producers of keyed JSON and a group, beside Kafka', () => import('../typical/benchmark.js')],
  breadth: [
    'each feature through each interface, the worst gap to Kafka first',
    () => import('../breadth/benchmark.js'),
  ],
  grpc: ["the broker's cost of gRPC, and the SDKs beside Kafka's clients", () => import('../grpc/benchmark.js')],
  scaling: ['ten times the records, partitions or connections', () => import('../scaling/benchmark.js')],
  groups: ['consumer groups beside Kafka', () => import('../groups/benchmark.js')],
  queues: ["work queues beside BullMQ and Kafka's share groups", () => import('../queues/benchmark.js')],
  transactions: ['transactions and an exactly-once copy beside Kafka', () => import('../transactions/benchmark.js')],
  streams: ["streams beside their protocol's reference server", () => import('../streams/benchmark.js')],
  keys: ['the index of keys: building it, reading and writing by key', () => import('../keys/benchmark.js')],
  compaction: ["memory and a producer's latency during compaction", () => import('../compaction/benchmark.js')],
  partitions: ['many partitions: creation, restarts, memory, idle CPU', () => import('../partitions/benchmark.js')],
  search: ['filters: the first match, scans, and what others notice', () => import('../console/search.js')],
  console: ["how soon the console's pages show, and their idle cost", () => import('../console/open.js')],
  tail: ["a browser tab's memory under 20,000 records/s", () => import('../console/tail.js')],
  migrate: ["copying a topic from Kafka, beside the disk's rate", () => import('../migrate/benchmark.js')],
  archive: ['backups, tiered reads, restores and a standby', () => import('../archive/benchmark.js')],
  kubernetes: [
    'the operator beside the plain files; start it with npm run bench:kubernetes',
    () => import('../kubernetes/benchmark.js'),
  ],
  schemas: ['checks of ids and Avro values, and filters that decode', () => import('../schemas/benchmark.js')],
  flow: ["a flow's keyed count beside Kafka Streams", () => import('../flow/benchmark.js')],
  connect: ['the PostgreSQL connector beside Debezium', () => import('../connect/benchmark.js')],
  tracing: ["the broker's CPU for tracing, and latency with a dead collector", () => import('../tracing/benchmark.js')],
  fairness: ['a quiet client beside floods, and the shares of busy ones', () => import('../fairness/benchmark.js')],
  access: ['rates with 10,000 ACLs, quotas and audit, and without', () => import('../fairness/access.js')],
  quotas: ['how closely a quota holds on each protocol', () => import('../quotas/benchmark.js')],
  planner: ['the planner and metadata of a modelled large cluster', () => import('../partitions/planner.js')],
  against: ['this broker and client beside those of other checkouts', () => import('../single/against.js')],
}

/** These options don't change what is measured, so the results leave them out of their command. */
export const placeOptions = {
  json: { default: '', about: 'a file that gets every run as soon as it ends' },
  save: { default: false, about: 'keep the results in bench/results, and write the pages' },
  saved: { default: false, about: 'measure nothing, and print the results in bench/results' },
  folder: { default: tmpdir(), about: 'where the servers keep their data' },
  cache: { default: join(tmpdir(), 'streambus-peers'), about: "where the peers' programs are kept" },
} as const

export function optionsOf(benchmark: Benchmark) {
  return {
    ...benchmark.options,
    rounds: count(benchmark.rounds, 'how often each row is measured'),
    'side-rounds': {
      ...count(0, 'fewer rounds for side subjects, such as synced peers; 0 is all'),
      mayBeZero: true,
    } as const,
    only: { default: '', about: 'some rows, separated by commas' },
    subjects: { default: '', about: 'some subjects, separated by commas' },
    ...placeOptions,
  }
}

export async function loadBenchmark(name: string): Promise<Benchmark> {
  return (await catalog[name]![1]()).benchmark
}

/** `command` is the name of a benchmark, followed by its options. */
export async function planOf([name, ...args]: readonly string[]) {
  const benchmark = await loadBenchmark(name!)
  const { options, operands } = parseOptions(optionsOf(benchmark), args, benchmark.operands !== undefined)
  const plan = benchmark.plan(options, operands)
  if (!('against' in options)) return { options, plan }
  return { options, plan: withCheckouts(plan, String(options.against).split(',').filter(Boolean)) }
}
