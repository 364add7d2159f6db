/**
 * Several keys, and the replacement of pages and chunks that have an old one.
 * Runs on: the test process.
 */
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { emptyEntry } from '#core/archive/catalog.js'
import { sealBatches } from '#workers/archive/blob-format.js'
import { Objects, rowsPerPage } from '#workers/archive/objects.js'
import { bytesBefore, rekeyed } from '#workers/archive/rekey.js'

describe('a new key', () => {
  it('replaces the chunks of a page over several rounds, and then the old key is not needed', async () => {
    const stored = new Map<string, Buffer>()
    const store = {
      url: 'memory',
      put: async (key, parts) => void stored.set(key, Buffer.concat(parts)),
      get: async (key) => stored.get(key),
    }
    const [oldKey, newKey] = [randomBytes(32), randomBytes(32)]
    const before = new Objects(store, oldKey)
    const chunks = []
    for (let offset = 0; offset < rowsPerPage + 3; offset++) {
      const ref = await before.put(1, sealBatches([Buffer.from(String(offset))], oldKey))
      chunks.push({ ...ref, baseOffset: offset, endOffset: offset + 1, maxTimeMs: 0, records: 1 })
    }
    let entry = await before.paged({ ...emptyEntry, start: 2, chunks }, 2)
    const objects = new Objects(store, Buffer.concat([newKey, oldKey]))
    let number = 5
    for (; bytesBefore(entry, 5) > 0; number++) {
      let steps = 0
      entry = await rekeyed({ objects, number, throttle: async () => undefined }, entry, 5, () => steps++ > 100)
    }
    const after = new Objects(store, newKey)
    const texts = await Promise.all((await after.allChunks(entry)).map(async (row) => String(await after.payload(row))))
    expect([number, texts]).to.deep.equal([8, chunks.slice(2).map(({ baseOffset }) => String(baseOffset))])
  })
})
