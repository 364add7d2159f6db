/**
 * Kafka's members at the coordinator: classic groups, KIP-848, and the moves between them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Asked } from '#core/coordinators/common/kafka-messages.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { encodeAssignment, encodeSubscription, readAssignment } from '#core/wire/kafka/consumer-protocol.js'
import { classicJoinOf, consumerHeartbeatOf, GroupFixture, joinOf } from '../../support/group-fixture.js'

type Join = Partial<Asked<'classicJoin'>>

const group = 'shop'
let fixture: GroupFixture
let topicId: string

function errorOf(act: () => unknown): string {
  try {
    act()
    return 'NONE'
  } catch (error) {
    if (StreamBusError.is(error)) return error.name
    throw error
  }
}

const offering = (...names: string[]): Join => ({
  protocols: names.map((name) => ({ name, metadata: Buffer.from(name) })),
})
const holding = (partitions: number[], topic = 'orders'): Join => ({
  protocols: [{ name: 'range', metadata: encodeSubscription([topic], [{ topic, partitions }]) }],
})
const listed = () => fixture.ask('ListGroups', { prefix: '', after: '', limit: 0 }).groups[0]

function commit(memberId: string, memberEpoch: number, partition: number, offset = 5, instanceId = ''): string[] {
  const offsets = [{ topicId, partition, offset, leaderEpoch: 0, metadata: '' }]
  const { problems } = fixture.askKafka('commit', { instanceId, commit: { group, memberId, memberEpoch, offsets } })
  return problems.map(({ code }) => errorNameOf(code))
}

class Classic {
  generation = 0
  private said: Asked<'classicJoin'>

  constructor(memberId: string, said: Join = {}) {
    this.said = classicJoinOf({ memberId, ...said })
  }

  join(changes: Join = {}) {
    const answer = fixture.askKafka('classicJoin', { ...this.said, ...changes })
    this.said = { ...this.said, ...changes, isNew: false, isRepeat: false }
    this.generation = answer?.generation ?? this.generation
    return answer
  }

  /** Returns its partitions; null: it has to wait. */
  sync(shares: Record<string, number[]> = {}, changes: Partial<Asked<'classicSync'>> = {}) {
    const assignments = Object.entries(shares).map(([memberId, partitions]) => ({
      memberId,
      assignment: encodeAssignment([{ topic: 'orders', partitions }]),
    }))
    const answer = fixture.askKafka('classicSync', {
      ...this.said,
      generation: this.generation,
      protocol: null,
      assignments,
      ...changes,
    })
    return answer && readAssignment(answer.assignment)!.assigned.flatMap(({ partitions }) => partitions)
  }

  readonly repeat = () => this.join({ isRepeat: true })
  readonly mustRejoin = () =>
    fixture.askKafka('classicHeartbeat', { ...this.said, generation: this.generation }).mustRejoin
  readonly commit = (partition = 0) => commit(this.said.memberId, this.generation, partition, 5, this.said.instanceId)
  readonly leave = () => fixture.askKafka('removeMember', { ...this.said, mayRemoveOthers: false })
}

/** Both have joined generation 2, which `a` leads. */
function joinedPair(ofA: Join = {}, ofB: Join = {}): [Classic, Classic] {
  const [a, b] = [new Classic('a', ofA), new Classic('b', ofB)]
  a.join()
  expect(b.join()).to.equal(null)
  a.join()
  b.repeat()
  return [a, b]
}

function stablePair(ofA: Join = {}, ofB: Join = {}): [Classic, Classic] {
  const pair = joinedPair(ofA, ofB)
  pair[0].sync({ a: [0, 1], b: [2, 3] })
  return pair
}

/** A KIP-848 member, as a function that sends its next heartbeat and returns the new assignment. */
function consumer(memberId: string, instanceId = '') {
  let memberEpoch = 0
  return (changes: Partial<Asked<'consumerHeartbeat'>> = {}) => {
    const first = memberEpoch === 0 ? { topics: ['orders'], rebalanceTimeoutMs: 60_000, assignor: 'range' } : {}
    const answer = fixture.askKafka(
      'consumerHeartbeat',
      consumerHeartbeatOf({ memberId, instanceId, memberEpoch, ...first, ...changes }),
    )
    fixture.settle()
    memberEpoch = answer.memberEpoch
    return answer.assigned?.flatMap(({ partitions }) => partitions)
  }
}

