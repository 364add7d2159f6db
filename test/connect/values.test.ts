/**
 * Money in currencies that the test's PostgreSQL has no locale for.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { converterOf, encodingOf } from '#src/tools/connect/postgres/values.js'

describe('money from PostgreSQL', () => {
  it("has the decimals of the database's currency, and always two in Debezium's encoding", () => {
    const jsonOf = (text: string, moneyScale: number, settings = {}) =>
      JSON.parse(converterOf({ name: 'money', modifier: -1 }, encodingOf(settings, { moneyScale }))(text))
    expect([0, 2, 3].map((scale) => jsonOf('-$1,234.50', scale))).to.deep.equal(['-123450', '-1234.50', '-123.450'])
    expect([0, 2, 3].map((scale) => jsonOf('$0.05', scale))).to.deep.equal(['5', '0.05', '0.005'])
    expect(jsonOf('$12.50', 0, { 'value.encoding': 'debezium', 'decimal.handling.mode': 'string' })).to.equal('12.50')
  })
})
