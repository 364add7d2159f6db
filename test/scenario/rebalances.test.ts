/**
 * The same rebalances for the JavaScript client's group member, and for the one that a broker hosts for gRPC.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { until } from '../support/until.js'
import { useBroker } from '../unit/grpc/fixture.js'

describe('a rebalance', () => {
  let grpc, topic, fixture, client, seen: string[]
  useBroker((...given) => ([grpc, topic, fixture] = given))
  const fill = () => Promise.all([0, 1, 2, 3].map((partition) => grpc.fill(topic, Array(10).fill('a'), partition)))
  const group = () => grpc.ask('DescribeGroup', { name: topic })
  const owners = async () => (await group()).partitions.map(({ memberId }) => memberId)
  const sharedBy = (count: number) => until(async () => new Set([...(await owners()), '']).size === count + 1)
  beforeEach(async () => {
    seen = []
    client = await connect(fixture.broker.url)
    await grpc.ask('CreateTopic', { name: topic, partitions: 4 }).then(fill)
  })
  afterEach(() => client.close())

  /** Each starts a member that calls `work` for every record, and returns a function that closes the member. */
  const members = {
    'the client'(work, options) {
      const consumer = client.consumer({ topic, group: topic, ...options })
      const running = consumer.run({ concurrency: 4, eachRecord: ({ partition, offset }) => work(partition, offset) })
      return () => Promise.all([consumer.close(), running])
    },
    gRPC(work, options) {
      const call = grpc.open('Consume', { join: { group: topic, topics: [topic], ...options } })
      const leases = new Map()
      const report = (kind: string, { id, offset }) => call.send({ [kind]: { lease: id, nextOffset: offset } })
      const step = (held) => held.isRevoked || work(held.partition, held.offset++).then(() => report('ack', held))
      const receive = () => {
        for (const { joined, lease, delivery, revoke } of call.messages.splice(0)) {
          if (joined) call.send({ heartbeat: {} })
          if (lease) leases.set(lease.id, { ...lease, busy: Promise.resolve() })
          const held = leases.get((delivery ?? revoke)?.lease)
          delivery?.records.forEach(() => (held.busy = held.busy.then(() => step(held))))
          if (revoke) Object.assign(held, { isRevoked: true, busy: held.busy.then(() => report('release', held)) })
        }
      }
      call.stream.on('data', receive)
      return () => {
        call.stream.off('data', receive)
        return Promise.all(Array.from(leases.values(), ({ busy }) => busy)).then(() => call.finish())
      }
    },
  }

  for (const [kind, start] of Object.entries(members)) {
    /** The session outlasts the test, so a partition moves only if its member gives it up. */
    const join = (options = {}, finished?: Promise<void>) =>
      start(async (...place) => (seen.push(place.join('/')), finished), { sessionTimeoutMs: 200_000, ...options })

    it(`of ${kind} waits for the record in progress, and loses and repeats nothing`, async () => {
      const { promise, resolve } = Promise.withResolvers<void>()
      const closers = [join({}, promise)]
      await until(() => seen.length === 4)
      closers.push(join(), join())
      await until(async () => (await group()).memberIds.length === 3)
      // Another reader gets everything in this time.
      await grpc.read(topic)
      resolve()
      expect(seen).to.have.length(4)
      await sharedBy(3).then(fill)
      await closers.shift()!()
      await until(() => new Set(seen).size === 80)
      await Promise.all(closers.map((close) => close()))
      expect(seen).to.have.length(80)
      for (const partition of (await group()).partitions)
        expect(partition).to.include({ committedOffset: 20, memberId: '' })
    })

    it(`of ${kind} keeps the partitions of an instance that comes back`, async () => {
      const closeOther = join()
      await until(() => seen.length === 40)
      const [other] = await owners()
      const close = join({ instanceId: 'host-1' })
      await sharedBy(2)
      const ofOther = async () => (await owners()).map((owner) => owner === other)
      await until(async () => (await group()).state === 'Stable')
      const before = await ofOther()
      await close().then(fill)
      await until(() => seen.length === 60)
      const closeAgain = join({ instanceId: 'host-1' })
      await until(() => seen.length === 80)
      expect(await ofOther()).to.deep.equal(before)
      await Promise.all([closeAgain(), closeOther()])
    })
  }
})
