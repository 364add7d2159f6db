/**
 * `npm run bench -- breadth`: each feature through each interface, on small and large records, beside unsynced Kafka.
 * Runs on: main. Touches: the brokers, their clients' processes.
 */
import { buildDriver } from '../grpc/stage.js'
import { defineBenchmark, definePart, type Figures, type Row } from '../runner/benchmark.js'
import { againstOption, isOurs } from '../runner/checkouts.js'
import { count } from '../runner/options.js'
import { titled } from '../single/figures.js'
import { kafkaNames } from '../single/kafka.js'
import { followedBy } from '../support/followed-by.js'
import { Random } from '../support/random.js'
import { warmLimitOption } from '../support/warm-jvms.js'
import { createOrders, type Order } from '../typical/orders.js'
import { gapsTable } from './gaps.js'
import { type Interface, interfaces, writeWithKcat } from './interfaces.js'
import { drawMix, features, type Size, sizeRanges } from './mixes.js'
import { Stage } from './stage.js'

const names = { streambus: 'StreamBus', 'streambus-java': "StreamBus, Java's client", kafka: kafkaNames.kafka }
const figures = titled(['recordsPerSecond', 'brokerSecondsPerMillion', 'compilingPercent'])
const sizes = Object.keys(sizeRanges) as Size[]
const partitions = 6

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    seed: count(1, 'draws the sizes of records and transactions, and the number of producers'),
    seconds: { default: 1, about: 'roughly the length of a run' },
    'record-bytes': { ...count(0, 'replaces the size that is drawn for small records'), mayBeZero: true },
    'warm-ups': { ...count(1, 'rounds that are not counted'), mayBeZero: true },
    'warm-limit': warmLimitOption,
    against: againstOption,
  },
  plan({ seed, seconds, 'record-bytes': smallBytes, 'warm-ups': warmUpRounds, 'warm-limit': warmLimitSeconds }) {
    const random = new Random(seed)
    const drawBytes = (size: Size): number => {
      const drawn = random.between(sizeRanges[size][0], sizeRanges[size][1])
      return (size === 'small' && smallBytes) || drawn
    }
    const headOf = (id: string, title: string, size: Size, recordBytes: number) => ({
      id: size === 'small' ? id : `${id}-large`,
      title: `${title}, ${recordBytes.toLocaleString('en-US')} B`,
      figures,
      warmUpRounds,
    })
    const mixed = Object.entries(features).flatMap(([id, [title, feature, fixedBytes]]) =>
      sizes.slice(0, fixedBytes === undefined ? 2 : 1).map((size): Row<Stage> => {
        const recordBytes = fixedBytes ?? drawBytes(size)
        const mix = drawMix(feature, recordBytes, random)
        return {
          ...headOf(id, title, size, recordBytes),
          subjects: Object.keys(names),
          measure: (stage, { subject }) => stage.measure(subject, mix, createOrders(recordBytes, seed), seconds),
        }
      }),
    )
    const others = Object.entries(interfaces).flatMap(([id, way]) =>
      sizes.map((size): Row<Stage> => {
        const recordBytes = drawBytes(size)
        const length = 2 * Math.ceil((way.megabytes * 1e6 * seconds) / recordBytes / 2)
        return {
          ...headOf(id, way.title, size, recordBytes),
          subjects: ['streambus', 'kafka'],
          measure(stage, { subject }) {
            const some = createOrders(recordBytes, seed)
            const orders = Array.from({ length }, (_, index) => some[index % some.length]!)
            return measureTransfer(stage, subject, way, orders)
          },
        }
      }),
    )
    const rows = [...mixed, ...others]
    const part = definePart<Stage>({
      rows,
      async start(places, subjects, rowIds) {
        const languages = rowIds.flatMap((id) => interfaces[id.replace('-large', '')]?.languages ?? [])
        for (const language of new Set(languages)) await buildDriver(places.root, language)
        return Stage.start(places, subjects, warmLimitSeconds)
      },
      stop: async ({ java }) => java.server?.stop('SIGKILL'),
    })
    const report = (samples: Parameters<typeof gapsTable>[1]): string => gapsTable(rows, samples)
    return { subjects: names, parts: [part], report, summary: report }
  },
})

async function measureTransfer(stage: Stage, subject: string, way: Interface, orders: Order[]): Promise<Figures> {
  const target = await stage.targetOf(subject, 'plain')
  const topic = `orders-${Date.now()}`
  const transfer = { target, topic, orders, file: stage.fileOf(orders) }
  const measure = async (): Promise<Figures> => {
    if (way.isReading) await writeWithKcat(transfer)
    const [cpuBefore, startMs] = [await target.server.cpuSecondsOnceQuiet(), performance.now()]
    const rate = await (isOurs(subject) ? way.ours : way.kafka)(transfer)
    const recordsPerSecond = rate ?? (1000 * orders.length) / (performance.now() - startMs)
    const cpuSeconds = (await target.server.cpuSecondsOnceQuiet()) - cpuBefore
    const { counted } = await stage.command(target, 'count', { topic, partitions })
    if (counted !== orders.length) throw new Error(`the topic has ${counted} records, but ${orders.length} were sent`)
    return { recordsPerSecond, brokerSecondsPerMillion: (1e6 * cpuSeconds) / orders.length }
  }
  await stage.command(target, 'create', { topic, partitions })
  return followedBy(measure(), () => stage.command(target, 'delete', { topic }))
}
