/**
 * The other ways in which users write and read, each with what drives Kafka beside it.
 * Runs on: main. Touches: the clients' processes, loopback.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { produceWithDriver, readWithGo } from '../grpc/stage.js'
import { root } from '../runner/results.js'
import { installedProject } from '../support/installed-project.js'
import { runTool } from '../support/processes.js'
import type { Order } from '../typical/orders.js'
import { readInBrowser, writeInBrowser } from './browser-client.js'
import type { Target } from './stage.js'

export interface Transfer {
  readonly target: Target
  readonly topic: string
  /** All records, and a file with a line for each. */
  readonly orders: readonly Order[]
  readonly file: string
}

/** A read fails unless it gets all records. It may resolve with its own rate, which leaves out its start. */
type Move = (transfer: Transfer) => Promise<number | void>

export interface Interface {
  readonly title: string
  readonly isReading?: true
  /** What a run of one second moves. */
  readonly megabytes: number
  readonly ours: Move
  readonly kafka: Move
  /** The SDKs whose drivers it needs. */
  readonly languages?: readonly string[]
}

const requestBytes = 500_000

export const writeWithKcat: Move = async ({ target, topic, file }) =>
  void (await runTool('kcat', ['-P', '-b', target.broker, '-t', topic, '-K', '\t', '-l', file]))

/** The program prints a line for each record. */
async function expectLines(command: readonly string[], { length }: readonly Order[]): Promise<void> {
  expectCount(Number(await runTool('sh', ['-c', '"$@" | wc -l', 'sh', ...command])), length)
}

function expectCount(count: number, length: number): void {
  if (count !== length) throw new Error(`the client read ${count} of ${length} records`)
}

const readWithKcat =
  (...args: readonly string[]): Move =>
  ({ target, topic, orders }) =>
    expectLines(['kcat', '-C', '-q', '-b', target.broker, '-t', topic, '-c', String(orders.length), ...args], orders)

const cli = ({ own, server }: Target): string[] => [
  process.execPath,
  join(own!.checkout, 'bin/streambus.js'),
  `--server=${server.address}`,
]

const readWithCli =
  (...args: readonly string[]): Move =>
  ({ target, topic, orders }) =>
    expectLines([...cli(target), 'consume', topic, '--until-end', ...args], orders)

const writeWithCli: Move = async ({ target, topic, file }) =>
  void (await runTool('env', [...cli(target), 'produce', topic, file, '-k', '\t']))

function* requestsOf(orders: readonly Order[]): Generator<readonly Order[]> {
  const count = Math.ceil(requestBytes / orders[0]![1].length)
  for (let first = 0; first < orders.length; first += count) yield orders.slice(first, first + count)
}

const recordsUrl = ({ target, topic }: Transfer): string => `http://${target.server.address}/v1/topics/${topic}/records`

async function answerTo(url: string, request?: RequestInit): Promise<unknown> {
  const response = await fetch(url, request)
  if (!response.ok) throw new Error(await response.text())
  return response.json()
}

const writeWithHttp: Move = async (transfer) => {
  for (const some of requestsOf(transfer.orders)) {
    const body = `[${some.map(([key, json]) => `{"key":"${key}","value":${json}}`).join()}]`
    await answerTo(recordsUrl(transfer), { method: 'POST', headers: { 'content-type': 'application/json' }, body })
  }
}

const readWithHttp: Move = async (transfer) => {
  let count = 0
  for (let page = { items: [], next: '', upToDate: false }; !page.upToDate; count += page.items.length) {
    page = (await answerTo(`${recordsUrl(transfer)}?limit=1000${page.next && `&after=${page.next}`}`)) as typeof page
  }
  expectCount(count, transfer.orders.length)
}

interface KafkaJs {
  producer(): Connected & { send(request: object): Promise<unknown> }
  consumer(options: object): Connected & Record<'subscribe' | 'run', (options: object) => Promise<void>>
}
type Connected = Record<'connect' | 'disconnect', () => Promise<void>>

