/**
 * A migration from the command line, between two brokers in this process: the source stands in for Kafka.
 * test/slow/migrate.test.ts has the rest, and test/kafka the real Kafka.
 * Runs on: the test process, and the command line as processes of its own.
 */
import { expect } from 'chai'
import type { KafkaCluster } from '#src/tools/migrate/kafka/cluster.js'
import { Groups } from '#src/tools/migrate/kafka/groups.js'
import { produce } from '#src/tools/migrate/kafka/partitions.js'
import { seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { ForeignLog } from '../support/foreign-log.js'
import { batchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { clusterAt, contentOf, plant } from '../support/migration-stage.js'
import { runCli } from '../support/run-cli.js'

const replay = 'npm test -- test/scenario/migrate.test.ts'

describe('a migration', () => {
  let fixtures: KafkaFixture[]
  let source: KafkaCluster
  let target: KafkaCluster

  before(async () => {
    fixtures = await Promise.all([KafkaFixture.start(), KafkaFixture.start()])
    source = await clusterAt('Kafka', fixtures[0].broker.kafkaAddress)
    target = await clusterAt('StreamBus', fixtures[1].broker.kafkaAddress)
  })
  after(async () => {
    for (const cluster of [source, target]) cluster.close()
    await Promise.all(fixtures.map(({ broker }) => broker.close()))
  })

  const at = (partition: number) => ({ topic: 'orders', partition })
  const write = async (cluster: KafkaCluster, value: string) =>
    (await produce(cluster, [{ ...at(0), bytes: batchOf([value]) }], 'control'))[0]

  function run(...words: string[]) {
    const places = ['--from', fixtures[0].broker.kafkaAddress, '--server', `127.0.0.1:${fixtures[1].broker.port}`]
    return runCli(['migrate', ...words, ...places, '--topics', 'orders'])
  }

  it('moves records, gaps, log starts and groups from the command line, and then opens the topic', () =>
    withSeedAsync(seedOfRun(), replay, async (random) => {
      const logs = [0, 1, 2].map(() => new ForeignLog(random, 30))
      await plant(source, 'orders', logs, random)
      const committed = { ...at(0), offset: logs[0]!.endOffset - 1, metadata: 'note' }
      await new Groups(source).commit('billing', [committed])
      // With the default, a slow machine would find the source idle and report the next phase.
      const copy = await run('copy', '--until-caught-up', '--idle', '1h')
      expect(copy, copy.stderr).to.include({ exitCode: 0 })
      expect(copy.stderr)
        .to.include('1 group to move from Kafka to StreamBus')
        .and.include('Caught up. To switch, stop')
      const [verified, finished] = await Promise.all([run('verify', '--json'), run('finish', '--idle', '0s')])
      expect(JSON.parse(verified.stdout)).to.nested.include({
        isEqual: true,
        'topics[0].records': logs.flatMap((log) => log.committed).length,
      })
      expect(finished.stdout, finished.stderr).to.include(`bootstrap.servers=${fixtures[1]!.broker.kafkaAddress}`)
      for (const [partition, { startOffset, endOffset, committed: records }] of logs.entries()) {
        expect(await contentOf(target, at(partition))).to.deep.equal({ startOffset, endOffset, records })
      }
      expect(await new Groups(target).offsetsOf('billing')).to.deep.equal([committed])
      expect(await write(target, 'new')).to.equal(logs[0]!.endOffset)
      await write(source, 'late')
      expect((await run('verify', '--json')).stdout).to.include('Kafka has received records after the switch')
    }))
})
