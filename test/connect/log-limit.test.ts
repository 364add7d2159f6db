/**
 * No new connector runs on a PostgreSQL whose disk it could fill, unless somebody has chosen that.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import { Stage } from './stage.js'

describe("the limit for a slot's log", () => {
  const stage = new Stage({ lacksLogLimit: true })
  const { sql, start, reaches, call } = stage
  const configure = (statement: string) => sql(statement).then(() => sql('SELECT pg_reload_conf()'))
  const isLimit = async (text: string) => (await sql('SHOW max_slot_wal_keep_size'))[0].max_slot_wal_keep_size === text

  async function end(): Promise<void> {
    await call('DELETE', '')
    await configure('ALTER SYSTEM RESET max_slot_wal_keep_size')
    await stage.worker.until('there is no limit', () => isLimit('-1'))
  }

  it('is set by a superuser, and a slot that exceeds it is replaced', async () => {
    await start().logs('following')
    await stage.worker.until('it is set', () => isLimit('10GB'))
    await stage.stop()
    await configure('ALTER SYSTEM SET max_slot_wal_keep_size = 0')
    await stage.worker.until('the slot is lost', async () => {
      await sql("UPDATE items SET note = 'b'; SELECT pg_switch_wal(); CHECKPOINT")
      return (await sql("SELECT FROM pg_replication_slots WHERE wal_status = 'lost'")).length > 0
    })
    await configure("ALTER SYSTEM SET max_slot_wal_keep_size = '1GB'")
    await stage.resume()
    expect(await stage.records('items', 2)).to.deep.equal(['r id:1 - 1,a', 'u id:1 1,a 1,b'])
    expect(await isLimit('1GB')).to.equal(true)
    await end()
  })

  it('is left to the user if it could cost events, and may be none', async () => {
    start({ 'outbox.messages': 'out' })
    const trace = await reaches('FAILED')
    expect(trace).to.contain("an outbox's events beyond it are lost")
    expect(await sql('SELECT 1 FROM pg_replication_slots UNION SELECT 1 FROM pg_publication')).to.deep.equal([])
    await configure(/Run (ALTER SYSTEM .* =)/.exec(trace)[1] + ' -1')
    await call('POST', '/restart')
    await stage.worker.logs('following')
    await end()
  })

  it("is left to the user if it could cost another program's slot, or the user can't set it", async () => {
    await sql("SELECT pg_create_physical_replication_slot('standby')")
    await sql('CREATE USER reader REPLICATION')
    start()
    expect(await reaches('FAILED')).to.contain('the slot standby could be lost')
    await sql("SELECT pg_drop_replication_slot('standby')")
    await call('PATCH', '/config', { 'database.url': stage.postgres.url(stage.name).replace('postgres@', 'reader@') })
    await stage.worker.logs('only a superuser can set it')
    expect(await isLimit('-1')).to.equal(true)
  })
})
