/**
 * Requests that make no sense, and bytes that are none: the coordinator answers each, and its log still gives its
 * state.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { encodeAssignment, encodeSubscription } from '#core/wire/kafka/consumer-protocol.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { mutated } from '../../fuzz/mutate.js'
import {
  classicJoinOf,
  consumerHeartbeatOf,
  encodeKafkaRequest,
  encodeRequest,
  type GroupApi,
  GroupFixture,
  joinOf,
  uuidOf,
} from '../../support/group-fixture.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

const names = ['shop', '__proto__', 'x'.repeat(249), '', 'ü']
const members = ['a', 'b', 'c', 'constructor', '']
const numbers = [0, 0, 1, 1, 2, 3, 5, 1000, 2 ** 31 - 1, -1, -2, -(2 ** 31)]
const times = [0, 100, 1000, 10_000, 2 ** 31 - 1, 2 ** 32 - 1]

function randomRequest(random: Random): readonly [GroupApi, Uint8Array] {
  const group = random.chance(0.8) ? 'shop' : random.pick(names)
  const memberId = random.pick(members)
  const memberEpoch = random.pick(numbers)
  const count = random.below(6)
  const partitions = Array.from({ length: count }, () => ({
    topicId: uuidOf(random.below(5)),
    partition: random.pick(numbers),
  }))
  const offsets = partitions.map((one) => ({
    ...one,
    offset: random.pick([0, 1, 100, -1, 2 ** 53 - 1]),
    leaderEpoch: random.pick(numbers),
    metadata: random.pick(['', '', 'text', 'ü'.repeat(3000)]),
  }))
  const join = joinOf({
    group,
    memberId,
    instanceId: random.pick(['', '', 'i', 'j', '@name', '__proto__']),
    topics: random.pick([['orders'], ['refunds', 'orders', 'orders'], [], ['__consumer_offsets', 'toString']]),
    pattern: random.pick(['', '', '.*', 'o.*|r{2}', '(', '[']),
    assignor: random.pick(['uniform', 'range', 'range', 'toString', '']),
    sessionTimeoutMs: random.pick(times),
    rebalanceTimeoutMs: random.pick(times),
    leaseMs: random.pick(times),
  })
  const requests: readonly (() => readonly [GroupApi, Uint8Array])[] = [
    () => ['JoinGroup', encodeRequest('JoinGroup', join)],
    () => ['JoinGroup', encodeRequest('JoinGroup', { ...join, sessionTimeoutMs: 5000, rebalanceTimeoutMs: 5000 })],
    () => ['SyncGroup', encodeRequest('SyncGroup', { group, memberId, memberEpoch, owned: partitions })],
    () => [
      'GroupHeartbeat',
      encodeRequest('GroupHeartbeat', { group, memberId, memberEpoch, idleMs: random.pick(times) }),
    ],
    () => ['LeaveGroup', encodeRequest('LeaveGroup', { group, memberId, memberEpoch })],
    () => ['CommitOffsets', encodeRequest('CommitOffsets', { group, memberId, memberEpoch, offsets })],
    () => [
      'FetchOffsets',
      encodeRequest('FetchOffsets', { group, topicIds: partitions.map(({ topicId }) => topicId) }),
    ],
    () => ['DeleteOffsets', encodeRequest('DeleteOffsets', { group, partitions })],
    () => ['DescribeGroup', encodeRequest('DescribeGroup', { group })],
    () => [
      'ListGroups',
      encodeRequest('ListGroups', { prefix: group, after: memberId, limit: random.pick([0, 1, 9]) }),
    ],
    () => ['DeleteGroup', encodeRequest('DeleteGroup', { group })],
  ]
  return random.pick(requests)()
}

function randomKafkaRequest(random: Random): { readonly api: number; readonly body: Uint8Array } {
  const name = { group: 'shop', memberId: random.pick(members), instanceId: random.pick(['', '', '', 'i', 'j']) }
  const generation = random.pick(numbers)
  const damaged = (bytes: Uint8Array): Uint8Array => (random.chance(0.1) ? mutated(random, bytes) : bytes)
  const rows = () => [{ topic: 'orders', topicId: uuidOf(1), partitions: [random.pick(numbers)] }]
  const protocols = ['range', 'range', 'own']
    .filter(() => random.chance(0.7))
    .map((protocol) => ({ name: protocol, metadata: damaged(encodeSubscription(['orders'], rows())) }))
  const assignments = members.map((memberId) => ({ memberId, assignment: damaged(encodeAssignment(rows())) }))
  const flags = { isNew: random.chance(0.7), isRepeat: random.chance(0.3), rebalanceTimeoutMs: random.pick(numbers) }
  const join = encodeKafkaRequest(
    'classicJoin',
    classicJoinOf({ ...name, ...flags, sessionTimeoutMs: 3000, protocols }),
  )
  const heartbeat = {
    ...name,
    ...flags,
    memberEpoch: generation,
    topics: random.pick([null, ['orders']]),
    owned: rows(),
  }
  return random.pick([
    join,
    join,
    encodeKafkaRequest('classicSync', {
      ...name,
      ...flags,
      generation,
      protocolType: null,
      protocol: null,
      assignments,
    }),
    encodeKafkaRequest('classicHeartbeat', { ...name, generation }),
    encodeKafkaRequest('removeMember', { ...name, mayRemoveOthers: true }),
    encodeKafkaRequest('consumerHeartbeat', consumerHeartbeatOf(heartbeat)),
  ])
}

describe('the coordinator of groups', () => {
  it('answers requests that make no sense, and keeps a log that gives its state', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/group/hostile-requests', (random) => {
      for (let round = 0; round < 20; round++) {
        const fixture = new GroupFixture()
        fixture.topics.set('orders', 3)
        const met = new Set<string>()
        for (let request = 0; request < 250; request++) {
          fixture.principal = random.chance(0.95) ? 'p' : 'other'
          const [name, whole] = randomRequest(random)
          const body = random.chance(0.1) ? mutated(random, whole) : whole
          const { code } = fixture.askRaw(Api[name], body)
          met.add(errorNameOf(code))
          if (round % 2 === 1) {
            const asked = randomKafkaRequest(random)
            fixture.askRaw(asked.api, random.chance(0.1) ? mutated(random, asked.body) : asked.body)
          }
          if (random.chance(0.05)) fixture.topics.set('refunds', random.between(1, 5))
          if (random.chance(0.05)) fixture.topicsChanged()
          if (random.chance(0.1)) fixture.pass(random.below(4000))
          if (random.chance(0.01)) fixture.restart()
          if (random.chance(0.1)) fixture.checkReplay()
        }
        fixture.checkReplay()
        expect(met).to.include.keys('NONE', 'UNKNOWN_MEMBER_ID', 'INVALID_REQUEST')
      }
    })
  })
})
