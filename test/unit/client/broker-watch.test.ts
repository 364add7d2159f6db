/**
 * The stream client's watch, with a carrier whose brokers answer or stay silent as the test says.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BrokerWatch } from '#src/client/streams/broker-watch.js'
import { Brokers } from '#src/client/streams/brokers.js'
import { Scope } from '#src/client/streams/scope.js'
import { until } from '../../support/until.js'

describe("the watch of a stream client's brokers", () => {
  const [working, silent] = ['http://127.0.0.1:1', 'http://127.0.0.1:2']
  const carrier = {
    send: ({ server }) => (server === working ? Promise.resolve({ status: 200 }) : new Promise(() => {})),
    close() {},
  } as never
  let watch: BrokerWatch
  afterEach(() => watch.stop())

  for (const servers of [
    [working, silent],
    [silent, working],
  ]) {
    it(`leaves the silent one beside the ${servers[0] === working ? 'older' : 'newer'} request`, async () => {
      watch = new BrokerWatch(new Brokers({ servers }), carrier, () => carrier)
      const scopes = new Map(servers.map((server) => [server, new Scope()]))
      for (const [server, scope] of scopes) {
        const heard = watch.add({ server, method: 'GET', target: '/s', headers: {}, isLive: true } as never, scope)
        if (server === working) heard()
      }
      await until('the request is aborted', () => scopes.get(silent)!.signal.aborted)
      expect(scopes.get(working)!.signal.aborted).to.equal(false)
    })
  }
})
