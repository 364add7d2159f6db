/**
 * How the broker counts attempts across calls, and finds the record that crashes a program.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import type { BareCall, GrpcClient } from '../../support/grpc-client.js'
import { type Life, live } from '../../support/grpc-program.js'
import type { KafkaFixture } from '../../support/kafka-fixture.js'
import { until } from '../../support/until.js'
import { useBroker } from './fixture.js'

describe('attempts over gRPC', () => {
  let grpc: GrpcClient
  let topic: string
  let fixture: KafkaFixture
  useBroker((...given) => ([grpc, topic, fixture] = given))
  beforeEach(() => grpc.ask('CreateTopic', { name: topic, partitions: 2 }))

  const dead = () => `${topic}.dead`
  const settings = (attempts: number, more = {}) => ({
    group: topic,
    topics: [topic],
    retry: { attempts, minBackoffMs: 1, deadLetterTopic: dead() },
    ...more,
  })
  const progress = async () =>
    (await grpc.ask('DescribeGroup', { name: topic }).catch(() => ({ partitions: [] }))).partitions.filter(
      (one) => one.topic === topic,
    )
  const isDone = async () => (await progress()).filter((one) => one.lagRecords === 0 || one.stopReason).length === 2
  const untilClosed = () => until(async () => (await fixture.metric('grpc_open_calls')) === 0)
  async function livesOf(join: object): Promise<Life[]> {
    const lives: Life[] = []
    do {
      await untilClosed()
      lives.push(await live(grpc, join, isDone))
    } while (lives.at(-1)!.crashedIn !== undefined && lives.length < 12)
    return lives
  }
  async function join(more: object) {
    await untilClosed()
    const call = grpc.open('Consume', { join: { instanceId: 'one', sessionTimeoutMs: 100_000, ...more } })
    const { memberId } = await call.take('joined')
    return Object.assign(call.send({ heartbeat: {} }), { memberId })
  }
  async function leased(call: BareCall, partition = 0) {
    const lease = await call.take('lease', (one) => one.topic === topic && one.partition === partition)
    return { ...lease, ...(await call.take('delivery', (one) => one.lease === lease.id)) }
  }
  async function crash(count: number, more: object): Promise<void> {
    for (let crashes = 0; crashes < count; crashes++) {
      const call = await join(more)
      await leased(call)
      call.cancel()
    }
  }

  it('make a dead letter of the record that crashes its program, and of no other', async () => {
    await grpc.fill(topic, ['a', 'b', 'crash', 'c'])
    await grpc.fill(topic, ['d', 'slow', 'e'], 1)
    const lives = await livesOf(settings(2))
    expect(lives.map(({ crashedIn }) => crashedIn)).to.deep.equal([1, 1, 1, 1, 2, undefined])
    expect([...new Set(lives.flatMap(({ finished }) => finished))]).to.have.members(['a', 'b', 'c', 'd', 'slow', 'e'])
    const letters = await grpc.read(dead())
    expect(letters.map(({ value }) => value)).to.deep.equal(['crash'])
    expect(letters[0].headers).to.deep.include.members([
      { key: 'dead-letter-attempts', value: '2' },
      { key: 'dead-letter-reason', value: 'the program ended while it was processing this record' },
    ])
  })

  it('stop the partition at that record without a topic for dead letters, also behind a filter', async () => {
    const records = ['skip', 'a', 'skip', 'skip', 'crash', 'skip'].map((value) => ({ key: value, value, partition: 0 }))
    await grpc.ask('Send', { topic, records })
    await grpc.ask('Send', { topic, records: [{ key: 'b', value: 'b', partition: 1 }] })
    await livesOf(settings(1, { retry: { attempts: 1 }, filter: "key != 'skip'" }))
    const [first, second] = (await progress()).sort((one, other) => one.partition - other.partition)
    expect(first).to.include({
      committedOffset: 4,
      stopReason: 'the program ended while it was processing this record',
    })
    expect(second).to.include({ committedOffset: 1, stopReason: '' })
  })

  it('deliver as usual after one crash', async () => {
    await grpc.fill(topic, ['a', 'b', 'c'])
    await crash(1, settings(1))
    expect((await leased(await join(settings(1)))).records).to.have.length(3)
  })

  it('never count a broken call whose program comes back, even as a new member', async () => {
    await grpc.fill(topic, ['a'])
    await crash(2, settings(1))
    let memberId = ''
    for (let cuts = 0; cuts < 6; cuts++) {
      // An id that the group doesn't know is what a program has after its session has ended.
      const expired = cuts % 2 === 0 ? memberId.replace(/.{4}$/, 'gone') : memberId
      const call = await join(settings(1, { memberId: expired }))
      expect(await leased(call)).to.include({ offset: 0, attempt: 1 })
      memberId = call.memberId
      call.cancel()
    }
    expect(await grpc.read(dead())).to.deep.equal([])
  })

  it('let a suspect run alone, and pause the other leases of its member meanwhile', async () => {
    await grpc.fill(topic, ['a'])
    await crash(2, settings(3))
    await grpc.fill(topic, ['b'], 1)
    const call = await join(settings(3, { retry: { minBackoffMs: 1000, deadLetterTopic: dead() } }))
    const isOther = ({ lease }) => lease?.topic === topic && lease.partition === 1
    const first = await leased(call)
    expect(call.messages.filter(isOther)).to.deep.equal([])
    call.send({ nack: { lease: first.id } })
    // The others run during the pause before the next attempt: one partition of the topic, and the dead letters.
    for (const _lease of [1, 2]) {
      const { lease, keepsPartition } = await call.take('revoke')
      expect([keepsPartition, call.messages.some((one) => one.lease?.attempt === 2)]).to.deep.equal([true, false])
      call.send({ release: { lease } })
    }
    const second = await leased(call)
    expect(second).to.include({ attempt: 2 })
    call.messages.length = 0
    expect(await leased(call.send({ ack: { lease: second.id, nextOffset: 1 } }), 1)).to.include({ offset: 0 })
  })

  it('count failures across members', async () => {
    await grpc.fill(topic, ['a', 'b'])
    const slowly = settings(2, { retry: { attempts: 2, minBackoffMs: 60_000, deadLetterTopic: dead() } })
    for (const attempt of [1, 2]) {
      const call = await join(slowly)
      const lease = await leased(call)
      expect(lease).to.include({ offset: 0, attempt })
      await call.send({ nack: { lease: lease.id, reason: 'no' } }).finish()
    }
    expect(await leased(await join(slowly))).to.include({ offset: 1, attempt: 1 })
    expect(await grpc.values(dead())).to.deep.equal(['a'])
  })
})
