/**
 * Small requests with much work or large answers: what they ask for is bounded, and others are answered meanwhile.
 * Runs on: the test process, over a fake shard.
 */
import { expect } from 'chai'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { type Answer, apiOf, codeOf, frontEnds, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'
import { until } from '../../support/until.js'

describe('requests that ask for much', () => {
  let fixture: GatewayFixture
  let client: RawClient

  async function open(options: Parameters<typeof GatewayFixture.open>[0] = {}): Promise<void> {
    fixture = await GatewayFixture.open(options)
    client = await fixture.connect()
  }

  const realLimits = { ...fixedLimits }
  afterEach(() => void Object.assign(fixedLimits, realLimits))
  afterEach(() => fixture.close())

  const metadataOf = (names: readonly string[]): Promise<Answer> =>
    client.ask('Metadata', (body) => codecs.writeMetadataRequest(body, { all: names.length === 0, names }))

  const pings = (count: number): Uint8Array => {
    const writer = new FrameWriter()
    for (let index = 0; index < count; index++) {
      writer.begin(apiOf('Ping'), 0, 0)
      writer.end()
    }
    return writer.view()
  }

  it('get each topic once, however often they name it', async () => {
    await open()
    const { body } = await metadataOf(Array.from({ length: 10_000 }, () => 't'))
    expect(codecs.readMetadataResponse(new ByteReader(body)).topics.length).to.equal(1)
    const json = await fixture.connect('streambus.json.v1')
    expect((await json.json({ op: 'metadata', topics: ['t', 't', 'none'] }))['topics'].length).to.equal(1)
  })

  it('refuses more than 10,000 names, and a request of more than 1 MiB', async () => {
    await open()
    const long = 'x'.repeat(249)
    for (const names of [Array.from({ length: 10_001 }, () => ''), Array.from({ length: 5000 }, () => long)]) {
      expect((await metadataOf(names)).error?.code).to.equal(codeOf('INVALID_REQUEST'))
    }
  })

  it('refuses an answer with more than 100,000 partitions', async () => {
    await open({ partitions: 100_001 })
    const { error } = await metadataOf([])
    expect(error?.code).to.equal(codeOf('INVALID_REQUEST'))
    expect(error?.message).to.contain('100001 partitions')
  })

  it('answers others while one connection has a frame full of requests', async () => {
    await open()
    const other = await fixture.connect()
    const count = 200_000
    client.send(pings(count))
    await client.until(() => client.messages.length > 0)
    await other.ask('Ping')
    expect(client.messages.length).to.be.lessThan(count)
    await client.until(() => client.messages.length === count)
  })

  function stopTurns(): void {
    const { turns } = fixture.gateway.services.context.router
    turns.tryEnter = () => false
    turns.wait = () => undefined
  }

  it('closes a connection with too many waiting frames, however small', async () => {
    await open()
    stopTurns()
    Object.assign(fixedLimits, { waitingFrames: 10 })
    client.send(pings(5000))
    for (let index = 0; index < 10; index++) client.send(Uint8Array.of(0))
    expect((await client.closed).code).to.equal(4429)
  })

  async function pileUp(frontEnd: 'uws' | 'ws'): Promise<void> {
    // The test looks at the socket itself, which must therefore be on this thread.
    await open({ config: { frontEnd, maxFrameBytes: 64 * 1024 } })
    stopTurns()
    for (let index = 0; index < 3; index++) client.send(pings(5000))
  }

  it('stops reading a connection whose requests pile up', async () => {
    await pileUp('ws')
    const [session]: Iterable<any> = fixture.gateway['connections'].all
    await until(() => session.socket.ws.isPaused)
    expect(session.inbox.heldBytes).to.be.within(60_000, 3 * 64 * 1024)
    expect(session.isClosed).to.equal(false)
  })

  if (frontEnds.includes('uws')) {
    it("closes it on uws, which can't stop reading", async () => {
      await pileUp('uws')
      expect((await client.closed).code).to.equal(4429)
      expect(client.failure()?.code).to.equal(codeOf('THROTTLING_QUOTA_EXCEEDED'))
    })
  }
})
