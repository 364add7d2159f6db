/**
 * Batches on their way to readers of JSON: what they hold in memory.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { UnpackingBudget } from '#core/frontend/compression/unpacking-budget.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import { JsonRecords } from '#src/broker/gateway/json-records.js'
import { codecs } from '#src/broker/gateway/unpackers.js'

const MiB = 1 << 20
const valueBytes = 64 * 1024
const valueCount = 160

/** 10 MiB, in a few kilobytes. */
function packedBatch(): Uint8Array {
  const builder = new RecordBatchBuilder()
  for (let count = 0; count < valueCount; count++) builder.append(null, Buffer.alloc(valueBytes, 'a'), 1)
  const { pack } = nodePacker('gzip')!
  return builder.finish({ codec: 1, compress: (_codec, bytes, start, end) => pack(bytes.subarray(start, end)) })
}

describe('readers of JSON', () => {
  it('hold a bounded amount of unpacked batches, and those who wait give way', async () => {
    const batch = packedBatch()
    let waitingCount = 0
    const turns = {
      turn: () => undefined,
      next: () => {
        waitingCount++
        return new Promise<void>((resolve) => setImmediate(resolve))
      },
    }
    const unpacking = {
      codecs,
      unpackingBudget: new UnpackingBudget(() => 0),
      turns,
      account: brokerAccount,
      maxBytes: 16 * MiB,
    }
    const options = { offset: 0, encoding: 'auto', maxBytes: 4 * MiB, unpacking, turns } as const
    const readers = Array.from({ length: 20 }, () => new JsonRecords(batch, options))
    const most = Math.ceil(fixedLimits.jsonUnpackedBytes / (10 * MiB))
    for (const reader of readers.slice(0, most)) await reader.next()
    const late = readers[most]!.next() as Promise<string>
    await new Promise((resolve) => setImmediate(resolve))
    expect(waitingCount).to.be.above(0)
    // Their clients are slow.
    for (const reader of readers.slice(0, most)) reader.rest()
    expect(JSON.parse(`[${await late}]`)[0].offset).to.equal(0)
    let part: string | undefined
    const offsets: number[] = []
    while ((part = await readers[0]!.next()) !== undefined) {
      offsets.push(...(JSON.parse(`[${part}]`) as { offset: number }[]).map(({ offset }) => offset))
      readers[0]!.release()
    }
    expect(offsets).to.deep.equal(Array.from({ length: valueCount - offsets[0]! }, (_, index) => offsets[0]! + index))
    expect(offsets.at(-1)).to.equal(valueCount - 1)
    for (const reader of readers) reader.release()
  })
})
