/**
 * Requests that are ambiguous or can never succeed get the codes that Kafka gives them, and change nothing.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'

const nameOf = ({ errorCode }: { errorCode: number }): string => errorNameOf(errorCode)

describe('unclear requests of Kafka clients', () => {
  let fixture: KafkaFixture
  let client: KafkaClient

  before(async () => {
    fixture = await KafkaFixture.start()
    client = await fixture.connect()
  })
  after(() => fixture.broker.close())

  it('delete no topic that is named twice, or by both name and id', async () => {
    const { name, topicId } = await client.createTopic('kept')
    const named = { name, topicId: zeroUuid }
    for (const topics of [[named, named], [{ name, topicId }], [{ name: null, topicId: zeroUuid }]]) {
      expect((await client.ask('DeleteTopics', { topics })).responses.map(nameOf)).to.deep.equal(['INVALID_REQUEST'])
    }
    expect(nameOf(await client.describe(name))).to.equal('NONE')
  })

  it('say at once that no topic can have a name', async () => {
    expect(nameOf(await client.describe('a b'))).to.equal('INVALID_TOPIC_EXCEPTION')
  })

  it('delete no records of a topic that is only compacted', async () => {
    for (const [policy, error] of [
      ['compact', 44],
      ['compact,delete', 0],
    ] as const) {
      const { name } = await client.createTopic(`trimmed-${error}`, 1, { 'cleanup.policy': policy })
      const { topics } = await client.ask('DeleteRecords', {
        topics: [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }],
      })
      expect(topics[0]!.partitions[0]!.errorCode).to.equal(error)
    }
  })

  it('change no setting that is given twice', async () => {
    const { name } = await client.createTopic('twice')
    const configs = ['-1', '1'].map((value) => ({ name: 'retention.ms', value, configOperation: 0 }))
    for (const api of ['AlterConfigs', 'IncrementalAlterConfigs'] as const) {
      const { responses } = await client.ask(api, { resources: [{ resourceType: 2, resourceName: name, configs }] })
      expect(responses.map(nameOf)).to.deep.equal(['INVALID_REQUEST'])
    }
  })
})
