/**
 * When a broker stops trusting its users and ACLs, with a clock that the test owns.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { LeaderTable } from '#core/cluster/reports/leader-table.js'
import { AccessAgeMonitor } from '#src/broker/cluster/access-age-monitor.js'

function brokerWith(maxAccessAgeMs: number, hasLogins = true) {
  const config = { brokerId: 0, electionTimeoutMs: 400, maxAccessAgeMs }
  const leaders = new LeaderTable()
  const quorum = { hasLeader: true, commitIndex: 7, lastIndex: 7 }
  const describeQuorum = async () => {
    if (!quorum.hasLeader) throw new Error('no leader')
    return { ...quorum, members: [{ brokerId: 0, lastIndex: quorum.lastIndex }] } as never
  }
  const log = { info: () => undefined, warn: () => undefined }
  const monitor = new AccessAgeMonitor({ config, log, leaders, hasLogins, isCaughtUp: () => true, describeQuorum }, 0)
  let nowMs = 0
  const isStaleAfter = async (seconds: number, stepMs = 1000): Promise<boolean> => {
    for (const untilMs = nowMs + seconds * 1000; nowMs < untilMs;) {
      monitor.review((nowMs += stepMs))
      await new Promise((resolve) => setImmediate(resolve))
    }
    return leaders.isAccessStale
  }
  return { config, quorum, monitor, isStaleAfter }
}

describe('the age of users and ACLs', () => {
  it('reaches the default limit within 15 minutes without contact, and never with contact', async () => {
    const { quorum, isStaleAfter } = brokerWith(brokerConfigRows.maxAccessAgeMs.defaultValue)
    expect(await isStaleAfter(3600)).to.equal(false)
    quorum.hasLeader = false
    expect([await isStaleAfter(890), await isStaleAfter(10)]).to.eql([false, true])
  })

  it('has no limit without logins', async () => {
    const { quorum, isStaleAfter } = brokerWith(10_000, false)
    quorum.hasLeader = false
    expect([await isStaleAfter(0), await isStaleAfter(100)]).to.eql([false, false])
  })

  it("is renewed by the broker's registration, so that a start waits for nothing else", async () => {
    const { monitor, isStaleAfter } = brokerWith(10_000)
    monitor.noteContact(0)
    expect(await isStaleAfter(0)).to.equal(false)
  })

  it('has no limit at 0, and one that is set later keeps the clients', async () => {
    const { config, quorum, isStaleAfter } = brokerWith(0)
    quorum.hasLeader = false
    expect([await isStaleAfter(0), await isStaleAfter(100)]).to.eql([false, false])
    config.maxAccessAgeMs = 10_000
    expect([await isStaleAfter(7), await isStaleAfter(1)]).to.eql([false, true])
  })

  it('reaches the limit in time, although a cut-off leader answers for two more election timeouts', async () => {
    const { quorum, isStaleAfter } = brokerWith(10_000)
    await isStaleAfter(5)
    await isStaleAfter(0.8, 800)
    quorum.hasLeader = false
    expect(await isStaleAfter(9)).to.equal(true)
  })

  it('is too high from the start until the first contact', async () => {
    const { isStaleAfter } = brokerWith(10_000)
    expect([await isStaleAfter(0), await isStaleAfter(1), await isStaleAfter(30)]).to.eql([true, false, false])
  })

  it('grows while the broker lacks committed entries, although it reaches the leader', async () => {
    const { quorum, isStaleAfter } = brokerWith(10_000)
    await isStaleAfter(1)
    quorum.commitIndex++
    expect([await isStaleAfter(7), await isStaleAfter(1)]).to.eql([false, true])
    quorum.lastIndex++
    expect(await isStaleAfter(1)).to.equal(false)
  })

  it('is not renewed by what a leader says right after a pause', async () => {
    const { isStaleAfter } = brokerWith(10_000)
    await isStaleAfter(1)
    expect([await isStaleAfter(60, 60_000), await isStaleAfter(1), await isStaleAfter(1)]).to.eql([true, true, false])
  })
})
