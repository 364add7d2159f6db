/**
 * The console for a team that has ACLs and no role, in Chromium.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { team } from '../support/rights/acls.js'
import { Stage } from '../support/rights/stage.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('the console of a team', () => {
  let room: ConsoleRoom
  let stage: Stage

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    stage = await Stage.start()
  })
  after(() => Promise.all([room?.stop(), stage?.stop()]))
  afterEach(() => room.leave())

  it('offers what its ACLs allow, shows no hidden name, and follows a change', async () => {
    await room.open('/topics', stage.fixture.broker.port)
    await room.page.fill('#token', await stage.user('shop', team))
    await room.press('Enter')
    await room.see('New topic')
    const pages = [
      ['/', 'shop.a'],
      ['/groups', 'shop.z'],
      ['/groups/shop.z', 'Delete group'],
      ['/settings', 'all on topics that begin with "shop."'],
      ['/topics/shop.a/configuration', 'Nothing restarts'],
    ] as const
    for (const [path, text] of pages) {
      await room.page.goto(`http://${stage.server}${path}`)
      await room.see(text)
      expect(await room.page.innerText('body'), path).not.to.match(/vault|shop\.secret|has no permission/)
    }
    await stage.change('set', 'shop', 'deny describeConfigs topic shop.a', 'deny alterConfigs topic shop.a')
    await room.see("You may not see this topic's settings")
    expect(await room.page.locator('.foot button').allInnerTexts()).to.deep.equal(['Delete topic'])
    expect(room.complaints).to.deep.equal([])
  })
})
