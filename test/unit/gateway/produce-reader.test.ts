/**
 * What a shard reads from a produce socket, compared with the generated codecs.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { Api, readProduceRequest } from '#core/wire/protocol/codecs.generated.js'
import { readFrame } from '#core/wire/protocol/frame.js'
import { ProduceReader } from '#workers/shared/produce-sockets/produce-reader.js'
import { seedOfRun, withSeed } from '../../../bench/support/random.js'
import { batchOf } from '../../support/kafka-fixture.js'
import { produceMessage } from '../../support/produce-sockets.js'

const partitionIds = new Set([3, 4])
const maxBatchBytes = 400
const textOf = (id, partitionId, acks, batch) => [id, partitionId, acks, Buffer.from(batch).toString('hex')].join()

function byTheCodecs(bytes: Uint8Array): string[] {
  const taken: string[] = []
  try {
    readFrame(bytes, ({ api, flags, correlationId }, body) => {
      const { partitionId, acks, batch } = readProduceRequest(body)
      body.expectEnd('Produce')
      const { producerId, codec, isTransactional } = new RecordBatchView(batch)
      const isPlain = producerId >= 0 && codec === 0 && !isTransactional && batch.length <= maxBatchBytes
      const isAllowed = api === Api.Produce && flags === 0 && partitionIds.has(partitionId) && Math.abs(acks) === 1
      if (!isPlain || !isAllowed) throw new Error('unsuited')
      taken.push(textOf(correlationId, partitionId, acks, batch))
    })
  } catch {
    // The socket ends at the first such message.
  }
  return taken
}

describe("a produce socket's reader", () => {
  it('takes the same batches as the codecs, from damaged bytes in any pieces', () =>
    withSeed(seedOfRun(), 'npm test -- test/unit/gateway/produce-reader.test.ts', (random) => {
      let takenCount = 0
      for (let round = 0; round < 3000; round++) {
        const messages = Array.from({ length: 4 }, () => {
          const identity = { producerId: random.below(20) - 1, producerEpoch: 0, baseSequence: 0 }
          const batch = batchOf(['x'.repeat(random.below(350))], { ...identity, isTransactional: random.chance(0.03) })
          const acks = random.chance(0.05) ? random.pick([0, -2, 2]) : random.pick([1, -1])
          const message = produceMessage(random.below(2 ** 32), random.pick([3, 4]), batch, acks)
          if (random.chance(0.3)) message[random.below(60)] ^= 1 << random.below(8)
          return message
        })
        const bytes = Buffer.concat(messages)
        const reader = new ProduceReader(partitionIds, maxBatchBytes)
        const taken: string[] = []
        for (let at = 0; at < bytes.length;) {
          const chunk = Uint8Array.from(bytes.subarray(at, (at += random.between(1, 300))))
          reader.push(chunk)
          for (let one = reader.peek(); typeof one !== 'string'; one = reader.peek()) {
            taken.push(
              textOf(one.token, one.partitionId, one.acks, one.bytes.subarray(one.start, one.start + one.length)),
            )
            reader.skip()
          }
          reader.keepRest()
          chunk.fill(0)
        }
        expect(taken).to.deep.equal(byTheCodecs(bytes))
        takenCount += taken.length
      }
      expect(takenCount).to.be.within(3000, 11_000)
    }))

  it('takes large batches whose bytes arrive in its own memory', () =>
    withSeed(seedOfRun(), 'npm test -- test/unit/gateway/produce-reader.test.ts', (random) => {
      const valueOf = (): string => random.hex(7).repeat(random.below(random.pick([10, 5000, 70_000])))
      const batches = Array.from({ length: 100 }, () =>
        batchOf([valueOf()], { producerId: 1, producerEpoch: 0, baseSequence: 0 }),
      )
      const bytes = Buffer.concat(batches.map((batch, id) => produceMessage(id, 3, batch)))
      const reader = new ProduceReader(partitionIds, 1 << 20)
      const shared = new Uint8Array(65_536)
      const areSame: boolean[] = []
      let inPlaceCount = 0
      for (let at = 0; at < bytes.length;) {
        const into = reader.room() ?? shared
        if (into !== shared) inPlaceCount++
        // An answer to an earlier batch makes the socket look again, between two reads.
        reader.peek()
        reader.keepRest()
        const length = bytes.copy(into, 0, at, Math.min(bytes.length, at + random.between(1, 200_000)))
        at += length
        reader.push(into.subarray(0, length))
        for (let one = reader.peek(); typeof one !== 'string'; one = reader.peek()) {
          areSame.push(Buffer.compare(batches[one.token], one.bytes.subarray(one.start, one.start + one.length)) === 0)
          reader.skip()
        }
        reader.keepRest()
      }
      expect(areSame).to.deep.equal(batches.map(() => true))
      expect(inPlaceCount).to.be.above(0)
    }))
})
