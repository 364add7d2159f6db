/**
 * What single libraries do unlike the others: kafka-python assigns partitions before it knows them, kafka-go fails at
 * batches without records, and several write an epoch and a sequence without being idempotent.
 * Runs on: the test process, Kafka, the command line, the programs of examples/kafka.
 */
import { expect } from 'chai'
import { batchOf } from '../support/kafka-fixture.js'
import { consumeAll } from '../support/keyed-history.js'
import { clusterAt, createTopic } from '../support/migration-stage.js'
import { produce } from '#src/tools/migrate/kafka/partitions.js'
import { type KafkaBrokers, oneBroker } from './brokers.js'
import { committedReaderInKafkaGo, copiers, examples } from './examples.js'
import { Program, run, skipWithout } from './program.js'
import { RealKafka } from './real-kafka.js'
import { coordinatorOf, createTopics, ordersOf, partitionCount } from './shop.js'

/** Runs a program with the library's log. The backoff delays the request for metadata, so that a join overtakes it. */
const withLateMetadata = `
import logging, os, runpy, sys
sys.path.insert(0, os.path.dirname(sys.argv[1]))
from kafka import KafkaConsumer
KafkaConsumer.DEFAULT_CONFIG["retry_backoff_ms"] = 2000
logging.basicConfig(level=logging.INFO)
runpy.run_path(sys.argv[1])
`

describe('kafka-python, which can hang after an empty first assignment', () => {
  let brokers: KafkaBrokers

  before(async () => createTopics((brokers = await oneBroker())))
  after(() => brokers?.close())

  for (const [name, example] of Object.entries({ worker: examples.kafkaPython, copier: copiers['kafka-python'] })) {
    it(`gets all partitions at once in the ${name}`, async function () {
      skipWithout(this, ...example.needs)
      // Waiting for the coordinator would give the metadata time to arrive.
      await coordinatorOf(brokers, name)
      const [python, ...args] = await example.build()
      const env = { KAFKA_BROKERS: brokers.bootstrap, KAFKA_GROUP: name }
      const program = new Program([python, '-c', withLateMetadata, ...args], { env })
      const firstAssignment = () => /Setting newly assigned partitions (.*)\n/.exec(program.stderr)?.[1]
      await program.until('it has an assignment', firstAssignment)
      expect(firstAssignment()!.match(/partition=\d+/g) ?? [], firstAssignment()).to.have.length(partitionCount)
    })
  }
})

describe('the quirks of Kafka libraries', () => {
  let brokers: KafkaBrokers | undefined
  let kafka: RealKafka | undefined

  afterEach(async () => {
    await brokers?.close()
    await kafka?.close()
    brokers = kafka = undefined
  })

  it('kafka-go reads past aborted transactions with ReadCommitted', async function () {
    skipWithout(this, 'go')
    brokers = await oneBroker()
    const [topic, { client }] = ['orders', brokers]
    await client.admin().createTopic({ name: topic, partitions: 1 })
    const producer = client.producer({ transactionalId: 'regretful' })
    for (const value of ['first', 'second']) {
      const aborted = producer.transaction(async (transaction) => {
        for (let count = 0; count < 3; count++) await transaction.send({ topic, value: 'aborted' })
        throw new Error('abort')
      })
      expect(await aborted.catch((error: Error) => error.message)).to.equal('abort')
      await producer.transaction((transaction) => transaction.send({ topic, value }))
    }
    const reader = new Program(await committedReaderInKafkaGo.build(), { env: { KAFKA_BROKERS: brokers.bootstrap } })
    await reader.until('it has read the last record', () => ordersOf(reader).includes('"second"'))
    expect(ordersOf(reader)).to.include.members(['"first"', '"second"'])
  })

  it('what kafkajs, kafka-go, Sarama and aiokafka wrote to Kafka is migrated', async function () {
    skipWithout(this, 'java', 'mvn', 'npm', 'go', 'pip3')
    const writers = ['kafkajs', 'kafkaGo', 'sarama', 'aiokafka'] as const
    kafka = await RealKafka.start()
    brokers = await oneBroker()
    const source = await clusterAt('Kafka', kafka.bootstrap)
    for (const topic of ['orders', 'receipts']) await createTopic(source, topic)
    await produce(source, [{ topic: 'orders', partition: 0, bytes: batchOf(['order']) }], 'control')
    source.close()
    for (const name of writers) {
      const env = { KAFKA_BROKERS: kafka.bootstrap, KAFKA_GROUP: name }
      const program = new Program(await examples[name].build(), { env })
      await program.until('it has written its receipt', () => ordersOf(program).length > 0)
      await program.stop()
    }
    const env = { STREAMBUS_SERVER: brokers.server }
    for (const words of [['copy', '--until-caught-up'], ['finish', '--idle', '1s'], ['verify']]) {
      await run([process.execPath, 'bin/streambus.js', 'migrate', ...words, '--from', kafka.bootstrap], { env })
    }
    const receipts = await consumeAll(brokers.client, { topic: 'receipts' })
    expect(receipts.map(({ key, value }) => [key, value])).to.deep.equal(writers.map((name) => [name, 'order']))
  })
})
