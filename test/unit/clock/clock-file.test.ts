/**
 * The hold on expiry after a leap of the time, and the file that carries it from one run to the next.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { ClockFile } from '#workers/metadata/clock-file.js'
import { type Disk, loadDisk } from '#workers/shared/disk.js'
import { dayMs, FakeMachine, hourMs, startMs } from './fake-machine.js'

describe('the hold on expiry', () => {
  let disk: Disk
  let dataFolder: string
  let lines: string[]

  beforeEach(async () => {
    disk = await loadDisk({ diskModule: undefined })
    dataFolder = mkdtempSync(`${tmpdir()}/streambus-clock-file-`)
    mkdirSync(`${dataFolder}/journals`)
    lines = []
  })

  afterEach(() => rmSync(dataFolder, { recursive: true }))

  /** Starts a broker whose clock says `startMs + atMs`. */
  function start(atMs: number, machine = new FakeMachine(atMs)) {
    const { clock } = machine
    const file = new ClockFile({ disk, dataFolder, brokerId: 0, clock, log: (_level, line) => lines.push(line) })
    const runFor = (durationMs: number): boolean => {
      machine.elapsedMs += durationMs
      file.step()
      return clock.mayExpire
    }
    return { machine, clock, runFor }
  }

  it('is not needed in a new folder, or after a stop of an hour', () => {
    expect(start(0).runFor(0)).to.equal(true)
    expect(start(hourMs).clock.mayExpire).to.equal(true)
    expect(lines).to.deep.equal([])
  })

  it('lasts an eighth of the leap, and a day at most', () => {
    for (const [leapMs, holdMs] of [
      [16 * hourMs, 2 * hourMs],
      [365 * dayMs, dayMs],
    ] as const) {
      start(0).runFor(0)
      const { clock, runFor } = start(leapMs)
      expect([clock.mayExpire, runFor(holdMs - 1), runFor(1)]).to.deep.equal([false, false, true])
      expect(lines.at(-1)).to.contain('expiry resumes')
    }
  })

  it('is neither ended nor prolonged by restarts', () => {
    start(0).runFor(0)
    const days = Array.from({ length: 4 }, (_, day) => start((8 + day) * dayMs).runFor(6 * hourMs))
    expect(days).to.deep.equal([false, false, false, true])
  })

  it('ends for a broker that runs briefly each day, although its stops add up', () => {
    start(0).runFor(0)
    // Each stop takes 23.5 hours, and an eighth of that is a little less than six runs.
    const days = Array.from({ length: 6 }, (_, day) => start((day + 1) * dayMs - hourMs / 2).runFor(hourMs / 2))
    expect(days).to.deep.equal([false, false, false, false, false, true])
  })

  it('measures a new stop against the largest so far', () => {
    start(0).runFor(0)
    start(8 * dayMs).runFor(8 * hourMs)
    start(23 * dayMs).runFor(8 * hourMs)
    expect(start(50 * dayMs).runFor(8 * hourMs)).to.equal(true)
  })

  it('starts over when the time leaps much further', () => {
    start(0).runFor(0)
    start(8 * dayMs).runFor(23 * hourMs)
    expect(start(365 * dayMs).runFor(23 * hourMs)).to.equal(false)
  })

  it('begins with a jump while the broker runs, and ends when the clock is set right', () => {
    const { machine, clock, runFor } = start(0)
    machine.errorMs = 8 * dayMs
    expect([clock.mayExpire, runFor(hourMs)]).to.deep.equal([false, false])
    expect(start(8 * dayMs + hourMs).clock.mayExpire, 'after a restart').to.equal(false)
    machine.errorMs = 0
    expect(runFor(1)).to.equal(true)
  })

  it('still protects a folder that once ran with a clock far ahead', () => {
    start(365 * dayMs).runFor(0)
    start(0).runFor(0)
    expect(lines.join()).to.contain('more than an hour before the time at which the broker last ran')
    expect(start(8 * dayMs).clock.mayExpire).to.equal(false)
  })

  it('is spared a broker that returns to a cluster which has kept running', () => {
    start(0).runFor(0)
    const machine = new FakeMachine(8 * dayMs)
    machine.clock.setVerdict({ isConfirmed: false, agreedOffsetMs: Number.NaN, vouchedOffsetMs: Number.NaN })
    const { runFor } = start(8 * dayMs, machine)
    const offsetMs = startMs + 8 * dayMs
    machine.clock.setVerdict({ isConfirmed: true, agreedOffsetMs: offsetMs, vouchedOffsetMs: offsetMs })
    expect(runFor(1)).to.equal(true)
    expect(lines).to.deep.equal([])
  })

  it("goes by the journals' last write if the file is missing or damaged", () => {
    const journal = `${dataFolder}/journals/shard-0.journal`
    writeFileSync(journal, '')
    for (const text of [undefined, '', '{"trustedMs":"soon"}']) {
      if (text !== undefined) writeFileSync(`${dataFolder}/broker.clock`, text)
      utimesSync(journal, new Date(startMs), new Date(startMs))
      expect(start(8 * dayMs).clock.mayExpire).to.equal(false)
      utimesSync(journal, new Date(startMs + 8 * dayMs), new Date(startMs + 8 * dayMs))
      expect(start(8 * dayMs).clock.mayExpire, 'after a write by the wrong clock').to.equal(false)
    }
  })

  it('reads and writes the file of release 0.11', () => {
    const stored = '{"trustedMs":1700000000000,"leapMs":691200000,"largestLeapMs":691200000,"heldMs":82800000}\n'
    writeFileSync(`${dataFolder}/broker.clock`, stored)
    const { clock, runFor } = start(8 * dayMs)
    runFor(0)
    expect(clock.holdLeftMs).to.equal(hourMs)
    expect(readFileSync(`${dataFolder}/broker.clock`, 'utf8')).to.equal(stored)
  })
})
