/**
 * Several Kafka workers behind one port: what spans connections holds across them.
 * Runs on: the test process.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import type { ThreadBoard } from '#core/frontend/workers/thread-board.js'
import { BusyWriters } from '#workers/kafka/siblings/busy-writers.js'
import { encodeAssignment, encodeSubscription } from '#core/wire/kafka/consumer-protocol.js'
import { framed, type KafkaClient } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../../support/kafka-fixture.js'
import { until } from '../../support/until.js'

describe('four network threads', () => {
  let fixture: KafkaFixture
  let board: ThreadBoard
  const workers: Worker[] = []
  const clients: KafkaClient[] = []
  const socketCounts = () => [0, 1, 2, 3].map((thread) => board.get(thread, 'sockets'))
  const isServed = (client: KafkaClient) =>
    client.describe('orders').then(
      () => true,
      () => false,
    )
  const onWorker = (worker: Worker): void => void (worker.threadName === 'kafka' && workers.push(worker))

  /** The board chooses only among threads that are up. */
  async function connectTo(wanted: number): Promise<KafkaClient> {
    const showOthers = (isUp: number) => [0, 1, 2, 3].map((one) => one === wanted || board.set(one, 'isUp', isUp))
    showOthers(0)
    const client = await fixture.connect()
    await isServed(client)
    showOthers(1)
    clients.push(client)
    return client
  }

  before(async () => {
    process.on('worker', onWorker)
    fixture = await KafkaFixture.start({ networkThreads: 4, maxConnections: 12, maxKafkaBufferBytes: 4 << 20 })
    board = fixture.broker['parts'].frontEnds[0].listener.board
    await (await connectTo(2)).createTopic('orders')
    clients.pop()!.close()
  })

  afterEach(async () => {
    for (const client of clients.splice(0)) client.close()
    await until('all sockets have closed', async () => board.sum('sockets') === 0)
  })

  after(() => {
    process.off('worker', onWorker)
    return fixture.broker.close()
  })

  it('share the connections, and read what the others have written', async () => {
    for (let count = 0; count < 8; count++) clients.push(await fixture.connect())
    await Promise.all(clients.map(isServed))
    expect(Math.min(...socketCounts())).to.be.at.least(1)
    for (const [index, client] of clients.entries()) await client.produce('orders', batchOf([`${index}`]))
    for (const client of clients) expect(valuesOf((await client.fetch('orders', [0]))[0]).join('')).to.equal('01234567')
  })

  it('count all their connections against the limit', async () => {
    const served: boolean[] = []
    for (let count = 0; count < 14; count++) {
      served.push(await isServed(await connectTo(count % 4)))
      // A change of the metadata passes main, after the count.
      await clients[0]!.createTopic(`counted-${count}`)
    }
    expect(served).to.deep.equal([...Array(12).fill(true), false, false])
  })

  it('close the connections that hold too much together, and no others', async () => {
    const quiet = await connectTo(0)
    const hoarders = [await connectTo(1), await connectTo(2), await connectTo(3)]
    const unfinished = framed(Buffer.alloc(3 << 20)).subarray(0, 2 << 20)
    await Promise.race(hoarders.map((one) => one.exchange(unfinished)))
    expect(await isServed(quiet)).to.equal(true)
    await until(
      'the reason is counted',
      async () => (await fixture.metric('kafka_disconnects_total{reason="memory"}')) > 0,
    )
  })

  it('lose no commit to an older one that arrives late on another thread', async () => {
    const groupId = 'late'
    const abandoned = await connectTo(1)
    const protocols = [{ name: 'range', metadata: encodeSubscription(['orders'], []) }]
    const joining = { groupId, sessionTimeoutMs: 600_000, protocolType: 'consumer', protocols }
    const { memberId, generationId } = await abandoned.ask('JoinGroup', joining)
    const assignments = [{ memberId, assignment: encodeAssignment([{ topic: 'orders', partitions: [0] }]) }]
    await abandoned.ask('SyncGroup', { groupId, memberId, generationId, assignments })
    const commit = (client: KafkaClient, committedOffset: number) => {
      const partitions = [{ partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }]
      const topics = [{ name: 'orders', partitions }]
      return client.ask('OffsetCommit', { groupId, memberId, generationIdOrMemberEpoch: generationId, topics }, 8)
    }
    await commit(abandoned, 1)
    // The threads have their own clock.
    await delay(600)
    const current = await connectTo(3)
    await commit(current, 5)
    await Promise.allSettled([commit(abandoned, 2)])
    const { topics } = await current.ask('OffsetFetch', { groupId, topics: null }, 7)
    expect(topics[0]!.partitions[0]!.committedOffset).to.equal(5)
  })

  for (const thread of [0, 2]) {
    it(`go on when thread ${thread} ends, and use its replacement`, async () => {
      const [lost, kept] = [await connectTo(thread), await connectTo(1)]
      await workers[thread]!.terminate()
      expect([await isServed(lost), await isServed(kept)]).to.deep.equal([false, true])
      await until('it is replaced', async () => board.get(thread, 'isUp') === 1)
      expect(await isServed(await connectTo(thread))).to.equal(true)
    })
  }
})

describe('busy writers on several threads', () => {
  function divisionsOf(...usersByThread: string[][]) {
    const threads = usersByThread.map(() => new BusyWriters())
    for (let round = 0; round < 2; round++) {
      for (const [thread, users] of usersByThread.entries()) {
        for (const user of users) threads[thread].wrote(user, 1 << 20)
        const busy = threads[thread].review() ?? []
        for (const other of threads) if (other !== threads[thread]) other.receive(thread, busy)
      }
    }
    return threads.map((one) => one.divide((user) => (user === 'double' ? 2 : 1)))
  }
  const partsOf = (...usersByThread: string[][]) => divisionsOf(...usersByThread).map(({ part }) => part)

  it('gain nothing by spreading their connections', () => {
    expect(partsOf(['wide', 'narrow'], ['wide'], ['wide'], ['wide'])).to.deep.equal([0.625, 0.125, 0.125, 0.125])
    expect([...divisionsOf(['wide', 'narrow'], ['wide'])[0].spreads]).to.deep.equal([['wide', 2]])
    expect(partsOf(['double'], ['one'], ['other'])).to.deep.equal([0.5, 0.25, 0.25])
  })

  it('keep a whole window on each thread while only one user is busy', () => {
    expect(partsOf(['wide'], ['wide'], [])).to.deep.equal([1, 1, 1])
  })
})
