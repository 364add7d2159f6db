/**
 * The PostgreSQL connector with awkward tables, changing schemas and outboxes, and the care of its slot.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import { chownSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import type { ConsumedRecord } from '#src/index.js'
import { Postgres } from '../../bench/support/postgres.js'
import { untilCount } from '../engines/under-load.js'
import { type KafkaBrokers, oneBroker } from '../kafka/brokers.js'
import { killPrograms } from '../kafka/program.js'
import { Authority } from '../support/certificates.js'
import { skipWithoutPostgres } from './stage.js'
import { followNew, TestWorker } from './workers.js'

describe('the PostgreSQL connector', () => {
  let broker: KafkaBrokers
  let postgres: Postgres
  let worker: TestWorker
  let items: ConsumedRecord[]
  let count = 0
  let name: string

  before(async function () {
    skipWithoutPostgres(this)
    postgres = await Postgres.create()
    broker = await oneBroker()
  })
  beforeEach(async () => {
    name = `db${count++}`
    await postgres.query(`CREATE DATABASE ${name}`)
    await sql("CREATE TABLE items (id int PRIMARY KEY, note text); INSERT INTO items VALUES (1, 'a')")
    items = await follow('public.items')
  })
  afterEach(killPrograms)
  after(() => Promise.all([broker?.close(), postgres?.close()]))

  const sql = (text: string) => postgres.query(text, name)
  const follow = (topic: string) => followNew(broker.client, `${name}.${topic}`)
  const call = (method: string, path: string, body?: object) =>
    worker.call(`${method} /connectors/${name}${path}`, body)
  const stop = () => call('PUT', '/stop').then(() => worker.reaches(name, 'STOPPED'))
  const slot = async () => (await sql(`SELECT * FROM pg_replication_slots WHERE slot_name = 'own_${name}'`))[0]

  function start(settings = {}, env = {}): TestWorker {
    const config = {
      'connector.class': 'postgres',
      'database.url': postgres.url(name),
      tables: 'items',
      'slot.name': `own_${name}`,
      'outbox.topic.prefix': name,
      ...settings,
    }
    return (worker = new TestWorker(
      broker.server,
      { [name]: config },
      ['--group', name, '--allow-host', '127.0.0.1'],
      env,
    ))
  }

  async function expectRows(records: ConsumedRecord[], ...expected: string[]): Promise<void> {
    await untilCount(worker, records, expected.length)
    expect(
      records.map((one) => (one.value ? `${one.json().op} ${Object.values(one.json().after ?? {}).join()}` : 'none')),
    ).to.deep.equal(expected)
  }

  it('takes awkward names of schemas, tables and columns as text', async () => {
    const table = `"My, Schema"."x""; DROP TABLE items;--'\\é"`
    await sql(`CREATE SCHEMA "My, Schema";
      CREATE TABLE ${table} ("a""b" int PRIMARY KEY, __proto__ text, "select" text, "列\n$1 %s\\" text);
      INSERT INTO ${table} VALUES (1, 'p', '\\N', 'tab\t\n😀')`)
    const records = await follow('My__Schema.x___DROP_TABLE_items_--___')
    await start({ tables: [table, 'items'] }).logs('following')
    await sql(`UPDATE ${table} SET "a""b" = 1`)
    await untilCount(worker, records, 2)
    for (const record of records) {
      expect(JSON.parse(record.keyText()!)).to.deep.equal({ 'a"b': 1 })
      expect(Object.entries(record.json().after).flat()).to.deep.equal([
        'a"b',
        1,
        '__proto__',
        'p',
        'select',
        '\\N',
        '列\n$1 %s\\',
        'tab\t\n😀',
      ])
    }
    await expectRows(items, 'r 1,a')
  })

  it("writes the same values in any of the database's styles, and keeps types that Debezium lacks", async () => {
    const styles = ["DateStyle = 'German'", "TimeZone = 'Asia/Tokyo'", "bytea_output = 'escape'"]
    await sql(`${styles.map((style) => `ALTER DATABASE ${name} SET ${style};`).join('')}
      ALTER TABLE items ADD t timestamptz DEFAULT '2020-01-02 03:04Z', ADD b bytea DEFAULT 'abc',
        ADD c circle DEFAULT '<(1,2),3>', ADD m int[] DEFAULT '{{1},{2}}', ADD g int GENERATED ALWAYS AS (id) STORED,
        ADD n numeric(5, -2) DEFAULT 12300`)
    await start().logs('following')
    await sql('UPDATE items SET id = 1')
    const row = '1,a,2020-01-02T03:04:00.000000Z,YWJj,<(1,2),3>,1,2,12300'
    await expectRows(items, `r ${row}`, `u ${row}`)
  })

  it('moves its slot on while only another table or database is busy', async () => {
    await start().logs('following')
    for (const database of [name, 'postgres']) {
      await postgres.query('CREATE TABLE busy AS SELECT generate_series(1, 300000)', database)
      const [{ lsn }] = await sql('SELECT pg_current_wal_lsn() AS lsn')
      // PostgreSQL releases the log at records that it writes at checkpoints, and every 15 seconds.
      const released = `CHECKPOINT;
        SELECT FROM pg_replication_slots WHERE database = '${name}' AND restart_lsn >= '${lsn}'`
      await worker.until('the log is released', async () => (await sql(released)).length === 1)
    }
    await expectRows(items, 'r 1,a')
  })

  it('reports what its slot retains while it is paused, and drops the slot when it is deleted', async () => {
    await start().logs('following')
    await stop()
    await sql('CREATE TABLE busy AS SELECT generate_series(1, 100000)')
    await call('PUT', '/pause')
    await worker.until('it reports', async () => (await call('GET', '/status')).body.retained_bytes > 4e6)
    expect((await call('DELETE', '')).status).to.equal(204)
    expect(await slot()).to.equal(undefined)
  })

  it('reports a slot that PostgreSQL has given up while it is stopped', async () => {
    await start().logs('following')
    await stop()
    const configure = (change: string) => sql(`ALTER SYSTEM ${change}`).then(() => sql('SELECT pg_reload_conf()'))
    await configure('SET max_slot_wal_keep_size = 0')
    await worker.until('the slot is lost', async () => {
      await sql('UPDATE items SET note = note; SELECT pg_switch_wal(); CHECKPOINT')
      return (await slot()).wal_status === 'lost'
    })
    await configure('RESET max_slot_wal_keep_size')
    await call('PUT', '/pause')
    await worker.logs('paused: PostgreSQL has given up')
  })

  it("refuses a worker with another file, which would stop this one's connectors", async () => {
    await start().reaches(name, 'RUNNING')
    const other = { 'connector.class': 'postgres', 'database.url': postgres.url(name), tables: 'items' }
    const second = new TestWorker(broker.server, { other }, ['--group', name])
    await Promise.race([second.ended, second.logs('joining').catch(() => undefined)])
    expect(second.stderr).to.include('--group NAME').and.not.include('joining')
    expect((await worker.call('GET /connectors')).body).to.deep.equal([name])
  })

  it("is deleted only by force while its slot can't be dropped", async () => {
    await start().logs('following')
    await postgres.query(`ALTER DATABASE ${name} ALLOW_CONNECTIONS false`)
    expect((await call('DELETE', '')).body.message).to.contain('force=true')
    expect((await call('DELETE', '?force=true')).status).to.equal(204)
  })

  for (const [trace, damage] of Object.entries({
    'is gone': "SELECT pg_drop_replication_slot('OWN')",
    'past the stored position': "SELECT pg_replication_slot_advance('OWN', pg_current_wal_lsn())",
    'publication own_db': 'DROP PUBLICATION OWN',
  })) {
    it(`fails with "${trace}" instead of skipping changes, and starts over without its offsets`, async () => {
      await start({ 'recopy.mode': 'manual' }).logs('following')
      await stop()
      await worker.until('the slot is free', async () => !(await slot()).active)
      await sql("UPDATE items SET note = 'b'")
      await sql(damage.replace('OWN', `own_${name}`))
      await call('PUT', '/resume')
      expect(await worker.reaches(name, 'FAILED')).to.contain(trace)
      await stop()
      expect((await call('DELETE', '/offsets')).status).to.equal(200)
      await call('PUT', '/resume')
      await expectRows(items, 'r 1,a', 'r 1,b')
    })
  }

  it('skips to a position that it is given', async () => {
    await start({ 'snapshot.mode': 'no_data' }).logs('following')
    await stop()
    await sql("INSERT INTO items VALUES (2, 'skipped')")
    const [offset] = await sql('SELECT pg_current_wal_lsn() AS lsn')
    await sql("INSERT INTO items VALUES (3, 'c')")
    const [{ partition }] = (await call('GET', '/offsets')).body.offsets
    for (const lsn of ['0/1', 'x'])
      expect((await call('PATCH', '/offsets', { offsets: [{ partition, offset: { lsn } }] })).status).to.equal(400)
    await call('PATCH', '/offsets', { offsets: [{ partition, offset }] })
    await call('PUT', '/resume')
    await expectRows(items, 'c 3,c')
  })

  it('continues from records in format 1', async () => {
    await sql('CREATE PUBLICATION stored FOR TABLE items')
    const [facts] = await sql(`SELECT lsn, 'items'::regclass::oid AS table, system_identifier AS system
      FROM pg_create_logical_replication_slot('stored', 'pgoutput'), pg_control_system()`)
    await sql("INSERT INTO items VALUES (2, 'b')")
    const values = { ...facts, name, url: postgres.url(name) }
    const text = readFileSync('test/vectors/connect/format-1.txt', 'utf8').replace(/<(\w+)>/g, (_, key) => values[key])
    await (worker = new TestWorker(broker.server, {}, ['--allow-host', '127.0.0.1'])).logs('joining')
    for (const [topic, key, value] of text
      .trim()
      .split('\n')
      .map((line) => line.split(' ')))
      await broker.client.producer().send({ topic, key, value })
    await expectRows(items, 'c 2,b')
  })

  it('refuses a table without a replica identity, whose updates keep working', async () => {
    await sql('CREATE TABLE keyless AS SELECT 1 AS n')
    expect(await start({ tables: 'keyless' }).reaches(name, 'FAILED')).to.contain(
      'ALTER TABLE public.keyless REPLICA IDENTITY',
    )
    await sql('UPDATE keyless SET n = 2')
    expect(await slot()).to.equal(undefined)
  })

  it('follows changed columns and TRUNCATE, also in a backlog', async () => {
    await start({ 'skipped.operations': 'none' }).logs('following')
    await stop()
    await sql(`INSERT INTO items VALUES (2, 'b'); ALTER TABLE items DROP note, ADD flag bool;
      ALTER TABLE items RENAME id TO number; INSERT INTO items VALUES (3, true); TRUNCATE items`)
    await call('PUT', '/resume')
    await expectRows(items, 'r 1,a', 'c 2,b', 'c 3,true', 't ')
    expect(items.map((item) => item.keyText())).to.deep.equal(['{"id":1}', '{"id":2}', '{"number":3}', null])
  })

  it('takes a snapshot of an added table once it exists, and of a recreated one', async () => {
    const parts = await follow('public.parts')
    await start().logs('following')
    await call('PATCH', '/config', { tables: 'items, parts' })
    await worker.logs('there is no table parts')
    await sql(`CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id);
      CREATE TABLE rest PARTITION OF parts DEFAULT; INSERT INTO parts VALUES (1); INSERT INTO items VALUES (2, 'b')`)
    await worker.logs('following', 2)
    await sql('INSERT INTO parts VALUES (2)')
    await expectRows(parts, 'r 1', 'c 2')
    await sql('DROP TABLE parts; CREATE TABLE parts (id int PRIMARY KEY); INSERT INTO parts VALUES (3), (2)')
    await untilCount(worker, parts, 5)
    const corrections = parts.slice(2).map((record) => `${record.keyText()} ${record.value && record.json().op}`)
    expect(corrections).to.have.members(['{"id":1} d', '{"id":1} null', '{"id":3} r'])
    await expectRows(items, 'r 1,a', 'c 2,b')
  })

  it('fails at a row that is too large, and delivers it when the topic allows it', async () => {
    await broker.client.admin().alterTopicConfig(`${name}.public.items`, { 'max.message.bytes': 1e6 })
    await start().logs('following')
    await sql("INSERT INTO items VALUES (2, 'b'), (3, repeat('x', 3000000))")
    expect(await worker.reaches(name, 'FAILED'))
      .to.contain('max.message.bytes')
      .and.contain('public.items')
    await broker.client.admin().alterTopicConfig(`${name}.public.items`, { 'max.message.bytes': 4e6 })
    await call('POST', '/restart?onlyFailed=true')
    await expectRows(items, 'r 1,a', 'c 2,b', `c 3,${'x'.repeat(3e6)}`)
  })

  it('fails if a snapshot exceeds snapshot.timeout', async () => {
    await sql(`INSERT INTO items SELECT generate_series(2, 1000), 'a';
      CREATE PUBLICATION own_${name} FOR TABLE items WHERE (md5(repeat(note, 9000000)) <> '')`)
    expect(await start({ 'snapshot.timeout': '1s' }).reaches(name, 'FAILED')).to.contain('took longer than 1s')
    expect(items).to.deep.equal([])
    await sql(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'COPY%'`)
  })

  it('publishes the committed events of an outbox table and of messages, in order', async () => {
    await sql('CREATE TABLE box (id int PRIMARY KEY, aggregatetype text, aggregateid int, type text, payload bytea)')
    const events = await follow('an_order')
    await start({ tables: '', 'outbox.table': 'box', 'outbox.messages': 'out' }).logs('following')
    const emit = (prefix: string, text: string, inside = true) =>
      `SELECT pg_logical_emit_message(${inside}, '${prefix}', '${text}');`
    await sql(`BEGIN; ${emit('out:an order', 'rolled back')} ${emit('out:an order', 'outside', false)} ROLLBACK`)
    await sql(`INSERT INTO box VALUES (1, 'an order', 7, 'paid', 'row'); UPDATE box SET type = ''; DELETE FROM box;
      ${emit('outer:an order', 'foreign')} ${emit('out:an order:a:b', 'keyed')} ${emit('out:an order', 'last')}`)
    await untilCount(worker, events, 3)
    expect(events.map((event) => `${event.keyText()} ${event.text()}`)).to.deep.equal([
      '7 row',
      'a:b keyed',
      'null last',
    ])
    expect(events[0]!.toJSON().headers).to.deep.equal([
      ['id', '1'],
      ['type', 'paid'],
    ])
    await worker.logs('outside of transactions are skipped')
    await worker.logs('messages with the prefix "outer" are skipped; an event has out:TYPE:KEY')
  })

  it('keeps all events of an outbox that is recreated and published in one transaction', async () => {
    const create = 'CREATE TABLE box (aggregatetype text, aggregateid text, payload text PRIMARY KEY);'
    const insert = (payload: string) => `INSERT INTO box VALUES ('event', 'k', '${payload}');`
    const events = await follow('event')
    await sql(create)
    await start({ 'outbox.table': 'box' }).logs('following')
    await sql(`${insert('a')} DROP TABLE box; ${create} ALTER PUBLICATION own_${name} ADD TABLE box; ${insert('b')}`)
    await worker.logs('was recreated')
    await sql(insert('c'))
    await worker.until('the last event arrives', () => events.at(-1)?.text() === 'c')
    expect(events.map((event) => event.text())).to.deep.equal(['a', 'b', 'c'])
  })

  it('logs in over TLS as a user who may only read, and keeps to the published columns and rows', async () => {
    const authority = await Authority.make()
    const { cert, key } = await authority.issue()
    const rules = 'hostssl all reader 127.0.0.1/32 scram-sha-256\nhost all postgres 127.0.0.1/32 trust\n'
    const { uid, gid } = statSync(postgres.folder)
    for (const [file, text] of Object.entries({ 'server.crt': cert, 'server.key': key, 'pg_hba.conf': rules })) {
      writeFileSync(`${postgres.folder}/${file}`, text, { mode: 0o600 })
      chownSync(`${postgres.folder}/${file}`, uid, gid)
    }
    await sql('ALTER SYSTEM SET ssl = on')
    await sql(`SELECT pg_reload_conf(); CREATE USER reader REPLICATION PASSWORD 'p@ss/word';
      GRANT SELECT ON items TO reader; INSERT INTO items VALUES (2, 'hidden');
      CREATE PUBLICATION few FOR TABLE items (id) WHERE (id > 1)`)
    const env = { URL: `${postgres.url(name).replace('postgres@', 'reader:p%40ss%2Fword@')}?sslmode=require` }
    const settings = { 'database.url': '${env:URL}', 'publication.name': 'few' }
    await start(settings, env).logs('certificate')
    await worker.stop()
    await start({ ...settings, 'database.ca': authority.cert }, env).logs('following')
    await sql("INSERT INTO items VALUES (0, 'hidden'), (3, 'hidden')")
    await expectRows(items, 'r 2', 'c 3')
    expect(worker.stderr + JSON.stringify(await call('GET', ''))).not.to.contain('word')
    expect((await call('DELETE', '')).status).to.equal(204)
    expect(await sql('SELECT pubname FROM pg_publication')).to.deep.equal([{ pubname: 'few' }])
  })

  it('writes events to at most 1,000 topics, and the rest to one more', async () => {
    await start({ 'outbox.messages': 'out' }).logs('following')
    await sql("SELECT pg_logical_emit_message(true, 'out:' || n, '') FROM generate_series(1, 1001) n")
    await worker.logs(`${name}.1001 would exceed 1000 topics`)
    const rest = await follow('unknown')
    await untilCount(worker, rest, 1)
    const topics = await broker.client.admin().listTopics()
    expect(topics.filter((topic) => /^\d+$/.test(topic.name.replace(`${name}.`, '')))).to.have.length(1000)
  })
})
