/**
 * Which subscriptions ClusterStatus names as the slowest.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import { Principal } from '#core/frontend/auth/principal.js'
import { slowSubscriptions, type SlowSources, type Subscribed } from '#src/broker/gateway/slow-subscriptions.js'

type State = 'tail' | 'behind' | 'blocked'

function sessionOf(
  name: string,
  ...subscriptions: [partitionId: number, nextOffset: number, state: State][]
): Subscribed {
  return {
    principal: new Principal({ name, roles: ['consume'], topics: ['*'] }, name),
    remoteAddress: '10.0.0.7',
    subscriptions: new Map(
      subscriptions.map(([partitionId, nextOffset, state], id) => [id, { partitionId, nextOffset, state }]),
    ),
  }
}

const placeOf = (partitionId: number) =>
  ({ topic: { name: 'orders' }, partition: { partition: partitionId } }) as unknown as PartitionPlace
const slowestOf = (sessions: Subscribed[], endOf: SlowSources['endOf'] = () => Promise.resolve(100)) =>
  slowSubscriptions({ sessions, placeOf, endOf })

describe('slowSubscriptions', () => {
  it('names who is behind, the slowest first', async () => {
    const shop = sessionOf('shop', [1, 90, 'behind'], [2, 5, 'blocked'], [3, 100, 'blocked'], [4, 0, 'tail'])
    const common = { topic: 'orders', address: '10.0.0.7' }
    expect(await slowestOf([shop, sessionOf('stock', [1, 50, 'blocked'])])).to.deep.equal([
      { ...common, partition: 2, principal: 'shop', nextOffset: 5, lag: 95 },
      { ...common, partition: 1, principal: 'stock', nextOffset: 50, lag: 50 },
      { ...common, partition: 1, principal: 'shop', nextOffset: 90, lag: 10 },
    ])
  })

  it('names twenty at most, and asks for 400 partitions at most', async () => {
    let asked = 0
    const sessions = Array.from({ length: 1000 }, (_, id) => sessionOf('shop', [id, 0, 'blocked']))
    const slowest = await slowestOf(sessions, (id) => Promise.resolve(++asked && id))
    expect(asked).to.equal(400)
    expect(slowest.map(({ lag }) => lag)).to.deep.equal(Array.from({ length: 20 }, (_, index) => 399 - index))
  })

  it('leaves out partitions whose shard refuses or does not answer', async () => {
    const sessions = [sessionOf('shop', [1, 0, 'blocked'], [2, 0, 'blocked'], [3, 0, 'blocked'])]
    const slowest = await slowestOf(sessions, (id) => {
      if (id === 1) return Promise.reject(new Error('offline'))
      return id === 2 ? new Promise(() => undefined) : Promise.resolve(7)
    })
    expect(slowest.map(({ partition }) => partition)).to.deep.equal([3])
  })
})
