/**
 * When users contend for a shard.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Contention } from '#src/broker/gateway/produce-sockets/contention.js'

describe('contention for a shard', () => {
  it('takes two busy users and batches that wait, and lasts two seconds', () => {
    const contention = new Contention()
    const after = (nowMs: number, secondBytes: number, waitedBytes: number) => {
      contention.wrote('first', 1e6, waitedBytes)
      contention.wrote('second', secondBytes, 0)
      contention.review(nowMs)
      return contention.isOn
    }
    expect([after(250, 1000, 1e6), after(500, 1e6, 1000), after(750, 1e6, 1e6)]).to.deep.equal([false, false, true])
    expect([after(2500, 0, 0), after(2750, 0, 0)]).to.deep.equal([true, false])
  })
})
