/**
 * Scripts for transactions, in the old protocol and in that of KIP-890, where each transaction has its own epoch.
 * Runs on: the test process. Touches: the player's broker.
 */
import { encodeSubscription } from '#core/wire/kafka/consumer-protocol.js'
import type { TxnOffsetCommitRequest } from '#core/wire/kafka/messages.generated.js'
import { BatchAttribute } from '#core/storage/log/record-batch.js'
import { until } from '../../support/cluster-fixture.js'
import type { Player, Versions } from './player.js'
import { Topic } from './topic.js'

interface Protocol {
  readonly produce: Versions
  /** Of EndTxn and TxnOffsetCommit. */
  readonly end: Versions
  /** Whether the client adds partitions and groups to its transaction. */
  readonly adds: boolean
}

const oldProtocol: Protocol = { produce: [3, 11], end: [0, 4], adds: true }

class Producer {
  identity: { transactionalId: string; producerId: number; producerEpoch: number }
  private sequence = 0
  private readonly topic: Topic
  private readonly protocol: Protocol

  constructor(topic: Topic, protocol: Protocol, name: string) {
    this.topic = topic
    this.protocol = protocol
    this.identity = { transactionalId: topic.player.prefix + name, producerId: -1, producerEpoch: -1 }
  }

  async init(title: string): Promise<void> {
    const { transactionalId } = this.identity
    const request = { transactionalId, transactionTimeoutMs: 120_000 }
    const { producerId, producerEpoch } = await this.topic.player.ask('InitProducerId', title, request)
    this.identity = { transactionalId, producerId, producerEpoch }
  }

  add(title: string, v3AndBelowTopics = [{ name: this.topic.name, partitions: [0] }]) {
    const { transactionalId, producerId, producerEpoch } = this.identity
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics,
    }
    return this.topic.player.ask('AddPartitionsToTxn', title, request, [0, 3])
  }

  async write(title: string, index = 0): Promise<void> {
    if (this.protocol.adds && index === 0) await this.add(title)
    const batch = {
      ...this.identity,
      sequence: index === 0 ? this.sequence : 0,
      count: 2,
      attributes: BatchAttribute.transactional,
    }
    const { transactionalId } = this.identity
    await this.topic.produce(title, batch, { transactionalId, versions: this.protocol.produce, at: { index } })
    if (index === 0) this.sequence += 2
  }

  async commitOffset(title: string, groupId: string, offset: number): Promise<void> {
    const { player } = this.topic
    if (this.protocol.adds) await player.ask('AddOffsetsToTxn', title, { ...this.identity, groupId })
    await player.ask(
      'TxnOffsetCommit',
      title,
      { ...this.identity, groupId, topics: this.topic.offsets(offset) },
      this.protocol.end,
    )
  }

  async end(title: string, committed: boolean, identity = this.identity): Promise<void> {
    const { player } = this.topic
    const { errorCode, producerEpoch } = await player.ask(
      'EndTxn',
      title,
      { ...identity, committed },
      this.protocol.end,
    )
    await until('the markers are written', async () => {
      const answer = await player.send('DescribeTransactions', { transactionalIds: [identity.transactionalId] })
      return !answer!.transactionStates[0]!.transactionState.startsWith('Prepare')
    })
    if (errorCode !== 0 || producerEpoch <= this.identity.producerEpoch) return
    this.identity = { ...this.identity, producerEpoch }
    this.sequence = 0
  }

  describe(title: string) {
    return this.topic.player.ask('DescribeTransactions', title, { transactionalIds: [this.identity.transactionalId] })
  }
}

