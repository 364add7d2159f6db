/**
 * A broker in memory and a client of it, which a suite's hooks start and end.
 * Runs on: the test process. Touches: loopback.
 */
import { type Client, connect } from '#src/client/index.js'
import { FakeBroker } from './fake-broker.js'

export let broker: FakeBroker
export let client: Client

export function useFakePair(scope: 'test' | 'suite'): void {
  const [begin, end] = scope === 'test' ? [beforeEach, afterEach] : [before, after]
  begin(async () => {
    broker = await FakeBroker.start()
    client = await connect({ server: broker.address })
  })
  end(async () => {
    await client.close()
    await broker.stop()
  })
}
