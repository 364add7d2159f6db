/**
 * Forks: a source stays exactly as long as one needs it, wherever the steps are interrupted.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { MachineFixture } from './machine-fixture.js'

describe('the steps of a fork', () => {
  let streams: MachineFixture

  beforeEach(async () => {
    streams = new MachineFixture()
    await streams.create('source')
  })

  async function crashingAfter(steps: number, action: () => Promise<unknown>): Promise<void> {
    streams.onCommand = () => steps-- > 0 || Promise.reject(new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'crashed'))
    await action()
    streams.onCommand = () => undefined
    streams.changeLeader()
  }

  it('keep a chain of sources up to its limit, until the last fork expires', async () => {
    const chain = ['source', ...Array.from({ length: streamLimits.forkDepth }, (_, depth) => `fork/${depth}`)]
    for (const [depth, key] of chain.slice(1).entries()) {
      expect(await streams.fork(chain[depth]!, key, { ttlSeconds: 1 })).to.equal('created')
      await streams.delete(chain[depth]!)
    }
    expect(await streams.fork(chain.at(-1)!, 'deeper')).to.equal('TOO_MANY_FORKS')
    expect(await streams.fork('source', 'late')).to.equal('sourceDeleted')
    expect(await streams.create('source')).to.equal('conflict')
    streams.nowMs += 1000
    expect([await streams.head(chain.at(-1)!), await streams.head('source')]).to.deep.equal(['missing', 'missing'])
  })

  it('limit the forks of one source, and count no refused one', async () => {
    expect(await streams.fork('source', 'empty', { messages: [new Uint8Array(0)] })).to.equal('INVALID_REQUEST')
    for (let index = 0; index < 48; index++) {
      expect(await streams.fork('source', String(index).padStart(1000))).to.equal('created')
    }
    expect(await streams.fork('source', 'more')).to.equal('TOO_MANY_FORKS')
  })

  it('leave nothing after a crash between counting and creating', async () => {
    await crashingAfter(3, () => streams.fork('source', 'fork'))
    expect((await streams.stateOf('source')).lastOffset).to.equal(1)
    await streams.delete('source')
    expect(await streams.head('source')).to.equal('missing')
  })

  it('leave nothing after a crash between deleting and uncounting', async () => {
    await streams.fork('source', 'fork')
    await streams.delete('source')
    await crashingAfter(1, () => streams.delete('fork'))
    expect(await streams.head('source')).to.equal('deleted')
    await streams.sweep()
    expect(await streams.head('source')).to.equal('missing')
  })

  it('create no fork whose source was removed after counting it', async () => {
    streams.onCommand = (command) => 'grant' in command && streams.delete('source')
    expect(await streams.fork('source', 'fork')).to.equal('NOT_LEADER_OR_FOLLOWER')
    expect([await streams.head('source'), await streams.head('fork')]).to.deep.equal(['missing', 'missing'])
  })

  it('give up the oldest reservation when there are too many', async () => {
    streams.onCommand = (command) => {
      if (command.kind !== 'create' || command.grant === undefined) return
      const other = { key: 'other', command: { ...command, grant: undefined } }
      for (let count = 0; count < streamLimits.reservations; count++) streams.machine.step(other)
    }
    expect(await streams.fork('source', 'fork')).to.equal('NOT_LEADER_OR_FOLLOWER')
  })
})