async function play(player: Player, protocol: Protocol): Promise<void> {
  const topic = await Topic.create(player, 'written', 2)
  const groupId = `${player.prefix}copier`
  const producer = new Producer(topic, protocol, 'id')
  const look = async (title: string): Promise<void> => {
    for (const isolationLevel of [0, 1]) {
      await topic.fetch(`${title}, isolation ${isolationLevel}`, 0, { isolationLevel })
      await topic.listOffset(`${title}, isolation ${isolationLevel}`, -1, { isolationLevel, versions: [2] })
    }
    await topic.fetchOffsets(title, groupId)
    await topic.fetchOffsets(`${title}, stable`, groupId, { requireStable: true, versions: [7] })
    await topic.describeProducers(title)
    await producer.describe(title)
    await player.ask('ListTransactions', title, { producerIdFilters: [producer.identity.producerId] })
  }
  await producer.describe('unknown id')
  await producer.end('unknown id', true, { ...producer.identity, producerId: 1e9, producerEpoch: 0 })
  for (const verb of ['commit', 'abort']) {
    const idle = new Producer(topic, protocol, verb)
    await idle.init(`before an empty ${verb}`)
    await idle.end(`nothing to ${verb}`, verb === 'commit')
  }
  await producer.init('first')
  await producer.describe('new')
  for (const [round, committed] of [true, false, player.random.chance(0.5)].entries()) {
    await topic.produce(`plain ${round}`)
    await producer.write(`first of ${round}`)
    await producer.write(`second of ${round}`)
    await producer.commitOffset(`in ${round}`, groupId, round + 1)
    await look(`during ${round}`)
    const { identity } = producer
    await producer.end(`end of ${round}`, committed)
    await producer.end(`end of ${round} again`, committed, identity)
    await producer.end(`other end of ${round}`, !committed, identity)
    await look(`after ${round}`)
  }
  await producer.write('left open')
  await producer.write('partition that was not added', 1)
  await producer.end('wrong producer id', true, { ...producer.identity, producerId: 1e9 })
  await producer.end('future epoch', true, { ...producer.identity, producerEpoch: 99 })
  await player.ask('ListTransactions', 'by state', { stateFilters: ['Ongoing', 'Asleep'] })
  await player.ask('ListTransactions', 'by producer', { producerIdFilters: [1e9] })
  await player.ask('ListTransactions', 'by duration', { durationFilter: 1e9, stateFilters: ['Ongoing'] }, [1])
  await player.ask('ListTransactions', 'by pattern', { transactionalIdPattern: '.*\\.id' }, [2])

  const successor = new Producer(topic, protocol, 'id')
  await successor.init('successor')
  await producer.write('fenced')
  await producer.commitOffset('fenced', groupId, 9)
  await producer.end('fenced', true)
  await player.ask('InitProducerId', 'fenced', { ...producer.identity, transactionTimeoutMs: 120_000 }, [3])
  await look('after the fencing')
  for (let count = 0; count < 4; count++) {
    const at = { partitionMaxBytes: player.random.pick([1, 1e6]) }
    await topic.fetch(`from the middle ${count}`, player.random.below(15), { isolationLevel: 1, at })
  }
  if (protocol.adds) {
    await successor.add('unknown partition', [{ name: topic.name, partitions: [0, 2] }])
    await successor.add('unknown topic', [{ name: `${player.prefix}missing`, partitions: [0] }])
  }
  await player.ask('InitProducerId', 'own epoch', { ...successor.identity, transactionTimeoutMs: 120_000 }, [3])
}

export const oldTransactions = (player: Player) => play(player, oldProtocol)
export const newTransactions = (player: Player) => play(player, { produce: [12], end: [5], adds: false })

export async function transactionalOffsets(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'read', 2)
  const groupId = `${player.prefix}members`
  const protocols = [{ name: 'range', metadata: encodeSubscription([topic.name], []) }]
  const instance = { groupId, groupInstanceId: 'one' }
  const join = {
    ...instance,
    sessionTimeoutMs: 60_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'consumer',
    protocols,
  }
  const { memberId, generationId } = await player.ask('JoinGroup', 'member', join, [5])
  const member = { ...instance, memberId, generationId }
  await player.send('SyncGroup', member, 4)
  const producer = new Producer(topic, oldProtocol, 'id')
  await producer.init('first')
  const commit = (title: string, fields: Partial<TxnOffsetCommitRequest>) =>
    player.ask(
      'TxnOffsetCommit',
      title,
      { ...producer.identity, ...member, topics: topic.offsets(1), ...fields },
      [3, 4],
    )
  await commit('group that was not added', {})
  await player.ask('AddOffsetsToTxn', 'group', { ...producer.identity, groupId })
  await commit('wrong generation', { generationId: 9 })
  await commit('unknown member', { memberId: 'nobody', groupInstanceId: null })
  await commit('replaced instance', { memberId: 'nobody' })
  await commit('unknown partition', { topics: topic.offsets(1, { partitionIndex: 2 }) })
  await commit('too much metadata', { topics: topic.offsets(1, { committedMetadata: 'x'.repeat(4097) }) })
  await commit('member', {})
  const plain = { ...member, generationIdOrMemberEpoch: generationId, topics: topic.offsets(7) }
  await player.ask('OffsetCommit', 'later, outside the transaction', plain)
  await producer.end('commit', true)
  await topic.fetchOffsets('the later one counts', groupId)
}

export async function transactionLimits(player: Player): Promise<void> {
  const transactionalId = `${player.prefix}id`
  for (const transactionTimeoutMs of [0, -1, 900_000, 900_001, 2 ** 31 - 1]) {
    const request = { transactionalId: transactionalId + transactionTimeoutMs, transactionTimeoutMs }
    await player.ask('InitProducerId', `timeout ${transactionTimeoutMs}`, request)
  }
  await player.ask('InitProducerId', 'empty id', { transactionalId: '', transactionTimeoutMs: 1000 })
  await player.ask('InitProducerId', 'long id', {
    transactionalId: transactionalId.padEnd(300, 'é'),
    transactionTimeoutMs: 1000,
  })
}
