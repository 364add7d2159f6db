/**
 * The console's pages for records and schemas, in Chromium: forms send what they show, addresses open what was on the
 * screen, and an open list follows its topic.
 * Runs on: the test process, a browser.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { avroValue, BareRegistry, order, orderWithNote } from '../support/schema-fixture.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('records in the console', () => {
  let room: ConsoleRoom

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    await room.open('/topics')
  })
  after(() => room?.stop())
  afterEach(() => expect(room.complaints.splice(0).filter((text) => !/status of 4/.test(text))).to.deep.equal([]))

  const visit = (path: string) => room.page.goto(`http://127.0.0.1:${room.broker.port}${path}`)
  const button = (name: string) => room.page.getByRole('button', { name, exact: true })
  const field = (label: string) => room.page.getByLabel(label, { exact: true })
  const row = (text: string) => room.page.locator('.body .row', { hasText: text })
  const opened = (place: string) => room.page.locator('.pane h2').getByText(place, { exact: true }).waitFor()
  const jump = async (text: string) => {
    await field('Jump to a time or an offset').fill(text)
    await room.press('Enter')
  }
  const send = async () => {
    const count = await room.page.locator('.sent a').count()
    await button('Send').click()
    await room.page.locator('.sent a').nth(count).waitFor()
  }
  const hex = (bytes: Uint8Array | string | null) => (bytes === null ? null : Buffer.from(bytes).toString('hex'))
  async function stored(topic: string) {
    const found = []
    for await (const { key, value, headers } of room.client.consumer({ topic, untilEnd: true }).records()) {
      found.push({ key: hex(key), value: hex(value), headers: headers.map((one) => [one.key, hex(one.value)]) })
    }
    return found
  }
  async function exported(): Promise<{ key: string; value: string; headers: unknown[] }[]> {
    await button('Export').click()
    const [download] = await Promise.all([room.page.waitForEvent('download'), room.page.click('dialog [type=submit]')])
    await button('Done').click()
    const lines = readFileSync(await download.path(), 'utf8').trimEnd()
    return lines.split('\n').map((line) => JSON.parse(line))
  }

  it('sends a record again with every byte that was not touched', async () => {
    const topic = 'exact'
    const bytes = new Uint8Array([0, 255, 254, 10])
    const originals = [
      { key: bytes, value: bytes, headers: { baggage: 'user=7,tier=gold', raw: bytes, no: null, twice: [' a', ''] } },
      { key: 'k'.repeat(40_000), value: `{"a":"${'x'.repeat(40_000)}"}` },
      { key: 'gone', value: null },
      {
        key: '',
        value: '\ufeffone\r\ntwo',
        headers: Array.from({ length: 101 }, (_, at) => [`h${at}`, 'a\nb'] as const),
      },
      { value: '' },
    ]
    await room.client.admin().createTopic({ name: topic })
    await room.client.producer().sendBatch(originals.map((one) => ({ topic, ...one })))
    for (const offset of originals.keys()) {
      await visit(`/topics/exact/produce?like=0:${offset}`)
      await send()
    }
    const all = await stored(topic)
    expect(all.slice(originals.length)).to.deep.equal(all.slice(0, originals.length))

    await visit('/topics/exact/produce?like=0:0')
    await room.page.fill('#value', '00 f')
    await button('Send').click()
    await room.see('“f” in the value is not hex')
    await room.page.fill('#value', '00 01')
    await room.page.fill('#key', '')
    await field('Value of header 1').fill('a=1, b=2')
    for (const number of [5, 4, 3]) await button(`Remove header ${number}`).click()
    await send()
    const headers = [
      ['baggage', hex('a=1, b=2')],
      ['raw', hex(bytes)],
    ]
    expect((await stored(topic)).at(-1)).to.deep.equal({ key: null, value: '0001', headers })
    await room.page.setViewportSize({ width: 360, height: 740 })
    await room.expectToFit('the form')
    await room.expectAccessible('the form')
    await room.page.setViewportSize({ width: 1280, height: 720 })

    await visit('/topics/exact/produce?like=0:99')
    await room.see('Record 0:99 can’t be read, so the form starts empty.')
    await room.page.fill('#value', '{"a":1.0}')
    await button('Indent').click()
    await room.see(/^printf %s '\{.*--raw/s)
    await send()
    expect((await stored(topic)).at(-1)!.value).to.equal(hex('{\n  "a": 1.0\n}'))

    await visit('/topics/exact')
    await row('gone').first().waitFor()
    const lines = await exported()
    expect(lines[1]).to.include(originals[1])
    expect(lines[3]!.value).to.equal(originals[3]!.value)
    expect(lines[3]!.headers).to.have.length(101)
  })

  it('counts the records of an export, not the offsets', async () => {
    await room.client.admin().createTopic({ name: 'marked' })
    await using producer = room.client.producer({ transactionalId: 'marker' })
    for (const value of ['first', 'second']) await producer.transaction((tx) => tx.send({ topic: 'marked', value }))
    await visit('/topics/marked')
    await row('second').waitFor()
    await button('Export').click()
    expect(await room.page.locator('dialog [type=submit]:enabled').textContent()).to.equal('Save 2 records')
  })

  it('keeps the schema of what was not touched, exports what the list shows, and explains refusals', async () => {
    const registry = new BareRegistry(room.broker.port)
    const { id } = await registry.add('av-value', order)
    await registry.add('av-key', order)
    await room.client.admin().createTopic({ name: 'av', configs: { 'schema.validation': 'value' } })
    const bytes = avroValue(id, { id: 'a', total: 7.5 })
    await room.client.producer().send({ topic: 'av', key: bytes, value: bytes })
    const newer = await registry.add('av-value', orderWithNote)
    await registry.add('av-key', orderWithNote)
    await visit('/topics/av')
    await row('7.5').waitFor()
    expect(JSON.parse((await exported())[0]!.value)).to.deep.equal({ id: 'a', total: 7.5 })

    await visit('/topics/av/produce?like=0:0')
    await send()
    await room.page.fill('#value', '{"id":"a","total":8,"note":null}')
    await send()
    const [original, same, changed] = await stored('av')
    expect(same).to.deep.equal(original)
    expect(changed!.key).to.equal(original!.key)
    expect(Number.parseInt(changed!.value!.slice(0, 10), 16)).to.equal(newer.id)
    await room.page.getByLabel('Encode this JSON with av-value').uncheck()
    await button('Send').click()
    await room.see(/^av-0: /)
  })

  it('shows one verdict on a schema, counts the versions to delete, and names a missing subject', async () => {
    await visit('/schemas/nobody-value')
    await room.see('There is no subject nobody-value')
    await room.page.getByRole('link', { name: 'All subjects' }).click()
    await button('Register a schema').click()
    await room.page.fill('#subject', 'late-value')
    await room.page.fill('#schema', '{')
    await button('Register').click()
    await room.page.locator('dialog .bad').waitFor()
    await room.page.fill('#schema', JSON.stringify(order))
    await button('Check').click()
    await room.see('It is valid.')
    expect(await room.page.locator('dialog .bad').count()).to.equal(0)
    await button('Register').click()
    await button('Delete').click()
    await new BareRegistry(room.broker.port).add('late-value', orderWithNote)
    await field('What to delete').selectOption('The subject, with 2 versions')
    await field('What to delete').selectOption('Version 1')
    await room.page.fill('#sure', 'late-value')
    await room.press('Enter')
    await room.page.waitForURL('**/schemas/late-value')
    await visit('/schemas/late-value?version=1')
    await room.see('There is no such version')
  })

  it('keeps the open record in the address, and says when a position limits a search', async () => {
    const topic = 'wide'
    await room.client.admin().createTopic({ name: topic, partitions: 13 })
    const startMs = Date.now() - 1000
    const records = Array.from({ length: 600 }, (_, at) => {
      return { topic, partition: at % 2 === 0 ? 12 : 1, value: `no. ${at}.`, timestampMs: startMs + at }
    })
    await room.client.producer().sendBatch(records)
    await visit('/topics/wide?from=12:272')
    await opened('12:272')
    await row('no. 547.').click()
    await room.page.reload()
    await opened('1:273')
    await room.page.locator('.row.chosen', { hasText: 'no. 547.' }).waitFor()
    await room.press('Escape')
    await room.page.reload()
    await room.page.locator('.body .row').first().waitFor()
    await room.see('Stands still while you read')
    expect(await room.page.locator('.pane').count()).to.equal(0)

    await room.page.fill('#filter', 'text == "no. 60."')
    await room.see('No record from 12:272 on matches')
    await room.page.setViewportSize({ width: 360, height: 740 })
    await room.expectToFit('a limited search')
    await room.page.setViewportSize({ width: 1280, height: 720 })
    await button('Search all records').click()
    await row('no. 60.').click()
    await room.page.reload()
    await opened('12:30')
    await room.see('Scanned all 600, 1 found')
    await room.page.getByRole('link', { name: 'Send again, changed' }).click()
    expect(await room.page.inputValue('#value')).to.equal('no. 60.')
    await room.page.goBack()
    await opened('12:30')

    await room.client.admin().resetOffsets('halfway', 30, { topic, partitions: [12] })
    await visit('/groups/halfway')
    await room.page.locator('.offsets a[href*="from="]').last().click()
    await opened('12:30')
    await jump('12:30')
    await button('Go to the record 12:30 instead').click()
    await opened('12:30')
    await jump('9:30')
    await button('Go to the time 9:30 instead').click()
    await room.page.waitForURL(/from=09%3A30/)
    await jump('2027-02-30 10:00')
    await room.see('There is no such time as “2027-02-30 10:00”.')

    await room.client.admin().createTopic({ name: 'other', partitions: 2 })
    await room.client.producer().send({ topic: 'other', partition: 1, value: 'from the other topic' })
    await visit('/topics/wide+other')
    await row('from the other topic').click()
    await room.page.reload()
    await room.page.locator('.pane', { hasText: 'from the other topic' }).waitFor()
  })

  it('follows deleted records, added partitions, and a topic that goes and comes', async () => {
    const topic = 'moving'
    const admin = room.client.admin()
    await visit('/topics/moving')
    await room.see('There is no topic moving')
    await admin.createTopic({ name: topic })
    await room.client.producer().sendBatch(['oldest', 'older', 'kept'].map((value) => ({ topic, value })))
    await row('oldest').click()
    await admin.deleteRecords(topic, 0, 1)
    await room.see('Records of this list have been deleted.')
    await room.press('Escape')
    await row('oldest').waitFor({ state: 'detached' })
    await row('kept').waitFor()
    await admin.addPartitions(topic, { partitions: 2 })
    await room.client.producer().send({ topic, partition: 1, value: 'in the new partition' })
    await row('in the new partition').waitFor()
    await room.see('Live. Every record is shown')
    await admin.deleteTopic(topic)
    await room.see('There is no topic moving')
  })
})
