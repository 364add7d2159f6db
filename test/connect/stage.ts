/**
 * A broker, a PostgreSQL, and for each test a database with a connector of the same name.
 * Runs on: the test process with a broker, PostgreSQL, workers.
 */
import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import type { BrokerOptions } from '#src/index.js'
import { hasPostgres, Postgres, type PostgresOptions } from '../../bench/support/postgres.js'
import { type KafkaBrokers, oneBroker } from '../kafka/brokers.js'
import { killPrograms, Program } from '../kafka/program.js'
import { TestWorker } from './workers.js'

export function skipWithoutPostgres(test: Mocha.Context): void {
  if (hasPostgres()) return
  console.log('    left out: PostgreSQL is not installed; run tools/ci/install-postgres.sh')
  test.skip()
}

export class Stage {
  broker: KafkaBrokers
  postgres: Postgres
  worker: TestWorker
  name: string
  private count = 0

  /** Call this in a `describe`. */
  constructor(options: PostgresOptions = {}, brokerOptions: BrokerOptions = {}) {
    before(async () => {
      ;[this.postgres, this.broker] = await Promise.all([Postgres.create(options), oneBroker(brokerOptions)])
    })
    beforeEach(async () => {
      this.name = `db${this.count++}`
      await this.postgres.query(`CREATE DATABASE ${this.name}`)
      await this.sql("CREATE TABLE items (id int PRIMARY KEY, note text); INSERT INTO items VALUES (1, 'a')")
    })
    afterEach(killPrograms)
    after(() => Promise.all([this.broker?.close(), this.postgres?.close()]))
  }

  sql = (text: string) => this.postgres.query(text, this.name)
  call = (method: string, path: string, body?: object) =>
    this.worker.call(`${method} /connectors/${this.name}${path}`, body)
  reaches = (state: string) => this.worker.reaches(this.name, state)
  stop = () => this.call('PUT', '/stop').then(() => this.reaches('STOPPED'))
  resume = () => this.call('PUT', '/resume')

  start = (settings = {}, env = {}): TestWorker => {
    const config = {
      'connector.class': 'postgres',
      'database.url': this.postgres.url(this.name),
      tables: 'items',
      ...settings,
    }
    const args = ['--group', this.name, '--allow-host', '127.0.0.1']
    return (this.worker = new TestWorker(
      this.broker.server,
      { [this.name]: { 'slot.name': this.name, ...config } },
      args,
      env,
    ))
  }

  /** Starts a worker on the records of test/vectors/connect. */
  startStored = async (format: number, values: object): Promise<void> => {
    const [facts] = await this.sql(`SELECT lsn, 'items'::regclass::oid AS table, system_identifier AS system,
      (SELECT oid FROM pg_constraint WHERE conrelid = 'items'::regclass AND contype = 'p') AS key
      FROM pg_create_logical_replication_slot('stored', 'pgoutput'), pg_control_system()`)
    const all = { ...facts, ...values, name: this.name, url: this.postgres.url(this.name) }
    const text = readFileSync(`test/vectors/connect/format-${format}.txt`, 'utf8').replace(
      /<(\w+)>/g,
      (_, key) => all[key],
    )
    await (this.worker = new TestWorker(this.broker.server, {}, ['--allow-host', '127.0.0.1'])).logs('joining')
    for (const line of text.trim().split('\n')) {
      const [topic, key, ...value] = line.split(' ')
      await this.broker.client.producer().send({ topic, key, value: value.join(' ') })
    }
    await this.worker.logs('following')
  }

  /** Runs the arguments of `streambus connect`. */
  cli = async (...args: string[]) => {
    const own = ['--server', this.broker.server, ...(args.includes('--group') ? [] : ['--group', this.name])]
    const program = new Program([process.execPath, 'bin/streambus.js', 'connect', ...args, ...own])
    return { code: await program.ended, stdout: program.stdout, stderr: program.stderr }
  }

  verify = (...args: string[]) => this.cli('verify', this.name, ...args, '--allow-host', '127.0.0.1')

  /** Runs the command that a text names, as it is printed. */
  follow = async (text: string) => {
    const result = await this.cli(...(/run: streambus connect (.*)/.exec(text) ?? expect.fail(text))[1].split(' '))
    expect(result.code, result.stdout + result.stderr).to.equal(0)
    return result
  }

  /** Follows the remedy, after which the topics must equal the tables. */
  heal = async (text: string) => {
    await this.follow(text)
    await this.reaches('RUNNING')
    const { code, stdout, stderr } = await this.verify()
    expect(code, stdout + stderr).to.equal(0)
  }

  /** Each record as `op key before after`, without tombstones. */
  records = async (table = 'items', count = 0): Promise<string[]> => {
    let found: string[] = []
    await this.worker.until(`${table} has ${count} records`, async () => {
      found = []
      const consumer = this.broker.client.consumer({
        topic: `${this.name}.public.${table}`,
        from: 'earliest',
        untilEnd: true,
      })
      for await (const record of consumer.records()) {
        const { op, before, after } = record.value ? record.json() : {}
        const rows = [before, after].map((row) => (row ? Object.values(row).map(String).join() : '-'))
        if (op) found.push(`${op} ${record.keyText()?.replace(/[{"}]/g, '')} ${rows.join(' ')}`)
      }
      return found.length >= count
    })
    return found
  }
}
