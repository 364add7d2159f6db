/**
 * The console's pages that run a pipeline, in Chromium: the map, connectors, schemas, a topic's neighbours, backups.
 * Runs on: the test process with brokers and an endpoint, a worker, a browser.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { Endpoint, secret, TestWorker } from '../connect/workers.js'
import { killPrograms } from '../kafka/program.js'
import { addUser, topicAcl } from '../support/access-fixture.js'
import { type ArchivedBroker, ArchiveStage, numbered } from '../support/archive-fixture.js'
import { askBroker } from '../support/console-client.js'
import { HttpClient } from '../support/http-client.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { consumeAll } from '../support/keyed-history.js'
import { flowReport } from '../support/pipeline.js'
import { BareRegistry, order, orderWith, orderWithNote } from '../support/schema-fixture.js'
import { until } from '../support/until.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('the pipeline in the console', () => {
  const markup = '<img src=x>'
  let stage: ArchiveStage
  let room: ConsoleRoom
  let one: ArchivedBroker
  let endpoint: Endpoint
  let registry: BareRegistry

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    stage = new ArchiveStage()
    ;[room, endpoint] = await Promise.all([ConsoleRoom.start(), new Endpoint().start()])
    one = await stage.start('one', withRoot, rootToken)
    registry = new BareRegistry(one.broker.port, rootToken)
  })
  after(async () => {
    await killPrograms()
    endpoint?.close()
    await Promise.all([room?.stop(), stage?.close()])
  })
  afterEach(() => room.leave())

  const button = (name: string) => room.page.getByRole('button', { name, exact: true })
  const submit = () => room.page.click('dialog button[type=submit]')
  const visit = (path: string) => room.page.goto(`http://127.0.0.1:${one.broker.port}${path}`)
  const open = async (path: string, token = rootToken) => {
    await room.leave()
    await room.open(path, one.broker.port)
    await room.page.fill('#token', token)
    await room.press('Enter')
    await room.page.locator('#token').waitFor({ state: 'detached' })
  }
  /** Checks the page on a desktop and on a phone. */
  const look = async (name: string) => {
    for (const width of [390, 1280]) {
      await room.page.setViewportSize({ width, height: 800 })
      await room.expectAccessible(`${name} at ${width}`)
      await until(`${name} fits ${width}`, () => room.page.evaluate(`document.body.scrollWidth <= ${width}`))
    }
    expect(await room.page.locator('img').count(), name).to.equal(0)
  }

  it('says what is missing while there is nothing to show', async () => {
    await room.open('/pipeline')
    const pages = {
      'pipeline/connectors': 'There are no connectors',
      'pipeline/flows': 'There are no flows',
      'pipeline/refusals': 'No write was refused',
      'pipeline/connectors/none': 'There is no such connector',
      schemas: 'There are no schemas yet',
      backups: 'Backups are off',
    }
    await room.see('Nothing writes or reads yet')
    for (const [path, text] of Object.entries(pages)) {
      await room.page.goto(`http://127.0.0.1:${room.broker.port}/${path}`)
      await room.see(text)
      await room.expectAccessible(path)
    }
  })

  it("keeps a page's heading if its script can't be loaded", async () => {
    await room.open('/')
    await room.page.route('**/console-later-pages-*', (route) =>
      route.fulfill({ contentType: 'text/javascript', body: 'throw 1' }),
    )
    await room.page.goto(`http://127.0.0.1:${room.broker.port}/pipeline`)
    await room.see('could not be loaded')
    await room.expectAccessible('a page without its script')
  })

  it('draws who is stuck and why, as text, and operates a connector for those with the right', async () => {
    await one.admin.createTopic({ name: 'in', configs: { 'cleanup.policy': 'compact' } })
    const till = await connect({ server: one.broker.url, token: rootToken, clientName: markup })
    await till.producer().send({ topic: 'in', key: 'a', value: '{}' })
    await till
      .producer()
      .send({ topic: 'in', value: 'no key' })
      .catch(() => {})
    await till.close()
    const steps = [{ kind: markup, topics: ['in'], after: [] }]
    const json = JSON.stringify(flowReport({ state: 'failed', reason: `bad ${markup}`, steps }))
    await askBroker(one.client, 'ReportFlow', { group: 'sales', json })
    endpoint.answer = () => [500]
    const hook = { 'connector.class': 'webhook', topics: 'in', url: endpoint.url, secret }
    const worker = new TestWorker(one.broker.url, { hook }, [], { STREAMBUS_TOKEN: rootToken })

    await open('/')
    for (const text of ['The flow has failed', /500/, `root (${markup}) refused`]) await room.see(text)
    await look('the overview')
    await room.page.click('nav a >> text=Pipeline')
    for (const text of [`has failed: bad ${markup}`, /is refused: .*key/, /is held up: .*500/]) await room.see(text)
    await room.page.locator('.node.stuck').first().waitFor({ state: 'attached' })
    await look('the map')
    for (const path of ['/pipeline/flows/sales', '/pipeline/refusals', '/topics/in/about']) {
      await visit(path)
      await room.page.getByText(markup).filter({ visible: true }).first().waitFor()
      await look(path)
    }

    for (const path of ['/groups', '/groups/streambus-connect']) {
      await visit(path)
      await room.see('1 connector, 1 in trouble')
    }
    await visit('/topics/in/configuration')
    await button('Delete topic').click()
    await room.see(/It is used by .*connector hook/)

    await visit('/pipeline/connectors/hook')
    await button('Pause connector').click()
    await room.page.getByText('paused', { exact: true }).waitFor()
    await look('a connector')
    for (const [path, text] of [
      ['/', 'The connector is paused'],
      ['/pipeline?around=topic:in', 'hook is paused'],
      ['/groups/streambus-connect.hook', 'its connector is paused'],
    ] as const) {
      await visit(path)
      await room.see(text)
    }
    expect(await room.page.getByText('streambus consume').count()).to.equal(0)
    await visit('/pipeline/connectors/hook')
    endpoint.answer = () => [200]
    await button('Resume connector').click()
    await until('the record arrives', () => endpoint.accepted.length === 1)
    await room.page.getByText('running', { exact: true }).waitFor()
    const starts = worker.stderr.split('hook: running').length
    await button('Restart connector').click()
    await until('it starts again', () => worker.stderr.split('hook: running').length > starts)

    const http = new HttpClient(one.broker.port, rootToken)
    const { token } = await addUser(http, 'watcher')
    const acls = [topicAcl('watcher', '_connector', { pattern: 'prefixed' }), topicAcl('watcher', 'in')]
    await http.ok('POST /v1/acls', { acls })
    await open('/pipeline/connectors/hook', token)
    await room.see('webhook connector')
    expect(await button('Pause connector').count()).to.equal(0)
    await visit('/topics/in/about')
    await room.see('Other users')
    expect(await button('Add partitions').or(button('Delete records')).count()).to.equal(0)
  })

  it('registers, checks and deletes schemas', async () => {
    await open('/schemas')
    await button('Register a schema').click()
    await room.page.fill('#subject', 'sold-value')
    await room.page.fill('#schema', JSON.stringify(order))
    await button('Check').click()
    await room.see('It is valid. The subject is new')
    await submit()
    await room.see('level BACKWARD')
    await button('Check or add a version').click()
    await room.page.fill('#schema', JSON.stringify(orderWith({ coupon: 'string' })))
    await button('Check').click()
    await room.page.locator('dialog .bad', { hasText: 'coupon' }).waitFor()
    await look('a refused schema')
    await room.page.fill('#schema', JSON.stringify(orderWithNote))
    await button('Check').click()
    await room.see('It is valid, and compatible.')
    await submit()
    await room.page.locator('pre .read', { hasText: 'note' }).waitFor()
    await button('Delete').click()
    await room.page.fill('#sure', 'sold-value')
    await submit()
    await until(async () => (await registry.ask('GET /subjects/sold-value/versions')).join() === '1')
    await visit('/schemas')
    await room.page.locator('tr', { hasText: /sold-value.*AVRO.*1.*BACKWARD/ }).waitFor()
  })

  const formats = {
    AVRO: order,
    PROTOBUF: 'syntax = "proto3"; message Order { string id = 1; double total = 2; }',
    JSON: { type: 'object', properties: { total: { type: 'number' } } },
  }
  for (const [schemaType, schema] of Object.entries(formats)) {
    it(`sends a record as ${schemaType}, refuses one that doesn't fit, and decodes it among the keys`, async () => {
      const topic = schemaType.toLowerCase()
      const { id } = await registry.add(`${topic}-value`, schema, { schemaType })
      const configs = { 'cleanup.policy': 'compact', 'key.index': 'latest', 'schema.validation': 'value' }
      await one.admin.createTopic({ name: topic, partitions: 1, configs })
      await open(`/topics/${topic}/produce`)
      await room.page.fill('#key', 'k')
      await room.page.fill('#value', '{"id": "a", "total": "much"}')
      await button('Send').click()
      await room.page.getByRole('alert').filter({ hasText: 'total' }).waitFor()
      await room.page.fill('#value', '{"id": "a", "total": 77.25}')
      await button('Send').click()
      await room.see('stored after')
      const stored = await consumeAll(one.client, { topic })
      expect(stored.map(({ value }) => [...Buffer.from(value!).subarray(0, 5)])).to.eql([[0, 0, 0, 0, id]])
      await room.page.click('a >> text=Keys')
      await room.see('77.25')
    })
  }

  it('adds partitions, deletes records, and restores the topic after its deletion', async () => {
    await one.admin.createTopic({ name: 'orders', partitions: 1 })
    await one.write('orders', 0, 10)
    await open('/topics/orders/about')
    await button('Delete records').click()
    await room.page.selectOption('#partition', '0')
    await room.page.fill('#before', '11')
    await room.see('a whole number up to 10')
    await room.page.fill('#before', '4')
    await room.see(/^This deletes 4 records,/)
    await room.page.fill('#sure', 'orders')
    await submit()
    await button('Add partitions').click()
    await room.page.getByRole('heading', { name: /partitions/ }).waitFor()
    await submit()
    await room.page.locator('dialog').waitFor({ state: 'hidden' })
    expect((await one.admin.describeTopic('orders')).partitions).to.have.length(2)
    expect(await one.read('orders')).to.eql(numbered(4, 6))

    await one.point()
    await one.admin.deleteTopic('orders')
    await one.point()
    await visit('/backups')
    await room.page.locator('tr', { hasText: 'orders' }).getByRole('button').click()
    await button('Show the plan').click()
    await room.page.locator('.preview', { hasText: '6 records' }).waitFor()
    await look('the plan of a restore')
    await submit()
    await room.see('The restore is done')
    await visit('/')
    await room.see('began a restore')
    expect(await one.read('orders')).to.eql(numbered(4, 6))
  })

  it("shows a standby's role and its points, and offers no restore there", async () => {
    const standby = await stage.start('standby', { peerArchiveUrl: `${stage.folder}/primary-archive` })
    const primary = await stage.start('primary', { peerArchiveUrl: `${stage.folder}/standby-archive` })
    await primary.client.queue('mails', { partitions: 1 }).add(1)
    await primary.point()
    await standby.manage('follow')
    await until('the standby catches up', () => standby.status().region.followedMs)
    await room.open('/', standby.broker.port)
    await room.see('Standby, takes no writes')
    await room.page.locator('.verdict h1', { hasText: /^(All is quiet|Everything flows)/ }).waitFor()
    await room.page.goto(`http://127.0.0.1:${standby.broker.port}/backups`)
    await room.see('Behind the primary')
    await room.page.getByRole('region', { name: 'Points' }).waitFor()
    expect(await room.page.getByRole('button', { name: /^Restore/ }).count()).to.equal(0)
    await room.page.goto(`http://127.0.0.1:${standby.broker.port}/queues`)
    await room.see(/No queues|mails/)
    expect(room.complaints).to.eql([])
  })

  it("hides a flow's trimming on the audit page until it is asked for", async () => {
    for (const name of ['app-repartition', 'kept']) {
      await one.admin.createTopic({ name, partitions: 1, configs: { 'retention.ms': '-1' } })
      await one.write(name, 0, 2)
      await one.admin.deleteRecords(name, 0, 1)
    }
    await open('/audit')
    await room.see('deleted records of topic kept')
    expect(await room.page.getByText('records of topic app-repartition').count()).to.equal(0)
    await room.page.getByLabel('Show the routine trimming').check()
    await room.see('deleted records of topic app-repartition')
  })
})
