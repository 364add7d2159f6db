/**
 * The checker of records finds each kind of damage, and the soak counts lost seconds as its page says.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { compareRestored, countFlow, countLane, type Held, keyCount, type Rules } from '../../chaos/checker.js'
import { costOf, lostPerYear, uptimeText } from '../../chaos/soak/downtime.js'
import { judgeDisk, withoutDips } from '../../chaos/soak/growth.js'
import { lanes } from '../../chaos/soak/lanes.js'
import { type Episode, Ledger } from '../../chaos/ledger.js'
import { judgeFlat } from '../../chaos/soak-judge.js'

const fault: Episode = { kind: 'kill', text: 'kill', startMs: 0, endMs: 60_000 }

/** Ten records a second, each acknowledged and read after `waitMs`. */
function history(count: number, waitMs = (_id: number) => 5): { ledger: Ledger; held: Held[] } {
  const ledger = new Ledger(8)
  const held = Array.from({ length: count }, (_, id) => {
    const value = ledger.valueOf(id)
    ledger.sentAtMs.push(100 * id)
    ledger.take(`stored ${id} 0 ${id}`, 100 * id + 1)
    ledger.take(`end topic 0 ${id} 1 ${value}`, 100 * id + waitMs(id))
    return { partition: 0, offset: id, key: `key-${id % keyCount}`, value }
  })
  return { ledger, held }
}

function problemsOf(lane: Rules, damage: (held: Held[], ledger: Ledger) => unknown, episodes: Episode[] = []): string {
  const { ledger, held } = history(keyCount + 5)
  damage(held, ledger)
  return countLane(lane, ledger, held, episodes).problems.join('; ')
}

