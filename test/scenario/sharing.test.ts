/**
 * What teams and their operator see after the usual mistakes with a provider's users.
 * Runs on: the test process, with a broker in it.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect } from 'chai'
import type { AclRow } from '#core/cluster/metadata/rows.js'
import { askBroker as askAsDoctor, issuerChecks } from '#src/cli/doctor/broker-checks.js'
import { describePage, sendChanges } from '#src/client/row-requests.js'
import { visibleStatus } from '#src/client/visible-status.js'
import { type Client, connect } from '#src/index.js'
import { topicAcl } from '../support/access-fixture.js'
import { askBroker } from '../support/console-client.js'
import { KafkaClient } from '../support/kafka-client.js'
import { bearerLogin, type OidcFixture, startOidcFixture } from '../support/oidc-fixture.js'
import { until } from '../support/until.js'
import { commandLineRemedyOf } from '#src/cli/command-line-remedies.js'

describe('a shared broker', () => {
  let fixture: OidcFixture
  let shop: Client
  let adminToken: string
  const signIn = async (name: string, claims = {}) =>
    connect({ server: fixture.server, token: await fixture.provider.sign(name, claims) })
  const add = (rows: AclRow[]) =>
    sendChanges(
      fixture.root,
      rows.map((row) => ({ table: 'acls', action: 'set', row })),
    )
  const disable = (name: string) =>
    sendChanges(fixture.root, [{ table: 'users', action: 'edit', name, disabled: true }])
  const get = async (path: string, token: string) =>
    (await fetch(`http://${fixture.server}${path}`, { headers: { authorization: `Bearer ${token}` } })).text()

  before(async () => {
    fixture = await startOidcFixture()
    shop = await signIn('shop')
    adminToken = await fixture.provider.sign('alice')
  })
  after(() => shop.close().then(() => fixture.close()))

  it('warns of names that may match nobody', async () => {
    const quotas = ['shop', 'oidc:shop', 'root'].map((user) => ({ user, values: { share: 2 } }))
    const { warnings } = await sendChanges(
      fixture.root,
      quotas.map((row) => ({ table: 'quotas', action: 'edit', row })),
    )
    expect(warnings).to.deep.equal(["there is no user shop yet; for the provider's user, write oidc:shop"])
    const acl = { permission: 'allow', operation: 'read', resource: 'topic', pattern: 'literal', name: 'x' } as const
    const added = await sendChanges(fixture.root, [
      { table: 'acls', action: 'set', row: { ...acl, principal: 'User:team' } },
    ])
    expect(added.warnings.join()).to.include('Group:team')
    expect((await disable('oidc:shpo')).warnings.join()).to.include("can't be checked")
  })

  it('warns of a denial that matches no topic, and of a short password', async () => {
    const denials = await add(['orders', 'ord'].map((name) => topicAcl('oidc:x', name, { permission: 'deny' })))
    expect(denials.warnings.join()).to.match(/^there is no topic ord yet/)
    const { warnings } = await sendChanges(fixture.root, [{ table: 'users', action: 'edit', name: 'u', password: 'a' }])
    expect(warnings.join()).to.include('easy to guess')
  })

  it("names the cause for a password as a token, and for the broker's own topic", async () => {
    const [password, own] = await Promise.all(
      [
        connect({ server: fixture.server, token: 'a password' }),
        fixture.root.admin().deleteTopic('__streambus_audit'),
      ].map((call) => call.catch((error) => error)),
    )
    expect(password.message).to.include('SCRAM').and.not.include('characters')
    expect(commandLineRemedyOf(own, 'streambus')).to.equal(
      'Only the broker changes its own topics. Use a topic of your own.',
    )
  })

  it('says that a token is empty', async () => {
    const error = await connect({ server: fixture.server, token: '' }).catch((error) => error)
    expect(error.name).to.equal('SASL_AUTHENTICATION_FAILED')
    expect(error.message).to.include('it is empty')
  })

  it('says that an explanation lacks the groups', async () => {
    const words = `bin/streambus.js acl explain oidc:shop read topic a --server ${fixture.server}`.split(' ')
    const { stderr } = await promisify(execFile)(process.execPath, words, { env: { STREAMBUS_TOKEN: adminToken } })
    expect(stderr).to.include('--member-of')
  })

  it('audits new admins and failed logins, but no optional look at the status', async () => {
    expect(await visibleStatus(shop)).to.deep.equal({})
    await disable('oidc:gone')
    await Promise.allSettled([signIn('gone'), signIn('late', { exp: 1000 })])
    const row = {
      name: 'oidcIssuers',
      value: fixture.provider.setting({
        roles: { admin: ['platform', 'night'], produce: ['apps'], consume: ['apps'] },
      }),
    }
    await sendChanges(fixture.root, [{ table: 'settings', action: 'set', row }])
    // A change waits for the entries before it.
    await disable('oidc:gone')
    let text = ''
    for await (const { value } of fixture.root
      .consumer({ topic: '__streambus_audit', from: 'earliest', untilEnd: true })
      .records())
      text += `${Buffer.from(value!).toString()}\n`
    expect(text)
      .to.match(/"principal":"oidc:gone".*is disabled/)
      .and.match(/"principal":"oidc:late".*expired at/)
    expect(text)
      .to.match(/admin\W+platform\W+night/)
      .and.not.include('ClusterStatus')
  })

  it('names the missing right on the cluster, with a caveat', async () => {
    const refusal = await describePage(shop, { table: 'quotas' }).catch((error) => error)
    expect(refusal.message).to.include('describeConfigs')
    expect(await get('/v1/cluster', await fixture.provider.sign('shop'))).to.include('for operators')
  })

  it('lets nobody join a group with a topic that it may not describe', async () => {
    await add([topicAcl('oidc:shop', 'hidden', { permission: 'deny', operation: 'describe' })])
    const kafka = await KafkaClient.connect(fixture.broker.kafkaAddress)
    await bearerLogin(kafka, await fixture.provider.sign('shop'))
    const join = async (topic: string) => {
      const member = { groupId: 'g', memberId: topic, rebalanceTimeoutMs: 10_000, topicPartitions: [] }
      return (await kafka.ask('ConsumerGroupHeartbeat', { ...member, subscribedTopicNames: [topic] })).errorCode
    }
    await until('another topic is accepted', async () => (await join('orders')) === 0)
    expect(await join('hidden')).to.equal(29)
    kafka.close()
  })

  it('lists 500 of its own ACLs for a caller, and marks a cut', async () => {
    const rows = Array.from({ length: 501 }, (_, index) => topicAcl('oidc:many', `t${index}`))
    const seen = []
    while (rows.length > 0) {
      await add(rows.splice(0, 250))
      const client = await signIn('many')
      const { features } = await askBroker(client, 'DescribeSession', {})
      await client.close()
      seen.push(`${features.filter((one) => one.startsWith('right=')).length} ${features.includes('more-rights')}`)
    }
    expect(seen).to.deep.equal(['250 false', '500 false', '500 true'])
  })

  it('reports a provider that is not configured, or down', async () => {
    const { tokens } = await sendChanges(fixture.root, [
      { table: 'users', action: 'edit', name: 'ops', roles: ['admin'], newToken: {} },
    ])
    const { token } = tokens[0]!
    const findings = async () => issuerChecks(await askAsDoctor({ server: fixture.server, token }, Date.now))
    expect(await findings()).to.deep.equal([])
    await fixture.root.admin().alterBrokerConfig({ oidcIssuers: '[]' })
    const refusal = await signIn('shop').catch((error) => error)
    expect(refusal.message).to.include('oidcIssuers is not set')
    expect(commandLineRemedyOf(refusal, 'streambus')).not.to.include('token create')
    fixture.provider.isDown = true
    await fixture.setIssuer()
    await until('doctor warns', async () => (await findings())[0]?.status === 'warn')
    expect(await get('/metrics', token)).to.match(/^streambus_oidc_issuer_down\{.*\} 1$/m)
  })
})
