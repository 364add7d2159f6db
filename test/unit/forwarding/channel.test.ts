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
import { answerOf, messageOf, MessageType } from '#core/frontend/forwarding/message.js'
import type { CoordinatorCaller, GroupSender } from '#core/frontend/groups/group-proxy.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { RequestType } from '#core/threads/mailbox/shard-frames.js'
import { Grant } from '#core/coordinators/common/grant.js'
import { Account } from '#core/frontend/fair/account.js'
import { Accounts } from '#core/frontend/fair/accounts.js'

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
  const stored: { owner: { account: Account }; partitionId: number }[] = []
  const state = { waiting: new Set<object>() }
  const produce = (owner, { partitionId }): number => {
    stored.push({ owner, partitionId })
    return 0
  }
  const proxy = { produce, isWaiting: (sender) => state.waiting.has(sender), request: () => 0, largestBatchBytes: 1000 }
  const services = {
    context: {
      isStopping: () => false,
      loop: { nowMs: () => 0 },
      router: { proxies: [proxy], shardFor: () => ({ proxy }), flushShards: nothing, fetches: { startHere: nothing } },
      cluster: { image: () => ({ partitionById: (id: number) => ({ topic: { isInternal: id === 1 } }) }) },
    },
    accounts: new Accounts(),
    packed: { isWaiting: () => false },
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
    nowMs: () => 0,
    onMessage: (id, message) => adapter.take(id, message),
  })
  const adapter = new ChannelAdapter(channel, services as unknown as FrontEndServices)
  const deliver = async (): Promise<void> => {
    for (await Promise.resolve(); packets.length > 0; await Promise.resolve()) channel.receive(packets.shift()!)
  }
  return { channel, adapter, senders, events, deliver, stored, state }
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

describe('a channel that accounts share', () => {
  const senderOf = (name: string) => ({ account: new Account(name) })
  const batchOf = (partitionId: number, sizeBytes = 0) =>
    messageOf(MessageType.produce, partitionId, 0, 0, new Uint8Array(sizeBytes))

  it("lets a quiet account pass a flood, and keeps each sender's order", async () => {
    const { channel, deliver, stored } = loop()
    const [flood, quiet] = [senderOf('flood'), senderOf('quiet')]
    channel.send(0, batchOf(2), quiet)
    for (let id = 10; channel.hasSpaceFor('leader', flood); id++) channel.send(0, batchOf(id, 1 << 20), flood)
    channel.send(0, batchOf(18), flood)
    expect(channel.hasSpaceFor('leader', quiet)).to.equal(true)
    channel.send(0, batchOf(3, 100_000), quiet)
    channel.send(0, batchOf(4), quiet)
    await deliver()
    expect(stored.map(({ partitionId }) => partitionId)).to.deep.equal([2, 10, 11, 3, 4, 12, 13, 14, 15, 16, 17, 18])
    for (const { owner, partitionId } of stored)
      expect(owner.account.name).to.equal(partitionId < 10 ? 'quiet' : 'flood')
  })

  it('gives a principal one account at the other broker, and each anonymous connection its own', async () => {
    const { channel, deliver, stored } = loop()
    for (const name of ['shop', 'shop', 'anonymous', 'anonymous']) channel.send(0, batchOf(2), senderOf(name))
    await deliver()
    const accounts = stored.map(({ owner }) => owner.account)
    expect(accounts.map((account) => accounts.indexOf(account))).to.deep.equal([0, 0, 2, 3])
  })

  it('forgets silent senders, except those whose batches wait', () => {
    const { adapter, stored, state } = loop()
    const name = (number: number) => adapter.take(0, messageOf(MessageType.sender, 0, number, 0))
    const ownerOf = (number: number): object => {
      name(number)
      adapter.take(0, batchOf(2))
      return stored.at(-1)!.owner
    }
    const [idle, waiting] = [ownerOf(-1), ownerOf(-2)]
    state.waiting.add(waiting)
    for (let number = 0; number < peerLimits.forwardedSenders; number++) name(number)
    expect([ownerOf(-1) === idle, ownerOf(-2) === waiting]).to.deep.equal([false, true])
  })

  it("keeps long answers off a slow link, and refuses only their account's next ones", () => {
    const { channel } = loop()
    const flood = senderOf('flood')
    const long = answerOf(0, -1, -1, new Uint8Array(4 << 20))
    for (let left = 30; left > 0 && channel.hasSpaceForAnswer(long, flood); left--) channel.send(1, long, flood)
    expect(channel.untakenBytes).to.be.below(peerLimits.forwardedBytes + long.bytes.length)
    expect(channel.waitingBytes).to.be.below(peerLimits.allAccountsBytes)
    expect(channel.hasSpaceForAnswer(answerOf(0), flood)).to.equal(true)
    expect(channel.hasSpaceForAnswer(answerOf(0, -1, -1, new Uint8Array(1 << 20)), senderOf('quiet'))).to.equal(true)
  })
})