describe('the checker of records', () => {
  const storeAgain = (held: Held[]) => held.push({ ...held[9]!, offset: 900 })

  it('imports nothing of the product', () => {
    const files = ['checker', 'ledger', 'soak/downtime', 'soak/lanes', 'soak/read-back']
    const sources = files.map((name) => readFileSync(`test/chaos/${name}.ts`, 'utf8')).join('')
    const imported = Array.from(sources.matchAll(/from '(.*)'/g), ([, path]) => path!)
    const isAllowed = (path: string) => /^node:|^\.\.?\/(checker|ledger|lanes)\.js$/.test(path)
    expect(imported.filter((path) => !isAllowed(path))).to.deep.equal([])
  })

  it('finds a record that is lost, repeated, moved, changed or never read', () => {
    const { go } = lanes
    expect(problemsOf(go, () => {})).to.equal('')
    expect(problemsOf(go, (held) => held.splice(7, 1))).to.equal('1 lost, beginning with 7')
    expect(problemsOf(go, storeAgain, [fault])).to.equal('1 repeated, beginning with 9')
    expect(problemsOf(go, (held) => (held[7] = { ...held[7]!, partition: 1 }))).to.equal('1 moved, beginning with 7')
    expect(problemsOf(go, (held) => (held[7] = { ...held[7]!, value: '7~' }))).to.include('1 never written')
    expect(problemsOf(go, (_, ledger) => (ledger.readAtMs[7] = undefined))).to.equal('1 never read, beginning with 7')
  })

  it('finds a skipped offset, an offset that was given twice, and an aborted record', () => {
    const dense = { promise: 'log', denseFrom: 0 } as const
    expect(problemsOf(dense, (held) => held.splice(7, 1))).to.include('1 offsets skipped or repeated, beginning with 7')
    expect(problemsOf(dense, (_, ledger) => ledger.store(3, { partition: 0, offset: 2 }))).to.include('1 given the')
    expect(problemsOf(dense, (_, ledger) => ledger.aborted.add(7))).to.equal('1 aborted, but visible, beginning with 7')
  })

  it('lets retention remove only the records below the log start', () => {
    const retained = { promise: 'log', denseFrom: 5 } as const
    const withoutOffset = (id: number) => (held: Held[], ledger: Ledger) => {
      ledger.store(id, { partition: 0, offset: -1 })
      held.splice(0, Infinity, ...held.filter(({ offset }) => offset >= 5 && offset !== id))
    }
    expect(problemsOf(retained, (held) => held.splice(0, 5))).to.equal('')
    expect(problemsOf(retained, (held) => held.splice(0, 6))).to.include('1 lost, beginning with 5')
    expect(problemsOf(retained, withoutOffset(3))).to.equal('')
    expect(problemsOf(retained, withoutOffset(keyCount + 4))).to.equal(`1 lost, beginning with ${keyCount + 4}`)
  })

  it("finds a key's records out of order, except behind a flow's merge", () => {
    expect(problemsOf(lanes.connector, (held) => held.reverse())).to.include('5 out of order')
    expect(problemsOf(lanes.flow, (held) => held.reverse())).to.equal('')
  })

  it('allows the repeats of librdkafka and of groups only during a fault', () => {
    expect(problemsOf(lanes.librdkafka, storeAgain, [fault])).to.equal('')
    expect(problemsOf(lanes.librdkafka, storeAgain)).to.equal('1 repeated, beginning with 9')
    const readAgain = (_: Held[], ledger: Ledger) => ledger.take(`end topic 0 3 1 ${ledger.valueOf(3)}`, 5000)
    expect(problemsOf(lanes.java, readAgain, [fault])).to.equal('')
    expect(problemsOf(lanes.java, readAgain)).to.equal('1 read again without a fault')
  })

  it('lets compaction remove only records that a later one replaces', () => {
    expect(problemsOf(lanes.compacted, (held) => held.splice(0, 5))).to.equal('')
    expect(problemsOf(lanes.compacted, (held) => held.splice(0, 6))).to.equal('1 lost, beginning with 5')
    expect(problemsOf(lanes.compacted, (held) => held.pop())).to.equal(`1 lost, beginning with ${keyCount + 4}`)
  })

  it("finds a flow's count that skips", () => {
    const records = (...counts: number[]) =>
      counts.map((count, offset) => ({ partition: 0, offset, key: '4', value: JSON.stringify({ count }) }))
    expect(countFlow(records(1, 2, 3))).to.deep.equal([])
    expect(countFlow(records(1, 3))).to.deep.equal(['customer 4 has the count 3 where 2 is due'])
  })

  it('finds a restore with a record less or more', () => {
    const { held } = history(keyCount + 5)
    expect(compareRestored(lanes.go, held, held.slice(1))).to.have.length(1)
    expect(compareRestored(lanes.go, held.slice(0, -1), held)).to.have.length(1)
    expect(compareRestored(lanes.compacted, held, held.slice(5))).to.deep.equal([])
    expect(compareRestored(lanes.compacted, held, held.slice(6))).to.have.length(1)
  })

  it('counts each second with a late or failed record once, for the fault in which it was sent', () => {
    const { ledger } = history(1000, (id) => ({ 11: 1001, 12: 2500, 25: 1000, 31: 1200, 900: 1500 })[id] ?? 5)
    ledger.take('failed 55 TIMED_OUT', 9000)
    expect(costOf([ledger, ledger], [fault], fault)).to.deep.equal({ lostSeconds: 3, longestWaitMs: 2500 })
    expect(costOf([ledger], [fault], undefined)).to.deep.equal({ lostSeconds: 1, longestWaitMs: 1500 })
    const costs = [1, 4].map((lostSeconds) => ({ lostSeconds, longestWaitMs: 0 }))
    expect(lostPerYear([{ perYear: 12, costs }])).to.equal(30)
    expect([315, 316].map(uptimeText)).to.deep.equal(['99.9990 %', '99.9989 %'])
  })

  it("finds leaked files, but takes no fault's dip for the level", () => {
    const usual = { residentMiB: 400, segmentsRead: 0, threads: 20, p99Ms: 0 }
    const judge = (filesAt: (at: number) => number) => () =>
      judgeFlat(withoutDips(Array.from({ length: 60 }, (_, at) => ({ ...usual, openFiles: filesAt(at) }))), true)
    expect(judge((at) => (at >= 15 && at < 30 ? 226 : 274))).not.to.throw()
    expect(judge((at) => 274 + at)).to.throw('not flat: openFiles')
  })

  it('lets a folder grow only by its load', () => {
    const overTwoHours = (name: string, endMiB: number) =>
      judgeDisk(
        Array.from({ length: 120 }, (_, at) => ({ atMs: at * 60_000, disks: [{ [name]: (endMiB * at) / 120 }] })),
      )
    expect(overTwoHours('shop.go', 100)).to.deep.equal([])
    expect(overTwoHours('shop.go', 200)).to.have.length(1)
    expect(overTwoHours('shop.tiered', 100)).to.have.length(1)
  })
})
