/**
 * What clients share: no client's fetches keep the subscriptions of others waiting, or take all the memory for them.
 * Runs on: the test process, over fake shards.
 */
import { expect } from 'chai'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { Usage } from '#core/frontend/connections/usage.js'
import { type Answer, batchOf, codeOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'

const throttled = codeOf('THROTTLING_QUOTA_EXCEEDED')
/** Longer than a test may take: one that waits for these fetches never ends. */
const maxFetchWaitMs = 600_000
const waiting = { partitionId: 0, offset: 0, maxBytes: 1000, minBytes: 1, maxWaitMs: maxFetchWaitMs }
const tokens = { greedy: createToken(), other: createToken() }
const entryOf = (name: keyof typeof tokens) => ({
  name,
  roles: ['consume', 'produce'] as const,
  topics: ['t'],
  tokenHash: tokens[name].tokenHash,
  certificateName: undefined,
})
const table = new TokenTable([entryOf('greedy'), entryOf('other')], tokenHashing)

describe('limits that clients share', () => {
  let fixture: GatewayFixture
  afterEach(() => fixture.close())

  /** In one frame, so that the broker looks at all of them before it answers any. */
  function fetchAtOnce(client: RawClient, count: number): Promise<Answer>[] {
    const writer = new FrameWriter()
    const fetch = () => client.put(writer, 'Fetch', (body) => codecs.writeFetchRequest(body, waiting))
    const answers = Array.from({ length: count }, fetch)
    client.send(writer.view())
    return answers
  }

  it('deliver to subscribers at once, however many fetches of another client wait', async () => {
    fixture = await GatewayFixture.open({ shard: { replyRingBytes: 256 * 1024 }, config: { maxFetchWaitMs } })
    const [greedy, subscriber] = [await fixture.connect(), await fixture.connect()]
    void fetchAtOnce(greedy, 2000)
    await greedy.ask('Ping')
    await subscriber.subscribe({ subscriptionId: 1, partitionId: 1, offset: -1, creditBytes: 1 << 20 })
    for (let count = 1; count <= 5; count++) {
      await subscriber.produce(1, batchOf(1))
      await subscriber.until(() => subscriber.deliveries().length === count)
    }
  })

  it('leave half of all fetches to other principals, and free them with the connection', async () => {
    fixture = await GatewayFixture.open({ tokens: table, config: { maxFetches: 20 } })
    const { client: greedy } = await fixture.authenticate(tokens.greedy.token)
    const refused = fetchAtOnce(greedy, 15).slice(10)
    for (const answer of refused) expect((await answer).error?.code).to.equal(throttled)
    const { client: other } = await fixture.authenticate(tokens.other.token)
    expect((await other.fetch({ ...waiting, minBytes: 0 })).error).to.equal(undefined)
    greedy.ws.terminate()
    while (fixture.gateway.connectionCount > 1) await new Promise((resolve) => setImmediate(resolve))
    const { client: again } = await fixture.authenticate(tokens.greedy.token)
    expect((await again.fetch({ ...waiting, minBytes: 0 })).error).to.equal(undefined)
  })

  it('hold for subscriptions that are asked for at the same time', async () => {
    fixture = await GatewayFixture.open({ config: { maxSubscriptionsPerConnection: 4, maxSubscriptions: 6 } })
    const subscribeAtOnce = async (client: RawClient) => {
      const writer = new FrameWriter()
      const answers = Array.from({ length: 8 }, (_, subscriptionId) => {
        const request = { subscriptionId, partitionId: 0, offset: -1, creditBytes: 1000 }
        return client.put(writer, 'Subscribe', (body) => codecs.writeSubscribeRequest(body, request))
      })
      client.send(writer.view())
      return (await Promise.all(answers)).filter(({ error }) => error === undefined).length
    }
    const first = await fixture.connect()
    expect(await subscribeAtOnce(first)).to.equal(4)
    expect(await subscribeAtOnce(await fixture.connect())).to.equal(2)
    await first.ask('Unsubscribe', (body) => codecs.writeUnsubscribeRequest(body, { subscriptionId: 0 }))
    expect(await subscribeAtOnce(await fixture.connect())).to.equal(1)
  })
})

describe('Usage', () => {
  it('is full for one principal at half, and for all at the whole', () => {
    const all = new Usage()
    const [one, two, three] = [new Usage(all), new Usage(all), new Usage(all)]
    one.addFetches(5)
    expect([one.isFull('fetches', 10), two.isFull('fetches', 10), all.isFull('fetches', 10)]).to.eql([
      true,
      false,
      false,
    ])
    two.addFetches(5)
    expect([three.isFull('fetches', 10), all.isFull('fetches', 10)]).to.eql([true, true])
    one.addFetches(-5)
    expect([one.isFull('fetches', 10), three.isFull('subscriptions', 10)]).to.eql([false, false])
  })
})
