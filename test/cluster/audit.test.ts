/**
 * The audit topic on three broker processes: entries of every broker and protocol, and kills in the middle of changes.
 * Runs on: the test process.
 */
import { createHash, randomBytes } from 'node:crypto'
import { expect } from 'chai'
import type { AccountUsage } from '#core/frontend/quotas/account-usage.js'
import { type Client, connect } from '#src/client/index.js'
import type { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { KafkaClient } from '../support/kafka-client.js'
import { batchOf } from '../support/kafka-fixture.js'
import { until } from '../support/until.js'
import { startLocalCluster } from '../support/test-clusters.js'

const topic = '__streambus_audit'
const token = `sbt_${randomBytes(32).toString('base64url')}`
const tokenHash = createHash('sha256').update(token).digest('hex')

describe('the audit topic of a cluster', () => {
  let cluster: LocalCluster
  let clients: Client[]
  const entries = async () => {
    const found = []
    for await (const { value } of clients[0]!.consumer({ topic, from: 'earliest', untilEnd: true }).records())
      found.push(JSON.parse(Buffer.from(value!).toString()))
    return found
  }

  before(async () => {
    const tokenEntries = JSON.stringify([{ name: 'root', roles: ['admin'], tokenHash: `sha256:${tokenHash}` }])
    cluster = await startLocalCluster({
      config: { tokenEntries, kafkaPort: 0 },
    })
    clients = await Promise.all(
      cluster.servers.map((server) => connect({ server, token, discover: false, requestTimeoutMs: 5000 })),
    )
  })
  after(async () => {
    await Promise.all(clients.map((client) => client.close()))
    await cluster.close()
  })

  it('takes a new retention through any broker', async () => {
    await until('the topic exists', () => entries().catch(() => undefined))
    await clients[1]!.admin().alterTopicConfig(topic, { 'retention.ms': '31536000000' })
    await until('another broker has it', async () =>
      JSON.stringify((await clients[2]!.admin().describeTopic(topic)).configs).includes('31536000000'),
    )
  })

  it('has three copies, the changes of every broker, failed logins, and no secret', async () => {
    for (const [id, client] of clients.entries()) await client.admin().createTopic({ name: `t${id}`, partitions: 1 })
    const wrong = `sbt_${'w'.repeat(43)}`
    await connect({ server: cluster.servers[1]!, token: wrong }).catch(() => undefined)
    const kafka = await KafkaClient.connect(cluster.kafkaServers[2]!)
    await kafka.login(token)
    await kafka.createTopic('k')
    kafka.close()
    const lines = async () =>
      (await entries()).map((one) => `${one.broker} ${one.principal} ${one.resourceName} ${one.outcome}`)
    await until('the last outcome is stored', async () => (await lines()).includes('2 root k done'))
    expect(await lines()).to.include.members(['0 root t0 done', '1 root t1 done', '2 root t2 done', '2 root k started'])
    expect(await lines()).to.include('1   denied')
    expect(JSON.stringify(await entries())).not.to.match(new RegExp(`${token}|${tokenHash}|${wrong}`))
    expect((await clients[0]!.admin().listTopics({ names: [topic] }))[0]!.partitions[0]!.replicas).to.have.length(3)
  })

  it('takes no entry from an admin, through any broker', async () => {
    for (const client of clients) {
      const refusal = await client
        .producer()
        .send({ topic, value: 'forged' })
        .catch((error) => error)
      expect(refusal.name).to.equal('TOPIC_AUTHORIZATION_FAILED')
    }
  })

  it("shows every broker's usage, and keeps the last traffic when all brokers stop", async () => {
    await clients[1]!.producer().send({ topic: 't0', value: randomBytes(300_000) })
    const kafka = await KafkaClient.connect(cluster.kafkaServers[2]!)
    await kafka.login(token)
    await kafka.produce('k', batchOf(['x'.repeat(300_000)]))
    kafka.close()
    await until('broker 0 shows the bytes of both others', async () => {
      const { accounts, accountBrokerCount } = await clients[0]!.admin().clusterStatus()
      return accountBrokerCount === 3 && (accounts as AccountUsage[]).some((one) => one.receivedBytesPerSecond > 90_000)
    })
    await Promise.all(cluster.brokers.map((broker) => broker.stop()))
    await cluster.startAll()
    const large = (await entries()).filter(({ details }) => details.writtenBytes >= 300_000)
    expect(large.map(({ broker }) => broker)).to.include.members([1, 2])
  })

  it('has the start of every change that a killed broker made', async () => {
    const changes = Array.from({ length: 60 }, (_, index) =>
      clients[2]!
        .admin()
        .createTopic({ name: `cut-${index}`, partitions: 1 })
        .catch(() => undefined),
    )
    await changes[0]
    await cluster.brokers[2]!.kill()
    await Promise.all(changes)
    const made = (await clients[0]!.admin().listTopics())
      .map(({ name }) => name)
      .filter((name) => name.startsWith('cut-'))
    const started = (await entries()).filter(({ outcome }) => outcome === 'started')
    expect(started.map(({ resourceName }) => resourceName)).to.include.members(['cut-0', ...made])
  })
})
