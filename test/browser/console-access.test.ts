/**
 * The console's page Access, in Chromium.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/index.js'
import { addUser, root, rootEntry, topicAcl } from '../support/access-fixture.js'
import { HttpClient } from '../support/http-client.js'
import { until } from '../support/until.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom, smallBroker } from './console-room.js'

describe('access in the console', () => {
  let room: ConsoleRoom
  let broker: Broker
  let admin: HttpClient

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    broker = await startBroker({ ...smallBroker, tokenEntries: rootEntry })
    admin = new HttpClient(broker.port, root.token)
  })
  after(() => Promise.all([room?.stop(), broker?.close()]))
  afterEach(() => room.leave())

  async function open(path: string, token = root.token, width = 768): Promise<void> {
    await room.open(path, broker.port, { viewport: { width, height: 720 } })
    await room.page.fill('input[type=password]', token)
    await room.press('Enter')
  }
  const click = (name: string) => room.page.getByRole('button', { name }).first().click()
  const follow = (name: string) => room.page.getByRole('link', { name, exact: true }).click()
  const fill = (label: string, text: string) => room.page.getByLabel(label, { exact: true }).fill(text)
  const submit = () => room.page.click('dialog [type=submit]')

  async function check(name: string): Promise<void> {
    await room.expectAccessible(name)
    await room.expectToFit(name)
    expect(room.complaints).to.deep.equal([])
  }

  it('creates a user, shows its token once, gives it a prefix, explains that, and revokes the token', async () => {
    const name = '<b>shop'
    await open('/access')
    await click('Create a user')
    await fill('Name', 'root')
    await submit()
    await room.see("is an admin in the broker's tokens file")
    await check('new user')
    await fill('Name', name)
    await fill('Roles', 'consume, boss')
    await submit()
    await room.see(/^An entry of Roles is "boss"; expected admin or/)
    await fill('Roles', '')
    await submit()
    const token = (await room.page.textContent('dialog code'))!
    const shop = new HttpClient(broker.port, token)
    await check('token')
    await click('Close')
    await follow(name)
    expect(await room.page.content()).not.to.contain(token)
    await follow('Its ACLs')
    await click('Add an ACL')
    await fill('Principal', name)
    await room.page.getByLabel('Resource').selectOption({ index: 4 })
    await fill('Name or prefix', 'shop.')
    await submit()
    await room.see('3 ACLs')
    await check('acls')
    await shop.ok('POST /v1/topics', { name: 'shop.orders' })
    await follow('Explain')
    await fill('User', name)
    await fill('Name', 'hr.pay')
    await room.see('Denied: no role or ACL allows it')
    await fill('Name', 'shop.orders')
    await room.see(`Allowed: an ACL of User:${name}`)
    await check('explain')
    await follow('Users')
    await follow(name)
    await room.see('Token id')
    await check('user')
    await click('Revoke token')
    await submit()
    await room.page.getByText('Token id').waitFor({ state: 'detached' })
    expect(await shop.problem('GET /v1/topics')).to.contain('401')
    await click(`Delete ${name}`)
    await submit()
    await until(async () => !JSON.stringify(await admin.ok('GET /v1/acls')).includes(`User:${name}`))
  })

  it('sets a quota on a phone, and changes only the edited limits', async () => {
    await admin.ok('PATCH /v1/quotas', { user: null, values: { consumer_byte_rate: 12_345_678, connections: 50 } })
    await open('/access/quotas', root.token, 390)
    await click('Set a quota')
    await fill('User', '*')
    await submit()
    await room.see('The quota has no limit')
    await fill('Produce', 'fast')
    await submit()
    await room.see('Produce is fast, but must be a number above 0')
    await fill('Produce', '10 MB/s')
    await submit()
    await room.see('produce 10 MB/s')
    await check('quotas')
    await click('Change the quota')
    await fill('Connections', '')
    await submit()
    await room.page.getByText('connections 50').waitFor({ state: 'detached' })
    const values = { consumer_byte_rate: 12_345_678, producer_byte_rate: 10_000_000 }
    expect((await admin.ok('GET /v1/quotas')).items).to.deep.equal([{ user: null, values }])
  })

  it('pages through ACLs, and offers no change to somebody who may only look', async () => {
    const { token } = await addUser(admin, 'auditor')
    const acls = Array.from({ length: 120 }, (_, index) => topicAcl('auditor', `logs.${index}`, { permission: 'deny' }))
    acls.push(topicAcl('auditor', 'kafka-cluster', { operation: 'describe', resource: 'cluster' }))
    await admin.ok('POST /v1/acls', { acls })
    await open('/access/acls?q=auditor', token, 390)
    await follow('Next page')
    await room.see('21 of 121 ACLs')
    await check('pages')
    expect(await room.page.locator('main button').count()).to.equal(0)
    expect(await room.page.locator('.tabs a').allTextContents()).to.deep.equal(['Users', 'ACLs', 'Explain'])
  })

  it('says how to turn logins on', async () => {
    await room.open('/access')
    await room.see('This broker has no logins')
    await check('no logins')
  })

  it("warns that deleting a provider's disabled user lets it in again", async () => {
    await admin.ok('PATCH /v1/users/oidc:ana', { disabled: true })
    await open('/access')
    await follow('oidc:ana')
    await click('Delete oidc:ana')
    await room.see('Its OpenID provider will let it in again.')
  })
})
