/**
 * The suite of the Durable Streams protocol. It needs a file of ours, because vitest ignores node_modules.
 * Runs on: vitest. Touches: the brokers in STREAM_SERVERS, which take turns from one request to the next.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { runConformanceTests } from '@durable-streams/server-conformance-tests'
import { beforeEach, expect } from 'vitest'

const servers = process.env.STREAM_SERVERS.split(',')
let turn = 0

// One case compares 100 KB byte by byte. On a busy machine, uws closes the idle connections meanwhile.
// A whole turn of the event loop lets `fetch` notice that. The first wait only ends the current turn.
beforeEach(async () => {
  await nextTurn()
  await nextTurn()
}, 60_000)

runConformanceTests({
  get baseUrl() {
    // This case compares two URLs.
    if (!expect.getState().currentTestName?.endsWith('should create a stream')) turn++
    return `http://${servers[turn % servers.length]}`
  },
})
