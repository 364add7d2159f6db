/**
 * The pages of one topic in the console, in Chromium: records as they come and as they were, searches, hostile records,
 * and what can be changed.
 * Runs on: the test process, a browser, broker processes.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect, startBroker } from '#src/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { startBrokerProcess } from '../support/broker-processes.js'
import { newTrace } from '../support/tracing.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom, smallBroker } from './console-room.js'

describe('a topic in the console', () => {
  let room: ConsoleRoom

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    await room.client.admin().createTopic({ name: 'orders', partitions: 3 })
    const orders = Array.from({ length: 3000 }, (_, order) => ({
      topic: 'orders',
      key: `c-${order}`,
      value: JSON.stringify({ order, country: order % 3 === 0 ? 'DE' : 'FR', total: order / 8 }),
    }))
    await room.client.producer().sendBatch(orders)
  })
  after(() => room?.stop())
  afterEach(() => room.leave())

  const rows = (text: string | RegExp) => room.page.locator('.messages .body .row', { hasText: text })
  const pane = () => room.page.locator('.pane')
  const query = () => new URL(room.page.url()).searchParams

  for (const tracingLink of ['', 'http://127.0.0.1:16686/trace/{traceId}']) {
    it(`shows a record's trace id, ${tracingLink === '' ? 'as text' : 'as a link if it is sampled'}`, async () => {
      const broker = await startBroker({ ...smallBroker, tracingLink })
      const client = await connect(broker.url)
      try {
        const traces = { sampled: newTrace(), skipped: newTrace('00'), malformed: newTrace('"><b>') }
        await client.admin().createTopic({ name: 'traced' })
        for (const [key, { traceparent }] of Object.entries(traces)) {
          await client.producer().send({ topic: 'traced', key, value: '{"item":"tea"}', headers: { traceparent } })
        }
        await room.open('/topics/traced', broker.port)
        for (const [key, { traceId }] of Object.entries(traces)) {
          await rows(key).click()
          await pane().getByText(key, { exact: true }).waitFor()
          expect(await pane().getByText(traceId).count(), key).to.equal(key === 'malformed' ? 0 : 1)
          const links = await pane()
            .locator('dd a')
            .evaluateAll((all) => all.map((link) => link.getAttribute('href')))
          expect(links).to.deep.equal(
            key === 'sampled' && tracingLink ? [`http://127.0.0.1:16686/trace/${traceId}`] : [],
          )
          if (links.length > 0) await room.expectAccessible('a record with a trace')
        }
        expect(room.complaints).to.deep.equal([])
      } finally {
        await client.close()
        await broker.close()
      }
    })
  }

  it('shows markup, control characters, bytes and endless values as what they are', async () => {
    await room.client.admin().createTopic({ name: 'hostile' })
    const markup = '<img src=x onerror="document.title=1"><script>document.title=2</script>'
    const producer = room.client.producer()
    const values: Record<string, string | Uint8Array | null> = {
      markup,
      json: JSON.stringify({ [markup]: markup, __proto__: { toString: 1 } }),
      escapes: '\u001b[2J\u202edne eht\r\n second line',
      deep: '['.repeat(50_000),
      nested: `${'{"a":'.repeat(3000)}1${'}'.repeat(3000)}`,
      bytes: new Uint8Array([0, 255, 254, 1]),
      huge: 'x'.repeat(1_000_000),
      none: null,
    }
    for (const [key, value] of Object.entries(values)) {
      await producer.send({ topic: 'hostile', key, value, headers: { [markup]: markup } })
    }
    await room.open('/topics/hostile')
    for (const key of Object.keys(values)) await rows(key).first().waitFor()
    expect(await rows('escapes').textContent()).to.contain('\\x1b[2J\\u202edne eht\\r\\n second line')
    expect(await rows('bytes').textContent()).to.contain('00 ff fe 01')
    for (const key of Object.keys(values)) {
      await rows(key).last().click()
      await pane().locator('dd', { hasText: key }).first().waitFor()
      for (const look of ['Text', 'Hex', 'Headers', 'Tree']) {
        await pane().locator('.looks button', { hasText: look }).click()
        expect(await room.page.locator('img, .pane script, iframe').count(), key).to.equal(0)
      }
    }
    expect(await room.page.title()).to.equal('hostile · Topics · StreamBus')

    await rows('huge').click()
    await room.see('The first 32.0\u202fKiB are shown.')
    const [download] = await Promise.all([room.page.waitForEvent('download'), room.page.click('text=Save all')])
    expect(readFileSync(await download.path(), 'utf8')).to.equal(values['huge'])
    expect(room.complaints).to.deep.equal([])
  })

  it('shows what was packed with codecs that browsers lack: the broker unpacks it', async () => {
    await room.client.admin().createTopic({ name: 'packed' })
    for (const compression of ['snappy', 'lz4', 'zstd'] as const) {
      await room.client.producer({ compression }).send({ topic: 'packed', value: `packed by ${compression}` })
    }
    await room.open('/topics/packed')
    for (const name of ['snappy', 'lz4', 'zstd']) await rows(`packed by ${name}`).waitFor()
  })

  it('stands still while somebody reads, goes back to the first record, and on to the newest', async () => {
    await room.client.admin().createTopic({ name: 'long', partitions: 3 })
    const producer = room.client.producer()
    const send = (start: number, end: number) =>
      producer.sendBatch(
        Array.from({ length: end - start }, (_, index) => {
          const number = start + index
          return { topic: 'long', value: `no. ${number}.`, key: `${number}`, timestampMs: 1_700_000_000_000 + number }
        }),
      )
    await send(0, 900)
    await room.open('/topics/long')
    await rows('no. 899.').waitFor()
    await room.see('Live. Every record is shown')
    await room.page.locator('.messages .body').hover()
    while ((await rows('no. 0.').count()) === 0) await room.page.mouse.wheel(0, -3000)
    await send(900, 905)
    await room.see('Stands still while you read. 5 new records.')
    expect(await rows('no. 90').count()).to.equal(0)
    await room.page.click('text=Go to the newest')
    await rows('no. 904.').waitFor()
    await room.press('Space')
    await room.see('Paused.')
    await send(905, 906)
    await room.see('Paused. 1 new record.')
    await room.page.click('text=Go on')
    await rows('no. 905.').waitFor()
    // By keyboard from record to record.
    await room.press('ArrowDown', 'Enter')
    const first = await pane().locator('h2').textContent()
    await room.press('ArrowDown')
    await pane().locator('h2').getByText(first!, { exact: true }).waitFor({ state: 'detached' })
    await room.press('Escape')
    await pane().waitFor({ state: 'detached' })
    expect(room.complaints).to.deep.equal([])
  })

  it('marks what it left out of many records, and reads it when asked', async () => {
    await room.client.admin().createTopic({ name: 'fast', partitions: 4 })
    await room.open('/topics/fast')
    await room.see('No records yet')
    const producer = room.client.producer()
    let count = 0
    const feed = setInterval(() => {
      for (let index = 0; index < 1000; index++) {
        producer.write({ topic: 'fast', partition: index % 4, value: `record ${count++}` })
      }
    }, 50)
    try {
      await room.see(/^Live\. 20 of [\d,]+\/s are shown$/)
      await rows('left out').first().waitFor()
    } finally {
      clearInterval(feed)
    }
    // Any partition may be the last to reach the page.
    const end = { topic: 'fast', value: 'the end', timestampMs: Date.now() + 1 }
    await producer.sendBatch([0, 1, 2, 3].map((partition) => ({ ...end, partition })))
    await rows('the end').first().waitFor()
    await room.press('Space')
    await room.see('Paused.')
    // Two gaps may have the same text.
    const read = await rows('left out').last().getByText('Read them').elementHandle()
    await read!.click()
    await read!.waitForElementState('hidden')
    expect(room.complaints).to.deep.equal([])
  })

  it('keeps what is typed into the filter before the page has painted the last search', async () => {
    await room.open('/topics/orders')
    await room.page.locator('.messages .head', { hasText: 'country' }).waitFor()
    const shown = await room.page.locator('#filter').evaluate(async (field: HTMLInputElement) => {
      const rendered = async () => {
        for (let turn = 0; turn < 10; turn++) await Promise.resolve()
      }
      const type = (text: string) => {
        field.value = text
        field.dispatchEvent(new Event('input'))
        return rendered()
      }
      await type('c-123')
      field.dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter' }))
      await rendered()
      await type('c-1234')
      return field.value
    })
    expect(shown).to.equal('c-1234')
    await room.see('Scanned all 3,000, 1 found')
  })

  it('finds a record by its content, and keeps the search in the address', async () => {
    await room.open('/topics/orders')
    await room.page.locator('.messages .head', { hasText: 'country' }).waitFor()
    await room.press('/')
    await room.page.keyboard.type('c-1234')
    await room.see('Scanned all 3,000, 1 found')
    expect(query().get('filter')).to.equal('c-1234')
    // Esc leaves the field; what is in it stays, as the search does.
    await room.press('Escape')
    expect(await room.page.inputValue('#filter')).to.equal('c-1234')
    await rows('c-1234').click()
    await pane().locator('li', { hasText: 'country' }).hover()
    await pane().locator('li', { hasText: 'country' }).getByText('only these').click()
    await room.see('Scanned all 3,000, 1 found')
    expect(query().get('filter')).to.contain('&& value.country == "FR"')
    await room.page.fill('#filter', 'value.country ==')
    await room.see(/^The filter is wrong/)
    await room.page.fill('#filter', 'value.country == "DE" && value.total > 370')
    await room.see('Scanned all 3,000, 13 found')
    await room.page.reload()
    await room.see('Scanned all 3,000, 13 found')
    // What matches and comes later appears by itself.
    const value = '{"order":1,"country":"DE","total":999}'
    await room.client.producer().send({ topic: 'orders', key: 'late', value })
    await rows('late').waitFor()
    await room.page.fill('#filter', 'nothing has this')
    await room.see('Nothing found')
    await room.page.click('text=Show all records')
    await room.see('Live. Every record is shown')
  })

  it('jumps to a record, which has a link of its own', async () => {
    await room.open('/topics/orders?from=earliest')
    await rows(/c-\d/).first().waitFor()
    await room.page.getByLabel('Jump to a time or an offset').fill('1:400')
    await room.press('Enter')
    await pane().locator('h2', { hasText: '1:400' }).waitFor()
    await room.page.reload()
    await pane().locator('h2', { hasText: '1:400' }).waitFor()
    await room.page.click('text=Send again, changed')
    await room.page.locator('#value').waitFor()
    expect(query().get('like')).to.equal('1:400')
    expect(await room.page.inputValue('#value')).to.contain('"country":"')
    await room.open('/topics/orders?from=1:99999')
    await room.see(/^Partition 1 has no record 99,999\. It has 0 to /)
    await room.leave()
    await room.client.admin().createTopic({ name: 'beside' })
    await room.client.producer().send({ topic: 'beside', value: 'from the other topic' })
    await room.open('/topics/orders+beside/messages')
    await rows('from the other topic').waitFor()
    expect(room.complaints).to.deep.equal([])
  })

  it('exports all records of a list, not only those that the page has loaded', async () => {
    await room.client.admin().createTopic({ name: 'export', partitions: 2 })
    const values = Array.from({ length: 2500 }, (_, index) => ({
      topic: 'export',
      key: `${index}`,
      value: `no. ${index}.`,
    }))
    await room.client.producer().sendBatch(values)
    const exported = async (button: string) => {
      await room.page.click('.progress >> text=Export')
      const [download] = await Promise.all([
        room.page.waitForEvent('download'),
        room.page.click(`dialog >> text=${button}`),
      ])
      const lines = readFileSync(await download.path(), 'utf8')
        .trimEnd()
        .split('\n')
      await room.page.click('dialog >> text=Done')
      return lines.map((line) => (JSON.parse(line) as { value: string }).value)
    }
    await room.open('/topics/export')
    await rows(/no\. /).first().waitFor()
    expect(new Set(await exported('Save 2,500 records'))).to.deep.equal(new Set(values.map(({ value }) => value)))
    await room.page.fill('#filter', 'text == "no. 7."')
    await room.see('Scanned all 2,500, 1 found')
    expect(await exported('Save what matches')).to.deep.equal(['no. 7.'])
    expect(room.complaints).to.deep.equal([])
  })

  it('draws every record of the last minutes, so that the highest number is the highest', async () => {
    await room.client.admin().createTopic({ name: 'readings', partitions: 3 })
    const readings = Array.from({ length: 6000 }, (_, index) => {
      return { topic: 'readings', key: `${index}`, value: `{"degrees":${index === 4321 ? 9999 : (index % 100) / 4}}` }
    })
    await room.client.producer().sendBatch(readings)
    await room.open('/topics/readings/chart')
    await room.page.locator('.facts', { hasText: 'highest 9,999' }).waitFor()
    await room.see(/^Each dot is a record/)
    await room.page.selectOption('#over', '1m')
    await room.page.locator('.facts', { hasText: 'highest 9,999' }).waitFor()
    expect(room.complaints).to.deep.equal([])
  })

  it('draws numbers, changes settings, writes records and deletes the topic', async () => {
    await room.client.admin().createTopic({ name: 'changing', partitions: 2 })
    await room.open('/topics/changing/produce')
    await room.page.fill('#value', '{"total":1')
    await room.see(/^Will be sent as text/)
    // Nobody can take a record back, so what looks like a mistake is asked about.
    await room.press('Control+Enter')
    await room.see('Not sent yet: the value is not valid JSON.')
    await room.see('Send it as text')
    await room.page.fill('#value', '{"total":12.5}')
    await room.page.fill('#key', "it's")
    await room.page.selectOption('#partition', '1')
    await room.see("--key 'it'\\''s' -H source=console --partition 1")
    await room.press('Control+Enter')
    await room.page.locator('.sent a', { hasText: '1:0' }).click()
    await pane().locator('dd', { hasText: "it's" }).waitFor()
    await room.page.click('.tabs >> text=Chart')
    await room.page.locator('[aria-label="value.total of each record; median 12.50"]').waitFor()
    await room.page.click('.tabs >> text=Partitions')
    const partitions = room.page.locator('.partitions .body .row')
    await partitions.nth(0).getByText('quiet').waitFor()
    await partitions.nth(1).locator('.spark svg').waitFor()
    await room.page.click('.tabs >> text=Configuration')
    await room.page.getByLabel('retention.ms', { exact: true }).fill('2 weks')
    await room.see('“2 weks” is not a time. Write it like 7 d or 12 h, or no limit')
    expect(await room.page.locator('.foot .button', { hasText: 'Save' }).isDisabled()).to.equal(true)
    await room.page.getByLabel('retention.ms', { exact: true }).fill('2 d')
    await room.see(/topic alter changing --config retention.ms=2d/)
    await room.page.click('text=Save')
    await room.see('kept 2\u202fd')
    await room.page.getByLabel('retention.ms', { exact: true }).fill('30')
    await room.page.locator('.foot .button.main').click()
    await room.see(/^With retention.ms=30ms, the broker deletes up to 1 record /)
    await room.press('Escape')
    expect((await room.client.admin().describeTopic('changing')).configs['retention.ms']).to.equal('172800000')
    await room.client.producer().send({ topic: 'changing', value: 'after the page was opened' })
    await room.page.click('text=Delete topic')
    await room.see(/^This deletes 2 records \(.*\)\./)
    await room.client.producer().send({ topic: 'changing', value: 'while the dialog is open' })
    await room.see(/^This deletes 3 records \(.*\)\./)
    await room.page.fill('#sure', 'changing')
    await room.press('Enter')
    await room.page.locator('h1', { hasText: 'Topics' }).waitFor()
    await room.page.goBack()
    await room.see('There is no topic changing')
    expect(room.complaints).to.deep.equal([])
  })

  it('offers a reader nothing that the broker would refuse', async () => {
    const { token, tokenHash } = createToken()
    const folder = mkdtempSync(join(tmpdir(), 'streambus-console-'))
    const tokensFile = join(folder, 'tokens.yaml')
    writeFileSync(tokensFile, `- {name: reader, tokenHash: "sha256:${tokenHash}", roles: [consume], topics: [shop.]}\n`)
    const guarded = await startBroker({ ...smallBroker, tokensFile })
    try {
      await room.open('/topics/other.secrets', guarded.port)
      await room.page.fill('#token', token)
      await room.press('Enter')
      await room.see('You may not see this page')
      expect(await room.page.locator('.tabs').textContent()).to.equal('MessagesAboutKeysChartPartitionsConfiguration')
    } finally {
      await guarded.close()
      rmSync(folder, { recursive: true, force: true })
    }
  })

  it('stops the records and takes the buttons away when the token loses its rights', async () => {
    const { token, tokenHash } = createToken()
    const folder = mkdtempSync(join(tmpdir(), 'streambus-console-'))
    const tokensFile = join(folder, 'tokens.yaml')
    const grant = (rights: string) =>
      writeFileSync(tokensFile, `- {name: mara, tokenHash: "sha256:${tokenHash}", ${rights}}\n`)
    grant('roles: [admin]')
    const guarded = await startBroker({ ...smallBroker, tokensFile })
    try {
      const own = await connect({ server: `127.0.0.1:${guarded.port}`, token })
      for (const name of ['wages', 'shop.orders']) await own.admin().createTopic({ name })
      await own.producer().send({ topic: 'wages', value: 'a secret' })
      await own.close()
      await room.open('/topics/wages', guarded.port)
      await room.page.fill('#token', token)
      await room.press('Enter')
      await rows('a secret').waitFor()
      grant('roles: [consume], topics: [shop.]')
      await guarded.reload('test')
      await room.page.locator('.tabs >> text=Produce').waitFor({ state: 'detached' })
      await room.see('You may not see this page')
      expect(await rows('a secret').count()).to.equal(0)
      await room.expectAccessible('you may not')
      await room.press('g', 'o')
      await room.see('Topic shop.orders was created')
      expect(await room.page.textContent('main')).not.to.contain('wages')
    } finally {
      await guarded.close()
      rmSync(folder, { recursive: true, force: true })
    }
  })

  it('shows every record once after a reload in mid-stream', async () => {
    await room.client.admin().createTopic({ name: 'reloaded', partitions: 2 })
    const producer = room.client.producer()
    const values = Array.from({ length: 14 }, (_, index) => `no. ${index}.`)
    const unsent = [...values]
    const sent: Promise<unknown>[] = []
    const send = (count: number) => {
      for (const value of unsent.splice(0, count)) sent.push(producer.send({ topic: 'reloaded', key: value, value }))
    }
    await room.open('/topics/reloaded')
    send(1)
    await rows('no. 0.').waitFor()
    // A record follows each request of the new page, so some arrive while it finds the end of the topic.
    room.page.on('websocket', (socket) => socket.on('framesent', () => send(1)))
    await room.page.reload()
    await rows('no. 0.').waitFor()
    send(unsent.length)
    await Promise.all(sent)
    for (const value of values) await rows(value).waitFor()
    expect(await rows('no. ').count()).to.equal(values.length)
    expect(room.complaints).to.deep.equal([])
  })

  it('has records near the top of a phone, with their keys, and all tabs in sight', async () => {
    await room.open('/topics/orders', room.broker.port, { viewport: { width: 360, height: 740 } })
    await room.page.locator('.messages .body .row .key').last().waitFor()
    expect((await room.page.locator('.messages .body').boundingBox())!.y).to.be.below(740 * 0.4)
    const lastTab = (await room.page.locator('.tabs a').last().boundingBox())!
    expect(lastTab.x + lastTab.width).to.be.at.most(360)
  })

  for (const [colorScheme, width] of [
    ['light', 1280],
    ['dark', 360],
  ] as const) {
    it(`has nothing that axe finds, and fits the window, ${colorScheme}, ${width} wide`, async () => {
      const paths = ['', '/chart?field=value.total', '/partitions', '/configuration', '/produce']
      await room.open('/', room.broker.port, { colorScheme, viewport: { width, height: 740 }, bypassCSP: true })
      const fits = async (name: string) => {
        await room.expectAccessible(name)
        await room.expectToFit(name)
      }
      for (const path of paths) {
        await room.page.goto(`http://127.0.0.1:${room.broker.port}/topics/orders${path}`)
        await room.page
          .locator('.messages .body .row, .plot.big, .partitions .row, .settings, #value')
          .first()
          .waitFor()
        await fits(path)
      }
      await room.page.goto(`http://127.0.0.1:${room.broker.port}/topics/orders?from=1:400`)
      await pane().waitFor()
      await fits('a record')
    })
  }

  it('goes on where it was when the broker is killed and started again: nothing missing, nothing twice', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'streambus-console-'))
    const port = await freePort()
    const process = await startBrokerProcess({ dataFolder: folder, port, shards: 1, journalMemoryBytes: 4 << 20 })
    let number = 0
    const produce = async (count: number) => {
      const own = await connect({ server: `127.0.0.1:${port}` })
      await own.admin().createTopic({ name: 'trips', partitions: 2, ifNotExists: true })
      for (const end = number + count; number < end; number++) {
        await own.producer().send({ topic: 'trips', value: `no. ${number}.` })
      }
      await own.close()
    }
    try {
      await produce(12)
      await room.open('/topics/trips', port)
      await rows('no. 11.').waitFor()
      await process.kill()
      await room.see(`127.0.0.1:${port} has not answered since`)
      await room.see(/^Offline\. These are the records as of /)
      // There is nothing to put in the place of the list, so it stays.
      await room.page.fill('#filter', 'no. 7.')
      await room.press('Enter')
      await room.see('Offline. The list changes as soon as the broker answers again')
      expect(await rows('no. 11.').count()).to.equal(1)
      await room.page.fill('#filter', '')
      await room.press('Enter')
      await process.start()
      await produce(5)
      // The partitions catch up in any order.
      for (let each = 0; each < number; each++) await rows(`no. ${each}.`).waitFor()
      await room.page.locator('.alert p').waitFor({ state: 'detached' })
      for (let each = 0; each < number; each++) expect(await rows(`no. ${each}.`).count(), `${each}`).to.equal(1)
    } finally {
      await process.stop()
      rmSync(folder, { recursive: true, force: true })
    }
  })
})
