/**
 * The PostgreSQL connector across failovers and pg_upgrade, and what it must do differently on version 18.
 * Runs on: the test process with a broker, PostgreSQL 14, 17 and 18, workers.
 */
import { expect } from 'chai'
import { readdirSync, rmSync } from 'node:fs'
import { freePort } from '#src/tools/bench/free-port.js'
import { pinToOneServer, withDatabase } from '#src/tools/connect/postgres/database.js'
import type { Postgres } from '../../bench/support/postgres.js'
import { Stage } from './stage.js'

async function promote(stage: Stage, standby: Postgres): Promise<void> {
  await stage.postgres.close()
  standby.port = stage.postgres.port
  stage.postgres = standby
  await standby.start()
  expect(await stage.reaches('RESTARTING')).to.be.a('string')
  await stage.worker.logs('is in recovery')
  await stage.sql('SELECT pg_promote()')
}

describe('the connector on PostgreSQL 14', () => {
  const stage = new Stage({ major: 14 })
  const { sql, start, records, reaches, heal } = stage

  async function laggingStandby(): Promise<Postgres> {
    await start().logs('following')
    await stage.postgres.stop()
    const standby = await stage.postgres.copyAsStandby(stage.postgres.port)
    await stage.postgres.start()
    return standby
  }

  it('goes back to the fork, where a standby that lagged only in other tables has new changes', async () => {
    const standby = await laggingStandby()
    await sql('CREATE TABLE other AS SELECT generate_series(1, 20000)')
    const [{ lsn }] = await sql('SELECT pg_current_wal_lsn() AS lsn')
    const passed = `SELECT FROM pg_replication_slots WHERE confirmed_flush_lsn >= '${lsn}'`
    await stage.worker.until('the position follows', async () => (await sql(passed)).length > 0)
    await promote(stage, standby)
    await sql("INSERT INTO items VALUES (2, 'b')")
    expect(await records('items', 2)).to.deep.equal(['r id:1 - 1,a', 'c id:2 - 2,b'])
    await reaches('RUNNING')
  })

  it('reports the changes that it has sent and the standby lacks, and takes them back', async () => {
    const standby = await laggingStandby()
    await sql("INSERT INTO items VALUES (2, 'lost')")
    await records('items', 2)
    await promote(stage, standby)
    await stage.worker.logs('the promoted standby lacks commits')
    expect((await records('items', 3)).slice(2)).to.deep.equal(['d id:2 2,lost -'])
  })

  it('uses no connection that has reached another run of the server than the first', async () => {
    const settings = { 'database.url': stage.postgres.url(stage.name) }
    const task = { name: 'a', settings, store: { client: {}, idOf: String }, signal: new AbortController().signal }
    const connect = () => withDatabase(task, async () => 'connected').catch((error: Error) => error.message)
    pinToOneServer(task)
    expect([await connect(), await connect()]).to.deep.equal(['connected', 'connected'])
    await stage.postgres.stop().then(() => stage.postgres.start())
    expect(await connect()).to.contain('another server has its address')
  })

  it('gets the later changes of a partition that was filled before it was attached', async () => {
    await sql('CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id)')
    await start({ tables: 't' }).logs('following')
    await sql('CREATE TABLE t1 (LIKE t INCLUDING ALL); INSERT INTO t1 VALUES (1); DELETE FROM t1')
    await sql('ALTER TABLE t ATTACH PARTITION t1 DEFAULT')
    await stage.worker.logs('rows differed')
    await sql('INSERT INTO t VALUES (2)')
    expect(await records('t', 1)).to.deep.equal(['c id:2 - 2'])
  })

  it('fails after pg_upgrade has dropped its slot, and the remedy sends only what differs', async () => {
    await start().logs('following')
    await stage.stop()
    await sql("INSERT INTO items VALUES (2, 'b')")
    await upgrade(stage)
    await stage.resume()
    await heal(await reaches('FAILED'))
    expect(await records()).to.deep.equal(['r id:1 - 1,a', 'r id:2 - 2,b'])
  })
})

async function upgrade(stage: Stage): Promise<void> {
  const older = stage.postgres
  await older.stop()
  stage.postgres = await older.upgradeTo(18)
  await Promise.all([older.close(), stage.postgres.start()])
}

describe('the connector on PostgreSQL 17', () => {
  const stage = new Stage({ major: 17 })

  it('continues after pg_upgrade, and publishes the generated columns that version 18 demands', async () => {
    await stage.sql(
      'CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED); INSERT INTO t VALUES (1)',
    )
    await stage.sql('ALTER TABLE t REPLICA IDENTITY FULL')
    await stage.start({ tables: 'items, t' }).logs('following')
    await upgrade(stage)
    await stage.sql("INSERT INTO items VALUES (2, 'b')")
    expect(await stage.records('items', 2)).to.deep.equal(['r id:1 - 1,a', 'c id:2 - 2,b'])
    await stage.sql('UPDATE t SET id = 1')
    await stage.worker.logs('gap: the column twice of public.t is new')
    await stage.worker.logs('rows differed')
    await stage.reaches('RUNNING')
    expect((await stage.verify()).code).to.equal(0)
  })
})

