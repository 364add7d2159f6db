/**
 * What the processes that tests start need of the product. tools/build.mjs bundles it; cached-product.ts loads that.
 * Runs on: a child process of a test.
 */
export const load = {
  cli: () => import('#src/cli/main.js'),
  startBroker: () => import('#src/broker/start-broker.js'),
  runBroker: () => import('#src/broker/run-broker.js'),
}
