/**
 * What `group describe` shows: the sentence, the reason, the way out, and a table that fits 80 columns.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import picocolors from 'picocolors'
import { LagTrack, readingOf } from '#core/client/lag-track.js'
import type { GroupDescription, GroupMemberDescription, GroupPartitionDescription } from '#src/client/index.js'
import { behindText, groupLines } from '#src/cli/groups/group-lines.js'
import { widthOf } from '#src/terminal/text-width.js'

const look = { colours: picocolors.createColors(false), columns: 80, maxRows: 5, typed: 'streambus' }

function member(name: string, busyMs = 0): GroupMemberDescription {
  const of = { memberId: `${name}-id`, instanceId: name, clientName: 'node', address: '10.0.0.7', principal: 'shop' }
  return { ...of, partitions: [{ topic: 'orders', partition: 0 }], busyMs, heartbeatAgoMs: 100 }
}

function partition(number: number, lagMs: number, lagRecords: number, memberId = ''): GroupPartitionDescription {
  const place = { topic: 'orders', topicId: 'a', partition: number, memberId, logStartOffset: 0 }
  return { ...place, committedOffset: 100, endOffset: 100 + lagRecords, lagRecords, lagMs, stopped: undefined }
}

function group(
  members: readonly GroupMemberDescription[],
  partitions: readonly GroupPartitionDescription[],
): GroupDescription {
  const { behindMs: lagMs, behindRecords: lagRecords } = readingOf(partitions, 0)
  return {
    group: 'shop',
    kind: 'consumer',
    state: 'Stable',
    members,
    partitions,
    lagMs,
    lagRecords,
    missingPartitions: [],
  }
}

/** As after 20 seconds in which the lag fell by 0.3 s a second. */
function trackOf({ partitions }: GroupDescription): LagTrack {
  const track = new LagTrack()
  const last = readingOf(partitions, 20_000)
  track.add({ timeMs: 0, behindMs: last.behindMs + 6000, behindRecords: last.behindRecords })
  track.add(last)
  return track
}

const linesOf = (described: GroupDescription, columns = 80) =>
  groupLines(described, trackOf(described), { ...look, columns })

describe('group describe', () => {
  it('begins with the answer, then has the partitions, furthest behind first', () => {
    const members = [member('a'), member('b')]
    const described = group(members, [
      partition(0, 0, 0, 'a-id'),
      partition(1, 12_000, 1204, 'b-id'),
      partition(2, 400, 3),
    ])
    expect(linesOf(described)).to.deep.equal([
      'shop: 12 s behind, falling, caught up in 40 s',
      '',
      'BEHIND  RECORDS  TOPIC   PARTITION  POSITION  MEMBER',
      '  12 s    1,204  orders          1       100  b',
      '  <1 s        3  orders          2       100  -',
      '     0        0  orders          0       100  a',
    ])
  })

  it('says who holds it up', () => {
    const lines = linesOf(group([member('a', 42_000), member('b', 42_000)], [partition(0, 40_000, 9, 'a-id')]))
    expect(lines[1]).to.equal('a has not finished a record for 42 s')
  })

  it('prints the command that skips a record which has stopped a partition', () => {
    const stopped = { ...partition(3, 9000, 4, 'a-id'), stopped: 'TypeError: x is\x1b[2J undefined' }
    const text = linesOf(group([member('a')], [stopped])).join('\n')
    expect(text).to.contain('orders partition 3 has stopped at offset 100:\n  TypeError: x is\ufffd[2J undefined\n')
    expect(text).to.contain('\n  streambus group reset-offsets shop --topic orders --partition 3 --to 101\n')
  })

  it('never says that a group with a stopped partition keeps up', () => {
    const stopped = [partition(0, 0, 0, 'a-id'), partition(1, 400, 1, 'a-id')].map((one) => ({ ...one, stopped: 'no' }))
    expect(linesOf(group([member('a')], stopped.slice(0, 1)))[0]).to.equal('shop: 1 partition has stopped')
    expect(linesOf(group([member('a')], stopped))[0]).to.equal('shop: 2 partitions have stopped')
  })

  it('counts what does not fit, and names members without a partition', () => {
    const many = Array.from({ length: 9 }, (_, index) => partition(index, index * 1000, index))
    const lines = linesOf(group([{ ...member('idle'), partitions: [] }], many))
    expect(lines).to.include('and 4 more, at most 3 s behind')
    expect(lines.at(-1)).to.equal('without a partition: idle')
  })

  it('fits 80 columns with long names', () => {
    const long = 'x'.repeat(100)
    const described = group([member(long)], [{ ...partition(0, 1e9, 1e9, `${long}-id`), topic: long }])
    const table = linesOf(described).slice(2)
    for (const line of table) expect(widthOf(line), line).to.be.at.most(80)
  })

  it('writes how far behind in a few columns', () => {
    const texts = [behindText(undefined, undefined), behindText(0, 0), behindText(-1, 5), behindText(250_000, 5)]
    expect(texts).to.deep.equal(['-', '0', '-', '4 m 10 s'])
  })
})
