/**
 * Lists of topics: sorted, searched and paged, over boards that the test writes.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ReadCounters } from '#core/frontend/figures/read-counters.js'
import { TopicFigures } from '#core/frontend/figures/topic-figures.js'
import { TopicList } from '#core/frontend/figures/topic-list.js'
import { everyTopic, Principal } from '#core/frontend/auth/principal.js'
import { createBoard, PartitionBoard } from '#core/threads/mailbox/partition-board.js'
import { MetadataImage, type TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ListTopicsRequest, ListTopicsResponse } from '#core/wire/protocol/codecs.generated.js'

const everything: ListTopicsRequest = { query: '', sort: 'name', skip: 0, limit: 500, internal: false, points: 0 }
const admin = new Principal({ name: 'mara', roles: ['admin'], topics: [] }, '')

function topicOf(name: string, partitionId: number, configs: Record<string, string> = {}): TopicImage {
  const partition = { partition: 0, partitionId, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }
  const mark = name.startsWith('__') ? { isInternal: true } : {}
  return { name, topicId: partitionId.toString(16).padStart(32, '0'), configs, partitions: [partition], ...mark }
}

class Broker {
  nowMs = 1_000_000
  restCount = 0
  readonly reads = new ReadCounters()
  readonly image: MetadataImage
  readonly board: PartitionBoard
  readonly figures: TopicFigures
  readonly list: TopicList

  constructor(topics: readonly TopicImage[]) {
    this.image = new MetadataImage({
      version: 1,
      clusterId: 'f'.repeat(32),
      brokers: [],
      topics,
      nextPartitionId: topics.length,
      nextProducerId: 0,
      deletedTopics: [],
    })
    const memory = createBoard(topics.length)
    this.board = new PartitionBoard(memory)
    const options = {
      image: () => this.image,
      nowMs: () => this.nowMs,
      rest: () => {
        this.restCount++
        return undefined
      },
    }
    this.figures = new TopicFigures({ ...options, boards: [memory], reads: this.reads })
    this.list = new TopicList({ ...options, figures: this.figures, history: { points: () => () => [] } })
  }

  /** What a shard says of the partition in this slot. */
  show(partitionId: number, highWatermark: number, sizeBytes: number, appendedBytes = sizeBytes, oldestMs = -1): void {
    const figures = { logStartOffset: 0, highWatermark, sizeBytes, appendedBytes, oldestMs }
    this.board.write(partitionId, partitionId, figures, { records: highWatermark, isExact: true, gaps: 0 })
  }

  ask(request: Partial<ListTopicsRequest> = {}, principal = admin): Promise<ListTopicsResponse> {
    const mayDescribe = (name: string): boolean => (principal.topicRights(name) & 4) !== 0
    return this.list.page(principal, mayDescribe, { ...everything, ...request })
  }

  async names(request: Partial<ListTopicsRequest> = {}, principal = admin): Promise<string[]> {
    return (await this.ask(request, principal)).items.map(({ name }) => name)
  }
}

