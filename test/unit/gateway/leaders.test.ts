/**
 * What a broker in a cluster says about leaders, and to whom.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { codeOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'

describe('a broker in a cluster', () => {
  const { token, tokenHash } = createToken()
  let fixture: GatewayFixture
  let isUp = true
  const listeners: (() => void)[] = []
  const announce = () => listeners.forEach((listener) => listener())

  before(async () => {
    const entry = { name: 'shop', roles: ['consume'], topics: ['t'], tokenHash, certificateName: undefined } as const
    const leaders = {
      of: () => ({ brokerId: -1, term: 0, inSync: [] }),
      isUp: () => isUp,
      onChange: (listener: () => void) => listeners.push(listener),
    }
    fixture = await GatewayFixture.open({
      leaders,
      moreTopics: ['hidden'],
      tokens: new TokenTable([entry], tokenHashing),
    })
  })
  after(() => fixture.close())

  async function greeted(protocolVersion: number, given = token): Promise<RawClient> {
    const client = await fixture.dial(['streambus.v1'])
    const writer = new FrameWriter()
    void client.put(writer, 'Hello', (body) => codecs.writeHelloRequest(body, { protocolVersion, clientName: '' }))
    const login = { mechanism: 'TOKEN', token: given }
    const answered = client.put(writer, 'Authenticate', (body) => codecs.writeAuthenticateRequest(body, login))
    client.send(writer.view())
    await answered
    return client
  }

  const pushesTo = ({ messages }: RawClient) =>
    messages
      .filter(({ api }) => api === codecs.Api.Leaders)
      .map(({ body }) => codecs.readLeadersPush(new ByteReader(body)))

  it('pushes each change once, to authenticated connections of version 3 only', async () => {
    const [current, old, stranger] = [await greeted(3), await greeted(2), await greeted(3, 'wrong')]
    expect(pushesTo(current)).to.have.length(1)
    isUp = false
    announce()
    announce()
    for (const client of [current, old]) await client.ask('Ping', () => {})
    expect(pushesTo(current).map(({ unreachable }) => unreachable)).to.deep.equal([[], [0]])
    expect([...pushesTo(old), ...pushesTo(stranger)]).to.deep.equal([])
  })

  it('refuses a partition that it does not know yet with an error that the client knows to retry', async () => {
    const request = { partitionId: 99, timestampMs: -1 }
    for (const [version, name] of [
      [2, 'NETWORK_EXCEPTION'],
      [3, 'NOT_LEADER_OR_FOLLOWER'],
    ] as const) {
      const client = await greeted(version)
      const { error } = await client.ask('ListOffsets', (body) => codecs.writeListOffsetsRequest(body, request))
      expect(error?.code).to.equal(codeOf(name))
    }
  })

  it('locates no topic that the principal may not see', async () => {
    const client = await greeted(3)
    const locate = (name: string) => client.ask('LocateTopic', (body) => codecs.writeLocateTopicRequest(body, { name }))
    expect((await locate('t')).error).to.equal(undefined)
    expect((await locate('hidden')).error?.code).to.equal(codeOf('TOPIC_AUTHORIZATION_FAILED'))
  })
})
