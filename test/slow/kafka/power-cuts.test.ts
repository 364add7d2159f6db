/**
 * What a shard acknowledges on a borrowed socket survives kill -9 and the loss of unsynced writes.
 * Runs on: the test process, with a broker process.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect } from 'chai'
import { freePort } from '#src/tools/bench/free-port.js'
import { seedOfRun, withSeedAsync } from '../../../bench/support/random.js'
import { cutPower, startBrokerProcess } from '../../support/broker-processes.js'
import { KafkaClient } from '../../support/kafka-client.js'
import { batchOf, networkThreads, metricAt, valuesOf } from '../../support/kafka-fixture.js'
import { hasLoans, onShards } from '../../support/kafka-lane.js'
import { until } from '../../support/until.js'

async function readAll(client: KafkaClient): Promise<string[][]> {
  const stored: string[][] = [[], [], [], []]
  for (;;) {
    const offsets = stored.map(({ length }) => length)
    const found = (await client.fetch('cut', offsets)).map(valuesOf)
    if (found.flat().length === 0) return stored
    for (const [partition, values] of found.entries()) stored[partition].push(...values)
  }
}

describe("Kafka's producers on the shards' threads", () => {
  for (const shards of hasLoans ? [1, 4] : []) {
    it(`lose nothing in a power cut, with ${shards} shards`, () =>
      withSeedAsync(seedOfRun(), 'npm test -- test/slow/kafka/power-cuts.test.ts', async (random) => {
        const folder = mkdtempSync(`${tmpdir()}/streambus-lane-cut-`)
        const [dataFolder, kafkaPort] = [`${folder}/data`, await freePort()]
        const options = { dataFolder, kafkaPort, networkThreads, shards, journalMemoryBytes: 16 << 20 }
        const connect = () => KafkaClient.connect(`127.0.0.1:${kafkaPort}`)
        const acknowledged: { partition: number; baseOffset: number; value: string }[] = []
        const produce = async (client: KafkaClient): Promise<void> => {
          for (;;) {
            const [partition, value] = [random.below(4), random.hex(40)]
            const answer = await client.produce('cut', batchOf([value]), partition).catch(() => undefined)
            if (answer === undefined) return
            acknowledged.push({ partition, baseOffset: answer.baseOffset, value })
          }
        }
        let broker = await startBrokerProcess(options, { powerCuts: 'synced' })
        try {
          const clients = [await connect(), await connect(), await connect()]
          await clients[0].createTopic('cut', 4)
          const producing = clients.flatMap((client) => Array.from({ length: 20 }, () => produce(client)))
          const wanted = random.between(100, 1000)
          await until('shards have served them', async () => (await metricAt(broker.port, onShards)) > wanted)
          await broker.kill()
          await Promise.all(producing)
          await cutPower([broker], random)
          broker = await startBrokerProcess(options)
          const stored = await readAll(await connect())
          expect(acknowledged.filter((one) => stored[one.partition][one.baseOffset] !== one.value)).to.deep.equal([])
        } finally {
          await broker.kill()
          rmSync(folder, { recursive: true })
        }
      }))
  }
})