describe('the connector on PostgreSQL 18', () => {
  const stage = new Stage({ major: 18 })
  const { sql, start, records, reaches } = stage

  it('follows stored generated columns, also in a key, and leaves updates working', async () => {
    await sql(`CREATE TABLE t (a int, b text, low text GENERATED ALWAYS AS (lower(b)) STORED, PRIMARY KEY (a, low));
      ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 'X')`)
    await start({ tables: 't' }).logs('following')
    await sql("UPDATE t SET b = 'x'")
    expect(await records('t', 2)).to.deep.equal(['r a:1,low:x - 1,X,x', 'u a:1,low:x 1,X,x 1,x,x'])
    await stage.call('DELETE', '')
  })

  it('refuses a virtual column in a full identity, whose updates keep working', async () => {
    await sql('ALTER TABLE items ADD twice int GENERATED ALWAYS AS (2 * id) VIRTUAL, REPLICA IDENTITY FULL')
    start()
    expect(await reaches('FAILED')).to.contain('public.items has the unpublished generated column twice')
    await sql("UPDATE items SET note = 'b'")
  })

  it('leaves the identity of a table with a virtual column, and reads its large values on request', async () => {
    await sql(`ALTER TABLE items ADD twice int GENERATED ALWAYS AS (2 * id) VIRTUAL;
      UPDATE items SET note = (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)`)
    start()
    expect(await reaches('FAILED')).to.contain('FULL rules out the virtual generated column twice')
    await stage.call('PATCH', '/config', { 'replica.identity': 'keep' })
    await stage.worker.logs('following')
    await sql('UPDATE items SET id = 1')
    expect((await records('items', 2))[1]).to.match(/^u id:1 - 1,\w{6400}$/)
    await stage.call('DELETE', '')
  })

  it("leaves the identity of a table whose generated column another program's publication lacks", async () => {
    await sql(
      'ALTER TABLE items ADD twice int GENERATED ALWAYS AS (2 * id) STORED; CREATE PUBLICATION theirs FOR ALL TABLES',
    )
    start()
    const trace = await reaches('FAILED')
    await sql("UPDATE items SET note = 'b'")
    await sql(/Run (ALTER PUBLICATION theirs .*\))\./.exec(trace)[1])
    await stage.call('POST', '/restart')
    await stage.worker.logs('following')
    await stage.call('DELETE', '')
  })

  it("is not ended by the database's timeouts", async () => {
    await sql("INSERT INTO items SELECT n, 'b' FROM generate_series(2, 100000) n")
    await sql(
      `ALTER DATABASE ${stage.name} SET transaction_timeout = 300;
        ALTER DATABASE ${stage.name} SET idle_session_timeout = 300`,
    )
    await start().logs('following')
    await stage.postgres.query('SELECT pg_sleep(1.5)')
    expect(stage.worker.stderr).not.to.contain('restarting')
    await stage.call('DELETE', '')
  })

  it('says so while PostgreSQL holds its changes back for an absent standby', async () => {
    const configure = (change: string) => sql(`ALTER SYSTEM ${change}`).then(() => sql('SELECT pg_reload_conf()'))
    await start().logs('following')
    await sql("SELECT pg_create_physical_replication_slot('away')")
    await configure("SET synchronized_standby_slots = 'away'")
    await sql("INSERT INTO items VALUES (2, 'b')")
    await stage.worker.logs('running: PostgreSQL holds changes back until a standby uses the slot away')
    expect((await stage.verify()).stderr).to.contain('synchronized_standby_slots')
    await configure('RESET synchronized_standby_slots')
    await records('items', 2)
    await stage.call('DELETE', '')
  })

  it('continues on a standby that has synchronised its slot, also one from 0.18 without that flag', async () => {
    await sql(`CREATE PUBLICATION ${stage.name} FOR TABLE items`)
    await sql(
      `SELECT pg_create_logical_replication_slot('${stage.name}', 'pgoutput'),
        pg_create_physical_replication_slot('standby', true)`,
    )
    await start().logs('following')
    const primary = stage.postgres
    await primary.stop()
    const link = `--primary_conninfo=host=127.0.0.1 port=${primary.port} user=postgres dbname=postgres`
    const standby = await primary.copyAsStandby(await freePort(), [
      link,
      '--primary_slot_name=standby',
      '--hot_standby_feedback=on',
      '--sync_replication_slots=on',
    ])
    for (const slot of readdirSync(`${standby.folder}/pg_replslot`))
      rmSync(`${standby.folder}/pg_replslot/${slot}`, { recursive: true })
    await primary.start()
    await standby.start()
    await sql("INSERT INTO items VALUES (2, 'b')")
    await records('items', 2)
    await stage.worker.until('the standby has the slot', async () => {
      await sql('SELECT pg_log_standby_snapshot(), txid_current()')
      const slots = await standby.query('SELECT FROM pg_replication_slots WHERE synced AND NOT temporary')
      return slots.length > 0 && (await standby.query('SELECT FROM items', stage.name)).length === 2
    })
    await standby.stop()
    await promote(stage, standby)
    await sql("INSERT INTO items VALUES (3, 'c')")
    expect(await records('items', 3)).to.deep.equal(['r id:1 - 1,a', 'c id:2 - 2,b', 'c id:3 - 3,c'])
    await reaches('RUNNING')
  })
})
