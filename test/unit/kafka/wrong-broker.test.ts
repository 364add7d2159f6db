/**
 * When a Kafka connection counts as one that was meant for another broker.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { WrongBrokerDetector } from '#workers/kafka/wrong-broker-detector.js'

function isSuspectedAfter(...refusals: [partitionId: number, leaderId: number, nowMs: number][]): boolean {
  const watch = new WrongBrokerDetector()
  for (const refusal of refusals) watch.refused(...refusal)
  return watch.isSuspected
}

describe('a Kafka client at the wrong broker', () => {
  it('is suspected when it asks for three seconds for what the same other broker leads', () => {
    expect(isSuspectedAfter([7, 1, 0], [8, 1, 10], [7, 1, 1500], [7, 1, 3000])).to.equal(true)
  })

  it('is not suspected for missing elections', () => {
    expect(isSuspectedAfter([7, 1, 0], [7, 1, 100], [7, 1, 200], [7, 1, 300])).to.equal(false)
    expect(isSuspectedAfter([7, 1, 0], [7, 1, 100], [7, 2, 4000], [7, 2, 4100])).to.equal(false)
    expect(isSuspectedAfter([7, 1, 0], [7, 1, 100], [7, 1, 20_000], [7, 1, 20_100])).to.equal(false)
    expect(isSuspectedAfter([7, 1, 0], [8, 1, 2000], [9, 1, 4000])).to.equal(false)
  })
})
