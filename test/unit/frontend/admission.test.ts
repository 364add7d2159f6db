/**
 * What the protocols share besides the rules for writes: validation of topic changes, and the rule for commits.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { WebSocket } from 'ws'
import { errorNameOf } from '#core/base/errors/error-table.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { until } from '../../support/cluster-fixture.js'
import { RawClient } from '../../support/gateway-fixture.js'
import { JsonSocket } from '../../support/json-socket.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'

describe('admission', () => {
  let fixture: KafkaFixture
  let kafka: KafkaClient
  let json: JsonSocket
  let binary: RawClient

  before(async () => {
    fixture = await KafkaFixture.start()
    const server = `127.0.0.1:${fixture.broker.port}`
    kafka = await fixture.connect()
    json = await JsonSocket.open(server)
    binary = new RawClient(new WebSocket(`ws://${server}`, ['streambus.v1']))
    await binary.opened
    await binary.ask('Hello', (body) => codecs.writeHelloRequest(body, { protocolVersion: 1, clientName: 'test' }))
    await kafka.createTopic('empty', 2)
    await kafka.createTopic('indexed', 1, { 'key.index': 'latest' })
  })

  after(async () => {
    json.close()
    binary.ws.terminate()
    await fixture.broker.close()
  })

  it('validates new partitions alike for both protocols, and changes and audits nothing', async () => {
    const { version } = fixture.broker.image()
    for (const [name, count, expected] of [
      ['empty', 3, 'NONE'],
      ['empty', 2, 'INVALID_PARTITIONS'],
      ['empty', 10_001, 'INVALID_PARTITIONS'],
      ['indexed', 2, 'INVALID_PARTITIONS'],
      ['missing', 2, 'UNKNOWN_TOPIC_OR_PARTITION'],
    ] as const) {
      const { error } = await binary.ask('AddPartitions', (body) =>
        codecs.writeAddPartitionsRequest(body, { name, partitions: count, validateOnly: true }),
      )
      const topics = [{ name, count, assignments: null }]
      const [result] = (await kafka.ask('CreatePartitions', { topics, validateOnly: true })).results
      expect([error?.code ?? 0, result!.errorCode].map(errorNameOf), name).to.deep.equal([expected, expected])
      expect(result!.errorMessage ?? '').to.contain(error?.message ?? '')
    }
    expect(fixture.broker.image().version).to.equal(version)
    expect(fixture.logs.filter((line) => line.includes('AddPartitions'))).to.deep.equal([])
  })

  it("refuses a commit past the end of the log, except from Kafka's clients, as Kafka does", async () => {
    const ours = { group: 'g', topic: 'empty' }
    const refused = await json.ask({ op: 'commitOffsets', ...ours, partition: 0, offset: 1000 })
    expect(refused).to.have.nested.property('error.name', 'OFFSET_OUT_OF_RANGE')

    const topics = (partitionIndex: number) => [
      {
        name: 'empty',
        partitions: [{ partitionIndex, committedOffset: 1000, committedLeaderEpoch: -1, committedMetadata: '' }],
      },
    ]
    await kafka.ask('OffsetCommit', { groupId: 'g', topics: topics(0) }, 8)
    const transactionalId = 'committer'
    const { producerId, producerEpoch } = await kafka.ask('InitProducerId', {
      transactionalId,
      transactionTimeoutMs: 60_000,
    })
    const identity = { transactionalId, producerId, producerEpoch }
    await kafka.ask('TxnOffsetCommit', { ...identity, groupId: 'g', topics: topics(1) }, 5)
    await kafka.ask('EndTxn', { ...identity, committed: true }, 5)
    await until('both offsets are stored', async () => {
      // The answer lists the group's offsets.
      const offsets = (await json.ask({ op: 'fetchOffsets', ...ours }))['offsets'] as { offset: number }[]
      return offsets.map(({ offset }) => offset).join() === '1000,1000'
    })
  })
})
