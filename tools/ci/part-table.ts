/**
 * What CI runs. The gate is for every change. The other parts make up the long stage, and each is a hosted job.
 */
import type { Load } from '../tests/scheduler.js'

/** Shell commands by their load, and files or folders of test/. */
export type Part = { readonly [load in Load]?: readonly string[] } & { readonly tests?: readonly string[] }

export function commandsOf({ shared = [], serial = [], alone = [] }: Part): string[] {
  return [...shared, ...serial, ...alone]
}

const filesIn = (suite: string, names: string): string[] => names.split(' ').map((name) => `${suite}/${name}.test.ts`)

/**
 * It follows `npm test`, and both must fit into twelve minutes on two cores. Its steps pass on a busy machine. When
 * a seed fails in the long stage, add it to test/simulation/seeds.ts, or add `STREAMBUS_SEED=N COMMAND` here.
 */
export const gate: Part = {
  tests: [
    'unit',
    'scenario',
    'concurrency',
    ...filesIn('slow', 'power-cut folder-lock security gateway/tls gateway/parity stream-routes produce-schemas'),
    ...filesIn('slow', 'queues queue-locks stopping redrive cli-queues cli-groups kafka/share-sessions'),
    ...filesIn('slow', 'jobs/compaction jobs/thinning replica-set/changing offset-gaps bad-records'),
    ...filesIn('cluster', 'client transactions produce-sockets stored-folders'),
    ...filesIn('browser', 'browser pages console-access console-queues'),
    ...filesIn('docs', 'page-blocks readme'),
    'archive/stored.test.ts',
    'connect/guide.test.ts',
    'flow/transform.test.ts',
    'kafka/kcat.test.ts',
    'tracing/failing-collector.test.ts',
  ],
  shared: [
    'tools/lint-others.sh shell python gofmt',
    'npm run trace:sync',
    'npm run test:sdk -- --fgrep "(python) behaviour retries the jobs of a queue"',
    'npm run simulate -- broker --seeds 100 --processes 1 --regressions',
    'npm run simulate -- sets --seeds 3 --regressions',
    'npm run simulate -- transactions --seeds 1 --regressions',
    'npm run simulate -- archive --seeds 2 --regressions',
    'npm run simulate -- archive --mistakes --seeds 1 --seed 1 --regressions',
    'npm run simulate -- streams --seeds 1 --regressions',
    'npm run simulate -- cuts --seeds 2 --regressions',
    'npm run simulate -- queues --seeds 10 --regressions',
    'npm run simulate -- groups --seeds 40 --regressions',
    'npm run chaos -- core --histories 40 --regressions',
    'npm run fuzz -- decoders --inputs 30000',
  ],
  serial: ['npm run check', 'npm run check:packages -- browser size'],
}

const sdk = (name: string): Part => ({ alone: [`npm run test:sdk -- --fgrep "(${name})"`] })

