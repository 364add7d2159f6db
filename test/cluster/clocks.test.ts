/**
 * One of three broker processes starts with a clock that is eight days wrong.
 * Runs on: the test process. Touches: a temporary folder, free ports.
 */
import { createHash, randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { type Client, connect } from '#src/client/index.js'
import { cachedProgram, createBrokers, type LocalBroker, logOf, setLaunch } from '../support/broker-processes.js'
import { until } from '../support/cluster-fixture.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const dayMs = 86_400_000
const ids = [0, 1, 2]

function tokenFor(name: string, leftMs: number) {
  const token = `sbt_${randomBytes(32).toString('base64url')}`
  const tokenHash = `sha256:${createHash('sha256').update(token).digest('hex')}`
  return { token, entry: { name, tokenHash, roles: ['admin'], expires: new Date(Date.now() + leftMs).toISOString() } }
}

describe('a broker whose clock disagrees with the majority', () => {
  const valid = tokenFor('valid', dayMs)
  const expired = tokenFor('expired', -dayMs)
  let brokers: LocalBroker[] = []
  let folder: string
  let client: Client
  /** The partition that broker 0 holds, by topic. */
  const own = new Map<string, number>()

  async function start(brokerId: number, shiftMs: number): Promise<void> {
    const [broker, clockFile] = [brokers[brokerId]!, `${folder}/clock-${brokerId}`]
    await broker.kill()
    writeFileSync(clockFile, String(shiftMs))
    setLaunch(broker, { program: [cachedProgram], clockFile })
    await broker.start()
  }

  function ask(brokerId: number, path: string, token = valid.token, init: RequestInit = {}): Promise<Response> {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/x-ndjson' }
    return fetch(`http://${brokers[brokerId]!.server}${path}`, { ...init, headers })
  }

  async function startsOf(topic: string): Promise<number[]> {
    return (await client.admin().describeTopic(topic)).partitions.map(({ logStartOffset }) => logStartOffset)
  }

  async function writeToAll(topic: string, value: string, timestampMs = Date.now()): Promise<void> {
    const producer = client.producer()
    await Promise.all(ids.map((partition) => producer.send({ topic, partition, value, timestampMs })))
    await producer.close()
  }

  const status = async () => (await client.admin().clusterStatus())['cluster'] as ClusterDocument

  async function restartWith(shiftMs: number): Promise<ClusterDocument> {
    await start(0, shiftMs)
    const isNamed = async () => Math.abs(((await status()).brokers[0]!.clockAheadMs ?? 0) - shiftMs) < 5000
    await until('the status names broker 0', isNamed)
    await until('broker 0 knows it too', () => logOf(brokers[0]!).includes('The clock of broker 0 is 8 days'))
    return status()
  }

  before(async () => {
    folder = temporaryFolder()
    const config = {
      tokenEntries: JSON.stringify([valid.entry, expired.entry]),
      shards: 1,
      journalMemoryBytes: 16 << 20,
      diskReserveBytes: 0,
      retentionCheckIntervalMs: 50,
    }
    brokers = (await createBrokers({ folder, config })).brokers
    await Promise.all(ids.map((id) => start(id, 0)))
    client = await connect({ server: brokers[1]!.server, token: valid.token })
    // A ready broker needs only a majority, and places no partition on a broker that it doesn't reach.
    await until('broker 1 reaches all', async () => (await status()).brokers.every(({ state }) => state === 'up'))
    const topics = {
      young: {},
      old: { 'retention.ms': '1000' },
      large: { 'segment.bytes': '65536', 'retention.bytes': '65536' },
      stamped: { 'message.timestamp.type': 'LogAppendTime' },
    }
    for (const [name, configs] of Object.entries(topics)) {
      await client.admin().createTopic({ name, partitions: 3, replicationFactor: 1, configs })
      const { partitions } = await client.admin().describeTopic(name)
      own.set(name, partitions.find(({ leader }) => leader === 0)!.partition)
    }
    await writeToAll('young', 'a minute old')
  })

  after(async () => {
    await client?.close()
    await Promise.all(brokers.map((broker) => broker.kill()))
  })

  async function judgesByTheMajority(): Promise<void> {
    expect((await ask(0, '/v1/topics')).status, 'a valid token').to.equal(200)
    expect((await ask(0, '/v1/topics', expired.token)).status, 'an expired token').to.equal(401)
    const path = `/v1/topics/stamped/records?partition=${own.get('stamped')}`
    const body = '{"value":"a"}'
    expect((await ask(0, path, valid.token, { method: 'POST', body })).ok).to.equal(true)
    const { items } = (await (await ask(0, `${path}&from=earliest`)).json()) as { items: { timestamp: number }[] }
    expect(items.at(-1)!.timestamp).to.be.closeTo(Date.now(), 120_000)
    await writeToAll('young', 'with the right timestamp')
  }

  it('expires nothing while it is ahead, and the status, doctor and the metrics name it', async () => {
    const { problems, brokers: listed } = await restartWith(8 * dayMs)
    expect(problems.map(({ what }) => what).join()).to.contain("broker 0 is 8 days ahead of the majority's")
    expect(listed.map(({ clockAheadMs }) => clockAheadMs !== undefined)).to.deep.equal([true, false, false])
    await judgesByTheMajority()
    await writeToAll('old', 'two days old', Date.now() - 2 * dayMs)
    await until('retention has run on all brokers', async () => {
      await writeToAll('large', 'x'.repeat(60_000))
      return !(await startsOf('large')).includes(0) && (await startsOf('old')).filter(Boolean).length >= 2
    })
    expect(await startsOf('young')).to.deep.equal([0, 0, 0])
    expect((await startsOf('old'))[own.get('old')!]).to.equal(0)
    expect(await (await ask(0, '/metrics')).text()).to.match(/^streambus_expiry_paused 1$/m)
    expect(await (await ask(1, '/metrics')).text())
      .to.match(/^streambus_expiry_paused 0$/m)
      .and.match(/^streambus_cluster_clock_ahead_seconds\{broker="0"\} 691\d\d\d/m)
    const env = { STREAMBUS_TOKEN: valid.token, STREAMBUS_DATA_FOLDER: `${folder}/doctor` }
    const { stdout } = await runCli(['doctor', '--json', '--server', brokers[2]!.server], { env })
    const { findings } = JSON.parse(stdout) as { findings: unknown[] }
    expect(JSON.stringify(findings)).to.match(/"expiry"[^}]*The clock of broker 0 is 8 days ahead/)
  })

  it("stamps and judges by the majority's time while it is behind", async () => {
    await restartWith(-8 * dayMs)
    await judgesByTheMajority()
  })

  it('expires what is old once its clock is right', async () => {
    await start(0, 0)
    await until('the old record has expired', async () => !(await startsOf('old')).includes(0))
    expect(await startsOf('young')).to.deep.equal([0, 0, 0])
  })
})
