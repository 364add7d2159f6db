/**
 * The screens of `top`, as texts beside this test.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { partOf } from '#core/frontend/figures/history.js'
import { BrokerModel } from '#src/cli/top/broker-model.js'
import type { TopView } from '#src/cli/top/poller.js'
import { TopicModel } from '#src/cli/top/topic-model.js'
import { topDocument } from '#src/cli/top/top-json.js'
import { TopScreen, wholeTable } from '#src/cli/top/top-screen.js'
import { coloursFor } from '#src/terminal/colours.js'
import { widthOf } from '#src/terminal/text-width.js'
import { clusterWithout } from '../../../support/cluster-documents.js'
import { expectSnapshot } from '../../../support/snapshot.js'
import { sampleAt, topicAt, type SampleOptions } from './samples.js'

const plain = coloursFor({}, {})
const look = { columns: 80, colours: plain, withBlocks: true }

function viewOf(topicCount: number, options: SampleOptions = {}): TopView {
  const broker = new BrokerModel()
  const topics = new TopicModel()
  const nameOf = (n: number) => ['flights', 'orders.eu', 'audit-log'][n] ?? `topic-with-a-longer-name-${n}`
  topics.setNames(Array.from({ length: topicCount }, (_, n) => ({ name: nameOf(n), partitionCount: 4 })))
  for (const second of [0, 1, 2, 3]) {
    const subscribed = [{ partitionId: 1, subscriptions: 4, slowestOffset: 2000 * second - 20 }]
    const sample = sampleAt(second, { subscribed, ...options })
    broker.add(sample)
    for (let n = 0; n < topicCount; n++) {
      topics.add(topicAt(nameOf(n), 4, Math.round((2000 * second) / (n + 1)), 1 + 4 * n), sample, second * 1000)
    }
  }
  return { broker: broker.view()!, topics: topics.view(), groups: [], receivedMs: performance.now() }
}

/** What depends on the clock of this machine is left out. */
function drawn(screen: TopScreen, columns: number, rows: number): string {
  const lines = screen.draw({ columns, rows })
  expect(lines).to.have.length(rows)
  for (const line of lines) expect(widthOf(line), line).to.be.at.most(columns)
  return lines.map((line) => line.replace(/ answer \d+\.\d s old/, ' answer 0.0 s old').trimEnd()).join('\n')
}

const screenOf = (view: TopView): TopScreen => {
  const screen = new TopScreen({ server: '127.0.0.1:9400', colours: plain, withBlocks: true })
  screen.show(view)
  return screen
}

const expectScreen = (name: string, text: string) => expectSnapshot(`test/unit/cli/top/screens/${name}.txt`, text)

