/**
 * What the overview, queues, map, backups and audit say about a cluster of three that has logins and backups in S3.
 * Runs on: the test process with brokers and a fake S3 in it, a browser.
 */
import { expect } from 'chai'
import { flow } from '#src/client/flow/index.js'
import { type Client, connect, type Queue } from '#src/client/index.js'
import { manageArchive } from '#src/client/manage-requests.js'
import { sendChanges } from '#src/client/row-requests.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { TestCluster, until } from '../support/cluster-fixture.js'
import { FakeS3, useKeys } from '../support/fake-s3.js'
import { HttpClient } from '../support/http-client.js'
import { loggedIn, rootToken, withRoot } from '../support/kafka-access.js'
import { edgesAround } from '../support/pipeline.js'
import { quiet, untilCounts } from '../support/queue-fixture.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('the console of a cluster in operation', () => {
  let room: ConsoleRoom
  let s3: FakeS3
  let cluster: TestCluster
  let client: Client
  let http: HttpClient
  let resetKeys: () => void

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    s3 = await FakeS3.start()
    resetKeys = useKeys(s3.environment)
    const config = { ...withRoot, archiveUrl: s3.url() }
    ;[room, cluster] = await Promise.all([ConsoleRoom.start(), TestCluster.start({ kafka: true, config })])
    client = await connect({ server: cluster.url(0), token: rootToken })
    http = new HttpClient(cluster.broker(0).port, rootToken)
  })
  after(async () => {
    await client?.close()
    await Promise.all([room?.stop(), cluster?.close()])
    await s3?.close()
    resetKeys?.()
  })
  afterEach(() => room.leave())

  const button = (name: string) => room.page.getByRole('button', { name, exact: true })
  const visit = (path: string) => room.page.goto(new URL(path, room.page.url()).href)
  const headline = (text: string | RegExp) => room.page.locator('.verdict h1', { hasText: text }).waitFor()
  const calm = /^(Everything flows|All is quiet)/
  async function open(path: string, brokerId: number, token = rootToken): Promise<void> {
    await room.leave()
    await room.open(path, cluster.broker(brokerId).port)
    await room.page.fill('#token', token)
    await room.press('Enter')
    await room.page.locator('#token').waitFor({ state: 'detached' })
  }
  async function look(name: string): Promise<void> {
    for (const width of [1280, 390]) {
      await room.page.setViewportSize({ width, height: 800 })
      await until(`${name} fits ${width}`, () => room.page.evaluate(`document.body.scrollWidth <= ${width}`))
    }
    await room.expectAccessible(name)
    expect(room.complaints, name).to.eql([])
  }
  /** Each reason becomes a job that fails with it. */
  async function fail(name: string, reasons: readonly string[], options = {}): Promise<Queue<string>> {
    const queue = client.queue<string>(name, { partitions: 2 })
    await Promise.all(reasons.map((reason) => queue.add(reason)))
    const stop = new AbortController()
    const working = queue.work({ ...quiet, ...options, concurrency: 50, signal: stop.signal }, ({ value }) => {
      throw Object.assign(new Error(value), { retriable: false })
    })
    await untilCounts(queue, { dead: reasons.length })
    stop.abort()
    await working
    return queue
  }
  async function stoppedFlow(name: string, topic: string): Promise<void> {
    await client.admin().createTopic({ name: topic, partitions: 1 })
    await client.topic(topic).producer().send({ value: 1 })
    const app = flow(client, name)
    app.from(topic).map((value) => value)
    await app.run({ endOnSignal: false, untilEnd: true })
    await client.producer().send({ topic, value: '2', timestampMs: Date.now() - 8 * 60_000 })
  }

  it('names pending dead letters on every page, and shows how sending them back goes', async () => {
    const causes = 'abcdefghijklm'.split('').map((letter) => `no ${letter}${letter}x`)
    const mails = await fail('mails', [...causes, ...causes.slice(0, 10), ...Array(227).fill('refused')])
    await open('/', 1)
    await headline('The queue mails has 250 dead letters.')
    await look('letters-overview')
    await open('/pipeline?around=topic:mails', 2)
    await room.see('queue mails has 250 dead letters')
    await room.page.locator('.map .edge', { hasText: '250 dead' }).waitFor()
    await look('letters-map')
    await visit('/queues')
    await room.see('Has 250 dead letters')
    await look('letters-list')
    await room.page.click('tbody a')
    await room.see('This leaves out 4 rarer causes with 5 letters')
    await look('letters-queue')
    await room.page.evaluate(`globalThis.shown = new Set()
      new MutationObserver(() => shown.add(document.querySelector('[aria-busy=true]')?.textContent))
        .observe(document.body, { subtree: true, childList: true, characterData: true })`)
    await button('Send all back').click()
    await button('Send all back').waitFor({ state: 'detached' })
    await room.see(/^0 left of 250/)
    await room.see('Sent back 250 dead letters from mails.dead.')
    const progress = String(await room.page.evaluate('[...shown].join()'))
    expect(progress).to.match(/Sending back: 0 of 250.*Sending back: [1-9]\d* of 250/)
    await look('letters-sent')
    await mails.reset('latest')
    await visit('/')
    await headline(calm)
  })

  it("names the dead letter of Kafka's share consumer, until its topic deletes it", async () => {
    const queue = client.queue('shared', { partitions: 1 })
    await queue.add(1)
    const { topicId } = await client.admin().describeTopic('shared')
    const member = { groupId: 'shared', memberId: 'kafka-member' }
    // Only the coordinator accepts a heartbeat.
    for (const { kafkaAddress } of cluster.running) {
      const kafka = await loggedIn(kafkaAddress)
      await kafka.ask('ShareGroupHeartbeat', { ...member, memberEpoch: 0, subscribedTopicNames: ['shared'] })
      kafka.close()
    }
    const { leader } = (await client.admin().describeTopic('shared')).partitions[0]!
    const kafka = await loggedIn(cluster.broker(leader).kafkaAddress)
    try {
      const topicsWith = (acknowledgementBatches: object[]) => [
        { topicId, partitions: [{ partitionIndex: 0, partitionMaxBytes: 0, acknowledgementBatches }] },
      ]
      const limits = { maxWaitMs: 20_000, minBytes: 1, maxBytes: 1 << 20, maxRecords: 1, batchSize: 1 }
      await kafka.ask('ShareFetch', { ...member, ...limits, shareSessionEpoch: 0, topics: topicsWith([]) })
      const rejected = topicsWith([{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [3] }])
      await kafka.ask('ShareAcknowledge', { ...member, shareSessionEpoch: 1, topics: rejected })
    } finally {
      kafka.close()
    }
    await open('/queues/shared', 1)
    await room.see('1 dead letter in shared.dead')
    await room.see('kafka-member')
    await visit('/')
    await headline('The queue shared has 1 dead letter.')
    await client.admin().deleteRecords('shared.dead', 0, 1)
    await headline(calm)
    await client.admin().deleteTopic('shared')
    await visit('/queues')
    await room.page.locator('tr', { hasText: /shared.*Its topic doesn’t exist/ }).waitFor()
  })

  it('names a stopped flow that falls behind, and a group that has no members', async () => {
    await stoppedFlow('sales', 'sold')
    await open('/', 2)
    await headline(/The flow sales is stopped, and \d+ min behind\./)
    await look('flow-overview')
    await visit('/pipeline?around=topic:sold')
    await room.see(/sales is stopped, and \d+ min behind: Start its program again/)
    await client.admin().deleteGroup('sales')
    await client.admin().resetOffsets('billing', 1, { topic: 'sold' })
    await visit('/')
    await headline(/^billing has no members, and is \d+\sm.* behind\./)
    await client.admin().deleteGroup('billing')
    await headline(calm)
  })

  it('counts no markers of transactions in the rates of the map', async () => {
    const topics = ['plain', 'marked']
    for (const name of topics) {
      await client.admin().createTopic({ name, partitions: 1 })
      await client.admin().resetOffsets('reader', 'earliest', { topic: name })
    }
    const producer = client.producer({ transactionalId: 'marker' })
    for (let count = 0; count < 5; count++) {
      await producer.transaction((transaction) => transaction.send({ topic: 'marked', value: 'v' }))
      await client.producer().send({ topic: 'plain', value: 'v' })
    }
    const ends = topics.map((name) => `topic:${name} > group:reader`)
    const rates = () =>
      Promise.all(topics.map(async (name, at) => (await edgesAround(client, name, ends[at]!))[ends[at]!].perS))
    await rates()
    for (const topic of topics) await client.admin().resetOffsets('reader', 'latest', { topic })
    await until('both topics have the same rate', async () => {
      const [plain, marked] = await rates()
      return plain > 0 && plain === marked
    })
  })

  it('shows a user only the troubles of what it may see', async () => {
    await fail('shop.jobs', ['secret cause'], { deadLetters: 'vault.letters' })
    await fail('shop.mails', ['refused'])
    await fail('vault.jobs', ['secret cause'])
    await stoppedFlow('shop.flow', 'vault.in')
    await open('/', 0)
    await headline('Four parts of the pipeline are in trouble.')
    const shop = await addUser(http, 'shop', { roles: ['consume'], topics: ['shop.'] })
    await open('/', 1, shop.token)
    await headline('The queue shop.mails has 1 dead letter. One thing needs a look.')
    const pages = {
      '/': 'shop.mails',
      '/queues': 'Has 1 dead letter',
      '/queues/shop.jobs': 'Settings',
      '/pipeline?around=topic:shop.jobs': 'queue shop.jobs',
      '/pipeline/flows/shop.flow': 'its group',
    }
    for (const [path, text] of Object.entries(pages)) {
      await visit(path)
      await room.see(text)
      expect(await room.page.innerText('body'), path).not.to.match(/vault|secret/)
    }
    await visit('/queues/shop.mails')
    await button('Send all back').click()
    await room.see('Sent back 1 dead letter')
    await open('/', 2, (await addUser(http, 'guest')).token)
    await headline('Your token sees no topics and no groups.')
  })

  it('starts a restore only when it is asked to, and says when it is done', async () => {
    await client.admin().createTopic({ name: 'orders', partitions: 1 })
    await client.producer().send({ topic: 'orders', value: 'kept' })
    await until('a whole point', () =>
      manageArchive(client, 'now', {}).then(
        ({ isWhole }) => isWhole,
        () => false,
      ),
    )
    await client.admin().deleteTopic('orders')
    await open('/backups', 2)
    await room.see('s3://')
    const deleted = room.page.getByRole('region', { name: 'Deleted topics' }).locator('tr', { hasText: 'orders' })
    await deleted.getByRole('button').click()
    for (const [point, answer] of [
      ['3:812', '“3:812” is not a point or a time'],
      ['5d', 'The oldest point is from'],
      [await room.page.inputValue('#at'), '1 record'],
    ] as const) {
      await room.page.fill('#at', point)
      await room.press('Enter')
      await room.page.locator('dialog', { hasText: answer }).waitFor()
    }
    await room.press('Enter', 'Enter')
    await look('restore-plan')
    expect((await client.admin().listTopics()).map(({ name }) => name)).not.to.include('orders')
    await room.page.click('dialog [type=submit]')
    await room.see('The restore is done')
    await room.see('It has restored orders.')
    await deleted.waitFor({ state: 'detached' })
    await look('restore-done')
    await visit('/audit?q=orders')
    await room.see('root started a restore of orders.')
    expect(await room.page.getByText(/start(ed)? a restore/).count()).to.equal(1)
  })

  it('words the audit as sentences, which a phone shows in full', async () => {
    const acls = [topicAcl('ann', 'payroll')]
    const ann = await addUser(http, 'ann')
    await http.ok('POST /v1/acls', { acls })
    await sendChanges(client, [{ table: 'acls', action: 'delete', row: acls[0]! }])
    await new HttpClient(cluster.broker(1).port, ann.token).problem('DELETE /v1/topics/orders')
    await open('/audit', 1)
    await room.see('root created user ann.')
    expect(await room.page.locator('.nav').evaluate((nav) => nav.scrollWidth - nav.clientWidth)).to.equal(0)
    await room.see('root granted User:ann permission to read topic “payroll”.')
    await room.see('root revoked from User:ann permission to read topic “payroll”.')
    await look('audit')
    await room.expectToFit('the audit')
    await visit('/audit/refusals')
    await room.see('ann was not allowed to delete topic orders.')
  })
})
