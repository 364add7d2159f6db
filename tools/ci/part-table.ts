/**
 * The parts of CI: what each runs, which paths affect it, and its job in the hosted workflow.
 */

/**
 * How a step uses the machine, which decides what may run beside it. See run-steps.ts.
 *
 * - `first`: runs before the steps that start brokers.
 * - `computing`: owns its clock and has no time limit.
 * - `waiting`: starts brokers and mostly waits for them. Its bounds are whole seconds.
 * - `busy`: keeps the processors busy, and tolerates a slow machine.
 * - `timed`: has bounds on latency or speed.
 */
export type Load = 'first' | 'computing' | 'waiting' | 'busy' | 'timed'

export interface Part {
  readonly name: string
  readonly job: string
  /**
   * An `ordinary` part runs when one of its paths has changed, or when it is unknown what a change affects. An
   * `occasional` part runs only when one of its paths has changed. `--all` runs every part.
   */
  readonly when: 'always' | 'ordinary' | 'occasional'
  /** Each is the beginning of a path from the repository's root. */
  readonly paths: readonly string[]
  /** Shell commands by their load. Steps of one load start in the order of this table. */
  readonly steps: Readonly<Partial<Record<Load, readonly string[]>>>
}

const manifests = ['package.json', 'package-lock.json', '.npmrc']
const build = [...manifests, 'tools/build.mjs', 'tools/prepare.mjs', 'tools/bundle']
const support = ['test/support/', 'bench/support/', 'tools/runs/']
/** All of src/ but the operator, which no broker or client loads. A new folder affects every part too. */
const source = ['terminal/', 'client/', 'broker/', 'tools/', 'cli/', 'index.ts'].map((path) => `src/${path}`)
/** These paths affect every ordinary part. */
const product = [...build, 'native-free-core/', 'workers/', ...source, 'bin/', 'config/', ...support]
/** Test folders borrow helpers from these. A test of this table checks the paths against the imports. */
const helpers = ['test/chaos/', 'test/fuzz/', 'test/vectors/', 'test/tidy/source-tree.ts']
const mocha = ['tools/test.mjs', 'tools/run-mocha.mjs', 'tools/mocha-', '.mocharc.json']
const image = ['Containerfile', '.dockerignore', 'tools/kubernetes/']
const grpcApi = ['sdk/proto/', 'src/broker/grpc/', 'test/sdk/']

/** `together` has the tests that need all four. */
function sdkPart(name: 'go' | 'java' | 'python' | 'rust' | 'together'): Part {
  const paths = name === 'together' ? grpcApi : [...grpcApi, `sdk/${name}/`]
  return {
    name: `sdk-${name}`,
    job: `sdk-${name}`,
    when: 'occasional',
    paths,
    steps: { busy: [`npm run test:sdk -- --fgrep "(${name})"`] },
  }
}

/** These need programs that others wrote, or kill processes for minutes. */
function ecosystemPart(name: string, paths: readonly string[]): Part {
  return {
    name,
    job: 'ecosystem',
    when: 'occasional',
    paths: [`test/${name}/`, ...paths],
    steps: { busy: [`${name === 'schemas' ? '' : 'tools/ci/install-postgres.sh && '}npm run test:${name}`] },
  }
}

