/**
 * What brokers conclude from each other's reports: leaders, who is down, problems and events.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Peers } from '#core/cluster/reports/peers.js'
import type { CopyReport } from '#core/cluster/reports/shard-report.js'
import { ClusterEvents } from '#core/cluster/status/cluster-events.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { ReportExchange } from '#src/broker/cluster/report-exchange.js'
import { clusterOf, type ModelCluster } from '../../../bench/support/model-cluster.js'

describe('the reports of brokers', () => {
  let model: ModelCluster
  const leader = () => model.state.leaderOf(model.sets[0]!).brokerId
  const reportOf = (brokerId: number) => model.reports.get(brokerId)!.report!
  const claim = (brokerId: number, what: Partial<CopyReport>) =>
    Object.assign(reportOf(brokerId).shards[0]!.copies[0]!, what)
  const lead = { members: [], removed: [] }

  beforeEach(() => {
    model = clusterOf(3)
    model.create('orders', 3, 3)
    model.run(1)
  })

  it('name the leader of the highest term, once it takes writes', () => {
    expect(leader()).to.equal(0)
    claim(1, { term: 2, leader: 1 })
    claim(2, { term: 2, leader: 1 })
    expect(leader()).to.equal(-1)
    claim(1, { lead })
    expect(leader()).to.equal(1)
  })

  it('show which brokers lack a Kafka port that others have', () => {
    const address = { host: 'a', port: 9092 }
    const problems = () => model.document.problems.map(({ what }) => what.split(':')[0])
    Object.assign(reportOf(0), { kafka: { internal: address } })
    expect(problems()).to.have.length(1)
    for (const id of [1, 2]) Object.assign(reportOf(id), { kafka: { internal: address, external: address } })
    expect(problems()).to.deep.equal(['No kafkaExternalPort is open on broker 0'])
  })

  it('name a leader that only its followers can reach', () => {
    model.reports.delete(0)
    expect(leader()).to.equal(0)
  })

  it('count for nothing about a copy that was given up', () => {
    model.change({ do: 'recover', setId: 0, raftId: model.sets[0]!.members[0]!.raftId })
    claim(1, { term: 9, leader: 1, lead })
    expect(leader()).to.equal(0)
  })

  it('leave at once when a leader changes, are checked on arrival, and expire', () => {
    let [nowMs, sent] = [0, 0]
    let receive: Parameters<Peers['handle']>[1] = () => {}
    const peers: Peers = {
      links: () => [{ brokerId: 1, isUp: true, roundTripMs: 1 }],
      onLink: () => {},
      send: () => sent++,
      ask: async () => {},
      handle: (_subject, handler) => (receive = handler),
    }
    const exchange = new ReportExchange({
      brokerId: 0,
      storageId: '',
      shardCount: 1,
      peers,
      nowMs: () => nowMs,
      onReportsChanged: () => {},
    })
    for (const change of [{}, { records: 5 }, { term: 2 }]) {
      claim(0, change)
      exchange.takeReport(structuredClone(reportOf(0).shards[0]!))
    }
    expect(sent).to.equal(2)
    const isUp = () => exchange.reports.get(1)?.report !== undefined
    for (const wrong of [null, 'x', { ...reportOf(1), shards: [{ copies: 1 }] }]) receive(wrong, 1)
    expect(isUp()).to.equal(false)
    receive(reportOf(1), 1)
    expect(isUp()).to.equal(true)
    for (; nowMs < 3000; nowMs += 250) exchange.tick([0, 1])
    expect(isUp()).to.equal(false)
  })

  it('reach a broker at once that was still starting when its link came up', () => {
    const handlers = new Map<number, Parameters<Peers['handle']>[1]>()
    const inFlight: (() => unknown)[] = []
    const start = (brokerId: number) => {
      const peers: Peers = {
        links: () => [{ brokerId: 1 - brokerId, isUp: true, roundTripMs: 1 }],
        onLink: () => {},
        send: (to, _subject, report) => inFlight.push(() => handlers.get(to)?.(report, brokerId)),
        ask: async () => {},
        handle: (_subject, handler) => handlers.set(brokerId, handler),
      }
      const options = { brokerId, storageId: '', shardCount: 1, peers, nowMs: () => 0, onReportsChanged: () => {} }
      const exchange = new ReportExchange(options)
      exchange.takeReport(reportOf(brokerId).shards[0]!)
      for (let step = 0; step < 10; step++) inFlight.shift()?.()
      expect(inFlight, 'the brokers stop answering each other').to.deep.equal([])
      return exchange
    }
    const [early, late] = [start(0), start(1)]
    expect(early.reports.get(1)?.report?.shards).to.have.length(1)
    expect(late.reports.get(0)?.report?.shards).to.have.length(1)
  })

  it('make one broker that is down a warning, and two a critical problem', () => {
    expect(model.document.problems).to.deep.equal([])
    model.down.add(1)
    model.run(4)
    expect(model.document.problems[0]).to.include({ severity: 'warning', what: 'Broker 1 has been down for 4 s.' })
    model.down.add(2)
    model.run(1)
    const { severity, what, remedy } = model.document.problems[0]!
    expect(`${severity} ${what} ${remedy}`).to.match(
      /^critical No majority .* topic orders. Bring back brokers 1 and 2/,
    )
    expect(JSON.stringify(model.document.problems)).not.to.contain('empty data folder')
  })

  it('call a copy lost, not down, when its broker runs on another disk', () => {
    model.join(1)
    expect(model.document.sets[0]!.copies.find(({ brokerId }) => brokerId === 1)!.state).to.equal('lost')
  })

  it('tell the story of a failure, and forget the oldest events', () => {
    const events = new ClusterEvents(() => {})
    for (let round = 0; round < 100; round++) {
      if (round % 3 === 1) model.down.add(1)
      else model.down.clear()
      model.run(1)
      events.observe(model.state, round * 1000)
    }
    expect(events.list()).to.have.length(fixedLimits.clusterEvents)
    expect(
      events
        .list()
        .slice(-5)
        .map(({ text }) => text),
    ).to.deep.equal([
      'broker 1 went down',
      'broker 2 took the lead of sets 1 and 4',
      'broker 1 is back after 1 s; it ran, but was out of reach',
      'broker 1 took the lead of sets 1 and 4',
      'broker 1 has caught up',
    ])
  })
})
