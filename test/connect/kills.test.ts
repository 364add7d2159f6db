/**
 * The PostgreSQL connector loses and repeats no row while workers, brokers and the database are killed.
 * Runs on: the test process, three broker processes, PostgreSQL, workers.
 */
import { expect } from 'chai'
import { existsSync } from 'node:fs'
import type { ConsumedRecord } from '#src/index.js'
import { Postgres } from '../../bench/support/postgres.js'
import { killEachBroker, underLoad, untilCount } from '../engines/under-load.js'
import { threeBrokers } from '../kafka/brokers.js'
import { killPrograms } from '../kafka/program.js'
import { followNew, TestWorker } from './workers.js'

describe('the PostgreSQL connector under kill -9', function () {
  // Each wait has a limit of its own, and a test that copies 300,000 rows has many of them.
  this.timeout(400_000)
  let brokers: Awaited<ReturnType<typeof threeBrokers>>
  let postgres: Postgres
  let worker: TestWorker
  let changes: ConsumedRecord[]
  let events: ConsumedRecord[]
  let count = 0
  let name: string
  let settings: object

  before(async () => {
    postgres = await Postgres.create()
    brokers = await threeBrokers()
  })
  beforeEach(async () => {
    name = `db${count++}`
    settings = {}
    await postgres.query(`CREATE DATABASE ${name}`)
    await sql(`CREATE TABLE items (id serial PRIMARY KEY, version int DEFAULT 0);
      CREATE TABLE outbox (id serial PRIMARY KEY, aggregatetype text, aggregateid text, payload text); ${insert(10)}`)
    changes = await followNew(brokers.client, `${name}.public.items`, 3)
    events = await followNew(brokers.client, `${name}.event`)
  })
  afterEach(killPrograms)
  after(() => Promise.all([brokers?.close(), postgres?.close()]))

  const sql = (text: string) => postgres.query(text, name)
  const insert = (rows: number) => `INSERT INTO items (version) SELECT 0 FROM generate_series(1, ${rows});`
  const event = (payload: string) => `INSERT INTO outbox (aggregatetype, payload) VALUES ('event', '${payload}');`
  /** Overlapping transactions, of which one rolls back. They fail while the database is down. */
  const write = () =>
    Promise.allSettled([
      sql(`${insert(20)} UPDATE items SET version = version + 1 WHERE id <= 10; ${event('a')}`),
      sql(`${insert(5)} ${event('b')}`),
      sql(`BEGIN; ${insert(5)} ${event('c')} ROLLBACK`),
    ])
  const progress = () => untilCount(worker, changes, changes.length + 300)

  function start(more = settings): TestWorker {
    settings = more
    const config = {
      'connector.class': 'postgres',
      'database.url': postgres.url(name),
      tables: 'items',
      'outbox.table': 'outbox',
      'outbox.topic.prefix': name,
      ...settings,
    }
    return new TestWorker(brokers.cluster.servers.join(), { [name]: config }, ['--group', name])
  }

  async function replaceWorker(): Promise<void> {
    await worker.stop('SIGKILL')
    worker = start()
  }

  /** Every row appears once, then each of its versions in order, up to the one in the database. */
  async function expectExact(): Promise<void> {
    await sql(event('last'))
    await worker.until('the last event arrives', () => events.at(-1)?.text() === 'last')
    const ids = events.map((record) => Number(record.header('id')!.toString())).sort((a, b) => a - b)
    expect(ids).to.deep.equal((await sql('SELECT id FROM outbox ORDER BY id')).map(({ id }) => id))
    expect(await worker.stop(), worker.report).to.equal(0)
    const versions = new Map<number, number>()
    for await (const record of brokers.client.consumer({ topic: `${name}.public.items`, untilEnd: true }).records()) {
      const { op, after } = record.json()
      if (versions.get(after.id) !== (op === 'u' ? after.version - 1 : undefined))
        expect.fail(`after version ${versions.get(after.id)}: ${record.text()}`)
      versions.set(after.id, after.version)
    }
    const rows = await sql('SELECT * FROM items')
    expect(rows.filter(({ id, version }) => versions.get(id) !== version).slice(0, 5)).to.deep.equal([])
    expect(versions.size).to.equal(rows.length)
  }

  async function whileStreaming(act: () => Promise<void>): Promise<void> {
    await (worker = start()).logs('following')
    await underLoad(write, () => progress().then(act))
    await expectExact()
  }

  it('is exact when its worker is killed', () =>
    whileStreaming(async () => {
      for (let round = 0; round < 3; round++) await replaceWorker().then(progress)
    }))

  it('is exact when each broker is killed', () => whileStreaming(() => killEachBroker(brokers.cluster, progress)))

  it('is exact when all brokers are killed at once', () =>
    whileStreaming(async () => {
      await Promise.all(brokers.cluster.brokers.map((broker) => broker.kill()))
      await brokers.cluster.startAll()
      await progress()
    }))

  it('is exact when PostgreSQL is killed, and lets it shut down', () =>
    whileStreaming(async () => {
      for (const how of ['kill', 'stop', 'kill'] as const) {
        await postgres[how]()
        if (how === 'stop')
          expect(existsSync(`${postgres.folder}/postmaster.pid`), 'it had to be killed').to.equal(false)
        await postgres.start()
        await progress()
      }
    }))

  it('is exact when another worker takes over from a frozen one, which then wakes up', () =>
    whileStreaming(async () => {
      const frozen = worker
      frozen.child.kill('SIGSTOP')
      await (worker = start()).logs('following')
      await progress()
      frozen.child.kill('SIGCONT')
      await worker.until('both are members', async () => {
        const { state, members } = await brokers.client.admin().describeGroup(`streambus-connect-${name}`)
        return state === 'Stable' && members.length === 2
      })
      await progress()
      expect(await frozen.stop(), frozen.report).to.equal(0)
    }))

  it('continues a snapshot, and is exact, when its worker, PostgreSQL and a broker are killed during it', async () => {
    const untilCopying = () => untilCount(worker, changes, changes.length + 1)
    // The rows must not fit into the socket's buffers, or the copy would outlive the database.
    await sql(`ALTER TABLE items ADD filler text DEFAULT repeat('x', 200); ${insert(300_000)}`)
    await (worker = start({ 'snapshot.part.rows': '10000' })).logs('running')
    await underLoad(write, async () => {
      await untilCopying()
      await replaceWorker()
      await worker.logs('continuing after the key')
      await untilCopying()
      await postgres.kill()
      await worker.logs('restarting')
      await postgres.start()
      await worker.logs('continuing after the key', 2)
      await untilCopying()
      await brokers.cluster.brokers[1]!.kill()
      await worker.logs('following')
      await brokers.cluster.brokers[1]!.start()
    })
    await expectExact()
  })

  it('commits a large transaction in parts, and continues within it', async () => {
    await (worker = start()).logs('following')
    await sql(insert(350_000))
    await untilCount(worker, changes, 11)
    await replaceWorker()
    const position = await worker.call(`GET /connectors/${name}/offsets`)
    expect(position.body.offsets[0].offset.changes).to.be.within(1, 300_000)
    await expectExact()
  })
})
