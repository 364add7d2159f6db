/**
 * Injected faults: who may ask for them, what they do, and that they end.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { createFaultMemory, FaultBoard } from '#core/base/chaos/fault-board.js'
import { type InjectFaultRequest, writeInjectFaultRequest } from '#core/wire/protocol/codecs.generated.js'
import { TokenTable } from '#core/frontend/auth/token-table.js'
import { FaultInjector } from '#src/broker/fault-injector.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { ClockJumpDetector, distrustMs } from '#workers/shared/clock-jump-detector.js'
import { type Disk, systemErrorCode } from '#workers/shared/disk.js'
import { faultyDisk } from '#workers/shared/injected-faults.js'
import { GatewayFixture } from '../../support/gateway-fixture.js'
import { until } from '../../support/until.js'

const request: InjectFaultRequest = { brokerId: 0, kind: 'cut-off', durationMs: 60_000, amountMs: 0, peers: [] }
const soundDisk = { write: () => undefined, freeBytes: () => 1000 } as unknown as Disk
const write = (disk: Disk) => () => disk.write(3, new Uint8Array(1), 0)

describe('injected faults', () => {
  let injector: FaultInjector
  let disk: Disk
  let cut: (readonly number[])[]
  let ended: Promise<Error>
  const inject = (changes: Partial<InjectFaultRequest>) => injector.inject({ ...request, ...changes })

  beforeEach(() => {
    ended = new Promise((fatal) => {
      injector = new FaultInjector({
        brokerId: 0,
        log: silentLog,
        brokerIds: () => [0, 1, 2],
        disturb: (list) => {
          cut = list.map(({ brokers }) => brokers)
        },
        fatal,
      })
    })
    disk = faultyDisk(soundDisk, new FaultBoard(injector.memory, () => process.hrtime.bigint()))
  })

  afterEach(() => injector.stop())

  it('need an admin and chaos: true, and each attempt is audited', async () => {
    const users = (['produce', 'admin'] as const).map((name) => ({ name, roles: [name], ...createToken() }))
    const entries = users.map((user) => ({ ...user, topics: ['*'], certificateName: undefined }))
    const fixture = await GatewayFixture.open({ tokens: new TokenTable(entries, tokenHashing) })
    for (const { token } of users) {
      const { client } = await fixture.authenticate(token)
      await client.ask('InjectFault', (body) => writeInjectFaultRequest(body, request))
    }
    await fixture.close()
    const errors = fixture.audit.filter(({ operation }) => operation === 'InjectFault').map(({ error }) => error)
    expect(errors).to.deep.equal(['CLUSTER_AUTHORIZATION_FAILED', 'INVALID_CONFIG'])
  })

  it('the broker refuses what is beyond the limits, or meant for another', () => {
    expect(() => inject({ durationMs: 300_001 })).to.throw('use 1 to 300000 ms')
    expect(() => inject({ kind: 'clock-jump', amountMs: -3_600_000 })).to.throw('the amount of clock-jump')
    expect(() => inject({ kind: 'constructor' })).to.throw('there is no fault')
    expect(() => inject({ brokerId: 1 })).to.throw('this is broker 0')
    expect(() => inject({ peers: [7] })).to.throw('broker 7 is not a peer')
  })

  it('replace an earlier one of their kind', () => {
    inject({})
    expect(cut).to.deep.equal([[1, 2]])
    inject({ peers: [2, 2] })
    expect(cut).to.deep.equal([[2]])
    inject({ kind: 'heal' })
    expect(cut).to.deep.equal([])
  })

  it('fill a disk until their time is over', () => {
    let nowNs = 0n
    const board = new FaultBoard(createFaultMemory(), () => nowNs)
    const full = faultyDisk(soundDisk, board)
    board.begin({ kind: 'full-disk', durationMs: 1, amountMs: 0 })
    expect(full.freeBytes('.')).to.equal(0)
    expect(write(full))
      .to.throw()
      .and.satisfy((error: Error) => systemErrorCode(error) === 'ENOSPC')
    nowNs = 1_000_000n
    expect(full.freeBytes('.')).to.equal(1000)
    expect(write(full)).not.to.throw()
  })

  it('stop main only after the turn that sends the answer, however late that comes', async () => {
    const warnings: string[] = []
    const log = { ...silentLog, warn: (text: string) => void warnings.push(text) }
    injector = new FaultInjector({ brokerId: 0, log, brokerIds: () => [0], disturb() {}, fatal() {} })
    await nextTurn()
    inject({ kind: 'freeze', durationMs: 1 })
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
    await nextTurn()
    expect(warnings).not.to.include('chaos: freeze is over')
    await until(() => warnings.includes('chaos: freeze is over'))
  })

  it('end although main never runs', () => {
    const startMs = performance.now()
    inject({ kind: 'hanging-disk', durationMs: 20 })
    write(disk)()
    expect(performance.now() - startMs).to.be.at.least(20)
  })

  it('end the broker after a write has failed', async () => {
    inject({ kind: 'failing-disk' })
    expect(write(disk)).to.throw('EIO')
    inject({ kind: 'failing-disk', durationMs: 1 })
    expect((await ended).message).to.include('injected failing-disk')
  })

  it('never move the clock of retention ahead, however often they are renewed', () => {
    const startMs = Date.now()
    const watch = new ClockJumpDetector(startMs, 0)
    inject({ kind: 'clock-jump', amountMs: 1_800_000 })
    expect(watch.look(Date.now(), 0)).to.be.at.least(1_800_000)
    expect(watch.trustedMs(Date.now(), distrustMs)).to.be.closeTo(startMs, 60_000)
    injector.stop()
    expect(Date.now()).to.be.closeTo(startMs, 60_000)
  })
})
