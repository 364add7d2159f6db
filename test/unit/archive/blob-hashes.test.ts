/**
 * All ways to hash an object give the name that it is stored under.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { hashOf, pacedHashOf, pooledHashOf } from '#workers/archive/blob-format.js'

describe("an object's hash", () => {
  it('is the first half of its SHA-256: at once, in slices, and on another thread', async () => {
    const bytes = Buffer.alloc(1_000_002, 'a').subarray(1, -1)
    const hashes = [hashOf([bytes]), await pacedHashOf([bytes], async () => undefined), await pooledHashOf(bytes)]
    // FIPS 180-2 has this vector.
    expect(hashes).to.deep.equal(Array(3).fill('cdc76e5c9914fb9281a1c7e284d73e67'))
  })
})
