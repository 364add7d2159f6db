/**
 * The gaps that the PostgreSQL connector heals by itself, and those that it must leave to a person.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import type { Position } from '#src/tools/connect/postgres/position.js'
import { patiently, Store } from '#src/tools/connect/store.js'
import { skipWithoutPostgres, Stage } from './stage.js'

describe("the PostgreSQL connector's healing", () => {
  before(function () {
    skipWithoutPostgres(this)
  })
  const stage = new Stage()
  const { sql, start, reaches, records, stop, resume, call } = stage
  const topic = () => `${stage.name}.public.items`

  async function expectHealed(times = 1): Promise<void> {
    await stage.worker.logs('rows differed', times)
    await reaches('RUNNING')
    const { code, stdout, stderr } = await stage.verify()
    expect(code, stdout + stderr).to.equal(0)
  }

  it('names the right table when a parent and its child have the same row, and no key', async () => {
    await sql(`CREATE TABLE p (n int); CREATE TABLE c () INHERITS (p);
      ALTER TABLE p REPLICA IDENTITY FULL; ALTER TABLE c REPLICA IDENTITY FULL;
      INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)`)
    await start({ tables: 'p' }).logs('following')
    await records('p', 2)
    await sql('ALTER TABLE p ADD m int DEFAULT 2')
    await records('p', 6)
    const consumer = stage.broker.client.consumer({ topic: `${stage.name}.public.p`, from: 'earliest', untilEnd: true })
    const changes = await Array.fromAsync(consumer.records(), (record) => record.json())
    expect(changes.slice(2).map(({ op, source }) => `${op} ${source.table}`)).to.have.members([
      'd p',
      'd c',
      'r p',
      'r c',
    ])
  })

  it('heals the TRUNCATE of a partition, and counts the rows that only the topic had', async () => {
    await sql(`CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE t0 PARTITION OF t DEFAULT;
      INSERT INTO t VALUES (1)`)
    await start({ tables: 't' }).logs('following')
    await sql('TRUNCATE t0; INSERT INTO t VALUES (2)')
    expect(await records('t', 3)).to.deep.equal(['r id:1 - 1', 'c id:2 - 2', 'd id:1 1 -'])
    await stage.worker.logs('rows differed')
    await reaches('RUNNING')
    expect(stage.worker.stderr).to.contain('The connector sends what differs by itself')
    expect(stage.worker.stderr).to.contain('done, 1 of 2 rows differed')
  })

  for (const [what, damage] of Object.entries({
    'its publication has lost the table': () => sql(`ALTER PUBLICATION ${stage.name} DROP TABLE items`),
    'its slot is gone': () => sql(`SELECT pg_drop_replication_slot('${stage.name}')`),
    'its topic was deleted': () => stage.broker.client.admin().deleteTopic(topic()),
  })) {
    it(`catches up after ${what}`, async () => {
      await start().logs('following')
      await stop()
      const readers = `SELECT FROM pg_replication_slots WHERE slot_name = '${stage.name}' AND active`
      await stage.worker.until('the slot is free', async () => (await sql(readers)).length === 0)
      await damage()
      await sql("INSERT INTO items VALUES (2, 'b')")
      await resume()
      await expectHealed()
    })
  }

  it('lets writes work while the primary key is dropped, and waits for the next one', async () => {
    await start().logs('following')
    await sql(
      "ALTER TABLE items DROP CONSTRAINT items_pkey; INSERT INTO items VALUES (1, 'b'); UPDATE items SET id = 1",
    )
    expect(await reaches('GAP')).to.contain('Add a primary key to public.items')
    await sql('ALTER TABLE items ADD PRIMARY KEY (id, note)')
    await expectHealed()
    expect(stage.worker.stderr).not.to.match(/failed|no longer published/)
  })

  it('keeps streaming when a recopy fails, and waits longer each time', async () => {
    await sql('CREATE USER reader REPLICATION; GRANT SELECT ON items TO reader; CREATE PUBLICATION own FOR TABLE items')
    await sql('ALTER TABLE items REPLICA IDENTITY FULL')
    const url = stage.postgres.url(stage.name).replace('postgres@', 'reader@')
    await start({ 'database.url': url, 'publication.name': 'own' }).logs('following')
    await sql('REVOKE SELECT ON items FROM reader; ALTER TABLE items ADD n int DEFAULT 1')
    await stage.worker.logs('has failed, and is repeated later: permission denied')
    await sql("INSERT INTO items VALUES (2, 'b')")
    await records('items', 2)
    await stage.worker.logs('is repeated later', 2)
    const store = Store.existing(stage.broker.client, stage.name)
    const { tables } = await patiently(() => store.position<Position>(stage.name))
    expect(tables[0].healing.failureCount).to.equal(2)
    await sql('GRANT SELECT ON items TO reader')
    await stage.heal(await reaches('GAP'))
  })

  it('repeats no rows that the topic was told to let expire', async () => {
    await stage.broker.client.admin().createTopic({ name: topic(), configs: { 'retention.ms': '1d' } })
    await start().logs('following')
    await stage.broker.client.admin().deleteRecords(topic(), 0, 1)
    await sql('ALTER TABLE items ADD n int DEFAULT 1')
    await stage.worker.logs('readers would get the rows again')
    await stage.worker.logs('. To send what differs, run')
    expect(await records()).to.deep.equal([])
  })

  it('deletes no rows of another connector that shares the topic', async () => {
    await start().logs('following')
    const other = `${stage.name}other`
    await stage.postgres.query(`CREATE DATABASE ${other}`)
    await stage.postgres.query('CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (2)', other)
    const config = { 'connector.class': 'postgres', 'database.url': stage.postgres.url(other), tables: 'items' }
    await stage.worker.call(`PUT /connectors/${other}/config`, { ...config, 'topic.prefix': stage.name })
    expect(await stage.worker.reaches(other, 'GAP')).to.match(/had records before.*\. To send what differs/)
    await sql('TRUNCATE items')
    await stage.worker.logs(`would delete the rows of connector ${other}`)
    expect(await records('items', 2)).to.deep.equal(['r id:1 - 1,a', 'r id:2 - 2'])
  })

  for (const setting of [{ 'snapshot.mode': 'no_data' }, { 'removed.rows': 'keep' }]) {
    it(`leaves a gap to a person with ${Object.entries(setting)}`, async () => {
      await start(setting).logs('following')
      await sql('ALTER TABLE items ADD n int DEFAULT 1')
      expect(await reaches('GAP')).to.contain('. To send what differs, run')
    })
  }

  it("replaces an earlier release's placeholders, and keeps its encoding until that is changed", async () => {
    await sql(`ALTER TABLE items ADD price numeric(10, 2) DEFAULT 12.5; CREATE PUBLICATION stored FOR TABLE items;
      UPDATE items SET note = (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)`)
    const after = { id: 1, note: '__debezium_unavailable_value', price: 'BOI=' }
    await stage.broker.client.admin().createTopic({ name: topic() })
    const value = JSON.stringify({ after, source: { txId: 1 }, op: 'u' })
    await stage.broker.client.producer().send({ topic: topic(), key: '{"id":1}', value })
    await stage.startStored(1, {})
    expect((await records('items', 2))[1]).to.match(/ 1,\w{6400},BOI=$/)
    expect((await stage.broker.client.admin().describeTopic(topic())).configs['cleanup.policy']).to.equal('compact')
    await call('PATCH', '/config', { 'value.encoding': 'exact' })
    expect((await records('items', 3))[2]).to.match(/,BOI= 1,\w{6400},12.50$/)
    await call('DELETE', '')
  })

  it("reports the rows that an earlier release's topic has let expire", async () => {
    await sql('CREATE PUBLICATION stored FOR TABLE items')
    await stage.broker.client.admin().createTopic({ name: topic() })
    await stage.broker.client.producer().send({ topic: topic(), key: '{"id":1}', value: '{}' })
    await stage.broker.client.admin().deleteRecords(topic(), 0, 1)
    await stage.startStored(1, {})
    expect(await reaches('GAP')).to.match(/^retention has deleted old records .*\. To send what differs/)
    await call('DELETE', '')
  })

  it('continues from records in format 3', async () => {
    await sql('ALTER TABLE items ADD price numeric(10, 2) DEFAULT 12.5; CREATE PUBLICATION stored FOR TABLE items')
    await stage.broker.client.admin().createTopic({ name: topic(), configs: { 'cleanup.policy': 'compact' } })
    await stage.startStored(3, await stage.broker.client.admin().describeTopic(topic()))
    expect(await records('items', 1)).to.deep.equal(['r id:1 - 1,a,12.50'])
    await call('DELETE', '')
  })
})
