/**
 * gRPC with TLS, tokens and tickets. Every method of the API must have its row here.
 * Runs on: the test process, with a broker in it.
 */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:tls'
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { signTicket } from '#src/client/index.js'
import { ticketKeyOf } from '#src/client/sign-ticket.js'
import { selfSigned } from '../../support/certificates.js'
import { failureOf, GrpcClient, grpcMethods } from '../../support/grpc-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const [topic, name, stream] = [{ topic: 'secret' }, { name: 'secret' }, { name: { path: 'secret' } }]
const queue = { queue: 'secret', topic: 'own' }
const lists = { ListTopics: {}, ListGroups: {}, ListQueues: {}, DescribeCluster: {} }
const requests = {
  Send: topic,
  Produce: { open: topic },
  Subscribe: topic,
  Consume: { join: { group: 'own', topics: ['secret'] } },
  InitTransactions: { transactionalId: 'secret' },
  EndTransaction: { transactionalId: 'secret' },
  GetKey: topic,
  PutKey: topic,
  ListKeys: topic,
  CreateStream: stream,
  AppendStream: stream,
  ReadStream: stream,
  DescribeStream: stream,
  DeleteStream: stream,
  CreateTopic: { ...name, ifNotExists: true },
  AlterTopic: name,
  DeleteTopic: name,
  DescribeTopic: name,
  DescribeGroup: name,
  ResetOffsets: { group: 'secret', topic: 'own', dryRun: true },
  DeleteGroup: name,
  OpenQueue: { ...queue, worker: true },
  TakeJobs: { ...queue, worker: 'w' },
  SettleJobs: { ...queue, worker: 'w' },
  RenewJobs: { queue: 'secret', worker: 'w' },
  ExplainJob: { ...queue, id: '0:0' },
  DescribeQueue: { queue: 'secret' },
  RedriveQueue: { queue: 'secret' },
}

