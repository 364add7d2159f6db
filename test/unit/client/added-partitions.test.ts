/**
 * Partitions that somebody else adds while producers and consumers run.
 * Runs on: the test process. Touches: Date.now.
 */
import { expect } from 'chai'
import { type Consumer } from '#src/client/index.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'
import { withStoppedClock } from '../../support/stopped-clock.js'
import { until } from '../../support/until.js'

describe('added partitions', () => {
  useFakePair('test')
  beforeEach(() => void broker.addTopic('t'))

  function addPartition(): void {
    broker.topics.get('t')!.partitions.push(...broker.addTopic('spare').partitions)
    broker.topics.delete('spare')
  }

  const send = (partition: number, value: string) =>
    client.producer({ lingerMs: 0 }).send({ topic: 't', partition, value })

  async function started(consumer: Consumer): Promise<Consumer> {
    await until(() => consumer.position(0) >= 0)
    return consumer
  }

  it('are read from their beginning, unless the consumer names partitions or reads to the end', async () => {
    await withStoppedClock(async (passMs) => {
      await send(0, 'old')
      const named = await started(client.consumer({ topic: 't', partitions: [0] }))
      const ending = await started(client.consumer({ topic: 't', untilEnd: true }))
      const all = await started(client.consumer({ topic: 't', from: 'latest' }))
      addPartition()
      await send(1, 'before the consumer knows')
      passMs(10_000)
      const { value: record } = await all.records().next()
      expect([record!.partition, record!.text()]).to.deep.equal([1, 'before the consumer knows'])
      expect([named.partitions, ending.partitions, all.partitions]).to.deep.equal([[0], [0], [0, 1]])
    })
  })

  it('wait while the whole topic is paused', async () => {
    await withStoppedClock(async (passMs) => {
      const paused = await started(client.consumer({ topic: 't' }))
      const other = await started(client.consumer({ topic: 't' }))
      paused.pause()
      addPartition()
      passMs(10_000)
      await until(() => other.partitions.length === 2)
      expect(paused.partitions).to.deep.equal([0])
      paused.resume()
      passMs(10_000)
      await until(() => paused.partitions.length === 2)
    })
  })

  it('get the later records of a producer, and what was in flight is stored once where it was going', async () => {
    await withStoppedClock(async (passMs) => {
      const producer = client.producer({ lingerMs: 0 })
      const keyed = (value: string) => 'abcdefgh'.split('').map((key) => ({ topic: 't', key, value: key + value }))
      await producer.send({ topic: 't', value: 'first' })
      const watching = await started(client.consumer({ topic: 't' }))
      const inFlight = producer.sendBatch(keyed('1'))
      addPartition()
      passMs(10_000)
      client.connection.tick()
      await until(() => watching.partitions.length === 2)
      const later = await producer.sendBatch(keyed('2'))
      expect(new Set((await inFlight).map(({ partition }) => partition))).to.deep.equal(new Set([0]))
      const valuesIn = (partition: number) => keyed('2').filter((_, index) => later[index]!.partition === partition)
      expect(valuesIn(1)).to.not.deep.equal([])
      expect(broker.values('t', 0)).to.deep.equal([
        'first',
        ...[...keyed('1'), ...valuesIn(0)].map(({ value }) => value),
      ])
      expect(broker.values('t', 1)).to.deep.equal(valuesIn(1).map(({ value }) => value))
    })
  })

  it('are known to a new producer, and at once to listOffsets', async () => {
    await withStoppedClock(async (passMs) => {
      await client.admin().listOffsets('t', 'latest')
      addPartition()
      expect(await client.admin().listOffsets('t', 'latest')).to.have.length(2)
      addPartition()
      passMs(5000)
      const last = client.producer({ lingerMs: 0, partitioner: ({ partitionCount }) => partitionCount - 1 })
      expect((await last.send({ topic: 't', value: '' })).partition).to.equal(2)
    })
  })
})
