/**
 * When a broker counts as cut off, and which brokers Kafka's clients are told about.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { MajorityWatch, type Reach } from '#core/cluster/reports/majority-watch.js'
import { absentListedMs, ListedBrokers } from '#core/cluster/reports/listed-brokers.js'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, id) => id)
const ofThree = (reached: number[], stopped: number[] = []): Reach => ({
  brokers: upTo(3),
  voters: upTo(3),
  reached,
  stopped,
})

/** It has seen all brokers for the five seconds up to time 0. */
function settledWatch(): MajorityWatch {
  const watch = new MajorityWatch(300)
  for (let nowMs = -5000; nowMs <= 0; nowMs += 1000) watch.observe(ofThree([0, 1, 2]), nowMs)
  return watch
}

function verdictOf(reach: Reach): MajorityWatch['minority'] {
  const watch = settledWatch()
  for (const nowMs of [100, 400]) watch.observe(reach, nowMs)
  return watch.minority
}

describe('a broker that watches its majority', () => {
  it('is cut off after the grace, and not any more as soon as it reaches another', () => {
    const watch = settledWatch()
    for (const nowMs of [100, 399]) watch.observe(ofThree([0]), nowMs)
    expect([watch.minority, watch.dueMs]).to.deep.equal([undefined, 400])
    watch.observe(ofThree([0]), 400)
    expect([watch.minority, watch.dueMs]).to.deep.equal([{ brokers: [0], mayOthersWork: true }, undefined])
    watch.observe(ofThree([0, 2]), 401)
    expect(watch.minority).to.equal(undefined)
  })

  it('needs most brokers or most voters', () => {
    const cases = [
      [4, 3, [0, 1], false],
      [4, 3, [0, 3], true],
      [5, 5, [0, 1, 2], false],
      [5, 5, [0, 1], true],
      [2, 1, [0], false],
      [100, 5, upTo(100).slice(3), false],
      [100, 5, [0, 1, 2], false],
      [100, 5, upTo(100).slice(50), true],
    ] as const
    for (const [brokers, voters, reached, isCutOff] of cases) {
      const verdict = verdictOf({ brokers: upTo(brokers), voters: upTo(voters), reached, stopped: [] })
      expect(verdict !== undefined, `${reached} of ${brokers}`).to.equal(isCutOff)
    }
  })

  it('knows that nobody else works once too many are stopped', () => {
    expect(verdictOf(ofThree([0], [1]))).to.include({ mayOthersWork: false })
  })

  it('gives its links time after a start and after a pause, but keeps a verdict', () => {
    for (const watch of [new MajorityWatch(300), settledWatch()]) {
      for (const nowMs of [9000, 10_000, 11_000]) watch.observe(ofThree([0]), nowMs)
      expect([watch.minority, watch.dueMs]).to.deep.equal([undefined, 11_300])
      for (const nowMs of [11_300, 20_000]) watch.observe(ofThree([0]), nowMs)
      expect(watch.minority).not.to.equal(undefined)
    }
  })
})

describe('the brokers that are listed for Kafka clients', () => {
  const kafka = { internal: { host: 'b', port: 9092 } }
  const up = { brokerId: 1, isUp: true, kafka }
  const down = { brokerId: 1, isUp: false, kafka: undefined }
  const away = { ...up, isUp: false }
  let listed: ListedBrokers
  beforeEach(() => {
    listed = new ListedBrokers()
    listed.update([up], false, 0)
  })

  it('keep one that is down or starting for a while, and for as long as this broker is cut off', () => {
    expect(listed.update([down], false, absentListedMs - 1)).to.deep.equal([away])
    expect(listed.update([{ ...down, isUp: true }], false, absentListedMs - 1)).to.deep.equal([away])
    expect(listed.update([down], false, absentListedMs)).to.deep.equal([])
    expect(listed.update([down], true, absentListedMs)).to.deep.equal([away])
  })

  it('forget one that was removed', () => {
    listed.update([], false, 1)
    expect(listed.update([down], false, 2)).to.deep.equal([])
  })

  it('are passed on to a broker that has just started, with their age', () => {
    const started = new ListedBrokers()
    for (const known of [[{ brokerId: 1, kafka: 7 }], listed.known(10_000)]) started.inherit(known, 0)
    expect(started.update([down], false, absentListedMs - 10_001)).to.deep.equal([away])
    expect(started.update([down], false, absentListedMs - 10_000)).to.deep.equal([])
  })
})
