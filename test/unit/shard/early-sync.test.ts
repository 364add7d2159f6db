/**
 * A shard's turn that waits for a sync lets the sockets be read, and goes on only with the sync's result.
 * Runs on: the test process, with real syncs and a thread that only notes what happens to it.
 */
import { readdirSync, writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { EarlySync } from '#workers/shard/sockets/early-sync.js'
import { SocketLoop } from '#workers/shard/sockets/socket-loop.js'
import { glibcFunction } from '#workers/shared/libc.js'
import { ended } from '#workers/shared/thread-port.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const ignore = () => undefined

async function eventsOfTurn(path, hasProduceSockets = true) {
  const events = []
  const thread = {
    unsyncedPath: undefined,
    settings: { shard: 0 },
    sockets: {
      hasProduceSockets,
      newBytes: 0,
      closeAll: ignore,
      refill: () => setImmediate(() => events.push('reads')),
    },
    doorbell: { park: ignore, unpark: ignore, ring: ignore },
    takeOffline: ({ message }) => events.push(message),
    step() {
      const isResumed = thread.unsyncedPath !== undefined
      events.push(isResumed ? 'finishes' : 'writes')
      thread.unsyncedPath = isResumed ? undefined : path
      return isResumed ? ended : 0
    },
  }
  await new SocketLoop(thread, ignore, false).run()
  return events
}

describe('an early sync', () => {
  if (glibcFunction('int aio_fsync(int, size_t)') === undefined) return
  let folder
  beforeEach(() => {
    folder = temporaryFolder()
    writeFileSync(`${folder}/0.log`, Buffer.alloc(4 << 20))
  })

  it('lets the event loop turn', async () => {
    expect(await eventsOfTurn(`${folder}/0.log`)).to.deep.equal(['writes', 'reads', 'finishes'])
  })

  it('takes the shard offline before the turn goes on, if it fails', async () => {
    const failure = '/dev/null: sync failed: EINVAL: invalid argument'
    expect(await eventsOfTurn('/dev/null')).to.deep.equal(['writes', 'reads', failure, 'finishes'])
  })

  it('leaves a file that it cannot open to the shard', async () => {
    expect(await eventsOfTurn(`${folder}/missing.log`)).to.deep.equal(['writes', 'finishes'])
  })

  it("doesn't start for Kafka's sockets alone", async () => {
    expect(await eventsOfTurn(`${folder}/0.log`, false)).to.deep.equal(['writes', 'finishes'])
  })

  it('has its own result each time, and leaves no descriptor open', () => {
    const sync = new EarlySync()
    const before = readdirSync('/proc/self/fd').length
    for (let count = 0; count < 20; count++) {
      expect(sync.start(`${folder}/0.log`)).to.equal(true)
      sync.finish()
      sync.start('/dev/null')
      expect(() => sync.finish()).to.throw('EINVAL')
    }
    expect(readdirSync('/proc/self/fd').length).to.be.at.most(before)
  })
})
