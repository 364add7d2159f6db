/**
 * A shard goes on exactly once after the sync that it has given to the thread pool, whatever becomes of that.
 * Runs on: the test process, with a pool that answers when it is told to.
 */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { EarlySync } from '#workers/shard/sockets/early-sync.js'

const { fdatasync } = fs
const ioError = Object.assign(new Error('i/o error'), { errno: -5 })

describe('an early sync', () => {
  let answer
  let events
  let sync
  const start = (path = 'package.json') => sync.start(path, () => events.push('proceeds'))

  beforeEach(() => {
    events = []
    sync = new EarlySync(({ name }) => events.push(name))
    fs.fdatasync = (_, callback) => void (answer = callback)
    syncBuiltinESMExports()
  })
  afterEach(() => {
    fs.fdatasync = fdatasync
    syncBuiltinESMExports()
  })

  it('reports a failure before the shard goes on', async () => {
    expect(start()).to.equal(true)
    answer(ioError)
    await delay(20)
    expect(events).to.deep.equal(['KAFKA_STORAGE_ERROR', 'proceeds'])
  })

  it('lets the shard go on while the pool is full, and queues no second one', async () => {
    start()
    await delay(20)
    expect(start()).to.equal(false)
    answer(ioError)
    expect(events).to.deep.equal(['proceeds', 'KAFKA_STORAGE_ERROR'])
  })

  it('leaves a file that it cannot open to the shard', () => {
    expect([start('missing.log'), start()]).to.deep.equal([false, true])
    answer(null)
    expect(events).to.deep.equal(['proceeds'])
  })
})
