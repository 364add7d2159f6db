/**
 * Shapes that the PostgreSQL connector follows or refuses, and the gaps that it reports, each with its remedy.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import { untilCount } from '../engines/under-load.js'
import { until } from '../support/until.js'
import { Stage } from './stage.js'
import { followNew } from './workers.js'

const parted = `CREATE TABLE t (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
  CREATE TABLE t0 PARTITION OF t FOR VALUES FROM (0) TO (10); INSERT INTO t VALUES (1, 1);`
const newborn = (name: string) => `CREATE TABLE ${name} PARTITION OF t DEFAULT; INSERT INTO t VALUES (11), (12);`

describe("the PostgreSQL connector's shapes and gaps", () => {
  const stage = new Stage({}, { maxFrameBytes: 4 << 20 })
  const { sql, reaches, stop, resume, heal, records, call, startStored } = stage
  // The gaps must stay until a test has seen them. healing.test.ts has the default.
  const start = (settings = {}) => stage.start({ 'recopy.mode': 'manual', ...settings })

  for (const [trace, setup] of Object.entries({
    "doesn't send the column low of public.t":
      'CREATE TABLE t (a int, b text, low text GENERATED ALWAYS AS (lower(b)) STORED, PRIMARY KEY (a, low))',
    'public.t is deferrable': 'CREATE TABLE t (id int PRIMARY KEY DEFERRABLE); ALTER TABLE t REPLICA IDENTITY FULL',
    'only the partitions of public.t have keys':
      'CREATE TABLE t (id int) PARTITION BY RANGE (id); CREATE TABLE t0 PARTITION OF t (PRIMARY KEY (id)) DEFAULT',
    'public.t1 has no replica identity': 'CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE t1 () INHERITS (t)',
    'ALTER TABLE public.t0 REPLICA IDENTITY FULL; ALTER TABLE public.t1 REPLICA': `${parted}
      CREATE TABLE t1 PARTITION OF t DEFAULT; ALTER TABLE t REPLICA IDENTITY FULL`,
    'public.t is unlogged': 'CREATE UNLOGGED TABLE t (id int PRIMARY KEY)',
  })) {
    it(`refuses with "${trace}" before it publishes anything`, async () => {
      await sql(setup)
      start({ tables: 'items, t', ...(trace.startsWith('ALTER') && { 'replica.identity': 'keep' }) })
      expect(await reaches('FAILED')).to.contain(trace)
      const slots = 'SELECT slot_name FROM pg_replication_slots WHERE database = current_database()'
      expect(await sql(`SELECT pubname FROM pg_publication UNION ALL ${slots}`)).to.deep.equal([])
    })
  }

  it('refuses a partition beside its table, and runs without it', async () => {
    await sql(parted)
    start({ tables: 't, t0' })
    expect(await reaches('FAILED')).to.contain('Name only its partitioned table')
    await call('PATCH', '/config', { tables: 't' })
    await reaches('RUNNING')
    expect((await stage.cli('recopy', stage.name, 'public.t0')).stderr).to.contain('Did you mean public.t?')
  })

  it('refuses a publication without updates, and runs after the printed statement', async () => {
    await sql("CREATE PUBLICATION own FOR TABLE items WITH (publish = 'insert')")
    start({ 'publication.name': 'own' })
    await sql(/Run (ALTER .*\))\./.exec(await reaches('FAILED'))[1])
    await call('POST', '/restart')
    await reaches('RUNNING')
  })

  it("follows children into their parent's topic, with keys that keep them apart", async () => {
    const child = (name: string) =>
      `CREATE TABLE ${name} (PRIMARY KEY (id)) INHERITS (items); INSERT INTO ${name} VALUES (1, '${name}')`
    await sql(child('may'))
    await start().logs('following')
    await sql(`${child('june')}`)
    await records('items', 3)
    await sql('DELETE FROM june')
    expect(await records('items', 4)).to.deep.equal([
      'r id:1 - 1,a',
      'r id:1,__dbz__physicalTableIdentifier:public.may - 1,may',
      'r id:1,__dbz__physicalTableIdentifier:public.june - 1,june',
      'd id:1,__dbz__physicalTableIdentifier:public.june 1,june -',
    ])
    await reaches('RUNNING')
  })

  it('refuses more than 2,000 children', async () => {
    await sql(`CREATE TABLE t (id int); ALTER TABLE t REPLICA IDENTITY FULL; DO $$ BEGIN FOR n IN 1..2001 LOOP
      EXECUTE format('CREATE TABLE t%1$s () INHERITS (t); ALTER TABLE t%1$s REPLICA IDENTITY FULL', n); END
        LOOP; END $$`)
    start({ tables: 't' })
    expect(await reaches('FAILED')).to.contain('exceed the 2000')
  })

  it('remembers hundreds of partitions across a restart', async () => {
    await sql(`${parted} DO $$ BEGIN FOR n IN 10..300 LOOP
      EXECUTE format('CREATE TABLE t%1$s PARTITION OF t FOR VALUES FROM (%1$s) TO (%1$s + 1)', n); END LOOP; END $$`)
    await start({ tables: 't' }).logs('following')
    await stop()
    await sql('DROP TABLE t200')
    await resume()
    expect(await reaches('GAP')).to.match(/^the partition public.t200 was/)
  })

  it('sends the rows of an attached partition once, and old rows if every partition has them', async () => {
    await sql(`${parted} ALTER TABLE t0 REPLICA IDENTITY FULL`)
    await start({ tables: 't' }).logs('following')
    await sql(`CREATE TABLE t1 (LIKE t INCLUDING ALL); ALTER TABLE t1 REPLICA IDENTITY FULL;
      INSERT INTO t1 VALUES (11, 1);
      ALTER TABLE t ATTACH PARTITION t1 FOR VALUES FROM (10) TO (20); INSERT INTO t VALUES (12, 1)`)
    await stage.worker.logs('done, 1 of 2 rows differed')
    await stage.worker.logs('changed between its ATTACH and its copy')
    await sql('UPDATE t SET n = 2 WHERE id = 11')
    expect(await records('t', 4)).to.deep.equal([
      'r id:1 - 1,1',
      'c id:12 - 12,1',
      'r id:11 - 11,1',
      'u id:11 11,1 11,2',
    ])
  })

  it('reports a change of unit as a gap, in its status and its metrics, and heals it while others stream', async () => {
    await sql('CREATE TABLE prices (id int PRIMARY KEY, price numeric(10, 2)); INSERT INTO prices VALUES (1, 12.50)')
    await start({ tables: 'items, prices', 'decimal.handling.mode': 'precise' }).logs('following')
    await sql('ALTER TABLE prices ALTER price TYPE numeric(12, 4)')
    const trace = await reaches('GAP')
    expect(trace).to.contain(
      'price of public.prices has changed: older records have units of 1e-2, newer ones units of 1e-4',
    )
    const { tasks, gaps } = (await call('GET', '/status')).body
    expect([tasks[0].state, gaps]).to.deep.equal(['RUNNING', [{ table: 'public.prices', trace }]])
    expect(await (await fetch(`${await stage.worker.url()}/metrics`)).text())
      .to.contain(`streambus_connector_gaps{connector="${stage.name}"} 1\n`)
      .and.contain(`streambus_connector_state{connector="${stage.name}",state="GAP"} 1\n`)
    // The copy's snapshot waits for this transaction, and so for the other table's change.
    const open = sql(
      `BEGIN; SELECT txid_current(); DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM items WHERE id = 3) LOOP
        PERFORM pg_sleep(0.05); END LOOP; END $$; COMMIT`,
    )
    const healed = heal(trace)
    await stage.worker.logs('comparing with')
    await sql("INSERT INTO prices VALUES (2, 0); INSERT INTO items VALUES (2, 'b')")
    expect([await records('items', 2), await records('prices')].map(({ length }) => length)).to.deep.equal([2, 1])
    await sql("INSERT INTO items VALUES (3, 'c')")
    await Promise.all([open, healed])
    expect(await records('prices')).to.deep.equal(['r id:1 - 1,BOI=', 'c id:2 - 2,AA==', 'u id:1 1,BOI= 1,AehI'])
  })

  for (const [trace, damage] of Object.entries({
    'and come back':
      'ALTER PUBLICATION OWN DROP TABLE t; COMMIT; INSERT INTO t VALUES (2); COMMIT; ALTER PUBLICATION OWN ADD TABLE t',
    'has left the publication': 'ALTER PUBLICATION OWN DROP TABLE t; COMMIT; INSERT INTO t VALUES (2)',
    'public.t0 was truncated': 'TRUNCATE t0',
    'public.t1 was truncated': 'CREATE TABLE t1 PARTITION OF t DEFAULT; INSERT INTO t VALUES (11); COMMIT; TRUNCATE t1',
    'public.t3 was truncated': `${newborn('t3')} TRUNCATE t3; INSERT INTO t VALUES (13)`,
    'public.t4 was truncated': `${newborn('t4')} TRUNCATE t4; INSERT INTO t VALUES (11)`,
    'public.t5 was truncated': `${newborn('t5')} TRUNCATE t5; COMMIT; INSERT INTO t VALUES (11)`,
    'public.t6 was truncated': `BEGIN; SAVEPOINT inside; ${newborn('t6')} TRUNCATE t6; COMMIT`,
    'public.t0 was detached': 'ALTER TABLE t DETACH PARTITION t0',
    'public.t1 was detached': 'CREATE TABLE t1 PARTITION OF t DEFAULT; INSERT INTO t VALUES (11); DROP TABLE t1',
    'public.t2 was detached': `CREATE TABLE t2 PARTITION OF t DEFAULT; INSERT INTO t VALUES (11), (12); COMMIT;
      ALTER TABLE t DETACH PARTITION t2; DELETE FROM t2 WHERE id = 11; ALTER TABLE t ATTACH PARTITION t2 DEFAULT`,
    'may have changed its values': 'ALTER TABLE t ALTER n TYPE int USING n * 100',
    'older ones lack its values': 'ALTER TABLE t ADD m int DEFAULT 5',
    'older records have other keys': 'ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, n)',
  })) {
    it(`reports "${trace}" after it was stopped, and verify agrees until the remedy is followed`, async () => {
      await sql(parted)
      await start({ tables: 't' }).logs('following')
      await stop()
      await sql(damage.replaceAll('OWN', stage.name))
      await resume()
      expect(await reaches('GAP')).to.contain(trace)
      const { code, stdout } = await stage.verify()
      expect(code, stdout).to.equal(1)
      if (/^public.t\d was/.test(trace)) expect((await call('GET', '/status')).body.gaps).to.have.length(1)
      await heal(stdout)
    })
  }

  for (const [kind, setup] of Object.entries({
    'with a key': parted,
    'without a key': `${parted.replace('PRIMARY KEY', '')}
      ALTER TABLE t REPLICA IDENTITY FULL; ALTER TABLE t0 REPLICA IDENTITY FULL`,
  })) {
    it(`has a gap for a partition ${kind} that was filled at its creation, only if it was truncated`, async () => {
      await sql(`${setup}; CREATE PUBLICATION own FOR TABLE t WITH (publish_via_partition_root)`)
      await start({ tables: 't', 'publication.name': 'own' }).logs('following')
      const fill = (name: string, from: number) => `CREATE TABLE ${name} PARTITION OF t
        FOR VALUES FROM (${from}) TO (${from + 10}); ALTER TABLE ${name} REPLICA IDENTITY FULL;
        INSERT INTO t VALUES (${from}), (${from + 1}), (${from / 10 + 1}); UPDATE t SET n = 2 WHERE id = ${from + 1};`
      await stop()
      await sql(`${fill('t1', 10)} ${fill('t2', 20)} ${fill('t3', 30)}`)
      await sql('DELETE FROM t WHERE id IN (20, 30); INSERT INTO t VALUES (30)')
      await sql(`${fill('t4', 40)} TRUNCATE t4`)
      await resume()
      const trace = await reaches('GAP')
      expect(trace).to.contain('public.t4 was truncated')
      expect(stage.worker.stderr).not.to.match(/public.t[123] was/)
      await heal(trace)
    })
  }

  it('has no gap after VACUUM FULL, or for removed rows that it may keep', async () => {
    await sql(parted)
    await start({ tables: 'items, t', 'removed.rows': 'keep' }).logs('following')
    await sql("ALTER TABLE items ALTER note SET DEFAULT 'b'")
    await sql('VACUUM FULL')
    await sql('TRUNCATE items')
    await stage.worker.logs('items was truncated')
    await call('POST', '/restart')
    await stage.worker.logs('following', 2)
    expect(stage.worker.stderr).not.to.match(/gap|rewritten/)
  })

  it('takes a table out of its publication rather than break updates, also while paused', async () => {
    await start({ 'replica.identity': 'keep' }).logs('following')
    await call('PUT', '/pause').then(() => reaches('PAUSED'))
    await sql('ALTER TABLE items DROP CONSTRAINT items_pkey')
    await stage.worker.logs('no longer published')
    await sql("UPDATE items SET note = 'b'")
    await resume()
    const trace = await reaches('GAP')
    await sql('ALTER TABLE items ADD PRIMARY KEY (id)')
    await heal(trace)
  })

  it('asks for a new key, not for an identity without one, if a table has lost its key', async () => {
    await sql(`CREATE TABLE t (id int NOT NULL UNIQUE); ALTER TABLE t REPLICA IDENTITY USING INDEX t_id_key;
      INSERT INTO t VALUES (1)`)
    await start({ tables: 't', 'replica.identity': 'keep' }).logs('following')
    await sql('ALTER TABLE t REPLICA IDENTITY NOTHING')
    const trace = await reaches('GAP')
    expect(trace).to.contain('Add a primary key to public.t.').and.not.contain('FULL')
    await sql('ALTER TABLE t ADD PRIMARY KEY (id), REPLICA IDENTITY DEFAULT')
    await heal(trace)
  })

  it("warns while paused if it can't check its tables", async () => {
    await start().logs('following')
    await call('PUT', '/pause').then(() => reaches('PAUSED'))
    await stage.broker.client.topic(`_connector_state-${stage.name}`).put(`position/${stage.name}`, { version: 99 })
    await stage.worker.logs("can't check its tables")
    expect(stage.worker.stderr).to.match(/can't check its tables: .*not in format 1 or 2/)
  })

  it('says what to do in the database, also if the table has 5 other gaps', async () => {
    await start().logs('following')
    await sql(`ALTER TABLE items ${'abcdefgh'.split('').map((name) => `ADD ${name} int DEFAULT 1`)}`)
    await stage.worker.logs('has further gaps')
    await sql(`ALTER PUBLICATION ${stage.name} SET (publish = 'insert')`)
    const statusText = async () => JSON.stringify((await call('GET', '/status')).body.gaps)
    const fix = `Run ALTER PUBLICATION ${stage.name} SET (publish`
    await until('the fix is shown', async () => (await statusText()).includes(fix))
    await sql(`ALTER PUBLICATION ${stage.name} SET (publish = 'insert, update, delete, truncate')`)
    await until('the fix is gone', async () => !(await statusText()).includes(fix))
    await heal(await reaches('GAP'))
  })

  it('follows a renamed table, and lists at most 5 gaps of a table until they are accepted', async () => {
    await start().logs('following')
    await sql("ALTER TABLE items RENAME TO things; INSERT INTO things VALUES (2, 'b')")
    expect(await reaches('GAP')).to.contain('it is called public.things now')
    await records('items', 2)
    await sql('ALTER TABLE things RENAME TO items')
    await reaches('RUNNING')
    await sql(`ALTER TABLE items ${'abcdefgh'.split('').map((name) => `ADD ${name} int DEFAULT 1`)}`)
    await reaches('GAP')
    const { gaps } = (await call('GET', '/status')).body
    expect(gaps.map(({ trace }) => trace.includes('further gaps'))).to.deep.equal([
      false,
      false,
      false,
      false,
      false,
      true,
    ])
    expect((await stage.cli('accept', stage.name, 'itms')).stderr).to.contain('Did you mean public.items?')
    expect((await stage.cli('accept', stage.name, 'items')).code).to.equal(0)
    await reaches('RUNNING')
    expect(await records()).to.have.length(2)
  })

  it('skips a row that no broker setting allows at once, and any large row with errors.tolerance', async () => {
    await start({ 'replica.identity': 'keep' }).logs('following')
    await stage.broker.client.admin().alterTopicConfig(`${stage.name}.public.items`, { 'max.message.bytes': 1e6 })
    await call('POST', '/restart').then(() => stage.worker.logs('following', 2))
    await sql("INSERT INTO items VALUES (2, repeat('x', 5000000)), (3, repeat('x', 90000000)), (4, 'd')")
    expect(await reaches('GAP')).to.contain('with the key {"id":2} has 5000')
    await sql("DELETE FROM items WHERE id IN (2, 3); INSERT INTO items VALUES (5, repeat('x', 2000000)), (6, 'f')")
    expect(await reaches('FAILED')).to.contain('errors.tolerance: all')
    await call('PATCH', '/config', { 'errors.tolerance': 'all' })
    expect((await records('items', 5)).at(-1)).to.equal('c id:6 - 6,f')
    await stage.broker.client.admin().alterTopicConfig(`${stage.name}.public.items`, { 'max.message.bytes': 3e6 })
    await heal(await reaches('GAP'))
  })

  it("names the row whose bytes aren't UTF-8 in an SQL_ASCII database, and goes on", async () => {
    await stage.postgres.query(`CREATE DATABASE ${(stage.name += 'a')} ENCODING SQL_ASCII TEMPLATE template0`)
    await sql('CREATE TABLE items (id int PRIMARY KEY, note text)')
    await start().logs('following')
    await sql("INSERT INTO items VALUES (1, E'caf\\xe9'), (2, 'café')")
    expect(await reaches('GAP')).to.contain(`{"id":1} had bytes that aren't UTF-8`)
    expect(await records('items', 2)).to.deep.equal(['c id:1 - 1,caf\uFFFD', 'c id:2 - 2,café'])
  })

  it('keeps the form of a domain that was dropped before its change was read', async () => {
    await sql('CREATE DOMAIN big AS bigint; ALTER TABLE items ADD n big')
    await start({ 'snapshot.mode': 'no_data' }).logs('following')
    await stop()
    await sql("INSERT INTO items VALUES (2, 'b', 7); DROP DOMAIN big CASCADE")
    await resume()
    const items = await followNew(stage.broker.client, `${stage.name}.public.items`)
    await untilCount(stage.worker, items, 1)
    expect(items[0].json().after.n).to.equal(7)
  })

  it('sends events whose types differ only in "." and "_" to one topic', async () => {
    const events = await followNew(stage.broker.client, `${stage.name}.order.line`)
    await start({ 'outbox.messages': 'out', 'outbox.topic.prefix': stage.name }).logs('following')
    await sql(
      `SELECT pg_logical_emit_message(true, 'out:' || type, type)
        FROM unnest('{order.line,order_line,order line}'::text[]) type`,
    )
    await untilCount(stage.worker, events, 3)
    expect(events.map((event) => event.text())).to.deep.equal(['order.line', 'order_line', 'order line'])
    await stage.worker.logs('count as the same character')
  })

  it('keeps running from a position of 0.18 whose table it would now refuse, and says so', async () => {
    await sql("CREATE PUBLICATION stored FOR TABLE items WITH (publish = 'insert')")
    await startStored(1, {})
    expect(await reaches('GAP')).to.contain('the publication stored sends no update or delete')
    await sql("INSERT INTO items VALUES (2, 'b')")
    expect(await records('items', 1)).to.deep.equal(['c id:2 - 2,b'])
    await call('DELETE', '')
  })

  it('continues a snapshot from records in format 2', async () => {
    await sql("CREATE PUBLICATION stored FOR TABLE items; INSERT INTO items VALUES (2, 'b')")
    const [stamps] = await sql(`SELECT p.oid || '/' || p.xmin AS publication, r.oid AS listing, relfilenode AS file
      FROM pg_publication p, pg_publication_rel r JOIN pg_class c ON c.oid = prrelid`)
    await startStored(2, stamps)
    expect(await records('items', 1)).to.deep.equal(['r id:2 - 2,b'])
    await reaches('RUNNING')
  })
})

describe('streambus connect verify', () => {
  const stage = new Stage()
  const { sql, start, verify } = stage

  it('names the keys and columns that differ, and what it left out', async () => {
    await sql("INSERT INTO items SELECT n, 'b' FROM generate_series(2, 30000) n")
    await start().logs('following')
    expect((await verify()).stdout).to.equal('public.items: 30,000 rows, equal\nno difference in 1 table\n')
    const topic = `${stage.name}.public.items`
    const row = (id: number) => JSON.stringify({ after: { id, note: 'x' }, source: { txId: 1 }, op: 'c' })
    const forged = { 1: null, 2: row(2), 0: row(0), 3: 'not ours' }
    for (const [id, value] of Object.entries(forged))
      await stage.broker.client.producer().send({ topic, key: `{"id":${id}}`, value })
    const { code, stdout } = await verify('items', '--json')
    const [{ keys, ...counts }] = JSON.parse(stdout).tables
    expect(code).to.equal(1)
    expect(counts).to.include({ rows: 30_000, missing: 1, extra: 1, changed: 1, foreign: 1 })
    expect(keys).to.have.deep.members([
      { kind: 'missing', key: '{"id":1}', columns: [] },
      { kind: 'changed', key: '{"id":2}', columns: ['note'] },
      { kind: 'extra', key: '{"id":0}', columns: [] },
    ])
    expect((await verify('--show', '1')).stdout).to.contain('and 2 more')
  })

  it("refuses a connector that doesn't run, and a host that it wasn't allowed", async () => {
    await start().logs('following')
    expect((await stage.cli('verify', stage.name)).stderr).to.contain('--allow-host 127.0.0.1')
    await stage.stop()
    expect((await verify()).stderr).to.contain('is stopped')
    await stage.postgres.query(`ALTER DATABASE ${stage.name} ALLOW_CONNECTIONS false`)
    expect((await verify()).stderr)
      .to.contain("can't read the database")
      .and.not.contain('bug')
  })
})
