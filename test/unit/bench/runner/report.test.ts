/**
 * Aims are judged by the median of rounds, ratios within each round, and no aim is met that was not measured.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { probeNames } from '../../../../bench/fairness/quiet-client.js'
import { judge } from '../../../../bench/report/aims.js'
import { rendered } from '../../../../bench/report/pages.js'
import { figuresTable, spreadText } from '../../../../bench/report/tables.js'
import { type Figures, rowsOf, type Sample } from '../../../../bench/runner/benchmark.js'
import { catalog, loadBenchmark, planOf } from '../../../../bench/runner/catalog.js'
import type { Results } from '../../../../bench/runner/results.js'

const { plan } = await planOf(['single'])
const rows = rowsOf(plan)

function resultsOf(samples: readonly Sample[]): Results {
  const head = { command: ['single', '--rounds', '3'], release: '9.9.9', startedAt: '2026-01-01T00:00:00.000Z' }
  return { ...head, machine: 'a machine', subjects: plan.subjects, samples }
}

function rounds(row: string, subject: string, ...all: Figures[]): Sample[] {
  return all.map((figures, index) => ({ round: index + 1, row, subject, figures }))
}

const rates = (row: string, subject: string, ...values: number[]) =>
  rounds(row, subject, ...values.map((recordsPerSecond) => ({ recordsPerSecond })))

function judged(samples: readonly Sample[], wanted: RegExp) {
  return judge(rows, resultsOf(samples)).find((one) => wanted.test(one.wanted))
}

describe('the aims of a benchmark', () => {
  it('compare with a peer in the same round, and take the median of those ratios', () => {
    const own = rates('produce-100', 'streambus', 3e6, 1.4e6, 4e6)
    const peer = rates('produce-100', 'kafka', 1e6, 0.4e6, 1e6)
    expect(judged([...own, ...peer], /at least 2\.5 x Kafka 4/)).to.deep.include({
      values: [3, 3.5, 4],
      verdict: 'met',
    })
  })

  it('say by how much one is missed', () => {
    expect(judged(rates('replay-100', 'streambus', 3e6), /4 M/)!.verdict).to.equal('missed by 25 %')
    const late = rounds('one-at-a-time', 'streambus', { p99Ms: 5 })
    expect(judged(late, /P99/)!.verdict).to.equal('missed by a factor of 5')
  })

  it('have no verdict without a figure: after a failed run, a void one, or without the peer', () => {
    const samples: Sample[] = [
      { round: 1, row: 'replay-100', subject: 'streambus', failed: 'it ended with 1' },
      { round: 1, row: 'one-at-a-time', subject: 'streambus', failed: 'late', isVoid: true },
      ...rates('produce-100', 'streambus', 5e6),
    ]
    expect(judge(rows, resultsOf(samples))).to.deep.equal([])
    expect(figuresTable(rows, resultsOf(samples)))
      .to.contain('1 of 1 runs failed')
      .and.contain('1 of 1 runs void')
  })

  it('are missed at a rate that was not kept, whatever the latency', () => {
    const slow = rounds('rate-50k-p1', 'streambus', { wantedRate: 50_000, recordsPerSecond: 31_000, p99Ms: 0.1 })
    expect(judged(slow, /P99,/)!.verdict).to.equal('missed: only 31,000 records/s')
  })

  it('compare the rate that was reached with what was asked for, in each round and in the median', () => {
    const asked = (wantedRate: number, recordsPerSecond: number) => ({ wantedRate, recordsPerSecond, p99Ms: 0.1 })
    const half = (...all: Figures[]) => judged(rounds('half', 'streambus', ...all), /P99,/)!.verdict
    expect(half(asked(6e5, 6e5), asked(7e5, 7e5), asked(8e5, 7e5))).to.equal('met')
    expect(half(asked(6e5, 5e5), asked(7e5, 7e5), asked(8e5, 7.5e5))).to.equal('missed: only 700,000 records/s')
    expect(half(asked(6e5, 6e5), asked(7e5, 6e5), asked(8e5, 8e5))).to.equal('missed: only 600,000 records/s')
  })

  it('count pauses a minute over all rounds, and the longest of them all', () => {
    const gc = (shardGcPausesOver1Ms: number, shardGcLongestMs: number) => ({
      seconds: 6,
      shardGcPausesOver1Ms,
      shardGcLongestMs,
    })
    const samples = rounds('half', 'streambus', gc(0, 1), gc(1, 2), gc(0, 7))
    expect(judged(samples, /pauses over 1 ms/)!.values[0]).to.be.closeTo((1 / 18) * 60, 1e-9)
    expect(judged(samples, /longest/)!.values).to.deep.equal([7])
  })

  it('compare ws with uws', () => {
    const samples = [...rates('produce-100', 'streambus', 2e6), ...rates('produce-100', 'streambus-ws', 1e6)]
    expect(judged(samples, /0\.9/)!.verdict).to.equal('missed by 44.4 %')
  })

  it('name rows, subjects and figures that exist, in every benchmark', async () => {
    for (const name of Object.keys(catalog)) {
      if ((await loadBenchmark(name)).operands !== undefined) continue
      const { plan: one } = await planOf([name])
      const ids = rowsOf(one).map(({ id }) => id)
      expect(new Set(ids).size, name).to.equal(ids.length)
      for (const row of rowsOf(one)) {
        expect(one.subjects, row.id).to.include.keys(...row.subjects)
        expect(Object.values(row.figures), row.id).not.to.include(undefined)
        for (const { figure, over } of row.aims ?? []) {
          expect(row.figures, row.id).to.include.keys(figure)
          expect(ids).to.include(over?.row ?? row.id)
          expect(one.subjects).to.include.keys(over?.subject ?? 'streambus')
        }
      }
    }
  })
})

describe('the table of a benchmark', () => {
  it('writes the median with the lowest and the highest, in three digits', () => {
    expect(spreadText([999_900, 0.12345, 12_345])).to.equal('12,300 (0.123 to 1 M)')
    expect([spreadText([2]), spreadText([])]).to.deep.equal(['2', '-'])
  })

  it('marks a peer that beats StreamBus, by a higher rate or a lower latency', () => {
    const samples = [
      ...rounds('rate-10k-p1', 'streambus', { p50Ms: 1, p99Ms: 5, recordsPerSecond: 10 }),
      ...rounds('rate-10k-p1', 'streambus-ws', { p99Ms: 4 }),
      ...rounds('rate-10k-p1', 'kafka', { p50Ms: 2, p99Ms: 3, recordsPerSecond: 11 }),
    ]
    expect(figuresTable(rows, resultsOf(samples)).match(/\*\*.*?\*\*/g)).to.deep.equal(['**3**', '**11**'])
  })

  it('marks no peer whose lead is too small to be printed', () => {
    const samples = [...rates('produce-100', 'streambus', 10_001), ...rates('produce-100', 'kafka', 10_002)]
    expect(figuresTable(rows, resultsOf(samples))).to.contain('| 10,000 | 10,000 |')
  })

  it('marks no peer for a figure that only describes the run', async () => {
    const samples = [
      ...rounds('100-default', 'streambus', { compilingPercent: 4 }),
      ...rounds('100-default', 'kafka', { compilingPercent: 2 }),
    ]
    const { plan } = await planOf(['kafka'])
    expect(figuresTable(rowsOf(plan), resultsOf(samples))).to.contain('| JVMs compiling, % of a core | 4 | 2 |')
  })

  it("shows our share of the machine's limits, and none for a peer", () => {
    const samples = [
      ...rates('produce-1k', 'streambus', 102_400),
      ...rates('produce-1k', 'kafka', 1000),
      ...rounds('raw-segment', 'machine', { mebibytesPerSecond: 400 }),
      ...rounds('rate-10k-p1', 'streambus', { p50Ms: 0.6 }),
      ...rounds('raw-journal-10k', 'machine', { p50Ms: 0.2 }),
    ]
    expect(figuresTable(rows, resultsOf(samples)))
      .to.contain("| % of the disk's 400 MiB/s | 25 | - |")
      .and.contain("| times the disk's P50 of 0.2 ms | 3 | - |")
      .and.not.contain('loopback')
  })

  it('says which cells had fewer rounds', () => {
    const samples = [...rates('produce-100', 'streambus', 5, 5, 5), ...rates('produce-100', 'nats', 1, 1)]
    expect(figuresTable(rows, resultsOf(samples))).to.contain('| 5 (5 to 5) | 1 (1 to 1); 2 rounds |')
  })

  it('says beside a latency that the rate was not kept', () => {
    const samples = rounds('rate-10k-p1', 'nats', { p99Ms: 3, wantedRate: 10_000, recordsPerSecond: 1500 })
    expect(figuresTable(rows, resultsOf(samples))).to.contain('| P99, ms | 3, at 1,500/s |')
  })
})

