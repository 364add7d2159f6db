/**
 * What metrics, `top` and `doctor` report of a cluster.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { clusterSamples } from '#core/threads/metrics/cluster-samples.js'
import { renderPrometheus } from '#core/threads/metrics/prometheus.js'
import { clusterSummaryOf } from '#src/cli/cluster-summary.js'
import { clusterWithout } from '../../support/cluster-documents.js'

const linesOf = (...sources: Parameters<typeof clusterSamples>) =>
  Buffer.from(renderPrometheus([], clusterSamples(...sources)))
    .toString()
    .split('\n')

describe('the metrics of a cluster', () => {
  it('add up what a dead broker lacks, and leave out what is on its way to the others', () => {
    expect(linesOf(clusterWithout(2), [], [])).to.include.members([
      'streambus_cluster_broker_up{broker="2"} 0',
      'streambus_cluster_copies_behind{broker="2"} 3',
      'streambus_cluster_behind_records{broker="2"} 300',
      'streambus_cluster_behind_seconds{broker="2"} 4',
      'streambus_cluster_behind_records{broker="1"} 0',
      'streambus_cluster_sets_without_leader 0',
      'streambus_cluster_has_metadata_leader 1',
    ])
  })

  it('show a lost majority', () => {
    expect(linesOf(clusterWithout(1, 2), [], [])).to.include.members([
      'streambus_cluster_sets_without_leader 3',
      'streambus_cluster_has_metadata_leader 0',
      'streambus_cluster_problems{severity="critical"} 2',
    ])
  })

  it('have a round trip only for links that are up and measured', () => {
    const links = [
      { brokerId: 1, isUp: true, roundTripMs: 2 },
      { brokerId: 2, isUp: false, roundTripMs: 2 },
      { brokerId: 3, isUp: true, roundTripMs: Number.NaN },
    ]
    const lines = linesOf(clusterWithout(), [], links).filter((line) => line.startsWith('streambus_peer_'))
    expect(lines).to.deep.equal(['streambus_peer_round_trip_seconds{broker="1"} 0.002'])
  })
})

describe('a cluster in one line', () => {
  it('is as bad as its worst problem', () => {
    expect([[], [2], [1, 2]].map((down) => clusterSummaryOf({ cluster: clusterWithout(...down) }))).to.deep.equal([
      { status: 'ok', text: '3 of 3 brokers up' },
      { status: 'warn', text: '2 of 3 brokers up, 1 problem' },
      { status: 'fail', text: '1 of 3 brokers up, 2 problems' },
    ])
  })

  it('is absent for a broker on its own, and for nonsense', () => {
    for (const cluster of [undefined, 7, { brokers: 'x' }]) expect(clusterSummaryOf({ cluster })).to.equal(undefined)
  })
})
