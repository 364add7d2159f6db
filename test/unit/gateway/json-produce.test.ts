/**
 * The parser of HTTP bodies checks the JSON while it reads the records. JSON.parse is the oracle.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { runAtOnce, sliceBytes } from '#core/base/queues/sliced.js'
import { parseRecords } from '#src/broker/gateway/json-produce.js'

function outcomeOf(parse: () => unknown): string {
  try {
    parse()
    return 'accepted'
  } catch (error) {
    return error instanceof SyntaxError || /broken at byte/.test(String(error)) ? 'broken' : 'refused'
  }
}

describe('a body of JSON records', () => {
  const record = '{"key":"a\\n", "headers":{"h":"1","n":null},"value":{"n":[1.5e3,true,{}]},"timestamp":7}'
  const long = `{"value":[${'"abc",'.repeat(sliceBytes / 4)}1],"key":null}`

  for (const [name, body] of Object.entries({ record, list: ` [${record} ,${record}] `, long: `[${long}]` })) {
    it(`is called broken just when it is: ${name}`, () => {
      const seen = new Set<string>()
      for (let at = Math.max(0, name === 'long' ? body.length - 25 : 0); at <= body.length; at++) {
        const [head, tail] = [body.slice(0, at), body.slice(at)]
        const added = ',:"{}[]1 '.split('').map((one) => head + one + tail)
        for (const text of [head, head + tail.slice(1), ...added]) {
          const outcome = outcomeOf(() => runAtOnce(parseRecords(Buffer.from(text), 0, [])))
          expect(outcome === 'broken', text.slice(-200)).to.equal(outcomeOf(() => JSON.parse(text)) === 'broken')
          seen.add(outcome)
        }
      }
      expect([...seen]).to.have.members(['accepted', 'broken', 'refused'])
    })
  }
})
