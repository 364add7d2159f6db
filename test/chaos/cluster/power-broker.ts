/**
 * A broker whose disk records what no sync has covered. Its argument is its configuration file.
 * Runs on: a child process of a chaos run.
 */
import { runBroker } from '#src/broker/run-broker.js'

const diskModule = new URL('../../support/power-cut-disk.js', import.meta.url).href
process.exit(await runBroker({ configFile: process.argv[2], diskModule }))
