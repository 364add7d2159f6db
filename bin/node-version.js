/**
 * Says in one sentence that this Node.js cannot run StreamBus. It imports nothing, and uses only syntax that old
 * versions can read: on an unsuitable version it is the only code of ours that runs.
 */

/** Keep equal to `engines.node` in package.json; test/tidy compares them. */
export const suitableVersions = '>=26'

/** @returns {boolean} whether a version such as `v26.1.0` is suitable */
export function isSuitable(version) {
  return parseInt(version.replace(/^v/, ''), 10) >= 26
}

/** Ends the process with exit code 1 when the running Node.js is unsuitable. */
export function refuseUnsuitableNode() {
  if (isSuitable(process.version)) return
  console.error('StreamBus needs Node.js 26 or later; this is ' + process.version + '.')
  process.exit(1)
}
