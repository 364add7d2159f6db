/**
 * A request's body between transport and handler.
 * Runs on: the test process.
 */
import { rejects } from 'node:assert/strict'
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { RequestBody } from '#core/frontend/http/request-body.js'

describe('RequestBody', () => {
  let isPaused: boolean
  let body: RequestBody

  beforeEach(() => {
    isPaused = false
    body = new RequestBody({ pause: () => (isPaused = true), resume: () => (isPaused = false) })
  })

  it('pauses the transport while nobody reads', async () => {
    body.push(new Uint8Array(fixedLimits.httpUnreadBytes + 1))
    expect(isPaused).to.equal(true)
    await body.next(10)
    expect(isPaused).to.equal(false)
  })

  it('never changes a chunk that it has handed out', async () => {
    const taken: Uint8Array[] = []
    for (let byte = 0; byte < 100; byte++) {
      body.push(Uint8Array.of(byte))
      if (byte % 7 === 6) taken.push((await body.next(5))!)
    }
    body.end()
    expect(Array.from(Buffer.concat([...taken, await body.whole(100)]))).to.deep.equal([...Array(100).keys()])
  })

  it('never takes a part for the whole', async () => {
    body.push(Uint8Array.of(1))
    const whole = body.whole(10)
    body.discard()
    body.end()
    await rejects(whole, { name: 'NETWORK_EXCEPTION' })
  })
})