function passWhile(totalMs: number, stepMs: number, ...requests: (() => unknown)[]): void {
  for (let passedMs = 0; passedMs < totalMs; passedMs += stepMs) {
    for (const request of requests) request()
    fixture.pass(stepMs)
  }
}

const offsetsRetentionMs = 7 * 86_400_000

describe("Kafka's members", () => {
  beforeEach(() => {
    fixture = new GroupFixture({ offsetsRetentionMs })
    topicId = fixture.topics.set('orders', 4)
  })

  afterEach(() => fixture.checkReplay())

  describe('of a classic group', () => {
    it('go through a rebalance with a restart after every request', () => {
      const [a, b] = stablePair()
      const steps = [
        () => expect(a.join()).to.equal(null),
        () => expect([b.mustRejoin(), b.commit()]).to.deep.equal([true, []]),
        () => expect([a.repeat(), b.join()?.generation]).to.deep.equal([null, 3]),
        () => expect(a.repeat()?.members).to.have.length(2),
        () => expect([b.sync(), errorOf(b.commit)]).to.deep.equal([null, 'REBALANCE_IN_PROGRESS']),
        () => expect(a.sync({ b: [1] })).to.deep.equal([]),
        () => expect([b.sync(), b.mustRejoin()]).to.deep.equal([[1], false]),
        () => expect(errorOf(() => commit('b', 2, 1))).to.equal('ILLEGAL_GENERATION'),
      ]
      for (const step of steps) {
        step()
        fixture.restart()
      }
    })

    it('get an event when their wait is over, and their part even if the next rebalance has begun', () => {
      const [a, b] = joinedPair()
      b.sync()
      fixture.events.length = 0
      a.sync({ b: [3] })
      expect(fixture.events.map(({ memberId }) => memberId)).to.deep.equal(['b'])
      a.join()
      expect(b.sync({}, { isRepeat: true })).to.deep.equal([3])
      expect(errorOf(() => b.sync())).to.equal('REBALANCE_IN_PROGRESS')
    })

    it('agree on a protocol of any type, and refuse members that lack it', () => {
      const protocolType = 'connect'
      const [a] = joinedPair({ protocolType, ...offering('new', 'old') }, { protocolType, ...offering('old') })
      const { protocol, members } = a.repeat()!
      expect([protocol, Buffer.from(members[0]!.metadata).toString()]).to.deep.equal(['old', 'old'])
      const misfits = [
        () => new Classic('c', { protocolType, ...offering('new') }).join(),
        () => new Classic('c', offering('old')).join(),
        consumer('k'),
      ]
      for (const join of misfits) expect(errorOf(join)).to.equal('INCONSISTENT_GROUP_PROTOCOL')
      expect(listed()).to.include({ kind: 'classic connect', members: 2 })
    })

    for (const [instanceId, error] of [
      ['', 'UNKNOWN_MEMBER_ID'],
      ['pod', 'ILLEGAL_GENERATION'],
    ] as const) {
      it(`go on without a ${instanceId ? 'static' : 'dynamic'} member that doesn't join in time`, () => {
        const [a, b] = stablePair({ instanceId })
        b.join(holding([2]))
        passWhile(60_000, 5000, a.mustRejoin, () => expect(b.repeat()).to.equal(null))
        expect(b.repeat()).to.include({ generation: 3, leader: 'b' })
        expect(errorOf(a.commit)).to.equal(error)
      })
    }

    it('go on without a leader that never assigns', () => {
      const [a, b] = joinedPair()
      passWhile(60_000, 5000, a.mustRejoin, () => b.sync())
      expect(b.join()).to.include({ leader: 'b' })
    })

    it('restart unnoticed with an instance id, unless their topics change', () => {
      const [a, b] = stablePair({ instanceId: 'pod' })
      const successor = new Classic('a2', { instanceId: 'pod' })
      expect(successor.join()).to.include({ generation: 2, leader: 'a2', isAssigned: true })
      fixture.restart()
      expect([successor.sync(), b.mustRejoin()]).to.deep.equal([[0, 1], false])
      for (const request of [a.mustRejoin, a.commit, a.repeat, a.leave])
        expect(errorOf(request)).to.equal('FENCED_INSTANCE_ID')
      new Classic('a3', { instanceId: 'pod', ...holding([], 'refunds') }).join()
      expect(b.mustRejoin()).to.equal(true)
    })

    it("can't be used or replaced by another principal", () => {
      const [a] = stablePair({ instanceId: 'pod' })
      fixture.principal = 'other'
      const takeovers = [() => new Classic('c', { instanceId: 'pod' }).join(), consumer('k', 'pod'), consumer('b')]
      for (const request of [a.mustRejoin, a.commit, a.repeat, a.leave, ...takeovers])
        expect(errorOf(request)).to.equal('GROUP_AUTHORIZATION_FAILED')
    })

    it('keep their offsets while they read, and for a week after', () => {
      const a = new Classic('a', { sessionTimeoutMs: fixedLimits.longestSessionMs })
      a.join()
      a.sync()
      a.commit()
      expect(errorOf(() => commit('', -1, 0))).to.equal('NON_EMPTY_GROUP')
      passWhile(1.1 * offsetsRetentionMs, 1_500_000, a.mustRejoin)
      a.leave()
      fixture.pass(0.9 * offsetsRetentionMs)
      expect(fixture.ask('FetchOffsets', { group, topicIds: [] }).offsets).to.have.length(1)
      fixture.pass(0.2 * offsetsRetentionMs)
      expect(fixture.coordinator.dump()).to.equal('')
    })

    it('may commit negative offsets, which our own client sees as none', () => {
      commit('', -1, 0, -2)
      expect(fixture.askKafka('fetchOffsets', { group, topicIds: [] }).offsets[0]).to.include({ offset: -2 })
      expect(fixture.ask('FetchOffsets', { group, topicIds: [] }).offsets).to.deep.equal([])
      expect(fixture.ask('JoinGroup', joinOf({})).assigned[0]).to.include({ offset: -1 })
    })
  })

  describe('with KIP-848', () => {
    it('get a partition once its owner has reported that it let go', () => {
      const [k, l] = [consumer('k'), consumer('l')]
      expect([k(), l(), k(), k(), l()]).to.deep.equal([[0, 1, 2, 3], [], [0, 1], undefined, undefined])
      expect(commit('k', 1, 3)).to.deep.equal([])
      k({ owned: [{ topicId, partitions: [0, 1] }] })
      expect([l(), commit('k', 1, 3)]).to.deep.equal([[2, 3], ['STALE_MEMBER_EPOCH']])
    })

    it('take over an instance id only after its holder has left', () => {
      const k = consumer('k', 'pod')
      k()
      fixture.restart()
      expect(errorOf(consumer('l', 'pod'))).to.equal('UNRELEASED_INSTANCE_ID')
      k({ memberEpoch: -2 })
      expect(consumer('l', 'pod')()).to.have.length(4)
    })

    it('get only topics that they may read', () => {
      fixture.topics.set('refunds', 1)
      fixture.readable = ['refunds']
      expect(errorOf(consumer('k'))).to.equal('TOPIC_AUTHORIZATION_FAILED')
      expect(consumer('k')({ topics: [], pattern: '.*' })).to.deep.equal([0])
      expect(errorOf(() => new Classic('a').join())).to.equal('TOPIC_AUTHORIZATION_FAILED')
    })
  })

  describe('in a mixed group', () => {
    it('hand over partitions, and return to the classic protocol', () => {
      const [a, b] = stablePair()
      const k = consumer('k')
      expect([k(), a.mustRejoin(), b.mustRejoin()]).to.deep.equal([[], false, true])
      b.join(holding([2, 3]))
      expect([b.sync(), k()]).to.deep.equal([[2], undefined])
      b.join(holding([2]))
      expect(k()).to.deep.equal([3])
      k({ memberEpoch: -1 })
      expect(a.mustRejoin()).to.equal(true)
      fixture.restart()
      expect([listed()?.kind, a.commit(), b.commit(2)]).to.deep.equal(['classic consumer', [], []])
    })

    it('keep what they still read between the rounds of a cooperative rebalance', () => {
      const [a] = joinedPair(holding([0, 1, 2, 3]))
      a.sync({ a: [0, 1] })
      const k = consumer('k')
      expect([k(), k()]).to.deep.equal([[], undefined])
      a.join(holding([0, 1]))
      expect(k()).to.deep.equal([3])
    })

    it("can't commit the partitions of our own members", () => {
      fixture.ask('JoinGroup', joinOf({ memberId: 'ours' }))
      const a = new Classic('a')
      a.join()
      expect(a.commit()).to.deep.equal(['REBALANCE_IN_PROGRESS'])
    })
  })

  it("don't learn from a conversion whether a forbidden topic exists", () => {
    fixture.readable = ['refunds']
    const [a, b] = joinedPair(holding([2]))
    a.sync({ a: [0, 1], b: [1] })
    consumer('k')({ topics: ['refunds'] })
    expect([a.sync(), b.sync(), a.mustRejoin()]).to.deep.equal([[], [], false])
  })

  describe('limits', () => {
    it('sessions', () => {
      const sessionTimeoutMs = fixedLimits.longestSessionMs + 1
      expect(errorOf(() => fixture.ask('JoinGroup', joinOf({ sessionTimeoutMs })))).to.equal('INVALID_REQUEST')
      for (const said of [{ sessionTimeoutMs }, { sessionTimeoutMs: fixedLimits.shortestClassicSessionMs - 1 }]) {
        expect(errorOf(() => new Classic('a', said).join())).to.equal('INVALID_SESSION_TIMEOUT')
      }
    })

    it('the wait for a member', () => {
      const patient = { sessionTimeoutMs: fixedLimits.longestSessionMs, rebalanceTimeoutMs: 2 ** 31 - 1 }
      const [a, b] = stablePair(patient, patient)
      a.join()
      passWhile(fixedLimits.longestRebalanceMs, 1_200_000, a.repeat, b.mustRejoin)
      expect(errorOf(b.mustRejoin)).to.equal('UNKNOWN_MEMBER_ID')
    })

    it('protocols of a member', () => {
      const names = Array.from({ length: fixedLimits.protocolsPerMember + 1 }, (_, number) => `p${number}`)
      expect(errorOf(() => new Classic('a', offering(...names)).join())).to.equal('INCONSISTENT_GROUP_PROTOCOL')
    })

    it('bytes of a classic group', () => {
      const half = new Uint8Array(fixedLimits.classicGroupBytes / 2)
      const said = { protocols: [{ name: 'range', metadata: half }] }
      const a = new Classic('a', said)
      a.join()
      const tooMuch = [
        () => new Classic('b', said).join(),
        () => a.sync({}, { assignments: [{ memberId: 'a', assignment: half }] }),
        consumer('k'),
      ]
      for (const request of tooMuch) expect(errorOf(request)).to.equal('GROUP_MAX_SIZE_REACHED')
      a.leave()
    })

    it('the description of a subscription to impossible names', () => {
      const metadata = encodeSubscription(['orders', '\x01'.repeat(200), 'x'.repeat(30_000)], [])
      new Classic('a', { protocols: [{ name: 'range', metadata }] }).join()
      expect(fixture.ask('DescribeGroup', { group }).json.length).to.be.below(1000)
    })

    it('large descriptions in progress, to one', () => {
      new Classic('a', { protocols: [{ name: 'range', metadata: new Uint8Array(600_000) }] }).join()
      const { coordinator, nowMs, steadyMs } = fixture
      for (let count = 0; count < 100; count++) fixture.send('DescribeGroup', { group })
      const answered: number[] = []
      while (coordinator.nextDeadlineMs <= steadyMs) {
        coordinator.tick(nowMs, steadyMs, nowMs)
        answered.push(coordinator.takeEffects().replies.length)
      }
      expect(Math.max(...answered)).to.equal(1)
      expect(answered.filter((count) => count > 0).length).to.be.at.least(99)
    })

    it('members, whose joins write two batches in all', () => {
      for (let number = 0; number < fixedLimits.membersPerGroup; number++) new Classic(`m${number}`).join()
      expect(errorOf(() => new Classic('late').join())).to.equal('GROUP_MAX_SIZE_REACHED')
      expect(fixture.log).to.have.length(2)
    })
  })
})