export const parts: Readonly<Record<string, Part>> = {
  gate,
  slow: { tests: ['slow', 'docs', 'deploys'], serial: ['tools/lint-others.sh go java'] },
  browser: { tests: ['browser'] },
  kafka: {
    tests: ['kafka', 'compat'],
    serial: [
      'STREAMBUS_TEST_NETWORK_THREADS=4 npm test -- test/unit/kafka test/slow/kafka test/kafka/applications.test.ts',
    ],
  },
  ecosystem: { tests: ['flow', 'schemas', 'tracing'], shared: ['node examples/flights/run.mjs'] },
  connect: {
    tests: ['connect'],
    serial: ['npm run chaos -- postgres --version 14', 'npm run chaos -- postgres --version 18'],
  },
  engines: { serial: ['npm run test:engines'] },
  archive: { tests: ['archive'], serial: ['npm run chaos -- archive --short --store s3'] },
  cluster: {
    tests: ['cluster'],
    shared: ['npm run chaos -- transactions --minutes 0.4', 'npm run chaos -- cluster-power --rounds 2'],
    alone: ['npm run test:hosts -- --short', 'npm run soak -- --cluster --short'],
  },
  simulations: {
    shared: [
      'npm run simulate -- broker --seeds 1000 --processes 1',
      'npm run simulate -- sets --seeds 40',
      'npm run simulate -- transactions --seeds 6',
      'npm run simulate -- archive --seeds 40',
      // A few in a thousand of these histories meet a known limitation of regions, so the seeds are always the same.
      'npm run simulate -- archive --mistakes --seeds 46 --seed 1',
      'npm run simulate -- streams --seeds 5',
      'npm run simulate -- cuts --seeds 50',
      'npm run simulate -- queues --seeds 200',
      'npm run simulate -- groups --seeds 1000',
      'npm run simulate -- groups --kafka --seeds 200',
      'npm run simulate -- groups --grpc --seeds 200',
      'npm run chaos -- core --histories 1000',
      'npm run chaos -- storage --histories 300',
    ],
  },
  canaries: {
    shared: [
      'npm run simulate -- sets --canaries --seeds 40',
      'npm run simulate -- transactions --canaries --seeds 40',
      'npm run simulate -- streams --canaries --seeds 40',
      'npm run simulate -- cuts --canaries --seeds 40',
      'npm run simulate -- queues --canaries --seeds 200',
      'npm run simulate -- archive --canaries --seeds 300',
      'npm run simulate -- archive --mistakes --canaries',
      'npm run simulate -- groups --kafka --canaries --seeds 60',
      'npm run simulate -- groups --grpc --canaries --seeds 300',
    ],
  },
  chaos: {
    shared: [
      'npm run chaos -- kill --rounds 6',
      'npm run chaos -- power --rounds 6',
      'STREAMBUS_TEST_NETWORK_THREADS=4 npm run chaos -- power --rounds 3',
      'npm run chaos -- power --rounds 3 --partitions 1 --life-ms 700',
      'npm run chaos -- connections --idle 500 --storm 300 --slow-readers 5 --flood-seconds 2',
      'npm run chaos -- topics --topics 100',
      'npm run chaos -- groups --seconds 10',
      'npm run chaos -- queues --seconds 4 --hasten --brokers 1',
      'npm run chaos -- queues --seconds 15 --hasten',
      'npm run chaos -- compaction --histories 0 --rounds 1',
      'npm run chaos -- compaction --histories 1 --rounds 0 --fault power-cut',
      'npm run chaos -- streams --only power --rounds 1',
      'npm run test:streams -- --cases untimed',
      'npm run fuzz -- frames --frames 6000',
      'npm run fuzz -- kafka --rounds 20 --idle 500',
      'npm run fuzz -- decoders --inputs 130000',
      'npm run fuzz -- grpc --seeds 1000',
    ],
    alone: ['npm run test:streams -- --cases timed'],
  },
  'sdk-go': sdk('go'),
  'sdk-java': sdk('java'),
  'sdk-python': sdk('python'),
  'sdk-rust': sdk('rust'),
  'sdk-together': sdk('together'),
  containers: { serial: ['npm run test:kubernetes', 'npm run test:containers'] },
  packages: {
    serial: [
      'npm run raft:check',
      'node build/tools/block-codecs/build.js --check',
      'npm run check:packages',
      'npm run release -- --trial',
      'npm run check:executable',
    ],
  },
  speed: {
    serial: ['npm run demo -- --seconds 10 --kill-every 3 --plain'],
    alone: [
      'npm run soak -- --minutes 0.4',
      'npm run bench -- short',
      'npm run bench -- typical --subjects streambus --against . --rounds 1 --seconds 0.3 --warm-limit 1',
      'npm run bench -- gate --tolerance 60 --rounds 7',
      'npm run bench -- slo --repeat 1 --seconds 1 --warm-up 1 --loosen 4',
    ],
  },
}
