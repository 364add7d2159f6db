/**
 * The settings of a broker that starts quickly, on a free port, with the front end that production uses.
 * Runs on: the test process.
 */
export const smallBroker = {
  port: 0,
  shards: 1,
  pinShards: false,
  journalMemoryBytes: 4 << 20,
  frontEnd: 'ws',
} as const
