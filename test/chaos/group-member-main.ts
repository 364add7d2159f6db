/**
 * A member of a group as a process of its own: writes a line for each record that it begins, and ends by signals alone.
 * Runs on: a process of its own. Touches: the file that it is given.
 *
 *   node group-member-main.js SERVER FILE OPTIONS     OPTIONS as JSON: those of the consumer, and of `run` in `run`
 */
import { openSync, writeSync } from 'node:fs'
import { setTimeout as pass } from 'node:timers/promises'
import { connect, type ConsumerOptions, type RunOptions } from '#src/client/index.js'

const [server, file, options] = process.argv.slice(2)
const { run, ...consumerOptions } = JSON.parse(options!) as ConsumerOptions & { run: RunOptions }
const lines = openSync(file!, 'a')
const write = (line: string) => writeSync(lines, `${Date.now()} ${line}\n`)

const client = await connect({ server, waitForBroker: true })
const consumer = client.consumer({
  ...consumerOptions,
  onLost: (partitions) => void write(`lost ${partitions.length}`),
  onWarning: ({ name, message }) => void write(`warning ${name} ${message}`),
})
write('ready')
await consumer.run({
  ...run,
  eachRecord: async ({ partition, offset }) => {
    write(`${partition} ${offset}`)
    if (offset % 7 === 0) await pass(1)
    if (offset % 501 === 500 && Math.random() < 0.5) throw new Error('now and then')
  },
})
write('ended')
await client.close()
