/**
 * A broker reports its queues in the metrics and on the pipeline's map, as far as the caller may see them.
 * Runs on: the test process with a broker in it.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { HttpClient } from '../support/http-client.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { edgesAround, pipelineOf } from '../support/pipeline.js'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

describe('the figures of queues', () => {
  const fixture = new QueueFixture()
  const seriesFor = async (token: string) => {
    const headers = { authorization: `Bearer ${token}` }
    const text = await (await fetch(`http://${fixture.server}/metrics`, { headers })).text()
    return text.match(/(?<=^streambus_queue_).*/gm) ?? []
  }

  before(async () => {
    await fixture.start(withRoot, rootToken)
    const { client } = fixture
    const [mails, hidden, idle] = ['mails', 'hidden', 'idle'].map((name) => client.queue(name, { partitions: 1 }))
    for (let count = 0; count < 8; count++) await mails.add(count)
    await mails.add('later', { delay: '1d' })
    await untilCounts(mails, { waiting: 8, delayed: 1 })
    const [a, b, c, d] = await fixture.take(mails, { maxJobs: 5, lockMs: 600_000 })
    await fixture.settle(mails, [a, b, { ...c, outcome: 2 }, { ...d, outcome: 1, delayMs: 3_600_000 }])
    await untilCounts(mails, { dead: 1 })

    await hidden.add('poison')
    await client.admin().deleteTopic('hidden.dead')
    await fixture.settle(hidden, [{ ...(await fixture.take(hidden))[0], outcome: 2 }])
    await until(async () => (await hidden.describe()).problem !== '')

    await client.admin().createTopic({ name: 'idle', partitions: 1 })
    await client.producer().send({ topic: 'idle', value: '1', timestampMs: Date.now() - 3_600_000 })
    await idle.add(2)
    await until(async () => (await idle.describe()).oldest !== null)
  })
  after(() => fixture.stop())

  it('are in the metrics', async () => {
    const series = await until(() => seriesFor(rootToken).then((all) => all.length === 42 && all))
    expect(series).to.include.members([
      ...Object.entries({ waiting: 3, delayed: 1, running: 1, retrying: 1, dying: 0 }).map(
        ([state, count]) => `jobs{queue="mails",state="${state}"} ${count}`,
      ),
      ...Object.entries({ done: 2, dead: 1, dropped: 0, expired: 0 }).map(
        ([outcome, count]) => `finished_jobs_total{queue="mails",outcome="${outcome}"} ${count}`,
      ),
      'workers{queue="mails"} 1',
      'workers{queue="idle"} 0',
      'problem{queue="mails"} 0',
      'problem{queue="hidden"} 1',
      'jobs{queue="hidden",state="dying"} 1',
    ])
    const waited = series.find((line) => line.startsWith('oldest_wait_seconds{queue="idle"}'))!
    expect(Number(waited.split(' ')[1])).to.be.within(3600, 4000)
  })

  it('are on the map, and the summary names the queues that need a look', async () => {
    await edgesAround(fixture.client, 'mails', 'topic:mails > queue:mails', 'queue:mails > topic:mails.dead')
    const edges = await edgesAround(fixture.client, 'idle', 'topic:idle > queue:idle')
    expect(edges['topic:idle > queue:idle'].problem).to.equal('has no worker')
    expect(edges['topic:idle > queue:idle'].lagMs).to.be.at.least(3_600_000)
    const { queues } = await until(async () => {
      const summary = await pipelineOf(fixture.client, 'summary')
      return !JSON.stringify(summary).includes('may have') && summary
    })
    expect(queues.map(({ name, problem }) => `${name} ${problem}`)).to.eql([
      'hidden is held up',
      'idle has no worker',
      'mails has 1 dead letter',
    ])
    expect(queues[0].reason).to.contain('hidden.dead')
  })

  it('leave out the queues and topics that a user may not see', async () => {
    const http = new HttpClient(fixture.broker.port, rootToken)
    const { token } = await addUser(http, 'ann')
    const acls = ['topic', 'group'].map((resource) => topicAcl('ann', 'hidden', { resource }))
    await http.ok('POST /v1/acls', {
      acls: [
        ...acls,
        topicAcl('ann', 'idle'),
        topicAcl('ann', 'kafka-cluster', { resource: 'cluster', operation: 'describe' }),
      ],
    })
    const ann = await connect({ server: fixture.server, token })
    try {
      await edgesAround(ann, 'hidden', 'topic:hidden > queue:hidden')
      const answers = [await pipelineOf(ann, 'summary'), await pipelineOf(ann, 'map', 'queue:hidden')]
      expect(JSON.stringify(answers))
        .to.contain('is held up')
        .and.not.match(/hidden\.dead|idle|mails/)
      expect((await pipelineOf(ann, 'map', 'topic:idle')).edges.map(({ to }) => to)).to.not.include('queue:idle')
      const series = await seriesFor(token)
      expect(series.filter((line) => line.includes('queue="hidden"')))
        .to.eql(series)
        .and.have.length(14)
    } finally {
      await ann.close()
    }
  })

  it("show a queue whose first job is older than its topic's retention, until the job is gone", async () => {
    const { client } = fixture
    const idle = client.queue('idle')
    const holders = async () =>
      (await client.admin().listQueues()).filter((one) => one.holdsRetention).map((one) => one.group)
    const cli = async (line: string) =>
      (await runCli([...line.split(' '), '--server', fixture.server, '--token', rootToken])).stderr
    expect(await holders()).to.eql([])
    await client.admin().alterTopicConfig('idle', { 'retention.ms': '30m' })
    await until(async () => (await holders()).join() === 'idle')
    expect(await cli('queue list')).to.contain('idle: its unfinished jobs hold back retention, so its topic grows\n')
    expect(await cli('queue list')).to.match(/mails has 1 dead letter; see: .* dead-letters list mails.dead\n/)
    expect(await cli('queue describe idle')).to.contain('Topic idle grows past its retention')
    await until(async () => (await seriesFor(rootToken)).includes('holds_retention{queue="idle"} 1'))
    expect(await seriesFor(rootToken)).to.include('holds_retention{queue="mails"} 0')
    await idle.reset('latest')
    expect(await holders()).to.eql([])
  })

  it('count no marker as a waiting job, also where the queue has not read yet', async () => {
    const { client } = fixture
    const queue = client.queue('booked', { partitions: 1 })
    await queue.add(0)
    const producer = client.producer({ transactionalId: 'booked' })
    const records = Array.from({ length: 1000 }, (_, key) => ({ topic: 'booked', key: `${key}`, value: '1' }))
    for (let round = 0; round < 5; round++) await producer.transaction((tx) => tx.sendBatch(records))
    await until(async () => (await queue.describe()).partitions[0].endOffset === 5006)
    const described = await queue.describe()
    expect(described).to.include({ waiting: 5001, isExact: true }).and.not.have.property('unread')
    expect(described.partitions[0].waiting).to.equal(5001)
    await until(async () => (await client.admin().listQueues({ prefix: 'booked' }))[0].waiting === 5001)
  })
})
