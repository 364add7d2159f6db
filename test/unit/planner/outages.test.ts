/**
 * The troubles of a cluster that the console keeps in its history, with their durations.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ClusterEvents, type NotableEvent } from '#core/cluster/status/cluster-events.js'
import { clusterOf, type ModelCluster } from '../../../bench/support/model-cluster.js'

describe('the outages of a cluster', () => {
  let model: ModelCluster
  let events: ClusterEvents
  let noted: NotableEvent[]

  function run(seconds: number, changes: object = {}, clocks = new Map<number, number>()): void {
    for (let second = 0; second < seconds; second++) {
      model.run(1)
      Object.assign(model.reports.get(0)!.report!, changes)
      events.observe(model.state, 0)
      events.observeClocks(clocks)
    }
  }

  beforeEach(() => {
    model = clusterOf(3)
    events = new ClusterEvents(() => {})
    noted = []
    events.onNotable = (event) => noted.push(event)
    run(1)
  })

  it('include a broken link, but not one that is missing for a moment', () => {
    const broken = { failingLinks: [{ brokerId: 2, fault: 'unreachable', via: 1 }] }
    run(1, broken)
    run(1)
    expect(noted).to.deep.equal([])
    run(5, broken)
    expect(events.outages(model.state.nowMs)).to.deep.equal([
      { text: 'Link of brokers 0 and 2 broken', lastedMs: 4000 },
    ])
    run(1)
    expect(noted.map(({ text }) => text)).to.deep.equal([
      'The link between brokers 0 and 2 broke (unreachable); traffic goes through broker 1',
      'The link between brokers 0 and 2 works again after 5 s',
    ])
    expect(noted[1]!.outage?.lastedMs).to.equal(5000)
  })

  it('include a wrong clock', () => {
    run(3, {}, new Map([[1, -600_000]]))
    run(1)
    expect(noted.map(({ text }) => text)).to.deep.equal([
      'The clock of broker 1 is 10 min behind',
      'The clock of broker 1 was wrong for 3 s',
    ])
    expect(events.outages(model.state.nowMs)).to.deep.equal([])
  })
})
