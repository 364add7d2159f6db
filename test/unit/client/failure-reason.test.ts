/**
 * The reason of a failure names its cause, whatever was thrown.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { reasonOf } from '#src/client/processing/failure-reason.js'

describe('the reason of a failure', () => {
  const refused = (address: string) =>
    Object.assign(new Error(`connect ECONNREFUSED ${address}`), { code: 'ECONNREFUSED' })
  const both = Object.assign(new AggregateError([refused('::1:5432'), refused('127.0.0.1:5432')]), {
    code: 'ECONNREFUSED',
  })
  const circle: any = { left: 0n }
  circle.self = circle
  const ownCause = new Error('again')
  ownCause.cause = ownCause
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  const cases: [string, unknown, string][] = [
    ['an error', new TypeError('no'), 'TypeError: no'],
    ['text', 'no', 'no'],
    ['nothing', undefined, 'undefined'],
    ['two addresses', both, 'AggregateError (connect ECONNREFUSED ::1:5432, connect ECONNREFUSED 127.0.0.1:5432)'],
    [
      'a failed fetch',
      new TypeError('fetch failed', { cause: refused('x') }),
      'TypeError: fetch failed (connect ECONNREFUSED x)',
    ],
    ['a status', Object.assign(new Error('refused'), { status: 429 }), 'Error: refused (429)'],
    ['the status of its response', Object.assign(new Error('no'), { response: { status: 402 } }), 'Error: no (402)'],
    ['a response', new Response('', { status: 503, statusText: 'Busy' }), 'Response 503 Busy'],
    ['a message in a circle', { message: 'quota used up', circle }, 'quota used up'],
    ['only a circle', circle, '{"left":"0","self":"..."}'],
    ['its own cause', ownCause, 'Error: again'],
    ['an object without a prototype', Object.assign(Object.create(null), { id: 7 }), '{"id":7}'],
    ['an error in an object', { error: new Error('inner') }, '{"error":"inner"}'],
    ['an object that refuses every look', proxy, 'the handler threw a value without text'],
  ]
  for (const [what, thrown, reason] of cases) it(`names ${what}`, () => void expect(reasonOf(thrown)).to.equal(reason))
})
