/**
 * What the status says when brokers can't talk.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { FailingLink } from '#core/cluster/reports/broker-report.js'
import { clusterSamples } from '#core/threads/metrics/cluster-samples.js'
import type { Minority } from '#core/cluster/reports/leaders.js'
import type { LinkFault } from '#core/cluster/reports/peers.js'
import { describeCluster } from '#core/cluster/status/describe-cluster.js'
import { wholeClusterLines } from '#src/cli/cluster/cluster-lines.js'
import { coloursFor } from '#src/terminal/colours.js'
import { clusterOf, type ModelCluster, replaceAfterMs } from '../../../bench/support/model-cluster.js'

describe('the status of brokers that cannot talk', () => {
  let model: ModelCluster
  const report = (brokerId: number, ...failingLinks: FailingLink[]) =>
    Object.assign(model.reports.get(brokerId)!.report!, { failingLinks })
  const lose = (...brokerIds: number[]) => {
    for (const brokerId of brokerIds) model.down.add(brokerId)
    model.run(16)
  }
  const alone = (minority?: Minority) =>
    describeCluster(model.state, { metadataLeader: -1, events: [], links: [], replaceAfterMs, minority })
  const textOf = ({ problems } = model.document) => problems.map(({ what, remedy }) => `${what} ${remedy}`).join('\n')

  beforeEach(() => {
    model = clusterOf(3)
    model.create('orders', 3, 3)
    model.run(1)
  })

  const rows: readonly (readonly [LinkFault, RegExp])[] = [
    ['not running', /it is not running\. Start it/],
    ['unreachable', /can't be reached.*firewalls.* h:1/],
    ['unknown name', /doesn't resolve.*DNS or \/etc\/hosts for h\./],
    ['wrong secret', /another clusterSecret.*the same clusterSecret/],
    ['refused', /refuses to talk.*logs/],
  ]
  for (const [fault, words] of rows) {
    it(`has its own words for "${fault}"`, () => {
      lose(1)
      report(0, { brokerId: 1, fault: 'unreachable' })
      report(2, { brokerId: 1, fault })
      expect(model.document.brokers.map((broker) => broker.fault)).to.deep.equal([undefined, fault, undefined])
      expect(model.document.brokenLinks).to.deep.equal([])
      expect(textOf()).to.match(words)
      if (fault !== 'not running') expect(textOf()).not.to.match(/disk|Start it/)
    })
  }

  it('names a broken link once, with its relay and its port, and counts it', () => {
    report(0, { brokerId: 1, fault: 'unreachable', via: 2 }, { brokerId: 9, fault: 'unreachable' })
    report(1, { brokerId: 0, fault: 'unreachable', via: 2 })
    expect(model.document.brokenLinks).to.deep.equal([{ from: 0, to: 1, fault: 'unreachable', via: 2 }])
    expect(textOf()).to.match(/^The link between brokers 0 and 1 is broken.* Broker 2 relays .* h:1[^\n]*$/)
    const samples = clusterSamples(model.document, [], [])
    expect(samples).to.deep.include({ name: 'streambus_cluster_broken_links', value: 1 })
  })

  it('blames the link when another broker hears the silent one', () => {
    lose(1)
    report(0, { brokerId: 1, fault: 'unreachable' })
    expect(textOf()).to.match(/^The link between brokers 0 and 1 .* No broker relays[^\n]*$/)
  })

  it('says nothing else at a broker that is cut off', () => {
    lose(1, 2)
    report(0, { brokerId: 1, fault: 'wrong secret' }, { brokerId: 2, fault: 'wrong secret' })
    const document = { ...alone({ brokers: [0], mayOthersWork: true }), isCutOff: true }
    expect(textOf(document)).to.match(/^Broker 0 is cut off from brokers 1 and 2.*same clusterSecret[^\n]*$/)
    const lines = wholeClusterLines(document, 0, coloursFor({ isTTY: false }, {}))
    expect(lines[0]).to.equal('Broker 0 is cut off: it reaches 0 of 2 other brokers')
    expect(lines.join('\n')).not.to.match(/recover(?!y\.md)|SET/)
  })

  it('mentions a recovery only when the missing brokers are known not to run', () => {
    lose(1, 2)
    expect(textOf(alone())).not.to.contain('cluster recover')
    report(0, { brokerId: 1, fault: 'not running' }, { brokerId: 2, fault: 'unreachable' })
    expect(textOf(alone())).not.to.contain('cluster recover')
    report(0, { brokerId: 1, fault: 'not running' }, { brokerId: 2, fault: 'not running' })
    expect(textOf(alone())).to.contain('cluster recover-set --dry-run')
  })
})
