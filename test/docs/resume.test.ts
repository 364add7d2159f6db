/**
 * The program of "Resume after a restart", killed again and again: it counts each record once.
 * Runs on: the test process; the program as a process of its own.
 */
import { expect } from 'chai'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, watch, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '#src/client/index.js'
import { FakeBroker } from '../support/fake-broker.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { readText, root } from '../tidy/source-tree.js'
import { blocksOf } from './page-blocks.js'

const page = 'docs/using/client.md'
const kills = 5
const recordsPerCustomer = 2000

describe('the program of "Resume after a restart"', function () {
  this.slow(10_000)
  let broker: FakeBroker
  let folder: string
  let program: ChildProcess | undefined

  before(async () => {
    broker = await FakeBroker.start()
    folder = temporaryFolder()
    mkdirSync(join(folder, 'node_modules'))
    symlinkSync(root, join(folder, 'node_modules/streambus'))
    const block = blocksOf(page, readText(page)).find(({ text }) => text.includes("'totals.json'"))!
    writeFileSync(join(folder, 'program.mjs'), block.text.replace('127.0.0.1:9400', broker.address))
  })

  after(async () => {
    program?.kill('SIGKILL')
    await broker.stop()
  })

  const start = (): Promise<number | null> => {
    const child = spawn(process.execPath, ['program.mjs'], { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] })
    program = child
    return new Promise((resolve) => child.once('exit', resolve))
  }

  it('loses nothing and repeats nothing when it is killed', async () => {
    broker.addTopic('orders', 3)
    const client = await connect(broker.address)
    const producer = client.producer({ batchBytes: 2000 })
    for (let number = 0; number < recordsPerCustomer; number++) {
      for (const key of ['alice', 'bob', 'carol', 'dave']) {
        if (!producer.write({ topic: 'orders', key, value: String(number) })) await producer.ready()
      }
    }
    await client.close()

    for (let kill = 0; kill < kills; kill++) {
      const exit = start()
      const watcher = watch(folder, (_, name) => {
        if (name === 'totals.json') program!.kill('SIGKILL')
      })
      expect(await exit, 'killed at work').to.equal(null)
      watcher.close()
    }
    expect(await start()).to.equal(0)
    const { totals } = JSON.parse(readFileSync(join(folder, 'totals.json'), 'utf8')) as { totals: unknown }
    const each = recordsPerCustomer
    expect(totals).to.deep.equal({ alice: each, bob: each, carol: each, dave: each })
  })
})
