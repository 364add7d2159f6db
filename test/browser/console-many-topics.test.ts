/**
 * The console with 100,000 topics. One broker creates 10,000 at most, so a real gateway gets made-up metadata.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { consolePages } from '#src/broker/console-pages.js'
import { GatewayFixture } from '../support/gateway-fixture.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

const topicCount = 100_000
const nameOf = (index: number) => `room.${String(index).padStart(5, '0')}`

describe('the console with 100,000 topics', () => {
  let room: ConsoleRoom
  let fixture: GatewayFixture

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
    // Shuffled. The fixture's own topic `t` is the last by name.
    const moreTopics = Array.from({ length: topicCount - 1 }, (_, index) => nameOf((index * 7919) % (topicCount - 1)))
    fixture = await GatewayFixture.open({ moreTopics, consoleFiles: consolePages() })
  })
  after(async () => {
    await room?.stop()
    await fixture?.close()
  })

  it('scrolls to any of them and finds them by name, and receives only the pages in sight', async () => {
    await room.open('/settings', fixture.gateway.port)
    const { page } = room
    const received = new Set<string>()
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => {
        for (const [name] of payload.toString().matchAll(/room\.\d{5}/g)) received.add(name)
      }),
    )
    await page.goto(new URL('/', page.url()).href)
    await page.click('text=all 100,000')
    await room.see('100,000 topics')
    for (const index of [0, 50_000, topicCount - 2]) {
      await page.evaluate(`document.querySelector('.topics .body').scrollTop = ${index} * 28`)
      await page.locator(`[aria-rowindex="${index + 2}"]`, { hasText: nameOf(index) }).waitFor()
      expect(await page.locator('.topics .body .row').count()).to.be.lessThan(60)
    }
    await page.fill('#filter', 'M.7654')
    await room.see('10 of 100,000')
    await room.see('room.76549')
    await room.press('Control+k')
    await page.locator('.palette input').fill('31415')
    await page.getByRole('option', { name: 'room.31415' }).waitFor()
    expect(received.size).to.be.within(300, 1000)
    expect(room.complaints).to.deep.equal([])
  })
})
