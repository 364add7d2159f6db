/**
 * `npm run bench:migrate`: how fast `streambus migrate` copies from Kafka, beside the disk's own rate, and what that
 * does to a producer of the source. Both brokers use the same disk.
 * Runs on: main. Touches: processes, loopback, a temporary folder.
 */
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, statfsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { parseQuantity } from '#core/base/config/quantity.js'
import { median } from '#src/tools/bench/statistics.js'
import { Kafka, version } from '../compare/kafka.js'
import { machineOf } from '../compare/machine.js'
import { abortOnSignals, endAll, runTool } from '../compare/processes.js'
import { startBrokerOf } from '../compare/streambus.js'

const usage = `Usage: npm run bench:migrate -- [options]
  --size SIZE        of the topic (default: 10GB); the disk needs twice that
  --partitions N     default: 12
  --record-bytes N   default: 1000
  --batch-bytes N    of the producer that fills the topic (default: 65536)
  --rate SIZE        passed to migrate copy
  --runs N           default: 3
  --cache DIR        the folder for Kafka's jars`

const { values: given } = parseArgs({
  options: {
    size: { type: 'string', default: '10GB' },
    partitions: { type: 'string', default: '12' },
    'record-bytes': { type: 'string', default: '1000' },
    'batch-bytes': { type: 'string', default: '65536' },
    rate: { type: 'string' },
    runs: { type: 'string', default: '3' },
    cache: { type: 'string', default: join(tmpdir(), 'streambus-peers') },
    help: { type: 'boolean' },
  },
})
const root = fileURLToPath(new URL('../../..', import.meta.url))
const sizeBytes = parseQuantity(given.size, 'bytes') ?? 0
const recordBytes = Number(given['record-bytes'])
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
async function diskSeconds(folder: string): Promise<number> {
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

async function runOnce(kafka: Kafka, folder: string): Promise<Record<string, number>> {
  // What Kafka has yet to write would slow down the disk's run, and flatter the copy.
  await runTool('sync', [], { timeoutMs: hourMs })
  const disk = await diskSeconds(folder)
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
  const rate = given.rate === undefined ? [] : ['--rate', given.rate]
  const [copy, during] = await Promise.all([
    secondsOf(() => migrate('copy', '--until-caught-up', ...rate)).finally(() => (isCopied = true)),
    latencies(kafka, () => isCopied),
  ])
  const verify = await secondsOf(() => migrate('verify'))
  await broker.stop('SIGKILL')
  rmSync(data, { recursive: true })
  const megabytes = sizeBytes / 1e6
  return {
    'Disk, written in order and synced, MB/s': megabytes / disk,
    'Copy, from the start of the command, MB/s': megabytes / copy,
    'Copy to disk (the aim is 0.5)': disk / copy,
    'Verify, MB/s': megabytes / verify,
    "The source's producer alone: P99 of the median window, ms": median(alone)!,
    'During the copy: P99 of the median window, ms': median(during)!,
    'During the copy: P99 of the worst window, ms': Math.max(...during),
  }
}

async function measure(folder: string): Promise<void> {
  const { bavail, bsize } = statfsSync(folder)
  if (bavail * bsize < 2.2 * sizeBytes + 2e9) throw new Error(`${folder} has too little room; use a smaller --size`)
  const { processor, cores, fileSystem } = machineOf(folder)
  console.log(`${processor}, ${cores} cores, ${fileSystem}, load ${loadavg()[0]!.toFixed(1)}; Kafka ${version}`)
  const kafka = new Kafka({ root, folder, cache: given.cache, address: undefined })
  await kafka.startCold()
  await kafka.command('create', { topic: 'history', partitions: given.partitions, synced: 'no' })
  await kafka.command('create', { topic: liveLoad.topic, partitions: liveLoad.partitions, synced: 'no' })
  for (let left = sizeBytes; left > 0; left -= sliceBytes) {
    const records = Math.ceil(Math.min(left, sliceBytes) / recordBytes)
    await kafka.produceInto('history', recordBytes, Number(given['batch-bytes']), 5, records, 0)
  }
  await latencies(kafka, (windows) => windows === 5)
  const runs: Record<string, number>[] = []
  while (runs.length < Number(given.runs)) runs.push(await runOnce(kafka, folder))
  console.log(
    `${given.size} of values, ${recordBytes} bytes each, in ${given.partitions} partitions. Some may be cached.\n`,
  )
  console.log('| Figure | Median (lowest to highest) |\n|---|---|')
  for (const name of Object.keys(runs[0]!)) {
    const values = runs.map((run) => run[name]!)
    const [middle, lowest, highest] = [median(values)!, Math.min(...values), Math.max(...values)].map((value) =>
      Number(value.toPrecision(3)),
    )
    console.log(`| ${name} | ${middle} (${lowest} to ${highest}) |`)
  }
  await kafka.server!.stop('SIGKILL')
}

if (given.help === true || !(sizeBytes > 0 && recordBytes > 0 && Number(given.runs) > 0)) console.log(usage)
else {
  const folder = mkdtempSync(join(tmpdir(), 'streambus-bench-migrate-'))
  abortOnSignals(endAll)
  try {
    await measure(folder)
  } finally {
    await endAll()
    rmSync(folder, { recursive: true, force: true })
  }
}
