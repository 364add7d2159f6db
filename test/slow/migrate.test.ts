/**
 * Migrations between two brokers in this process: the source stands in for Kafka. test/kafka has the real one.
 * Runs on: the test process, and the command line as processes of its own.
 */
import { expect } from 'chai'
import type { FetchResponse } from '#core/wire/kafka/messages.generated.js'
import { copyMark } from '#core/storage/log/copied-batch.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { type Client, connect } from '#src/index.js'
import { copyAccess, uncopiedLines } from '#src/tools/migrate/access-copier.js'
import { setQuotas } from '#src/tools/migrate/kafka/access.js'
import { alterSettings, describeSettings } from '#src/tools/migrate/kafka/admin.js'
import type { KafkaCluster } from '#src/tools/migrate/kafka/cluster.js'
import { Groups } from '#src/tools/migrate/kafka/groups.js'
import { allBoundsOf, deleteRecords, produce } from '#src/tools/migrate/kafka/partitions.js'
import { Migration, type MigrationOptions } from '#src/tools/migrate/migration.js'
import { preview } from '#src/tools/migrate/preview.js'
import type { Phase, Progress } from '#src/tools/migrate/progress.js'
import type { Route } from '#src/tools/migrate/route.js'
import { Throttle } from '#src/tools/migrate/throttle.js'
import { isBegun, Planner } from '#src/tools/migrate/topic-plans.js'
import { verify } from '#src/tools/migrate/verify.js'
import { offsetRetentionWarnings } from '#src/tools/migrate/warnings.js'
import { until } from '../support/cluster-fixture.js'
import { foreignBatch, ForeignLog } from '../support/foreign-log.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { clusterAt, contentOf, createTopic, plant } from '../support/migration-stage.js'
import { seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { runCli } from '../support/run-cli.js'

const replay = 'npm test -- test/slow/migrate.test.ts'

describe('a migration', () => {
  let fixtures: KafkaFixture[]
  let source: KafkaCluster
  let target: KafkaCluster
  let clients: { source: Client; target: Client }
  let migration: Migration | undefined
  let events: string[]

  before(async () => {
    fixtures = await Promise.all([KafkaFixture.start(), KafkaFixture.start()])
    const [one, other] = fixtures.map(({ broker }) => broker)
    source = await clusterAt('Kafka', one!.kafkaAddress)
    target = await clusterAt('StreamBus', other!.kafkaAddress)
    clients = { source: await connect(`127.0.0.1:${one!.port}`), target: await connect(`127.0.0.1:${other!.port}`) }
  })
  afterEach(() => void migration?.stop())
  after(async () => {
    await migration?.stop()
    for (const one of [source, target, clients.source, clients.target]) await one.close()
    await Promise.all(fixtures.map(({ broker }) => broker.close()))
  })

  function routeOf(pattern: string, more: Partial<Route> = {}): Route {
    const none = { excludedTopics: [], excludedGroups: [], overrides: {}, copies: undefined }
    return { source, target, keepsOffsets: true, topics: [pattern], ...none, batchBytes: 1 << 20, ...more }
  }

  function start(route: Route, more: Partial<MigrationOptions> = {}): void {
    events = []
    migration = new Migration(route, { beginsTopics: true, idleMs: 0, report: (event) => events.push(event), ...more })
  }

  async function lookUntil(wanted: Phase | ((progress: Progress) => unknown)): Promise<Progress> {
    let last: Progress | undefined
    const isReached = typeof wanted === 'string' ? ({ phase }: Progress) => phase === wanted : wanted
    await until('the migration gets there', async () => isReached((last = await migration!.look()))).catch(() =>
      expect.fail(JSON.stringify(last)),
    )
    return last!
  }

  const problem = async (): Promise<string> =>
    (await lookUntil('blocked')).problems.map(({ message }) => message).join()
  const at = (topic: string, partition = 0) => ({ topic, partition })
  const write = async (cluster: KafkaCluster, topic: string, values: string[], partition = 0) =>
    (await produce(cluster, [{ topic, partition, bytes: batchOf(values) }], 'control'))[0]
  const commit = (cluster: KafkaCluster, group: string, topic: string, offset: number) =>
    new Groups(cluster).commit(group, [{ ...at(topic), offset, metadata: 'note' }])
  const committed = async (group: string) => (await new Groups(target).offsetsOf(group))[0]?.offset

  async function differences(route: Route): Promise<string[]> {
    const planner = new Planner(route)
    const verdicts = await verify(route, planner, (await planner.plans()).filter(isBegun), {
      throttle: new Throttle(),
      onProgress: () => undefined,
    })
    return verdicts.flatMap((one) => one.differences)
  }

  async function copied(topic: string, values: string[], more: Partial<Route> = {}): Promise<Route> {
    await createTopic(source, topic)
    await write(source, topic, values)
    start(routeOf(topic, more))
    await lookUntil('ready')
    return routeOf(topic, more)
  }

  const backOf = (topic: string) => routeOf(topic, { source: target, target: source, keepsOffsets: false })

  async function move(route: Route): Promise<void> {
    start(route)
    await lookUntil('ready')
    await migration!.finish()
  }

  /** As the command line prints it; the state if nothing is in the way. */
  async function obstacle(route: Route): Promise<string> {
    const plan = (await new Planner(route).plans())[0]!
    return plan.state === 'blocked' ? `${plan.problem.message}. ${plan.problem.remedy}` : plan.state
  }

  function cli(topic: string, ...words: string[]) {
    const places = ['--from', fixtures[0]!.broker.kafkaAddress, '--server', clients.target.server]
    return runCli(['migrate', ...words, ...places, '--topics', topic])
  }

  it('translates offsets for a target that numbers records itself, also in a later run', () =>
    withSeedAsync(seedOfRun(), replay, async (random) => {
      const log = new ForeignLog(random, 60)
      await plant(source, 'back', [log], random)
      const route = routeOf('back', { keepsOffsets: false })
      start(route)
      await lookUntil('ready')
      await migration!.stop()
      const index = random.below(log.committed.length)
      await commit(source, 'returning', 'back', log.committed[index]!.offset)
      await write(source, 'back', ['more'])
      start(route)
      await lookUntil('ready')
      expect(await committed('returning')).to.equal(index)
      const { records } = await contentOf(target, at('back'))
      expect(records.slice(0, -1)).to.deep.equal(log.committed.map(({ content }, offset) => ({ offset, content })))
      expect(await differences(route)).to.deep.equal([])
      await write(target, 'back', ['foreign'])
      await write(source, 'back', ['own'])
      expect(await problem()).to.match(/^the copy has reached|^the records at offset \d+ differ/)
      expect(await differences(route)).to.not.deep.equal([])
    }))

  it('keeps producers out of its topics, and takes a copy only at the end of the log', async () => {
    await copied('closed', ['a'])
    const refusal = await clients.target
      .producer()
      .send({ topic: 'closed', value: 'x' })
      .catch((error: Error) => error)
    expect(refusal).to.have.property('name', 'TOPIC_MIGRATING')
    expect(await write(target, 'closed', ['x'])).to.have.property('name', 'INVALID_TOPIC_EXCEPTION')
    const send = async (baseOffset: number, offsetDelta = 0) => {
      const bytes = foreignBatch({ baseOffset, records: [{ offsetDelta }], codec: 1 })
      new RecordBatchView(bytes).partitionLeaderEpoch = copyMark
      return ((await produce(target, [{ ...at('closed'), bytes }], 'control'))[0] as Error).name
    }
    expect([await send(0), await send(2), await send(1, 5)]).to.deep.equal([
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      'INVALID_RECORD',
    ])
    await migration!.finish()
    expect(await send(1)).to.equal('INVALID_TOPIC_EXCEPTION')
    expect((await migration!.look()).phase).to.equal('finished')
  })

  it('follows new topics, partitions and settings, and reports a topic that is deleted or created again', async () => {
    await createTopic(source, 'live-1', 1, { 'segment.ms': '5000' })
    start(routeOf('live-*'))
    await lookUntil('ready')
    const troubles: string[] = []
    await createTopic(source, 'live-2')
    await clients.source.admin().addPartitions('live-1', { partitions: 2 })
    await alterSettings(source, 'live-1', { 'retention.ms': '1234567', 'segment.ms': null })
    await source.refresh()
    await write(source, 'live-1', ['a'], 1)
    await lookUntil(({ phase, problems }) => {
      troubles.push(...problems.map(({ message }) => message))
      return phase === 'ready'
    })
    expect(troubles).to.not.include("StreamBus doesn't know the partition")
    expect(events).to.have.members([
      'live-2 is new on Kafka; it is copied from its start',
      'live-1 now has 2 partitions on both sides',
      'live-1: retention.ms has changed from 604800000 to 1234567; the copy follows',
      'live-1: segment.ms has changed from 5000 to its default; the copy follows',
    ])
    expect((await clients.target.admin().describeTopic('live-1')).configs).to.include({
      'retention.ms': '1234567',
      migrating: 'true',
    })
    await clients.source.admin().deleteTopic('live-1')
    expect(await problem()).to.include('it was deleted on Kafka')
    await createTopic(source, 'live-1', 2)
    expect(await problem()).to.equal('it was deleted and created again on Kafka')
    expect((await contentOf(target, at('live-1', 1))).records).to.have.length(1)
    await clients.target.admin().deleteTopic('live-1')
    await lookUntil('ready')
  })

  it('reports records that the source deleted before they were copied', async () => {
    const route = await copied('expiring', ['a', 'b'])
    await migration!.stop()
    await write(source, 'expiring', ['c', 'd', 'e'])
    await deleteRecords(source, [{ ...at('expiring'), offset: 4 }])
    start(route)
    await lookUntil('ready')
    expect(events).to.deep.equal(['expiring-0: Kafka deleted offsets 2 to 3 before they were copied'])
    expect(await contentOf(target, at('expiring'))).to.deep.equal(await contentOf(source, at('expiring')))
  })

  it("leaves a topic with records alone, and doesn't go on after a record that isn't the source's", async () => {
    for (const cluster of [source, target]) await createTopic(cluster, 'taken')
    await write(target, 'taken', ['mine'])
    start(routeOf('taken'))
    expect(await problem()).to.equal('it exists on StreamBus and has records')
    await migration!.stop()
    const route = await copied('opened', ['a'])
    await migration!.stop()
    await alterSettings(target, 'opened', { migrating: null })
    await write(target, 'opened', ['foreign'])
    start(route)
    expect(await problem()).to.equal('the copy has reached offset 2, but Kafka ends at 1')
  })

  it('sets no group beyond what is copied, follows a reset, and never rewinds a group that has moved', async () => {
    await copied('read', ['a', 'b', 'c', 'd'], { batchBytes: 1000 })
    await commit(source, 'reader', 'read', 3)
    await migration!.look()
    await commit(source, 'reader', 'read', 1)
    await migration!.look()
    expect(await committed('reader')).to.equal(1)
    await commit(target, 'reader', 'read', 3)
    expect((await migration!.look()).groups).to.have.nested.property('[0].state', 'moved')
    expect(await committed('reader')).to.equal(3)
    await write(source, 'read', ['x'.repeat(2000)])
    await commit(source, 'reader', 'read', 5)
    expect(await problem()).to.match(/^the batch at offset 4 has \d+ bytes, more than StreamBus takes/)
    expect(await committed('reader')).to.equal(4)
  })

  it("isn't ready while a group runs on the source, or runs on the target without its offsets", async () => {
    await copied('busy', ['a', 'b'])
    const member = async (client: Client) => {
      const consumer = client.consumer({ topic: 'busy', group: 'workers', from: 'earliest', commit: 'manual' })
      await consumer.records().next()
      return consumer
    }
    const early = await member(clients.target)
    await commit(source, 'workers', 'busy', 1)
    const late = await member(clients.source)
    expect(await migration!.look()).to.nested.include({ phase: 'caught-up', 'groups[0].isActiveOnSource': true })
    await late.close()
    expect(await migration!.look()).to.nested.include({ phase: 'caught-up', 'groups[0].state': 'early' })
    await early.close()
    await lookUntil('ready')
    expect(await committed('workers')).to.equal(1)
  })

  it("doesn't take a topic for finished after it was moved back", async () => {
    const route = await copied('twice', ['a'])
    await migration!.finish()
    await move(backOf('twice'))
    await write(source, 'twice', ['b'])
    expect(await obstacle(backOf('twice'))).to.equal('finished')
    expect(await obstacle(route)).to.match(/^it was moved back to Kafka.*--exclude.*delete.*are lost/)
    const { exitCode, stderr } = await cli('twice', 'finish')
    expect([exitCode, stderr.includes('it was moved back')], stderr).to.deep.equal([1, true])
    await clients.target.admin().deleteTopic('twice')
    await move(route)
    expect((await contentOf(target, at('twice'))).records).to.have.length(2)
    expect(await obstacle(route)).to.equal('finished')

    await createTopic(target, 'mirrored')
    await move(backOf('mirrored'))
    await move(routeOf('mirrored'))
    expect(await obstacle(backOf('mirrored'))).to.include('it was moved back to StreamBus')
  })

  it('notices that --from and --to are swapped, also for an empty topic', async () => {
    const route = await copied('swapped', ['a'])
    const swapped = 'it is being copied in the other direction, from Kafka to StreamBus. Did you mean --from?'
    expect(await obstacle(backOf('swapped')))
      .to.include(swapped)
      .and.not.match(/delete/i)
    await migration!.finish()
    start(backOf('swapped'))
    await lookUntil('ready')
    expect(await obstacle(route)).to.include('from StreamBus to Kafka. Did you mean --to?')
    await migration!.stop()
    await createTopic(source, 'swapped-empty')
    start(routeOf('swapped-empty'))
    await lookUntil('ready')
    expect(await obstacle(backOf('swapped-empty'))).to.include(swapped)
    await alterSettings(target, 'swapped-empty', { migrating: null })
    expect(await obstacle(backOf('swapped-empty'))).to.equal('new')
  })

  it('refuses to finish a copy that has missed deletions, which verify reports also after a finish', async () => {
    await createTopic(source, 'users', 1, {
      'cleanup.policy': 'compact',
      migrating: 'true',
    })
    const route = routeOf('users')
    start(route)
    await lookUntil('ready')
    await migration!.stop()
    const records = ['a', 'b', 'c'].map((text, offsetDelta) => ({ offsetDelta, key: { text } }))
    for (const [cluster, some] of [
      [source, records.slice(2)],
      [target, records],
    ] as const) {
      const bytes = foreignBatch({ baseOffset: 0, records: some, offsetCount: 3, timestamp: 1 })
      new RecordBatchView(bytes).partitionLeaderEpoch = copyMark
      expect(await produce(cluster, [{ ...at('users'), bytes }], 'control')).to.deep.equal([0])
    }
    const before = await differences(route)
    for (const more of [[], ['--force']]) {
      const { exitCode, stderr } = await cli('users', 'finish', '--idle', '0s', ...more)
      expect(stderr).to.match(/nothing was finished: the copy of users[^]*a deletion of its key\s+was\s+missed/)
      expect([exitCode, await obstacle(route)]).to.deep.equal([1, 'copying'])
    }
    await move(route)
    const after = (await differences(route)).join()
    expect(after).to.include('only StreamBus has a record at offset 0').and.include('since the switch')
    expect(before.join())
      .to.include('a deletion of its key was missed')
      .and.include('2 keys in all, at offsets 0 and 1')
    await clients.target.admin().deleteTopic('users')
    expect((await cli('users', 'copy', '--until-caught-up')).exitCode).to.equal(0)
    expect((await cli('users', 'finish', '--idle', '0s')).stdout).to.include('Finished 1 topic')
    expect((await contentOf(target, at('users'))).records.map(({ offset }) => offset)).to.deep.equal([2])
  })

  const keyed = (baseOffset: number, keys: string[], offsetCount = keys.length): Uint8Array => {
    const bytes = foreignBatch({
      baseOffset,
      records: keys.map((text) => ({ key: { text }, value: { text } })),
      offsetCount,
    })
    new RecordBatchView(bytes).partitionLeaderEpoch = copyMark
    return bytes
  }

  it('waits for a source that returns nothing, however often it does', async () => {
    await createTopic(source, 'tiered', 1, { 'cleanup.policy': 'compact', migrating: 'true' })
    await produce(source, [{ ...at('tiered'), bytes: keyed(0, ['a', 'b']) }], 'control')
    let isSlow = true
    const slow = await clusterAt('Kafka', fixtures[0]!.broker.kafkaAddress)
    const ask = slow.ask.bind(slow)
    slow.ask = async (...request) => {
      const response = await ask(...request)
      if (isSlow && request[1] === 'Fetch')
        for (const { topicId, partitions } of (response as FetchResponse).responses)
          if (topicId === slow.topics.get('tiered')!.topicId) partitions[0]!.records = null
      return response
    }
    start(routeOf('tiered', { source: slow }))
    const { topics } = await lookUntil(({ problems }) => problems[0]?.remedy.includes('--compacted-ends'))
    expect(topics[0]!.behind).to.equal(2)
    isSlow = false
    await lookUntil('ready')
    await migration!.stop()
    slow.close()
    expect((await contentOf(target, at('tiered'))).records).to.have.length(2)
  })

  it('reports records that the copy of a compacted topic lacks, until later ones replace them', async () => {
    await createTopic(source, 'state', 1, { 'cleanup.policy': 'compact', migrating: 'true' })
    const route = routeOf('state')
    start(route)
    await lookUntil('ready')
    await migration!.stop()
    await produce(source, [{ ...at('state'), bytes: keyed(0, ['a']) }], 'control')
    await produce(target, [{ ...at('state'), bytes: keyed(0, [], 1) }], 'control')
    expect((await differences(route)).join()).to.include('the copy lacks it')
    await move(route)
    expect((await differences(route)).join()).to.include('only Kafka has a record at offset 0')
    await clients.target.producer().send({ topic: 'state', key: 'a', value: 'newer' })
    expect(await differences(route)).to.deep.equal([])
  })

  it('stores aborted transactions that follow each other as one gap, and keeps all offsets', async () => {
    await createTopic(source, 'aborts')
    const route = routeOf('aborts')
    start(route, { holdsLastGaps: true })
    const producer = clients.source.producer({ transactionalId: 'aborting' })
    const endOf = async (cluster: KafkaCluster) => (await allBoundsOf(cluster, [at('aborts')]))[0]!.endOffset
    const abortTwice = async (): Promise<void> => {
      for (const value of ['x', 'y']) {
        const aborted = producer.transaction(async (transaction) => {
          await transaction.send({ topic: 'aborts', value })
          throw new Error('no')
        })
        expect(await aborted.catch((error: Error) => error.message)).to.equal('no')
        await lookUntil('ready')
      }
    }
    await abortTwice()
    expect([await endOf(source), await endOf(target)]).to.deep.equal([4, 0])
    await write(source, 'aborts', ['a'])
    await lookUntil('ready')
    await abortTwice()
    await commit(source, 'patient', 'aborts', 9)
    await lookUntil(({ phase, groups }) => phase === 'ready' && groups.length > 0)
    expect([await endOf(target), await committed('patient')]).to.deep.equal([5, 5])
    expect((await cli('aborts', 'verify')).stdout)
      .to.include('equal')
      .and.not.include('not copied yet')
    await migration!.stop()
    await move(route)
    expect([await endOf(target), await committed('patient')]).to.deep.equal([9, 9])
    expect((await contentOf(target, at('aborts'))).records.map(({ offset }) => offset)).to.deep.equal([4])
  })

  it('writes a gap at once where the source has deleted it', async () => {
    await createTopic(source, 'expired')
    await write(source, 'expired', ['a', 'b'])
    await deleteRecords(source, [{ ...at('expired'), offset: 2 }])
    start(routeOf('expired'), { holdsLastGaps: true })
    await lookUntil('ready')
    expect(await contentOf(target, at('expired'))).to.include({ startOffset: 2, endOffset: 2 })
  })

  for (const keepsOffsets of [true, false]) {
    it(`keeps LogAppendTime and the times, to ${keepsOffsets ? 'StreamBus' : 'Kafka'}`, async () => {
      const [topic, name] = [`stamped-${keepsOffsets}`, 'message.timestamp.type']
      await createTopic(source, topic, 1, { [name]: 'LogAppendTime' })
      await write(source, topic, ['a', 'b'])
      await move(routeOf(topic, { keepsOffsets }))
      expect(await contentOf(target, at(topic))).to.deep.equal(await contentOf(source, at(topic)))
      const settings = (await describeSettings(target, [topic])).get(topic)
      expect(settings).to.deep.include({ name, value: 'LogAppendTime', origin: 'topic' })
    })
  }

  it('warns if the target forgets offsets sooner than the source', async () => {
    const keeping = (name: string, value: string) => {
      const ask = async () => ({ results: [{ errorCode: 0, configs: [{ name: 'offsets.retention.minutes', value }] }] })
      // Only the fields that the check reads.
      return { name, brokers: source.brokers, ask } as unknown as KafkaCluster
    }
    const [patient, hasty] = [keeping('Kafka', '64800'), keeping('StreamBus', '10080')]
    expect(await offsetRetentionWarnings(routeOf('*', { source: patient }), 1)).to.deep.equal([])
    expect((await offsetRetentionWarnings(routeOf('*', { source: patient, target: hasty }), 1)).join())
      .to.include('after 7 d')
      .and.include('offsetsRetentionMs: 3888000000')
  })

  it("doesn't continue a compacted topic whose tombstones may be gone", async () => {
    await createTopic(source, 'profiles', 1, { 'cleanup.policy': 'compact' })
    await move(routeOf('profiles'))
    const send = () => clients.target.producer().send({ topic: 'profiles', key: 'a', value: '1' })
    await send()
    await move(backOf('profiles'))
    await clients.target.admin().deleteTopic('profiles')
    await move(routeOf('profiles'))
    await alterSettings(target, 'profiles', { 'delete.retention.ms': '0' })
    expect(await obstacle(backOf('profiles')), 'nothing was written').to.equal('new')
    await send()
    expect(await obstacle(backOf('profiles'))).to.match(
      /longer than its delete.retention.ms.*would come back.*--exclude/,
    )
    await alterSettings(target, 'profiles', { 'delete.retention.ms': '3600000' })
    expect(await obstacle(backOf('profiles'))).to.equal('new')
  })

  it('reports a group that started too early but not one that has moved, even in a later run', async () => {
    const route = await copied('skipped', ['a', 'b', 'c', 'd'])
    await commit(source, 'patient', 'skipped', 1)
    await migration!.look()
    await migration!.stop()
    await commit(source, 'hasty', 'skipped', 1)
    for (const group of ['patient', 'hasty']) await commit(target, group, 'skipped', 4)
    start(route)
    const { problems } = await lookUntil('blocked')
    expect(problems).to.have.length(1)
    expect(problems[0]!.message).to.match(/^group hasty .* may have skipped records/)
    expect(problems[0]!.remedy)
      .to.include('In skipped-0 it is at 4 on StreamBus, and at 1 on Kafka')
      .and.include('--exclude-groups')
    await commit(target, 'hasty', 'skipped', 0)
    expect((await lookUntil('ready')).groups.map(({ state }) => state)).to.deep.equal(['copied', 'moved'])
    expect(await committed('hasty')).to.equal(1)
    await deleteRecords(source, [{ ...at('skipped'), offset: 3 }])
    await commit(source, 'overtaken', 'skipped', 1)
    await commit(target, 'overtaken', 'skipped', 3)
    expect((await migration!.look()).problems, 'what it passed over is deleted').to.deep.equal([])
  })

  it('names an open transaction, and is not forced to finish before the records behind it', async () => {
    await copied('held', ['a'])
    await migration!.stop()
    await clients.source.producer({ transactionalId: 'slow' }).transaction(async (transaction) => {
      await transaction.send({ topic: 'held', value: 'b' })
      await write(source, 'held', ['acknowledged'])
      const [plan, forced] = await Promise.all([
        cli('held', 'plan'),
        cli('held', 'finish', '--force', '--idle', '0s', '--timeout', '0s'),
      ])
      expect(forced, forced.stdout).to.include({ exitCode: 1 })
      expect(forced.stderr).to.include('kafka-transactions.sh').and.include('even with --force')
      expect(plan.stdout).to.include('held-0: a transaction is open').and.include('at its timeout')
    })
    expect(await cli('held', 'finish', '--force')).to.include({ exitCode: 0 })
    expect((await contentOf(target, at('held'))).records).to.have.length(3)
  })

  it('reports a producer and a group that went on using the source after the finish', async () => {
    await copied('forgotten', ['a', 'b'])
    await commit(source, 'left-behind', 'forgotten', 1)
    await migration!.look()
    await migration!.finish()
    await write(source, 'forgotten', ['late'])
    await commit(source, 'left-behind', 'forgotten', 2)
    const [finish, verified, plan] = await Promise.all([
      cli('forgotten', 'finish'),
      cli('forgotten', 'verify'),
      cli('forgotten', 'plan'),
    ])
    expect(finish.exitCode).to.equal(1)
    for (const { stdout } of [finish, plan])
      expect(stdout).to.include('forgotten-0 (1 from offset 2)').and.include('"Records left behind"')
    expect(verified.stdout)
      .to.match(/forgotten +2 +- +- +DIFFERENT/)
      .and.include('group left-behind is further on Kafka')
    expect(await obstacle(backOf('forgotten'))).to.match(/may exist nowhere else.*"Records left behind".*--exclude/)
  })

  it('warns of a group that has committed beyond the end', async () => {
    await createTopic(source, 'short')
    await commit(source, 'dreamer', 'short', 5000)
    const { warnings } = await preview(routeOf('short'), new Planner(routeOf('short')))
    expect(warnings.join()).to.include('group dreamer has committed 5000 in short-0, which ends at 0')
  })

  it('sees no problem in another process that copies the same records first', async () => {
    const route = await copied('raced', ['a'])
    const both = [migration!, new Migration(route, { beginsTopics: false, idleMs: 0, report: () => undefined })]
    const seen: string[] = []
    try {
      for (let round = 0; round < 4; round++) {
        await write(source, 'raced', ['b'])
        await until('both are ready', async () => {
          const looks = await Promise.all(both.map((one) => one.look()))
          seen.push(...looks.flatMap(({ problems }) => problems.map(({ message }) => message)))
          return looks.every(({ phase }) => phase === 'ready')
        })
      }
    } finally {
      await both[1]!.stop()
    }
    expect(seen).to.deep.equal([])
    expect(await differences(route)).to.deep.equal([])
  })

  it('leaves default quotas to the last topics that move', async () => {
    await source.refresh()
    const excludedTopics = [...source.topics.keys()]
    const quotas = ['shop', null].map((user) => ({ user, values: { producer_byte_rate: 1e9 } }))
    await setQuotas(source, quotas)
    for (const name of ['early', 'late']) await clients.source.admin().createTopic({ name })
    const move = async (name: string) => {
      const route = routeOf(name, { excludedTopics })
      start(route)
      await lookUntil('ready')
      const planner = new Planner(route)
      const report = await copyAccess(route, planner.ledger, await planner.plans(), 'finish')
      await migration!.finish()
      await migration!.stop()
      return report
    }
    const early = await move('early')
    expect(early.quotas.map(({ user }) => user)).to.deep.equal(['shop'])
    expect(uncopiedLines(early).join()).to.include('the copy of late')
    expect((await move('late')).quotas.map(({ user }) => user)).to.deep.equal([null])
  })
})
