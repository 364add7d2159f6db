/**
 * The records of the benchmark `typical`, the check of what its group read, and its rate.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { Sample } from '../../../../bench/runner/benchmark.js'
import { halfRate } from '../../../../bench/typical/benchmark.js'
import { createOrders, OrderCheck } from '../../../../bench/typical/orders.js'

describe('the benchmark typical', () => {
  const orders = createOrders()
  const reading = (numbers: readonly number[]) => () => {
    const check = new OrderCheck(orders, 2, 1)
    for (const number of numbers) check.read(0, number, ...orders[number]!)
    check.expect(4)
  }

  it('writes JSON of about 300 bytes', () => {
    for (const [, json] of orders) expect(json.length).to.be.within(270, 330)
  })

  it('accepts any order between producers', () => {
    expect(reading([1, 3, 0, 2])).not.to.throw()
  })

  it('notices a record that is lost, repeated, out of order, foreign or changed', () => {
    expect(reading([0, 1, 3])).to.throw('read 3 of 4')
    expect(reading([0, 1, 1, 2])).to.throw('twice or out of order')
    expect(reading([2, 0, 1, 3])).to.throw('twice or out of order')
    expect(reading([0, 1, 2, 5])).to.throw('other records')
    expect(() => new OrderCheck(orders, 2, 1).read(0, 0, orders[0]![0], '{}')).to.throw('differs')
  })

  it("halves Kafka's rate of the same round, and the slowest one only in a run without Kafka", () => {
    const run = (subject: string, recordsPerSecond: number, round = 2): Sample => ({
      round,
      row: 'typical',
      subject,
      figures: { recordsPerSecond },
    })
    const half = (...more: Sample[]): number =>
      halfRate({ subject: 'streambus', round: 2, samples: [run('streambus', 60), run('streambus-java', 40), ...more] })
    expect([half(run('kafka', 10, 1), run('kafka', 100)), half()]).to.deep.equal([50, 20])
    expect(() => half({ round: 2, row: 'typical', subject: 'kafka', failed: 'it ended' })).to.throw('no rate')
  })
})
