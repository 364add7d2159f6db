/**
 * The checker of histories accepts what a log may do, and rejects the smallest thing that it may not.
 * Runs on: the test process, where Go is installed.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { exportHistories, type Operation } from '#src/tools/chaos/history.js'
import { judgeHistories } from '../support/porcupine.js'

/** Record n is sent at 10 n, and acknowledged at offset n at 10 n + 25. */
const ids = Array.from({ length: 600 }, (_, id) => id)
const appends = ids.map((id): Operation => ({ op: 'append', id, call: 10 * id, return: 10 * id + 25, offset: id }))
const read = (call: number, offset: number) => ({ broker: 0, call, return: call + 1, offset })
const latest = (call: number, offset: number): Operation => ({ op: 'latest', ...read(call, offset) })
const fetched = (call: number, offset: number, found: number[]): Operation => ({
  op: 'fetch',
  ...read(call, offset),
  ids: found,
})
const unknown: Operation = { op: 'append', id: 900, call: 50 }
const ending = (log: number[], ...more: Operation[]) => [
  ...appends,
  ...more,
  latest(9000, log.length),
  fetched(9002, 0, log),
]

const accepted = {
  'reads that overlap with appends': ending(ids, latest(2560, 254), latest(2562, 257)),
  'a follower that is far behind': ending(ids, fetched(5000, 3, [3, 4])),
  'an unanswered append that took effect much later': ending([...ids, 900], unknown),
  'an unanswered append that took no effect': ending(ids, unknown),
}

const rejected = {
  'one lost record': ending(ids.filter((id) => id !== 300)),
  'one lost record at the end': ending(ids.slice(0, -1)),
  'one record that another replaced': ending(
    ids.map((id) => (id === 300 ? 900 : id)),
    unknown,
  ),
  'a duplicate': ending([...ids, 599]),
  'a duplicate of an unanswered append': ending([...ids, 900, 900], unknown),
  'a stale read at the leader': ending(ids, latest(1026, 100)),
  'a stale read at the end of a window': ending(ids, latest(2570, 256), latest(2572, 255)),
  'a read of a record that disappears': ending(ids, unknown, fetched(7000, 600, [900])),
  'a read of a record before it was sent': ending(ids, fetched(100, 400, [400])),
  'an end that the log never reached': ending(ids, latest(7000, 1024)),
}

describe('Porcupine', () => {
  const cases = { ...accepted, ...rejected, unfinished: appends }
  let verdicts: string[] | undefined
  const verdictOn = (name: string) => verdicts![Object.keys(cases).indexOf(name)]

  before(function () {
    const folder = mkdtempSync(join(tmpdir(), 'streambus-histories-'))
    verdicts = judgeHistories(exportHistories(Object.values(cases), folder))
    rmSync(folder, { recursive: true })
    if (verdicts !== undefined) return
    this.skip()
  })

  for (const name of Object.keys(accepted)) {
    it(`accepts ${name}`, () => void expect(verdictOn(name)).to.match(/^linearizable/))
  }

  for (const name of Object.keys(rejected)) {
    it(`rejects ${name}`, () => void expect(verdictOn(name)).to.match(/^NOT linearizable/))
  }

  it('gives no verdict without a last read of everything', () => {
    expect(verdictOn('unfinished')).to.match(/^incomplete/)
  })
})
