/**
 * Which brokers count towards a broker's majority.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { copyIdOf } from '#core/cluster/placement/cluster-image.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { CutOffMonitor } from '#src/broker/cluster/cut-off-monitor.js'

describe('the brokers that a broker reaches', () => {
  it('include one whose reports pause, until its link goes down', () => {
    const brokers = [0, 1, 2].map((brokerId) => ({ brokerId, raftId: copyIdOf(1, brokerId) }))
    const other = { brokerId: 1, isUp: true, reports: true }
    const monitor = new CutOffMonitor({
      config: { brokerId: 0, electionTimeoutMs: 400 },
      log: silentLog,
      control: { onReport: () => undefined, leaders: { isUp: (id: number) => id === 1 && other.reports } },
      peers: { links: () => [other] },
      image: () => ({ brokers, brokerById: (id: number) => brokers[id] }),
      voters: () => brokers.map(({ raftId }) => raftId),
    } as any)
    const reachedAfter = (change: object) => Object.assign(other, change) && monitor['reach']().reached
    expect(reachedAfter({})).to.deep.equal([0, 1])
    expect(reachedAfter({ reports: false })).to.deep.equal([0, 1])
    expect(reachedAfter({ isUp: false })).to.deep.equal([0])
    expect(reachedAfter({ isUp: true })).to.deep.equal([0])
  })
})
