/**
 * `npm run chaos -- groups`: members of a group that are killed, frozen and restarted at random, and a broker that is
 * killed.
 * Runs on: a process of its own. Needs Linux.
 */
import { checkOptions, endWith, numberOption } from '../support/options.js'
import { seedOfRun } from '../../bench/support/random.js'
import { runGroups } from './groups-run.js'

checkOptions(`npm run chaos -- groups [options]: members of a group killed, frozen and restarted at random
  --seconds N      how long (60)
  --members N      processes that read at the same time (3)
  --partitions N   of the topic (6)
  --seed N         of the run (by chance)`)

await endWith(async () => {
  const seconds = numberOption('--seconds', 60)
  const members = numberOption('--members', 3)
  const partitions = numberOption('--partitions', 6)
  const seed = numberOption('--seed', seedOfRun())
  console.log(`chaos groups: seed ${seed}, ${members} members, ${partitions} partitions, ${seconds} s`)
  try {
    console.log(`chaos groups: passed: ${await runGroups({ seconds, members, partitions, seed })}`)
  } catch (error) {
    const again = `npm run chaos -- groups --seconds ${seconds} --members ${members} --seed ${seed}`
    throw new Error(`chaos groups: ${String(error)}\n  again: ${again} (instants differ)`, { cause: error })
  }
})
