/**
 * Produce requests that are large compared with the listener's memory.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { ThreadBoard } from '#core/frontend/workers/thread-board.js'
import { LargeRequests } from '#workers/kafka/large-requests.js'
import { Ticket } from '#workers/kafka/siblings/ticket.js'
import { byName, readResponse, requestFrame } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture } from '../../support/kafka-fixture.js'

const MiB = 1 << 20

describe('large Kafka requests', () => {
  it('take turns when they would not fit together, and are all stored', async () => {
    const limits = { maxKafkaBufferBytes: 48 * MiB, maxKafkaRequestBytes: 20 * MiB, maxInFlightBytes: MiB }
    const fixture = await KafkaFixture.start(limits)
    try {
      const producers = await Promise.all(Array.from({ length: 6 }, () => fixture.connect()))
      await producers[0]!.createTopic('wide', 18)
      const records = batchOf(['x'.repeat(1_000_000)])
      const partitionData = Array.from({ length: 18 }, (_, index) => ({ index, records }))
      const topicData = [{ name: 'wide', topicId: zeroUuid, partitionData }]
      const frame = requestFrame('Produce', { acks: -1, topicData }, byName)
      const responses = await Promise.all(producers.map((one) => one.exchange(frame)))
      expect(fixture.logs.filter((line) => line.includes('Kafka listener:'))).to.deep.equal([])
      const answers = responses.flatMap((one) => readResponse('Produce', byName, one!).responses[0]!.partitionResponses)
      expect(answers.filter(({ errorCode }) => errorCode === 0)).to.have.length(6 * 18)
    } finally {
      await fixture.broker.close()
    }
  })

  it('go in the order of their coming, across threads', () => {
    const board = ThreadBoard.create(3)
    const threads = [0, 1, 2].map((thread) => new LargeRequests(() => true, new Ticket({ board, thread })))
    const senders = [2, 0, 2, 1].map((thread) => ({ turns: threads[thread], advance: () => undefined }))
    const order = senders.map(() => {
      const reading = senders.filter((one) => one.turns?.mayArrive(one))
      reading[0].turns.delete(reading[0])
      reading[0].turns = undefined
      return reading.map((one) => senders.indexOf(one))
    })
    expect(order).to.deep.equal([[0], [1], [3], [2]])
  })

  it('lose their turn if they stall while others wait, unless the broker is the cause', () => {
    const turns = new LargeRequests(() => true, new Ticket({ board: ThreadBoard.create(1), thread: 0 }))
    const dropped: string[] = []
    const senderNamed = (name: string) => {
      const drop = (): void => {
        dropped.push(name)
        turns.delete(sender)
      }
      const sender = { receivedBytes: 0, isKeptWaiting: false, advance: () => undefined, drop }
      return sender
    }
    const [first, second] = [senderNamed('first'), senderNamed('second')]
    expect(turns.mayArrive(first)).to.equal(true)
    turns.review(first, 0)
    turns.review(first, 10_000)
    expect(turns.mayArrive(second)).to.equal(false)
    first.receivedBytes = MiB
    turns.review(first, 20_000)
    first.isKeptWaiting = true
    turns.review(first, 30_000)
    expect(dropped).to.deep.equal([])
    first.isKeptWaiting = false
    first.receivedBytes += 1000
    turns.review(first, 35_000)
    expect(dropped).to.deep.equal(['first'])
    expect(turns.mayArrive(second)).to.equal(true)
  })
})