describe('the security of gRPC', () => {
  const [admin, team] = [createToken(), createToken()]
  let ticketKey: string
  let folder: string
  let fixture: KafkaFixture
  let grpc: GrpcClient
  let trust: object
  const as = (token?: string) => Object.assign(grpc, { headers: token ? { authorization: `Bearer ${token}` } : {} })
  function writeTokens(change = {}): void {
    const tokens = [
      { name: 'admin', roles: ['admin'], tokenHash: `sha256:${admin.tokenHash}`, ticketKey },
      {
        name: 'team',
        roles: ['produce', 'consume'],
        tokenHash: `sha256:${team.tokenHash}`,
        topics: ['own'],
        groups: ['own'],
        ...change,
      },
    ]
    writeFileSync(`${folder}/tokens`, JSON.stringify(tokens), { mode: 0o600 })
  }
  async function writeCertificate(): Promise<object> {
    const { cert, key } = await selfSigned()
    writeFileSync(`${folder}/cert`, cert)
    writeFileSync(`${folder}/key`, key, { mode: 0o600 })
    return (trust = { ca: cert, servername: 'localhost' })
  }

  before(async () => {
    folder = temporaryFolder()
    ticketKey = `ed25519:${await ticketKeyOf(admin.token)}`
    writeTokens()
    const tls = await writeCertificate()
    const files = { tokensFile: `${folder}/tokens`, tlsCertificateFile: `${folder}/cert`, tlsKeyFile: `${folder}/key` }
    fixture = await KafkaFixture.start({ kafkaPort: 0, grpcPort: 0, ...files })
    // Otherwise each refusal would be delayed twice as long as the one before.
    fixture.broker.parts.gateway!['context'].failures.add = () => 0
    grpc = new GrpcClient(fixture.broker.grpcAddress, tls)
    for (const one of ['own', 'secret']) {
      await as(admin.token).ask('CreateTopic', { name: one })
      await grpc.ask('ResetOffsets', { group: one, topic: one })
    }
  })
  after(async () => {
    grpc.close()
    await fixture.broker.close()
  })

  it('serves only health and reflection without a token', async () => {
    const guarded = Object.keys({ ...requests, ...lists })
    expect(grpcMethods.map((method) => method.name)).to.have.members([
      ...guarded,
      'Check',
      'Watch',
      'ServerReflectionInfo',
    ])
    for (const failure of await Promise.all(guarded.map((method) => failureOf(as().ask(method)))))
      expect(failure).to.include({ status: 16 })
    expect(await failureOf(grpc.ask('PutKey'))).to.nested.include({ 'trailers.streambus-retry': 'safe' })
    expect(await grpc.ask('Check')).to.deep.equal({ status: 'SERVING' })
    expect(await failureOf(grpc.ask('Check', { service: 'other' }))).to.include({ status: 5 })
    expect(await grpc.open('Watch', { service: 'other' }).take('status')).to.equal('SERVICE_UNKNOWN')
    const found = await grpc.ask('ServerReflectionInfo', { fileContainingSymbol: 'streambus.v1.RecordService.Send' })
    expect(found.fileDescriptorResponse.fileDescriptorProto[0]).to.contain('SendRequest')
  })

  it("refuses every method for another team's names, and lists none of them", async () => {
    for (const [method, request] of Object.entries(requests))
      expect(await failureOf(as(team.token).ask(method, request)), method).to.include({ status: 7 })
    for (const method of ['ListTopics', 'ListGroups']) expect((await grpc.ask(method)).names).to.deep.equal(['own'])
    const join = { group: 'own', topics: ['own'], retry: { deadLetterTopic: 'secret' } }
    expect(await failureOf(grpc.ask('Consume', { join }))).to.include({ status: 7 })
  })

  it('describes the cluster to a token that may only produce', async () => {
    writeTokens({ roles: ['produce'], groups: undefined })
    await fixture.broker.reload('a test')
    expect((await as(team.token).ask('DescribeCluster')).brokers).to.have.length(1)
    writeTokens()
    await fixture.broker.reload('a test')
  })

  it('names grpcPort to a client at the main port or the Kafka port', async () => {
    for (const address of [`127.0.0.1:${fixture.broker.port}`, fixture.broker.kafkaAddress]) {
      const stray = new GrpcClient(address, trust)
      const { status, message } = await failureOf(stray.ask('Check')).finally(() => stray.close())
      expect([status, message.includes('grpcPort')], message).to.deep.equal([9, true])
    }
  })

  it('lets a ticket reach its streams, and nothing else', async () => {
    as(await signTicket({ token: admin.token, prefix: 'ada/', may: ['create', 'append'] }))
    for (const [method, request] of Object.entries({ ...requests, ...lists }))
      expect(await failureOf(grpc.ask(method, request)), method).to.include({ status: 7 })
    await grpc.ask('CreateStream', { name: { path: 'ada/1' } })
    expect((await grpc.ask('AppendStream', { name: { path: 'ada/1' }, body: 'abc' })).state.nextOffset).to.match(/03$/)
  })

  it('ends open calls that lose their right', async () => {
    const calls = [
      as(team.token).open('Subscribe', { topic: 'own' }),
      grpc.open('Produce', { open: { topic: 'own' } }),
      grpc.open('Consume', { join: { group: 'own', topics: ['own'] } }),
    ]
    await Promise.all(['started', 'opened', 'joined'].map((field, index) => calls[index]!.take(field)))
    writeTokens({ topics: ['other'] })
    await fixture.broker.reload('a test')
    for (const call of calls) expect(await failureOf(call.ended)).to.include({ status: 7 })
  })

  it('uses a renewed certificate, and closes a connection that has not asked for HTTP/2', async () => {
    const tls = await writeCertificate()
    await fixture.broker.reload('a test')
    await once(
      connect({ host: '127.0.0.1', port: Number(fixture.broker.grpcAddress.split(':')[1]), ...tls }).resume(),
      'close',
    )
    const other = new GrpcClient(fixture.broker.grpcAddress, tls)
    expect(await other.ask('Check').finally(() => other.close())).to.deep.equal({ status: 'SERVING' })
  })
})
