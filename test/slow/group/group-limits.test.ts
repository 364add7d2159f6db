/**
 * What clients can make a coordinator of groups hold, up to its limits.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { GroupPartition, OffsetToCommit } from '#core/wire/protocol/codecs.generated.js'
import { GroupFixture, groupRoomBytes, joinOf } from '../../support/group-fixture.js'

describe('a coordinator of groups limits', () => {
  let fixture: GroupFixture

  beforeEach(() => {
    fixture = new GroupFixture({ offsetsRetentionMs: 7 * 86_400_000 })
    fixture.topics.set('orders', 1)
  })

  const join = (request: Parameters<typeof joinOf>[0]) => () => fixture.ask('JoinGroup', joinOf(request))

  it('members of a group', () => {
    // A large group gets its new target later: 2,000 of them would take most of the test's time.
    fixture.topics.set('orders', 2001)
    for (let member = 0; member < fixedLimits.membersPerGroup; member++) join({ memberId: `m${member}` })()
    expect(join({ memberId: 'one more' }))
      .to.throw(/at most 2000/)
      .with.property('name', 'GROUP_MAX_SIZE_REACHED')
    expect(join({ memberId: 'm7' })).to.not.throw()
    expect(join({ memberId: 'one more', group: 'other' })).to.not.throw()
  })

  it('partitions of a member', () => {
    fixture.topics.set('orders', 10_000)
    fixture.topics.set('refunds', 2)
    join({ memberId: 'a', topics: ['orders', 'refunds'] })()
    fixture.settle()
    let owned: readonly GroupPartition[] = []
    let memberEpoch = 0
    for (let answers = 0; answers < 8; answers++) {
      const answer = fixture.ask('SyncGroup', { group: 'shop', memberId: 'a', memberEpoch, owned })
      owned = answer.assigned
      memberEpoch = answer.memberEpoch
    }
    expect(owned.length).to.equal(10_000)
    const { mustSync } = fixture.ask('GroupHeartbeat', { group: 'shop', memberId: 'a', memberEpoch, idleMs: 0 })
    expect(mustSync).to.equal(false)
    fixture.checkReplay()
  })

  it('topics and texts of a member', () => {
    const topics = Array.from({ length: 1001 }, (_, index) => `topic-${index}`)
    expect(join({ topics })).to.throw(/topics of one member: 1001/)
    expect(join({ topics: topics.slice(1) })).to.not.throw()
    expect(join({ topics: topics.slice(1).map((name) => name.padEnd(100, 'x')) })).to.throw(/characters that describe/)
    expect(join({ labels: topics.slice(0, 21).map((name) => ({ name, value: '' })) })).to.throw(/labels/)
  })

  it('texts in the description of a group', () => {
    const labels = [{ name: 'l', value: 'x'.repeat(60_000) }]
    for (let member = 0; member < 100; member++) join({ memberId: `m${member}`, labels })()
    const { json } = fixture.ask('DescribeGroup', { group: 'shop' })
    expect(json.length).to.be.below(1.2 * fixedLimits.describedTextBytes)
    const { members } = JSON.parse(Buffer.from(json).toString()) as { members: { isShortened?: boolean }[] }
    expect(members).to.have.lengthOf(100)
    expect(members.filter(({ isShortened }) => isShortened === true)).to.have.lengthOf(82)
  })

  it('different patterns of a principal, and of all', () => {
    const { patternsPerPrincipal, patternsPerCoordinator } = fixedLimits
    const joinWith = (number: number) => {
      fixture.steadyMs += 10
      return join({ memberId: `m${number}`, topics: [], pattern: `orders|${number}` })
    }
    for (let number = 0; number < patternsPerPrincipal; number++) joinWith(number)()
    expect(joinWith(patternsPerPrincipal))
      .to.throw(/different patterns of "p" .*at most 100/)
      .with.property('name', 'GROUP_MAX_SIZE_REACHED')
    expect(join({ memberId: 'like another', topics: [], pattern: 'orders|7' })).to.not.throw()
    fixture.restart()
    expect(joinWith(patternsPerPrincipal), 'after a restart').to.throw(/different patterns/)
    fixture.ask('LeaveGroup', { group: 'shop', memberId: 'm3', memberEpoch: 0 })
    expect(joinWith(patternsPerPrincipal)).to.not.throw()
    for (let number = 0; number < patternsPerCoordinator - patternsPerPrincipal; number++) {
      fixture.steadyMs += 10
      fixture.principal = `p${Math.floor(number / patternsPerPrincipal)}`
      join({ memberId: `other ${number}`, topics: [], pattern: `orders|${number}` })()
    }
    fixture.principal = 'another'
    expect(join({ memberId: 'one more', topics: [], pattern: 'orders' })).to.throw(/at most 500/)
  })

  it('new patterns that come at once', () => {
    const joinWith = (number: number) => join({ topics: [], pattern: `(a?){400}${number}` })
    for (let number = 0; number < 4; number++) joinWith(number)()
    expect(joinWith(4))
      .to.throw(/many new patterns/)
      .with.property('name', 'COORDINATOR_NOT_AVAILABLE')
    const { principal } = fixture
    fixture.principal = 'another'
    expect(join({ memberId: 'other', topics: [], pattern: 'orders.*' })).to.not.throw()
    fixture.principal = principal
    fixture.pass(10)
    expect(joinWith(4)).to.not.throw()
  })

  it('texts with the offsets of a group', () => {
    const count = fixedLimits.groupMetadataLength / fixedLimits.offsetMetadataBytes
    const topicId = fixture.topics.set('orders', count + 1)
    const metadata = 'x'.repeat(fixedLimits.offsetMetadataBytes)
    const commit = (partition: number, text: string): number[] => {
      const offsets = [{ topicId, partition, offset: 1, leaderEpoch: 0, metadata: text }]
      const { problems } = fixture.ask('CommitOffsets', { group: 'shop', memberId: '', memberEpoch: 0, offsets })
      return problems.map(({ code }) => code)
    }
    for (let partition = 0; partition < count; partition++) expect(commit(partition, metadata)).to.deep.equal([])
    expect(commit(count, 'x')).to.deep.equal([12])
    expect(commit(0, metadata)).to.deep.equal([])
    expect(commit(count, '')).to.deep.equal([])
  })

  it('everything together', () => {
    const partitions = 1000
    const topicId = fixture.topics.set('orders', partitions)
    const metadata = 'x'.repeat(4000)
    const offsets = Array.from(
      { length: partitions },
      (_, partition): OffsetToCommit => ({ topicId, partition, offset: 1, leaderEpoch: 0, metadata }),
    )
    const commit = (group: string, some: readonly OffsetToCommit[] = offsets): number[] =>
      fixture
        .ask('CommitOffsets', { group, memberId: '', memberEpoch: 0, offsets: some })
        .problems.map(({ code }) => code)
    commit('small', offsets.slice(0, 1))
    const most = Math.ceil(groupRoomBytes / (4000 * partitions))
    // Where there are no tokens, everybody is one principal.
    fixture.principal = 'anonymous'
    const fill = () => {
      for (let group = 0; group <= most; group++) commit(`group-${group}`)
    }
    expect(fill)
      .to.throw(/bytes of groups/)
      .with.property('name', 'GROUP_MAX_SIZE_REACHED')
    expect(join({ group: 'another' })).to.throw(/bytes of groups/)
    expect(commit('small', offsets.slice(0, 3)), 'what is there goes on').to.deep.equal([81, 81])
    fixture.ask('DeleteGroup', { group: 'group-1' })
    expect(join({ group: 'another' })).to.not.throw()
  })

  it('what one principal takes, so that others go on', () => {
    const labels = [{ name: 'l', value: 'x'.repeat(60_000) }]
    const fill = (prefix: string): number => {
      for (let member = 0; member < 1900; member++) {
        try {
          join({ memberId: `${prefix}${member}`, group: 'full', labels })()
        } catch (error) {
          expect(error).to.include({ name: 'GROUP_MAX_SIZE_REACHED' })
          return member
        }
      }
      return 1900
    }
    expect(fill('a')).to.be.within(500, 560)
    expect(join({ memberId: 'small', group: 'new' })).to.throw(/half of that for one principal/)
    expect(join({ memberId: 'a1', group: 'full', labels }), 'who is there stays').to.not.throw()
    fixture.principal = 'bank'
    expect(join({ memberId: 'b', group: 'bank' })).to.not.throw()
    fixture.restart()
    expect(join({ memberId: 'c', group: 'bank' })).to.not.throw()
    fixture.principal = 'p'
    expect(fill('after a restart')).to.equal(0)
  })

  it('members that join again with more to say', () => {
    const labels = [{ name: 'l', value: 'x'.repeat(60_000) }]
    for (let member = 0; member < 1000; member++) join({ memberId: `m${member}` })()
    const again = () => {
      for (let member = 0; member < 1000; member++) join({ memberId: `m${member}`, labels })()
    }
    expect(again).to.throw(/bytes of groups/)
    expect(join({ memberId: 'm999' })).to.not.throw()
  })
})
