/**
 * `npm run chaos -- kill`: kill -9 at random instants, starts included, with 1 to 4 shards.
 * Runs on: a process of its own.
 */
import { runChaos } from './run-chaos.js'

await runChaos('kill', { cutsPower: false })
