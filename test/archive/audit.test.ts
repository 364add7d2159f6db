/**
 * The audit topic's retention, and its entries in backups. Each test continues the last.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { type ArchivedBroker, ArchiveStage } from '../support/archive-fixture.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

const audit = '__streambus_audit'

async function streambus({ broker }: ArchivedBroker, words: string, code = 0, token = rootToken): Promise<string> {
  const env = { STREAMBUS_SERVER: broker.url, STREAMBUS_TOKEN: token }
  const { stdout, stderr, exitCode } = await runCli(words.split(' '), { env })
  expect(exitCode, stdout + stderr).to.equal(code)
  return (code === 0 ? stdout : stderr).trim()
}

const entriesOf = async (broker: ArchivedBroker, topic: string): Promise<string> =>
  (await broker.read(topic)).map(([, value]) => value).join('\n')
const copyNameOf = ({ broker }: ArchivedBroker): string => `${audit}-${broker.image().clusterId.slice(0, 8)}`

describe('the audit topic', () => {
  const stage = new ArchiveStage()
  const archiveOf = (name: string): string => `${stage.folder}/${name}-archive`
  const start = (name: string, options = {}) =>
    stage.start(name, { ...withRoot, auditTopic: true, ...options }, rootToken)
  let [old, next] = [] as ArchivedBroker[]
  let [team, oldCopy] = ['', '']

  before(async () => {
    old = await start('old')
    oldCopy = copyNameOf(old)
    await old.admin.createTopic({ name: 'orders' })
    team = await streambus(old, 'user create team')
    await streambus(old, 'acl add team --operations all --topic *')
    await streambus(old, `acl add team --operations all --topic ${audit}`)
  })
  after(() => stage.close())

  it('lets only an admin change its retention, within bounds, and records that', async () => {
    const change = (setting: string): string => `topic alter ${audit} --config ${setting}`
    expect(await streambus(old, change('retention.ms=2d'), 1, team)).to.include('only the role admin')
    expect(await streambus(old, change('retention.ms=1000'), 1)).to.match(/retention.ms is 1000.*1d to 3650d/s)
    expect(await streambus(old, change('cleanup.policy=compact'), 1)).to.include("cleanup.policy can't be changed")
    expect(await streambus(old, `topic alter ${audit} --unset retention.ms`, 1)).to.include('retention.ms is unset')
    await streambus(old, `${change('retention.ms=365d')} --config retention.bytes=10GiB`)
    await old.close()
    old = await start('old')
    const configs = { 'retention.ms': String(365 * 86_400_000), 'retention.bytes': String(10 * 2 ** 30) }
    expect(old.broker.image().topicByName(audit)!.configs).to.include(configs)
    expect(await entriesOf(old, audit))
      .to.match(/"team".*AlterTopicConfig.*"denied"/)
      .and.match(/AlterTopicConfig.*retention.bytes.*"done"/)
  })

  it('comes back apart from the new entries, from the newest point, and with its own settings', async () => {
    const { number } = await old.point()
    await old.admin.createTopic({ name: 'evidence' })
    await old.point()
    await old.close()
    next = await start('next', { archiveUrl: archiveOf('old') })
    const said = await streambus(
      next,
      `restore --all --take-over --force --yes --at ${number} --config retention.ms=9d`,
    )
    expect(said).to.include(oldCopy)
    expect(await entriesOf(next, oldCopy))
      .to.match(/CreateTopic.*evidence/)
      .and.not.include('takeOver')
    expect(await entriesOf(next, audit))
      .to.include('takeOver')
      .and.not.include('evidence')
    expect(next.broker.image().topicByName(oldCopy)!.configs['retention.ms']).to.equal(String(365 * 86_400_000))
  })

  it('hides the copy from a wildcard, and lets no client write to it', async () => {
    const read = `consume ${oldCopy} --until-end`
    expect(await streambus(next, read, 1, team)).to.include(oldCopy)
    await streambus(next, `topic delete ${oldCopy} --yes`, 1, team)
    await streambus(next, `acl add team --operations read --topic ${oldCopy}`)
    expect(await streambus(next, read, 0, team)).to.include('evidence')
    expect(await streambus(next, `consume ${oldCopy.slice(0, -1)}`, 1))
      .to.include(`Did you mean "${oldCopy}"?`)
      .and.not.include('topic create')
    const producer = next.client.producer()
    const refusal = await producer.send({ topic: oldCopy, value: 'forged' }).catch((error: Error) => error.message)
    expect(refusal).to.include('only the broker writes')
  })

  it('keeps the entries of both lost clusters after a second takeover', async () => {
    const nextCopy = copyNameOf(next)
    await next.point()
    await next.close()
    const third = await start('third', { archiveUrl: archiveOf('old') })
    await third.restore({ takeOver: true, force: true })
    expect(await entriesOf(third, oldCopy)).to.include('evidence')
    expect(await entriesOf(third, nextCopy)).to.include('takeOver')
    expect(await streambus(third, 'backup verify')).to.include('is intact')
  })

  it("stays in its region through a switch, and can be restored from the other region's archive", async () => {
    const east = await start('east', { peerArchiveUrl: archiveOf('west') })
    await east.admin.createTopic({ name: 'eastern' })
    const { number } = await east.point()
    const west = await start('west', { peerArchiveUrl: archiveOf('east') })
    await streambus(west, 'region follow')
    await streambus(west, `topic alter ${audit} --config retention.ms=30d`)
    await until('the switch begins', () => east.manage('switch').catch(() => undefined))
    await until('the switch ends', () => west.status().region.role === 'primary')
    expect(await entriesOf(west, audit)).not.to.include('eastern')
    await streambus(west, `restore --from ${archiveOf('east')} --at ${number} --topics ${audit}`)
    expect(await entriesOf(west, copyNameOf(east))).to.include('eastern')
  })
})
