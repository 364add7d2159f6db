/**
 * The console's page "Schemas", and decoded records, in Chromium.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { rootToken, withRoot } from '../support/kafka-access.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { avroValue, BareRegistry, order, orderWithNote } from '../support/schema-fixture.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('schemas in the console', () => {
  let room: ConsoleRoom
  let fixture: KafkaFixture

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    fixture = await KafkaFixture.start(withRoot)
  })
  after(() => Promise.all([room?.stop(), fixture?.broker.close()]))
  afterEach(() => room.leave())

  it('shows decoded records, and what a version has changed as text', async () => {
    const registry = new BareRegistry(fixture.broker.port, rootToken)
    const { id } = await registry.add('orders-value', order)
    await registry.add('orders-value', { ...orderWithNote, doc: '<img src=x>' })
    const client = await connect({ server: fixture.broker.url, token: rootToken })
    await client.admin().createTopic({ name: 'orders' })
    const send = (total: number) =>
      client.producer().send({ topic: 'orders', value: avroValue(id, { id: 'a', total }) })
    const shown = (text: string) => room.page.getByText(text).filter({ visible: true })
    await send(77.25)
    await room.open('/topics/orders', fixture.broker.port)
    await room.page.fill('#token', rootToken)
    await room.press('Enter')
    await shown('77.25').waitFor()
    await send(120.75)
    await client.close()
    await shown('120.75').waitFor()
    await room.page.fill('#filter', 'value.total > 100')
    await room.see('1 found')
    await room.page.click('text=Show as stored')
    await shown('120.75').waitFor({ state: 'detached' })
    await room.page.click('a >> text=Schemas')
    await room.page.click('a >> text=orders-value')
    await room.see('AVRO, id 2')
    expect((await room.page.locator('pre .read').allTextContents()).join('')).to.match(
      /^\+.*"note".*\n\+.*<img src=x>"\n$/,
    )
    await room.expectAccessible('schemas')
    await room.page.locator('select').first().selectOption('1')
    await room.see('AVRO, id 1')
  })
})
