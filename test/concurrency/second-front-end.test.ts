/**
 * A second front end beside the gateway, in a thread of its own: same shards, same read thread, other rings.
 * Runs on: the test process, with a broker in it, and a worker. Touches: a temporary data folder.
 */
import { expect } from 'chai'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ReadRings } from '#core/frontend/reads/read-proxy.js'
import type { ReadSettings, RingPair, ShardChannel, ShardSettings } from '#core/threads/mailbox/control.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing } from '#core/threads/ring/ring.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type TestHooks, workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { type Client, connect } from '#src/client/index.js'
import type { FrontEndReport, FrontEndRun } from './front-end-worker.js'
import { runWorkers } from './worker-run.js'

const ringBytes = 4 << 20

describe('a second front end', () => {
  const dataFolder = mkdtempSync(join(tmpdir(), 'streambus-front-end-'))
  const doorbell = createDoorbell()
  const shards: ShardChannel[] = []
  let reader: ReadRings | undefined
  let broker: Broker
  let client: Client

  const newPair = (): RingPair => ({ requests: createRing(ringBytes), replies: createRing(ringBytes), doorbell })

  /** Gives each worker a second pair of rings. */
  const startWorker: TestHooks['startWorker'] = (name, options) => {
    const start = workersIn(findWorkers())
    if (name !== 'shard' && name !== 'read') return start(name, options)
    const settings = options.workerData as ShardSettings | ReadSettings
    const pair = newPair()
    const { requests, replies } = pair
    if (settings.kind === 'shard') shards[settings.shard] = { ...settings, requests, replies }
    else reader = { requests, replies, doorbell: settings.doorbell }
    return start(name, { ...options, workerData: { ...settings, frontEnds: [...settings.frontEnds, pair] } })
  }

  async function start(): Promise<void> {
    const memory = { journalMemoryBytes: 4 << 20, volatileMemoryBytes: 2 << 20, pinShards: false }
    broker = await startBroker({ dataFolder, port: 0, shards: 2, ...memory, testHooks: { startWorker } as TestHooks })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
  }

  async function stop(): Promise<void> {
    await client.close()
    await broker.close()
  }

  async function values(): Promise<string[]> {
    const found: string[] = []
    for await (const batch of client.consumer({ topic: 'orders', from: 'earliest', untilEnd: true })) {
      for (const record of batch.records()) found.push(record.text() ?? '')
    }
    return found
  }

  beforeEach(start)

  afterEach(async () => {
    await stop()
    rmSync(dataFolder, { recursive: true, force: true })
  })

  it('appends to a partition, and reads it from segments and from the journal', async () => {
    await client.admin().createTopic({ name: 'orders' })
    const producer = client.producer()
    await producer.send({ topic: 'orders', value: 'from a client' })
    await producer.close()
    // What was appended before a clean end is in segments only.
    await stop()
    await start()
    // Starts the read thread.
    expect(await values()).to.deep.equal(['from a client'])

    const { partitionId } = broker.image().topicByName('orders')!.partitions[0]!
    const run: FrontEndRun = { shards, doorbell, reader: reader!, partitionId }
    const [report] = (await runWorkers('./front-end-worker.js', [run])) as [FrontEndReport]
    expect(report).to.deep.equal({
      settled: ['from a client'],
      coldReads: 1,
      producedOffset: 1,
      recent: ['from the worker'],
    })
    expect(await values()).to.deep.equal(['from a client', 'from the worker'])
  })
})
