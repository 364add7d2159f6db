/**
 * Turns on the main thread: senders go one after the other, however many turns one of them wants.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { TimeSlicer } from '#core/frontend/requests/time-slicer.js'
import { eventLoop } from '#src/broker/gateway/event-loop.js'
import { anonymous, Principal, senderOf } from '#core/frontend/auth/principal.js'

describe('turns on the main thread', () => {
  it('alternate between senders', async () => {
    const turns = new TimeSlicer(eventLoop)
    const order: string[] = []
    const take = (sender: string, name: string) => turns.next(sender).then(() => order.push(name))
    await Promise.all([take('a', 'a1'), take('a', 'a2'), take('a', 'a3'), take('b', 'b1'), take('b', 'b2')])
    expect(order).to.deep.equal(['a1', 'b1', 'a2', 'b2', 'a3'])
  })

  it('are shared by all connections of a principal; without tokens each connection has its own', () => {
    const principalOf = () => ({ principal: new Principal({ name: 'shop', roles: ['produce'], topics: ['*'] }, 'a') })
    expect(senderOf(principalOf())).to.equal(senderOf(principalOf()))
    expect(senderOf({ principal: anonymous })).to.not.equal(senderOf({ principal: anonymous }))
  })
})
