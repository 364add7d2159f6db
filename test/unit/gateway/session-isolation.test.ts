/**
 * An error while a session is answered ends that session only: each way in which shards reach sessions is made to
 * throw.
 * Runs on: the test process, over a fake shard.
 */
import { expect } from 'chai'
import type { GatewayContext } from '#src/broker/gateway/gateway-context.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { batchOf, codeOf, GatewayFixture, type RawClient } from '../../support/gateway-fixture.js'

interface Inside {
  readonly context: GatewayContext
  readonly services: FrontEndServices
}

/** Makes a shard refuse what comes, so that `errorOf` is called. */
const refuseAll = (fixture: GatewayFixture): void => fixture.shards[0]!.removePartition(0)
const fail = (): never => {
  throw new Error('planted')
}

type Provoke = (fixture: GatewayFixture, client: RawClient, other: RawClient) => void

const ways: readonly (readonly [string, 'errorOf' | 'sent', Provoke])[] = [
  [
    'a refused Produce',
    'errorOf',
    (fixture, client) => {
      refuseAll(fixture)
      if (client.ws.protocol === 'streambus.v1') void client.produce(0, batchOf(1))
      else client.sendJson({ op: 'produce', topic: 't', partition: 0, value: 1 })
    },
  ],
  [
    'a refused Fetch',
    'errorOf',
    (fixture, client) => {
      refuseAll(fixture)
      fetch(client)
    },
  ],
  ['the end of a subscription', 'errorOf', refuseAll],
  ['a Fetch', 'sent', (_fixture, client) => fetch(client)],
  // Without acknowledgement: the delivery is the first to be sent.
  ['a delivery', 'sent', (_fixture, _client, other) => void other.produce(0, batchOf(1), 0)],
]

function fetch(client: RawClient): void {
  if (client.ws.protocol === 'streambus.v1') {
    void client.fetch({ partitionId: 0, offset: 0, maxBytes: 1000, minBytes: 0, maxWaitMs: 0 })
  } else client.sendJson({ op: 'fetch', topic: 't', partition: 0, offset: 0 })
}

describe('an error in an answer', () => {
  for (const protocol of ['streambus.v1', 'streambus.json.v1']) {
    for (const [name, method, provoke] of ways) {
      it(`ends only the connection of ${name} on ${protocol}`, async () => {
        const fixture = await GatewayFixture.open()
        const other = await fixture.connect()
        const client = await fixture.connect(protocol)
        if (protocol === 'streambus.v1') {
          await client.subscribe({ subscriptionId: 1, partitionId: 0, offset: -1, creditBytes: 1000 })
        } else await client.json({ op: 'subscribe', topic: 't', partition: 0 })
        const { services, context } = fixture.gateway as unknown as Inside
        if (method === 'errorOf') services.errorOf = fail
        else {
          const { metrics } = context
          const { sent } = metrics
          metrics.sent = () => {
            metrics.sent = sent
            fail()
          }
        }
        provoke(fixture, client, other)
        expect((await client.closed).code).to.equal(4500)
        expect((await other.ask('Ping')).error).to.equal(undefined)
        expect(client.failure()?.code).to.equal(codeOf('UNKNOWN_SERVER_ERROR'))
        await fixture.close()
      })
    }
  }
})
