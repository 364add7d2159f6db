/**
 * Consumer groups on a real broker, asked message by message: what an answer said survives a crash, members hear of
 * changes, and rights hold.
 * Runs on: the test process, with brokers in it.
 */
import { expect } from 'chai'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { type Broker, type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { connect } from '#src/client/index.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { RawClient } from '../support/gateway-fixture.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { until } from '../support/until.js'

const all = codecs.codecs
type Requests = typeof all

/** Sends one message and returns its answer, or the name of the error. */
class GroupClient {
  readonly raw: RawClient

  private constructor(raw: RawClient) {
    this.raw = raw
  }

  static async open(broker: Broker, token?: string): Promise<GroupClient> {
    const raw = new RawClient(new WebSocket(broker.url, ['streambus.v1'], { perMessageDeflate: false }))
    await raw.opened
    const hello = { protocolVersion: 1, clientName: 'test' }
    if (token === undefined) await raw.ask('Hello', (body) => codecs.writeHelloRequest(body, hello))
    else await raw.greet(token)
    return new GroupClient(raw)
  }

  async ask<
    Name extends
      | 'JoinGroup'
      | 'SyncGroup'
      | 'GroupHeartbeat'
      | 'CommitOffsets'
      | 'FetchOffsets'
      | 'ListGroups'
      | 'DescribeGroup'
      | 'DeleteGroup'
      | 'LeaveGroup'
      | 'GroupLag'
      | 'GroupLags'
      | 'ListConnections',
  >(
    name: Name,
    request: Parameters<Requests[Name]['request']['write']>[1],
  ): Promise<ReturnType<Requests[Name]['response']['read']>> {
    const { error, body } = await this.raw.ask(name, (writer) => all[name].request.write(writer, request as never))
    if (error !== undefined) throw new Error(`${errorNameOf(error.code)}: ${error.message}`)
    return all[name].response.read(new ByteReader(body)) as ReturnType<Requests[Name]['response']['read']>
  }

  join(memberId: string, more: Partial<codecs.JoinGroupRequest> = {}): Promise<codecs.JoinGroupResponse> {
    return this.ask('JoinGroup', {
      group: 'shop',
      memberId,
      instanceId: '',
      topics: ['orders'],
      pattern: '',
      assignor: 'uniform',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      leaseMs: 300_000,
      clientName: 'test',
      labels: [],
      ...more,
    })
  }
}

describe('consumer groups on a broker', () => {
  let folder: string
  let broker: Broker
  let client: GroupClient
  let topicId: string

  async function start(options: BrokerOptions = {}): Promise<void> {
    const memory = { journalMemoryBytes: 8 << 20, volatileMemoryBytes: 4 << 20, pinShards: false }
    broker = await startBroker({ dataFolder: join(folder, 'data'), port: 0, shards: 2, ...memory, ...options })
  }

  before(async () => {
    folder = temporaryFolder()
    await start()
    const admin = await connect({ server: `127.0.0.1:${broker.port}` })
    topicId = (await admin.admin().createTopic({ name: 'orders', partitions: 4 })).topicId
    await admin.close()
    client = await GroupClient.open(broker)
  })

  after(async () => {
    client.raw.ws.terminate()
    await broker.close()
  })

  async function crash(options: BrokerOptions = {}): Promise<void> {
    await broker.abandon()
    await start(options)
  }

  const offset = (partition: number, at: number) => ({ topicId, partition, offset: at, leaderEpoch: 0, metadata: '' })
  const commit = (group: string, offsets: codecs.OffsetToCommit[]) =>
    client.ask('CommitOffsets', { group, memberId: '', memberEpoch: -1, offsets })

  it('keep committed offsets when the broker crashes', async () => {
    const groups = Array.from({ length: 40 }, (_, index) => `g${index}`)
    const admin = await connect({ server: `127.0.0.1:${broker.port}` })
    const producer = admin.producer()
    const records = Array.from({ length: 50 }, () => ({ topic: 'orders', partition: 0, value: 'x' }))
    await Promise.all(records.map((record) => producer.send(record)))
    await producer.close()
    await admin.close()
    await Promise.all(groups.map((group, index) => commit(group, [offset(0, index), offset(3, 0)])))
    await crash()
    client = await GroupClient.open(broker)
    const stored = await Promise.all(groups.map((group) => client.ask('FetchOffsets', { group, topicIds: [] })))
    expect(stored.map(({ offsets }) => offsets.map(({ offset: at }) => at))).to.deep.equal(
      groups.map((_, index) => [index, 0]),
    )
  })

  it('commit no offset beyond the end of its partition', async () => {
    const failure = await commit('g0', [offset(0, 3), offset(1, 4)]).catch((error: unknown) => error)
    expect(String(failure)).to.match(/OFFSET_OUT_OF_RANGE: offset is 4 for orders partition 1, which ends at 0/)
    const { offsets } = await client.ask('FetchOffsets', { group: 'g0', topicIds: [] })
    expect(offsets.map(({ offset: at }) => at)).to.deep.equal([0, 0])
  })

  it('keep the place of a program that speaks JSON', async () => {
    const raw = new RawClient(new WebSocket(broker.url, ['streambus.json.v1'], { perMessageDeflate: false }))
    await raw.opened
    const place = { group: 'j', topic: 'orders', partition: 0 }
    expect(await raw.json({ op: 'commitOffsets', ...place, offset: 7 })).to.include({ ok: true })
    const { offsets } = await raw.json({ op: 'fetchOffsets', group: 'j', topic: 'orders' })
    expect(offsets).to.have.lengthOf(1)
    expect((offsets as object[])[0]).to.include({ partition: 0, offset: 7, metadata: '' })
    expect(await raw.json({ op: 'describeGroup', group: 'j' })).to.include({ group: 'j', state: 'Empty' })
    const { partitions } = await raw.json({ op: 'groupLag', group: 'j' })
    expect((partitions as object[])[0]).to.include({ topic: 'orders', lagRecords: 43 })
    expect((await raw.json({ op: 'commitOffsets', ...place, offset: 99 }))['error']).to.include({
      name: 'OFFSET_OUT_OF_RANGE',
    })
    expect(await raw.json({ op: 'deleteGroup', group: 'j' })).to.include({ ok: true })
    expect((await raw.json({ op: 'listGroups', prefix: 'j' }))['groups']).to.deep.equal([])
    raw.ws.terminate()
  })

  it('are listed page by page, in order', async () => {
    const names: string[] = []
    let after = ''
    do {
      const page = await client.ask('ListGroups', { prefix: 'g', after, limit: 7 })
      expect(page.groups.length).to.be.at.most(7)
      names.push(...page.groups.map(({ group }) => group))
      after = page.next
    } while (after !== '')
    expect(names).to.deep.equal(Array.from({ length: 40 }, (_, index) => `g${index}`).sort())
  })

  it('give a new member its share, and tell the other one at once', async () => {
    const first = await client.join('first')
    expect(first.assigned).to.have.lengthOf(4)
    const other = await GroupClient.open(broker)
    const joined = await other.join('second')
    expect(joined.assigned).to.have.lengthOf(0)
    const isTold = (one: GroupClient, memberId: string): boolean =>
      one.raw.messages.some(
        ({ api, body }) =>
          api === codecs.Api.GroupChanged && codecs.readGroupChangedPush(new ByteReader(body)).memberId === memberId,
      )
    await client.raw.until(() => isTold(client, 'first'))
    const owned = first.assigned.map(({ partition }) => ({ topicId, partition }))
    const sync = { group: 'shop', memberId: 'first', memberEpoch: first.memberEpoch }
    const { revoked, memberEpoch } = await client.ask('SyncGroup', { ...sync, owned })
    expect(revoked).to.have.lengthOf(2)
    const kept = owned.filter(({ partition }) => !revoked.some((one) => one.partition === partition))
    await client.ask('SyncGroup', { ...sync, memberEpoch, owned: kept })
    await other.raw.until(() => isTold(other, 'second'))
    const ofSecond = { group: 'shop', memberId: 'second', memberEpoch: joined.memberEpoch }
    const second = await other.ask('SyncGroup', { ...ofSecond, owned: [] })
    expect(second.assigned.map(({ partition }) => partition)).to.have.members(revoked.map(({ partition }) => partition))
    other.raw.ws.terminate()
  })

  it('keep their members when the broker crashes', async () => {
    const { memberEpoch } = await client.join('first')
    await crash()
    client = await GroupClient.open(broker)
    const heartbeat = { group: 'shop', memberId: 'first', memberEpoch, idleMs: 0 }
    expect((await client.ask('GroupHeartbeat', heartbeat)).memberEpoch).to.equal(memberEpoch)
  })

  it('know how far behind they are, in records and in time', async () => {
    const admin = await connect({ server: `127.0.0.1:${broker.port}` })
    const timestampMs = Date.now() - 60_000
    const producer = admin.producer()
    for (let count = 0; count < 3; count++)
      await producer.send({ topic: 'orders', partition: 1, value: 'x', timestampMs })
    await producer.close()
    // Those of an earlier test would be as far behind, and the metrics have room for only a few groups.
    for (const { group } of await admin.admin().listGroups({ prefix: 'g' })) await admin.admin().deleteGroup(group)
    await admin.close()
    await commit('behind', [offset(0, 50), offset(1, 1)])
    const { partitions } = await client.ask('GroupLag', { group: 'behind' })
    expect(partitions.map(({ topic, partition, lagRecords }) => [topic, partition, lagRecords])).to.deep.equal([
      ['orders', 0, 0],
      ['orders', 1, 2],
      ['orders', 2, 0],
      ['orders', 3, 0],
    ])
    expect(partitions[0]!.lagMs).to.equal(0)
    expect(partitions[1]!.lagMs).to.be.within(60_000, 90_000)
    const slow = await GroupClient.open(broker)
    await slow.join('slow', { group: 'late' })
    const lags = await until(async () => {
      const { groups, isWhole } = await client.ask('GroupLags', { prefix: 'b', limit: 5 })
      return isWhole ? groups : undefined
    })
    expect(lags).to.have.lengthOf(1)
    expect(lags[0]).to.include({ group: 'behind', lagRecords: 2 })
    // The member never received them, and commits nothing: its connection is the one to look at.
    const { items } = await client.ask('ListConnections', { query: '', onlySlow: true, skip: 0, limit: 10 })
    // Other members may be late as well; and so may the records of an earlier test, if that was ten seconds ago.
    const late = items.find(({ why }) => /^Its program still has to finish \d+ records of group late$/.test(why))
    expect(late).to.include({ state: 'behind' })
    expect(late!.behindMs).to.be.within(60_000, 90_000)
    slow.raw.ws.terminate()
    const metrics = await (await fetch(`http://127.0.0.1:${broker.port}/metrics`)).text()
    expect(metrics).to.match(/^streambus_group_lag_records\{group="behind"\} 2$/m)
    const partitionLags = metrics.split('\n').filter((line) => line.startsWith('streambus_group_partition_lag_'))
    const place = 'topic="orders",partition="1"'
    expect(partitionLags).to.include(`streambus_group_partition_lag_records{group="late",${place},member="slow"} 3`)
    expect(partitionLags.filter((line) => line.includes('"behind"'))).to.have.lengthOf(2)
    // After the stop the records are in a segment.
    await broker.close()
    await start()
    client = await GroupClient.open(broker)
    expect((await client.ask('GroupLag', { group: 'behind' })).partitions[1]).to.include({ lagRecords: 2 })
    const [first] = (await client.ask('GroupLag', { group: 'shop' })).partitions
    expect(first).to.include({ topic: 'orders', partition: 0, committedOffset: -1 })
    expect(first!.memberId).to.be.oneOf(['first', 'second'])
  })

  it('have answers of any length', async () => {
    const members = Array.from({ length: 60 }, (_, index) => `member-${index}`)
    const labels = [{ name: 'host', value: 'x'.repeat(200) }]
    for (const memberId of members) await client.join(memberId, { group: 'long', labels })
    const { json } = await client.ask('DescribeGroup', { group: 'long' })
    expect(json.length).to.be.greaterThan(10_000)
    expect(JSON.parse(Buffer.from(json).toString()))
      .to.have.property('members')
      .with.lengthOf(60)
  })

  it('belong to those whose token names them, and give out only topics that a member may read', async () => {
    const tokensFile = join(folder, 'tokens.yaml')
    const tokens = ['admin', 'shop', 'other'].map(() => createToken())
    const entry = (name: string, index: number, more: string): string =>
      `- name: ${name}\n  tokenHash: sha256:${tokens[index]!.tokenHash}\n${more}`
    const limited = '  roles: [consume]\n  topics: [orders]\n'
    writeFileSync(
      tokensFile,
      entry('admin', 0, '  roles: [admin]\n') +
        entry('shop', 1, `${limited}  groups: [shop]\n`) +
        entry('other', 2, `${limited}  groups: [shop]\n`),
      { mode: 0o600 },
    )
    await crash({ tokensFile })
    client = await GroupClient.open(broker, tokens[0]!.token)
    const admin = await connect({ server: `127.0.0.1:${broker.port}`, token: tokens[0]!.token })
    const { topicId: secretId } = await admin.admin().createTopic({ name: 'secret' })
    await admin.close()
    const [shop, other] = await Promise.all([
      GroupClient.open(broker, tokens[1]!.token),
      GroupClient.open(broker, tokens[2]!.token),
    ])
    const failure = (asked: Promise<unknown>): Promise<string> =>
      asked.then(
        () => 'none',
        (error: unknown) => (error as Error).message,
      )
    expect(await failure(shop.join('a', { group: 'bank' }))).to.match(/^GROUP_AUTHORIZATION_FAILED/)
    expect(await failure(shop.join('a', { topics: ['secret'] }))).to.match(/^TOPIC_AUTHORIZATION_FAILED/)
    const joined = await shop.join('a', { group: 'shop-2', topics: [], pattern: '.*' })
    expect(new Set(joined.assigned.map((one) => one.topicId))).to.deep.equal(new Set([topicId]))
    const heartbeat = { group: 'shop-2', memberId: 'a', memberEpoch: joined.memberEpoch, idleMs: 0 }
    expect(await failure(other.ask('GroupHeartbeat', heartbeat))).to.match(/^GROUP_AUTHORIZATION_FAILED/)
    expect(await failure(shop.ask('GroupHeartbeat', heartbeat))).to.equal('none')
    const { groups } = await shop.ask('ListGroups', { prefix: '', after: '', limit: 0 })
    expect(groups.map(({ group }) => group)).to.deep.equal(['shop', 'shop-2'])
    // Groups of others come before and behind: `next` names none of them.
    const pages: string[] = []
    for (let after = ''; pages.length < 5; after = pages.at(-1)!) {
      const page = await shop.ask('ListGroups', { prefix: '', after, limit: 1 })
      pages.push(...page.groups.map(({ group }) => group), page.next)
      if (page.next === '') break
    }
    expect(pages).to.deep.equal(['shop', 'shop', 'shop-2', ''])
    const ofOthers = await shop.ask('ListGroups', { prefix: 'behin', after: '', limit: 1 })
    expect(ofOthers).to.deep.equal({ groups: [], next: '' })
    // What is said of a topic that it may not read is what is said of none.
    const unknownId = 'ab'.repeat(16)
    const offsets = [secretId, topicId, unknownId].map((id) => ({ ...offset(0, 1), topicId: id }))
    const commitOfShop = { group: 'shop-3', memberId: '', memberEpoch: -1, offsets }
    const { problems } = await shop.ask('CommitOffsets', commitOfShop)
    expect(problems.map(({ code, message }) => [errorNameOf(code), message])).to.deep.equal(
      [secretId, unknownId].map((id) => ['UNKNOWN_TOPIC_ID', `there is no partition 0 of topic id ${id}`]),
    )
    expect((await shop.ask('FetchOffsets', { group: 'shop-3', topicIds: [] })).offsets).to.have.lengthOf(1)
    for (const one of [shop, other]) one.raw.ws.terminate()
  })

  it('show only its own topics to each principal that shares them', async () => {
    const tokensFile = join(folder, 'shared.yaml')
    const roles = ['admin', 'consume', 'produce']
    const tokens = roles.map(() => createToken())
    const entries = roles.map((role, index) => ({
      name: role,
      tokenHash: `sha256:${tokens[index]!.tokenHash}`,
      roles: [role],
      ...(role === 'admin' ? {} : { topics: ['open', 'shop'] }),
    }))
    writeFileSync(tokensFile, JSON.stringify(entries), { mode: 0o600 })
    await crash({ tokensFile, dataFolder: join(folder, 'shared') })
    client = await GroupClient.open(broker, tokens[0]!.token)
    const admin = await connect({ server: `127.0.0.1:${broker.port}`, token: tokens[0]!.token })
    const ids: string[] = []
    for (const name of ['open', 'secret']) {
      ids.push((await admin.admin().createTopic({ name, partitions: 1 })).topicId)
      await admin.producer().send({ topic: name, value: name })
      await commit('shop', [{ ...offset(0, 0), topicId: ids.at(-1)!, metadata: name }])
    }
    await admin.close()
    await client.join('a', { topics: ['open', 'secret'], pattern: 'secret.*', sessionTimeoutMs: 120_000 })
    for (const [index, role] of roles.entries()) {
      const asker = await GroupClient.open(broker, tokens[index]!.token)
      const topics = role === 'admin' ? ['open', 'secret'] : ['open']
      const text = Buffer.from((await asker.ask('DescribeGroup', { group: 'shop' })).json).toString()
      expect(text.includes('secret'), text).to.equal(role === 'admin')
      expect(JSON.parse(text)).to.deep.nested.include({
        committedOffsets: topics.length,
        'members[0].topics': topics,
        'members[0].assigned.length': topics.length,
      })
      for (const topicIds of [[], ids]) {
        const { offsets } = await asker.ask('FetchOffsets', { group: 'shop', topicIds })
        expect(offsets.map(({ metadata }) => metadata)).to.deep.equal(topics)
      }
      const lag = await until(async () => (await asker.ask('GroupLags', { prefix: '', limit: 0 })).groups[0])
      expect(lag.lagRecords).to.equal(topics.length)
      asker.raw.ws.terminate()
    }
  })
})
