/**
 * Compressed batches in the schemas worker, whose time limit must never interrupt zlib.
 * Runs on: the test process.
 */
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { runTask } from '#workers/schemas/tasks.js'
import { codecOf } from '#workers/shared/unpack.js'

function batchOf(offset: number, valueBytes: number, pack = gzipSync) {
  const builder = new RecordBatchBuilder()
  builder.append(null, Buffer.alloc(valueBytes, 'a'), 1)
  const batch = builder.finish({ codec: 1, compress: (_codec, bytes, from, to) => pack(bytes.subarray(from, to)) })
  new RecordBatchView(batch).baseOffset = offset
  return batch
}

function run(name: string, batches: Uint8Array[], fromOffset = 0, timeoutMs = 60_000) {
  const schemas = { key: new Map(), value: new Map() }
  return runTask({ name, task: { batches: Buffer.concat(batches), fromOffset, schemas } }, timeoutMs)
}

function decodedOffsets(batches: Uint8Array[], fromOffset: number) {
  const { decoded } = run('decode', batches, fromOffset).result
  const offsets = []
  for (const batch = new RecordBatchView(decoded); batch.position < decoded.length; batch.position += batch.sizeBytes) {
    for (const record = new RecordReader().over(batch); record.next();) offsets.push(record.offset)
  }
  return offsets
}

describe('a task of the schemas worker with compressed batches', () => {
  const gzip = codecOf('gzip')!
  const { unpack } = gzip
  afterEach(() => void Object.assign(gzip, { unpack }))

  for (const name of ['check', 'decode']) {
    it(`unpacks outside the time limit of "${name}"`, () => {
      let finished = 0
      gzip.unpack = (bytes) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100)
        finished++
        return unpack(bytes)
      }
      run(name, [batchOf(0, 10)], 0, 10)
      expect(finished).to.equal(1)
    })
  }

  it('unpacks only what one task decodes, from any offset', () => {
    let count = 0
    gzip.unpack = (bytes) => unpack(bytes, void count++)
    const batches = [0, 1, 2].map((offset) => batchOf(offset, 600_000))
    expect([0, 1, 2].map((offset) => decodedOffsets(batches, offset))).to.deep.equal([[0], [1], [2]])
    expect(count).to.equal(3)
  })

  it('stops before a batch whose length leads nowhere', () => {
    const damaged = Buffer.from(batchOf(1, 10)).fill(0, 21, 23)
    damaged.writeInt32BE(-12, 8)
    expect(decodedOffsets([batchOf(0, 10), damaged], 0)).to.deep.equal([0])
  })

  it('stops before a damaged batch, and refuses one with the cause', () => {
    const damaged = batchOf(1, 10, (bytes) => gzipSync(bytes).fill(0xff, 10, 14))
    expect(decodedOffsets([batchOf(0, 10), damaged, batchOf(2, 10)], 0)).to.deep.equal([0])
    expect(run('check', [damaged]).problem).to.contain("can't be unpacked as gzip")
  })
})
