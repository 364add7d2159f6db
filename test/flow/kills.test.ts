/**
 * Sums, windows, joins, delays and dead letters stay exact while a flow's processes and three brokers are killed.
 * Runs on: the test process. Touches: six processes, a temporary folder.
 */
import type { ChildProcess } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { end, endAll, Said, start } from '../../bench/support/processes.js'
import { Random, seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { until } from '../support/until.js'
import { entriesOf } from './one-broker.js'
import { startLocalCluster } from '../support/test-clusters.js'

const program = fileURLToPath(new URL('./sums-main.js', import.meta.url))
const partitions = 6
const rounds = process.env['STREAMBUS_LONG'] ? 10 : 3
const patienceMs = 90_000

describe('a flow on three brokers', function () {
  this.timeout(rounds * 120_000)
  let cluster: LocalCluster
  let client: Client
  let isSending = true
  const workers: ChildProcess[] = []
  const crashes: string[] = []
  const wanted = {
    sums: new Map<string, number>(),
    windows: new Map<string, number>(),
    good: [] as string[],
    bad: [] as string[],
  }

  before(async () => {
    cluster = await startLocalCluster({ failover: true, config: { shards: 1 } })
    client = await connect({ servers: cluster.servers })
    for (const name of ['payments', 'receipts', 'sums', 'windows', 'pairs'])
      await client.admin().createTopic({ name, partitions })
  })

  after(async () => {
    isSending = false
    await endAll()
    await Promise.allSettled([client.close()])
    await cluster.close()
  })

  function startWorker(index: number): void {
    const child = start(process.execPath, [program, cluster.servers.join(), ...(index === 0 ? ['fixed'] : [])], {
      stdio: 'pipe',
    })
    const said = new Said(child)
    child.on('exit', (code) => code && crashes.push(said.text))
    workers[index] = child
  }

  async function sendPayments(random: Random): Promise<void> {
    const producer = client.producer()
    const add = (map: Map<string, number>, key: string, amount: number) => map.set(key, (map.get(key) ?? 0) + amount)
    let timestampMs = 0
    for (let id = 0; id < 500_000; id++) {
      const [key, account, amount] = [`${id}`, `a${random.below(50)}`, random.between(1, 1000)]
      const isBad = random.chance(0.002)
      timestampMs = Math.max(timestampMs, Date.now())
      producer.write({ topic: 'payments', key, value: JSON.stringify(isBad ? {} : { account, amount }), timestampMs })
      producer.write({ topic: 'receipts', key, value: '1', timestampMs })
      wanted[isBad ? 'bad' : 'good'].push(key)
      if (!isBad) add(wanted.sums, account, amount)
      if (!isBad) add(wanted.windows, `${account} ${timestampMs - (timestampMs % 1000)}`, amount)
      if (id % 20 === 0) await delay(20)
      if (!isSending) break
    }
    // A later record in each partition closes the last windows.
    await until(() => Date.now() > timestampMs + 2000)
    for (let partition = 0; partition < partitions; partition++) {
      producer.write({ topic: 'payments', partition, key: 'last', value: '{}' })
      wanted.bad.push('last')
    }
    await producer.close()
  }

  /** Waits until each partition of the group has moved on. */
  async function progress(): Promise<void> {
    const offsets = async () => {
      expect(crashes.join('\n')).to.equal('')
      await delay(100)
      const group = await client
        .admin()
        .describeGroup('bank')
        .catch(() => undefined)
      return group?.partitions.length === 3 * partitions && group.partitions.map((one) => one.committedOffset)
    }
    const before = await until(offsets, patienceMs)
    await until(
      'progress',
      async () => ((await offsets()) || before).every((offset, at) => offset > before[at]!),
      patienceMs,
    )
  }

  async function harm(random: Random, index: number): Promise<void> {
    await progress()
    await end(workers[index]!, 'SIGKILL')
    startWorker(index)
    await progress()
    await cluster.brokers[index]!.kill()
    const second = random.below(3)
    await end(workers[second]!, random.chance(0.7) ? 'SIGKILL' : 'SIGTERM')
    startWorker(second)
    await progress()
    await cluster.brokers[index]!.start()
    // The others take over, and then the former owner wakes up with its old state.
    const frozen = workers[random.below(3)]!
    frozen.kill('SIGSTOP')
    await progress().finally(() => frozen.kill('SIGCONT'))
  }

  it('stays exact under kill -9 and freezes', () =>
    withSeedAsync(seedOfRun(), 'npm test -- test/flow/kills.test.ts', async (random) => {
      const sending = sendPayments(new Random(random.word()))
      for (const index of [0, 1, 2]) startWorker(index)
      for (let round = 0; round < rounds; round++) await harm(random, round % 3)
      await Promise.all(cluster.brokers.map((broker) => broker.kill()))
      await cluster.startAll()
      await progress()
      isSending = false
      await sending
      const counts = {
        sums: wanted.good.length,
        pairs: wanted.good.length,
        windows: wanted.windows.size,
        dead: wanted.bad.length,
      }
      for (const [topic, count] of Object.entries(counts)) {
        await until(`${count} in ${topic}`, async () => (await entriesOf(client, topic)).length >= count, patienceMs)
      }
      await endAll()
      expect(crashes).to.eql([])

      const last = new Map<string, { count: number; sum: number }>()
      for (const [account, state] of (await entriesOf(client, 'sums')) as [string, { count: number; sum: number }][]) {
        expect(state.count).to.equal((last.get(account)?.count ?? 0) + 1)
        last.set(account, state)
      }
      expect(new Map(Array.from(last, ([account, { sum }]) => [account, sum]))).to.eql(wanted.sums)
      expect(new Map(await entriesOf(client, 'bank.sum'))).to.eql(last)
      const windows = (await entriesOf(client, 'windows')) as [string, { startMs: number; value: number }][]
      expect(windows.map(([key, { startMs, value }]) => `${key} ${startMs},${value}`).sort()).to.eql(
        Array.from(wanted.windows, String).sort(),
      )
      const keysOf = async (topic: string) => (await entriesOf(client, topic)).map(([key]) => key).sort()
      expect(await keysOf('pairs')).to.eql(wanted.good.sort())
      expect(await keysOf('dead')).to.eql(wanted.bad.sort())
    }))
})
