/**
 * examples/orders runs as its page says: from a change in PostgreSQL to the page, until Ctrl-C.
 * Runs on: the test process; the example's processes, Chromium.
 */
import { once } from 'node:events'
import { chmodSync, readdirSync } from 'node:fs'
import { expect } from 'chai'
import type { Browser } from 'playwright-core'
import { launchChromium } from '../../bench/support/chromium.js'
import { endAll, isRunning, runTool, Said, start } from '../../bench/support/processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { until } from '../support/until.js'

describe('the example with orders', () => {
  let browser: Browser
  let folder: string

  before(async () => {
    browser = await launchChromium()
    folder = temporaryFolder()
    chmodSync(folder, 0o755)
  })

  after(() => Promise.all([browser.close(), endAll()]))

  it('shows inserts, updates and deletions, closes their windows, and leaves nothing behind', async () => {
    const options = { detached: true, env: { ...process.env, TMPDIR: folder } }
    const example = start(process.execPath, ['examples/orders/start.mjs'], options)
    const said = new Said(example)
    await until(() => said.text.includes('Ctrl-C ends') || !isRunning(example), 90_000)
    expect(said.text).to.contain('Ctrl-C ends')
    const printed = (pattern: RegExp) => pattern.exec(said.text)![1]!
    const sql = (text: string) => runTool('psql', [printed(/psql (\S+)/), '-c', text])
    const page = await browser.newPage()
    await page.goto(printed(/The page +(\S+)/))
    const row = (text: string) => page.locator('tr', { hasText: text })

    await page.locator('.closed').first().waitFor()
    await runTool('sh', ['-c', printed(/Your order +(.*)/)])
    await row('Iceland€250.00').locator('.closed[title="€250.00"]').waitFor()
    await sql("UPDATE orders SET country = '<b>x</b>', cents = 100 WHERE country = 'Iceland'")
    for (const text of ['Iceland€0.00', '<b>x</b>€1.00']) await row(text).waitFor()
    await sql("DELETE FROM orders WHERE country = '<b>x</b>'")
    await row('<b>x</b>€0.00').waitFor()
    if (process.env['STREAMBUS_SCREENSHOT']) await page.screenshot({ path: process.env['STREAMBUS_SCREENSHOT'] })

    const children = (await runTool('ps', ['-o', 'pid=', '--ppid', `${example.pid}`])).trim().split(/\s+/)
    process.kill(-example.pid!, 'SIGINT')
    expect(await once(example, 'close'), said.text).to.eql([0, null])
    for (const pid of children) expect(() => process.kill(Number(pid), 0)).to.throw('ESRCH')
    expect(readdirSync(folder)).to.eql([])
    await page.getByText('The broker is gone').waitFor()
  })

  it('causes its five faults, and the first page of the console explains each', async () => {
    const args = ['examples/orders/start.mjs', '--break', 'postgres,webhook,schema,flow,backups']
    const example = start(process.execPath, args, { detached: true, env: { ...process.env, TMPDIR: folder } })
    const said = new Said(example)
    await until(() => said.text.includes('on purpose: backups') || !isRunning(example), 120_000)
    const page = await browser.newPage()
    await page.goto(/The console +(\S+)/.exec(said.text)![1]!)
    const causes = [
      /can't connect to PostgreSQL/i,
      /answered 500/,
      /cents/,
      /has failed.*JSON/,
      /Backups are failing/,
      /Not known while backups fail/,
    ]
    for (const cause of causes) await page.getByText(cause).first().waitFor({ timeout: 120_000 })
    process.kill(-example.pid!, 'SIGINT')
    expect(await once(example, 'close'), said.text).to.eql([0, null])
    expect(readdirSync(folder)).to.eql([])
  })
})
