/**
 * Fuzzes what a shard parses: the lane never throws, and what it takes means the same to the generated codecs.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { readRequest, writeResponse } from '#workers/kafka/envelope.js'
import { ProduceLane } from '#workers/shared/kafka-lane/produce-lane.js'
import { Verdicts } from '#workers/shared/kafka-lane/verdicts.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { byName, produceRequest, requestFrame } from '../../support/kafka-client.js'
import { batchOf } from '../../support/kafka-fixture.js'
import { inventedPartitions, InventedProducers, inventedTopics } from '../../support/kafka-lane.js'

const ids = inventedTopics.map((_, index) => `${index + 1}`.repeat(32))
const verdicts = new Verdicts()
verdicts.clientId = Buffer.from('test')
for (const [topic, name] of inventedTopics.entries()) {
  const partitions = Array.from({ length: inventedPartitions }, (_, index) => ({ partitionId: 10 * topic + index }))
  verdicts.add({ key: Buffer.from(name), isId: false, partitions })
  verdicts.add({ key: Buffer.from(ids[topic], 'hex'), isId: true, partitions })
}
const lane = new ProduceLane()
const exitOf = (frame: Buffer) => lane.scan(frame, 4, frame.length, verdicts)

/** The offsets in the response stand for the partition, the position and the length of each batch. */
function expectSameMeaning(frame: Buffer): void {
  const { response } = lane
  const send = ({ partitionId, start, length }, receiver, index) =>
    receiver.receive(index, { code: 0, baseOffset: 2 ** 40 + partitionId, logStartOffset: length, appendMs: start })
  lane.send(frame, { send }, { completed: () => undefined }, 0)
  const { head, clientId, request } = readRequest(frame.subarray(4))
  const { acks, transactionalId, topicData } = request as kafka.ProduceRequest
  expect([head.api.message.name, clientId, Math.abs(acks), !transactionalId]).to.deep.equal([
    'Produce',
    'test',
    1,
    true,
  ])
  const responses = topicData.map(({ name, topicId, partitionData }) => ({
    name,
    topicId,
    partitionResponses: partitionData.map(({ index, records }) => ({
      ...kafka.defaultProduceResponsePartitionProduceResponse(),
      index,
      baseOffset: 2 ** 40 + 10 * Math.max(inventedTopics.indexOf(name), ids.indexOf(topicId)) + index,
      logStartOffset: records!.length,
      logAppendTimeMs: records!.byteOffset - frame.byteOffset,
    })),
  }))
  response.setThrottleTime(77)
  const expected = writeResponse(head, { ...kafka.defaultProduceResponse(), responses, throttleTimeMs: 77 })
  expect(Buffer.from(response.frame).toString('hex')).to.equal(Buffer.concat(expected).toString('hex'))
  response.release()
}

function damaged(random: Random, frame: Buffer): Buffer {
  const at = random.between(4, random.pick([Math.min(70, frame.length - 1), frame.length - 1]))
  const inserted = Buffer.alloc(
    random.pick([0, 1, 1, 1, 4]),
    random.pick([0, 1, 2, 0x7f, 0x80, 0xff, random.below(256)]),
  )
  const removedBytes = random.pick([inserted.length, inserted.length, 0, 1, frame.length])
  return Buffer.concat([frame.subarray(0, at), inserted, frame.subarray(at + removedBytes)])
}

describe('the lane', () => {
  it('takes every usual request, and reads a damaged one as the generated codec does or not at all', () =>
    withSeed(seedOfRun(), 'npm test -- test/unit/kafka/produce-lane.test.ts', (random) => {
      const producers = new InventedProducers(random)
      const exits = new Set()
      for (let round = 0; round < 400; round++) {
        const { version, fields } = producers.request(0)
        for (const topic of fields.topicData) topic.topicId = ids[inventedTopics.indexOf(topic.name)]
        const frame = requestFrame('Produce', fields, version, random.word() | 0)
        expect(exitOf(frame)).to.equal(undefined)
        expectSameMeaning(frame)
        for (let attempt = 0; attempt < 40; attempt++) {
          const broken = damaged(random, frame)
          const exit = exitOf(broken)
          exits.add(exit)
          if (exit === undefined) expectSameMeaning(broken)
        }
      }
      expect([...exits]).to.have.members([undefined, 'admission', 'transaction', 'acks', 'size', 'clientId', 'format'])
    }))

  it('knows the newest version of Produce', () => {
    const request = produceRequest('', batchOf(['x']))
    request.topicData![0].topicId = ids[0]
    expect(exitOf(requestFrame('Produce', request))).to.equal(undefined)
  })

  it("doesn't take the id of one topic for the name of another", () => {
    const request = produceRequest('', batchOf(['x']))
    request.topicData![0].topicId = Buffer.from(inventedTopics[1]).toString('hex')
    expect(exitOf(requestFrame('Produce', request))).to.equal('admission')
  })

  it('takes a transaction only with the admitted id, and keeps it from shards', () => {
    const frameOf = (transactionalId: string) =>
      requestFrame('Produce', { ...produceRequest('a', batchOf(['x']).fill(0x10, 22, 23)), transactionalId }, byName)
    const admitting = Object.assign(Object.create(verdicts), { transactionalId: Buffer.from('ours') })
    const exits = ['other', 'our', 'ours'].map((id) => lane.scan(frameOf(id), 4, frameOf(id).length, admitting))
    expect([...exits, lane.needsListener]).to.deep.equal(['transaction', 'transaction', undefined, true])
    expect(exitOf(frameOf('ours'))).to.equal('transaction')
  })

  it('leaves large requests, transactional batches without an id, and batches that name their offsets', () => {
    const copied = Buffer.from(batchOf(['x']))
    copied.writeInt32BE(-0x434f_5059, 12)
    const batches = [batchOf(['x'.repeat(1 << 20)]), batchOf(['x']).fill(0x10, 22, 23), copied]
    const exits = batches.map((batch) => exitOf(requestFrame('Produce', produceRequest('a', batch), byName)))
    expect(exits).to.deep.equal(['size', 'transaction', 'format'])
  })
})
