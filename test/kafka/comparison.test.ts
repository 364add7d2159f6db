/**
 * Plays the same seeded requests to Apache Kafka and to StreamBus, and compares the answers field by field.
 * Runs on: the test process, Kafka as a process of its own.
 */
import { expect } from 'chai'
import { seedOfRun } from '../../bench/support/random.js'
import { type KafkaBrokers, oneBroker } from './brokers.js'
import { deliveryLimit, type Ending, outcomesOf, values } from './comparison/bad-neighbour.js'
import { differencesOf, play, shareWave, waves } from './comparison/compare.js'
import { differences } from './comparison/differences.js'
import type { Round, Script } from './comparison/player.js'
import { skipWithout } from './program.js'
import { RealKafka } from './real-kafka.js'

/** As many internal partitions as StreamBus has, no pauses, and assignments that come with the answer to a join. */
const properties = `offsets.topic.num.partitions=16
log.index.size.max.bytes=10485760
controller.quorum.append.linger.ms=0
group.consumer.assignment.interval.ms=0
group.consumer.assignor.offload.enable=false
group.share.assignment.interval.ms=0
group.share.assignor.offload.enable=false
group.share.min.heartbeat.interval.ms=500
group.share.min.record.lock.duration.ms=1000
`
const patterns = differences.flatMap(({ lines = [] }) => lines)

describe('the answers of Kafka and of StreamBus', () => {
  let kafka: RealKafka
  /** With the produce lane, and without. */
  const brokers: KafkaBrokers[] = []

  before(async function () {
    skipWithout(this, 'java', 'mvn')
    for (const produceLane of [true, false]) {
      brokers.push(await oneBroker({ brokerId: 1, journalMemoryBytes: 64 << 20, produceLane }))
    }
    kafka = await RealKafka.start({ properties: () => properties })
  })

  after(() => Promise.all([...brokers, kafka].map((one) => one?.close())))

  async function compare(round: Round, [name, script]: [string, Script]): Promise<string[]> {
    const [theirs, ...ours] = await Promise.all([
      play({ address: kafka.bootstrap, appliesLater: true }, round, name, script),
      ...brokers.map(({ bootstrap }) => play({ address: bootstrap, appliesLater: false }, round, name, script)),
    ])
    return ours.flatMap((one) => differencesOf(theirs, one)).map((line) => `${name}: ${line}`)
  }

  /** Returns the differences, all of which the table has. The second round also has the scripts of share groups. */
  async function expectListed(seed: number, rounds: readonly Round[], grep: string): Promise<string[]> {
    const replay = `STREAMBUS_SEED=${seed} npm test -- test/kafka/comparison.test.ts --grep '${grep}'`
    console.log(`    seed ${seed}; replay: ${replay}`)
    const lines: string[] = []
    for (const round of rounds) {
      for (const wave of round === rounds[1] ? [...waves, shareWave] : waves) {
        lines.push(...(await Promise.all(Object.entries(wave).map((entry) => compare(round, entry)))).flat())
      }
    }
    const unlisted = new Set(lines.filter((line) => !patterns.some((pattern) => pattern.test(line))))
    const advice = 'Do as Kafka does, or give the reason in test/kafka/comparison/differences.ts'
    if (unlisted.size > 0) throw new Error(`${[...unlisted].join('\n')}\n${advice}\nreplay: ${replay}`)
    return lines
  }

  it('differ only as the table says, in the oldest, the newest and mixed versions', async () => {
    // A fixed seed, so that only a change of the code can fail this run.
    const seed = Number(process.env['STREAMBUS_SEED'] ?? 1)
    const rounds = (['oldest', 'newest', 'mixed'] as const).map((versions) => ({ seed, versions }))
    const lines = await expectListed(seed, rounds, 'oldest')
    const unused = patterns.filter((pattern) => !lines.some((line) => pattern.test(line)))
    expect(unused, 'differences that the table lists, but that are gone').to.deep.equal([])
  })

  it('differ only as the table says, with ten more seeds', async () => {
    const seed = seedOfRun()
    const rounds = Array.from({ length: 10 }, (_, index) => ({ seed: seed + 1 + index, versions: 'mixed' as const }))
    await expectListed(seed, rounds, 'more seeds')
  })

  async function expectGoodRecordsDone(...endings: Ending[]): Promise<void> {
    const [theirs, ours] = await Promise.all(
      [kafka, brokers[0]!].map(({ bootstrap }) => outcomesOf(bootstrap, endings)),
    )
    for (const ending of endings) {
      const done = values.filter((value) => value !== 'bad' || ending === 'accept')
      const deliveries = ending === 'accept' || ending === 'reject' ? 1 : deliveryLimit
      expect(theirs![ending], `Kafka: ${ending}`).to.deep.equal({ done, deliveries })
      expect(ours![ending], `StreamBus: ${ending}`).to.deep.equal({ done, deliveries })
    }
  }

  it("cost Java's share consumer no good record if it accepts, releases, rejects or closes on a bad one", () =>
    expectGoodRecordsDone('accept', 'release', 'reject', 'close'))

  it("cost Java's share consumer no good record if a bad one kills it", () => expectGoodRecordsDone('kill'))

  it("cost Java's share consumer no good record if it hangs on a bad one", () => expectGoodRecordsDone('timeout'))
})
