/**
 * `npm run bench -- migrate`: how fast `streambus migrate` copies from Kafka, beside the disk's own rate, and what
 * that does to a producer of the source. Both brokers use the same disk.
 * Runs on: main. Touches: processes, loopback, a temporary folder.
 */
import { randomBytes } from 'node:crypto'
import { rmSync, statfsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { parseQuantity } from '#core/base/config/quantity.js'
import { median } from '#src/tools/bench/statistics.js'
import { Kafka } from '../single/kafka.js'
import { runTool } from '../support/processes.js'
import { startBrokerOf } from '../single/streambus.js'
import { defineBenchmark, definePart, type Figures, type Places } from '../runner/benchmark.js'
import { count, type OptionValues, UsageError } from '../runner/options.js'

const options = {
  size: { default: '10GB', about: 'of the topic; the disk needs twice that' },
  partitions: count(12, 'of the topic'),
  'record-bytes': count(1000, 'of each value'),
  'batch-bytes': count(65_536, 'of the producer that fills the topic'),
  rate: { default: '', about: 'passed to migrate copy' },
} as const

const figures = {
  copyRate: { title: 'copy, from the start of the command, MB/s', isHigherBetter: true },
  diskRate: { title: 'the disk, written in order and synced, MB/s', isHigherBetter: true },
  verifyRate: { title: 'verify, MB/s', isHigherBetter: true },
  aloneP99Ms: { title: "the source's producer alone: P99 of the median window, ms" },
  duringP99Ms: { title: 'during the copy: P99 of the median window, ms' },
  worstP99Ms: { title: 'during the copy: P99 of the worst window, ms' },
} as const

export const benchmark = defineBenchmark({
  rounds: 3,
  options,
  plan(given) {
    const sizeBytes = parseQuantity(given.size, 'bytes') ?? 0
    if (!(sizeBytes > 0)) throw new UsageError(`--size is "${given.size}"; use a size such as 10GB`)
    const part = definePart<Kafka>({
      start: (places) => startSource(places, sizeBytes, given),
      stop: (kafka) => kafka.server!.stop('SIGKILL'),
      rows: [
        {
          id: 'copy',
          title: `${given.size} in ${given.partitions} partitions`,
          subjects: ['streambus'],
          figures,
          aims: [{ figure: 'copyRate', atLeast: 0.5, over: { figure: 'diskRate' } }],
          measure: (kafka) => runOnce(kafka, sizeBytes, given.rate),
        },
      ],
    })
    return { subjects: { streambus: 'StreamBus' }, parts: [part] }
  },
})

/** The driver has 90 s for each command. */
const sliceBytes = 200e6
const liveLoad = { topic: 'live', rate: 1000, partitions: 3, recordBytes: 100, warmUpSeconds: 0, seconds: 2 }
const hourMs = 3_600_000

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now()
  await work()
  return (performance.now() - startedMs) / 1000
}

/** Writes as much as the topic has, in order, and syncs it. */
async function diskSeconds(folder: string, sizeBytes: number): Promise<number> {
  const path = join(folder, 'disk')
  const block = randomBytes(8 << 20)
  const file = await open(path, 'w')
  const seconds = await secondsOf(async () => {
    for (let left = sizeBytes; left > 0; left -= block.length) await file.writeFile(block.subarray(0, left))
    await file.datasync()
  })
  await file.close()
  rmSync(path)
  return seconds
}

/** The producer's P99 in windows of two seconds, until `isOver`. */
async function latencies(kafka: Kafka, isOver: (windows: number) => boolean): Promise<number[]> {
  const all: number[] = []
  do {
    const { latency, failed } = await kafka.command('rate', liveLoad)
    if (failed !== 0) throw new Error(`${failed} records of the source's producer failed`)
    all.push(latency!.p99Ms)
  } while (!isOver(all.length))
  return all
}

async function runOnce(kafka: Kafka, sizeBytes: number, maxRate: string): Promise<Figures> {
  const { root, folder } = kafka.options
  const disk = await diskSeconds(folder, sizeBytes)
  const data = join(folder, 'streambus')
  const broker = await startBrokerOf(root, data, { STREAMBUS_KAFKA_PORT: '0' })
  const migrate = (...words: string[]) => {
    const places = ['--server', broker.address, '--from', kafka.server!.address]
    return runTool(process.execPath, [join(root, 'bin/streambus.js'), 'migrate', ...words, ...places], {
      timeoutMs: hourMs,
    })
  }
  const alone = await latencies(kafka, (windows) => windows === 5)
  let isCopied = false
  const rate = maxRate === '' ? [] : ['--rate', maxRate]
  const [copy, during] = await Promise.all([
    secondsOf(() => migrate('copy', '--until-caught-up', ...rate)).finally(() => (isCopied = true)),
    latencies(kafka, () => isCopied),
  ])
  const verify = await secondsOf(() => migrate('verify'))
  await broker.stop('SIGKILL')
  rmSync(data, { recursive: true })
  const megabytes = sizeBytes / 1e6
  return {
    copyRate: megabytes / copy,
    diskRate: megabytes / disk,
    verifyRate: megabytes / verify,
    aloneP99Ms: median(alone)!,
    duringP99Ms: median(during)!,
    worstP99Ms: Math.max(...during),
  }
}

async function startSource(places: Places, sizeBytes: number, given: OptionValues<typeof options>): Promise<Kafka> {
  const { folder } = places
  const recordBytes = given['record-bytes']
  const { bavail, bsize } = statfsSync(folder)
  if (bavail * bsize < 2.2 * sizeBytes + 2e9) throw new Error(`${folder} has too little room; use a smaller --size`)
  const kafka = new Kafka({ ...places, address: undefined })
  await kafka.startCold()
  await kafka.command('create', { topic: 'history', partitions: given.partitions, synced: 'no' })
  await kafka.command('create', { topic: liveLoad.topic, partitions: liveLoad.partitions, synced: 'no' })
  for (let left = sizeBytes; left > 0; left -= sliceBytes) {
    const records = Math.ceil(Math.min(left, sliceBytes) / recordBytes)
    await kafka.produceInto('history', recordBytes, given['batch-bytes'], 5, records, 0)
  }
  await latencies(kafka, (windows) => windows === 5)
  return kafka
}
