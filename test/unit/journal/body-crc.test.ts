/**
 * The CRC of a commit's body is the same whether its parts are read or joined.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BodyCrc } from '#core/storage/journal/body-crc.js'
import { crc32c } from '#core/storage/log/crc32c.js'
import { Random } from '../../../bench/support/random.js'

describe("the CRC of a commit's body", () => {
  const random = new Random(1)
  const bytes = random.bytes(400_000)

  it('is that of its bytes, with any known parts', () => {
    const body = new BodyCrc(crc32c)
    for (let round = 0; round < 50; round++) {
      let at = 64
      for (let left = random.below(5); left > 0; left--) {
        const start = at + random.pick([0, 1, 61, 9000])
        at = start + random.between(1, 70_000)
        body.know(start, at, crc32c(bytes, start, at))
      }
      const end = at + random.pick([0, 7])
      expect(body.take(bytes, 64, end)).to.equal(crc32c(bytes, 64, end))
    }
  })

  it('reads no large part again', () => {
    let readBytes = 0
    const body = new BodyCrc((all, start, end) => {
      readBytes += end - start
      return crc32c(all, start, end)
    })
    body.know(100, 300_000, crc32c(bytes, 100, 300_000))
    expect(body.take(bytes, 0, 300_008)).to.equal(crc32c(bytes, 0, 300_008))
    expect(readBytes).to.equal(108)
  })
})
