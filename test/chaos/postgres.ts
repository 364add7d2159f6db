/**
 * `npm run chaos -- postgres`: the connector's oracle. After each random history, a topic replayed by key equals its
 * table, or the connector has said what is missing.
 * Runs on: a process of its own. Needs Linux and PostgreSQL.
 */
import { seedOfRun } from '../../bench/support/random.js'
import { plantedBugs } from '../connect/oracle/planted.js'
import { playRound } from '../connect/oracle/round.js'
import { checkOptions, endWith, hasFlag, numberOption } from '../support/options.js'

checkOptions(`npm run chaos -- postgres [options]: random tables, DDL, kills and failovers under the connector
  --histories N  how many (30)
  --at-once N    histories that share a server, a worker and their faults (15)
  --version N    of PostgreSQL, as tools/ci/install-postgres.sh N installs it (18)
  --seed N       of the first history (by chance)
  --canaries     plant each of four bugs, and expect it to be found within that many histories`)

const [major, total, atOnce] = [
  numberOption('--version', 18),
  numberOption('--histories', 30),
  numberOption('--at-once', 15),
]
const firstSeed = numberOption('--seed', seedOfRun())
/** What the workers have met, by words of their logs. */
const events = {
  gaps: /: gap: /g,
  refusals: /: failed: (?!.*--new-slot)/g,
  'lost slots': /: failed: .*--new-slot/g,
  'replaced slots': /gap: .*the slot was replaced/g,
  'gaps that heal themselves': /gap: .*by itself/g,
  'continued copies': /continuing after/g,
  recopies: /copy of public\S+ done/g,
  'copied partitions': /copy of new partitions of \S+ done/g,
  forks: /has failed over/g,
}

/** Resolves to the failures of the first round that has any. */
async function search(planted?: string): Promise<string[]> {
  let log = ''
  for (let done = 0; done < total; done += atOnce) {
    const [seed, historyCount] = [firstSeed + done, Math.min(atOnce, total - done)]
    const { failures, workerLog } = await playRound({ major, seed, historyCount, planted })
    const again =
      `npm run chaos -- postgres --version ${major} --seed ${seed} --histories ${historyCount} ` + `--at-once ${atOnce}`
    if (failures.length > 0) return [...failures, `again: ${again} (instants differ)`]
    log += workerLog
    const counts = Object.entries(events).map(([what, pattern]) => `${log.match(pattern)?.length ?? 0} ${what}`)
    console.log(`  ${done + historyCount} of ${total} histories: ${counts.join(', ')}`)
  }
  return []
}

await endWith(async () => {
  console.log(`chaos postgres: version ${major}, seeds from ${firstSeed}`)
  const startMs = performance.now()
  for (const planted of hasFlag('--canaries') ? Object.keys(plantedBugs) : [undefined]) {
    const failures = await search(planted)
    if (planted === undefined && failures.length > 0) throw new Error(failures.join('\n\n'))
    if (planted !== undefined && failures.length === 0) throw new Error(`chaos postgres: not found: ${planted}`)
    if (planted !== undefined) console.log(`  found "${planted}": ${failures[0].split('\n')[0]}`)
  }
  console.log(`chaos postgres: passed in ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
})
