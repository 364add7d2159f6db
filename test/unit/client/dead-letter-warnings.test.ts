/**
 * What a program's log says of records that became dead letters.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { DeadLetterWarnings } from '#src/client/processing/dead-letter-warnings.js'

describe('warnings of dead letters', () => {
  it('name each record, and count those of a flood', () => {
    const messages: string[] = []
    const warnings = new DeadLetterWarnings('t.dead', 'h:1', ({ message }) => void messages.push(message))
    const fail = (offset: number, nowMs: number) =>
      warnings.add({ topic: 't', partition: 0, offset, lastOffset: offset }, new Error('no'), nowMs)
    for (let offset = 0; offset < 50; offset++) fail(offset, 1000 + offset)
    expect(messages).to.have.length(10)
    expect(messages[9]).to.equal('record 9 of t-0 went to the dead letters: Error: no')
    fail(50, 11_000)
    expect(messages.slice(10)).to.deep.equal([
      '40 more went to the dead letters',
      'record 50 of t-0 went to the dead letters: Error: no',
    ])
    warnings.end()
    expect(messages).to.have.length(12)
  })
})
