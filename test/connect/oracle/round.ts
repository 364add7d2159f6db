/**
 * Plays several histories at once on one PostgreSQL and one worker, which it kills and fails over meanwhile.
 * Runs on: the test process with a broker, PostgreSQL, a worker.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Manager } from '#src/tools/connect/manager.js'
import { Store } from '#src/tools/connect/store.js'
import { Postgres } from '../../../bench/support/postgres.js'
import { Random } from '../../../bench/support/random.js'
import { oneBroker } from '../../kafka/brokers.js'
import { Program } from '../../kafka/program.js'
import { History, type Stage } from './history.js'

export interface RoundOptions {
  readonly major: number
  /** The histories have this seed and those after it. */
  readonly seed: number
  readonly historyCount: number
  readonly planted?: string
}

export interface Outcome {
  /** One for each history that failed, with its statements and its worker's lines. */
  readonly failures: string[]
  readonly workerLog: string
}

const stepCount = 50

export async function playRound({ major, seed, historyCount, planted }: RoundOptions): Promise<Outcome> {
  const random = new Random(seed + 1e9)
  const settings = ['--fsync=off', '--max_connections=300', '--max_slot_wal_keep_size=1GB', '--shared_buffers=32MB']
  const [broker, postgres] = await Promise.all([oneBroker(), Postgres.create({ major, settings })])
  const allowed = { configs: [], variables: [], hosts: ['127.0.0.1'] }
  const manager = new Manager({ id: 'oracle', store: await Store.open(broker.client), allowed, log() {} })
  const stage: Stage = { manager, major, postgres, hasFailedOver: false, patienceMs: planted ? 30_000 : 120_000 }
  const program = planted ? fileURLToPath(new URL('planted.js', import.meta.url)) : 'bin/streambus.js'
  const workers: Program[] = []
  const args = ['connect', '--server', broker.server, '--allow-host', '127.0.0.1']
  const startWorker = () =>
    workers.push(new Program([process.execPath, program, ...args], { env: { PLANTED: planted } }))
  const faults = {
    none: async () => {},
    worker: () => workers.at(-1).stop('SIGKILL').then(startWorker),
    database: () => stage.postgres.kill().then(() => stage.postgres.start()),
    failover: () => failOver(stage, random),
  }
  const histories = Array.from({ length: historyCount }, (_, index) => new History(stage, seed + index))
  const errors = new Map<History, Error>()
  const forEach = (act: (history: History) => Promise<void>) =>
    Promise.all(histories.map(async (one) => errors.has(one) || act(one).catch((error) => errors.set(one, error))))
  try {
    startWorker()
    for (const history of histories) await history.prepare()
    await workers[0].until('it joins', () => workers[0].stderr.includes('joining'))
    const chosen = [random.pick(['worker', 'database', 'none']), random.pick(['worker', 'failover', 'none'])]
    const strike = async () => {
      for (const fault of random.chance(0.5) ? chosen : chosen.reverse())
        await delay(random.between(2000, 9000)).then(faults[fault])
    }
    await Promise.all([forEach((history) => history.play(stepCount)), strike()])
    await forEach((history) => history.judge())
    const workerLog = workers.map(({ stderr }) => stderr).join('-- killed\n')
    const failures = Array.from(errors, ([{ name, log }, error]) => {
      const lines = workerLog.split('\n').filter((line) => line.startsWith(`${name}:`) || line.startsWith('--'))
      return [`${name}, with faults ${chosen}: ${error.message}`, ...log.slice(0, 150), ...lines.slice(0, 150)].join(
        '\n',
      )
    })
    return { failures, workerLog }
  } finally {
    await Promise.all([...workers.map((worker) => worker.stop('SIGKILL')), ...histories.map((one) => one.close())])
    await Promise.all([broker.close(), stage.postgres.close()])
  }
}

/** The standby has missed the last moments. It has older copies of most slots, as under a cluster manager. */
async function failOver(stage: Stage, random: Random): Promise<void> {
  const primary = stage.postgres
  await primary.stop()
  const standby = await primary.copyAsStandby(primary.port)
  await primary.start()
  const slots = await primary.query('SELECT slot_name AS name FROM pg_replication_slots WHERE NOT temporary ORDER BY 1')
  for (const { name } of slots)
    if (random.chance(0.25)) rmSync(join(standby.folder, 'pg_replslot', name), { recursive: true, force: true })
  await delay(random.pick([0, 1500, 3000]))
  stage.hasFailedOver = true
  await primary.close()
  stage.postgres = standby
  await standby.start()
  await delay(random.pick([0, 1000]))
  await standby.query('SELECT pg_promote()')
}
