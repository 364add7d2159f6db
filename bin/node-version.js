/**
 * Says in one sentence that this Node.js cannot run StreamBus. It imports nothing, and uses only syntax that old
 * versions can read: on an unsuitable version it is the only code of ours that runs.
 */

/** Keep equal to `engines.node` in package.json; test/tidy compares them. */
export const suitableVersions = '>=26.7'

/** @returns {boolean} whether a version such as `v26.7.0` is suitable */
export function isSuitable(version) {
  const parts = version.replace(/^v/, '').split('.')
  return Number(parts[0]) > 26 || (Number(parts[0]) === 26 && Number(parts[1]) >= 7)
}

/** Ends the process with exit code 1 when the running Node.js is unsuitable. */
export function refuseUnsuitableNode() {
  if (isSuitable(process.version)) return
  console.error('StreamBus needs Node.js 26.7 or later; this is ' + process.version + '.')
  process.exit(1)
}
