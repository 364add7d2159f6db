/**
 * The console in Chromium: its frame and pages, by keyboard, on a phone, for those who may not, with and without a
 * broker.
 * Runs on: the test process, a browser, broker processes.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { TopicList } from '#core/frontend/figures/topic-list.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect, startBroker } from '#src/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { startBrokerProcess } from '../support/broker-processes.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom, smallBroker } from './console-room.js'

const pages = ['/', '/topics', '/groups', '/connections', '/settings', '/settings/broker', '/settings/keys', '/queues']
/** They have all colours, and axe takes long. */
const darkPages = ['/', '/topics', '/settings']

describe('the console', function () {
  let room: ConsoleRoom

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
  })
  after(() => room?.stop())
  afterEach(() => room.leave())

  const path = () => {
    const { pathname, search } = new URL(room.page.url())
    return pathname + search
  }
  const topicRows = () => room.page.locator('.topics .body .row')

  it('leads from an empty broker to a topic, by keyboard alone', async () => {
    await room.open('/')
    await room.see('Nothing is here yet')
    await room.expectAccessible('an empty broker')
    await room.see(`streambus topic create my-topic --partitions 10 --server 127.0.0.1:${room.broker.port}`)
    await room.tabTo("focused.textContent === 'New topic'")
    await room.press('Enter')
    await room.tabTo("focused.id === 'new-name'")
    await room.page.keyboard.type('<b>')
    await room.press('Enter')
    await room.see(/Topic name "<b>" holds the character "<"/)
    await room.press('Control+a')
    await room.page.keyboard.type('first')
    await room.see('topic create first --partitions 10 --config retention.ms=7d')
    await room.press('Enter')
    await room.page.locator('h1', { hasText: 'first' }).waitFor()
    expect(path()).to.equal('/topics/first')
    expect(await room.page.title()).to.equal('first · Topics · StreamBus')
    await room.press('g', 'o')
    await room.page.locator('.pairs-of-tables a.name', { hasText: 'first' }).waitFor()
    expect(path()).to.equal('/')
    expect(room.complaints).to.deep.equal([])
  })

  it('finds topics by a part of their name, and keeps that in the address', async () => {
    for (let index = 0; index < 12; index++) await room.client.admin().createTopic({ name: `many.${index}` })
    await room.open('/topics?sort=name')
    await topicRows().nth(11).waitFor()
    await room.press('/')
    await room.page.keyboard.type('NY.1')
    await room.see(/^3 of \d+$/)
    expect(path()).to.equal('/topics?sort=name&q=NY.1')
    expect(await topicRows().locator('a').allTextContents()).to.deep.equal(['many.1', 'many.10', 'many.11'])
    await room.page.reload()
    await room.see(/^3 of \d+$/)
    await room.press('ArrowDown', 'ArrowDown', 'Enter')
    await room.page.locator('h1', { hasText: 'many.10' }).waitFor()
    await room.page.goBack()
    await room.page.fill('#filter', 'nyx')
    await room.see('No topic has “nyx” in its name')
    await room.page.click('text=Show all')
    await topicRows().nth(11).waitFor()
    expect(room.complaints).to.deep.equal([])
  })

  it('gets the rows that come into sight, and keeps the focus on its way through them', async () => {
    const names = Array.from({ length: 130 }, (_, index) => `row.${String(index).padStart(3, '0')}`)
    await Promise.all(names.map((name) => room.client.admin().createTopic({ name })))
    await room.open('/topics?sort=name&q=row.')
    await room.page.getByText('row.020', { exact: true }).waitFor()
    expect(await topicRows().count()).to.be.lessThan(60)
    for (const name of names.slice(0, 50)) {
      await room.press('ArrowDown')
      await room.page.locator('a:focus', { hasText: name }).waitFor()
    }
    await room.page.locator('.topics .body').evaluate((body: { scrollTop: number }) => {
      body.scrollTop = 1e6
    })
    await room.page.getByText('row.129', { exact: true }).waitFor()
    expect(await room.page.getByText('row.000', { exact: true }).count()).to.equal(0)
    expect(room.complaints).to.deep.equal([])
  })

  it('goes anywhere and does anything from the palette', async () => {
    await room.client.admin().createTopic({ name: 'palette.test' })
    await room.open('/settings')
    await room.see('This browser')
    await room.press('Control+k')
    await room.page.keyboard.type('alette')
    await room.page.getByRole('option', { name: 'palette.test' }).waitFor()
    await room.expectAccessible('the palette')
    await room.press('Enter')
    await room.page.locator('h1', { hasText: 'palette.test' }).waitFor()
    await room.press('Control+k')
    await room.page.keyboard.type('dark')
    await room.press('Enter')
    const background = () => room.page.evaluate('getComputedStyle(document.body).backgroundColor')
    expect(await background()).to.equal('rgb(16, 21, 19)')
    await room.page.reload()
    await room.see('palette.test')
    expect(await background()).to.equal('rgb(16, 21, 19)')
  })

  it('stands still while it is paused, and goes back in time by keyboard', async () => {
    await room.client.admin().createTopic({ name: 'while-paused' })
    await room.open('/')
    await room.see('Live')
    await room.press('Space')
    await room.see('Paused')
    await room.press('Control+k')
    await room.page.keyboard.type('while-paused')
    await room.page.getByRole('option', { name: 'while-paused' }).waitFor()
    await room.press('Escape')
    await room.page.click('text=Go on')
    await room.see('Live')
    await room.tabTo("focused.role === 'slider'")
    await room.press('PageDown', 'ArrowLeft')
    await room.see(/^5.m \d+.s ago$/)
    await room.press('Escape')
    await room.see('Live')
  })

  it('shows who is connected, why one is slow, and what it receives', async () => {
    const server = `127.0.0.1:${room.broker.port}`
    const markup = '<img src=x onerror="document.title=1">'
    const reader = await connect({ server, clientName: markup })
    await room.client.admin().createTopic({ name: 'watched' })
    const consumer = reader.consumer({ topic: 'watched' })
    try {
      await room.open('/connections')
      await room.see('keeps up')
      await room.press('/')
      await room.page.keyboard.type('img src')
      const row = room.page.locator('.connections .body .row', { hasText: markup })
      // The whole list stays until the filtered one arrives.
      await room.page.locator('.connections .body .row').nth(1).waitFor({ state: 'detached' })
      await row.waitFor()
      await room.see('keeps up')
      await room.press('Escape', 'ArrowDown', 'Enter')
      await room.page.locator('.pane h2', { hasText: markup }).waitFor()
      expect(path()).to.match(/^\/connections\/k\d+\?q=img\+src$/)
      await room.page.locator('.pane a', { hasText: 'watched' }).waitFor()
      await room.expectAccessible('a connection')
      await room.client.producer().send({ topic: 'watched', value: 'x' })
      await room.page
        .locator('.frames li', { hasText: /Delivery.*watched/ })
        .first()
        .waitFor()
      await room.page.click('text=Close the connection')
      await room.see('Closed; it can come again')
      await room.press('Escape')
      await room.page.locator('.pane').waitFor({ state: 'detached' })
      expect(await room.page.title()).to.equal('Connections · StreamBus')
      expect(room.complaints).to.deep.equal([])
    } finally {
      await consumer.close()
      await reader.close()
    }
  })

  it('lists an open transaction with what it holds up, and the command that aborts it', async () => {
    await room.client.admin().createTopic({ name: 'held' })
    await room.client.producer({ transactionalId: '<b>pay ment' }).transaction(async (tx) => {
      await tx.send({ topic: 'held', value: 'x' })
      await room.open('/connections/transactions')
      await room.page.locator('.transactions .body .row', { hasText: /<b>pay ment.*open.*held 0:0/ }).click()
      await room.see("transaction abort '<b>pay ment'")
      await room.expectAccessible('a transaction')
    })
    await room.see('No transaction is open')
    expect(room.complaints).to.deep.equal([])
  })

  it('shows how far a group is behind and who reads, and moves and deletes it', async () => {
    const reader = await connect({ server: `127.0.0.1:${room.broker.port}`, clientName: 'reader-1' })
    await room.client.admin().createTopic({ name: 'shared', partitions: 2 })
    const producer = room.client.producer()
    for (let index = 0; index < 10; index++) await producer.send({ topic: 'shared', partition: index % 2, value: 'x' })
    try {
      const consumer = reader.consumer({ topic: 'shared', group: 'readers' })
      let count = 0
      await new Promise<void>((resolve, reject) => {
        const eachRecord = () => {
          if (++count === 10) resolve()
        }
        consumer.run({ eachRecord }).catch(reject)
      })
      await room.open('/topics?q=shared')
      const cells = topicRows().getByRole('cell')
      await cells.nth(5).getByText('10').waitFor()
      expect(await cells.nth(7).textContent(), 'Oldest goes in').to.match(/^(7.d|6.d 23.h)$/)
      await cells.nth(8).getByText('1', { exact: true }).waitFor()
      await room.press('g', 'g')
      await room.see('keeps up')
      await room.press('ArrowDown', 'Enter')
      await room.page.locator('h1', { hasText: 'readers' }).waitFor()
      await room.page.locator('tbody th', { hasText: 'reader-1' }).waitFor()
      await room.page.locator('.offsets .body .row', { hasText: /shared.*1.*5.*5.*0.*reader-1/ }).waitFor()
      await room.expectAccessible('a group')
      await consumer.close()
      await room.see(/^Nobody reads for this group since/)
      await room.see('nobody reads, nothing waits')
      await room.page.click('text=Reset position')
      await room.page.selectOption('#place', 'earliest')
      await room.see('10 records will be read again.')
      await room.expectAccessible('a dialog')
      await room.page.click('text=Reset 2 partitions')
      await room.see(/^nobody reads, .* behind$/)
      await room.page.click('text=Delete group')
      await room.page.fill('#sure', 'readers')
      await room.press('Enter')
      await room.see('No groups yet')
      expect(room.complaints).to.deep.equal([])
    } finally {
      await reader.close()
    }
  })

  it("fits a group's members on a phone, whatever their names", async () => {
    const topic = 'warehouse.europe.shipments.confirmed.and.not.yet.delivered'
    const clientName = 'shipping-service-7d9f8b6c54-x2x9q.production.svc.cluster.local'
    const reader = await connect({ server: `127.0.0.1:${room.broker.port}`, clientName })
    await room.client.admin().createTopic({ name: topic, partitions: 12 })
    const consumer = reader.consumer({ topic, group: 'long-names' })
    const running = consumer.run({ eachRecord: () => {} })
    try {
      await room.open('/groups/long-names', room.broker.port, { viewport: { width: 390, height: 800 } })
      await room.page.locator('.cells', { hasText: topic }).waitFor()
      await room.expectToFit('a group')
    } finally {
      await consumer.close()
      await running
      await reader.close()
    }
    await room.client.admin().deleteGroup('long-names')
    await room.client.admin().deleteTopic(topic)
  })

  it('names a record that has stopped a partition of a group, and the command that skips it', async () => {
    await room.client.admin().createTopic({ name: 'stuck', partitions: 1 })
    await room.client.producer().sendBatch(['a', 'b'].map((value) => ({ topic: 'stuck', value })))
    const consumer = room.client.consumer({ topic: 'stuck', group: 'halted', onWarning: () => {} })
    const eachRecord = ({ offset }: { readonly offset: number }) => {
      if (offset === 1) throw new TypeError('no street')
    }
    const running = consumer.run({ eachRecord, retry: false })
    try {
      await room.open('/groups')
      await room.see('1 partition stopped')
      await room.press('g', 'o')
      await room.see('halted has stopped at a record that fails.')
      await room.see('TypeError: no street')
      await room.page.click('.verdict a:text("halted")')
    } finally {
      await consumer.close()
      await running
    }
    await room.see('1 partition stopped: the next record fails')
    await room.see(/TypeError: no street$/)
    await room.see(/group reset-offsets halted --topic stuck --partition 0 --to 2/)
    await room.client.admin().deleteGroup('halted')
    expect(room.complaints).to.deep.equal([])
  })

  it('shows the dead letters of a group by cause, and sends them back', async () => {
    await room.client.admin().createTopic({ name: 'mails', partitions: 1 })
    await room.client.producer().sendBatch(['a', 'b', 'c'].map((value) => ({ topic: 'mails', value })))
    let isFixed = false
    const seen: string[] = []
    const work = () =>
      room.client.consumer({ topic: 'mails', group: 'mailer', untilEnd: true }).run({
        retry: false,
        deadLetters: 'mails.dead',
        eachRecord: (record) => {
          if (!isFixed && record.offset > 0) throw new Error(`no customer ${record.offset}`)
          seen.push(record.text()!)
        },
      })
    await work()
    // The run may have met its own letters before it ended.
    await room.client.admin().resetOffsets('mailer', 'earliest', { topic: 'mails.dead' })
    await room.open('/groups/mailer')
    await room.see('2 dead letters in mails.dead')
    await room.see('Error: no customer 2')
    await room.page.click('text=Error: no customer 2')
    await room.page.click('text=Send again, changed')
    await room.see('Only group mailer gets this record')
    await room.page.fill('#value', 'changed')
    await room.press('Control+Enter')
    await room.see('stored after')
    await room.page.goto(new URL('/groups/mailer', room.page.url()).href)
    await room.see('1 dead letter in mails.dead')
    await room.page.click('text=Send all back')
    await room.page.locator('text=1 dead letter in mails.dead').waitFor({ state: 'detached' })
    await room.see('consume mails --group mailer')
    await room.see('Its lag includes 4 records in mails.dead')
    isFixed = true
    await work()
    expect(seen.splice(0)).to.deep.equal(['a', 'changed', 'b'])
    await room.page.click('text=Reset position')
    await room.page.selectOption('#moved', 'mails.dead')
    await room.see('4 records will be read again.')
    await room.page.selectOption('#moved', '')
    await room.see('3 records will be read again.')
    await room.page.click('text=Reset 1 partition')
    await room.page.locator('#moved').waitFor({ state: 'detached' })
    await work()
    expect(seen).to.deep.equal(['a', 'b', 'c'])
    await room.client.admin().deleteGroup('mailer')
    expect(room.complaints).to.deep.equal([])
  })

  it('changes settings of the broker, and says what is wrong with a value', async () => {
    await room.open('/settings/broker')
    const field = room.page.getByLabel('maxFetchWaitMs')
    await field.fill('soon')
    await room.page.click('text=Save')
    await room.page.locator('[role=alert]', { hasText: 'soon' }).first().waitFor()
    await field.fill('20 s')
    await room.page.click('text=Save')
    await room.see('Saved')
    const [entry] = await room.client.admin().describeBrokerConfig(['maxFetchWaitMs'])
    expect(entry!.value).to.equal('20000')
    await field.fill('25 s')
    await room.page.getByLabel('For all brokers').check()
    await room.page.locator('.foot button').click()
    await room.see('Set for the cluster.')
    expect(room.broker.config.maxFetchWaitMs).to.equal(25_000)
    const unset = room.page.getByRole('button', { name: 'Unset for the cluster' })
    await unset.click()
    await unset.waitFor({ state: 'detached' })
    expect(room.broker.config.maxFetchWaitMs).to.equal(30_000)
  })

  for (const [colorScheme, width, shown] of [
    ['light', 1280, pages],
    ['dark', 360, darkPages],
  ] as const) {
    it(`has nothing that axe finds, and fits the window, ${colorScheme}, ${width} wide`, async () => {
      const viewport = { width, height: 740 }
      for (const one of shown) {
        await room.open(one, room.broker.port, { colorScheme, viewport, bypassCSP: true })
        await room.page.locator('h1').first().waitFor()
        await room.expectAccessible(one)
        expect(await room.page.evaluate('document.documentElement.scrollWidth - innerWidth'), one).to.equal(0)
        await room.leave()
      }
    })
  }

  it('shows blank paper while the broker takes long, then its error, and recovers by itself', async () => {
    await room.client.admin().createTopic({ name: 'awaited' })
    const { page } = TopicList.prototype
    let refuse!: (error: Error) => void
    const answer = new Promise<never>((_, reject) => (refuse = reject))
    answer.catch(() => {})
    TopicList.prototype.page = () => answer
    try {
      await room.open('/topics?q=awaited')
      await room.page.locator('.page-topics [aria-label=Loading]').waitFor()
      refuse(new StreamBusError('INVALID_REQUEST', 'the test refuses it'))
      await room.see('Topics can’t be read at the moment')
      await room.expectAccessible('an error')
    } finally {
      TopicList.prototype.page = page
    }
    await topicRows().getByText('awaited').waitFor()
  })

  it('says since when the broker is gone, and goes on when it is back', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'streambus-console-'))
    const port = await freePort()
    const process = await startBrokerProcess({ dataFolder: folder, port, shards: 1, journalMemoryBytes: 4 << 20 })
    try {
      await room.open('/settings', port)
      await room.see('Live')
      await process.kill()
      await room.see(`127.0.0.1:${port} has not answered since`)
      await room.see('Offline')
      await room.expectAccessible('offline')
      await process.start()
      await room.see('Live')
      await room.page.locator('.alert p').waitFor({ state: 'detached' })
    } finally {
      await process.stop()
      rmSync(folder, { recursive: true, force: true })
    }
  })

  it('asks for a token where the broker does, keeps it in the tab, and asks again when it is revoked', async () => {
    const { token, tokenHash } = createToken()
    const folder = mkdtempSync(join(tmpdir(), 'streambus-console-'))
    const tokensFile = join(folder, 'tokens.yaml')
    const entry = (name: string, hash: string) =>
      `- {name: ${name}, tokenHash: "sha256:${hash}", roles: [consume], topics: [shop.]}\n`
    writeFileSync(tokensFile, entry('reader', tokenHash))
    const guarded = await startBroker({ ...smallBroker, tokensFile })
    try {
      await room.open('/', guarded.port, { bypassCSP: true })
      await room.see('This broker asks for a token')
      await room.expectAccessible('signing in')
      await room.page.keyboard.type('wrong')
      await room.press('Enter')
      await room.see('The broker does not accept this token.')
      await room.page.fill('#token', token)
      await room.page.click('text=Sign in')
      await room.see('No topics that you may use')
      expect(await room.page.getByText('New topic').count()).to.equal(0)
      expect(room.page.url()).not.to.contain(token)
      expect(await room.page.evaluate('localStorage.length + document.cookie.length')).to.equal(0)
      await room.page.reload()
      await room.see('Your token is for topics whose names begin with “shop.”')
      await room.press('g', 's')
      await room.page.locator('dd', { hasText: 'reader' }).waitFor()
      expect(await room.page.locator('.tabs').textContent()).not.to.contain('Broker')
      await room.page.click('text=Sign out')
      await room.see('This broker asks for a token')
      expect(await room.page.evaluate('sessionStorage.length')).to.equal(0)
      await room.page.fill('#token', token)
      await room.press('Enter')
      await room.see('Live')
      writeFileSync(tokensFile, entry('other', createToken().tokenHash))
      await guarded.reload('test')
      await room.see('The broker does not accept this token. It may be mistyped, or revoked.')
    } finally {
      await guarded.close()
      rmSync(folder, { recursive: true, force: true })
    }
  })
})
