/**
 * SeaweedFS for the tests. The class is in bench/, because the archive's benchmark needs it too.
 * Runs on: the test process.
 */
export { Seaweed } from '../../bench/support/seaweed.js'
