/**
 * A topic as a table of keys in the console, in Chromium.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { HttpClient } from '../support/http-client.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('keys in the console', () => {
  let room: ConsoleRoom

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
  })
  after(() => room?.stop())
  afterEach(() => room.leave())

  const row = (text: string) => room.page.locator('.key-list .body .row', { hasText: text })

  it('turns the index on, pages, searches by prefix, and follows changes', async () => {
    const producer = room.client.producer()
    const topic = 'stock'
    await room.client.admin().createTopic({ name: topic, partitions: 3 })
    await producer.sendBatch(Array.from({ length: 250 }, (_, id) => ({ topic, key: `sku-${100 + id}`, value: 'old' })))
    await room.open('/topics/stock/keys')
    await room.see('keeps the latest record of each key for good')
    await room.page.click('text=Turn on the index')
    await room.page.click('button >> text=Next')
    await room.see('50 keys on page 2')
    await row('sku-300').click()
    await room.page.reload()
    await room.see('50 keys on page 2')
    await room.page.locator('.pane', { hasText: 'sku-300' }).waitFor()
    await room.page.click('button >> text=Previous')
    await room.see('200 keys on page 1')
    await room.page.fill('#filter', 'sku-12')
    await room.see('Live: 10 keys')
    await row('sku-121').click()
    await producer.sendBatch([
      { topic, key: 'sku-121', value: '<img src=x>' },
      { topic, key: 'sku-122', value: null },
    ])
    await room.see('Live: 9 keys')
    await room.page.locator('.pane', { hasText: '<img src=x>' }).waitFor()
    await room.expectAccessible('keys')
    expect(room.complaints).to.deep.equal([])
  })

  it('lists streams, on a phone too', async () => {
    await new HttpClient(room.broker.port).ok('PUT /v1/stream/jobs/42', [1, 2])
    await room.open('/topics/streams/keys', room.broker.port, { viewport: { width: 390, height: 800 } })
    expect(await row('jobs/42').textContent()).to.contain('open, application/json')
    await row('jobs/42').page().getByText('kept until deleted').waitFor({ state: 'attached' })
    await room.expectToFit('streams')
  })
})
