/**
 * What the console asks a gateway for: who it is, lists, the last hour.
 * Runs on: the test process, over fake shards.
 */
import { expect } from 'chai'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { codeOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'

describe('lists for the console', () => {
  let fixture: GatewayFixture
  let client: RawClient

  before(async () => {
    fixture = await GatewayFixture.open()
    client = await fixture.connect()
  })

  after(() => fixture.close())

  function listTopics(fields: Partial<codecs.ListTopicsRequest>) {
    const request = { query: '', sort: 'name', skip: 0, limit: 10, internal: false, points: 0, ...fields }
    return client.ask('ListTopics', (body) => codecs.writeListTopicsRequest(body, request))
  }

  it('return at most 500 at a time', async () => {
    for (const limit of [0, 501]) expect((await listTopics({ limit })).error?.code).to.equal(codeOf('INVALID_REQUEST'))
    const { error, body } = await listTopics({ limit: 500 })
    expect(error).to.equal(undefined)
    expect(codecs.readListTopicsResponse(new ByteReader(body)).items.map(({ name }) => name)).to.deep.equal(['t'])
  })

  it('return no more points than there are samples', async () => {
    expect((await listTopics({ points: 181 })).error?.message).to.include('points is 181; expected 0 to 180')
  })

  it('tell a client who it is', async () => {
    const { body } = await client.ask('DescribeSession')
    const session = codecs.readDescribeSessionResponse(new ByteReader(body))
    expect(session).to.deep.include({ principal: 'anonymous', isAdmin: true, seesBroker: true, topics: ['*'] })
    expect(session.connectionId).to.be.greaterThan(0)
  })

  it('tell what happened, and how the broker is now', async () => {
    await client.ask('DeleteTopic', (body) => codecs.writeDeleteTopicRequest(body, { name: 't' }))
    const { body } = await client.ask('GetHistory', (writer) => codecs.writeGetHistoryRequest(writer, { sinceMs: 0 }))
    const history = codecs.readGetHistoryResponse(new ByteReader(body))
    expect(history.isWhole).to.equal(true)
    expect(history.now).to.include({ connections: 1, produceP99Ms: -1, refused: 0 })
    expect(history.now.shards).to.have.length(1)
    expect(history.events.map(({ text, topic }) => [text, topic])).to.deep.equal([['Topic t was deleted', 't']])
  })
})
