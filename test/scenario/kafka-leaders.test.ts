/**
 * Kafka clients follow leaders in a cluster of three.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { KafkaClient } from '../support/kafka-client.js'
import { batchOf, valuesOf } from '../support/kafka-fixture.js'

const notLeader = 6

describe('Kafka clients of a cluster', () => {
  let cluster: TestCluster
  let clients: KafkaClient[]
  let batch: Uint8Array
  let leader = { leaderId: -1, leaderEpoch: -1 }

  /** Asks for the leader and tries it, as a client does, until the answer is final. */
  async function atLeader<Answer extends { errorCode: number }>(ask: (client: KafkaClient) => Promise<Answer>) {
    let answer: Answer | undefined
    await until('the leader answers', async () => {
      const [partition] = (await clients[cluster.running[0]!.brokerId]!.describe('t')).partitions
      if (partition?.errorCode !== 0) return false
      leader = partition
      answer = await ask(clients[leader.leaderId]!).catch(() => undefined)
      return answer !== undefined && ![3, notLeader, 7, 19].includes(answer.errorCode)
    })
    return answer!
  }
  const fetchAt = (offset: number) => async (client: KafkaClient) => (await client.fetch('t', [offset]))[0]!
  const follower = () => cluster.running.find(({ brokerId }) => brokerId !== leader.leaderId)!.brokerId

  before(async () => {
    cluster = await TestCluster.start({ kafka: true })
    clients = await Promise.all(cluster.running.map(({ kafkaAddress }) => KafkaClient.connect(kafkaAddress)))
    await until('it exists', async () => [0, 36].includes((await clients[1]!.createTopic('t')).errorCode))
    const producerId = await cluster.broker(0).nextProducerId()
    batch = batchOf(['a', 'b'], { producerId, producerEpoch: 0, baseSequence: 0 })
  })
  after(() => cluster.close())

  it('learn all addresses from any broker', async () => {
    const all = cluster.running.map(({ kafkaAddress }) => kafkaAddress).join()
    for (const client of clients) {
      const known = async () => (await client.ask('Metadata')).brokers.map(({ host, port }) => `${host}:${port}`).join()
      await until('it knows all', async () => (await known()) === all)
    }
  })

  it('are sent on by followers', async () => {
    await until('a follower refuses', async () => {
      expect(await atLeader((client) => client.produce('t', batch))).to.include({ errorCode: 0, baseOffset: 0 })
      const client = clients[follower()]!
      const answers = [await client.produce('t', batch), await fetchAt(9)(client), await client.offsetAt('t', -2)]
      return answers.every(({ errorCode }) => errorCode === notLeader)
    })
  })

  it('continue at the next leader, without duplicates and without going back', async () => {
    const before = leader
    await cluster.abandon(before.leaderId)
    expect(await atLeader((client) => client.produce('t', batch))).to.include({ errorCode: 0, baseOffset: 0 })
    expect(leader.leaderEpoch).to.be.above(before.leaderEpoch)
    const partitions = [{ partition: 0, currentLeaderEpoch: leader.leaderEpoch, leaderEpoch: before.leaderEpoch }]
    const end = await atLeader(async (client) => {
      const { topics } = await client.ask('OffsetForLeaderEpoch', { topics: [{ topic: 't', partitions }] })
      return topics[0]!.partitions[0]!
    })
    expect(end).to.include({ errorCode: 0, endOffset: 2 })
    expect(valuesOf(await atLeader(fetchAt(0)))).to.deep.equal(['a', 'b'])
    expect((await atLeader(fetchAt(3))).errorCode).to.equal(1)
  })

  it('get no acknowledgement, and keep their position, at a leader that has lost its majority', async () => {
    const producer = await KafkaClient.connect(cluster.broker(leader.leaderId).kafkaAddress)
    await cluster.abandon(follower())
    const producing = producer.produce('t', batchOf(['c']))
    expect((await fetchAt(9)(clients[leader.leaderId]!)).errorCode).to.equal(notLeader)
    expect((await producing).errorCode).to.be.oneOf([notLeader, 7, 19])
  })
})
