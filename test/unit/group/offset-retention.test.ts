/**
 * How long offsets are kept: the broker's setting, and the retention time of a Kafka client's commit.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { decodeRecord, encodeRecord } from '#core/coordinators/group/group-records.js'
import { GroupFixture } from '../../support/group-fixture.js'

const dayMs = 86_400_000

describe('the retention of offsets', () => {
  const commitTo = (fixture: GroupFixture, group: string, topicId: string) => {
    const offsets = [{ topicId, partition: 0, offset: 5, leaderEpoch: -1, metadata: '' }]
    fixture.ask('CommitOffsets', { group, memberId: '', memberEpoch: -1, offsets })
  }
  const groupsAfter = (fixture: GroupFixture, days: number) => {
    fixture.pass(days * dayMs)
    return fixture.ask('ListGroups', { prefix: '', after: '', limit: 0 }).groups.map(({ group }) => group)
  }

  it('keeps the position of a paused group by default', () => {
    const fixture = new GroupFixture()
    commitTo(fixture, 'paused', fixture.topics.set('orders', 1))
    expect(groupsAfter(fixture, 400)).to.deep.equal(['paused'])
  })

  it('gives up the positions that have outlived their records once memory gets short', () => {
    const fixture = new GroupFixture()
    commitTo(fixture, 'of-events', fixture.topics.set('events', 1))
    commitTo(fixture, 'of-table', fixture.topics.set('table', 1, { 'key.index': 'latest' }))
    fixture.budget.take('others', fixture.budget.size / 4)
    expect([13, 2, 400].map((days) => groupsAfter(fixture, days))).to.deep.equal([
      ['of-events', 'of-table'],
      ['of-table'],
      ['of-table'],
    ])
  })

  it("follows offsetsRetentionMs, or a commit's own time if that is longer", () => {
    const fixture = new GroupFixture({ offsetsRetentionMs: 30 * dayMs })
    const offsets = [
      { topicId: fixture.topics.set('orders', 1), partition: 0, offset: 5, leaderEpoch: -1, metadata: '' },
    ]
    const commit = (group: string, days: number) => {
      const asked = { instanceId: '', commit: { group, memberId: '', memberEpoch: -1, offsets } }
      fixture.askKafka('commitAndKeep', { ...asked, retentionMs: days * dayMs })
    }
    commit('longer', 40)
    commit('shorter', 1)
    commit('usual', 40)
    commit('usual', 0)
    fixture.checkReplay()
    fixture.restart()
    expect([29, 2, 10].map((days) => groupsAfter(fixture, days))).to.deep.equal([
      ['longer', 'shorter', 'usual'],
      ['longer'],
      [],
    ])
  })

  it("is stored in a tagged field of Kafka's record, which earlier releases skip", () => {
    const key = Buffer.from('0001' + '000173' + '000174' + '00000000', 'hex')
    const fields = '0004' + '0000000000000005' + 'ffffffff' + '01' + '0000000000000009'
    const value = Buffer.from(`${fields}01640800000000000003e8`, 'hex')
    const record = decodeRecord(key, value)
    expect(record.value).to.include({ offset: 5, commitTimestamp: 9, keptUntil: 1000 })
    expect(Buffer.from(encodeRecord(record).value!)).to.deep.equal(value)
  })
})
