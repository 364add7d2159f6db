/**
 * The pure parts of the archive: points as changes of their parents, blobs, and the coordinators' hold.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { archiveProblemsOf } from '#core/archive/archive-summary.js'
import { emptyEntry, trimmed } from '#core/archive/catalog.js'
import { maxDeletedTopics, nextDeleted } from '#core/archive/next-catalog.js'
import { catalogOf, pointDocumentOf } from '#core/archive/point-format.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { EndingTransactions } from '#core/coordinators/transaction/ending-transactions.js'
import { LeaderEpochs } from '#core/storage/log/leader-epoch-checkpoint.js'
import { sealBatches, unseal } from '#workers/archive/blob-format.js'
import { problemOf } from '#workers/archive/refusal.js'
import { shapeOf } from '#workers/archive/topic-copies.js'
import { ShardArchive } from '#workers/shard/shard-archive.js'

const row = (index) => ({
  name: `objects/${index}-a`,
  sizeBytes: 5,
  baseOffset: index,
  endOffset: index + 1,
  maxTimeMs: 0,
})
const topicOf = (topicId, ...partitions) => [
  topicId,
  { topicId, name: topicId, home: topicId, state: 'open', partitions },
]
const headOf = (number) => ({ number, base: 0, horizon: 0, lastWhole: number, timeMs: number, pins: {} })

describe('a point', () => {
  const entry = { ...emptyEntry, chunks: [0, 1, 2].map(row), chunkedEnd: 3, stable: 3, end: 3 }
  const parent = { head: headOf(0), topics: new Map([topicOf('a', entry, entry), topicOf('b', entry)]), deleted: [] }

  it('holds only what has changed, and gives the same catalog again', () => {
    const grown = trimmed({ ...entry, chunks: [...entry.chunks, row(3)] }, 1)
    const next = { head: headOf(1), topics: new Map([topicOf('a', entry, grown, emptyEntry)]), deleted: [] }
    const document = JSON.parse(JSON.stringify(pointDocumentOf(parent, next)))
    expect(Object.keys(document.topics[0].entries)).to.deep.equal(['1'])
    expect(document.topics[0].entries[1].chunks).to.deep.equal([1, 2, [row(3)]])
    expect(catalogOf(parent, document)).to.deep.equal(next)
  })

  it('remembers a limited number of deleted topics', () => {
    const deleted = Array.from({ length: maxDeletedTopics }, (_, index) => ({ name: `old-${index}`, point: 0 }))
    const names = nextDeleted(MetadataImage.empty('c'), { ...parent, deleted }, new Map(), headOf(1)).map(
      ({ name }) => name,
    )
    expect([names.length, names[0], ...names.slice(-2)]).to.deep.equal([maxDeletedTopics, 'old-2', 'a', 'b'])
  })
})

describe('a blob', () => {
  const key = Buffer.alloc(32, 1)
  const sealed = (withKey) => Buffer.concat(sealBatches([Buffer.from('rec'), Buffer.from('ords')], withKey))

  it('is refused if any byte of an encrypted one is changed', () => {
    const bytes = sealed(key)
    expect(String(unseal(bytes, key, 'it'))).to.equal('records')
    for (let at = 0; at < bytes.length; at++) {
      const changed = Buffer.from(bytes).fill(bytes[at] ^ 0x40, at, at + 1)
      expect(() => unseal(changed, key, 'it'), `byte ${at}`).to.throw()
    }
  })

  it('names a missing key, a newer format and a foreign file', () => {
    const nameOf = (bytes) => {
      try {
        return unseal(bytes, undefined, 'it')
      } catch ({ name, message }) {
        return `${name}: ${message}`
      }
    }
    expect(nameOf(sealed(key))).to.equal('ARCHIVE_UNAVAILABLE: it is encrypted, and archiveKeyFile is not set')
    expect(nameOf(sealed(undefined).fill(3, 4, 5))).to.equal(
      'DATA_FORMAT_TOO_NEW: it has format 3; this release reads 2',
    )
    expect(nameOf(Buffer.from('<html></html>'))).to.equal('ARCHIVE_DAMAGED: it is not an object of a StreamBus archive')
  })

  it('gives the problems of a missing key and of damage a code', () => {
    const codeOf = (bytes: Uint8Array, given?: Uint8Array): unknown => {
      try {
        return unseal(bytes, given, 'it')
      } catch (error) {
        return problemOf('It has failed', error).code
      }
    }
    expect(codeOf(sealed(key))).to.equal('ARCHIVE_KEY_MISSING')
    expect(codeOf(sealed(key), Buffer.alloc(32, 0xee))).to.equal('ARCHIVE_KEY_MISSING')
    expect(codeOf(Buffer.from('<html></html>'))).to.equal('ARCHIVE_DAMAGED')
    expect(codeOf(sealed(undefined).fill(3, 4, 5))).to.equal('OTHER')
  })
})

describe("a coordinator's hold", () => {
  const ending = (id) => ({ id, isEnding: true, partitionIds: new Set([1]), pendingMarkers: id })

  function held() {
    const [endings, seen, begun] = [new EndingTransactions(), [], ending('begun')]
    const take = (nowMs) => {
      endings.takeLater((due) => seen.push(...due))
      endings.review(nowMs)
    }
    endings.add(begun, 0)
    take(0)
    endings.beginHold(7, 0, 1000, (isDrained) => seen.push(`drained ${isDrained}`))
    endings.add(ending('later'), 1)
    take(1)
    const finish = () => {
      begun.isEnding = false
      endings.reported(begun, 2)
      take(2)
    }
    return { endings, seen, take, finish }
  }

  it('waits for the markers that have begun, and holds back the others until its release', () => {
    const { endings, seen, take, finish } = held()
    finish()
    expect(seen).to.deep.equal(['begun', 'drained true'])
    expect([endings.release(8), endings.release(7)]).to.deep.equal([false, true])
    take(3)
    expect(seen.at(-1)).to.equal('later')
  })

  it('lapses by itself, and says so', () => {
    const { endings, seen, take, finish } = held()
    finish()
    take(1000)
    expect([seen.at(-1), endings.release(7)]).to.deep.equal(['later', false])
  })
})

describe('another region', () => {
  it('gets as many copies as it can hold, and three of a topic from a cluster that had no room for them', () => {
    const copiesOf = (brokers, replicationFactor, isInSmallCluster) => {
      const image = { cluster: {}, brokers: Array(brokers).fill({}) }
      return shapeOf(image, { replicationFactor, isInSmallCluster, configs: {}, partitions: [] }).replicationFactor
    }
    const copies = [copiesOf(1, 3, false), copiesOf(3, 1, true), copiesOf(3, 1, false), copiesOf(3, 5, false)]
    expect(copies).to.deep.equal([1, 3, 1, 3])
  })

  it('is a problem if it is silent after a switch, or does not follow', () => {
    const problemOf = (role, peer) => {
      const status = { problems: [], nowMs: 40_000, intervalMs: 10_000, region: { role, term: 2, peer } }
      return archiveProblemsOf(status, 0)[0]?.remedy
    }
    expect(problemOf('standby', { role: 'standby', term: 1, seenMs: 0 })).to.contain('promote --force')
    expect(problemOf('standby', { role: 'standby', term: 1, seenMs: 35_000 })).to.equal(undefined)
    expect(problemOf('fenced', { role: 'primary', term: 3, seenMs: 0 })).to.contain('region rejoin')
    expect(problemOf('primary', { role: 'fenced', term: 1, seenMs: 0 })).to.contain('region rejoin')
    expect(problemOf('primary', { role: 'standby', term: 2, seenMs: 0 })).to.equal(undefined)
  })
})

describe('a tiered log that has lost its end', () => {
  it('keeps the records that a later leader wrote at archived offsets', () => {
    const archive = new ShardArchive({ steadyMs: 0 })
    const epochs = new LeaderEpochs([{ epoch: 3, startOffset: 0 }])
    const log = { endOfEpoch: (epoch) => epochs.endOf(epoch) }
    const replica = { archiveStart: 0, highWatermark: 120 }
    const partition = { identity: { partitionId: 7 }, config: { isTiered: true }, replica, log }
    archive.receive({ kind: 'archivedEnds', ends: [[7, 100, 3]] })
    expect(archive.allowedStart(partition, 120)).to.equal(100)
    epochs.assign(4, 60)
    expect(archive.allowedStart(partition, 120)).to.equal(60)
  })
})
