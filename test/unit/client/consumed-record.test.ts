/**
 * Looking up one header gives what a search of all decoded headers gives.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { ConsumedRecord } from '#src/client/consumed-record.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { seedOfRun, withSeed } from '../../../bench/support/random.js'

const names = ['', 'a', 'ab', 'b', 'aü', 'aÃ¼', '𝒳', '\ufeffa', '\ufffd', 'x'.repeat(200)]
const keys = [...names.map((name) => Buffer.from(name)), Buffer.of(0xff)]

describe('a consumed record', () => {
  it('finds the last header of a name, and decodes its text, as a view and as a copy', () => {
    withSeed(seedOfRun(), 'npm test -- test/unit/client/consumed-record.test.ts', (random) => {
      for (let count = 0; count < 300; count++) {
        const [key, value] = [random.pick(keys), random.pick(keys)]
        const headers = Array.from({ length: random.below(7) }, () => ({
          key: random.pick(keys),
          value: random.pick([null, ...keys]),
        }))
        const builder = new RecordBatchBuilder(256)
        builder.append(key, value, 0, headers)
        const reader = new RecordReader().over(new RecordBatchView(Buffer.from(builder.finish())))
        reader.next()
        const view = new ConsumedRecord({ topic: 'orders', partition: 0, platform: nodePlatform }, reader)
        for (const record of [view, view.copy()]) {
          expect([record.keyText(), record.text()]).to.deep.equal([String(key), String(value)])
          for (const name of [...names, '\ud800', undefined]) {
            const last = headers.findLast((header) => String(header.key) === name)
            expect(record.header(name)).to.deep.equal(last?.value ?? undefined)
          }
        }
      }
    })
  })
})
