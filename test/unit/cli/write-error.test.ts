/**
 * Errors on a terminal: lines break between words, and commands stay in one piece.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fitted } from '#src/cli/write-error.js'

describe('an error on a terminal', () => {
  it('is broken between words, with the command to copy on a line of its own', () => {
    const text =
      'error: the broker with pid 4711 is using the data folder data\n' +
      '  Stop it, or start a second broker beside it: npm start -- --port 9401 --data-folder data-2\n'
    expect(fitted(text, 40)).to.equal(`error: the broker with pid 4711 is
  using the data folder data
  Stop it, or start a second broker
  beside it:
    npm start -- --port 9401 --data-folder data-2
`)
  })

  it('is left alone where it fits, and in stack traces', () => {
    const text = `error: short\n  Do: npx --no -- streambus top\n    at file ${'x'.repeat(100)}\n`
    expect(fitted(text, 40)).to.equal(text)
  })
})
