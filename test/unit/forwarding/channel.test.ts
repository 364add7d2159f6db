/**
 * What passes between the front ends of two brokers, and what never reaches a shard.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { ChannelAdapter } from '#core/frontend/forwarding/channel-adapter.js'
import { Channel } from '#core/frontend/forwarding/channel.js'
import { holdsWholeBatches } from '#core/frontend/forwarding/fetch-message.js'
import { coordinateMessage } from '#core/frontend/forwarding/group-messages.js'
import { messageOf, MessageType } from '#core/frontend/forwarding/message.js'
import type { CoordinatorCaller, GroupSender } from '#core/frontend/groups/group-proxy.js'
import type { FrontEndServices } from '#core/frontend/requests/front-end-services.js'
import { RequestType } from '#core/threads/mailbox/shard-frames.js'
import { Grant } from '#core/coordinators/common/grant.js'

const nothing = (): void => undefined
const principal = { name: 'line\nbreak', readable: Grant.fromStrings(['orders.']) }
const caller = { principal, remoteAddress: '10.0.0.1' } as unknown as CoordinatorCaller
const requestOf = (connection: number) =>
  coordinateMessage({ caller, connection, partitionId: 0, api: 1, body: Uint8Array.of(10) })

/** A channel that leads back to itself when `deliver` is called. Partition 1 is internal. */
function loop() {
  const packets: Uint8Array[] = []
  const senders: GroupSender[] = []
  const events: unknown[] = []
  const proxy = { produce: () => 0, request: () => 0, largestBatchBytes: 1000 }
  const services = {
    context: {
      isStopping: () => false,
      loop: { nowMs: () => 0 },
      router: { shardFor: () => ({ proxy }), flushShards: nothing, fetches: { startHere: nothing } },
      cluster: { image: () => ({ partitionById: (id: number) => ({ topic: { isInternal: id === 1 } }) }) },
    },
    admission: { ruleAgainst: nothing },
    groups: {
      sendHere: (sender: GroupSender) => new Promise(() => senders.push(sender)),
      notify: (...event: unknown[]) => events.push(event),
    },
  }
  const channel: Channel = new Channel(1, {
    sendPacket: (packet) => packets.push(packet),
    onReady: nothing,
    onDrain: nothing,
    onMessage: (id, message) => adapter.take(id, message),
  })
  const adapter = new ChannelAdapter(channel, services as unknown as FrontEndServices)
  const deliver = async (): Promise<void> => {
    for (await Promise.resolve(); packets.length > 0; await Promise.resolve()) channel.receive(packets.shift()!)
  }
  return { channel, adapter, senders, events, deliver }
}

describe('a channel between front ends', () => {
  it('is full until the other side has taken the bytes', async () => {
    const { channel, deliver } = loop()
    channel.send(0, messageOf(MessageType.produce, 0, 0, 0, new Uint8Array(peerLimits.forwardedBytes)))
    expect(channel.isFull).to.equal(true)
    await deliver()
    expect(channel.isFull).to.equal(false)
  })

  it('is full for fetches and for other requests apart', () => {
    const { channel } = loop()
    channel.send = nothing
    for (let left = peerLimits.forwardedFetches; left > 0; left--) channel.call(messageOf(MessageType.fetch), nothing)
    expect([channel.hasSpaceFor('nearest'), channel.hasSpaceFor('leader')]).to.deep.equal([false, true])
    for (let left = peerLimits.forwardedRequests; left > 0; left--) channel.call(messageOf(0), nothing)
    expect(channel.hasSpaceFor('leader')).to.equal(false)
  })

  it("brings a member's rights to the coordinator, and events back", async () => {
    const { channel, senders, events, deliver } = loop()
    channel.call(requestOf(7), nothing)
    await deliver()
    expect(senders[0]).to.deep.include(caller)
    senders[0]!.groupChanged('billing', 'm-1')
    await deliver()
    expect(events).to.deep.equal([[7, 'billing', 'm-1']])
  })

  it('forgets the connection that was silent longest', () => {
    const { adapter, senders } = loop()
    const request = requestOf(0)
    for (let second = 0; second <= peerLimits.forwardedMembers; second++) adapter.take(0, { ...request, second })
    expect(senders.filter(({ isClosed }) => isClosed)).to.have.members([senders[0]])
  })

  it('refuses what a front end would never send', () => {
    const { channel, adapter } = loop()
    const filled = (length: number) => new Uint8Array(length).fill(255)
    const hostile = [
      messageOf(99),
      messageOf(MessageType.produce, 1, 1),
      messageOf(MessageType.produce, 0, 0.5),
      messageOf(MessageType.fetch, 0, Number.NaN, 0, filled(12)),
      messageOf(MessageType.question, 0, RequestType.takeAnswer, 0, filled(24)),
      messageOf(MessageType.question, 0, RequestType.deleteRecords, 0, filled(16)),
      messageOf(MessageType.question, 0, RequestType.unread, 0, filled(32)),
      messageOf(MessageType.coordinate, 0, 1, 0, Buffer.from('[1,2]\n')),
    ]
    const refuses = (act: () => void) => expect(act).to.throw().with.property('name', 'MALFORMED_FRAME')
    for (const message of hostile) refuses(() => adapter.take(1, message))
    for (const length of [3, 40]) refuses(() => channel.receive(filled(length)))
    expect([filled(100), new Uint8Array(120)].some(holdsWholeBatches)).to.equal(false)
  })
})
