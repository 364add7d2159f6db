/**
 * Groups with the longest names, whose every record repeats the name: no step may outgrow a batch.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { GroupFixture, joinOf, uuidOf } from '../../support/group-fixture.js'

/** That of the smallest journal. */
const largestBatchBytes = 512 * 1024
const longest = 'x'.repeat(32_767)

describe('groups with long names', () => {
  let fixture: GroupFixture

  beforeEach(() => {
    fixture = new GroupFixture({ largestBatchBytes, offsetsRetentionMs: 7 * 86_400_000 })
    fixture.topics.set('orders', 100)
  })

  const commit = (group: string, first: number, count: number) => {
    const offset = { topicId: uuidOf(1), offset: 1, leaderEpoch: -1, metadata: '' }
    const offsets = Array.from({ length: count }, (_, index) => ({ ...offset, partition: first + index }))
    return fixture.ask('CommitOffsets', { group, memberId: '', memberEpoch: -1, offsets }).problems
  }

  it('are assigned, deleted and expired in steps that fit into a batch', () => {
    const other = 'y'.repeat(32_767)
    for (const group of [longest, other]) {
      for (let first = 0; first < 100; first += 10) commit(group, first, 10)
      const ids = Array.from({ length: 30 }, (_, number) => `m${number}`)
      for (const memberId of ids) fixture.ask('JoinGroup', joinOf({ group, memberId, instanceId: memberId }))
      fixture.settle()
      for (const memberId of ids) fixture.ask('LeaveGroup', { group, memberId, memberEpoch: 0 })
    }
    fixture.checkReplay()
    fixture.ask('DeleteGroup', { group: longest })
    for (let week = 0; week < 2; week++) fixture.pass(8 * 86_400_000)
    expect(fixture.coordinator.dump()).to.equal('')
    expect(Math.max(...fixture.log.map(({ sizeBytes }) => sizeBytes))).to.be.below(largestBatchBytes - 64 * 1024)
  })

  it('are refused more offsets at once than a batch holds', () => {
    expect(() => commit(longest, 0, 100)).to.throw('bytes that 100 offsets take at once')
    expect(fixture.coordinator.dump()).to.equal('')
  })

  it('are refused long member ids beyond the limits', () => {
    const join = (group: string, memberId: string) => () => fixture.ask('JoinGroup', joinOf({ group, memberId }))
    expect(join(longest, longest)).to.throw('bytes of group name, member id and instance id')
    for (const letter of 'ab') join('shop', letter.repeat(32_767))()
    expect(join('shop', longest)).to.throw('bytes of long ids')
    expect(join('shop', 'a'.repeat(32_767))).to.not.throw()
    expect(join('shop', 'short')).to.not.throw()
  })

  it('are listed in shorter pages, and the empty name ends no page', () => {
    const names = ['', 'a', ...Array.from('bcdefghijklm', (letter) => letter.repeat(32_767))]
    for (const group of names) commit(group, 0, 1)
    const list = (after: string, limit: number) => fixture.ask('ListGroups', { prefix: '', after, limit })
    expect(list('', 1).next).to.equal('a')
    const first = list('', 0)
    expect(first.groups).to.have.lengthOf.below(names.length)
    expect([...first.groups, ...list(first.next, 0).groups].map(({ group }) => group)).to.deep.equal(names)
  })
})
