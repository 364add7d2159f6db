/**
 * Which texts count as a broker's address.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { parseServerAddress } from '#src/client/server-address.js'

describe("a broker's address", () => {
  it("is not a broker's id or a port alone", () => {
    for (const text of ['1', ' 9400', '65535']) {
      expect(() => parseServerAddress(text)).to.throw(`"${text}" is no address of a broker`)
    }
  })

  it('may be a number that reaches a machine, or a name that starts with one', () => {
    const texts = ['0', '2130706433', '127.1', '1a'].map((text) => parseServerAddress(text).text)
    expect(texts).to.deep.equal(['0:9400', '2130706433:9400', '127.1:9400', '1a:9400'])
  })
})
