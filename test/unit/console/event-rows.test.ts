/**
 * Which events the Overview lists.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { eventRowsOf } from '../../../console/overview/event-rows.js'

describe('the rows of events', () => {
  const event = (kind: string, text: string, topic = '') => ({ timeMs: 0, kind, text, topic, principal: '' })
  const many = (make: (index: number) => object) => Array.from({ length: 50 }, (_, index) => make(index))

  it('fold changes that differ only in their numbers, but no crashes', () => {
    const trims = many((index) => event('change', `deleted the records before ${index} of a 0`, 'a'))
    const rows = eventRowsOf([...trims, event('warn', 'Broker 1 is down'), event('warn', 'Broker 2 is down')], 8)
    expect(rows.map(({ earlier }) => earlier)).to.eql([49, 0, 0])
  })

  it('keep a crash in view behind many changes, and some changes behind many crashes', () => {
    const changes = many((index) => event('change', 'created a topic', `t${index}`))
    const kinds = (events: object[]) => eventRowsOf(events, 4).map(({ kind }) => kind)
    expect(kinds([...changes, event('warn', 'down')])).to.eql(['change', 'change', 'change', 'warn'])
    expect(kinds([...many(() => event('warn', 'down')), ...changes])).to.eql(['warn', 'warn', 'change', 'change'])
  })
})
