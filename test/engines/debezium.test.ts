/**
 * Debezium for PostgreSQL as an exactly-once source of Kafka Connect, on three brokers.
 * Runs on: the test process, three broker processes, PostgreSQL, a JVM.
 */
import { expect } from 'chai'
import { Postgres } from '../../bench/support/postgres.js'
import { threeBrokers } from '../kafka/brokers.js'
import { skipWithout } from '../kafka/program.js'
import { startDebezium } from './debezium.js'
import { follow, killEachBroker, underLoad, untilCount } from './under-load.js'

describe('Debezium', () => {
  let brokers: Awaited<ReturnType<typeof threeBrokers>>
  let postgres: Postgres

  before(async function () {
    skipWithout(this, 'java', 'mvn')
    postgres = await Postgres.create()
    brokers = await threeBrokers()
  })
  after(() => Promise.all([brokers?.close(), postgres?.close()]))

  it('delivers each row once, while each broker is killed', async () => {
    const { client, cluster, bootstrap } = brokers
    let count = 0
    const write = () => postgres.query(`INSERT INTO orders SELECT generate_series(${count}, ${(count += 20) - 1})`)
    await postgres.query('CREATE TABLE orders (id int PRIMARY KEY)')
    await write()
    const worker = await startDebezium(bootstrap, postgres)
    await worker.until('it creates the topic', () =>
      client
        .admin()
        .describeTopic('shop.public.orders')
        .catch(() => false),
    )
    const rows = follow(client, 'shop.public.orders')
    await untilCount(worker, rows, count)
    await underLoad(write, () => killEachBroker(cluster, () => untilCount(worker, rows, count + 100)))
    await untilCount(worker, rows, count)
    const ids = rows.map((row) => row.json().after.id).sort((a, b) => a - b)
    expect(ids).to.deep.equal([...Array(count).keys()])
  })
})
