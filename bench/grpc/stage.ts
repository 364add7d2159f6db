/**
 * One broker with all three protocols, and the SDKs' drivers that load it; see test/sdk/README.md.
 * Runs on: main. Touches: the broker's and the drivers' processes, a client connection.
 */
import { join } from 'node:path'
import { type Client, connect } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import type { Places } from '../runner/benchmark.js'
import { startBrokerOf } from '../single/streambus.js'
import { followedBy } from '../support/followed-by.js'
import { end, runTool, Said, start } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'

export const recordBytes = 100
const buildLimitMs = 1_200_000
const readLimitMs = 120_000
const newline = 10

export interface Stage {
  readonly root: string
  readonly broker: ServerProcess
  readonly client: Client
  readonly grpcAddress: string
  readonly kafkaAddress: string
  readonly partitions: number
}

type Addresses = Pick<Stage, 'root' | 'grpcAddress' | 'kafkaAddress'>

export interface Load {
  readonly topic: string
  readonly records: number
}

const tasksOf = (root: string, language: string): string => join(root, 'sdk', language, 'tasks.sh')

export const buildDriver = (root: string, language: string): Promise<unknown> =>
  runTool(tasksOf(root, language), ['build'], { timeoutMs: buildLimitMs })

export async function startStage(places: Places, languages: readonly string[], partitions: number): Promise<Stage> {
  const { root, folder } = places
  for (const language of languages) await buildDriver(root, language)
  const [grpcPort, kafkaPort] = [String(await freePort()), String(await freePort())]
  const broker = await startBrokerOf(root, folder, { STREAMBUS_GRPC_PORT: grpcPort, STREAMBUS_KAFKA_PORT: kafkaPort })
  const addresses = { grpcAddress: `127.0.0.1:${grpcPort}`, kafkaAddress: `127.0.0.1:${kafkaPort}` }
  return { root, broker, client: await connect(broker.address), partitions, ...addresses }
}

let topicCount = 0

/** Fails unless the new topic has exactly `records` afterwards, because a client that loses records would look fast. */
export async function inNewTopic<Result>(
  stage: Stage,
  records: number,
  use: (load: Load) => Promise<Result>,
): Promise<Result> {
  const admin = stage.client.admin()
  const topic = `bench-${topicCount++}`
  await admin.createTopic({ name: topic, partitions: stage.partitions })
  const checked = use({ topic, records }).then(async (result) => {
    const stored = (await admin.listOffsets(topic, 'latest')).reduce((sum, { offset }) => sum + offset, 0)
    if (stored !== records) throw new Error(`the topic has ${stored} records, but ${records} were sent`)
    return result
  })
  return followedBy(checked, () => admin.deleteTopic(topic))
}

/** The first half of the records warms the driver up. Returns the records a second of the other half. */
export async function produceWithDriver(
  stage: Addresses,
  language: string,
  command: 'bench' | 'bench-kafka',
  { topic, records }: Load,
  sizeBytes = recordBytes,
): Promise<number> {
  const address = command === 'bench' ? stage.grpcAddress : stage.kafkaAddress
  const args = ['driver', command, address, topic, String(records / 2), String(sizeBytes)]
  const out = await runTool(tasksOf(stage.root, language), args)
  const seconds = Number(/^seconds (\S+)$/m.exec(out)?.[1])
  if (!(seconds > 0)) throw new Error(`the ${language} driver printed "${out.trim()}" instead of its seconds`)
  return records / 2 / seconds
}

/** The driver prints a line for each record, so the values must have no line breaks. */
export async function readWithGo({ root, grpcAddress }: Addresses, { topic, records }: Load): Promise<void> {
  const args = ['driver', 'subscribe', grpcAddress, topic]
  const child = start(tasksOf(root, 'go'), args, { stdio: 'pipe', timeout: readLimitMs })
  const said = new Said(child)
  let lines = 0
  const hasAll = new Promise<void>((resolve, reject) => {
    child.stdout!.on('data', (bytes: Buffer) => {
      for (let at = bytes.indexOf(newline); at >= 0; at = bytes.indexOf(newline, at + 1)) lines++
      if (lines >= records) resolve()
    })
    child.once('error', reject)
    child.once('close', () => reject(new Error(`the driver read ${lines} of ${records}: ${said.text.slice(-500)}`)))
  })
  await followedBy(hasAll, () => end(child))
}

export async function produceWithNode({ client }: Stage, { topic, records }: Load): Promise<void> {
  const keys = Array.from({ length: 1000 }, (_, index) => Buffer.from(`key-${index}`))
  const value = Buffer.alloc(recordBytes, 'x')
  const producer = client.producer()
  for (let index = 0; index < records; index++) {
    if (!producer.write({ topic, key: keys[index % keys.length]!, value })) await producer.ready()
  }
  await producer.flush()
  await producer.close()
}

export async function readWithNode({ client }: Stage, { topic, records }: Load): Promise<void> {
  let count = 0
  for await (const _ of client.consumer({ topic, untilEnd: true }).records()) count++
  if (count !== records) throw new Error(`the client read ${count} of ${records} records`)
}
