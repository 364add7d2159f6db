/**
 * Compaction of one partition, with the real shard and job on a disk in memory.
 * Runs on: the test process.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { problemIn } from '#core/storage/log/batch-refusal.js'
import { pack } from '#workers/jobs/compaction/pack.js'
import { scrub } from '#workers/jobs/scrub.js'
import { LogReplay } from '#workers/shard/log-replay.js'
import { compactionFaults, faultAtEveryCall } from '../../simulation/compaction-faults.js'
import { CompactingTopic, minuteMs } from '../../support/compacting-topic.js'
import { codeOf } from '../../support/gateway-fixture.js'
import { KeyedHistory } from '../../support/keyed-history.js'

const minutes = (count: number): string => String(count * minuteMs)
const folder = '/data/topics/one-0'

function filled(configs: Record<string, string> = {}, seed = 1): CompactingTopic {
  const topic = new CompactingTopic(seed, configs)
  topic.writeSegments(4)
  return topic
}

/** Compacts, and acts at the first step at which a file of this kind exists. */
function compactAnd(topic: CompactingTopic, file: RegExp, act: () => void): void {
  let hasActed = false
  topic.compact(() => {
    if (hasActed || topic.filesLike(file).length === 0) return
    hasActed = true
    act()
  })
  expect(hasActed).to.equal(true)
}

