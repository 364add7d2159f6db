/**
 * A worker as a process of its own. It writes a line when a job starts and when it is done, and dies of poison.
 * Runs on: a child process of the chaos run. Touches: the file that it is given.
 *
 *   node worker-main.js SERVERS FILE NAME
 */
import { openSync, writeSync } from 'node:fs'
import { setTimeout as pass } from 'node:timers/promises'
import { connect } from '#src/client/index.js'
import { eventOf, failureOf, type JobValue, queueName } from './attempts.js'

const [servers, file, worker] = process.argv.slice(2) as [string, string, string]
const lines = openSync(file, 'a')
// Its parent holds this pipe open.
process.stdin.on('end', () => process.exit(1)).resume()

const client = await connect({ servers: servers.split(','), clientName: worker, waitForBroker: true })
await client
  .queue<JobValue>(queueName)
  .work({ concurrency: 8, onError: () => {} }, async ({ id, value }, { attempt }) => {
    const write = (event: 'start' | 'done') =>
      writeSync(lines, `${JSON.stringify(eventOf({ event, worker, id, attempt, value }))}\n`)
    write('start')
    await pass(value.number % 40)
    if (value.kind === 'poison') process.kill(process.pid, 'SIGKILL')
    const failure = failureOf(value, attempt)
    if (failure !== undefined) throw Object.assign(new Error(failure), { retriable: value.kind !== 'invalid' })
    write('done')
  })
