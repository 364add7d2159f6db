/**
 * Offsets that no record has, NaN among them: a front end that let one through does no harm here.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { codeOf } from '../../support/gateway-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

describe('an offset that no record has', () => {
  for (const offset of [Number.NaN, -2, 11, Number.POSITIVE_INFINITY]) {
    it(`is refused: ${offset}`, () => {
      const one = new OneTopic(1)
      one.start({})
      for (let count = 0; count < 10; count++) one.produce(100)
      const codes: number[] = []
      one.broker.deleteRecords(1, offset, ({ code }) => codes.push(code))
      one.broker.fetch(1, offset, ({ code }) => codes.push(code))
      one.broker.until(() => codes.length === 2, 'answers')
      expect(codes).to.deep.equal([codeOf('OFFSET_OUT_OF_RANGE'), codeOf('OFFSET_OUT_OF_RANGE')])
      expect(one.bounds()).to.deep.equal([0, 10])
    })
  }
})