describe('lists of topics', () => {
  it('have a topic that no shard has reported yet', async () => {
    const broker = new Broker([topicOf('b', 0), topicOf('a', 1)])
    const { all, total, items } = await broker.ask()
    expect({ all, total }).to.deep.equal({ all: 2, total: 2 })
    expect(items.map(({ name, records }) => [name, records])).to.deep.equal([
      ['a', 0],
      ['b', 0],
    ])
  })

  it('show rates since the last look, and sort by them', async () => {
    const broker = new Broker([topicOf('a', 0), topicOf('b', 1), topicOf('c', 2)])
    // What was there at the start was not written now.
    broker.show(0, 1000, 70_000, 0)
    broker.show(1, 0, 0)
    broker.nowMs += 1000
    await broker.figures.refresh()
    broker.show(0, 1010, 70_700, 700)
    broker.show(1, 400, 28_000)
    broker.reads.add(0, 90, 6300)
    broker.nowMs += 2000
    const { items } = await broker.ask({ sort: 'written' })
    expect(
      items.map(({ name, writtenPerS, readPerS, records }) => ({ name, writtenPerS, readPerS, records })),
    ).to.deep.equal([
      { name: 'b', writtenPerS: 200, readPerS: 0, records: 400 },
      { name: 'a', writtenPerS: 5, readPerS: 45, records: 1010 },
      { name: 'c', writtenPerS: 0, readPerS: 0, records: 0 },
    ])
    expect(await broker.names({ sort: 'read' })).to.deep.equal(['a', 'b', 'c'])
    expect(await broker.names({ sort: 'size' })).to.deep.equal(['a', 'b', 'c'])
  })

  it('count what was written to a topic before its first look', async () => {
    const broker = new Broker([topicOf('new', 0)])
    broker.show(0, 30, 900)
    broker.nowMs += 1000
    expect((await broker.ask()).items[0]).to.include({ writtenPerS: 30, writtenBytesPerS: 900 })
  })

  it('say when the oldest records go', async () => {
    const broker = new Broker([
      topicOf('a', 0, { 'retention.ms': '-1' }),
      topicOf('b', 1, { 'retention.ms': '5000' }),
      topicOf('c', 2, { 'retention.ms': '1000' }),
    ])
    for (const partitionId of [0, 1, 2]) broker.show(partitionId, 10, 700, 700, 10_000)
    broker.nowMs += 1000
    const { items } = await broker.ask({ sort: 'expires' })
    expect(items.map(({ name, expiresMs }) => [name, expiresMs])).to.deep.equal([
      ['c', 11_000],
      ['b', 15_000],
      ['a', -1],
    ])
  })

  it('show a change of topics at once, even after a slow search', async () => {
    const broker = new Broker([topicOf('a', 0), topicOf('b', 1)])
    const slowly = () => ++broker.nowMs > 0
    const list = async () =>
      (await broker.list.page(admin, slowly, everything)).items.map(({ name, retentionMs }) => `${name} ${retentionMs}`)
    const change = (what) =>
      broker.image.apply({ previousVersion: broker.image.version, version: broker.image.version + 1, ...what })
    await list()
    change({ topic: topicOf('a', 0, { 'retention.ms': '5000' }) })
    change({ deletedTopic: topicOf('b', 1).topicId })
    change({ topic: topicOf('c', 2, { 'retention.ms': '-1' }) })
    expect(await list()).to.deep.equal(['a 5000', 'c -1'])
  })

  it('are searched in either case, and leave out internal topics unless asked', async () => {
    const broker = new Broker(
      ['Orders.eu', 'orders.us', 'refunds', '__offsets'].map((name, index) => topicOf(name, index)),
    )
    expect(await broker.names({ query: 'ORDERS' })).to.deep.equal(['Orders.eu', 'orders.us'])
    expect(await broker.names({ query: 'off' })).to.deep.equal([])
    expect(await broker.names({ query: 'off', internal: true })).to.deep.equal(['__offsets'])
  })

  it("never tell a principal of topics that aren't its own, not even from another's search", async () => {
    const broker = new Broker(['orders.eu', 'payments', 'orders.us'].map((name, index) => topicOf(name, index)))
    const shop = new Principal({ name: 'shop', roles: ['consume'], topics: ['orders.'] }, '')
    const all = new Principal({ name: 'shop', roles: ['consume'], topics: [everyTopic] }, '')
    expect((await broker.ask({}, all)).total).to.equal(3)
    expect(await broker.ask({}, shop)).to.include({ all: 2, total: 2 })
    expect(await broker.names({ query: 'p' }, shop)).to.deep.equal([])
  })

  it('refuse an order that they do not know', async () => {
    const error = await new Broker([]).ask({ sort: 'constructor' }).catch((thrown: Error) => thrown)
    expect((error as Error).message).to.include('sort is "constructor"; expected name, written')
  })

  it('of 100,000 topics are searched a slice at a time, and only once for all their pages', async () => {
    const broker = new Broker(
      Array.from({ length: 100_000 }, (_, index) => topicOf(`t-${(index * 7919) % 100_000}`, index)),
    )
    const first = await broker.names({ limit: 100 })
    const slices = broker.restCount
    expect(slices).to.be.greaterThan(90)
    const second = await broker.names({ skip: 100, limit: 100 })
    expect(broker.restCount).to.equal(slices)
    const sorted = broker.image.topics.map(({ name }) => name).sort()
    expect([...first, ...second]).to.deep.equal(sorted.slice(0, 200))
    // Far down everything is sorted.
    expect(await broker.names({ skip: 70_000, limit: 3 })).to.deep.equal(sorted.slice(70_000, 70_003))
    expect(await broker.names({ skip: 100, limit: 100 })).to.deep.equal(second)
    expect((await broker.ask({ skip: 100_000 })).items).to.deep.equal([])
  })
})
