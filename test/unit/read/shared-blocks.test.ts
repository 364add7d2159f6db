/**
 * Reads that go straight into a block which the front end shares with the read thread.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { BlockPool, headroomBytes } from '#core/base/bytes/block-pool.js'
import { ReadProxy } from '#core/frontend/reads/read-proxy.js'
import { brokerSender } from '#core/frontend/shards/sender.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing } from '#core/threads/ring/ring.js'
import { ReadLoop } from '#workers/read/read-loop.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'
import { appendSingles, logFolder, newLog } from '../../support/log-fixture.js'

/** The one block has `spareBytes` more than the segment needs. */
function readerWith(spareBytes = 0) {
  const disk = new MemoryDisk({ random: new Random(1) })
  const log = newLog(disk)
  appendSingles(log, 5)
  log.close()
  const path = `${logFolder}/${disk.list(logFolder).find((name) => name.endsWith('.log'))}`
  const stored = new Uint8Array(disk.sizeOf(path))
  disk.read(disk.open(path, 'read'), stored, 0)
  const blocks = [new SharedArrayBuffer(headroomBytes + stored.length + spareBytes)]
  const rings = { requests: createRing(65_536), replies: createRing(65_536), doorbell: createDoorbell(), blocks }
  const loop = new ReadLoop(disk, [rings])
  const proxy = new ReadProxy(() => rings, Date.now)
  const wanted = { sender: brokerSender, partitionId: 1, path, limit: stored.length, offset: 0, endOffset: 5 }
  const read = (changes = {}) => {
    let answer
    const onRead = (code, bytes, start, end) => (answer = { code, bytes: bytes.slice(start, end) })
    const onBlock = (block) => (answer = { block, bytes: block.bytes.slice(block.start, block.end) })
    proxy.read({ ...wanted, rewrites: 0, coldBytes: 1 << 20, mayShareBlock: true, onRead, onBlock, ...changes })
    loop.step()
    proxy.drain()
    return answer
  }
  return { read, stored }
}

describe('a block that is shared with the read thread', () => {
  it('takes one read, and the next only after its release', () => {
    const { read, stored } = readerWith()
    const { block, bytes } = read()
    expect(bytes).to.deep.equal(stored)
    expect(read()).to.deep.equal({ code: 0, bytes: stored })
    new BlockPool().release(block)
    expect(read().block).to.equal(block)
  })

  it('stays free after a read that fails, is small, or may not have it', () => {
    const { read } = readerWith()
    for (const changes of [{ path: `${logFolder}/7.log` }, { coldBytes: 1000 }, { mayShareBlock: false }]) {
      expect(read(changes)).not.to.have.property('block')
    }
    expect(read()).to.have.property('block')
  })

  it('leaves to the ring what is too large for it', () => {
    const { read, stored } = readerWith(-1)
    expect(read()).to.deep.equal({ code: 0, bytes: stored })
    expect(read({ offset: 1 })).to.have.property('block')
  })
})
