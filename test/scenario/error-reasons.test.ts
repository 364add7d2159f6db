/**
 * Reasons reach a client from every thread of a broker, and clients of older protocol versions get no further bytes.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { sendChanges } from '#src/client/row-requests.js'
import { connect } from '#src/index.js'
import { askBroker } from '../support/console-client.js'
import { failureOf } from '../support/failures.js'
import { RawClient } from '../support/gateway-fixture.js'
import { type OidcFixture, startOidcFixture } from '../support/oidc-fixture.js'

describe('the reasons of errors', () => {
  let fixture: OidcFixture
  const signIn = async (name: string, claims = {}) =>
    connect({ server: fixture.server, token: await fixture.provider.sign(name, claims) })

  before(async () => (fixture = await startOidcFixture()))
  after(() => fixture.close())

  it('come from the metadata', async () => {
    const admin = fixture.root.admin()
    await admin.createTopic({ name: 'a.b' })
    const collision = await failureOf(admin.createTopic({ name: 'a_b' }))
    expect(collision).to.include({ name: 'TOPIC_ALREADY_EXISTS', reason: 'NAME_COLLISION', subject: 'a.b' })
    expect(await failureOf(admin.createTopic({ name: 'a.b' }))).not.to.have.property('reason')
    expect(await failureOf(admin.createTopic({ name: '__transaction_state' }))).to.include({ reason: 'INTERNAL_TOPIC' })
    const missing = await failureOf(askBroker(fixture.root, 'DeleteTopic', { name: '__transaction_state' }))
    expect(missing).to.include({ reason: 'INTERNAL_TOPIC_MISSING', subject: '__transaction_state' })
  })

  it('come with the remedy that fits them, not the usual one of their code', async () => {
    const admin = fixture.root.admin()
    const remedyOf = async (call: Promise<unknown>) => (await failureOf(call)).remedy
    const internal = '__consumer_offsets'
    await fixture.root.queue('delayed', { partitions: 2 }).create()
    const altered = await failureOf(admin.alterTopicConfig(internal, { 'max.compaction.lag.ms': 500 }))
    expect(altered.message).to.match(/belongs to the broker$/)
    expect(altered.remedy).to.match(/^Only the broker changes its own topics/)
    expect(await remedyOf(admin.createTopic({ name: '__transaction_state' }))).to.match(/^Choose another name/)
    expect(await remedyOf(admin.alterTopicConfig('delayed', { 'delay.max.ms': 0 }))).to.match(/^Set it to 1 /)
    expect(await remedyOf(fixture.root.producer().send({ topic: internal, value: '' }))).to.match(/topic of your own/)
  })

  it('come from a quota', async () => {
    const row = { user: 'oidc:alice', values: { controller_mutation_rate: 0.001 } }
    await sendChanges(fixture.root, [{ table: 'quotas', action: 'edit', row }])
    const alice = await signIn('alice')
    await alice.admin().createTopic({ name: 'first' })
    const refusal = await failureOf(alice.admin().createTopic({ name: 'second' }))
    await alice.close()
    expect(refusal).to.include({ name: 'THROTTLING_QUOTA_EXCEEDED', reason: 'ABOVE_QUOTA' })
  })

  it('come from a sign-in', async () => {
    expect(await failureOf(signIn('shop', { exp: 1 }))).to.include({ reason: 'PROVIDER_TOKEN_EXPIRED' })
    expect(await failureOf(signIn('shop', { aud: 'other' }))).to.include({ reason: 'PROVIDER_TOKEN_REFUSED' })
  })

  it('follow an error and a Failure from protocol version 5 on', async () => {
    const token = await fixture.provider.sign('shop', { exp: 1 })
    for (const [protocolVersion, expected] of [
      [4, undefined],
      [5, { reason: 'PROVIDER_TOKEN_EXPIRED', subject: '' }],
    ] as const) {
      const client = new RawClient(new WebSocket(`ws://${fixture.server}`, 'streambus.v1'))
      await client.opened
      const out = new FrameWriter()
      void client.put(out, 'Hello', (body) => codecs.writeHelloRequest(body, { protocolVersion, clientName: 'test' }))
      const answer = client.put(out, 'Authenticate', (body) =>
        codecs.writeAuthenticateRequest(body, { mechanism: 'TOKEN', token }),
      )
      client.send(out.view())
      await client.closed
      const failure = new ByteReader(client.messages.find(({ api }) => api === codecs.Api.Failure)!.body)
      codecs.readFailurePush(failure)
      for (const rest of [new ByteReader((await answer).body), failure]) {
        expect(rest.remainingBytes > 0 ? codecs.readErrorDetail(rest) : undefined).to.deep.equal(expected)
      }
    }
  })
})
