/**
 * A broker with every listener that trusts a provider on loopback. The service "shop" may produce and consume.
 * Runs on: the test process. Touches: a temporary folder, free ports.
 */
import { createToken } from '#src/broker/gateway/token-hashing.js'
import type { BrokerOptions } from '#src/broker/start-broker.js'
import { connect } from '#src/index.js'
import { askBroker, findConnections } from './console-client.js'
import type { KafkaClient } from './kafka-client.js'
import { KafkaFixture } from './kafka-fixture.js'
import { TestProvider } from './oidc-provider.js'

export type OidcFixture = Awaited<ReturnType<typeof startOidcFixture>>

export async function startOidcFixture(algorithm?: string, options: BrokerOptions = {}) {
  const provider = await TestProvider.start(algorithm)
  Object.assign(provider.groups, { shop: ['apps'], alice: ['platform'] })
  const usual = { roles: { admin: ['platform'], produce: ['apps'], consume: ['apps'] }, consoleClientId: 'console' }
  const { token, tokenHash } = createToken()
  const tokenEntries = JSON.stringify([{ name: 'root', roles: ['admin'], tokenHash: `sha256:${tokenHash}` }])
  const kafka = await KafkaFixture.start({
    tokenEntries,
    oidcIssuers: provider.setting(usual),
    grpcPort: 0,
    ...options,
  })
  const { broker, logs } = kafka
  const server = `127.0.0.1:${broker.port}`
  const root = await connect({ server, token })
  await root.admin().createTopic({ name: 'orders', partitions: 1 })
  return {
    provider,
    kafka,
    broker,
    logs,
    server,
    root,
    setIssuer(fields: object = {}) {
      const configs = [{ name: 'oidcIssuers', value: provider.setting({ ...usual, ...fields }) }]
      return askBroker(root, 'AlterBrokerConfig', { configs, reset: [] })
    },
    async connectionIdsOf(name: string): Promise<number[]> {
      const items = await findConnections(root, '')
      return items.flatMap(({ connection }) => (connection.principal === name ? connection.connectionId : []))
    },
    async close(): Promise<void> {
      await root.close()
      await broker.close()
      await provider.close()
    },
  }
}

export async function bearerLogin(client: KafkaClient, token: string) {
  await client.ask('SaslHandshake', { mechanism: 'OAUTHBEARER' })
  return client.ask('SaslAuthenticate', { authBytes: Buffer.from(`n,,\x01auth=Bearer ${token}\x01extra=1\x01\x01`) })
}
