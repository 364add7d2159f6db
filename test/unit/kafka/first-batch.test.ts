/**
 * A producer's second batch must not pass its refused first one.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { RequestClock } from '#workers/kafka/request-clock.js'
import { produceRequest } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../../support/kafka-fixture.js'

describe("a producer's first batch", () => {
  it('stays first if its topic id was not known yet', async () => {
    const fixture = await KafkaFixture.start()
    try {
      const client = await fixture.connect()
      const { topicId } = await client.createTopic('new')
      const { producerId } = await client.ask('InitProducerId', { transactionalId: null })
      const write = async (baseSequence: number, id: typeof topicId) => {
        const request = produceRequest('', batchOf(['x'], { producerId, producerEpoch: 0, baseSequence }))
        request.topicData![0]!.topicId = id
        return errorNameOf((await client.ask('Produce', request, 13)).responses[0]!.partitionResponses[0]!.errorCode)
      }
      const unknownId = topicId.replace(/^./, (first) => (first === 'a' ? 'b' : 'a')) as typeof topicId
      const names = await Promise.all([write(0, unknownId), write(1, topicId), write(0, topicId)])
      expect(names).to.deep.equal(['UNKNOWN_TOPIC_ID', 'OUT_OF_ORDER_SEQUENCE_NUMBER', 'NONE'])
    } finally {
      await fixture.broker.close()
    }
  })

  it('is guarded by a clock that stops while the connection is paused', () => {
    let steadyMs = 100
    const clock = new RequestClock(() => steadyMs)
    clock.stop()
    steadyMs += 60_000
    clock.stop()
    expect(clock.nowMs()).to.equal(100)
    clock.run()
    steadyMs += 5
    expect(clock.nowMs()).to.equal(105)
  })
})
