/**
 * The files that `npm test` runs. They take at most two minutes on two cores, and the gate runs the other unit tests.
 */

/** Most tests in these folders of test/unit start a server or a process. */
const slowerUnits = ['bench', 'cli', 'client', 'conformance', 'gateway', 'grpc', 'http', 'kafka', 'oidc', 'operator']

/** These try the main interfaces on a real broker. */
const endToEnd = ['scenario/cli', 'scenario/queues', 'scenario/http', 'unit/kafka/records']

/** `source` is a path such as `test/unit/ring/ring.test.ts`. */
export function isQuick(source: string): boolean {
  const [, suite, folder = ''] = source.split('/')
  if (suite === 'tidy' || (suite === 'unit' && !slowerUnits.includes(folder))) return true
  return endToEnd.some((name) => source === `test/${name}.test.ts`)
}
