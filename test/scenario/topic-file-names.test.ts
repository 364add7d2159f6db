/**
 * Topics whose names are hard on a file system: the longest ones, and those that differ only in case.
 * Runs on: the test process, on real files.
 */
import { expect } from 'chai'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startBroker } from '#src/broker/start-broker.js'
import { DeletedFolders, isDeletedFolder } from '#workers/shared/deleted-folders.js'
import { createDisk } from '#workers/shared/disk.js'

const longest = 'n'.repeat(249)

describe('the files of a topic', () => {
  let folder: string
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-names-'))
  })
  afterEach(() => rmSync(folder, { recursive: true, force: true }))

  async function withBroker(
    use: (ask: (method: string, path: string, body?: object) => Promise<string>) => Promise<void>,
  ) {
    const broker = await startBroker({ dataFolder: folder, port: 0, shards: 1, pinShards: false })
    try {
      await use(async (method, path, body) => {
        const request = { method, headers: { 'content-type': 'application/json' }, body: body && JSON.stringify(body) }
        const answer = await fetch(`http://127.0.0.1:${broker.port}/v1/topics${path}`, request as RequestInit)
        return answer.ok ? 'ok' : answer.text()
      })
    } finally {
      await broker.abandon()
    }
  }

  it('are moved aside under the longest name and the highest partition, also twice', () => {
    const deleted = new DeletedFolders(createDisk())
    for (const partition of [9998, 9999, 9999]) {
      const path = join(folder, `${longest}-${partition}`)
      mkdirSync(join(path, 'content'), { recursive: true })
      deleted.add(path, 'a'.repeat(32))
    }
    expect(readdirSync(folder).map(isDeletedFolder)).to.deep.equal([true, true, true])
    deleted.free(3)
    expect(readdirSync(folder)).to.deep.equal([])
  })

  it('with the longest name are deleted without harm to other topics, also after a crash', async () => {
    await withBroker(async (ask) => {
      for (const name of ['orders', longest]) {
        await ask('POST', '', { name })
        expect(await ask('POST', `/${name}/records`, { value: 1 })).to.equal('ok')
      }
      expect(await ask('DELETE', `/${longest}`)).to.equal('ok')
      expect(await ask('POST', '/orders/records', { value: 2 })).to.equal('ok')
    })
    await withBroker(async (ask) => {
      expect(await ask('POST', '', { name: longest })).to.equal('ok')
      expect(await ask('POST', `/${longest}/records`, { value: 3 })).to.equal('ok')
    })
  })

  it("are never another topic's where the file system ignores case", async () => {
    await withBroker(async (ask) => {
      // The broker finds its broker.meta under this name on such a file system.
      writeFileSync(join(folder, 'BROKER.META'), '', { flag: 'a' })
      const answers = await Promise.all(['orders', 'Orders'].map((name) => ask('POST', '', { name })))
      expect(answers.filter((answer) => answer === 'ok')).to.have.length(1)
      expect(await ask('POST', '', { name: 'ORDERS' })).to.contain('ignores case')
    })
  })
})
