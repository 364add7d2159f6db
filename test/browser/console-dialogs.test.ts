/**
 * The console's dialogs for topics and groups, in Chromium: what they count, when they act, and their warnings about
 * backups. They also run on a cluster of three, for a user with few rights.
 * Runs on: the test process with its brokers, a browser.
 */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { type Client, connect } from '#src/client/index.js'
import { sendChanges } from '#src/client/row-requests.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { root, rootEntry } from '../support/access-fixture.js'
import { type ArchivedBroker, ArchiveStage } from '../support/archive-fixture.js'
import { TestCluster } from '../support/cluster-fixture.js'
import { aclOf } from '../support/rights/acls.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('dialogs in the console', () => {
  let room: ConsoleRoom
  let stage: ArchiveStage
  let cluster: TestCluster | undefined

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    stage = new ArchiveStage()
    room = await ConsoleRoom.start()
  })
  after(() => Promise.all([room?.stop(), stage?.close(), cluster?.close()]))
  afterEach(() => room.leave())

  const button = (name: string) => room.page.getByRole('button', { name, exact: true })
  const follow = (name: string) => room.page.getByRole('link', { name, exact: true }).first().click()
  const submit = () => room.page.click('dialog [type=submit]')
  const closed = () => room.page.locator('dialog').waitFor({ state: 'detached' })
  const visit = (path: string) => room.page.goto(new URL(path, room.page.url()).href)
  const pause = () => button('Pause').click()
  const write = (client: Client, topic: string, count: number, more = {}) =>
    client.producer().sendBatch(Array.from({ length: count }, (_, at) => ({ topic, value: `no. ${at}.`, ...more })))
  const positions = async (client: Client, group: string) =>
    (await client.admin().describeGroup(group)).partitions.map(({ committedOffset }) => committedOffset)

  it('shows a saved setting and counts a loss while the page is paused, and closes on Back', async () => {
    await room.client.admin().createTopic({ name: 'paused' })
    await room.open('/topics/paused/partitions')
    await follow('Configuration')
    const retention = room.page.getByLabel('retention.ms', { exact: true })
    await retention.fill('2 d')
    await pause()
    await button('Save').click()
    await room.see(/^kept 2.d$/)
    await room.page.waitForFunction(`/^2.d$/.test(document.querySelector('[aria-label="retention.ms"]').value)`)
    await room.see('Retention and compaction apply at the broker’s next check.')

    await write(room.client, 'paused', 2)
    await retention.fill('30')
    await room.page.locator('.foot .button.main').click()
    await room.see(/the broker deletes (up to )?2 records/)
    await write(room.client, 'paused', 3)
    await room.see(/the broker deletes (up to )?5 records/)
    await button('Cancel').click()
    await button('Delete topic').click()
    await room.see('This deletes 5 records')
    await room.see('Backups are off, so nothing can bring them back.')
    await write(room.client, 'paused', 495)
    await room.see('This deletes 500 records')
    await room.page.goBack()
    await closed()
    expect(room.complaints).to.deep.equal([])
  })

  it('resets a group to a time, and to the record that is the newest when it is confirmed', async () => {
    const topic = 'timed'
    await room.client.admin().createTopic({ name: topic })
    for (const hour of [8, 9, 10]) await write(room.client, topic, 2, { timestampMs: Date.UTC(2025, 5, 1, hour) })
    await room.client.admin().resetOffsets('timer', 'earliest', { topic })
    await room.open('/groups/timer', room.broker.port, {
      timezoneId: 'Europe/Berlin',
      viewport: { width: 360, height: 740 },
    })
    await button('Reset position').click()
    await room.page.selectOption('#place', 'another time')
    for (const [text, answer] of [
      ['2999-01-01', 'is in the future'],
      ['2025-02-30 10:00', 'Write -15m, 09:30 or'],
    ] as const) {
      await room.page.fill('#time', text)
      await room.see(answer)
      expect(await room.page.isDisabled('dialog [type=submit]')).to.equal(true)
    }
    await room.page.fill('#time', '2025-06-01 11:30')
    await room.see('4 records will be skipped.')
    await room.see('--to 2025-06-01T09:30:00.000Z')
    await room.expectToFit('a reset')
    await room.expectAccessible('a reset')
    await submit()
    await closed()
    expect(await positions(room.client, 'timer')).to.deep.equal([4])

    await button('Reset position').click()
    await room.page.selectOption('#place', 'latest')
    await room.see('2 records will be skipped.')
    // A hidden tab doesn't poll, so the preview stays as it is.
    await room.page.evaluate("Object.defineProperty(document, 'hidden', { value: true }); 0")
    await write(room.client, topic, 10)
    await submit()
    await closed()
    expect(await positions(room.client, 'timer')).to.deep.equal([16])
    expect(room.complaints).to.deep.equal([])
  })

  describe('on a broker with backups', () => {
    let one: ArchivedBroker
    let port: number

    before(async () => {
      port = await freePort()
      one = await stage.start('one', { port })
    })

    it('never creates a topic that was cancelled, nor one with 2.5 partitions', async () => {
      await room.open('/topics', port)
      const create = async (name: string, partitions: string) => {
        await room.page.fill('#new-name', name)
        await room.page.fill('#new-partitions', partitions)
        await submit()
      }
      await button('New topic').first().click()
      await create('half', '2.5')
      await room.see('The number of partitions is “2.5”. Use a whole number')
      await one.close()
      await room.see('The broker doesn’t answer, so nothing is sent.')
      await create('cancelled', '1')
      await button('Cancel').click()
      one = await stage.start('one', { port })
      await room.page.locator('.alert p').waitFor({ state: 'detached' })
      await button('New topic').first().click()
      await create('wanted', '2')
      await room.see('No records yet')
      const names = (await one.admin.listTopics()).map(({ name }) => name)
      expect(names.filter((name) => !name.startsWith('_'))).to.deep.equal(['wanted'])
    })

    it('sends nothing more once the user has stopped waiting for a slow broker', async () => {
      await one.admin.createTopic({ name: 'spared' })
      await room.open('/topics', port)
      let held = Promise.withResolvers<void>()
      await room.page.routeWebSocket(/.*/, (socket) => {
        const server = socket.connectToServer()
        socket.onMessage((frame) => void held.promise.then(() => server.send(frame)))
      })
      held.resolve()
      await visit('/topics/spared/configuration')
      await button('Delete topic').click()
      await room.see('Only a restore from the backups')
      await room.page.fill('#sure', 'spared')
      held = Promise.withResolvers()
      await submit()
      await button('Stop waiting').click()
      held.resolve()
      // The broker answers this dialog's question about the backups after that of the first.
      await button('Delete topic').click()
      await room.see('Only a restore from the backups')
      await room.see('This deletes 0 records')
      // A deletion waits for a point.
      await one.point()
      expect(await one.admin.listTopics({ names: ['spared'] })).to.have.length(1)
    })

    it('warns of backups that fail, also since the dialog was opened, and leads to the backup afterwards', async () => {
      const archive = `${stage.folder}/one-archive`
      await one.admin.createTopic({ name: 'risky' })
      await write(one.client, 'risky', 26)
      await one.point()
      await room.open('/topics/risky/configuration', port, { viewport: { width: 360, height: 740 } })
      await button('Delete topic').click()
      await room.see('Only a restore from the backups can bring them back.')
      renameSync(archive, `${archive}-away`)
      writeFileSync(archive, '')
      await write(one.client, 'risky', 4)
      await room.page.fill('#sure', 'risky')
      await submit()
      await room.see(/^Topic risky is in no current backup.*for good\. Point \d+ has 26 records of it\.$/)
      expect((await one.admin.countRecords('risky')).records).to.equal(30)

      await visit('/topics/risky/about')
      await button('Delete records').click()
      await room.see(/^Topic risky is in no current backup/)
      await visit('/topics/risky/configuration')
      await button('Delete topic').click()
      await room.see(/^Topic risky is in no current backup/)
      rmSync(archive)
      renameSync(`${archive}-away`, archive)
      await room.page.fill('#sure', 'risky')
      await submit()
      await closed()
      await visit('/topics/risky')
      await follow('Look for it in the backups')
      await room.page.locator('h1', { hasText: 'Backups' }).waitFor()
    })
  })

  it('works on a cluster of three for a team, and offers a reader no change', async () => {
    cluster = await TestCluster.start({ config: { tokenEntries: rootEntry } })
    await using admin = await connect({ server: cluster.url(0), token: root.token })
    const signIn = async (name: string, path: string, rules: string[]) => {
      const { tokens } = await sendChanges(admin, [
        { table: 'users', action: 'edit', name, newToken: {} },
        ...rules.map((rule) => ({ table: 'acls', action: 'set', row: aclOf(rule, `User:${name}`) }) as const),
      ])
      await room.leave()
      await room.open(path, cluster!.broker(0).port)
      await room.page.fill('#token', tokens[0]!.token)
      await room.press('Enter')
    }
    const topic = 'shop.orders'
    await admin.admin().createTopic({ name: 'vault' })
    await signIn('team', '/topics', ['allow all topic shop.*', 'allow all group shop.*'])
    await button('New topic').first().click()
    await room.page.fill('#new-name', topic)
    await room.page.fill('#new-partitions', '3')
    await submit()
    await room.see('No records yet')
    for (const partition of [0, 1, 2]) await write(admin, topic, 2, { partition, value: `in ${partition}` })
    await room.page.locator('.body .row', { hasText: 'in 2' }).last().click()
    await room.page.reload()
    await follow('Send again, changed')
    await room.page.selectOption('#partition', '1')
    await button('Send').click()
    await room.see('stored after')
    await admin.admin().resetOffsets('shop.billing', 'earliest', { topic })
    await visit('/groups/shop.billing')
    await button('Reset position').click()
    await room.page.selectOption('#place', 'latest')
    await room.see('7 records will be skipped.')
    await submit()
    await closed()
    expect(await positions(admin, 'shop.billing')).to.deep.equal([2, 3, 2])
    await visit(`/topics/${topic}/configuration`)
    await button('Delete topic').click()
    await room.see('This deletes 7 records')
    await room.see('This page can’t check the backups')
    expect(await room.page.innerText('body')).not.to.contain('vault')
    expect(room.complaints).to.deep.equal([])

    await signIn('reader', `/topics/${topic}?record=1:2`, ['allow read topic shop.*', 'allow describe group shop.*'])
    await room.page.locator('.pane', { hasText: 'in 2' }).waitFor()
    expect(await room.page.getByRole('link', { name: /Send again|Produce/ }).count()).to.equal(0)
    await visit('/groups/shop.billing')
    await room.see('Nobody reads for this group')
    expect(await room.page.getByRole('button', { name: /Reset|Delete/ }).count()).to.equal(0)
    await visit('/topics/shop.typo')
    await room.see('There is no topic shop.typo')
    expect(await room.page.getByText(/This creates it|in the backups/).count()).to.equal(0)
    await visit('/topics/vault')
    await room.see('You may not see this page')
  })
})
