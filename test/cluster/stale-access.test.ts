/**
 * A broker that is cut off for longer than `maxAccessAgeMs`, as the clients of every protocol see it.
 * Runs on: the test process, with three brokers in it.
 */
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect } from '#src/index.js'
import { addUser, root, rootEntry, topicAcl } from '../support/access-fixture.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { failureOf, GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { KafkaClient } from '../support/kafka-client.js'
import { scram } from '../support/scram-client.js'

describe('a broker that has been cut off for maxAccessAgeMs', () => {
  let cluster: TestCluster
  const opened: { close(): unknown }[] = []
  after(async () => {
    for (const one of opened) await one.close()
    await cluster?.close()
  })

  it('refuses all but the admins of its tokens file, and recovers by itself', async () => {
    const scraper = createToken()
    const tokenEntries = `${rootEntry}- {name: scraper, roles: [metrics], tokenHash: "sha256:${scraper.tokenHash}"}\n`
    const config = { grpcPort: 0, tokenEntries, maxAccessAgeMs: 5000 }
    cluster = await TestCluster.start({ failover: true, kafka: true, config })
    const http = (token: string, id = 0) => new HttpClient(cluster.broker(id).port, token)
    await until(async () => (await http(root.token).send('POST /v1/topics', { name: 'own', replicationFactor: 1 })).ok)
    // The only copy of a partition stays readable on a broker that is cut off.
    const id = cluster.broker(0).image().topicByName('own')!.partitions[0]!.leader
    const { port, grpcAddress, kafkaAddress, member } = cluster.broker(id)
    const admin = http(root.token, id)
    const [{ token }, revoked] = [await addUser(admin, 'kept'), await addUser(admin, 'revoked')]
    const password = 'a long password'
    await admin.ok('POST /v1/users', { name: 'typist' })
    await admin.ok('PUT /v1/users/typist/password', { password })
    await admin.ok('POST /v1/acls', { acls: [topicAcl('kept', 'own')] })
    await admin.ok('POST /v1/topics/own/records', 'apple')
    const metric = async () =>
      /^streambus_cluster_access_stale (\d)/m.exec(
        await (await http(scraper.token, id).send('GET /metrics')).text(),
      )![1]
    expect(await metric()).to.equal('0')

    const socket = await JsonSocket.open(`127.0.0.1:${port}`)
    const grpc = new GrpcClient(grpcAddress)
    const kafka = await KafkaClient.connect(kafkaAddress)
    const events = http(token, id).bare('GET /v1/topics/own/records?live=sse&from=earliest', {
      accept: 'text/event-stream',
    })
    opened.push(socket, grpc, kafka, { close: () => events.socket.destroy() })
    await socket.ask({ op: 'hello', token })
    grpc.headers = { authorization: `Bearer ${token}` }
    const call = grpc.open('Subscribe', { topic: 'own' })
    const ended = failureOf(call.finish())
    expect((await kafka.login(token)).errorCode).to.equal(0)
    const logins = [
      (client: KafkaClient) => scram(client, 256, 'kept', token),
      (client: KafkaClient) => scram(client, 512, 'typist', password),
    ]
    const byScram = await Promise.all(logins.map(() => KafkaClient.connect(kafkaAddress)))
    opened.push(...byScram)
    for (const [index, logIn] of logins.entries()) expect(await logIn(byScram[index]!)).to.equal(0)
    await Promise.all([events.sees('apple'), until(() => call.records.length > 0)])

    member!.peers.disturb([{ brokers: [0, 1, 2], direction: 'both', untilMs: Date.now() + 120_000 }])
    await until(async () =>
      [204, 200, 404].includes((await http(root.token, (id + 1) % 3).send('DELETE /v1/users/revoked')).status),
    )
    await Promise.all([
      events.sees('maxAccessAgeMs'),
      until(() => JSON.stringify(socket.pushes).includes('NO_MAJORITY')),
      kafka.closed,
      ...byScram.map(({ closed }) => closed),
    ])
    expect(await ended).to.include({ name: 'NO_MAJORITY', status: 14 })
    for (const one of [token, revoked.token]) {
      const answer = await http(one, id).send('GET /v1/topics/own')
      expect([answer.status, (await answer.json()).name]).to.eql([503, 'NO_MAJORITY'])
    }
    const refusal = await connect({ server: cluster.url(id), token, connectTimeoutMs: 2000 }).then(
      (client) => void opened.push(client),
      (error: unknown) => error,
    )
    expect(refusal).to.include({ retriable: true })
    for (const logIn of [(client: KafkaClient) => client.login(token), ...logins]) {
      const later = await KafkaClient.connect(kafkaAddress)
      opened.push(later)
      const closed = later.closed.then(() => 'closed')
      expect(await Promise.race([logIn(later).catch(() => closed), closed])).to.equal('closed')
    }
    expect([await metric(), (await admin.send('GET /v1/topics/own')).status]).to.eql(['1', 200])
    const second = Object.assign(new GrpcClient(grpcAddress), { headers: grpc.headers })
    opened.push(second)
    expect(await failureOf(second.open('Subscribe', { topic: 'own' }).finish())).to.include({ name: 'NO_MAJORITY' })
    expect(await (await admin.send('GET /metrics')).text()).not.to.match(
      /^streambus_authentication_failures_total.* [1-9]/m,
    )
    expect((await http(revoked.token, id).send('GET /metrics')).status).to.equal(503)
    expect(cluster.logs(id).join()).to.include('no contact with the metadata for 5s')

    member!.peers.disturb([])
    await until('it serves again', async () => (await http(token, id).send('GET /v1/topics/own')).ok)
    expect([await metric(), (await http(revoked.token, id).send('GET /v1/topics/own')).status]).to.eql(['0', 401])
  })
})
