/**
 * What `dead-letters redrive` says about the letters that it sends back.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { DeadLetterCounts } from '#src/cli/commands/dead-letters.js'
import { type DeadLetter, DeadLetterCauses } from '#src/client/processing/dead-letter-reader.js'

describe('the count of letters that are sent back', () => {
  it('shows control characters in the names of groups instead of sending them to the terminal', () => {
    const tally = new DeadLetterCounts()
    tally.add({ group: 'shop\u001b[2J\n\u009b31m' } as DeadLetter)
    expect(tally.text()).to.equal('1 dead letter back to shop\\x1b[2J\\n\\x9b31m')
  })
})

describe('the causes of dead letters', () => {
  function causesOf(reasons: readonly string[]) {
    const causes = new DeadLetterCauses()
    const record = { partition: 0, offset: 0, timestampMs: 0 }
    for (const reason of reasons) causes.add({ group: 'g', topic: 't', reason, record } as DeadLetter)
    return causes.sorted()
  }

  for (const form of [
    'Error: HTTP #',
    'AxiosError: Request failed with status code #',
    'Error: the endpoint answered #',
    'Error: {"status":#}',
    'Error: # Not Found',
    'the command exited with code #',
  ]) {
    it(`differ by the code in "${form}", and not by other numbers`, () => {
      const reasons = [500, 404, 429].flatMap((code) =>
        [7, 404].map((id) => `${form.replace('#', String(code))}, order ${id}`),
      )
      expect(causesOf(reasons).map(({ count }) => count)).to.deep.equal([2, 2, 2])
    })
  }

  it('say so when they count causes beyond the first 1,000 as one', () => {
    const reasons = Array.from({ length: 1003 }, (_, index) => 'x'.repeat(index + 1))
    const [rest, ...others] = causesOf(reasons)
    expect([rest!.count, others.length]).to.deep.equal([3, 1000])
    expect(rest!.reason).to.match(/^other causes than the first 1000, such as: x/)
  })
})
