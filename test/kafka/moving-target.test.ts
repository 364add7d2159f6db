/**
 * A migration into three brokers, of which one after the other is killed, and into one that is killed.
 * Runs on: the test process, with the source in it; the target's brokers as processes of their own.
 */
import { resolve } from 'node:path'
import { expect } from 'chai'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { Migration } from '#src/tools/migrate/migration.js'
import { until } from '../support/cluster-fixture.js'
import { ForeignLog } from '../support/foreign-log.js'
import { KafkaFixture } from '../support/kafka-fixture.js'
import { clusterAt, contentOf, plant } from '../support/migration-stage.js'
import { seedOfRun, withSeedAsync } from '../../bench/support/random.js'

const config = { kafkaPort: 0, shards: 1, pinShards: false, journalMemoryBytes: 16 << 20, diskReserveBytes: 0 }

describe('a migration whose target is killed', () => {
  const cleanUps: (() => unknown)[] = []
  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp()
  })

  for (const size of [1, 3]) {
    it(`leaves every record and gap in place, with ${size === 1 ? 'one broker' : 'three brokers'}`, () =>
      withSeedAsync(seedOfRun(), 'npm test -- test/kafka/moving-target.test.ts', async (random) => {
        const { broker } = await KafkaFixture.start()
        cleanUps.push(() => broker.close())
        const cluster = await LocalCluster.start({
          program: [resolve('bin/streambus.js')],
          size,
          config: size === 1 ? { ...config, clusterPeers: [] } : config,
        })
        cleanUps.push(() => cluster.close())
        const source = await clusterAt('Kafka', broker.kafkaAddress)
        const target = await clusterAt('StreamBus', cluster.kafkaServers.join())
        const logs = [0, 1, 2].map(() => new ForeignLog(random, 400))
        await plant(source, 'orders', logs, random)
        const all = { topics: [], excludedTopics: [], excludedGroups: [], overrides: {}, copies: undefined }
        const route = { source, target, keepsOffsets: true, ...all, batchBytes: 1 << 20 }
        // Two at once must do no harm either.
        const options = { beginsTopics: true, idleMs: 0, bytesPerSecond: 20_000, report: () => undefined }
        const [one, other] = [new Migration(route, options), new Migration(route, options)]
        cleanUps.push(
          () => [source.close(), target.close()],
          () => Promise.all([one.stop(), other.stop()]),
        )
        for (const victim of cluster.brokers) {
          const { copiedBytes } = await one.look()
          await until('it copies', async () => {
            const [progress] = await Promise.all([one.look(), other.look()])
            return progress.copiedBytes > copiedBytes || progress.phase === 'ready'
          })
          await victim.kill()
          await victim.start()
        }
        await until('it is ready', async () => (await one.look()).phase === 'ready', 90_000)
        await other.stop()
        await one.finish()
        await cluster.brokers[0]!.kill()
        if (size === 1) await cluster.brokers[0]!.start()
        for (const [partition, { startOffset, endOffset, committed: records }] of logs.entries()) {
          expect(await contentOf(target, { topic: 'orders', partition })).to.deep.equal({
            startOffset,
            endOffset,
            records,
          })
        }
      }))
  }
})
