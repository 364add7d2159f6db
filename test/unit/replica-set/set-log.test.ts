/**
 * A set's log and its replay, without disks: whatever was written, a crash at any moment gives the same log back.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { encodeMembership, unchanged } from '#core/cluster/replica-set/membership.js'
import { SetLog } from '#core/cluster/replica-set/set-log.js'
import { decodeSetPoints, encodeSetPoints, firstPoint, type SetPoint } from '#core/cluster/replica-set/set-point.js'
import { readSetRecord, type SetEntry } from '#core/cluster/replica-set/set-record.js'
import { SetReplay } from '#core/cluster/replica-set/set-replay.js'
import { withRareMistake } from '../../simulation/sets/set-canaries.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

/** A journal in which each record is a commit, and a list of what the log must hold. */
class LogHistory {
  private readonly random: Random
  private readonly journal = { bytes: new Uint8Array(1 << 17), committedPosition: 0, floorPosition: 0, indexOf: Number }
  private records: Uint8Array[] = []
  private point = firstPoint(1, 1)
  private log = this.open()
  /** By index. */
  private readonly expected: SetEntry[] = []
  private term = 1
  private vote = 0

  constructor(random: Random) {
    this.random = random
  }

  private open(): SetLog {
    const log = new SetLog(this.point, this.journal, (lengthBytes) => {
      if (this.random.chance(0.25)) return -1
      const position = this.journal.committedPosition
      this.journal.committedPosition += lengthBytes
      this.records.push(this.journal.bytes.subarray(position, position + lengthBytes))
      return position
    })
    log.found()
    return log
  }

  step(): void {
    const { log, random } = this
    const dice = random.below(100)
    if (dice < 35) this.append(log.lastIndex + 1)
    else if (dice < 42 && log.writeVote(this.term + 1, 0)) {
      this.term++
      // A copy may learn of a term before it votes in it.
      this.vote = log.writeVote(this.term, this.term) ? this.term : 0
      this.append(random.between(log.appliedIndex, log.lastIndex) + 1)
    } else if (dice < 55) log.carry()
    else if (dice < 80) {
      if (log.firstUnapplied !== undefined && log.isInPlace(log.firstUnapplied)) log.advance()
    } else if (dice < 83) log.writePulled(new Uint8Array(0))
    else if (dice < 85)
      log.restartAfter(log.appliedIndex + random.between(1, 9), this.term, encodeMembership(unchanged))
    else if (dice < 98) this.settle()
    else this.restart()
  }

  private append(index: number): void {
    const entry = { index, term: this.term, body: this.random.bytes(this.random.below(4)).fill(1, 0, 1) }
    if (this.log.append(entry)) this.expected[index] = entry
  }

  /** The head follows the point, but not always before the crash. */
  private settle(): void {
    const { committedPosition } = this.journal
    const target = this.random.between(this.records[0]?.byteOffset ?? committedPosition, committedPosition)
    this.point = decodeSetPoints(encodeSetPoints([this.log.pointAt(target)]))[0]!
    if (this.random.chance(0.7)) this.records = this.records.filter((one) => one.byteOffset + one.length > target)
  }

  private restart(): void {
    this.point = replayed(this.point, this.records)
    this.records = []
    this.log = this.open()
  }

  check(): void {
    const { log, term } = this
    const point = replayed(this.point, this.records)
    expect([point.term, point.vote]).to.deep.equal([term, this.vote])
    expect(point.base.index).to.be.at.most(log.appliedIndex)
    expect(textOf(point.entries)).to.equal(textOf(this.expected.slice(point.base.index + 1, log.lastIndex + 1)))
    // A second crash before the journal is emptied. Its last record may have been in the page cache only.
    const again = replayed(point, this.records.slice(0, -1))
    expect([again.term, again.base.index, textOf(again.entries)]).to.deep.equal([
      term,
      point.base.index,
      textOf(point.entries),
    ])
  }
}

function textOf(entries: readonly SetEntry[]): string {
  return entries.map(({ index, term, body }) => `${index}/${term}:${body.join()}`).join(' ')
}

function replayed(point: SetPoint, records: readonly Uint8Array[]): SetPoint {
  const replay = new SetReplay(point, () => undefined)
  for (const record of records) replay.replay(readSetRecord(record))
  return replay.finish()
}

function play(seed: number): void {
  withSeed(seed, 'npm test -- test/unit/replica-set/set-log.test.ts', (random) => {
    for (let count = 0; count < 40; count++) {
      const history = new LogHistory(random)
      for (let step = 0; step < 100; step++) {
        history.step()
        history.check()
      }
    }
  })
}

describe("a set's log", () => {
  it('comes back whole after a crash at any moment, and after a second one in recovery', () => play(seedOfRun()))

  for (const mistake of ['carried-entry-replaces', 'second-recovery-replays-again'] as const) {
    it(`would not with the mistake ${mistake}`, () => {
      expect(() => withRareMistake(mistake, () => play(1))).to.throw('seed 1')
    })
  }

  it('is refused when an entry is missing', () => {
    const point = { ...firstPoint(4, 1), entries: [{ index: 3, term: 1, body: new Uint8Array(0) }] }
    expect(() => replayed(point, [])).to.throw('the log of replica set 4 lacks entry 1')
  })
})
