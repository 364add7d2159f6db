/**
 * Produces as fast as the client can, and reads all back. Unlike `streambus bench`, it leaves `batchBytes` unset.
 * Runs on: a client process. Touches: a topic that it creates and deletes, /proc.
 */
import type { ConnectOptions, Producer } from '#src/client/index.js'
import { OffsetRanges } from '#src/tools/bench/offset-ranges.js'
import { threadCpuMs } from '#src/tools/bench/process-cpu.js'
import { readBack } from '#src/tools/bench/read-back.js'
import { notDue, ValuePool } from '#src/tools/bench/value-pool.js'
import { ValueSizes } from '#src/tools/bench/value-sizes.js'
import type { Figures } from '../runner/benchmark.js'
import type { Connect } from '../runner/checkouts.js'
import { threadFigures } from '../single/figures.js'
import type { ProduceLoad } from '../single/rows.js'
import { followedBy } from '../support/followed-by.js'
import { cpuSecondsOf } from '../support/processes.js'

export interface FlatOutLoad extends Omit<ProduceLoad, 'kind' | 'batchBytes' | 'rate'> {
  readonly target: ConnectOptions
  /** Undefined if the broker was not started by the benchmark. */
  readonly brokerPid: number | undefined
  readonly topic: string
  readonly seconds: number
  readonly warmUpSeconds: number
}

const recordsPerLook = 500
const tag = 1

export async function flatOut(connect: Connect, load: FlatOutLoad): Promise<Figures> {
  const { topic, partitions, flush, lingerMs } = load
  const client = await connect(load.target)
  await client.admin().createTopic({ name: topic, partitions, configs: { flush } })
  const values = new ValuePool(ValueSizes.parse(load.recordBytes), tag, false)
  const ranges = Array.from({ length: partitions }, () => new OffsetRanges())
  let failure: Error | undefined
  const producer = client.producer({
    lingerMs,
    onDelivery({ partition, baseOffset, recordCount, error }) {
      if (error === undefined) ranges[partition]!.add(baseOffset, recordCount)
      else failure ??= error
    },
  })
  const run = async (): Promise<Figures> => {
    await producer.sendBatch(ranges.map((_, partition) => ({ topic, partition, value: values.next(notDue) })))
    await write(producer, topic, values, load.warmUpSeconds)
    const figures = await metered(load, () => write(producer, topic, values, load.seconds))
    if (failure !== undefined) throw failure
    const place = { topic, partitionCount: partitions, partitionId: 0, startOffset: 0 }
    const places = ranges.map((_, partition) => ({ ...place, partition }))
    const sent = { tag, count: values.count, ranges: ranges.map(({ bounds }) => bounds) }
    const read = await readBack(client, places, [sent], () => {})
    if (read.lost || read.duplicated || read.outOfOrder || read.removed) {
      throw new Error(`wrong records: ${JSON.stringify(read)}`)
    }
    return figures
  }
  return followedBy(run(), async () => {
    await client.admin().deleteTopic(topic)
    await client.close()
  })
}

/** Resolves with the number of records, once all are acknowledged. */
async function write(producer: Producer, topic: string, values: ValuePool, seconds: number): Promise<number> {
  const before = values.count
  for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs;) {
    for (let left = recordsPerLook; left > 0; left--) {
      if (!producer.write({ topic, value: values.next(notDue) })) await producer.ready()
    }
  }
  await producer.flush()
  return values.count - before
}

/** No process has the id 0, so the figures of an unknown broker are no numbers, and the runner drops them. */
async function metered(load: FlatOutLoad, produce: () => Promise<number>): Promise<Figures> {
  const { brokerPid: pid = 0 } = load
  const [threadsBefore, brokerBefore, clientBefore] = [threadCpuMs(pid), cpuSecondsOf(pid), cpuSecondsOf(process.pid)]
  const startMs = performance.now()
  const records = await produce()
  const seconds = (performance.now() - startMs) / 1000
  const threads = threadCpuMs(pid)
  return {
    seconds,
    recordsPerSecond: records / seconds,
    mebibytesPerSecond: (records * load.recordBytes) / seconds / (1 << 20),
    brokerSecondsPerMillion: ((cpuSecondsOf(pid) - brokerBefore) / records) * 1e6,
    clientSecondsPerMillion: ((cpuSecondsOf(process.pid) - clientBefore) / records) * 1e6,
    ...(load.isByThread && threadFigures(pid, threadsBefore, threads, records)),
  }
}
