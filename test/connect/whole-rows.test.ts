/**
 * Rows arrive with all of their values, and their topics keep them, under the connector's default settings.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import pg from 'pg'
import { Manager } from '#src/tools/connect/manager.js'
import { verifyTable } from '#src/tools/connect/postgres/verify.js'
import { Store } from '#src/tools/connect/store.js'
import { untilCount } from '../engines/under-load.js'
import { skipWithoutPostgres, Stage } from './stage.js'
import { followNew } from './workers.js'

/** It is stored out of line, because it hardly compresses. */
const largeSql = (salt = '') => `(SELECT string_agg(md5(n || '${salt}'), '') FROM generate_series(1, 200) n)`
const articles = 'CREATE TABLE t (id int PRIMARY KEY, views int, body text)'
const insert = (id: number) => `INSERT INTO t VALUES (${id}, 0, ${largeSql()})`

describe("the PostgreSQL connector's rows", function () {
  before(function () {
    skipWithoutPostgres(this)
  })
  // A smaller journal would lower the limit for a batch.
  const stage = new Stage({}, { journalMemoryBytes: 128 << 20 })
  const { sql, start, reaches, call } = stage
  const configure = (change: string) => sql(`ALTER SYSTEM ${change}`).then(() => sql('SELECT pg_reload_conf()'))
  const configsOf = async (table: string) =>
    (await stage.broker.client.admin().describeTopic(`${stage.name}.public.${table}`)).configs
  const identityOf = async (table: string) =>
    (await sql(`SELECT relreplident FROM pg_class WHERE relname = '${table}'`))[0].relreplident

  /** The records of t, with the usual large value as "large". */
  async function records(count: number): Promise<string[]> {
    const [{ large }] = await sql(`SELECT ${largeSql()} AS large`)
    return (await stage.records('t', count)).map((text) => text.replaceAll(large, 'large'))
  }

  it('have the large value that an update left unchanged, and go to topics that keep them', async () => {
    await sql(`${articles}; ${insert(1)}; CREATE TABLE keyless (n int); ALTER TABLE keyless REPLICA IDENTITY FULL`)
    const chosen = { name: `${stage.name}.public.items`, configs: { 'retention.ms': '30d' } }
    await stage.broker.client.admin().createTopic(chosen)
    await start({ tables: 't, keyless, items' }).logs('following')
    await sql("UPDATE t SET views = 1; UPDATE t SET body = 'short'")
    expect(await records(3)).to.deep.equal([
      'r id:1 - 1,0,large',
      'u id:1 1,0,large 1,1,large',
      'u id:1 1,1,large 1,1,short',
    ])
    expect(await configsOf('t')).to.include({ 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '604800000' })
    expect(await configsOf('keyless')).to.include({ 'cleanup.policy': 'delete', 'retention.ms': '-1' })
    expect(await configsOf('items')).to.include({ 'cleanup.policy': 'delete', 'retention.ms': '2592000000' })
  })

  it('have decimals, intervals, zones, bits and the bounds of arrays unchanged', async () => {
    const values = [
      ['numeric(10, 2)', '12.50'],
      ['numeric(10, 4)', '0.1250'],
      ['numeric(10, 2)', 'NaN', 'NAN'],
      ['numeric', '-Infinity', 'NEGATIVE_INFINITY'],
      ['numeric[]', '{1.50,NaN,NULL}', ['1.50', 'NAN', null]],
      ['money', '-1234.05'],
      ['interval', 'P1M2DT3.5S'],
      ['timetz', '23:00:00-02'],
      ['varbit', '0010'],
      ['int[]', '[0:1]={7,8}'],
    ]
    const row = `INSERT INTO t VALUES (DEFAULT, ${values.map(([, text]) => `'${text}'`)})`
    await sql(`CREATE TABLE t (id serial PRIMARY KEY, ${values.map(([type], at) => `c${at} ${type}`)}); ${row}`)
    const found = await followNew(stage.broker.client, `${stage.name}.public.t`)
    await start({ tables: 't' }).logs('following')
    await sql(row)
    await untilCount(stage.worker, found, 2)
    for (const record of found)
      expect(Object.values(record.json().after).slice(1)).to.deep.equal(values.map((one) => one.at(-1)))
  })

  it('may be larger than a topic takes by default', async () => {
    await start().logs('following')
    await sql("UPDATE items SET note = repeat('x', 6000000); UPDATE items SET id = 1")
    expect((await stage.records('items', 3))[2]).to.have.length.above(12e6)
  })

  it('have large values in a new partition too, before and after its identity is set', async () => {
    await sql(`${articles} PARTITION BY RANGE (id)`)
    await start({ tables: 't' }).logs('following')
    await sql(`CREATE TABLE t0 PARTITION OF t DEFAULT; ${insert(1)}; UPDATE t SET views = 1`)
    await stage.worker.logs('gave public.t0 REPLICA IDENTITY FULL')
    await sql('UPDATE t SET views = 2')
    expect(await records(3)).to.deep.equal(['c id:1 - 1,0,large', 'u id:1 - 1,1,large', 'u id:1 1,1,large 1,2,large'])
  })

  it('wait for a busy table without holding up its writes', async () => {
    await sql(articles)
    const reader = new pg.Client(stage.postgres.url(stage.name))
    await reader.connect()
    await reader.query('BEGIN; SELECT FROM t')
    await start({ tables: 't' }).logs('while other transactions use it')
    await sql(insert(1))
    await reader.end()
    await stage.worker.logs('following')
    expect(await identityOf('t')).to.equal('f')
  })

  for (const [fix, setup] of Object.entries({
    'Remove its list of columns from the publication theirs': 'CREATE PUBLICATION theirs FOR TABLE t (id, views)',
    'Make its key the primary key': `ALTER TABLE t DROP CONSTRAINT t_pkey, ADD CONSTRAINT own UNIQUE (id);
      ALTER TABLE t REPLICA IDENTITY USING INDEX own`,
  })) {
    it(`are refused with "${fix}", or read from the table on request`, async () => {
      await sql(`${articles}; ${insert(1)}; ${setup}`)
      start({ tables: 'items, t' })
      expect(await reaches('FAILED')).to.contain(fix)
      await call('PATCH', '/config', { 'replica.identity': 'keep' })
      await stage.worker.logs('following')
      await sql('UPDATE t SET views = 1')
      expect(await records(2)).to.deep.equal(['r id:1 - 1,0,large', 'u id:1 - 1,1,large'])
      expect([await identityOf('items'), await identityOf('t')]).not.to.include('f')
    })
  }

  it("are refused with the statement if the user doesn't own the table", async () => {
    await sql('CREATE USER reader REPLICATION; GRANT SELECT ON items TO reader; CREATE PUBLICATION own FOR TABLE items')
    start({ 'database.url': stage.postgres.url(stage.name).replace('postgres@', 'reader@'), 'publication.name': 'own' })
    await sql(/Run (ALTER .* FULL)\./.exec(await reaches('FAILED'))[1])
    await call('POST', '/restart')
    await reaches('RUNNING')
  })

  it('are marked if read from the table, and left out or a gap if that is too late', async () => {
    await sql(`${articles}; ${insert(1)}; ${insert(2)}; ${insert(3)}`)
    const found = await followNew(stage.broker.client, `${stage.name}.public.t`)
    await start({ tables: 't', 'replica.identity': 'keep' }).logs('following')
    await stage.stop()
    await sql('UPDATE t SET views = 1 WHERE id < 3; UPDATE t SET id = 4 WHERE id = 3; DELETE FROM t WHERE id > 1')
    await stage.resume()
    const deletions = [3, 2, 4].map((id) => `d id:${id} ${id},null,null -`)
    expect((await records(7)).slice(3)).to.deep.equal(['u id:1 - 1,1,large', ...deletions])
    await untilCount(stage.worker, found, 4)
    expect(found[3].toJSON().headers).to.deep.equal([['streambus-reread', '["body"]']])
    await stage.stop()
    await sql('UPDATE t SET views = 2; ALTER TABLE t DROP body')
    await stage.resume()
    await stage.worker.logs('was skipped for lack of its large values')
    expect((await records(8)).at(-1)).to.equal('u id:1 1,1,large 1,2')
  })

  /** Runs `change` after verify has read the table, and before the worker reads the large values of three updates. */
  async function differencesAround(change: string): Promise<string[]> {
    await sql(`${articles}; ${[1, 2, 3, 4].map(insert).join(';')}`)
    await start({ tables: 't', 'replica.identity': 'keep' }).logs('following')
    const { client } = stage.broker
    await client.producer().send({ topic: `${stage.name}.public.t`, key: '{"id":4}', value: null })
    const allowed = { configs: [], variables: [], hosts: ['127.0.0.1'] }
    const manager = new Manager({ id: 'test', store: await Store.open(client, stage.name), allowed, log() {} })
    await configure("SET wal_writer_delay = '10s'")
    // A frozen worker would lose its session on a busy machine, so this freezes PostgreSQL's end of the stream.
    const [{ pid }] = await sql(`SELECT active_pid AS pid FROM pg_replication_slots WHERE slot_name = '${stage.name}'`)
    process.kill(pid, 'SIGSTOP')
    await sql('UPDATE t SET views = 1 WHERE id < 3; UPDATE t SET id = 5 WHERE id = 3')
    const [found, tableRead] = [[], Promise.withResolvers<void>()]
    const verifying = manager.withTask(stage.name, (_, task) =>
      verifyTable(task, 'public.t', {
        onStep: (step) => step() === 'waiting for the connector to catch up' && tableRead.resolve(),
        onDifference: (kind, { key, columns }) => found.push([kind, key, ...columns].join(' ')),
      }),
    )
    try {
      await Promise.race([tableRead.promise, verifying])
      // The worker sees this in the table at once, but in the stream only when the log is flushed.
      await sql(`SET synchronous_commit = off; ${change}`)
    } finally {
      process.kill(pid, 'SIGCONT')
    }
    await verifying.finally(() => configure('RESET wal_writer_delay'))
    return found
  }

  it("aren't a difference for verify if they change between its snapshot and that read", async () => {
    const change = `DELETE FROM t WHERE id IN (1, 5); UPDATE t SET body = ${largeSql('new')} WHERE id = 2`
    expect(await differencesAround(change)).to.deep.equal(['missing {"id":4}'])
  })

  it("aren't a difference for verify if the table is truncated between its snapshot and that read", async () => {
    expect(await differencesAround('TRUNCATE t')).to.deep.equal([])
  })

  it('are read from the table only when their transaction is visible there', async () => {
    const has = async (condition: string) => (await sql(`SELECT FROM pg_stat_activity WHERE ${condition}`)).length > 0
    await sql(articles)
    await start({ tables: 't', 'replica.identity': 'keep' }).logs('following')
    await configure("SET synchronous_standby_names = 'away'")
    await stage.worker.until('commits wait', async () => {
      void sql('CREATE TEMPORARY TABLE probe (); UPDATE items SET id = 1')
      return has("wait_event = 'SyncRep'")
    })
    const committed = sql(`${insert(1)}; UPDATE t SET views = 1`)
    await stage.worker.until('it reads the row', () => has("query LIKE 'SELECT pg_current_snapshot%'"))
    await Promise.all([configure('RESET synchronous_standby_names'), committed])
    expect(await records(2)).to.deep.equal(['c id:1 - 1,0,large', 'u id:1 - 1,1,large'])
  })

  it("don't go into a topic whose records may have another encoding", async () => {
    await sql('ALTER TABLE items ADD price numeric(10, 2) DEFAULT 12.5')
    const topic = `${stage.name}.public.items`
    await stage.broker.client.admin().createTopic({ name: topic })
    await stage.broker.client.producer().send({ topic, key: 'k', value: '{}' })
    start()
    expect(await reaches('FAILED')).to.contain('may encode the column price in another way')
    await call('PATCH', '/config', { 'value.encoding': 'debezium' })
    expect(await stage.records('items', 1)).to.deep.equal(['r id:1 - 1,a,BOI='])
  })
})
