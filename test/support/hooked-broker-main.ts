/**
 * A broker with test hooks, which no configuration file can hold.
 * Runs on: a child process of a test; its arguments are the hooks as JSON, and `broker --config FILE`.
 */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { loadProduct } from './cached-product.js'

const { startBroker } = await loadProduct('start-broker').startBroker()
await startBroker({ ...parse(readFileSync(process.argv.at(-1)!, 'utf8')), testHooks: JSON.parse(process.argv[2]!) })
