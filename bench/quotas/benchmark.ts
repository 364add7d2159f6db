/**
 * `npm run bench -- quotas`: writers and readers that share a quota go as fast as they can, on each protocol.
 * Runs on: main. Touches: a broker process.
 */
import { type Client, connect } from '#src/client/index.js'
import { sendChanges } from '#src/client/row-requests.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { runsOf, spreadText, table, valuesOf } from '../report/tables.js'
import { defineBenchmark, definePart, type Places, type Row, type Sample } from '../runner/benchmark.js'
import { startBrokerOf } from '../single/streambus.js'
import { followedBy } from '../support/followed-by.js'
import { type Load, loads, prepare, type Run, value } from './loads.js'

interface Stage extends Pick<Run, 'address' | 'kafkaPort' | 'grpcPort'> {
  readonly admin: Client
}

const bytesPerSecond = 2_000_000
/** The saved-up second is used during this time, which isn't measured. */
const warmUpMs = 1500
const kinds = ['produce', 'consume'] as const

export const benchmark = defineBenchmark({
  rounds: 1,
  options: {
    seconds: { default: 10, about: 'of each run' },
    clients: { default: 4, about: 'writers, and as many readers' },
  },
  plan({ seconds, clients }) {
    const rowOf = (
      id: string,
      title: string,
      protocols: readonly Record<(typeof kinds)[number], Load>[],
    ): Row<Stage> => ({
      id,
      title,
      subjects: ['streambus'],
      figures: { produce: { title: 'written, share of the quota' }, consume: { title: 'read, share of the quota' } },
      aims: kinds.flatMap((figure) => [
        { figure, atLeast: 0.9 },
        { figure, atMost: 1.1 },
      ]),
      async measure(stage) {
        const all = Array.from({ length: clients }, (_, index) => protocols[index % protocols.length]!)
        const shareOf = (kind: (typeof kinds)[number]) =>
          measureShare(
            stage,
            kind,
            all.map((one) => one[kind]),
            seconds,
          )
        const [produce, consume] = await Promise.all([shareOf('produce'), shareOf('consume')])
        return { produce, consume }
      },
    })
    const rows = Object.entries(loads).map(([name, load]) => rowOf(name.toLowerCase(), name, [load]))
    rows.push(rowOf('both', 'WebSocket and Kafka together', [loads.WebSocket, loads.Kafka]))
    const part = definePart({ rows, start: (places) => start(places, seconds), stop: ({ admin }) => admin.close() })
    return { subjects: { streambus: 'quota of 2 MB/s' }, parts: [part], summary: (all) => summaryOf(rows, all) }
  },
})

/** The manual has one line for each protocol. */
function summaryOf(rows: readonly Row<Stage>[], samples: readonly Sample[]): string {
  const cellsOf = (id: string): string[] =>
    kinds.map((kind) => spreadText(valuesOf(runsOf(samples, id, 'streambus'), kind)))
  const lines = rows.map(({ id, title }) => [title, ...cellsOf(id)])
  return table(['Share of the quota', 'Written', 'Read'], lines)
}

async function start({ root, folder }: Places, seconds: number): Promise<Stage> {
  const [kafkaPort, grpcPort] = [await freePort(), await freePort()]
  const environment = { STREAMBUS_KAFKA_PORT: String(kafkaPort), STREAMBUS_GRPC_PORT: String(grpcPort) }
  const { address } = await startBrokerOf(root, folder, environment)
  const admin = await connect(address)
  await prepare(admin, 'produce', 0)
  await prepare(admin, 'consume', ((seconds + 5) * bytesPerSecond) / value.length)
  const row = { user: null, values: { producer_byte_rate: bytesPerSecond, consumer_byte_rate: bytesPerSecond } }
  await sendChanges(admin, [{ table: 'quotas', action: 'set', row }])
  return { address, kafkaPort, grpcPort, admin }
}

async function measureShare(stage: Stage, name: string, all: readonly Load[], seconds: number): Promise<number> {
  const fromMs = performance.now() + warmUpMs
  const closers: (() => unknown)[] = []
  let totalBytes = 0
  const moved = (sizeBytes: number): boolean => {
    const elapsedMs = performance.now() - fromMs
    if (elapsedMs >= 1000 * seconds) return false
    if (elapsedMs >= 0) totalBytes += sizeBytes
    return true
  }
  const running = all.map((load) => load({ ...stage, name, moved, atEnd: (close) => void closers.push(close) }))
  await followedBy(Promise.all(running), () => Promise.all(closers.map((close) => close())))
  return totalBytes / seconds / bytesPerSecond
}
