/**
 * A table in PostgreSQL that a connector follows. Its worker sometimes runs through a pause, and sometimes is away.
 * Runs on: the test process. Touches: PostgreSQL, a worker's process.
 */
import { expect } from 'chai'
import type { Client } from '#src/index.js'
import type { Postgres } from '../../../bench/support/postgres.js'
import type { Random } from '../../../bench/support/random.js'
import { TestWorker } from '../workers.js'
import type { AgingBroker } from './aging-broker.js'
import { applyTo, readAll, type Subject } from './subject.js'

const topic = 'db.public.articles'
const firstRowCount = 20
/** Too large and too random to be stored in the row. */
const largeText = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)"

export class Rows implements Subject {
  private readonly broker: AgingBroker
  private readonly postgres: Postgres
  private worker: TestWorker | undefined
  /** The table when the connector last caught up. */
  private delivered: object[]
  private lastId = firstRowCount

  constructor(broker: AgingBroker, postgres: Postgres) {
    this.broker = broker
    this.postgres = postgres
  }

  async create(client: Client) {
    await this.postgres.query(`CREATE TABLE articles (id int PRIMARY KEY, price numeric(10, 2), body text);
      INSERT INTO articles SELECT id, 12.50, ${largeText} FROM generate_series(1, ${firstRowCount}) id`)
    await this.catchUp(client)
  }

  async use(client: Client, random: Random) {
    if (random.chance(0.3)) {
      await this.worker?.stop(random.pick(['SIGTERM', 'SIGKILL']))
      this.worker = undefined
    }
    await this.postgres.query(`UPDATE articles SET price = price + 0.01 WHERE id = ${random.between(1, this.lastId)};
      DELETE FROM articles WHERE id = ${random.between(1, this.lastId)}`)
    if (this.worker !== undefined || random.chance(0.3)) await this.catchUp(client)
  }

  async check(client: Client) {
    const records = await readAll(client, topic)
    const rows = [...applyTo(new Map(), records).values()].map(({ after }) => after)
    expect(rows, "the connector's rows").to.have.deep.members(this.delivered)
    // A recopy would hide a loss. The snapshot may have the row that the first catchUp inserts.
    const later = records.filter(({ offset, value }) => offset > firstRowCount && value !== null)
    expect(
      later.map((record) => record.json().op),
      'no row is copied again',
    ).not.to.include('r')
  }

  async finish(client: Client) {
    await this.catchUp(client)
    await this.worker!.reaches('db', 'RUNNING')
  }

  /** Inserts a row, and waits until it arrives behind all earlier changes. */
  private async catchUp(client: Client) {
    const db = { 'connector.class': 'postgres', 'database.url': this.postgres.url(), tables: 'articles' }
    this.worker ??= new TestWorker(this.broker.server, { db }, [], this.broker.environment)
    await this.postgres.query(`INSERT INTO articles VALUES (${++this.lastId}, 1, ${largeText})`)
    this.delivered = await this.postgres.query('SELECT * FROM articles')
    await this.worker.until(`row ${this.lastId} arrives`, async () => {
      if (!(await client.admin().listTopics()).some(({ name }) => name === topic)) return false
      const keys = (await readAll(client, topic)).map((record) => record.keyText())
      return keys.includes(`{"id":${this.lastId}}`)
    })
    await this.check(client)
  }
}
