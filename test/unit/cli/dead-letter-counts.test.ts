/**
 * What `dead-letters redrive` says about the letters that it sends back.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { DeadLetterCounts } from '#src/cli/commands/dead-letters.js'
import type { DeadLetter } from '#src/client/processing/dead-letter-reader.js'

describe('the count of letters that are sent back', () => {
  it('shows control characters in the names of groups instead of sending them to the terminal', () => {
    const tally = new DeadLetterCounts()
    tally.add({ group: 'shop\u001b[2J\n\u009b31m' } as DeadLetter)
    expect(tally.text()).to.equal('1 letter back to group shop\\x1b[2J\\n\\x9b31m')
  })
})