describe('compaction', () => {
  it('keeps the latest record of each key, and merges small segments', () => {
    const topic = filled()
    topic.compact()
    expect(topic.read()).to.deep.equal(topic.history.latest)
    expect(topic.filesLike(/\.log$/)).to.have.length(2)
    expect(topic.disk.openPaths.filter((path) => path.endsWith('.tmp'))).to.deep.equal([])
  })

  it('sorts far more keys than its memory holds', () => {
    const topic = new CompactingTopic(1)
    topic.memoryBytes = 400
    topic.writeSegments(6, 700, 100)
    topic.compact()
    expect(topic.read()).to.deep.equal(topic.history.latest)
  })

  it('tells apart long keys that begin alike, and takes the empty key for a key', () => {
    const topic = new CompactingTopic(1)
    const keys = ['', `${'k'.repeat(5000)}a`, `${'k'.repeat(5000)}b`]
    for (const value of ['old', '']) topic.write(keys.map((key) => [key, value]))
    topic.age(2)
    topic.compact()
    expect(topic.read().map(({ offset }) => offset)).to.deep.equal([3, 4, 5])
  })

  it('counts delete.retention.ms from the pass, also across a restart', () => {
    const topic = filled({ 'delete.retention.ms': minutes(60) })
    for (const age of [600, 4, 55]) {
      topic.age(age)
      topic.compact()
    }
    expect(topic.read()).to.deep.equal(topic.history.latest).and.not.deep.equal(topic.history.live)
    topic.broker.stop()
    topic.restart()
    topic.age(6)
    topic.compact()
    expect(topic.read()).to.deep.equal(topic.history.live)
  })

  it('keeps tombstones while delete.retention.ms is -1', () => {
    const topic = filled({ 'delete.retention.ms': '-1' })
    for (const age of [600, 6000, 600_000]) {
      topic.age(age)
      topic.compact()
    }
    expect(topic.read()).to.deep.equal(topic.history.latest).and.not.deep.equal(topic.history.live)
  })

  it('leaves records alone until the minimum lag is over, and lets them replace nothing', () => {
    const topic = new CompactingTopic(1, { 'min.compaction.lag.ms': minutes(60) })
    for (const age of [2, 60, 2, 2]) {
      topic.write([['key', 'value']])
      topic.settle()
      topic.age(age)
    }
    topic.compact()
    expect(topic.read().map(({ offset }) => offset)).to.deep.equal([1, 2, 3])
  })

  it('waits for the dirty ratio, but no longer than the maximum lag', () => {
    const topic = filled({ 'min.cleanable.dirty.ratio': '0.5', 'max.compaction.lag.ms': minutes(60) })
    topic.compact()
    topic.write([[topic.history.live[0]!.key, 'newer']])
    topic.age(59)
    topic.compact()
    expect(topic.read()).to.have.length(topic.history.latest.length + 1)
    topic.age(2)
    topic.compact()
    expect(topic.read()).to.deep.equal(topic.history.latest)
  })

  it('refuses records without a key, and keeps those from before', () => {
    const topic = new CompactingTopic(1, { 'cleanup.policy': 'delete' })
    for (const key of [null, 'key', null, 'key']) topic.write([[key, 'value']])
    topic.alter({ ...topic.configs, 'cleanup.policy': 'compact' })
    expect(problemIn(topic.produce().code)).to.equal('keyless')
    topic.age(2)
    topic.compact()
    expect(topic.read().map(({ offset }) => offset)).to.deep.equal([0, 2, 3])
  })

  it("keeps a producer's last sequence in the log itself", () => {
    const topic = new CompactingTopic(1)
    const producer = { producerId: 5, producerEpoch: 0, baseSequence: 0 }
    topic.write([['key', 'old']], producer)
    topic.write([['key', 'new']])
    topic.age(2)
    topic.compact()
    topic.broker.stop()
    for (const name of topic.filesLike(/\.snapshot$/)) topic.disk.remove(`${folder}/${name}`)
    topic.restart()
    expect(topic.send(topic.batchOf([['key', 'old']], producer))).to.deep.equal({ code: 0, offset: 0 })
    expect(topic.read()).to.deep.equal(topic.history.latest)
  })

  it('removes no record for one that a power cut can take', () => {
    for (let seed = 0; seed < 5; seed++) {
      const topic = filled({ flush: 'os' }, seed)
      compactAnd(topic, /^run/, () => topic.writeSegments(1))
      topic.writeSegments(1)
      topic.cutPower()
      topic.restart()
      topic.history.all.length = topic.bounds()[1]
      topic.history.check(topic.read())
    }
  })

  it('gives readers and the scrubber a whole log at every step', () => {
    for (let seed = 0; seed < 5; seed++) {
      const topic = filled({ 'index.interval.bytes': '512' }, seed)
      topic.compact(() => {
        topic.beginRead((records) => topic.history.check(records))
        expect(scrub(topic.disk, '/data', Number.POSITIVE_INFINITY).damages).to.deep.equal([])
      })
      expect(topic.read()).to.deep.equal(topic.history.latest)
    }
  })

  for (const [moment, file] of Object.entries({ sorts: /^run/, writes: /\.log\.compaction/, swaps: /\.swap$/ })) {
    it(`leaves a topic alone that takes the name while it ${moment}`, () => {
      const topic = filled()
      compactAnd(topic, file, () => {
        topic.makeAnew({ ...topic.configs, 'cleanup.policy': 'delete' })
        topic.history = new KeyedHistory()
        topic.writeSegments(4)
      })
      expect(topic.read()).to.deep.equal(topic.history.all)
      expect([...topic.filesLike(/compaction/), ...topic.warnings]).to.deep.equal([])
    })

    it(`lets records be deleted while it ${moment}`, () => {
      const topic = filled()
      compactAnd(topic, file, () => {
        topic.deleteRecords(30)
        topic.turns(300)
      })
      topic.cutPower()
      topic.restart()
      expect(topic.bounds()).to.deep.equal([30, 60])
      expect(topic.read(30)).to.deep.equal(topic.history.latest.filter(({ offset }) => offset >= 30))
      expect(topic.warnings).to.deep.equal([])
    })
  }

  it('removes nothing once the policy is back to delete', () => {
    const topic = filled()
    compactAnd(topic, /^run/, () => topic.alter({ 'cleanup.policy': 'delete' }))
    expect(topic.read()).to.deep.equal(topic.history.all)
  })

  it('does not merge old records with new ones where retention applies', () => {
    const topic = filled({ 'cleanup.policy': 'compact,delete', 'retention.ms': minutes(100) })
    topic.settle()
    topic.age(101)
    topic.writeSegments(1)
    topic.compact()
    topic.broker.shards[0]!.shard.applyRetention(topic.broker.nowMs)
    topic.turns(100)
    expect(topic.bounds()).to.deep.equal([60, 75])
  })

  it('gives up, and cleans up, before it reaches the disk reserve', () => {
    const topic = filled()
    compactAnd(topic, /^run/, () => (topic.disk.free = topic.broker.shards[0]!.shard.gate.reserve.bytes + 1e6))
    expect(topic.warnings.join()).to.contain('must stay free')
    expect(topic.filesLike(/compaction-\d/)).to.deep.equal([])
    topic.write([['still', 'accepted']])
    expect(topic.read()).to.deep.equal(topic.history.all)
  })

  describe('on a full disk', () => {
    const reserveBytes = 1 << 20
    const bytesOn = ({ disk }: CompactingTopic): number =>
      disk.list(folder).reduce((sum, name) => sum + disk.sizeOf(`${folder}/${name}`), 0)

    /** Fills the disk until compaction has `roomBytes`. Returns the least room that it has left since. */
    function fillDisk(topic: CompactingTopic, roomBytes: number): () => number {
      topic.broker.stop()
      topic.restart()
      const { reserve } = topic.broker.shards[0]!.shard.gate
      reserve.set(reserveBytes)
      const limitBytes = bytesOn(topic) + roomBytes
      let leastBytes = roomBytes
      topic.disk.freeBytes = () => {
        leastBytes = Math.min(leastBytes, limitBytes - bytesOn(topic))
        return reserve.bytes - 0.75 * reserveBytes + limitBytes - bytesOn(topic)
      }
      topic.age(1)
      topic.turns(2000)
      expect(topic.send(topic.batchOf([['refused', '']])).code).to.equal(codeOf('DISK_RESERVE_REACHED'))
      return () => leastBytes
    }

    function writeLarge(topic: CompactingTopic, count: number, keyOf: (index: number) => string): void {
      for (let index = 0; index < count; index++) topic.write([[keyOf(index), topic.random.hex(10_000)]])
    }

    it('frees space within the reserve, whatever the dirty ratio, until writes are accepted again', () => {
      const topic = new CompactingTopic(1, { 'min.cleanable.dirty.ratio': '1', 'segment.ms': minutes(1000) })
      writeLarge(topic, 10, (index) => `first-${index}`)
      topic.compact()
      writeLarge(topic, 130, (index) => `key-${index % 4}`)
      const leastBytes = fillDisk(topic, 100_000)
      topic.compact()
      expect(topic.warnings).to.deep.equal([])
      expect(leastBytes()).to.be.at.least(0)
      topic.turns(2000)
      topic.write([['accepted', 'again']])
      topic.history.check(topic.read())
    })

    it('seals a large active segment, which may hold all that can be freed', () => {
      const topic = new CompactingTopic(1, { 'segment.bytes': '10000000', 'segment.ms': minutes(1000) })
      writeLarge(topic, 130, (index) => `key-${index % 4}`)
      fillDisk(topic, 100_000)
      topic.compact()
      expect(topic.read()).to.deep.equal(topic.history.latest)
    })

    it('passes over a segment that has no room yet, and returns to it', () => {
      const topic = new CompactingTopic(1)
      writeLarge(topic, 6, (index) => (index === 0 ? 'busy' : `own-${index}`))
      writeLarge(topic, 30, () => 'busy')
      topic.age(2)
      const leastBytes = fillDisk(topic, 25_000)
      topic.compact()
      expect(topic.warnings.join()).to.include('needs more free space')
      expect(leastBytes()).to.be.at.least(0)
      expect(topic.read()).to.deep.equal(topic.history.latest)
    })

    it('takes a few segments at a time if it has no room to sort all keys', () => {
      const topic = new CompactingTopic(1)
      topic.memoryBytes = 20_000
      topic.writeSegments(16, 150, 100)
      const leastBytes = fillDisk(topic, 150_000)
      topic.compact()
      expect(topic.warnings.join()).to.include('needs more free space')
      expect(leastBytes()).to.be.at.least(0)
      expect(topic.read()).to.deep.equal(topic.history.latest)
    })

    it('tries again at the next check once the disk has room', () => {
      const topic = new CompactingTopic(1)
      writeLarge(topic, 130, (index) => `own-${index % 5 === 0 ? 0 : index}`)
      topic.age(2)
      fillDisk(topic, 5000)
      topic.compact()
      expect(topic.warnings.join()).to.include('needs more free space')
      expect(topic.read()).not.to.deep.equal(topic.history.latest)
      topic.disk.freeBytes = () => 2 ** 40
      topic.age(1)
      topic.turns(2000)
      topic.compact()
      expect(topic.read()).to.deep.equal(topic.history.latest)
    })

    it("leaves the journal's room and a quarter of the reserve alone", () => {
      const topic = filled()
      fillDisk(topic, -1)
      const before = topic.files()
      topic.compact()
      expect(topic.files()).to.deep.equal(before)
    })
  })

  it('leaves a log with a damaged segment as it is', () => {
    const topic = filled()
    topic.broker.stop()
    topic.restart()
    const names = topic.filesLike(/\.log$/)
    topic.disk.flipBit(`${folder}/${names[2]}`, 70, 1)
    topic.compact()
    expect(topic.warnings).to.have.length(1)
    expect(topic.warnings[0]).to.contain(names[2])
    expect(topic.files()).to.include.members(names)
  })

  it('keeps the old segments if someone has deleted the temporary files', () => {
    const topic = filled()
    compactAnd(topic, /\.swap$/, () => {
      for (const name of topic.filesLike(/\.log\.compaction/)) topic.disk.remove(`${folder}/${name}`)
    })
    expect(topic.read()).to.deep.equal(topic.history.latest)
  })

  it('does not take a damaged offset for a gap when another copy catches up', () => {
    const topic = filled()
    topic.compact()
    const partition = topic.broker.shards[0]!.shard.partitions.get(topic.partitionId)!
    const replay = () => new LogReplay(partition).step(1, () => undefined)
    expect(replay).not.to.throw()
    topic.disk.flipBit(partition.log.segmentFor(0)!.path, 6, 1)
    expect(replay).to.throw().with.property('name', 'SEGMENT_DAMAGED')
  })

  it("falls back on gzip where the batch's own codec would make it too large", () => {
    const records = Buffer.from(new CompactingTopic(1).random.hex(4000))
    const gzipBytes = gzipSync(records, { level: 9 }).length
    expect([5000, gzipBytes, gzipBytes - 1].map((most) => pack(records, 3, most)?.codec)).to.deep.equal([
      3,
      1,
      undefined,
    ])
  })

  for (const [seed, fault] of compactionFaults.entries()) {
    // npm run chaos -- compaction leaves out no call.
    it(`loses nothing and resumes after ${fault}`, () => expect(faultAtEveryCall(seed, fault, 29)).to.be.at.least(4))
  }
})
