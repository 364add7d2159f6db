/**
 * The sentence above the Cluster page.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { clusterVerdictOf } from '../../../console/cluster/verdict.js'
import { clusterWithout } from '../../support/cluster-documents.js'

describe('the verdict on a cluster', () => {
  it('names the broker that is down, and says that the others carry on', () => {
    expect(clusterVerdictOf(clusterWithout()).trouble).to.equal('')
    expect(clusterVerdictOf(clusterWithout(2))).to.include({
      trouble: 'Broker 2 is down.',
      comfort: 'Every partition has a leader.',
    })
  })

  it('counts the partitions that have lost their majority', () => {
    expect(clusterVerdictOf(clusterWithout(1, 2)).trouble).to.equal(
      'Two brokers are down. 6 partitions can’t take writes.',
    )
  })

  it('names a broken link, a wrong clock, and a broker that is cut off', () => {
    const calm = clusterWithout()
    const troubleOf = (changes: Partial<typeof calm>) => clusterVerdictOf({ ...calm, ...changes }).trouble
    expect(troubleOf({ brokenLinks: [{ from: 2, to: 0, fault: 'unreachable', via: 1 }] })).to.equal(
      'The link between brokers 0 and 2 is broken.',
    )
    expect(troubleOf({ brokers: [{ ...calm.brokers[1]!, clockAheadMs: 60_000 }] })).to.equal(
      'The clock of broker 1 is wrong.',
    )
    expect(troubleOf({ isCutOff: true })).to.equal('This broker is cut off from its cluster.')
  })

  it('offers no comfort when a partition outside the sets is down', () => {
    const problems = [{ severity: 'critical', what: 'The only copy is down.', remedy: '' }] as const
    expect(clusterVerdictOf({ ...clusterWithout(2), problems })).to.include({ tone: 'bad', comfort: '' })
  })
})
