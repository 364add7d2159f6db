/**
 * Moves the clock through 400 days on a broker with default settings. After each pause, the broker must have all that
 * the models in days/ name. STREAMBUS_SEED=N chooses other pauses, outages and writes.
 * Runs on: the test process, with a broker, PostgreSQL and a worker as processes.
 */
import { Postgres } from '../../bench/support/postgres.js'
import { Random, withSeedAsync } from '../../bench/support/random.js'
import { killPrograms } from '../kafka/program.js'
import { AgingBroker, dayMs, hourMs } from './days/aging-broker.js'
import { Events } from './days/events.js'
import { Jobs } from './days/jobs.js'
import { Rows } from './days/rows.js'
import type { Subject } from './days/subject.js'
import { Table } from './days/table.js'
import { Totals } from './days/totals.js'
import { skipWithoutPostgres } from './stage.js'

const seed = Number(process.env['STREAMBUS_SEED'] ?? 1)
const replay = 'npm test -- test/connect/400-days.test.ts'

/** Returns the days on which the broker is used again. Long pauses alternate with those just short of retention.ms. */
function planDays(random: Random): number[] {
  const longPausesEnd = [1, 2, 3, 4].map((fifth) => 80 * fifth + random.between(-25, 25))
  return [6, ...longPausesEnd.flatMap((day) => (random.chance(0.5) ? [day, day + random.between(5, 6)] : day)), 400]
}

describe('a broker with default settings', () => {
  let broker: AgingBroker
  let postgres: Postgres

  before(async function () {
    skipWithoutPostgres(this)
    broker = new AgingBroker()
    ;[postgres] = await Promise.all([Postgres.create(), broker.open()])
  })

  after(async () => {
    await killPrograms()
    await Promise.all([broker?.close(), postgres?.close()])
  })

  /** Waits for all, so that nothing still runs after a failure. */
  async function forAll(subjects: readonly Subject[], act: (subject: Subject, index: number) => unknown) {
    const results = await Promise.allSettled(subjects.map(act))
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async function pauseUntil(endMs: number, random: Random) {
    // The broker moves records from its journal to their segments within hours, which dates those files.
    if (random.chance(0.5)) await broker.runFor(3 * hourMs)
    else await broker.stayDown(random.between(1, 72) * hourMs, random.pick(['kill', 'stopCleanly']))
    await broker.runFor(Math.max(0, endMs - Date.now()))
    // One check seals a segment, and a later one deletes it.
    await broker.runFor(0)
  }

  it(`keeps for 400 days all that was not meant to expire, with the seed ${seed}`, () =>
    withSeedAsync(seed, replay, async (random) => {
      const subjects: Subject[] = [
        new Events('witness', [0, 0]),
        new Events('imported', [30, 1000]),
        new Table(),
        new Jobs('mails', { workChance: 0 }),
        new Jobs('thumbnails', { workChance: 0, topic: 'uploads' }),
        new Jobs('reports', { workChance: 0.4 }),
        new Totals(),
        new Rows(broker, postgres),
      ]
      // The subjects run at once, so each needs its own numbers.
      const randoms = subjects.map(() => new Random(random.word()))
      const startMs = Date.now()
      try {
        await forAll(subjects, (subject) => subject.create(broker.client))
        for (const day of planDays(random)) {
          await forAll(subjects, (subject, index) => subject.use(broker.client, randoms[index]))
          await pauseUntil(startMs + day * dayMs, random)
          await forAll(subjects, (subject) => subject.check(broker.client))
        }
        await forAll(subjects, (subject) => subject.finish?.(broker.client))
      } catch (error) {
        console.log(`    failed on day ${Math.floor((Date.now() - startMs) / dayMs)}; the broker's log ends with:`)
        console.log(broker.log.slice(-2000))
        throw error
      }
    }))
})
