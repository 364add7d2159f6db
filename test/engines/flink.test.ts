/**
 * The Flink job of examples/kafka/flink on three brokers.
 * Runs on: the test process, three broker processes, a JVM.
 */
import { expect } from 'chai'
import { threeBrokers } from '../kafka/brokers.js'
import { compiled, jarsOf, java } from '../kafka/installed.js'
import { killPrograms, Program, skipWithout } from '../kafka/program.js'
import { follow, killEachBroker, underLoad, untilCount } from './under-load.js'

describe('Flink', () => {
  const words = 'the quick brown fox jumps over a lazy dog'.split(' ')
  let brokers: Awaited<ReturnType<typeof threeBrokers>>
  let classPath: string

  before(async function () {
    skipWithout(this, 'javac', 'mvn')
    classPath = await compiled('examples/kafka/flink/RunningCount.java', await jarsOf('examples/kafka/flink/pom.xml'))
    brokers = await threeBrokers()
  })
  afterEach(killPrograms)
  after(() => brokers?.close())

  for (const naming of ['POOLING', 'INCREMENTING']) {
    it(`counts each word once with ${naming} ids, while each broker and the job are killed`, async () => {
      const { client, cluster, bootstrap } = brokers
      const [topic, output] = [`words-${naming}`, `counts-${naming}`]
      for (const name of [topic, output]) await client.admin().createTopic({ name, partitions: 3 })
      const args = [bootstrap, topic, output, `${cluster.folder}/${naming}`]
      const start = () =>
        new Program(
          java(classPath, `-Dnaming=${naming}`, `-Djava.io.tmpdir=${cluster.folder}`, 'RunningCount', ...args),
        )
      const [producer, counts] = [client.producer(), follow(client, output)]
      const expected: string[] = []
      let job = start()
      const write = () => {
        const count = expected.length / words.length + 1
        expected.push(...words.map((word) => `${word} ${count}`))
        return producer.sendBatch(words.map((word) => ({ topic, key: word, value: word })))
      }
      const catchUp = () => untilCount(job, counts, expected.length + 50)
      await underLoad(write, async () => {
        await catchUp()
        await killEachBroker(cluster, catchUp)
        await job.stop('SIGKILL')
        job = start()
        await catchUp()
      })
      await untilCount(job, counts, expected.length)
      expect(counts.map((record) => record.text()!).sort()).to.deep.equal(expected.sort())
    })
  }
})