describe('the screen of top', () => {
  it('fits 80 columns and 24 rows', () => {
    expectScreen('80x24', drawn(screenOf(viewOf(3)), 80, 24))
  })

  it('uses what a larger terminal has, and says what has no room', () => {
    expectScreen('120x36', drawn(screenOf(viewOf(40, { shards: 12 })), 120, 36))
  })

  it('has a page of help', () => {
    const screen = screenOf(viewOf(3))
    screen.key('?')
    expectScreen('help', drawn(screen, 80, 24))
    screen.key('x')
    expect(drawn(screen, 80, 24)).to.contain('SETTLE LAG  RECORDS/S')
  })

  it('is one table with everything for a pipe', () => {
    const lines = wholeTable(viewOf(5, { shards: 3 }), '127.0.0.1:9400', look)
    expectScreen('once', lines.join('\n'))
  })

  it('names consumer groups that are behind, above the topics', () => {
    const groups = [{ group: 'shop', lagRecords: 1204, lagMs: 252_000, sampledMs: 0 }]
    const text = drawn(screenOf({ ...viewOf(3), groups }), 80, 24)
    expect(text).to.match(/\nGROUP +BEHIND +RECORDS\nshop +4 m 12 s +1,204\n\nTOPIC /)
    const cut = drawn(screenOf({ ...viewOf(3), groups, hasMoreGroups: true }), 80, 24)
    expect(cut).to.match(/1,204\nmore groups are behind; .*\n\nTOPIC /)
  })

  it('never draws past its size, however small', () => {
    const screen = screenOf(viewOf(40, { shards: 12 }))
    for (const [columns, rows] of [
      [1, 1],
      [20, 5],
      [40, 12],
      [79, 23],
    ] as const) {
      const lines = screen.draw({ columns, rows: Math.max(2, rows) })
      for (const line of lines) expect(widthOf(line)).to.be.at.most(columns)
    }
  })

  it('sorts, turns round and scrolls by keys', () => {
    const screen = screenOf(viewOf(30))
    const first = () => drawn(screen, 80, 24).split('\n')[15]!.split(' ')[0]
    expect(first()).to.equal('flights')
    screen.key('r')
    expect(first()).to.equal('topic-with-a-lon…')
    screen.key('r')
    screen.key('s')
    expect(drawn(screen, 80, 24)).to.contain('sort: name')
    expect(first()).to.equal('audit-log')
    screen.key('down')
    expect(first()).to.equal('flights')
    screen.key('page-down')
    screen.key('page-up')
    screen.key('up')
    screen.key('up')
    expect(first()).to.equal('audit-log')
    for (let press = 0; press < 50; press++) screen.key('page-down')
    expect(drawn(screen, 80, 24)).to.match(/topics 2\d to 30 of 30/)
  })

  it('stands still while it is paused, and says so', () => {
    const screen = screenOf(viewOf(3))
    screen.key('p')
    screen.show(viewOf(1))
    expect(drawn(screen, 80, 24))
      .to.contain('paused')
      .and.contain('orders.eu')
    screen.key('p')
    expect(drawn(screen, 80, 24))
      .to.not.contain('paused')
      .and.not.contain('orders.eu')
  })

  it('tells of trouble until the next answer', () => {
    const screen = screenOf(viewOf(3))
    screen.showError(new StreamBusError('NETWORK_EXCEPTION', 'lost the connection \x1b[2J'))
    expect(drawn(screen, 80, 24)).to.contain('lost the connection \ufffd[2J')
    screen.show(viewOf(3))
    expect(drawn(screen, 80, 24)).to.not.contain('lost')
  })
})

describe('top in a cluster', () => {
  const view = viewOf(3)
  const document = clusterWithout(2)
  const brokers = document.brokers.map(({ brokerId, host, port, state }) => {
    const missing = state === 'down' ? 'down' : ''
    return { brokerId, host, port, missing, storedBytes: 1 << 20, now: partOf(0, 1000, 5000, 15_000) }
  })
  const totals = { ...view.broker, connections: 24, brokers }

  it('shows the brokers, the copies, the problems and who is missing from the totals, on 24 rows', () => {
    const text = drawn(screenOf({ ...view, cluster: { document, totals } }), 80, 24)
    expect(text).to.contain('2 of 3 brokers up   12 of 18 copies in sync   connections 24')
    expect(text).to.contain(document.problems[0]!.what).and.contain('totals without broker 2 (down)')
    expect(text).to.match(/^ +1 {2}up +2 +5,000 +15,000 +- +1 MiB$/m)
    expect(text).to.match(/^ +2 {2}down 4 s +0 +- +- +- +-$/m)
    expect(text).to.contain('audit-log').and.not.contain('SHARD')
    expect(drawn(screenOf({ ...view, cluster: { document, totals } }), 120, 40)).to.contain('SHARD')
  })

  it('says so if it has only the share of one broker', () => {
    const text = drawn(screenOf({ ...view, cluster: { document, totals: undefined } }), 80, 24)
    expect(text).to.contain("this broker's share only")
  })

  it('adds one field to the JSON', () => {
    const json = topDocument({ ...view, cluster: { document, totals } }, 'here', 0)
    expect(json).to.deep.include(topDocument(view, 'here', 0))
    expect(json).to.nested.include({ 'cluster.brokersUp': 2, 'cluster.totals.missingBrokers[0]': 2 })
  })
})
