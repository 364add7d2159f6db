/**
 * Streams that are due while the broker holds expiry: clients find them expired, and their data stays.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { MachineFixture } from './machine-fixture.js'

const ttl = { ttlSeconds: 10 }
const nightMs = 12 * 3_600_000

describe('a stream that is due while expiry is on hold', () => {
  let streams: MachineFixture

  beforeEach(async () => {
    streams = new MachineFixture()
    await streams.create('a', ttl)
    await streams.write('a')
  })

  function restart(leapMs: number): void {
    streams.changeLeader()
    streams.nowMs += leapMs
    streams.mayExpire = leapMs < 0
  }

  it('is missing, is neither renewed nor swept, and is back once the clock is right', async () => {
    const { logEndOffset } = streams
    restart(nightMs)
    const read = await streams.ask('a', { kind: 'head', touches: true })
    expect([read, await streams.write('a'), await streams.delete('a')]).to.deep.equal(['missing', 'missing', 'missing'])
    await streams.sweep()
    expect([streams.logEndOffset, streams.machine.streamCounts.deadBelow]).to.deep.equal([logEndOffset, 0])
    restart(-nightMs)
    expect(await streams.stateOf('a')).to.include({ life: 'live', position: 2 })
  })

  it('is swept when the hold ends', async () => {
    restart(nightMs)
    await streams.sweep()
    streams.mayExpire = true
    await streams.sweep()
    expect(streams.machine.streamCounts.total).to.equal(0)
  })

  it('stays missing under the next leader', async () => {
    streams.mayExpire = false
    for (const [laterMs, outcome] of [
      [10_999, 'found'],
      [1, 'missing'],
    ] as const) {
      streams.nowMs += laterMs
      expect(await streams.head('a')).to.equal(outcome)
    }
    streams.changeLeader()
    expect(await streams.head('a')).to.equal('missing')
  })

  it('is not replaced by a create before the hold ends, because the clock may be wrong', async () => {
    restart(nightMs)
    expect(await streams.create('a', ttl)).to.equal('COORDINATOR_NOT_AVAILABLE')
    restart(-nightMs)
    expect(await streams.stateOf('a')).to.include({ life: 'live', position: 2 })
    streams.nowMs += nightMs
    expect(await streams.create('a', ttl)).to.equal('created')
  })

  it('cannot be forked', async () => {
    const { firstOffset, position } = await streams.stateOf('a')
    const fork = { key: 'a', firstOffset, position }
    restart(nightMs)
    expect(await streams.create('b', { fork })).to.equal('sourceMissing')
    restart(-nightMs)
    expect(await streams.head('a')).to.equal('found')
  })

  it('serves its forks as a deleted source does, and is not renewed when one goes', async () => {
    await streams.fork('a', 'b')
    restart(nightMs)
    expect([await streams.head('a'), await streams.create('a', ttl)]).to.deep.equal(['deleted', 'conflict'])
    await streams.delete('b')
    streams.changeLeader()
    expect(await streams.head('a')).to.equal('missing')
    restart(-nightMs)
    expect(await streams.head('a')).to.equal('found')
  })

  it('keeps the deleted source that it was forked from, until it is replaced', async () => {
    await streams.fork('a', 'b', ttl)
    await streams.delete('a')
    restart(nightMs)
    await streams.sweep()
    expect([await streams.head('a'), await streams.head('b')]).to.deep.equal(['deleted', 'missing'])
    streams.mayExpire = true
    await streams.create('b')
    expect(await streams.head('a')).to.equal('missing')
  })
})