export const parts: readonly Part[] = [
  {
    name: 'test',
    job: 'tests',
    when: 'always',
    paths: ['test/unit/', 'test/scenario/', 'test/concurrency/', 'test/tidy/', 'test/vectors/'],
    steps: { first: ['npm test'] },
  },
  {
    name: 'check',
    job: 'checks',
    when: 'always',
    paths: [
      'tools/docs/',
      'tools/generate-',
      'tools/grpc/',
      'tools/kafka/',
      'biome.json',
      '.oxlintrc.json',
      '.dependency-cruiser',
    ],
    steps: { busy: ['npm run check'] },
  },
  {
    name: 'slow',
    job: 'checks',
    when: 'always',
    paths: ['test/slow/', 'test/docs/', 'docs/', 'deploy/', 'examples/', 'Containerfile', 'docker-compose.yml'],
    steps: { busy: ['npm run test:slow'] },
  },
  {
    name: 'simulations',
    job: 'simulations',
    when: 'ordinary',
    paths: [...product, 'test/simulation/'],
    steps: {
      // The longest come first, so that both lanes end at about the same time.
      computing: [
        'npm run chaos -- core --histories 250',
        'npm run simulate -- broker --seeds 250 --seed 1 --processes 1',
        'npm run simulate -- sets --seeds 10 --seed 1',
        'npm run simulate -- transactions --seeds 2 --seed 1',
        'npm run simulate -- cuts --seeds 50 --seed 1',
        'npm run simulate -- groups --seeds 250 --seed 1',
        'npm run simulate -- streams --seeds 2 --seed 1',
        'npm run simulate -- archive --seeds 4 --seed 1',
        'npm run simulate -- archive --mistakes --seeds 6 --seed 1',
        'npm run simulate -- groups --kafka --seeds 50 --seed 1',
        'npm run simulate -- groups --grpc --seeds 50 --seed 1',
      ],
    },
  },
  {
    // The seeds continue where those of `simulations` end.
    name: 'more-seeds',
    job: 'simulations',
    when: 'occasional',
    paths: ['native-free-core/', 'workers/', 'src/broker/grpc/groups/', 'test/simulation/'],
    steps: {
      computing: [
        'npm run chaos -- core --histories 750',
        'npm run simulate -- broker --seeds 750 --seed 251 --processes 1',
        'npm run simulate -- sets --seeds 30 --seed 11',
        'npm run chaos -- storage --histories 300',
        'npm run simulate -- transactions --seeds 4 --seed 3',
        'npm run simulate -- groups --seeds 750 --seed 251',
        'npm run simulate -- streams --seeds 3 --seed 3',
        'npm run simulate -- archive --seeds 36 --seed 5',
        'npm run simulate -- archive --mistakes --seeds 40 --seed 7',
        'npm run simulate -- groups --kafka --seeds 150 --seed 51',
        'npm run simulate -- groups --grpc --seeds 150 --seed 51',
      ],
    },
  },
  {
    name: 'canaries',
    job: 'simulations',
    when: 'occasional',
    paths: ['test/simulation/'],
    steps: {
      computing: [
        'npm run simulate -- sets --canaries --seeds 40',
        'npm run simulate -- transactions --canaries --seeds 40',
        'npm run simulate -- streams --canaries --seeds 40',
        'npm run simulate -- cuts --canaries --seeds 40',
        'npm run simulate -- archive --canaries --seeds 300',
        'npm run simulate -- archive --mistakes --canaries',
        'npm run simulate -- groups --kafka --canaries --seeds 60',
        'npm run simulate -- groups --grpc --canaries --seeds 300',
      ],
    },
  },
  {
    name: 'chaos',
    job: 'chaos',
    when: 'ordinary',
    paths: [...product, ...helpers, 'test/simulation/'],
    steps: {
      waiting: [
        'npm run chaos -- connections --idle 500 --storm 300 --slow-readers 5 --flood-seconds 2',
        'npm run chaos -- groups --seconds 10',
        'npm run trace:sync',
        'npm run chaos -- kill --rounds 3',
        'npm run chaos -- power --rounds 3',
        'npm run chaos -- compaction --histories 0 --rounds 1',
        'npm run chaos -- topics --topics 100',
      ],
      computing: ['npm run chaos -- compaction --histories 1 --rounds 0 --seed 1 --fault power-cut'],
    },
  },
  {
    name: 'fuzz',
    job: 'chaos',
    when: 'ordinary',
    paths: [...product, ...helpers],
    steps: {
      waiting: ['npm run fuzz -- frames --frames 6000', 'npm run fuzz -- kafka --rounds 20 --idle 500 --seed 1'],
      computing: ['npm run fuzz -- decoders --inputs 130000', 'npm run fuzz -- grpc --seeds 1000'],
    },
  },
  {
    name: 'flights',
    job: 'clients',
    when: 'ordinary',
    paths: [...product, 'examples/flights/'],
    steps: { waiting: ['node examples/flights/run.mjs'] },
  },
  {
    name: 'compat',
    job: 'clients',
    when: 'ordinary',
    paths: [...product, ...mocha, ...helpers, 'test/compat/', 'test/browser/', 'examples/python/', 'docs/protocol/'],
    steps: { busy: ['npm run test:compat'] },
  },
  {
    name: 'kafka',
    job: 'clients',
    when: 'ordinary',
    paths: [
      ...product,
      ...mocha,
      ...helpers,
      'test/kafka/',
      'test/compat/',
      'test/browser/',
      'test/docs/',
      'bench/',
      'examples/kafka/',
      'docs/kafka/',
    ],
    steps: { busy: ['npm run test:kafka -- --fgrep "(long)" --invert'] },
  },
  {
    name: 'tracing',
    job: 'clients',
    when: 'occasional',
    paths: [
      'tools/bundle',
      'test/tracing/',
      'workers/tracing/',
      'native-free-core/frontend/tracing/',
      'native-free-core/wire/protocol/tracing.ts',
      'src/broker/threads/tracing-proxy.ts',
      'src/client/spans.ts',
    ],
    steps: { busy: ['npm run test:tracing'] },
  },
  ecosystemPart('schemas', [
    'workers/schemas/',
    'native-free-core/wire/schemas/',
    'native-free-core/frontend/schemas/',
    'native-free-core/frontend/http/registry/',
    'src/client/schemas/',
    'src/client/json/',
    'src/tools/registry/',
    'src/cli/schemas/',
    'src/cli/commands/schema.ts',
  ]),
  ecosystemPart('flow', ['src/client/flow/', 'src/client/schemas/', 'src/client/transactions/', 'examples/orders/']),
  {
    name: 'connect',
    job: 'ecosystem',
    when: 'occasional',
    paths: [
      'test/connect/',
      'test/chaos/postgres.ts',
      'src/tools/connect/',
      'bench/support/postgres.ts',
      'docs/using/connect.md',
    ],
    steps: {
      first: ['tools/ci/install-postgres.sh 14 17 18'],
      busy: [
        'npm run test:connect',
        'npm run chaos -- postgres --version 14',
        'npm run chaos -- postgres --version 18',
      ],
    },
  },
  ecosystemPart('engines', [
    'src/tools/connect/postgres/',
    'workers/kafka/transactions/',
    ...['flink', 'debezium', 'mirror-maker'].map((name) => `examples/kafka/${name}/`),
  ]),
  {
    name: 'browser',
    job: 'browser',
    when: 'ordinary',
    paths: [
      ...product,
      ...mocha,
      ...helpers,
      'test/browser/',
      'test/docs/',
      'test/unit/cli/fake-archive.ts',
      'console/',
      'packages/',
      'examples/',
      'docs/using/',
    ],
    steps: { busy: ['npm run test:browser'] },
  },
  {
    name: 'cluster',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...mocha, ...helpers, 'test/cluster/', 'tools/cluster.mjs', 'tools/porcupine/'],
    steps: {
      waiting: [
        'npm run test:cluster',
        'npm run chaos -- transactions --minutes 0.4',
        'npm run chaos -- cluster-power --rounds 2',
      ],
    },
  },
  {
    name: 'archive',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...mocha, ...helpers, 'test/archive/', 'test/unit/cli/fake-archive.ts'],
    steps: { waiting: ['npm run test:archive'] },
  },
  {
    name: 'regions',
    job: 'cluster',
    when: 'occasional',
    paths: ['workers/archive/', 'native-free-core/archive/', 'test/chaos/archive/'],
    steps: { busy: ['npm run chaos -- archive --short --store s3'] },
  },
  {
    name: 'hosts',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...helpers, 'test/hosts/', 'test/kafka/'],
    steps: { busy: ['npm run test:hosts -- --short'] },
  },
  {
    name: 'streams',
    job: 'chaos',
    when: 'ordinary',
    paths: [...product, ...helpers, 'test/streams/'],
    steps: { waiting: ['npm run chaos -- streams --only power --rounds 1'], timed: ['npm run test:streams'] },
  },
  ...(['go', 'java', 'python', 'rust', 'together'] as const).map(sdkPart),
  {
    name: 'kubernetes',
    job: 'containers',
    when: 'occasional',
    paths: [
      ...image,
      'src/operator/',
      'src/cli/commands/operator.ts',
      'src/cli/program/operator.ts',
      'deploy/',
      'examples/cluster.yaml',
      'examples/application.yaml',
      'docs/operating/kubernetes.md',
      'test/kubernetes/',
      'bench/support/kubernetes.ts',
    ],
    steps: { busy: ['npm run test:kubernetes'] },
  },
  {
    name: 'containers',
    job: 'containers',
    when: 'occasional',
    paths: [...image, 'docker-compose.yml', 'deploy/container/', 'tools/containers/', 'test/containers/'],
    steps: { busy: ['npm run test:containers'] },
  },
  {
    name: 'nodes',
    job: 'packages',
    when: 'occasional',
    paths: [...manifests, 'tools/test-nodes.mjs', 'bin/node-version.js'],
    steps: { busy: ['npm run test:nodes -- --short'] },
  },
  {
    name: 'packages',
    job: 'packages',
    when: 'occasional',
    paths: [...build, 'packages/', 'tools/packages/', 'tools/release/', 'tools/licenses.mjs', 'bin/', 'NOTICE'],
    steps: { busy: ['npm run check:packages', 'npm run release -- --trial'] },
  },
  {
    name: 'bundle',
    job: 'packages',
    when: 'occasional',
    paths: [
      'src/client/',
      'native-free-core/client/',
      'native-free-core/base/errors/',
      'native-free-core/wire/schemas/',
    ],
    steps: { busy: ['npm run check:packages -- browser size'] },
  },
  {
    name: 'executable',
    job: 'packages',
    when: 'occasional',
    paths: [...build, 'tools/executable/', 'tools/licenses.mjs'],
    steps: { busy: ['npm run check:executable'] },
  },
  {
    name: 'demo',
    job: 'speed',
    when: 'occasional',
    paths: ['examples/demo/', 'tools/demo.mjs'],
    steps: { busy: ['npm run demo -- --seconds 10 --kill-every 3 --plain'] },
  },
  {
    name: 'soak',
    job: 'speed',
    when: 'occasional',
    paths: ['test/chaos/soak'],
    steps: { timed: ['npm run soak -- --minutes 0.4'] },
  },
  {
    name: 'bench',
    job: 'speed',
    when: 'occasional',
    paths: ['bench/', 'src/tools/bench/'],
    steps: {
      timed: [
        'npm run bench -- short',
        'npm run bench -- gate --tolerance 60 --rounds 7',
        'npm run bench -- slo --repeat 1 --seconds 1 --warm-up 1 --loosen 4',
      ],
    },
  },
]
