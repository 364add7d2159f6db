/**
 * What admins and others see of connections, and what admins may do to them.
 * Runs on: the test process, over fake shards.
 */
import { expect } from 'chai'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import { Principal, type Role } from '#core/frontend/auth/principal.js'
import { type TokenEntry, TokenTable } from '#core/frontend/auth/token-table.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { apiOf, batchOf, codeOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'

const secrets = { mara: createToken(), shop: createToken(), board: createToken() }
const entries = [
  entryOf('mara', ['admin'], []),
  entryOf('shop', ['produce', 'consume'], ['t']),
  entryOf('board', ['consume'], ['*']),
]

function entryOf(name: keyof typeof secrets, roles: readonly Role[], topics: readonly string[]): TokenEntry {
  return { name, roles, topics, tokenHash: secrets[name].tokenHash, certificateName: undefined }
}

describe('connections', () => {
  let fixture: GatewayFixture

  beforeEach(async () => {
    fixture = await GatewayFixture.open({ tokens: new TokenTable(entries, tokenHashing) })
  })

  afterEach(() => fixture.close())

  const open = async (name: keyof typeof secrets): Promise<RawClient> =>
    (await fixture.authenticate(secrets[name].token)).client

  async function list(client: RawClient, rest: Partial<codecs.ListConnectionsRequest> = {}) {
    const request = { query: '', onlySlow: false, skip: 0, limit: 100, ...rest }
    const { body } = await client.ask('ListConnections', (writer) =>
      codecs.writeListConnectionsRequest(writer, request),
    )
    return codecs.readListConnectionsResponse(new ByteReader(body))
  }

  const idOf = async (admin: RawClient, name: string): Promise<number> =>
    (await list(admin, { query: name })).items.find(({ principal }) => principal === name)!.connectionId

  const framesOf = (client: RawClient): codecs.ConnectionFramesPush[] =>
    client.messages
      .filter(({ api }) => api === apiOf('ConnectionFrames'))
      .map(({ body }) => codecs.readConnectionFramesPush(new ByteReader(body)))

  const attach = (client: RawClient, connectionId: number) =>
    client.ask('AttachConnection', (body) => codecs.writeAttachConnectionRequest(body, { connectionId }))

  it('are listed, newest first, searched by name, address and program', async () => {
    const admin = await open('mara')
    await open('shop')
    await open('board')
    const { open: count, slow, total, items } = await list(admin)
    expect({ count, slow, total }).to.deep.equal({ count: 3, slow: 0, total: 3 })
    expect(items.map(({ principal }) => principal)).to.deep.equal(['board', 'shop', 'mara'])
    expect(items[0]).to.include({ clientName: 'test', subprotocol: 'streambus.v1', state: 'keeps up', creditShare: -1 })
    expect((await list(admin, { query: 'SHOP' })).total).to.equal(1)
    expect((await list(admin, { query: '127.0.0.1' })).total).to.equal(3)
    expect((await list(admin, { onlySlow: true })).total).to.equal(0)
    expect((await list(admin, { skip: 1, limit: 1 })).items.map(({ principal }) => principal)).to.deep.equal(['shop'])
  })

  async function find(client: RawClient, rest: Partial<codecs.FindConnectionsRequest> = {}) {
    const request = { query: '', onlySlow: false, skip: 0, limit: 100, ...rest }
    const { body } = await client.ask('FindConnections', (writer) =>
      codecs.writeFindConnectionsRequest(writer, request),
    )
    return codecs.readFindConnectionsResponse(new ByteReader(body))
  }

  /** Stands in for so many open HTTP requests of `board`. */
  function addHttpCalls(count: number): void {
    const principal = new Principal({ name: 'board', roles: ['consume'], topics: ['*'] }, '')
    const idle = { unsentBytes: -1, isFull: false, hasWaitingRequests: false, subscriptions: new Map() }
    const call = {
      ...idle,
      principal,
      remoteAddress: '::1',
      clientName: 'curl',
      openedMs: 0,
      protocol: 'HTTP',
    } as const
    fixture.gateway.services.connections.callLists[0] = () =>
      Array.from({ length: count }, (_, connectionId) => ({ ...call, connectionId, traffic: new ConnectionTraffic(0) }))
  }

  it('of all protocols are found only by admins and their own principal', async () => {
    addHttpCalls(1)
    const seen: string[][] = []
    for (const name of ['shop', 'board', 'mara'] as const) {
      const { items } = await find(await open(name))
      seen.push(items.map(({ protocol, connection }) => `${connection.principal} ${protocol}`))
    }
    expect(seen).to.deep.equal([
      ['shop WebSocket'],
      ['board WebSocket', 'board HTTP'],
      ['mara WebSocket', 'board WebSocket', 'shop WebSocket', 'board HTTP'],
    ])
  })

  it('are listed up to a limit, and the search finds the others', async () => {
    const most = fixedLimits.foundConnections
    addHttpCalls(most + 50)
    const admin = await open('mara')
    const { found, total, items } = await find(admin, { skip: most - 10 })
    expect([found, total, items.length]).to.deep.equal([most + 51, most, 10])
    expect((await find(admin, { query: 'http3@' })).total).to.equal(1)
  })

  it('say so if the Kafka thread does not answer', async () => {
    fixture.gateway.services.connections.workers.push(() => Promise.resolve(undefined))
    expect((await find(await open('mara'))).missingBrokers).to.have.length(1)
  })

  it('of others are for admins', async () => {
    const admin = await open('mara')
    const shop = await open('shop')
    await open('shop')
    await open('board')
    expect((await list(shop)).items.map(({ principal }) => principal)).to.deep.equal(['shop', 'shop'])
    const connectionId = await idOf(admin, 'board')
    const describe = (client: RawClient) =>
      client.ask('DescribeConnection', (body) => codecs.writeDescribeConnectionRequest(body, { connectionId }))
    expect((await describe(shop)).error?.code).to.equal(codeOf('UNKNOWN_CONNECTION'))
    const { connection, roles, topics } = codecs.readDescribeConnectionResponse(
      new ByteReader((await describe(admin)).body),
    )
    expect(connection.principal).to.equal('board')
    expect({ roles, topics }).to.deep.equal({ roles: ['consume'], topics: ['*'] })
  })

  it('can be watched by an admin, who sees messages and never what is in records or logins', async () => {
    const admin = await open('mara')
    const shop = await open('shop')
    await attach(admin, await idOf(admin, 'shop'))
    const subscription = { subscriptionId: 1, partitionId: 2, offset: -1, creditBytes: 2048 }
    await shop.ask('Subscribe', (body) => codecs.writeSubscribeRequest(body, subscription))
    await shop.ask('Produce', (body) =>
      codecs.writeProduceRequest(body, { partitionId: 2, acks: -1, batch: batchOf(3) }),
    )
    void shop.ask('Authenticate', (body) =>
      codecs.writeAuthenticateRequest(body, { mechanism: 'TOKEN', token: secrets.shop.token }),
    )
    const seen = () => framesOf(admin).flatMap(({ frames }) => frames)
    await admin.until(() => seen().some(({ name }) => name === 'Authenticate'))
    const told = seen().map(({ name, text, isSent }) => `${isSent ? '<' : '>'} ${name} ${text}`.trim())
    expect(told.slice(0, 3)).to.deep.equal([
      '> Subscribe t 2 from the end, 2.00 KiB of credit',
      '< Subscribe',
      `> Produce t 2: 3 records, ${batchOf(3).length} B`,
    ])
    expect(told).to.include(`< Delivery t 2, 0 to 2: 3 records, ${batchOf(3).length} B`)
    expect(told).to.include('> Authenticate')
    expect(fixture.audit.map(({ operation, principal }) => `${principal} ${operation}`)).to.include(
      'mara AttachConnection',
    )
  })

  it('are watched until they end, or the admin looks away', async () => {
    const admin = await open('mara')
    const [shop, board] = [await open('shop'), await open('board')]
    await attach(admin, await idOf(admin, 'shop'))
    await attach(admin, await idOf(admin, 'board'))
    // Only the last one.
    await shop.ask('Ping')
    await board.ask('Ping')
    await admin.until(() => framesOf(admin).length > 0)
    const boardId = await idOf(admin, 'board')
    expect(framesOf(admin).every(({ connectionId }) => connectionId === boardId)).to.equal(true)
    board.ws.close()
    await admin.until(() => framesOf(admin).at(-1)!.isOver)
    expect((await attach(admin, boardId)).error?.code).to.equal(codeOf('UNKNOWN_CONNECTION'))
    expect((await attach(admin, 0)).error).to.equal(undefined)
  })

  it('can be watched and closed by nobody else', async () => {
    const [admin, shop] = [await open('mara'), await open('shop')]
    const connectionId = await idOf(admin, 'shop')
    expect((await attach(shop, connectionId)).error?.code).to.equal(codeOf('CLUSTER_AUTHORIZATION_FAILED'))
    const close = (client: RawClient) =>
      client.ask('CloseConnection', (body) => codecs.writeCloseConnectionRequest(body, { connectionId }))
    expect((await close(shop)).error?.code).to.equal(codeOf('CLUSTER_AUTHORIZATION_FAILED'))
    expect((await close(admin)).error).to.equal(undefined)
    expect((await shop.closed).code).to.equal(4503)
    expect(shop.failure()).to.deep.include({ code: codeOf('CONNECTION_CLOSED') })
    expect((await close(admin)).error?.code).to.equal(codeOf('UNKNOWN_CONNECTION'))
  })

  it('are watched by a limited number of admins', async () => {
    const admins = await Promise.all(Array.from({ length: fixedLimits.attachments + 1 }, () => open('mara')))
    const connectionId = await idOf(admins[0]!, 'mara')
    const answers = []
    for (const admin of admins) answers.push((await attach(admin, connectionId)).error?.code)
    expect(answers.pop()).to.equal(codeOf('THROTTLING_QUOTA_EXCEEDED'))
    expect(answers.every((code) => code === undefined)).to.equal(true)
  })

  it('get a history of what their principals may know', async () => {
    const [admin, shop] = [await open('mara'), await open('shop')]
    for (const name of ['t', 'payments']) {
      const { error } = await admin.ask('DeleteTopic', (body) => codecs.writeDeleteTopicRequest(body, { name }))
      expect(error).to.equal(undefined)
    }
    const historyOf = async (client: RawClient) => {
      const { body } = await client.ask('GetHistory', (writer) => codecs.writeGetHistoryRequest(writer, { sinceMs: 0 }))
      const { isWhole, now, events } = codecs.readGetHistoryResponse(new ByteReader(body))
      return { isWhole, connections: now.connections, texts: events.map(({ text, principal }) => [principal, text]) }
    }
    expect(await historyOf(admin)).to.deep.equal({
      isWhole: true,
      connections: 2,
      texts: [
        ['mara', 'mara deleted topic t'],
        ['mara', 'mara deleted topic payments'],
      ],
    })
    const ofShop = { isWhole: false, connections: 0, texts: [['', 'Topic t was deleted']] }
    expect(await historyOf(shop)).to.deep.equal(ofShop)
  })
})