function kafkaJsFor({ broker }: Target): KafkaJs {
  const load = createRequire(join(installedProject(join(root, 'bench/breadth/kafkajs')), 'package.json'))
  const { Kafka } = load('kafkajs') as { Kafka: new (options: object) => KafkaJs }
  return new Kafka({ brokers: [broker], logLevel: 0 })
}

const writeWithKafkaJs: Move = async ({ target, topic, orders }) => {
  const producer = kafkaJsFor(target).producer()
  await producer.connect()
  for (const some of requestsOf(orders))
    await producer.send({ topic, messages: some.map(([key, value]) => ({ key, value })) })
  await producer.disconnect()
}

const readWithKafkaJs: Move = async ({ target, topic, orders }) => {
  const consumer = kafkaJsFor(target).consumer({ groupId: topic, maxWaitTimeInMs: 100 })
  const { promise: hasAll, resolve, reject } = Promise.withResolvers<void>()
  let count = 0
  const eachBatch = async ({ batch }: { batch: { messages: unknown[] } }): Promise<void> => {
    if ((count += batch.messages.length) >= orders.length) resolve()
  }
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachBatch })
  const timer = setTimeout(() => reject(new Error(`kafkajs read ${count} of ${orders.length} records`)), 60_000)
  await hasAll.finally(() => clearTimeout(timer)).finally(() => consumer.disconnect())
}

const driverOf = ({ own, broker }: Target) => ({ root, grpcAddress: own?.grpcAddress ?? '', kafkaAddress: broker })

/** The drivers make their own values. Rust has no Kafka client here, so Go's takes its place. */
function sdk(title: string, language: string, megabytes: number, peer = language): Interface {
  const write =
    (driver: string, command: 'bench' | 'bench-kafka'): Move =>
    ({ target, topic, orders }) =>
      produceWithDriver(driverOf(target), driver, command, { topic, records: orders.length }, orders[0]![1].length)
  const moves = { ours: write(language, 'bench'), kafka: write(peer, 'bench-kafka') }
  return { title: `the ${title} SDK writes`, megabytes, languages: [language, peer], ...moves }
}

const same = (move: Move) => ({ ours: move, kafka: move })
const writes = (ours: Move) => ({ ours, kafka: writeWithKcat })
const reads = (ours: Move, ...args: string[]) => ({ isReading: true, ours, kafka: readWithKcat(...args) }) as const

export const interfaces: Readonly<Record<string, Interface>> = {
  'librdkafka-write': { title: 'librdkafka writes', megabytes: 200, ...same(writeWithKcat) },
  'librdkafka-read': { title: 'librdkafka reads', megabytes: 200, ...reads(readWithKcat()) },
  'kafkajs-write': { title: 'kafkajs writes', megabytes: 50, ...same(writeWithKafkaJs) },
  'kafkajs-read': { title: 'kafkajs reads', megabytes: 100, isReading: true, ...same(readWithKafkaJs) },
  'http-write': { title: 'HTTP writes', megabytes: 50, ...writes(writeWithHttp) },
  'http-read': { title: 'HTTP reads', megabytes: 50, ...reads(readWithHttp, '-J') },
  'browser-write': { title: 'a browser writes', megabytes: 50, ...writes(writeInBrowser) },
  'browser-read': { title: 'a browser reads', megabytes: 100, ...reads(readInBrowser) },
  'cli-write': { title: '`produce`', megabytes: 150, ...writes(writeWithCli) },
  'cli-read': { title: '`consume`', megabytes: 150, ...reads(readWithCli()) },
  'cli-json': { title: '`consume --json`', megabytes: 150, ...reads(readWithCli('--json'), '-J') },
  'go-write': sdk('Go', 'go', 200),
  'rust-write': sdk('Rust', 'rust', 200, 'go'),
  'java-write': sdk('Java', 'java', 200),
  'python-write': sdk('Python', 'python', 30),
  'go-read': {
    title: 'the Go SDK reads',
    megabytes: 100,
    languages: ['go'],
    ...reads(({ target, topic, orders }) => readWithGo(driverOf(target), { topic, records: orders.length })),
  },
}
