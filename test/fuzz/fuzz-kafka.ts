/**
 * `npm run fuzz -- kafka`: random and damaged requests of every API and version, beside thousands of idle connections.
 * A well-formed request gets a well-formed response with Kafka's error codes. No handler throws, the thread lives on,
 * a bystander keeps its connection and its records, and all memory is given back.
 * Runs on: a process of its own, with the broker. Touches: a temporary folder, a child process.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { type StartWorker, workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { apiTable } from '#workers/kafka/api-table.js'
import { until } from '../support/cluster-fixture.js'
import { type ApiName, readResponse, requestFrame } from '../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../support/kafka-fixture.js'
import { checkOptions, endWith, numberOption } from '../support/options.js'
import { type Random, seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { damaged, fuzzedTopic, InventingReader } from './kafka-requests.js'

checkOptions(`npm run fuzz -- kafka [options]
  --rounds N   each has a random and a damaged request for every API and version (default: 200)
  --idle N     idle connections meanwhile (default: 10000)
  --seed N`)

const rounds = numberOption('--rounds', 200)
const idleCount = numberOption('--idle', 10_000)
const seed = numberOption('--seed', seedOfRun())
const versions = apiTable.flatMap(({ message }) =>
  Array.from({ length: message.high - message.low + 1 }, (_, index) => ({ message, version: message.low + index })),
)

/** The listener would keep to a quarter of the open files, and few shells allow 44,000. */
const startWorker: StartWorker = (name, options) => {
  if (name === 'kafka') Object.assign(options.workerData as object, { maxSockets: idleCount + 2000 })
  return workersIn(findWorkers())(name, options)
}

function openIdle(address: string): ChildProcess {
  const code = `
    process.stdin.on('end', process.exit).resume()
    const open = (left) => left > 0 && net.connect(${address.split(':')[1]}, '127.0.0.1', () => open(left - 1))
    open(${idleCount})`
  return spawn(process.execPath, ['-e', code], { stdio: ['pipe', 'inherit', 'inherit'] })
}

function checkCodes(response: unknown, what: string): void {
  JSON.stringify(response, (key, value: unknown) => {
    const isWrong = key === 'errorCode' && (Number(value) < 0 || Number(value) > 133)
    if (isWrong) assert.fail(`${what} got code ${String(value)}: ${JSON.stringify(response).replace(/x{9,}/g, 'x')}`)
    return value instanceof Uint8Array ? undefined : value
  })
}

async function attack(fixture: KafkaFixture, random: Random, topicId: string, target: (typeof versions)[number]) {
  const { message, version } = target
  const name = message.name as ApiName
  const request = message.read(new InventingReader(random, topicId), version) as { acks?: number }
  const frame = requestFrame(name, request, version)
  const broken = damaged(random, frame)
  const client = await fixture.connect()
  // A join may wait for other members, and a failed login waits for seconds on purpose.
  const mayBeSilent = request.acks === 0 || name === 'JoinGroup' || name === 'SaslAuthenticate'
  const patience = delay(mayBeSilent ? 50 : 60_000, undefined, { ref: false })
  const answer = await Promise.race([client.exchange(frame), patience])
  if (answer !== undefined) checkCodes(readResponse(name, version, answer), `${name} ${version}`)
  else assert(mayBeSilent, `no response to ${name} ${version}: ${JSON.stringify(request).replace(/x{9,}/g, 'x')}`)
  await Promise.race([client.exchange(broken), delay(50)])
  client.close()
}

async function fuzz(fixture: KafkaFixture, random: Random): Promise<void> {
  const bystander = await fixture.connect()
  await bystander.createTopic('bystander')
  for (let round = 0; round < rounds; round++) {
    const { topicId } = await bystander.describe(fuzzedTopic, { allowAutoTopicCreation: true })
    await Promise.all(versions.map((target) => attack(fixture, random, topicId, target)))
    await bystander.produce('bystander', batchOf([String(round)]))
    assert.deepEqual((await bystander.fetch('bystander', [round])).flatMap(valuesOf), [String(round)])
  }
  bystander.close()
  await until('only the idle are left', async () => (await fixture.metric('kafka_connections')) === idleCount)
  assert.equal(await fixture.metric('kafka_buffer_bytes'), 0, 'memory is still held')
  assert.equal(await fixture.metric('kafka_disconnects_total{reason="error"}'), 0, 'a handler threw')
}

await endWith(async () => {
  const options = { shards: 2, maxFetchWaitMs: 10, maxConnections: idleCount + 1000, testHooks: { startWorker } }
  const fixture = await KafkaFixture.start(options)
  const beforeBytes = process.memoryUsage.rss()
  const idle = openIdle(fixture.broker.kafkaAddress)
  try {
    await until('the idle are open', async () => (await fixture.metric('kafka_connections')) === idleCount, 120_000)
    console.log(
      `${idleCount} idle connections: ${((process.memoryUsage.rss() - beforeBytes) / 2 ** 20).toFixed(0)} MiB`,
    )
    await withSeedAsync(seed, `npm run fuzz -- kafka --seed ${seed}`, (random) => fuzz(fixture, random))
    console.log(
      `${2 * rounds * versions.length} requests in ${versions.length} versions of ${apiTable.length} APIs: ok`,
    )
  } catch (error) {
    console.error(fixture.logs.filter((line) => !line.startsWith('{"audit"')).join('\n'))
    throw error
  } finally {
    idle.kill()
    await fixture.broker.close()
  }
})
