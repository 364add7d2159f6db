/**
 * The coordinator of groups, request by request. After each test its log is loaded into a second coordinator, which has
 * to have the same state.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { AssignedPartition, GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { GroupFixture, joinOf, type ResponseOf, uuidOf } from '../../support/group-fixture.js'

const numbersOf = (partitions: readonly GroupPartition[]): number[] => partitions.map(({ partition }) => partition)

describe('GroupCoordinator', () => {
  let fixture: GroupFixture
  let orders: Uuid

  beforeEach(() => {
    fixture = new GroupFixture({ offsetsRetentionMs: 7 * 86_400_000 })
    orders = fixture.topics.set('orders', 4)
  })

  afterEach(() => fixture.checkReplay())

  /** A client that does what it should. */
  class Client {
    readonly memberId: string
    epoch = 0
    held: GroupPartition[] = []

    constructor(memberId: string) {
      this.memberId = memberId
    }

    join(join: Parameters<typeof joinOf>[0] = {}): readonly AssignedPartition[] {
      const { memberEpoch, assigned } = fixture.ask('JoinGroup', joinOf({ memberId: this.memberId, ...join }))
      this.epoch = memberEpoch
      this.held = [...assigned]
      return assigned
    }

    sync(): ResponseOf<'SyncGroup'> {
      const { memberId, epoch, held } = this
      const response = fixture.ask('SyncGroup', { group: 'shop', memberId, memberEpoch: epoch, owned: held })
      this.epoch = response.memberEpoch
      this.held = [...response.assigned, ...response.revoked]
      return response
    }

    /** Lets go what it was asked for. */
    release(): ResponseOf<'SyncGroup'> {
      const { revoked } = this.sync()
      const isRevoked = new Set(numbersOf(revoked))
      this.held = this.held.filter(({ partition }) => !isRevoked.has(partition))
      return this.sync()
    }

    heartbeat(idleMs = 0): ResponseOf<'GroupHeartbeat'> {
      const { memberId, epoch } = this
      return fixture.ask('GroupHeartbeat', { group: 'shop', memberId, memberEpoch: epoch, idleMs })
    }

    commit(partition: number, offset: number, metadata = ''): string[] {
      const { memberId, epoch } = this
      const offsets = [{ topicId: orders, partition, offset, leaderEpoch: 0, metadata }]
      const { problems } = fixture.ask('CommitOffsets', { group: 'shop', memberId, memberEpoch: epoch, offsets })
      return problems.map(({ message }) => message)
    }

    leave(): void {
      fixture.ask('LeaveGroup', { group: 'shop', memberId: this.memberId, memberEpoch: this.epoch })
    }
  }

  const committed = (): number[][] =>
    fixture
      .ask('FetchOffsets', { group: 'shop', topicIds: [] })
      .offsets.map(({ partition, offset }) => [partition, offset])
      .sort(([a], [b]) => a! - b!)

  describe('members', () => {
    it('get all partitions with the answer to the first join', () => {
      expect(numbersOf(new Client('a').join())).to.deep.equal([0, 1, 2, 3])
    })

    it('never move an offset back with AdvanceOffsets, but may with CommitOffsets', () => {
      const a = new Client('a')
      a.join()
      a.commit(0, 9)
      const offsets = [0, 1].map((partition) => ({
        topicId: orders,
        partition,
        offset: 5,
        leaderEpoch: 0,
        metadata: '',
      }))
      fixture.ask('AdvanceOffsets', { group: 'shop', memberId: 'a', memberEpoch: a.epoch, offsets })
      expect(committed().map(([, offset]) => offset)).to.deep.equal([9, 5])
      a.commit(0, 2)
      expect(committed()[0]).to.deep.equal([0, 2])
    })

    it('refuse the commits from before a RewindOffsets, for its partitions only', () => {
      const a = new Client('a')
      a.join()
      const offsets = [{ topicId: orders, partition: 0, offset: 2, leaderEpoch: 0, metadata: '' }]
      const rewind = { group: 'shop', memberId: 'a', memberEpoch: a.epoch, offsets }
      expect(fixture.ask('RewindOffsets', rewind)).to.deep.equal({ problems: [], memberEpoch: a.epoch + 1 })
      expect([a.commit(0, 9).length, a.commit(1, 9).length]).to.deep.equal([1, 0])
      const repeated = fixture.ask('RewindOffsets', rewind)
      expect([repeated.problems.length, repeated.memberEpoch]).to.deep.equal([1, a.epoch + 1])
      expect(committed().map(([, offset]) => offset)).to.deep.equal([2, 9])
      expect(numbersOf(a.sync().assigned)).to.deep.equal([0, 1, 2, 3])
      expect(a.commit(0, 3)).to.deep.equal([])
    })

    it('get a partition only after its owner let go', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join()
      expect(b.join()).to.deep.equal([])
      expect(fixture.events).to.deep.equal([{ owner: 1, group: 'shop', memberId: 'a' }])
      expect(a.heartbeat().mustSync).to.equal(true)
      const asked = a.sync()
      expect([asked.assigned.length, asked.revoked.length, asked.isStable]).to.deep.equal([2, 2, false])
      expect(b.sync().assigned).to.deep.equal([])
      a.commit(asked.revoked[0]!.partition, 17)
      a.held = [...asked.assigned]
      expect(a.sync().isStable).to.equal(true)
      expect(fixture.events.at(-1)).to.deep.equal({ owner: 1, group: 'shop', memberId: 'b' })
      const given = b.sync()
      expect(numbersOf(given.assigned)).to.deep.equal(numbersOf(asked.revoked))
      expect([given.assigned[0]!.offset, given.assigned[1]!.offset, given.isStable]).to.deep.equal([17, -1, true])
    })

    it('that ask a second time, because an answer was lost, get the same', () => {
      const a = new Client('a')
      const first = a.join()
      expect(a.join()).to.deep.equal(first)
      const b = new Client('b')
      b.join()
      const { epoch, held } = a
      const answer = a.sync()
      a.epoch = epoch
      a.held = held
      expect(a.sync()).to.deep.equal(answer)
    })

    it('keep a partition that an unheard answer gave them, until they say that they know', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join()
      b.join()
      a.release()
      const { epoch } = b
      b.sync()
      // The answer never came, and the next member takes some away.
      b.epoch = epoch
      b.held = []
      new Client('c').join({})
      new Client('d').join({})
      const { revoked } = b.sync()
      expect(revoked.length).to.equal(1)
      b.held = b.held.filter(({ partition }) => partition !== revoked[0]!.partition)
      expect(b.sync().revoked).to.deep.equal([])
    })

    it('that leave give their partitions to the others at once', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join()
      b.join()
      a.release()
      b.sync()
      b.leave()
      expect(a.heartbeat().mustSync).to.equal(true)
      expect(a.sync().assigned.length).to.equal(4)
      expect(() => b.sync())
        .to.throw(/no member "b"/)
        .with.property('name', 'UNKNOWN_MEMBER_ID')
    })

    it('that leave during a rebalance also free the partitions that they were giving up', () => {
      const [a, b] = [new Client('a'), new Client('b')]
      a.join()
      b.join()
      expect(a.sync().revoked).to.have.length(2)
      a.leave()
      expect(numbersOf(b.sync().assigned)).to.have.members([0, 1, 2, 3])
    })

    it('may leave twice, because the first answer was lost', () => {
      const a = new Client('a')
      a.join()
      a.leave()
      a.leave()
      a.join({ instanceId: 'pod-1' })
      a.leave()
      a.leave()
      expect(new Client('b').join({ instanceId: 'pod-1' }).length).to.equal(4)
    })

    it('lose their place when they are silent, and others keep theirs', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join()
      b.join()
      a.release()
      b.sync()
      fixture.pass(9000)
      a.heartbeat()
      fixture.pass(1000)
      expect(a.sync().assigned.length).to.equal(4)
      expect(b.commit.bind(b, 0, 1)).to.throw(/no member/)
    })

    it('lose their place when their program makes no progress', () => {
      const a = new Client('a')
      a.join()
      expect(a.heartbeat(300_000).mustSync).to.equal(false)
      expect(() => a.heartbeat(300_001))
        .to.throw(/no progress for 300001 ms/)
        .with.property('name', 'FENCED_MEMBER_EPOCH')
      expect(() => a.heartbeat()).to.throw(/no member/)
    })

    it('lose their place when they give up nothing within the rebalance timeout', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join({ rebalanceTimeoutMs: 20_000 })
      b.join()
      for (let seconds = 0; seconds < 20; seconds += 5) {
        a.heartbeat()
        b.heartbeat()
        fixture.pass(5000)
      }
      expect(() => a.sync()).to.throw(/no member/)
      expect(b.sync().assigned.length).to.equal(4)
    })

    it('are refused to other principals', () => {
      const a = new Client('a')
      a.join()
      fixture.principal = 'thief'
      for (const request of [() => a.heartbeat(), () => a.sync(), () => a.join(), () => a.commit(0, 1)]) {
        expect(request)
          .to.throw(/is another's/)
          .with.property('name', 'GROUP_AUTHORIZATION_FAILED')
      }
    })

    it('keep their instance id when another principal asks for it', () => {
      const a = new Client('a')
      a.join({ instanceId: 'pod-1' })
      fixture.principal = 'thief'
      expect(() => new Client('b').join({ instanceId: 'pod-1' }))
        .to.throw(/"pod-1" .* another principal/)
        .with.property('name', 'GROUP_AUTHORIZATION_FAILED')
      expect(fixture.writtenBytes).to.equal(0)
      fixture.principal = 'p'
      expect(a.sync().assigned.length).to.equal(4)
      fixture.pass(10_001)
      fixture.principal = 'heir'
      expect(new Client('b').join({ instanceId: 'pod-1' }).length).to.equal(4)
    })

    it('have a whole session after a restart of the coordinator, and their partitions', () => {
      const a = new Client('a')
      a.join()
      a.commit(1, 5)
      fixture.pass(9000)
      fixture.restart()
      fixture.pass(9000)
      expect(a.commit(1, 6)).to.deep.equal([])
      expect(a.heartbeat().mustSync).to.equal(false)
      expect(a.sync().isStable).to.equal(true)
    })

    it('with the wrong epoch are fenced', () => {
      const a = new Client('a')
      a.join()
      a.epoch += 1
      expect(() => a.sync())
        .to.throw(/has epoch 1, not 2/)
        .with.property('name', 'FENCED_MEMBER_EPOCH')
    })
  })

  describe('members with an instance id', () => {
    it('find their partitions again when they come back, and nobody else moves', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join({ instanceId: 'pod-1' })
      b.join()
      a.release()
      b.sync()
      const before = numbersOf(a.held)
      a.leave()
      expect([b.heartbeat().mustSync, b.sync().isStable]).to.deep.equal([false, true])
      expect(numbersOf(new Client('a2').join({ instanceId: 'pod-1' }))).to.deep.equal(before)
      expect([b.heartbeat().mustSync, b.sync().isStable]).to.deep.equal([false, true])
    })

    it('take over from one that is still there, which learns why', () => {
      const a = new Client('a')
      a.join({ instanceId: 'pod-1' })
      const second = new Client('a2')
      expect(second.join({ instanceId: 'pod-1' }).length).to.equal(4)
      expect(fixture.events).to.deep.equal([{ owner: 1, group: 'shop', memberId: 'a' }])
      fixture.restart()
      expect(() => a.commit(0, 1))
        .to.throw(/taken over .*"pod-1"/)
        .with.property('name', 'FENCED_INSTANCE_ID')
      expect(() => a.join({ instanceId: 'pod-1' }), 'a join that comes late').to.throw(/taken over/)
      expect(second.commit(0, 1)).to.deep.equal([])
    })

    it('lose their place when their session ends', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join({ instanceId: 'pod-1' })
      b.join()
      a.release()
      b.sync()
      a.leave()
      fixture.pass(9000)
      b.heartbeat()
      fixture.pass(1000)
      expect(b.sync().assigned.length).to.equal(4)
    })
  })

  describe('topics', () => {
    it('that grow or appear give their partitions to the members', () => {
      const a = new Client('a')
      a.join({ topics: ['orders', 'refunds'] })
      fixture.topics.set('orders', 5)
      fixture.topics.set('refunds', 1)
      fixture.topicsChanged()
      expect(a.heartbeat().mustSync).to.equal(true)
      expect(a.sync().assigned.length).to.equal(6)
    })

    it('that are deleted are taken away, and their offsets do not count for new ones of the same name', () => {
      const a = new Client('a')
      a.join()
      a.commit(0, 5)
      fixture.topics.delete('orders')
      fixture.topicsChanged()
      const { assigned, revoked } = a.sync()
      expect([assigned.length, revoked.length]).to.deep.equal([0, 4])
      fixture.topics.set('orders', 1)
      fixture.topicsChanged()
      a.held = []
      expect(a.sync().assigned.map(({ offset }) => offset)).to.deep.equal([-1])
      expect(committed()).to.deep.equal([])
    })

    it('are found by a pattern, as far as the principal may read them', () => {
      fixture.topics.set('orders.eu', 1)
      fixture.topics.set('orders.us', 1)
      fixture.topics.set('orderly', 1)
      fixture.readable = ['orders.e', 'orderl']
      const a = new Client('a')
      expect(a.join({ topics: [], pattern: 'orders\\..*' }).length).to.equal(1)
      fixture.restart()
      fixture.topics.set('orders.es', 1)
      fixture.topicsChanged()
      expect(a.sync().assigned.length).to.equal(2)
    })

    for (const [how, join] of [
      ['pattern', { topics: [], pattern: '.*' }],
      ['name', {}],
    ] as const) {
      for (const request of ['heartbeat', 'sync', 'commit'] as const) {
        it(`that a member reads by ${how} are free at its next ${request} after it lost the right`, () => {
          const [a, b] = [new Client('a'), new Client('b')]
          a.join(join)
          b.join()
          fixture.readable = ['other']
          expect(() => a[request](0, 1))
            .to.throw(/no longer read/)
            .with.property('name', 'FENCED_MEMBER_EPOCH')
          fixture.readable = ['*']
          fixture.settle()
          expect(b.sync().assigned.length).to.equal(4)
        })
      }
    }

    it('are free when a member that lost the right joins again', () => {
      const a = new Client('a')
      a.join({ topics: [], pattern: '.*' })
      fixture.readable = ['other']
      expect(a.join({ topics: [], pattern: '.*' })).to.deep.equal([])
      fixture.readable = ['*']
      expect(new Client('b').join().length).to.equal(4)
    })

    it('are found by a pattern with the rights that the principal has now', () => {
      const a = new Client('a')
      a.join({ topics: [], pattern: '.*' })
      fixture.readable = ['orders']
      fixture.topics.set('secret', 1)
      fixture.topicsChanged()
      expect(a.sync().assigned.length).to.equal(4)
      fixture.settle()
      expect(a.sync().isStable).to.equal(true)
      fixture.readable = ['orders', 'secret']
      a.heartbeat()
      fixture.settle()
      expect(a.sync().assigned.length).to.equal(5)
    })

    it('are refused in a pattern that is no regular expression', () => {
      expect(() => new Client('a').join({ pattern: '(' })).to.throw(/"\(" can't be used/)
    })
  })

  describe('offsets', () => {
    it('are accepted from the owner only', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join()
      b.join()
      expect(a.commit(0, 5)).to.deep.equal([])
      expect(b.commit(0, 6)).to.deep.equal(['the member does not own the partition with epoch 0'])
      expect(committed()).to.deep.equal([[0, 5]])
    })

    it('of a former owner are refused, even when it owns the partition again', () => {
      const a = new Client('a')
      const b = new Client('b')
      a.join()
      const { epoch } = a
      b.join()
      a.release()
      b.sync()
      b.leave()
      a.sync()
      const current = a.epoch
      const lost = numbersOf(b.held)[0]!
      a.epoch = epoch
      expect(a.commit(lost, 99)).to.have.length(1)
      a.epoch = current
      expect(a.commit(lost, 99)).to.deep.equal([])
    })

    it('can be set by anybody while the group has no members', () => {
      const reset = (offset: number) =>
        fixture.ask('CommitOffsets', {
          group: 'shop',
          memberId: '',
          memberEpoch: 0,
          offsets: [{ topicId: orders, partition: 0, offset, leaderEpoch: -1, metadata: '' }],
        })
      reset(3)
      expect(new Client('a').join()[0]!.offset).to.equal(3)
      expect(() => reset(4))
        .to.throw(/has 1 member$/)
        .with.property('name', 'NON_EMPTY_GROUP')
    })

    it('that make no sense are refused one by one', () => {
      const offsets = [
        { topicId: orders, partition: 0, offset: 1, leaderEpoch: 0, metadata: 'ü'.repeat(2048) },
        { topicId: orders, partition: 1, offset: 1, leaderEpoch: 0, metadata: 'ü'.repeat(2049) },
        { topicId: orders, partition: 4, offset: 1, leaderEpoch: 0, metadata: '' },
        { topicId: uuidOf(99), partition: 0, offset: 1, leaderEpoch: 0, metadata: '' },
        { topicId: orders, partition: 2, offset: -1, leaderEpoch: 0, metadata: '' },
      ]
      const { problems } = fixture.ask('CommitOffsets', { group: 'shop', memberId: '', memberEpoch: 0, offsets })
      expect(problems.map(({ code }) => code)).to.deep.equal([12, 100, 100, 1])
      expect(committed()).to.deep.equal([[0, 1]])
    })

    it('can be deleted unless members read the topic', () => {
      const a = new Client('a')
      a.join()
      a.commit(0, 5)
      const partitions = [{ topicId: orders, partition: 0 }]
      expect(fixture.ask('DeleteOffsets', { group: 'shop', partitions }).problems[0]!.code).to.equal(68)
      a.leave()
      expect(fixture.ask('DeleteOffsets', { group: 'shop', partitions }).problems).to.deep.equal([])
      expect(committed()).to.deep.equal([])
    })

    it('expire a week after the last member left, but those of a name never', () => {
      const weekMs = 7 * 86_400_000
      const a = new Client('a')
      a.join()
      a.commit(0, 5)
      for (let day = 0; day < 8; day++) {
        fixture.pass(5000)
        a.heartbeat()
        fixture.nowMs += 86_400_000
      }
      a.leave()
      fixture.restart()
      fixture.pass(weekMs - 1000)
      expect(committed()).to.deep.equal([[0, 5]])
      fixture.pass(700_000)
      expect(committed()).to.deep.equal([])
      expect(fixture.coordinator.dump()).to.equal('')
      a.join({ instanceId: '@name' })
      a.commit(0, 5)
      a.leave()
      fixture.pass(2 * weekMs)
      expect(committed()).to.deep.equal([[0, 5]])
    })

    it('of a topic that the group has not read for a week expire, though it has members', () => {
      const a = new Client('a')
      a.join({ topics: ['orders', 'refunds'], sessionTimeoutMs: 1_800_000 })
      a.commit(0, 5)
      fixture.topics.set('refunds', 1)
      a.join({ topics: ['refunds'], sessionTimeoutMs: 1_800_000 })
      a.sync()
      a.held = []
      a.sync()
      const passDays = (days: number) => {
        for (let beat = 0; beat < days * 72; beat++) {
          fixture.pass(1_200_000)
          a.heartbeat()
        }
      }
      passDays(6)
      expect(committed()).to.deep.equal([[0, 5]])
      passDays(2)
      expect(committed()).to.deep.equal([])
    })

    it('of deleted topics are forgotten', () => {
      const a = new Client('a')
      a.join({ instanceId: '@name' })
      a.commit(0, 5)
      fixture.topics.delete('orders')
      fixture.topicsChanged()
      a.leave()
      fixture.pass(1_300_000)
      expect(fixture.coordinator.dump()).to.equal('')
    })
  })

  describe('groups', () => {
    it('are listed by name, a page at a time', () => {
      for (const group of ['b', 'a', 'c', 'x']) new Client('m').join({ group })
      const first = fixture.ask('ListGroups', { prefix: '', after: '', limit: 2 })
      expect(first.groups.map(({ group }) => group)).to.deep.equal(['a', 'b'])
      const second = fixture.ask('ListGroups', { prefix: '', after: first.next, limit: 2 })
      expect([second.groups[1], second.next]).to.deep.equal([
        { group: 'x', state: 'Stable', members: 1, kind: 'consumer' },
        '',
      ])
      expect(fixture.ask('ListGroups', { prefix: 'x', after: '', limit: 0 }).groups.length).to.equal(1)
    })

    it('are described with what each member has and waits for', () => {
      new Client('a').join({ labels: [{ name: 'host', value: 'web-1' }] })
      new Client('b').join()
      fixture.pass(1000)
      const { json } = fixture.ask('DescribeGroup', { group: 'shop' })
      const { state, members } = JSON.parse(Buffer.from(json).toString()) as {
        state: string
        members: Record<string, unknown>[]
      }
      expect(state).to.equal('Reconciling')
      expect(members[0]).to.include({ memberId: 'a', heartbeatAgoMs: 1000 })
      expect(members[0]!['labels']).to.deep.equal({ host: 'web-1' })
      expect(members[0]!['assigned']).to.deep.equal([{ topic: 'orders', partitions: [0, 1, 2, 3] }])
      expect(members[1]!['waitingFor']).to.have.nested.property('[0].partitions.length', 2)
    })

    it('can be deleted when they have no members', () => {
      const a = new Client('a')
      const partitions = 3000
      fixture.topics.set('orders', partitions)
      a.join()
      const offsets = a.held.map((held) => ({ ...held, offset: 1, leaderEpoch: 0, metadata: '' }))
      fixture.ask('CommitOffsets', { group: 'shop', memberId: 'a', memberEpoch: a.epoch, offsets })
      expect(() => fixture.ask('DeleteGroup', { group: 'shop' })).to.throw(/has 1 member$/)
      a.leave()
      const callId = fixture.send('DeleteGroup', { group: 'shop' })
      expect(callId).to.be.greaterThan(0)
      expect(() => a.join())
        .to.throw(/being deleted/)
        .with.property('name', 'COORDINATOR_NOT_AVAILABLE')
      fixture.settle()
      expect(fixture.coordinator.dump()).to.equal('')
      expect(() => fixture.ask('DeleteGroup', { group: 'shop' })).to.throw(/no group "shop"/)
    })

    it('leave nothing behind when they committed nothing', () => {
      const a = new Client('a')
      a.join()
      a.leave()
      expect(fixture.coordinator.dump()).to.equal('')
      expect(fixture.ask('ListGroups', { prefix: '', after: '', limit: 0 }).groups).to.deep.equal([])
    })

    it('with members have names of 1 to 32,767 bytes', () => {
      for (const group of ['', 'x'.repeat(32_768), 'é'.repeat(16_384)]) {
        expect(() => new Client('a').join({ group }))
          .to.throw()
          .with.property('name', 'INVALID_GROUP_ID')
      }
    })
  })
})
