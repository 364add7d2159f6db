/**
 * What a broker remembers of writers, readers and flows, and which part of it a map shows.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { WriteCounters } from '#core/frontend/figures/write-counters.js'
import { readingOf } from '#core/frontend/groups/reading.js'
import { connectorStateText, connectorSummaryOf } from '#core/frontend/pipeline/connector-summary.js'
import { byFlow, FlowReports, flowSummaryOf } from '#core/frontend/pipeline/flow-reports.js'
import { defaultCentre, neighbourhoodOf } from '#core/frontend/pipeline/neighbourhood.js'
import { PipelineGraph } from '#core/frontend/pipeline/pipeline-graph.js'
import { Writers } from '#core/frontend/pipeline/writers.js'
import { flowReport } from '../../support/pipeline.js'

const writer = (name: string, clientName = '') => ({ principal: { name }, clientName })
const hourMs = 3_600_000

describe("a broker's list of writers", () => {
  it('has the rate of the last seconds, and the refusals of the last hour', () => {
    const counters = new WriteCounters()
    const writers = new Writers(counters, 0)
    counters.add(writer('ann', 'till'), 'orders', 100)
    counters.refuse(writer('ann', 'till'), 'orders', 'INVALID_RECORD', () => 'no key')
    writers.look(2000)
    expect(writers.rows(3000)[0]).to.include({ user: 'ann', perS: 50, refused: 1, refusedAgeMs: 1000 })
    writers.look(4000)
    expect(writers.rows(4000)[0]).to.include({ perS: 25, message: 'no key' })
    counters.add(writer('ann', 'till'), 'orders', 1)
    writers.look(hourMs + 3000)
    expect(writers.rows(hourMs + 3000)[0]).to.include({ refused: 0, message: '' })
    writers.look(3 * hourMs)
    expect(writers.rows(3 * hourMs)).to.eql([])
  })

  it('forgets the quietest writers', () => {
    const counters = new WriteCounters()
    const writers = new Writers(counters, 0)
    for (const round of [1, 2]) {
      counters.add(writer('steady'), 'orders', 1)
      for (let count = 0; count < 11_000; count++) counters.add(writer('many', `${round} ${count}`), 'orders', 1)
      writers.look(2000 * round)
    }
    const rows = writers.rows(4000)
    expect(rows).to.have.length(fixedLimits.pipelineWriters)
    expect(rows.filter(({ client }) => !client.startsWith('2 ')).map(({ user }) => user)).to.eql(['steady'])
  })
})

describe("a group's reading of a topic", () => {
  const after = (offsets: number[], lagMs: number, memberId = 'm') =>
    offsets.reduce(
      (before, committedOffset, index) =>
        readingOf(
          [{ partition: 0, committedOffset, logStartOffset: 0, lagMs, memberId }],
          committedOffset - (before?.offsets[0] ?? committedOffset),
          before,
          10_000 * index,
        ),
      undefined,
    )

  it('is stalled only if records have waited, and nothing was committed', () => {
    expect(after([0, 10, 20, 30], 60_000)).to.include({ perS: 1, stall: '' })
    expect(after([5, 5, 5, 5], 0)).to.include({ perS: 0, stall: '' })
    expect(after([5, 5], 60_000).stall).to.equal('')
    expect(after([5, 5, 5, 5], 60_000).stall).to.contain('commit nothing')
    expect(after([5], 60_000, '').stall).to.contain('no member')
  })
})

describe('the reports of flows', () => {
  const summaryOf = (reports: FlowReports, nowMs: number) => flowSummaryOf(byFlow(reports.all(nowMs)).get('f')!, 0, '')

  it('add up the processes that run, and keep the reason of the last that failed', () => {
    const reports = new FlowReports()
    for (const instance of ['a', 'b']) reports.add('f', writer('ann'), flowReport({ instance }), 0)
    expect(summaryOf(reports, 1000)).to.deep.include({ processes: 2, counts: { records: 6, late: 2, deadLetters: 0 } })
    expect(summaryOf(reports, 31_000)).to.include({ state: 'silent', problem: 'has no process' })
    reports.add('f', writer('ann'), flowReport({ instance: 'a', state: 'failed', reason: 'not JSON' }), 2000)
    expect(summaryOf(reports, 3000)).to.include({ processes: 1, problem: '' })
    expect(summaryOf(reports, 72 * hourMs)).to.include({ problem: 'has failed', reason: 'not JSON' })
  })

  it('make room at the cost of the user who has the most', () => {
    const reports = new FlowReports()
    reports.add('f', writer('ann'), flowReport(), 0)
    for (let count = 0; count < 500; count++) reports.add(`g${count}`, writer('bob'), flowReport(), 1)
    expect(reports.all(2)).to.have.length(fixedLimits.flowProcesses)
    expect(summaryOf(reports, 2).state).to.equal('running')
  })
})

describe("a connector's summary", () => {
  const config = { 'connector.class': 'postgres', tables: 'Orders, "a,b".c', 'database.url': 'postgres://u:secret@h/d' }
  const summary = (target: string, status?: object) =>
    connectorSummaryOf({ name: 'shop', group: '' }, { config, target }, status && { worker: 'w', ...status })

  it('names each problem, and no secret', () => {
    const cases: [string, object | undefined, string][] = [
      ['RUNNING', { state: 'RUNNING' }, 'running'],
      ['RUNNING', { state: 'RESTARTING' }, 'starting'],
      ['RUNNING', { state: 'RESTARTING', trace: 'x' }, 'keeps failing'],
      ['RUNNING', { state: 'FAILED', trace: 'x' }, 'has failed'],
      ['RUNNING', { state: 'GAP', gapCount: 1 }, 'has a gap'],
      ['RUNNING', undefined, 'has no worker'],
      ['PAUSED', { state: 'RUNNING' }, 'pausing'],
      ['PAUSED', undefined, 'paused, and has no worker'],
      ['STOPPED', undefined, 'stopped'],
    ]
    for (const [target, status, text] of cases) expect(connectorStateText(summary(target, status))).to.equal(text)
    expect(summary('RUNNING').tables[0]).to.eql({ table: 'Orders', topic: 'shop.public.orders' })
    expect(summary('RUNNING').tables).to.have.length(2)
    expect(JSON.stringify(summary('RUNNING'))).not.to.contain('secret')
  })
})

describe('the map of a pipeline', () => {
  const writes = (topic: string, client: string, more = {}) => {
    return { topic, user: 'ann', client, perS: 1, refused: 0, error: '', message: '', refusedAgeMs: -1, ...more }
  }
  const empty = { queues: [], writers: [], readings: new Map(), connectors: [], flows: [], flowClients: new Map() }
  const graphOf = (sources: object) => new PipelineGraph({ ...empty, shows: () => true, ...sources })
  const reach = { depth: 5, neighbours: 10, nodes: fixedLimits.mapNodes }

  it('stays small among 5,000 topics, and opens at the edge that is stuck', () => {
    const writers = Array.from({ length: 5000 }, (_, index) => [writes(`t${index}`, 'hub'), writes('all', `c${index}`)])
    const stuck = writes('all', 'late', { perS: 0, refusedAgeMs: 1, error: 'INVALID_RECORD', message: 'no key' })
    const readings = new Map(
      Array.from({ length: 10 }, (_, group) => [`g${group}`, new Map([['all', { perS: 1, lagMs: 0, stall: '' }]])]),
    )
    const outputs = [...readings.keys()].flatMap((group) =>
      'abcdefghij'.split('').map((end) => writes(group + end, group)),
    )
    const graph = graphOf({ writers: [...writers.flat(), ...outputs, stuck], readings })
    expect(defaultCentre(graph.edges)).to.equal('topic:all')
    const { nodes, edges } = neighbourhoodOf(graph, 'topic:all', reach)
    expect(nodes).to.have.length(fixedLimits.mapNodes)
    expect(nodes.find(({ id }) => id === 'topic:all')!.more).to.equal(4991)
    expect(edges.filter(({ problem }) => problem !== '').map(({ problem }) => problem)).to.eql(['is refused: no key'])
  })

  it("folds a flow's inner topics, and counts its client's writes as the flow's", () => {
    const reports = [{ name: 'f', user: 'ann', client: 'app', report: flowReport(), ageMs: 0 }]
    const reading = { perS: 2, lagMs: 5, stall: '' }
    const graph = graphOf({
      flows: [flowSummaryOf(reports, 0, '')],
      flowClients: byFlow(reports),
      writers: ['f.inner', 'out', 'other'].map((topic) => writes(topic, 'app')),
      readings: new Map([['f', new Map(['in', 'f.inner'].map((topic) => [topic, reading]))]]),
    })
    expect(graph.edges.map(({ from, to, perS }) => `${from} ${to} ${perS}`)).to.have.members([
      'topic:in flow:f 2',
      'flow:f topic:out 1',
      'producer:ann/app topic:other 1',
    ])
  })
})
