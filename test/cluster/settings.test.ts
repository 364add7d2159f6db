/**
 * Settings for the whole cluster, by the command line and by Kafka's calls.
 * Runs on: the test process with up to four brokers in it.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { startBroker } from '#src/broker/start-broker.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect } from '#src/client/index.js'
import { sendChanges } from '#src/client/row-requests.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import { runCli } from '../support/run-cli.js'

const setting = (name: string, value: string) => ({ table: 'settings', action: 'set', row: { name, value } }) as const
const failureOf = (attempt: Promise<unknown>) =>
  attempt.then(
    () => 'none',
    ({ message }) => message,
  )

describe('settings for the whole cluster', () => {
  const [admin, tuner] = [createToken(), createToken()]
  const tokenEntries = JSON.stringify([
    { name: 'admin', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}` },
    { name: 'tuner', roles: ['metrics'], tokenHash: `sha256:${tuner.tokenHash}` },
  ])
  let cluster: TestCluster
  const everywhere = (key: string, value: unknown) =>
    until(`${key} is in force`, () => cluster.running.every(({ config }) => String(config[key]) === String(value)))

  async function cli(words: string): Promise<string> {
    const env = { STREAMBUS_SERVER: cluster.url(0), STREAMBUS_TOKEN: admin.token }
    const { stdout, stderr } = await runCli(['broker', 'config', ...words.split(' ')], { env })
    return stdout + stderr
  }

  before(async () => {
    cluster = await TestCluster.start({ kafka: true, config: { tokenEntries, allowedHosts: ['a'] } })
  })
  after(() => cluster.close())

  it('reach every broker, all or none', async () => {
    expect(await cli('set --cluster maxFetchBytes=1MiB allowedHosts+=b')).to.match(/1 ?MiB +set for the cluster/)
    await everywhere('allowedHosts', 'a,b')
    const text = await cli('set --cluster maxFetches=5 port=1 maxConections=1 logLevel=loud')
    for (const part of ['port needs a restart', 'did you mean maxConnections', '"loud"']) expect(text).to.contain(part)
    expect(cluster.broker(0).image().rows.settings.size).to.equal(2)
  })

  it("yield to a broker's own value, and say so", async () => {
    await cli('set allowedHosts=own')
    expect(await cli('set --cluster allowedHosts+=c')).to.contain('this broker keeps its own allowedHosts')
    expect(await cli('unset allowedHosts')).to.match(/a,b,c +set for the cluster/)
    await cli('unset --cluster allowedHosts')
    await everywhere('allowedHosts', 'a')
  })

  it("are read and changed by Kafka's calls", async () => {
    const kafka = await KafkaClient.connect(cluster.broker(1).kafkaAddress)
    await kafka.login(admin.token)
    const all = { resourceType: 4, resourceName: '' }
    const set = async (name: string, value: string, validateOnly = false) => {
      const resources = [{ ...all, configs: [{ name, value, configOperation: 0 }] }]
      return (await kafka.ask('IncrementalAlterConfigs', { resources, validateOnly })).responses[0]!.errorCode
    }
    const defaultsOf = async (resourceName: string) => {
      const resources = [{ ...all, resourceName, configurationKeys: null }]
      const { configs } = (await kafka.ask('DescribeConfigs', { resources })).results[0]!
      return configs.filter(({ configSource }) => configSource === 3).map(({ name, value }) => `${name}=${value}`)
    }
    expect([await set('max.connections', '77'), await set('max.connections', '5', true)]).to.deep.equal([0, 0])
    expect([await set('max.connections', '0', true), await set('oidcIssuers', '')]).to.deep.equal([40, 42])
    await everywhere('maxConnections', 77)
    for (const name of ['', '1']) {
      expect(await defaultsOf(name)).to.deep.equal(['fetch.max.bytes=1048576', 'max.connections=77'])
    }
    await kafka.ask('AlterConfigs', { resources: [{ ...all, configs: [{ name: 'max.connections', value: '88' }] }] })
    expect(await defaultsOf('')).to.deep.equal(['max.connections=88'])
  })

  it('hold after a restart and on a new broker, beside one from a later release', async () => {
    await cluster
      .broker(0)
      .parts['propose']({ type: 'changeRows', version: 1, changes: [setting('ofLaterRelease', '1')] })
    await cluster.stop(2)
    for (const { config } of [await cluster.start(2), await cluster.add()]) expect(config.maxConnections).to.equal(88)
    expect(cluster.logs(3).join()).to.contain("ignores the cluster's setting ofLaterRelease")
    expect(await cli('get --cluster')).to.match(/ofLaterRelease +1/)
    await cli('unset --cluster ofLaterRelease')
    expect(cluster.broker(0).image().rows.settings.get('ofLaterRelease')).to.equal(undefined)
    expect(await cli('unset --cluster maxConections')).to.contain('did you mean maxConnections')
  })

  it('leave the issuers to the role admin', async () => {
    const acl = { principal: 'User:tuner', permission: 'allow', operation: 'all', resource: 'cluster' } as const
    const row = { ...acl, pattern: 'literal', name: 'kafka-cluster' } as const
    await cluster.broker(0).change({ type: 'changeRows', version: 1, changes: [{ table: 'acls', action: 'set', row }] })
    const client = await connect({ server: cluster.url(0), token: tuner.token, discover: false })
    await sendChanges(client, [setting('maxFetches', '500')])
    const failures = await Promise.all(
      [
        sendChanges(client, [setting('oidcIssuers', '[]')]),
        sendChanges(client, [{ ...setting('oidcIssuers', ''), action: 'delete' }]),
        client.admin().alterBrokerConfig({ oidcIssuers: '[]' }),
        client.admin().alterBrokerConfig({ oidcIssuers: null }),
        client.admin().alterBrokerConfig({ ignoredClusterSettings: 'oidcIssuers' }),
      ].map(failureOf),
    )
    await client.close()
    for (const failure of failures) expect(failure).to.contain('only the role admin')
  })

  it('can be undone by an admin when they refuse everybody else', async () => {
    const client = await connect({ server: cluster.url(0), token: tuner.token, discover: false })
    await cli(
      'set --cluster maxConnections=1 maxInFlightRequestsPerConnection=1 diskReserveBytes=1024GiB allowedHosts=',
    )
    await everywhere('maxConnections', 1)
    await cli('unset --cluster maxConnections maxInFlightRequestsPerConnection diskReserveBytes allowedHosts')
    await everywhere('maxConnections', 10_000)
    await client.close()
  })

  it('reach the shards of a standalone broker after its restart', async () => {
    const dataFolder = mkdtempSync(`${tmpdir()}/streambus-settings-`)
    const start = () => startBroker({ dataFolder, port: 0, shards: 1, pinShards: false, journalMemoryBytes: 4 << 20 })
    let broker = await start()
    try {
      await broker.change({ type: 'changeRows', version: 1, changes: [setting('diskReserveBytes', '1024GiB')] })
      await broker.close()
      broker = await start()
      await until('they have it', () => Number(broker['gateway']!.health.status()['diskReserveBytes']) >= 2 ** 40)
    } finally {
      await broker.close()
      rmSync(dataFolder, { recursive: true })
    }
  })
})
