/**
 * A broker that two teams share, and a caller's connections to it on every protocol. The tests act for the team with
 * the prefix `shop.`. Everything of the other team has `vault` in its name, and ACLs hide `shop.secret`.
 * Runs on: the test process. Touches: a temporary folder, free ports.
 */
import { WebSocket } from 'ws'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Client, connect } from '#src/client/index.js'
import { sendChanges } from '#src/client/row-requests.js'
import { RawClient } from '../gateway-fixture.js'
import { GrpcClient } from '../grpc-client.js'
import { HttpClient } from '../http-client.js'
import { JsonSocket } from '../json-socket.js'
import { KafkaFixture } from '../kafka-fixture.js'
import { aclOf } from './acls.js'

export type Lines = Awaited<ReturnType<Stage['linesOf']>>

const names = ['shop.a', 'shop.secret', 'shop.z', 'vault.a']

export class Stage {
  readonly fixture: KafkaFixture
  readonly admin: Client
  readonly adminToken: string
  private readonly open: { close(): unknown }[] = []
  private ids = { topicId: '', partitionId: -1 }

  private constructor(fixture: KafkaFixture, admin: Client, adminToken: string) {
    this.fixture = fixture
    this.admin = admin
    this.adminToken = adminToken
  }

  static async start(): Promise<Stage> {
    const { token, tokenHash } = createToken()
    const tokenEntries = [{ name: 'vault-keeper', tokenHash: `sha256:${tokenHash}`, roles: ['admin'] }]
    const fixture = await KafkaFixture.start({ tokenEntries: JSON.stringify(tokenEntries), grpcPort: 0 })
    const stage = new Stage(fixture, await connect({ server: `127.0.0.1:${fixture.broker.port}`, token }), token)
    await stage.fill()
    return stage
  }

  get server(): string {
    return `127.0.0.1:${this.fixture.broker.port}`
  }

  /** Each name is a topic, a transactional id with an open transaction, and a group with offsets in all topics. */
  private async fill(): Promise<void> {
    const { http, kafka } = await this.linesOf(this.adminToken)
    for (const name of names) {
      await http.ok('POST /v1/topics', { name })
      await http.ok(`POST /v1/topics/${name}/records`, { value: 1 })
    }
    await Promise.all(
      names.map(async (name) => {
        for (const topic of names) await http.ok(`PUT /v1/groups/${name}/offsets`, { topic, to: 'earliest' })
        const producer = await kafka.ask('InitProducerId', { transactionalId: name, transactionTimeoutMs: 600_000 })
        const add = {
          v3AndBelowTransactionalId: name,
          v3AndBelowProducerId: producer.producerId,
          v3AndBelowProducerEpoch: producer.producerEpoch,
          v3AndBelowTopics: names.map((topic) => ({ name: topic, partitions: [0] })),
        }
        await kafka.ask('AddPartitionsToTxn', add, 3)
      }),
    )
    const member = { memberId: 'm', rebalanceTimeoutMs: 60_000, subscribedTopicNames: names, topicPartitions: [] }
    const other = await this.linesOf(await this.user('other', [], { roles: ['admin'] }))
    await other.kafka.ask('ConsumerGroupHeartbeat', { groupId: 'shop.a', ...member })
    const { topicId } = await http.ok('GET /v1/topics/shop.a')
    this.ids = { topicId, partitionId: (await http.ok('GET /v1/topics/shop.a/partitions')).items[0].partitionId }
  }

  /** Adds a share group whose member subscribes to all topics, and one without members. */
  async addShareGroups(): Promise<void> {
    const { kafka } = await this.linesOf(this.adminToken)
    await kafka.ask('ShareGroupHeartbeat', { groupId: 'shop.shared', memberId: 'm', subscribedTopicNames: names })
    const topics = [{ topicName: 'shop.a', partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
    await kafka.ask('AlterShareGroupOffsets', { groupId: 'shop.idle', topics })
  }

  /** Creates a user, and returns its token. See `aclOf` for the rules. */
  async user(name: string, rules: readonly string[], more: object = {}): Promise<string> {
    const { tokens } = await sendChanges(this.admin, [{ table: 'users', action: 'edit', name, newToken: {}, ...more }])
    if (rules.length > 0) await this.change('set', name, ...rules)
    return tokens[0]!.token
  }

  async change(action: 'set' | 'delete', user: string, ...rules: string[]): Promise<void> {
    await sendChanges(
      this.admin,
      rules.map((rule) => ({ table: 'acls', action, row: aclOf(rule, `User:${user}`) })),
    )
  }

  async linesOf(token: string) {
    const { broker } = this.fixture
    const binary = new RawClient(new WebSocket(`ws://${this.server}`, 'streambus.v1'))
    await binary.opened
    await binary.greet(token)
    const json = await JsonSocket.open(this.server)
    await json.ask({ op: 'authenticate', token })
    const kafka = await this.fixture.connect()
    await kafka.login(token)
    const grpc = new GrpcClient(broker.grpcAddress)
    grpc.headers = { authorization: `Bearer ${token}` }
    this.open.push(binary.ws, json, kafka, grpc)
    return { binary, json, kafka, grpc, http: new HttpClient(broker.port, token), ...this.ids }
  }

  async stop(): Promise<void> {
    await Promise.all([this.admin, ...this.open].map(async (one) => one.close()))
    await this.fixture.broker.close()
  }
}
