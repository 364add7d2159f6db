/**
 * Free ports are handed out once, although nobody listens on them yet.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { once } from 'node:events'
import { createServer } from 'node:net'
import * as ports from '#src/tools/bench/free-port.js'

describe('free ports', () => {
  it('differ from each other, and from those of another process', async () => {
    // A second copy of the module shares nothing with the first, like another process.
    const other = (await import(
      `${import.meta.resolve('../../../src/tools/bench/free-port.js')}?other`
    )) as typeof ports
    const all = await Promise.all(Array.from({ length: 600 }, (_, index) => (index % 2 ? other : ports).freePort()))
    expect(new Set(all).size).to.equal(600)
  })

  it('come in a row, without one that is taken', async () => {
    // The first row leaves too little of its block for the second, which therefore begins a new one.
    await ports.freePorts(100)
    const taken = (await ports.freePorts(100)) + 102
    const server = createServer().listen(taken, '127.0.0.1')
    await once(server, 'listening')
    const first = await ports.freePorts(5).finally(() => server.close())
    expect(taken).not.to.be.within(first, first + 4)
    expect(await ports.freePort()).not.to.be.within(first, first + 4)
  })
})
