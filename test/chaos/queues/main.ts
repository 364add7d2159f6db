/**
 * `npm run chaos -- queues`: workers of a queue and its brokers are killed, and the power fails.
 * Runs on: a process of its own.
 */
import { seedOfRun } from '../../../bench/support/random.js'
import { checkOptions, endWith, hasFlag, numberOption } from '../../support/options.js'
import { inFolder } from '../in-folder.js'
import { QueueRun } from './queue-run.js'

checkOptions(`npm run chaos -- queues [options]: a work queue whose workers and brokers are killed
  --seconds N   how long jobs are added and faults happen (60)
  --brokers N   1 or 3 (3)
  --unordered   without order by key
  --hasten      shortens the locks of dead workers from ten seconds to one
  --canary      durable writes are not synced: the run must fail
  --seed N      of the run (by chance)`)

await endWith(async () => {
  const seed = numberOption('--seed', seedOfRun())
  const options = {
    seed,
    seconds: numberOption('--seconds', 60),
    brokerCount: numberOption('--brokers', 3),
    isOrdered: !hasFlag('--unordered'),
    hastens: hasFlag('--hasten'),
    withoutSync: hasFlag('--canary'),
  }
  console.log(`chaos queues: ${JSON.stringify(options)}`)
  try {
    console.log(`chaos queues: passed: ${await inFolder('chaos-queues', (folder) => new QueueRun(options, folder))}`)
  } catch (error) {
    throw new Error(`chaos queues: ${String(error)}\n  again: add --seed ${seed} (instants differ)`, { cause: error })
  }
})