describe('the pages with results', () => {
  const marked = (name: string, text = '') => `<!-- measured: ${name} -->\n${text}<!-- end of measured -->\n`
  const saved = (name: string) => (name === 'single' ? resultsOf(rates('produce-100', 'streambus', 2e6)) : undefined)

  it('change between the markers only, and name command, release and machine', async () => {
    const made = await rendered(`before\n${marked('single', 'stale\n')}after\n`, saved)
    expect(made).to.match(/^before\n<!-- measured: single -->\n[^]*\| 2 M \|\n\n.*\n<!-- end of measured -->\nafter\n$/)
    expect(made).to.match(/`npm run bench -- single --rounds 3`.* StreamBus 9.9.9 on a machine/)
    expect(made).not.to.contain('stale')
    expect(await rendered(made, saved)).to.equal(made)
  })

  it('name the machine once, where a page has a place for it', async () => {
    const made = await rendered(marked('machine') + marked('single'), saved)
    expect(made.split('a machine')).to.have.length(2)
    expect(made).to.contain(marked('machine', 'StreamBus 9.9.9 on a machine.\n'))
  })

  it('give a benchmark without results its command, and no table', async () => {
    const line = 'This release was not measured. Run `npm run bench -- keys`.\n'
    expect(await rendered(marked('keys'), saved)).to.equal(marked('keys', line))
  })

  it('have no aims, and say if the run ended early', async () => {
    const samples = [...rates('produce-100', 'streambus', 3e6), ...rates('produce-100', 'kafka', 1e6)]
    expect(await rendered(marked('single'), () => ({ ...resultsOf(samples), isUnfinished: true })))
      .to.contain('The run ended early.')
      .and.not.match(/at least|\bmet\b|missed/)
  })

  const readme = (...samples: Sample[]) =>
    rendered(marked('readme'), (name) => (name === 'single' ? resultsOf(samples) : undefined))
  const thrice = (row: string, subject: string, figures: Figures) => rounds(row, subject, figures, figures, figures)

  it('give the README medians on ws, of three rounds or more, and the lead within a round', async () => {
    const made = await readme(
      ...rates('produce-100', 'streambus', 900, 900, 900),
      ...rates('produce-100', 'streambus-ws', 100, 300, 200),
      ...rates('produce-100', 'kafka', 9, 9, 9),
      ...rates('produce-100', 'kafka-large', 200, 100, 50),
      ...rates('consume-100-decoded', 'kafka', 7, 7),
    )
    expect(made).to.contain('records/s | 200 | 100 | 3 (0.5 to 4) |').and.not.contain('Consume')
    expect(made).not.to.contain('†')
  })

  it("say in the README where Kafka wasn't warm, and hide a latency whose rate wasn't kept", async () => {
    const made = await readme(
      ...thrice('rate-10k-p1', 'kafka', { p99Ms: 4, compilingPercent: 30 }),
      ...thrice('rate-10k-p1', 'streambus-ws', { p99Ms: 3880, wantedRate: 10_000, recordsPerSecond: 4320 }),
    )
    expect(made).to.contain('| reached only 4,320/s | 4 † |').and.contain('still compiling')
  })

  it('shorten the floods to the middle one and the worst, by their slowest kind of request', async () => {
    const [first, second] = probeNames
    const flood = (id: string, p99Ms: number) => thrice(id, 'streambus', { [first]: 1, [second]: p99Ms, usualMs: 8 })
    const samples = [...flood('bulk', 70), ...flood('huge', 400), ...flood('json', 30)]
    expect(await rendered(marked('fairness'), () => ({ ...resultsOf(samples), command: ['fairness'] })))
      .to.contain('| no flood | the slowest P99, ms | 8 |')
      .and.contain('| the middle one of 3 floods | the slowest P99, ms | 70 (70 to 70) |')
      .and.contain('| the worst: batches of 15 MiB | the slowest P99, ms | 400 (400 to 400) |')
  })

  it('refuse a marker that names no benchmark', async () => {
    expect(await rendered(marked('nothing')).catch((error: Error) => error.message)).to.contain('names nothing')
  })
})
