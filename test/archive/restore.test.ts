/**
 * Backups and restores on a broker with a folder as its archive.
 * Runs on: the test process with brokers in it. Touches: a temporary folder.
 */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import {
  type ArchivedBroker,
  ArchiveStage,
  failureOf,
  numbered,
  objectsHolding,
  tiered,
} from '../support/archive-fixture.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

const leap = 1_000_000_000

describe('a restore', () => {
  const stage = new ArchiveStage()
  let one: ArchivedBroker

  before(async () => void (one = await stage.start('one')))
  after(() => stage.close())

  async function filled(name: string, count: number, configs = {}) {
    await one.admin.createTopic({ name, configs })
    await one.write(name, 0, count)
    return one.point()
  }

  const offsetOf = async (group: string) => (await one.admin.describeGroup(group)).partitions[0].committedOffset

  it('replaces a topic by an earlier point, uses no offset twice, and moves a group across the gap', async () => {
    await one.admin.createTopic({ name: 'orders' })
    await one.write('orders', 0, 10)
    await one.admin.resetOffsets('done', 'latest', { topic: 'orders' })
    await one.admin.resetOffsets('slow', 4, { topic: 'orders' })
    const { timeMs } = await one.point()
    await until(() => Date.now() > timeMs)
    await one.write('orders', 10, 5)
    expect(await failureOf(one.manage('restore', { topics: ['orders'] }))).to.match(/^ARCHIVE_REFUSED: .*--replace/)
    await one.restore({ topics: ['orders'], at: { timeMs }, replace: true })
    await one.write('orders', 15, 1)
    expect(await one.read('orders')).to.deep.equal([...numbered(0, 10), [15, '15']])
    expect(await one.read('orders', { from: 12 })).to.deep.equal([[15, '15']])
    expect([await offsetOf('done'), await offsetOf('slow')]).to.deep.equal([15, 4])
  })

  it('lists the point that undoes a replacement', async () => {
    const { stdout } = await runCli(['--server', one.broker.url, 'backup', 'list'])
    const number = Number(/REPLACED TOPIC.*\norders +(\d+)/.exec(stdout)?.[1])
    await one.restore({ topics: ['orders'], at: { number }, as: 'orders-replaced' })
    expect(await one.read('orders-replaced')).to.deep.equal(numbered(0, 15))
  })

  it('leaves a leap that `consume --last` does not count', async () => {
    const other = await stage.start('leaping')
    const firstMs = Date.now() - 60_000
    const spread = (number) => ({ partition: number % 2, timestampMs: firstMs + number })
    await other.admin.createTopic({ name: 'leapt', partitions: 3 })
    await other.write('leapt', 0, 5000, 0, spread)
    await other.point()
    await other.close()
    await one.restore({ topics: ['leapt'], from: `${stage.folder}/leaping-archive` })
    const last = async (...words) => {
      const { stdout } = await runCli(['--server', one.broker.url, 'consume', 'leapt', '--until-end', '-q', ...words])
      return stdout.trim().split('\n').sort().join()
    }
    expect(await last('--last', '3')).to.equal('4997,4998,4999')
    await one.write('leapt', 5000, 1, 0, spread)
    expect(await last('--last', '3')).to.equal('4998,4999,5000')
    expect(await last('--last', '2', '--partition', '1')).to.equal('4997,4999')
    expect(await last('--last', '2', '--partition', '2')).to.equal('')
  })

  it('has only committed records, also of a transaction that lies behind an open one', async () => {
    await one.admin.createTopic({ name: 'bank' })
    const [open, other] = ['open', 'other'].map((transactionalId) => one.client.producer({ transactionalId }))
    await other.transaction((tx) => tx.send({ topic: 'bank', value: 'first' }))
    let point
    const abort = () => Promise.reject(new Error('abort'))
    await failureOf(
      open.transaction(async (tx) => {
        await tx.send({ topic: 'bank', value: 'open' })
        await failureOf(other.transaction((inner) => inner.send({ topic: 'bank', value: 'aborted' }).then(abort)))
        await other.transaction((inner) => inner.send({ topic: 'bank', value: 'behind' }))
        point = await one.point()
      }),
    )
    await one.restore({ topics: ['bank'], as: 'bank-then', at: { number: point.number } })
    expect(await one.read('bank-then')).to.deep.equal([
      [0, 'first'],
      [5, 'behind'],
    ])
    expect((await one.read('bank')).map(([, value]) => value)).to.deep.equal(['first', 'open', 'behind'])
  })

  it('keeps the times that the broker gave, and the records of a topic that is never synced', async () => {
    await filled('stamped', 3, { 'message.timestamp.type': 'LogAppendTime', flush: 'os' })
    const timesOf = async (topic: string) => {
      const times: number[] = []
      const consumer = one.client.consumer({ topic, from: 'earliest', untilEnd: true })
      for await (const { timestampMs } of consumer.records()) times.push(timestampMs)
      return times
    }
    const times = await timesOf('stamped')
    await one.admin.deleteTopic('stamped')
    await one.restore({ topics: ['stamped'] })
    expect(await timesOf('stamped'))
      .to.have.length(3)
      .and.deep.equal(times)
  })

  it('brings no deleted key back, before and after the compacted chunks are uploaded again', async () => {
    const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '65536', 'delete.retention.ms': '0' }
    await one.admin.createTopic({ name: 'keys', configs: { ...configs, 'min.cleanable.dirty.ratio': '0.01' } })
    await one.write('keys', 0, 1, 0, () => ({ key: 'gone' }))
    await one.write('keys', 1, 1, 0, () => ({ key: 'gone', value: null }))
    let count = 2
    await until('the archive shrinks', async () => {
      await one.write('keys', count, 100, 1000, () => ({ key: 'hot' }))
      count += 100
      await one.point()
      const { topics } = await one.manage('planRestore', { topics: ['keys'], as: 'sized' })
      return topics[0].sizeBytes < 500 * count
    })
    await one.restore({ topics: ['keys'], as: 'keys-again' })
    const records = await one.read('keys-again')
    expect(records.map(([, value]) => value)).not.to.include('0')
    expect(records.at(-1)).to.deep.equal([count - 1, String(count - 1)])
  })

  it('keeps the offsets of streams after an undelete, and refuses them once records were lost', async () => {
    await one.admin.createTopic({ name: 'chats', configs: { kind: 'streams' } })
    const { next } = await one.stream('PUT', 'chats/stream/a', 'hello')
    await one.stream('PUT', 'chats/stream/b', undefined, { 'stream-forked-from': '/v1/topics/chats/stream/a' })
    const { number } = await one.point()
    await one.stream('POST', 'chats/stream/a', ' world')
    await one.admin.deleteTopic('chats')
    await one.restore({ topics: ['chats'] })
    expect(await one.stream('GET', `chats/stream/a?offset=${next}`)).to.include({ status: 200, text: ' world' })
    await one.restore({ topics: ['chats'], at: { number }, replace: true })
    expect((await one.stream('GET', `chats/stream/a?offset=${next}`)).text).to.contain('STREAM_GONE')
    const again = await one.stream('GET', 'chats/stream/a?offset=-1')
    await one.stream('POST', 'chats/stream/a', ' again')
    expect(await one.stream('GET', `chats/stream/a?offset=${again.next}`)).to.include({ text: ' again' })
    expect(await one.stream('GET', 'chats/stream/b?offset=-1')).to.include({ text: 'hello' })
  })

  it('starts retention over, and asks before it restores tiered records that would expire at once', async () => {
    const rewritten = { aged: {}, 'aged-tail': { 'remote.storage.enable': 'true' } }
    for (const [name, configs] of Object.entries(rewritten)) {
      await one.admin.createTopic({ name, configs: { ...configs, 'retention.ms': '60000' } })
      await one.write(name, 0, 3, 0, () => ({ timestampMs: Date.now() - 55_000 }))
    }
    await one.admin.createTopic({ name: 'brief', configs: tiered })
    await one.write('brief', 0, 3)
    await one.tier('brief', 3)
    await one.admin.alterTopicConfig('brief', { 'retention.ms': '6000' })
    const { number } = await one.point()
    const request = { topics: ['brief'], as: 'brief-kept', at: { number } }
    await until(async () => /would soon delete 100 %/.test(await failureOf(one.manage('planRestore', request))))
    await one.restore({ ...request, configs: { 'retention.ms': '-1' } })
    for (const name of Object.keys(rewritten)) await one.restore({ ...request, topics: [name], as: `${name}-kept` })
    for (const name of ['brief', ...Object.keys(rewritten)])
      expect(await one.read(`${name}-kept`), name).to.deep.equal(numbered(0, 3))
  })

  it('names what is wrong with a request', async () => {
    const refusals = [
      [{ action: 'erase' }, /INVALID_REQUEST: the action is "erase"/],
      [{ action: 'restore', topic: 'orders' }, /topic is "orders"; expected no such field/],
      [{ action: 'restore', topics: Array(201).fill('t') }, /expected 1 to 200 topics/],
      [{ action: 'restore', topics: ['ordres'] }, /has no topic ordres. Did you mean orders/],
      [{ action: 'restore', topics: ['orders'], as: 'a b' }, /INVALID_TOPIC_EXCEPTION/],
      [{ action: 'restore', topics: ['orders'], at: { timeMs: 1000 } }, /the oldest point is from/],
      [
        { action: 'restore', topics: ['orders'], at: { name: 'constructor' } },
        /named constructor; the archive has no names/,
      ],
      [{ action: 'restore', topics: ['orders'], at: { timeMs: Date.now() + 3_600_000 } }, /is in the future/],
      [{ action: 'restore', topics: ['orders'] }, /exists.*restore --topics orders --at \d+ --as orders-at-\d+`/],
      [{ action: 'restore', topics: ['orders'], from: `${stage.folder}/nothing` }, /nothing holds no points/],
      [{ action: 'restore', takeOver: true }, /already owns an archive/],
      [{ action: 'startOver' }, /holds an archive/],
      [{ action: 'switch' }, /has no peerArchiveUrl/],
    ] as const
    for (const [{ action, ...fields }, pattern] of refusals)
      expect(await failureOf(one.manage(action, fields))).to.match(pattern)
  })

  it('erases forgotten points, except those that are kept by name', async () => {
    const hasText = (text: string) =>
      objectsHolding(`${stage.folder}/one-archive`, text, { withTemporary: true }).length > 0
    for (const name of ['kept', 'secret']) {
      await one.admin.createTopic({ name })
      await one.write(name, 0, 1, 0, () => ({ value: `the ${name} record` }))
      if (name === 'kept') await one.manage('keep', { name: 'audit' })
      await one.admin.deleteTopic(name)
    }
    expect(hasText('the secret record')).to.equal(true)
    await one.manage('forget', { beforeMs: Date.now() + 1 })
    await until('the sweep', () => !hasText('the secret record'))
    expect(await failureOf(one.manage('restore', { topics: ['secret'] }))).to.contain('has no topic secret')
    await one.restore({ topics: ['kept'], at: { name: 'audit' } })
    expect(await one.read('kept')).to.deep.equal([[0, 'the kept record']])
  })

  it('keeps a limited number of points by name', async () => {
    const at = { number: (await one.point()).number }
    await Promise.all(Array.from({ length: 99 }, (_, index) => one.manage('keep', { name: `n${index}`, at })))
    expect(await failureOf(one.manage('keep', { name: 'more', at }))).to.contain('100 points have names')
  })

  it('takes its settings while it runs, and spreads a first backup over time', async () => {
    await one.admin.createTopic({ name: 'late', configs: { 'backup.enable': 'false' } })
    await one.write('late', 0, 9, 1_000_000)
    await one.admin.alterBrokerConfig({
      archiveIntervalMs: '2s',
      backupRetentionMs: '1d',
      archiveBytesPerSecond: '8MiB',
    })
    const startMs = performance.now()
    await one.admin.alterTopicConfig('late', { 'backup.enable': 'true' })
    await one.point()
    expect(performance.now() - startMs).to.be.above(800)
    expect(one.status()).to.include({ intervalMs: 2000, retentionMs: 86_400_000 })
  })

  it('keeps clients out while an object is damaged, continues after a restart, and can be cancelled', async () => {
    await one.admin.createTopic({ name: 'frail' })
    await one.write('frail', 0, 1, 0, () => ({ value: 'a frail record' }))
    const { number } = await one.point()
    const folder = `${stage.folder}/one-archive/objects`
    const [name] = objectsHolding(`${stage.folder}/one-archive`, 'a frail record')
    const sound = readFileSync(`${folder}/${name}`)
    writeFileSync(`${folder}/${name}`, sound.toString('latin1').replace('frail', 'FRAIL'), 'latin1')
    const { id } = await one.manage('verify')
    const { faults } = await until(() => one.manage('verify', { id }).then((found) => found.isDone && found))
    expect(faults).to.deep.equal([
      `frail-0: objects/${name} in ${stage.folder}/one-archive is damaged: its hash does not match (offsets 0 to 0)`,
    ])
    await one.manage('restore', { topics: ['frail'], replace: true, at: { number } })
    await one.problem(/is damaged.*keep frail as it is/)
    await one.manage('cancelRestore')
    expect(await one.read('frail')).to.deep.equal([[0, 'a frail record']])
    await one.manage('restore', { topics: ['frail'], as: 'dropped', at: { number } })
    await one.problem(/dropped-0 can't be filled: .* is damaged/)
    await one.manage('cancelRestore')
    expect(one.broker.image().topicByName('dropped')).to.equal(undefined)
    await one.manage('restore', { topics: ['frail'], as: 'repaired', at: { number } })
    await one.problem(/repaired-0 can't be filled/)
    for (const method of ['GET', 'POST']) {
      expect((await one.stream(method, 'repaired/records', method === 'POST' ? 'x' : undefined)).text).to.contain(
        'TOPIC_RESTORING',
      )
    }
    expect(await failureOf(one.read('repaired', { signal: AbortSignal.timeout(300) }))).to.match(/abort|timeout/i)
    await one.close()
    writeFileSync(`${folder}/${name}`, sound)
    one = await stage.start('one')
    await until(() => one.status().restore === undefined)
    expect(await one.read('repaired')).to.deep.equal([[0, 'a frail record']])
  })
})

describe('an archive and its owner', () => {
  let stage: ArchiveStage
  let archiveUrl: string
  let old: ArchivedBroker

  beforeEach(async () => {
    stage = new ArchiveStage()
    archiveUrl = `${stage.folder}/old-archive`
    old = await stage.start('old')
    await old.admin.createTopic({ name: 'orders', configs: { 'retention.ms': '-1' } })
    await old.write('orders', 0, 10)
    await old.admin.resetOffsets('shop', 'latest', { topic: 'orders' })
    await old.point()
  })
  afterEach(() => stage.close())

  it('gets its first point before a topic is deleted', async () => {
    writeFileSync(`${stage.folder}/late`, '')
    const next = await stage.start('next', { archiveUrl: `${stage.folder}/late/archive` })
    await next.admin.createTopic({ name: 'notes' })
    await next.write('notes', 0, 10)
    let isDeleted = false
    const deleting = next.admin.deleteTopic('notes').then(() => (isDeleted = true))
    await until(() => isDeleted || next.broker['image']().topicByName('notes')?.archive?.state === 'deleting')
    rmSync(`${stage.folder}/late`)
    await deleting
    await next.point()
    await next.restore({ topics: ['notes'] })
    expect(await next.read('notes')).to.deep.equal(numbered(0, 10))
  })

  it('is taken over by a new cluster, which leaps, keeps the topic ids, and stops the old one', async () => {
    const next = await stage.start('next', { archiveUrl })
    await next.problem(/holds the archive of cluster .*--take-over/)
    expect(await failureOf(next.manage('restore', { takeOver: true }))).to.contain('the old cluster has just written')
    await next.restore({ takeOver: true, force: true })
    await next.write('orders', 10, 1)
    expect(await next.read('orders')).to.deep.equal([...numbered(0, 10), [10 + leap, '10']])
    expect((await next.admin.describeGroup('shop')).partitions[0].committedOffset).to.equal(10 + leap)
    const [before, after] = [old, next].map(({ broker }) => broker.image().topicByName('orders'))
    expect(after).to.deep.include({ topicId: before.topicId, configs: before.configs })
    expect(await next.broker.nextProducerId()).to.be.above(await old.broker.nextProducerId())
    await old.problem(/has taken over/)
    await next.point()
    await next.restore({ topics: ['orders'], as: 'again' })
    expect(await next.read('again')).to.deep.equal(await next.read('orders'))
  })

  it('is only read by a restore from another cluster', async () => {
    await old.close()
    const listing = () => readdirSync(archiveUrl, { recursive: true }).map(String).sort()
    const before = listing()
    const other = await stage.start('other')
    await other.point()
    await other.restore({ from: archiveUrl })
    expect(await other.read('orders')).to.deep.equal(numbered(0, 10))
    expect(listing()).to.deep.equal(before)
  })

  it('refuses an older copy of the data folder, and a store that was emptied', async () => {
    await old.close()
    cpSync(`${stage.folder}/old`, `${stage.folder}/copy`, { recursive: true })
    old = await stage.start('old')
    await old.point()
    const copy = await stage.start('copy', { archiveUrl })
    await copy.problem(/but this cluster's last one is.*older copy/)
    await copy.close()
    renameSync(archiveUrl, `${archiveUrl}-lost`)
    await old.problem(/is empty, but this cluster has written .* start-over/)
    await old.manage('startOver')
    await old.point()
    await old.restore({ topics: ['orders'], as: 'again' })
    expect(await old.read('again')).to.deep.equal(numbered(0, 10))
  })
})
