/**
 * Without a terminal, a command that would destroy something says how much, and needs --yes.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage, tiered } from '../support/archive-fixture.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

const dayMs = 86_400_000

describe('a destructive command without a terminal', () => {
  const stage = new ArchiveStage()
  let one: ArchivedBroker
  before(async () => (one = await stage.start('one')))
  after(() => stage.close())

  const run = (line: string) => runCli([...line.split(' '), '--server', one.broker.url])
  async function refused(line: string): Promise<string> {
    const { exitCode, stderr } = await run(line)
    expect(stderr, line).to.contain('nothing was done').and.contain('add --yes')
    expect(exitCode).to.equal(2)
    return stderr
  }
  async function done(line: string): Promise<void> {
    const { exitCode, stderr } = await run(line)
    expect(exitCode, `${line}: ${stderr}`).to.equal(0)
  }
  /** Thirty records with three keys. The first ten are ten days old, and the next ten two days. */
  async function fill(name: string, configs = {}): Promise<void> {
    await one.admin.createTopic({ name, configs })
    const ageOf = (number: number) => [10, 2, 0][Math.floor(number / 10)] * dayMs
    await one.write(name, 0, 30, 100, (number) => ({ key: `${number % 3}`, timestampMs: Date.now() - ageOf(number) }))
  }

  const forever = { 'retention.ms': '-1' }
  const losses = [
    [forever, '--config retention.ms=30', 'up to 30 records', 'retention.ms=30ms'],
    [forever, '--config retention.ms=1d', 'up to 20 records', 'retention.ms=1d'],
    [forever, '--unset retention.ms', 'up to 10 records', 'retention.ms=7d'],
    [forever, '--config retention.bytes=1KiB', 'up to 30 records', 'retention.bytes=1KiB'],
    [forever, '--config cleanup.policy=compact', 'up to 30 records', 'cleanup.policy=compact'],
    [{ 'cleanup.policy': 'compact' }, '--config cleanup.policy=delete', 'up to 10 records', 'retention.ms=7d'],
    [{ 'cleanup.policy': 'compact' }, '--unset cleanup.policy', 'up to 10 records', 'retention.ms=7d'],
    [{ 'key.index': 'all' }, '--config cleanup.policy=delete', 'up to 10 records', 'retention.ms=7d'],
    [{ ...forever, 'key.index': 'latest' }, '--unset retention.ms', 'up to 10 records', 'cleanup.policy=compact'],
  ] as const
  for (const [index, [configs, change, count, cause]] of losses.entries()) {
    it(`asks about ${change} on a topic with ${JSON.stringify(configs)}`, async () => {
      const name = `altered-${index}`
      await fill(name, configs)
      const before = (await one.admin.describeTopic(name)).configs
      expect(await refused(`topic alter ${name} ${change}`)).to.contain(`delete ${count} of topic ${name} by ${cause},`)
      expect((await one.admin.describeTopic(name)).configs).to.deep.equal(before)
      await done(`topic alter ${name} ${change} --yes`)
      expect((await one.admin.describeTopic(name)).configs).not.to.deep.equal(before)
    })
  }

  it('asks nothing about a change that deletes nothing', async () => {
    await fill('kept', forever)
    for (const entry of [
      'retention.ms=30d',
      'retention.ms=60d',
      'retention.bytes=1MiB',
      'flush.ms=5s',
      'key.index=all',
    ])
      await done(`topic alter kept --config ${entry}`)
    await one.admin.createTopic({ name: 'empty' })
    await done('topic alter empty --config retention.ms=30ms')
    expect((await run('topic alter kept --config retention.ms=soon')).stderr).to.contain('retention.ms is "soon"')
  })

  it('refuses a tiny retention without a unit, and says when keys begin to expire', async () => {
    await done('topic create table --config key.index=latest')
    for (const command of ['create monthly', 'alter table']) {
      const { exitCode, stderr } = await run(`topic ${command} --config retention.ms=30`)
      expect(stderr).to.contain('after 30 milliseconds').and.contain('30d')
      expect(exitCode).to.equal(2)
    }
    expect((await run('topic alter table --config retention.ms=30d')).stderr).to.contain('A key now expires')
  })

  it('counts the records that are only in the archive when tiering ends', async () => {
    await one.admin.createTopic({ name: 'cold', configs: tiered })
    await one.write('cold', 0, 200, 1000)
    await one.tier('cold', 200)
    const change = '--config remote.storage.enable=false --config remote.log.delete.on.disable=true'
    expect(await refused(`topic alter cold ${change}`)).to.contain('delete 200 records of topic cold by remote.storage')
  })

  it('says what a topic, a group and a queue would lose', async () => {
    await fill('orders', forever)
    await one.admin.resetOffsets('shop', 12, { topic: 'orders' })
    for (let number = 0; number < 3; number++) await one.client.queue('mails').add(number)
    await until('the queue has the jobs', async () => (await one.client.queue('mails').describe()).waiting === 3)
    const questions = [
      ['group reset-offsets shop --to 20', '8 records will be skipped'],
      ['group delete-offsets shop --topic orders', 'It has read 12 records, and has 18 records left'],
      ['group delete shop', 'It has read 12 records, and has 18 records left'],
      ['queue reset mails --to latest', 'discard 3 jobs'],
      ['queue reset mails --to earliest', 'run 3 jobs in mails from the start'],
      ['queue reset mails --to 2020-01-01', 'skip 0 jobs from before'],
      ['queue delete mails', 'which has 3 unfinished jobs'],
      ['topic delete-records orders --before 4', 'delete 4 records of topic orders'],
      ['topic delete orders', 'delete topic orders with 30 records'],
    ]
    for (const [line, words] of questions) expect(await refused(line)).to.contain(words)
    expect((await one.admin.describeGroup('shop')).lagRecords).to.equal(18)
    expect((await one.client.queue('mails').describe()).waiting).to.equal(3)
    expect((await one.admin.countRecords('orders')).records).to.equal(30)
  })

  it('asks before a shorter backupRetentionMs deletes points', async () => {
    const { timeMs } = (await one.manage('list')).points.at(-1)
    await done('broker config set backupRetentionMs=1d')
    await until('a point is older than the least retention', () => Date.now() > timeMs + 10_000)
    for (const scope of ['', ' --cluster']) {
      expect(await refused(`broker config set backupRetentionMs=10s${scope}`)).to.contain('older than 10s')
    }
    await done('broker config set backupRetentionMs=10s --yes')
  })
})
