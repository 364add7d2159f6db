/**
 * `npm run bench:keys [-- KEYS]`: indexes a topic that has a million keys, restarts the broker, and reads and writes it
 * by key over WebSocket.
 * Runs on: a process of its own, with the broker in it. Touches: a temporary folder.
 */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { connect, startBroker, StreamBusError } from '#src/index.js'

const keyCount = Number(process.argv[2] ?? 1_000_000)
const requestCount = Math.min(5000, keyCount)
const dataFolder = mkdtempSync(`${tmpdir()}/streambus-bench-keys-`)
const keyOf = (index: number): string => `user/${(index * 7919) % keyCount}`

async function start() {
  const broker = await startBroker({ dataFolder, port: 0, pinShards: false })
  const client = await connect(broker.url)
  const stop = () => client.close().then(() => broker.close())
  return {
    client,
    stop,
    topic: client.topic<string>('users'),
    url: `http://127.0.0.1:${broker.port}/v1/topics/users/keys`,
  }
}

async function time(what: string, work: () => Promise<unknown>): Promise<void> {
  const [startedMs, cpu] = [performance.now(), process.cpuUsage()]
  await work()
  const { user, system } = process.cpuUsage(cpu)
  console.log(
    `${what}: ${Math.round(performance.now() - startedMs)} ms, ${Math.round((user + system) / 1000)} ms of CPU`,
  )
}

async function load(what: string, atOnce: number, request: (index: number) => Promise<unknown>): Promise<void> {
  const times: number[] = []
  const startedMs = performance.now()
  let next = 0
  const run = async (): Promise<void> => {
    while (next < requestCount) {
      const sentMs = performance.now()
      await request(next++)
      times.push(performance.now() - sentMs)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, run))
  const rate = Math.round((1000 * requestCount) / (performance.now() - startedMs))
  const at = (share: number) => times.sort((one, other) => one - other)[Math.floor(share * requestCount)]!.toFixed(2)
  console.log(`${what}, ${atOnce} at a time: ${rate}/s, median ${at(0.5)} ms, P99 ${at(0.99)} ms`)
}

async function whenIndexed(url: string): Promise<void> {
  for (let answer = await fetch(`${url}?limit=1`); !answer.ok; answer = await fetch(`${url}?limit=1`)) {
    if (answer.status !== 503) throw new StreamBusError('UNKNOWN_SERVER_ERROR', await answer.text())
  }
}

let running = await start()
try {
  await running.client.admin().createTopic({ name: 'users', partitions: 16 })
  const producer = running.client.producer()
  const value = JSON.stringify('x'.repeat(98))
  for (let first = 0; first < keyCount; first += 1000) {
    await producer.sendBatch(
      Array.from({ length: 1000 }, (_, index) => ({ topic: 'users', key: keyOf(first + index), value })),
    )
  }
  await running.client.admin().alterTopicConfig('users', { 'key.index': 'latest' })
  await time(`index ${keyCount} keys`, () => whenIndexed(running.url))
  await running.stop()
  const runs = readdirSync(dataFolder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.keys'))
  console.log(
    `${runs.length} runs, ${runs.reduce((sum, name) => sum + statSync(`${dataFolder}/${name}`).size, 0)} bytes`,
  )
  running = await start()
  const { topic, url } = running
  await time('first answer of all partitions after a restart', () => whenIndexed(url))
  for (const atOnce of [1, 64]) await load('get', atOnce, () => topic.get(keyOf(Math.floor(Math.random() * keyCount))))
  await load('get a missing key', 1, (index) => topic.get(`${keyOf(index)}?`))
  await load('put if absent', 64, (index) => topic.put(`${keyOf(index)}!`, 'new', { ifOffset: null }))
  await time('a page of 1000 keys', async () => (await fetch(`${url}?limit=1000&prefix=user/5`)).text())
} finally {
  await running.stop()
  rmSync(dataFolder, { recursive: true })
}
