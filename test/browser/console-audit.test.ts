/**
 * The console's page "Audit", in Chromium.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'
import { sendChanges } from '#src/client/row-requests.js'
import { topicAcl } from '../support/access-fixture.js'

describe('the audit page', () => {
  const { token, tokenHash } = createToken()
  let room: ConsoleRoom
  let fixture: KafkaFixture

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    fixture = await KafkaFixture.start({
      tokenEntries: JSON.stringify([{ name: 'root', roles: ['admin'], tokenHash: `sha256:${tokenHash}` }]),
    })
  })
  after(() => Promise.all([room?.stop(), fixture?.broker.close()]))
  afterEach(() => room.leave())

  it('shows each change once, searches, and keeps names as text', async () => {
    const client = await connect({ server: `127.0.0.1:${fixture.broker.port}`, token })
    await client.admin().createTopic({ name: 'orders', partitions: 1 })
    await client
      .admin()
      .deleteGroup('<img src=x>')
      .catch(() => undefined)
    await client.close()
    await room.open('/audit', fixture.broker.port)
    await room.page.fill('#token', token)
    await room.press('Enter')
    await room.see('root failed to delete group <img src=x>')
    expect(await room.page.locator('tbody tr').count()).to.equal(2)
    await room.expectAccessible('audit')
    await room.page.fill('#filter', '") || true || ("')
    await room.see('No such entries')
    await room.page.fill('#filter', 'root')
    await room.page.click('a >> text=Logins')
    await room.see('root logged in.')
    await room.page.fill('#filter', '')
    await room.page.click('a >> text=Refusals')
    await room.see('No such entries')
    expect(room.complaints).to.deep.equal([])
  })

  it('words the changes of rows, within the window', async () => {
    const client = await connect({ server: `127.0.0.1:${fixture.broker.port}`, token })
    await sendChanges(client, [{ table: 'acls', action: 'set', row: topicAcl('shop', 'x'.repeat(200)) }])
    await sendChanges(client, [{ table: 'quotas', action: 'edit', row: { user: 'shop', values: { share: 2 } } }])
    await client.close()
    await room.open('/audit', fixture.broker.port)
    await room.page.fill('#token', token)
    await room.press('Enter')
    await room.see('root granted User:shop permission to read topic')
    await room.see('root set the quota of user shop.')
    await room.see('share: 2')
    expect((await room.page.locator('table').boundingBox())!.width).to.be.at.most(room.page.viewportSize()!.width)
  })
})
