/**
 * The entry point of a ClientProcess. Its argument is the checkout whose client runs the loads.
 * Runs on: a client process. Touches: the channel to its parent.
 */
import { connectOf } from '../runner/checkouts.js'
import { atRate } from './at-rate.js'
import { flatOut } from './flat-out.js'
import { typical } from './typical.js'

const loads = { atRate, flatOut, typical }
export type Loads = typeof loads

const connect = await connectOf(process.argv[2]!)
process.on('disconnect', () => process.exit())
process.on('message', ({ name, load }: { name: keyof Loads; load: never }) => {
  loads[name](connect, load).then(
    (result) => process.send!(result),
    (error: Error) => process.stderr.write(error.message, () => process.exit(1)),
  )
})
