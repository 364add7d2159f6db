/**
 * A provider's longest token in a cluster, whose brokers forward requests and ask each other with the caller's groups.
 * Runs on: the test process with three brokers in it.
 */
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { sendChanges } from '#src/client/row-requests.js'
import { connect } from '#src/index.js'
import { TestCluster } from '../support/cluster-fixture.js'
import { findConnections } from '../support/console-client.js'
import { HttpClient } from '../support/http-client.js'
import { TestProvider } from '../support/oidc-provider.js'
import { auth0, groupIds } from '../support/provider-claims.js'

describe("a provider's token in a cluster", () => {
  let provider: TestProvider
  let cluster: TestCluster
  const { token, tokenHash } = createToken()

  before(async () => {
    provider = await TestProvider.start()
    const tokenEntries = JSON.stringify([{ name: 'root', roles: ['admin'], tokenHash: `sha256:${tokenHash}` }])
    cluster = await TestCluster.start({ config: { tokenEntries, oidcIssuers: provider.setting() } })
  })
  after(() => Promise.all([cluster.close(), provider.close()]))

  it('has the rights of its 200th group through every broker', async () => {
    const root = await connect({ server: cluster.url(0), token })
    await root.admin().createTopic({ name: 'orders', partitions: 1 })
    const rule = { principal: `Group:${groupIds.at(-1)}`, permission: 'allow', operation: 'all', pattern: 'literal' }
    const rows = [
      { ...rule, resource: 'topic', name: 'orders' },
      { ...rule, resource: 'cluster', name: 'kafka-cluster' },
    ]
    await sendChanges(
      root,
      rows.map((row) => ({ table: 'acls', action: 'set', row })),
    )
    await root.close()
    const longest = await provider.signLongest(auth0.person.sub)
    for (const id of [0, 1, 2]) {
      await new HttpClient(cluster.broker(id).port, longest).ok('POST /v1/topics/orders/records', Buffer.from('a'))
      const client = await connect({ server: cluster.url(id), token: longest, discover: false })
      expect(await client.producer().send({ topic: 'orders', value: 'b' })).to.include({ offset: 2 * id + 1 })
      expect(await findConnections(client, 'auth0|')).not.to.have.length(0)
      await client.close()
    }
  })
})
