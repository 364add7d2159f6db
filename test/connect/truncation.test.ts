/**
 * The deletions that the PostgreSQL connector sends for a TRUNCATE.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import { untilCount } from '../engines/under-load.js'
import { skipWithoutPostgres, Stage } from './stage.js'
import { followNew } from './workers.js'

describe('the PostgreSQL connector at a TRUNCATE', () => {
  before(function () {
    skipWithoutPostgres(this)
  })
  const stage = new Stage()
  const { sql, start, records } = stage

  it('deletes the rows of the topic before it sends later changes', async () => {
    const all = await followNew(stage.broker.client, `${stage.name}.public.items`)
    await start().logs('following')
    await sql(`UPDATE items SET note = 'b'; TRUNCATE items; INSERT INTO items VALUES (1, 'c');
      TRUNCATE items; INSERT INTO items VALUES (1, 'd')`)
    expect(await records('items', 6)).to.deep.equal([
      'r id:1 - 1,a',
      'u id:1 1,a 1,b',
      'd id:1 1,b -',
      'c id:1 - 1,c',
      'd id:1 1,c -',
      'c id:1 - 1,d',
    ])
    await untilCount(stage.worker, all, 8)
    expect(all.map(({ value }) => (value ? 'x' : '-')).join('')).to.equal('xxx-xx-x')
    expect(stage.worker.stderr).not.to.match(/gap|comparing/)
  })

  it('empties partitioned and keyless tables in one statement', async () => {
    await sql(`CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE t0 PARTITION OF t DEFAULT;
      CREATE TABLE bag (n int); ALTER TABLE bag REPLICA IDENTITY FULL;
      INSERT INTO t VALUES (1); INSERT INTO bag VALUES (1), (1)`)
    await start({ tables: 't, bag' }).logs('following')
    await sql(`ALTER TABLE bag ADD m int; INSERT INTO bag VALUES (1, 2);
      TRUNCATE t, bag; INSERT INTO t VALUES (1); INSERT INTO bag VALUES (1, 3)`)
    expect(await records('t', 3)).to.deep.equal(['r id:1 - 1', 'd id:1 1 -', 'c id:1 - 1'])
    const bag = await records('bag', 7)
    expect(bag.slice(3, 6)).to.have.members(['d undefined 1 -', 'd undefined 1 -', 'd undefined 1,2 -'])
    expect(bag.slice(6)).to.deep.equal(['c undefined - 1,3'])
  })

  it('keeps the rows of a child that was not truncated', async () => {
    await sql("CREATE TABLE child (PRIMARY KEY (id)) INHERITS (items); INSERT INTO child VALUES (2, 'b')")
    await start().logs('following')
    await sql('TRUNCATE ONLY items')
    await stage.worker.logs('rows differed')
    expect((await records('items', 3)).slice(2)).to.deep.equal(['d id:1 1,a -'])
  })

  it('leaves a gap with recopy.mode: manual', async () => {
    await start({ 'recopy.mode': 'manual' }).logs('following')
    await sql("TRUNCATE items; INSERT INTO items VALUES (2, 'b')")
    expect(await stage.reaches('GAP')).to.contain('items was truncated')
    expect(await records('items', 2)).to.deep.equal(['r id:1 - 1,a', 'c id:2 - 2,b'])
  })

  it('keeps streaming, with a gap, if it has no room for the rows of the topic', async () => {
    await sql("UPDATE items SET note = repeat('x', 40000)")
    await start({}, { TMPDIR: '/dev/null' }).logs('following')
    await sql("TRUNCATE items; INSERT INTO items VALUES (2, 'b')")
    expect(await stage.reaches('GAP')).to.contain('items was truncated')
    expect((await records('items', 2))[1]).to.equal('c id:2 - 2,b')
    expect(stage.worker.stderr).to.contain("have failed: the comparison can't write to /dev/null")
  })

  it('counts no row twice if the worker is killed between two parts of the deletions', async () => {
    const rowCount = 40_000
    const load = `INSERT INTO items SELECT n, repeat('x', 300) FROM generate_series(1, ${rowCount}) n`
    await sql(`DELETE FROM items; ${load}`)
    const all = await followNew(stage.broker.client, `${stage.name}.public.items`, 3)
    await start().logs('following')
    await sql(`TRUNCATE items; ${load}`)
    await untilCount(stage.worker, all, rowCount + 1)
    await stage.worker.stop('SIGKILL')
    expect(all.length, 'the kill comes before the last deletion').to.be.below(3 * rowCount)
    await untilCount(start(), all, 4 * rowCount)
    const histories = Map.groupBy(all, (record) => record.keyText())
    const ops = Array.from(histories.values(), (some) => some.map((one) => (one.value ? one.json().op : '-')).join(''))
    expect([histories.size, ...new Set(ops)]).to.deep.equal([rowCount, 'rd-c'])
  })
})
