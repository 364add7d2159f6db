/**
 * `consume --by-time`, and the copy of a table that needs it.
 * Runs on: the test process, with a broker in it. Touches: child processes.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { runCli } from '../../support/run-cli.js'
import { until } from '../../support/until.js'

describe('consume, in order of time', () => {
  let broker: Broker
  let client: Client
  const run = (line: string, stdin?: string) => runCli([...line.split(' '), '--server', broker.url], { stdin })
  const linesOf = (text: string) => text.split('\n').filter(Boolean)
  const firstMs = Date.now() - 60_000
  /** Each key wanders through the partitions, in runs of several lengths. The last partition stays empty. */
  const records = Array.from({ length: 3000 }, (_, number) => ({
    topic: 'wandering',
    key: `key-${number % 47}`,
    value: number % 11 === 0 ? null : `${number}`.padEnd(500),
    timestampMs: firstMs + number,
    partition: Math.floor(number ** 2 / 5000) % 4,
  }))
  const times = records.map(({ timestampMs }) => `${timestampMs}`)

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 1, pinShards: false })
    client = await connect(broker.url)
    await client.admin().createTopic({ name: 'wandering', partitions: 5 })
    for (const [index, compression] of (['none', 'gzip', 'zstd'] as const).entries())
      await client.producer({ compression }).sendBatch(records.slice(1000 * index, 1000 * (index + 1)))
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('gives a copy in which every key has its latest value', async () => {
    const refused = await run('topic alter wandering --config key.index=latest')
    expect(refused.stderr.replace(/\s+/g, ' ')).to.contain('"Copy a table" in docs/using/keys.md')
    await run('topic create copy --partitions 6 --config key.index=latest')
    const { stdout } = await run('consume wandering --by-time --json')
    expect((await run('produce copy --format ndjson --ignore-partition', stdout)).exitCode).to.equal(0)
    for (const { key, value } of records.slice(-47))
      expect(await client.topic('copy').get(key), key).to.equal(value === null ? undefined : Number(value))
  })

  it('prints the command that continues after -n', async () => {
    const first = await run('consume wandering --by-time -f %T\\n -n 1234')
    const [, from] = /--from (\S+)/.exec(first.stderr)
    const rest = await run(`consume wandering --by-time -f %T\\n --from ${from}`)
    expect(linesOf(first.stdout + rest.stdout)).to.deep.equal(times)
  })

  it('reads the chosen partitions and keys', async () => {
    const { stdout } = await run('consume wandering --by-time -f %T\\n -p 1,3 --key key-5')
    const wanted = times.filter((_, at) => records[at].key === 'key-5' && records[at].partition % 2 === 1)
    expect(linesOf(stdout)).to.deep.equal(wanted).and.have.length.above(10)
  })

  it("keeps each partition's order where its times go backwards", async () => {
    await client.admin().createTopic({ name: 'backwards', partitions: 2 })
    const sent = [30, 10, 20, 40].map((ms, at) => ({ value: `${ms}`, timestampMs: firstMs + ms, partition: at >> 1 }))
    await client.producer().sendBatch(sent.map((record) => ({ topic: 'backwards', ...record })))
    expect(linesOf((await run('consume backwards --by-time')).stdout)).to.deep.equal(['20', '30', '10', '40'])
  })

  it('refuses several topics, a group, and a start at the last records', async () => {
    for (const [more, text] of [
      ['backwards', 'reads one topic, but 2 are named'],
      ['--group g', '--by-time'],
      ['--from -10', 'Start at a time instead'],
    ]) {
      const { exitCode, stderr } = await run(`consume wandering ${more} --by-time`)
      expect(exitCode, more).to.equal(2)
      expect(stderr).to.contain(text)
    }
  })

  it('finds the last records behind aborted ones, also with --from -2', async () => {
    await client.admin().createTopic({ name: 'undone' })
    const batchOf = (text: string) => text.split('').map((value) => ({ topic: 'undone', value }))
    await client.producer().sendBatch(batchOf('abc'))
    const aborted = client.producer({ transactionalId: 'undone' }).transaction(async (tx) => {
      await tx.sendBatch(batchOf('xyz'))
      throw new Error('no')
    })
    await aborted.catch(() => undefined)
    await until(async () => (await client.admin().describeTopic('undone')).partitions[0].highWatermark === 7)
    expect(linesOf((await run('consume undone --from -2 --until-end')).stdout)).to.deep.equal(['b', 'c'])
  })
})
