/**
 * The console's pages of queues, in Chromium.
 * Runs on: the test process with brokers, a browser.
 */
import { expect } from 'chai'
import { aliasOf } from '#core/base/text/name-alias.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { askBroker } from '../support/console-client.js'
import { HttpClient } from '../support/http-client.js'
import { loggedIn, rootToken, withRoot } from '../support/kafka-access.js'
import { QueueFixture, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('queues in the console', () => {
  const markup = '<img src=x>'
  const reason = `${markup}\u202e${'long'.repeat(100)}`
  const oddName = `${markup}/..?#\n${'w'.repeat(200)}`
  let fixture: QueueFixture
  let room: ConsoleRoom

  const button = (name: string) => room.page.getByRole('button', { name, exact: true })
  const visit = (path: string) => room.page.goto(`http://${fixture.server}${path}`)
  const signIn = async (token: string) => {
    await room.page.fill('#token', token)
    await room.press('Enter')
    await room.page.locator('#token').waitFor({ state: 'detached' })
  }
  const open = async (path: string, token = rootToken) => {
    await room.open(path, fixture.broker.port)
    await signIn(token)
  }
  /** Opens a page whose broker seems to say `after` for `before`. Both must have the same length. */
  const openChanged = async (path: string, before: string, after: string) => {
    await open('/settings')
    await room.page.routeWebSocket(/./, (socket) =>
      socket.connectToServer().onMessage((frame) => {
        socket.send(Buffer.from(Buffer.from(frame).toString('latin1').replaceAll(before, after), 'latin1'))
      }),
    )
    await visit(path)
  }
  const look = async (name: string) => {
    for (const [width, colorScheme] of [
      [390, 'dark'],
      [1280, 'light'],
    ] as const) {
      await room.page.setViewportSize({ width, height: 800 })
      await room.page.emulateMedia({ colorScheme })
      await room.expectAccessible(`${name} at ${width}`)
      await room.expectToFit(`${name} at ${width}`)
    }
    expect(await room.page.locator('img').count(), name).to.equal(0)
    expect(await room.page.innerText('main'), name).to.not.contain('\u202e')
  }
  const counts = async () => (await room.page.locator('.counts dd').allInnerTexts()).join()
  const failed = async (name: string) => {
    const queue = fixture.client.queue(name, { partitions: 1 })
    await queue.add('poison')
    await fixture.settle(queue, [{ ...(await fixture.take(queue))[0], outcome: 2, reason }])
    await untilCounts(queue, { dead: 1 })
    return queue
  }

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    fixture = new QueueFixture()
    ;[room] = await Promise.all([ConsoleRoom.start(), fixture.start({ ...withRoot, kafkaPort: 0 }, rootToken)])
    const { client } = fixture
    const mails = await failed('mails')
    for (let count = 0; count < 5; count++) await mails.add(count)
    await mails.add('later', { delay: '3d' })
    await untilCounts(mails, { waiting: 5, delayed: 1 })
    const [done, again] = await fixture.take(mails, { maxJobs: 3, lockMs: 600_000 })
    await fixture.settle(mails, [done, { ...again, outcome: 1, delayMs: 3_600_000, reason }])
    await client.admin().createTopic({ name: 'old', partitions: 1 })
    await client.producer().send({ topic: 'old', value: '1', timestampMs: Date.now() - 3_600_000 })
    const settings = [{ name: 'errors.deadletterqueue.topic.name', value: '' }]
    await askBroker(client, 'OpenQueue', { group: oddName, topic: 'old', partitions: 1, isWorker: false, settings })
  })
  after(() => Promise.all([room?.stop(), fixture?.stop()]))
  afterEach(() => room.leave())

  it('says how a queue comes about while there is none', async () => {
    await room.open('/queues')
    await room.see('No queues yet')
    await look('no queues')
    await room.page.goto(`http://127.0.0.1:${room.broker.port}/queues/none`)
    await room.see('There is no queue of this name')
  })

  it('lists the queues with their jobs, and leads to one whatever its name', async () => {
    await open('/queues')
    const cells = room.page.locator('tr', { hasText: 'mails' }).locator('td.num')
    await until(async () => (await cells.allInnerTexts()).slice(0, 6).join() === '2,1,1,1,0,1')
    await room.see('Jobs wait, and there is no worker')
    await look('the list')
    await room.page.fill('#filter', '<')
    await room.see('1 queue, by name')
    await room.page.click('tbody a')
    await room.see('Job 0:0: the queue has no worker')
    expect(await room.page.innerText('h1')).to.equal(aliasOf(oddName))
    await look('a queue with an odd name')
    expect(room.complaints).to.eql([])
  })

  it('says why any job waits', async () => {
    await open('/queues/mails')
    await room.see('Job 0:4: next in line')
    expect(await counts()).to.equal('2,1,1,1,0,1,1 left of 1,0,0')
    await button('Why 0:2').click()
    await room.see(/Job 0:2: next attempt in .* failed: <img src=x>/)
    await room.see('1 dead letter in mails.dead')
    await look('a queue')
    const answers = { ' 0:6': 'Job 0:6: due in 3 days', '0:99': 'There is no job 0:99', six: 'is not a job’s id' }
    for (const [id, answer] of Object.entries(answers)) {
      await room.page.fill('#filter', id)
      await room.press('Enter')
      await room.see(answer)
    }
    expect(room.complaints).to.eql([])
  })

  it('sends dead letters back, and asks before it adds a job that the topic has deleted', async () => {
    const queue = await failed('bills')
    await open('/queues/bills')
    await button('Send all back').click()
    await untilCounts(queue, { waiting: 1 })
    await button('Send all back').waitFor({ state: 'detached' })
    const [job] = await fixture.take(queue)
    expect(job).to.include({ offset: 0, attempt: 1 })
    await fixture.settle(queue, [{ ...job, outcome: 2 }])
    await untilCounts(queue, { dead: 2 })
    await fixture.client.admin().deleteRecords('bills', 0, 1)
    await until(async () => (await queue.why('0:0')).reason === 'deleted')
    await visit('/queues/bills')
    await button('Send all back').click()
    await room.see('1 dead letter stayed, because the topic has deleted')
    await button('Add copies to the topic').click()
    expect((await fixture.take(queue))[0]).to.include({ offset: 1, text: '"poison"' })
  })

  it("doesn't offer to mark a queue's letter by a copy that no worker gets", async () => {
    await open('/topics/mails.dead/produce?like=0:0')
    await room.see('no worker gets a copy that you send here')
    const typed = await room.page.evaluate(
      "[...document.querySelectorAll('input, textarea')].map((one) => one.value).join()",
    )
    expect(typed).to.not.contain('dead-letter-again')
    await room.page.getByRole('link', { name: 'Add a corrected job to its topic' }).click()
    await room.page.waitForURL('**/topics/mails/produce?like=0%3A0')
  })

  it('shows queues as queues on the other pages', async () => {
    await open('/')
    await room.see('The queue has no worker')
    expect(await room.page.evaluate('page.scrollWidth - page.clientWidth')).to.equal(0)
    await visit('/groups')
    await room.see('No groups yet')
    await visit('/groups/mails')
    await room.page.waitForURL('**/queues/mails')
    await room.page.getByRole('link', { name: 'Show on the map' }).click()
    await room.page.locator('.node.queue.centre').waitFor()
    expect(await room.page.locator('.node.topic .name').allInnerTexts()).to.eql(['mails', 'mails.dead'])
    await visit('/topics')
    const groups = room.page.locator('.space .row', { hasText: 'old' }).locator('> :nth-child(9)')
    await until(async () => (await groups.innerText()) === '1')
    await visit('/topics/mails.dead/about')
    await room.page.locator('[aria-label=Writers] a[href="/queues/mails"]').waitFor()
    await room.press('Control+k')
    await room.page.keyboard.type('mails')
    await room.page.getByRole('option', { name: /^Queue mails/ }).click()
    await room.page.waitForURL('**/queues/mails')
  })

  it('shows a user only what its rights allow', async () => {
    const http = new HttpClient(fixture.broker.port, rootToken)
    const { token } = await addUser(http, 'ann')
    const acls = ['topic', 'group'].map((resource) => topicAcl('ann', 'mails', { resource, operation: 'describe' }))
    await http.ok('POST /v1/acls', { acls })
    await open('/queues', token)
    await room.see('1 queue, by name')
    await room.page.click('tbody a')
    await room.see('To ask about a job, you need permission to read its topic')
    await room.see('To see them, you need permission')
    expect(await room.page.innerText('main')).to.not.match(/mails\.dead|img/)
    await visit('/queues/bills')
    await room.see('You may not see this page')
  })

  it("lists Kafka's members, and asks about a job of either topic", async () => {
    const kafka = await loggedIn(fixture.broker.kafkaAddress)
    try {
      const member = { groupId: 'shared', memberId: markup, memberEpoch: 0, subscribedTopicNames: ['mails', 'old'] }
      expect((await kafka.ask('ShareGroupHeartbeat', member)).errorCode).to.equal(0)
      await open('/queues/shared?job=0:6')
      await room.page.locator('[aria-label="Kafka’s members"]').getByText(markup).waitFor()
      await room.see('Job 0:6:')
      await room.page.getByLabel('The job’s topic').selectOption('old')
      await room.see('because old-0 ends at')
      await look('a share group')
    } finally {
      kafka.close()
    }
  })

  it('marks counts that are estimates', async () => {
    await openChanged('/queues/mails', '"isEstimate":false', '"isEstimate":true ')
    await room.see('Unfinished jobs')
    expect(await counts()).to.match(/^about 2,about 1,1,/)
  })

  it('says that a queue holds back retention', async () => {
    await openChanged('/queues/mails', '"holdsRetention":false', '"holdsRetention":true ')
    await room.see(/^Old jobs hold back retention/)
  })

  it('has no such page if the broker has no queues to offer', async () => {
    await openChanged('/queues', 'queues', 'others')
    await room.see('There is no such page')
    expect(await room.page.locator('nav a[href="/queues"]').count()).to.equal(0)
  })
})
