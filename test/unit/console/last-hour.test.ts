/**
 * The last hour: figures by time, the lines that are drawn of them, and the verdict.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type BrokerState, diskFullInMs, type Uncertainty, verdictOf } from '../../../console/overview/verdict.js'
import { barScale, barsPath, highestOf, linePath, roundScale } from '../../../console/store/charts.js'
import { Figures, slotMs } from '../../../console/store/figures.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import { clusterWithout } from '../../support/cluster-documents.js'

const startMs = 1_800_000_000_000

function sampleOf(index: number, changes: Partial<HistorySample> = {}): HistorySample {
  return {
    timeMs: startMs + (index + 1) * slotMs,
    spanMs: slotMs,
    writtenPerS: 100,
    writtenBytesPerS: 1000,
    readPerS: 0,
    readBytesPerS: 0,
    refused: 0,
    produceP50Ms: 1,
    produceP99Ms: 2,
    commitP50Ms: 1,
    commitP99Ms: 2,
    connections: 3,
    ringShare: 0,
    lateP99Ms: 1,
    collectionShare: 0,
    cpuShare: 0.1,
    residentBytes: 1,
    diskFreeBytes: 1e9,
    shards: [],
    ...changes,
  }
}

const state: BrokerState = {
  problem: null,
  damagedSegments: 0,
  tlsExpiresAtMs: undefined,
  connections: 3,
  maxConnections: 100,
}

describe('Figures', () => {
  it('gives the value of the 20 seconds that a moment is in, and none where the broker was down', () => {
    const figures = new Figures()
    figures.add(sampleOf(0, { connections: 7 }))
    figures.add(sampleOf(2, { connections: 9, commitP99Ms: -1 }))
    const at = (slot: number) => figures.at('connections', startMs + slot * slotMs + 1)
    expect([at(0), at(1), at(2), at(3)]).to.deep.equal([7, Number.NaN, 9, Number.NaN])
    expect(figures.at('commitP99Ms', startMs + 2 * slotMs)).to.deep.equal(Number.NaN)
  })

  it('puts a sample that ends a little late into the time that it covers', () => {
    const figures = new Figures()
    figures.add(sampleOf(0, { timeMs: startMs + slotMs + 7, connections: 7 }))
    expect(figures.at('connections', startMs + 1)).to.equal(7)
  })

  it('has the mean rate and the highest latency of a time that is not over, until the broker has counted it', () => {
    const figures = new Figures()
    const timeMs = startMs + 5000
    for (const [index, readPerS] of [100, 900, 200].entries()) {
      figures.addNow(sampleOf(0, { timeMs: timeMs + index * 1000, readPerS, produceP99Ms: 40 - index }))
    }
    expect(figures.at('readPerS', timeMs)).to.be.closeTo(400, 1e-9)
    expect(figures.at('produceP99Ms', timeMs)).to.equal(40)
    figures.add(sampleOf(0, { produceP99Ms: 12 }))
    expect(figures.at('produceP99Ms', timeMs)).to.equal(12)
  })
})

describe('charts of the last hour', () => {
  const range = { fromMs: 0, toMs: 100 }
  const series = (timeMs: number) => (timeMs > 40 && timeMs < 60 ? Number.NaN : timeMs)

  it('leave a gap where nothing is known', () => {
    const path = linePath(series, range, 20, { low: 0, high: 100 })
    expect(path).to.equal('M100.0 90.0L300.0 70.0M700.0 30.0L900.0 10.0L1000.0 0.0')
    expect(linePath(series, range, 20, { low: 0, high: 100 }, true)).to.match(/^M100.*V100H100\.0ZM700.*V100H700\.0Z$/)
    expect(highestOf(series, range, 20)).to.equal(100)
    expect(highestOf(() => Number.NaN, range, 20)).to.equal(0)
  })

  it('end their axes at round values', () => {
    expect([0, 3, 101, 7100].map((high) => roundScale(high))).to.deep.equal([1, 4, 200, 8000])
  })

  it('draw no bar for nothing, and a visible one for little', () => {
    const bars = { stepMs: 50, high: 1000, base: 50, height: 50 }
    expect(barsPath((timeMs) => (timeMs < 50 ? 0 : 1), range, bars)).to.equal('M500.0 50.0V48.5H810.0V50.0Z')
  })
})

describe('the bars of the tape', () => {
  const range = { fromMs: 0, toMs: 1000 }

  it('are cut where a burst would hide the rest of the hour', () => {
    const written = () => 100
    const read = (timeMs: number) => (timeMs > 500 && timeMs < 510 ? 90_000 : 50)
    expect(barScale([written, read], range, 10)).to.deep.equal([100, 200])
    const path = barsPath(read, range, { stepMs: 10, high: 200, base: 0, height: -100 })
    expect(path.split('Z').filter((bar) => bar.startsWith('M500.0'))).to.deep.equal([
      'M500.0 0.0V80.0H506.2V0.0',
      'M500.0 88.0V100.0H506.2V88.0',
    ])
  })

  it('have the whole scale when nothing is usual', () => {
    const once = (timeMs: number) => (timeMs > 500 && timeMs < 510 ? 7 : 0)
    expect(barScale([once, () => Number.NaN], range, 10)).to.deep.equal([7, 0])
  })
})

describe('the verdict', () => {
  const hour = (changes: (index: number) => Partial<HistorySample> = () => ({})) =>
    Array.from({ length: 180 }, (_, index) => sampleOf(index, changes(index)))
  const nowMs = startMs + 180 * slotMs

  it('has nothing to say when all is well', () => {
    expect(verdictOf(hour(), state, [], nowMs)).to.deep.equal({
      sentence: 'Everything flows.',
      tone: '',
      call: '',
      concerns: [],
    })
    const quiet = hour(() => ({ writtenPerS: 0 }))
    expect(verdictOf(quiet, state, [], nowMs).sentence).to.equal('All is quiet.')
  })

  it('does not say that everything flows while groups are behind', () => {
    const groupOf = (name: string) => ({ name, href: '', fact: '8 m behind', detail: 'Its member is slow', sinceMs: 0 })
    const { sentence, call } = verdictOf(hour(), state, [groupOf('invoicing')], nowMs)
    expect(`${sentence} ${call}`).to.equal('invoicing is behind. One thing needs a look.')
    expect(verdictOf(hour(), state, [groupOf('a'), groupOf('b')], nowMs).sentence).to.equal('Two groups are behind.')
  })

  it('gives no all-clear while the groups have not been looked at, or can not be', () => {
    const sentenceOf = (doubt: Uncertainty) => verdictOf(hour(), state, doubt, nowMs).sentence.replaceAll('\u202f', ' ')
    expect(sentenceOf({ why: 'waiting' })).to.equal('Looking at the groups …')
    expect(sentenceOf({ why: 'no right' })).to.equal('Records flow. Your token sees no groups.')
    expect(sentenceOf({ why: 'no right', sees: 'own topics' })).to.match(/^Records flow in your topics\./)
    expect(sentenceOf({ why: 'unread', group: 'old', behindMs: 50_000 })).to.equal(
      'old has no members, and is 50 s behind.',
    )
    expect(sentenceOf({ why: 'failed', detail: 'no coordinator' })).to.equal('The groups can’t be checked.')
    expect(sentenceOf({ why: 'trailing', group: 'shipping', behindMs: 110_000 })).to.equal(
      'shipping is 1 m 50 s behind.',
    )
  })

  it('begins with the worst trouble, in its colour', () => {
    const withoutOne = { ...state, cluster: clusterWithout(2) }
    const stopped = { name: 'billing', href: '', fact: '', detail: '', sinceMs: 0, hasStopped: true }
    expect(verdictOf(hour(), withoutOne, [], nowMs)).to.include({ sentence: 'Broker 2 is down.', tone: 'warn' })
    expect(verdictOf(hour(), withoutOne, [stopped], nowMs)).to.include({
      sentence: 'billing has stopped at a record that fails.',
      tone: 'bad',
    })
  })

  it('does not say that everything flows while a transaction holds up readers', () => {
    const { sentence, call } = verdictOf(hour(), { ...state, transactionWaitMs: 120_000 }, [], nowMs)
    expect(`${sentence} ${call}`).to.equal('Readers wait for an open transaction. One thing needs a look.')
  })

  it('names what needs a look, with its reason and since when', () => {
    const samples = hour((index) => ({
      diskFreeBytes: 1e9 - index * 1e6,
      refused: index === 90 ? 3 : 0,
      lateP99Ms: index >= 170 ? 250 : 1,
    }))
    const { sentence, call, concerns } = verdictOf(samples, state, [], nowMs)
    expect(`${sentence} ${call}`).to.equal('Everything flows. Three things need a look.')
    expect(concerns.map(({ name, fact, sinceMs }) => [name, fact.replaceAll('\u202f', ' '), sinceMs])).to.deep.equal([
      ['Disk', 'full in 4 h', 0],
      ['Writes', '3 requests refused', samples[90]!.timeMs],
      ['Main thread', '250 ms late', samples[170]!.timeMs],
    ])
    expect(diskFullInMs(samples.slice(0, 3))).to.equal(Infinity)
  })

  it('lets pass what is over within a minute', () => {
    const samples = hour((index) => ({ lateP99Ms: index >= 178 ? 250 : 1 }))
    expect(verdictOf(samples, state, [], nowMs).concerns).to.deep.equal([])
  })

  it('begins with a broker that is not ready', () => {
    const problem = { message: 'the disk is full', remedy: 'Delete something.' }
    const verdict = verdictOf(hour(), { ...state, problem, tlsExpiresAtMs: nowMs + 5 * 86_400_000 }, [], nowMs)
    expect(verdict.sentence).to.equal('The broker is not ready.')
    expect(verdict.concerns.map(({ name }) => name)).to.deep.equal(['Broker', 'TLS certificate'])
  })
})
