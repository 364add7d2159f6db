/**
 * The release of this code. A test checks that package.json agrees.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export const releaseVersion = '0.28.0'
