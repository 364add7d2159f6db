/**
 * The parts of CI: what each runs, which paths affect it, and its job in the hosted workflow.
 */
import { commitSeed } from './commit-seed.js'

/**
 * How a step uses the machine, which decides what may run beside it. See run-steps.ts.
 *
 * - `first`: runs before all others, alone.
 * - `computing`: owns its clock and has no time limit.
 * - `waiting`: starts brokers and mostly waits for them. Its bounds are whole seconds.
 * - `busy`: keeps the processors busy, and tolerates a slow machine.
 * - `timed`: has bounds on latency or speed, such as the default timeouts of clients, so it runs after all others,
 *   alone. Where Linux shares the processors by session, one broker of a local cluster gets as much as all steps.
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
  /** Folders of tests. They run without those that have "(long)" in their title. */
  readonly suites?: readonly string[]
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
const mocha = [
  'tools/test.mjs',
  'tools/tests/',
  'test/file-seconds.json',
  'tools/run-mocha.mjs',
  'tools/mocha-',
  '.mocharc.json',
]
const image = ['Containerfile', '.dockerignore', 'tools/kubernetes/']
/** Flows, connectors, engines and the SDKs all promise to process each record once. */
const exactlyOnce = ['native-free-core/coordinators/', 'src/client/transactions/']
/** Tests with programs that others wrote borrow these from one another. */
const borrowed = [
  ...['program', 'installed', 'brokers'].map((name) => `test/kafka/${name}.ts`),
  'test/browser/chromium.ts',
  'test/docs/page-blocks.ts',
  'test/docs/page-room.ts',
  'test/tracing/collector.ts',
]
const grpcApi = ['sdk/proto/', 'src/broker/grpc/', 'native-free-core/coordinators/', 'test/sdk/', ...borrowed]
/** Go and Java among the tests and benchmarks. */
const foreignPrograms = [
  'bench/flow/KeyedCount.java',
  'bench/single/KafkaDriver.java',
  'bench/single/nats-driver/',
  'test/chaos/soak/Probe.java',
  'test/compat/kafka/',
  'test/flow/kafka-streams/',
  'test/kafka/Company.java',
  'test/kafka/Tools.java',
  'test/kafka/bearer/',
  'test/kafka/copiers/',
  'test/kafka/read_committed.go',
  'test/kafka/sarama_admin.go',
  'test/kafka/share-workers/',
  'test/tracing/collector/',
]
const languages = ['go', 'java', 'python', 'rust'] as const

/** `together` has the tests that need all four. */
function sdkPart(name: (typeof languages)[number] | 'together'): Part {
  const paths = name === 'together' ? grpcApi : [...grpcApi, `sdk/${name}/`]
  return {
    name: `sdk-${name}`,
    job: `sdk-${name}`,
    when: 'occasional',
    paths,
    steps: { timed: [`npm run test:sdk -- --fgrep "(${name})"`] },
  }
}

/** These need programs that others wrote, or kill processes for minutes. */
function longTests(suite: string): string {
  return `npm run test:${suite} -- --fgrep "(long)"`
}

/** Plays the seeds that once failed, then the commit's own, for so many seconds of processor time. */
function budgeted(run: string, seconds: number, firstSeed = commitSeed): string {
  return `npm run ${run} --seconds ${seconds} --seed ${firstSeed}`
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
    steps: { busy: ['npm run check', 'tools/lint-others.sh shell python gofmt'] },
  },
  {
    // These two compile the programs, with all that they depend on.
    name: 'lint-go-java',
    job: 'checks',
    when: 'occasional',
    paths: ['tools/lint-others.sh', 'tools/raft/', 'tools/porcupine/', 'examples/kafka/', ...foreignPrograms],
    steps: { busy: ['tools/lint-others.sh go java'] },
  },
  {
    name: 'slow',
    job: 'checks',
    when: 'always',
    paths: [
      'test/slow/',
      'test/deploys/',
      'test/docs/',
      'docs/',
      'deploy/',
      'examples/',
      'Containerfile',
      'docker-compose.yml',
    ],
    suites: ['test/docs', 'test/slow', 'test/deploys'],
    steps: {},
  },
  {
    name: 'simulations',
    job: 'simulations',
    when: 'ordinary',
    paths: [...product, 'test/simulation/'],
    steps: {
      computing: [
        budgeted('simulate -- broker', 15),
        budgeted('simulate -- sets', 10),
        budgeted('simulate -- transactions', 5),
        // A few in a thousand of its histories meet a known limitation of regions, so it stays among the first 46.
        budgeted('simulate -- archive --mistakes', 5, 1 + (commitSeed % 40)),
        budgeted('chaos -- core', 4),
        budgeted('simulate -- archive', 5),
        budgeted('simulate -- streams', 3),
        budgeted('simulate -- cuts', 3),
        budgeted('simulate -- queues', 3),
        budgeted('simulate -- groups', 3),
        budgeted('simulate -- groups --kafka', 3),
        budgeted('simulate -- groups --grpc', 3),
      ],
    },
  },
  {
    name: 'more-seeds',
    job: 'simulations',
    when: 'occasional',
    paths: ['test/simulation/', 'test/chaos/'],
    steps: {
      // The longest come first, so that both lanes end at about the same time.
      computing: [
        'npm run simulate -- archive --mistakes --seeds 46 --seed 1',
        'npm run chaos -- core --histories 1000',
        'npm run simulate -- broker --seeds 1000 --seed 1 --processes 1',
        'npm run simulate -- sets --seeds 40 --seed 1',
        'npm run chaos -- storage --histories 300',
        'npm run simulate -- transactions --seeds 6 --seed 1',
        'npm run simulate -- archive --seeds 40 --seed 1',
        'npm run simulate -- groups --kafka --seeds 200 --seed 1',
        'npm run simulate -- groups --grpc --seeds 200 --seed 1',
        'npm run simulate -- groups --seeds 1000 --seed 1',
        'npm run simulate -- streams --seeds 5 --seed 1',
        'npm run simulate -- cuts --seeds 50 --seed 1',
        'npm run simulate -- queues --seeds 200 --seed 1',
      ],
      // The default run has three rounds of each, in test/scenario/kill.test.ts and test/slow/power-cut.test.ts.
      waiting: [
        'npm run chaos -- kill --rounds 6',
        'npm run chaos -- power --rounds 6',
        'npm run chaos -- power --rounds 3 --partitions 1 --life-ms 700',
        'npm run chaos -- queues --seconds 15 --hasten',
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
        'npm run simulate -- queues --canaries --seeds 200',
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
        'npm run chaos -- queues --seconds 4 --hasten --brokers 1',
        'npm run trace:sync',
        'npm run chaos -- compaction --histories 0 --rounds 1',
        'npm run chaos -- topics --topics 100',
      ],
      computing: [`npm run chaos -- compaction --histories 1 --rounds 0 --fault power-cut --seed ${commitSeed}`],
    },
  },
  {
    name: 'fuzz',
    job: 'chaos',
    when: 'ordinary',
    paths: [...product, ...helpers],
    steps: {
      waiting: ['npm run fuzz -- frames --frames 6000', 'npm run fuzz -- kafka --rounds 20 --idle 500 --seed 1'],
      computing: [
        `npm run fuzz -- decoders --inputs 130000 --seed ${commitSeed}`,
        `npm run fuzz -- grpc --seeds 1000 --seed ${commitSeed}`,
      ],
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
    suites: ['test/compat'],
    steps: {},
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
    suites: ['test/kafka'],
    steps: {},
  },
  {
    name: 'kafka-long',
    job: 'kafka-long',
    when: 'occasional',
    paths: [
      'test/kafka/',
      'examples/kafka/',
      'docs/kafka/migration.md',
      'workers/kafka/',
      'workers/shared/kafka-lane/',
      'workers/shard/sockets/',
      'native-free-core/wire/kafka/',
      'native-free-core/coordinators/',
      'src/tools/migrate/',
      'test/compat/kafka/kafka-jars.ts',
      'bench/single/',
      'bench/limits/shares.ts',
      'bench/runner/',
      ...borrowed,
    ],
    steps: { busy: [longTests('kafka')] },
  },
  {
    name: 'ecosystem',
    job: 'ecosystem',
    when: 'ordinary',
    paths: [
      ...product,
      ...mocha,
      ...helpers,
      ...['flow', 'connect', 'schemas', 'tracing', 'kafka', 'engines'].map((suite) => `test/${suite}/`),
      'docs/using/connect.md',
      ...borrowed,
    ],
    suites: ['test/flow', 'test/connect', 'test/schemas', 'test/tracing'],
    steps: { waiting: ['npm test -- test/connect/400-days.test.ts'] },
  },
  {
    name: 'one-sdk',
    job: 'ecosystem',
    when: 'ordinary',
    paths: [...product, ...mocha, ...helpers, ...grpcApi],
    steps: { timed: [`npm run test:sdk -- --fgrep "(${languages[commitSeed % languages.length]}) behaviour"`] },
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
    steps: { busy: [longTests('tracing')] },
  },
  {
    name: 'schemas',
    job: 'ecosystem',
    when: 'occasional',
    paths: [
      'test/schemas/',
      'workers/schemas/',
      'native-free-core/wire/schemas/',
      'native-free-core/frontend/schemas/',
      'native-free-core/frontend/http/registry/',
      'src/client/schemas/',
      'src/client/json/',
      'src/tools/registry/',
      'src/cli/schemas/',
      'src/cli/commands/schema.ts',
      'test/flow/one-broker.ts',
      ...borrowed,
    ],
    steps: { busy: [longTests('schemas')] },
  },
  {
    name: 'deploys',
    job: 'ecosystem',
    when: 'occasional',
    paths: [
      'test/deploys/',
      'src/client/queues/',
      'src/client/platform/',
      'src/cli/commands/queue-',
      'src/cli/commands/job-',
    ],
    steps: { busy: [longTests('deploys')] },
  },
  {
    name: 'flow',
    job: 'ecosystem',
    when: 'occasional',
    paths: ['test/flow/', 'src/client/flow/', 'src/client/schemas/', 'examples/orders/', ...exactlyOnce, ...borrowed],
    steps: { busy: [longTests('flow')] },
  },
  {
    name: 'connect',
    job: 'ecosystem',
    when: 'occasional',
    paths: [
      'test/connect/',
      'test/chaos/broker-process.ts',
      'test/chaos/postgres.ts',
      'test/engines/under-load.ts',
      'src/tools/connect/',
      'bench/support/postgres.ts',
      ...exactlyOnce,
      ...borrowed,
    ],
    steps: {
      first: ['tools/ci/install-postgres.sh 14 17 18'],
      busy: [longTests('connect'), 'npm run chaos -- postgres --version 14', 'npm run chaos -- postgres --version 18'],
    },
  },
  {
    name: 'engines',
    job: 'ecosystem',
    when: 'occasional',
    paths: [
      'test/engines/',
      'test/connect/workers.ts',
      'src/tools/connect/postgres/',
      'workers/kafka/transactions/',
      ...['flink', 'debezium', 'mirror-maker'].map((name) => `examples/kafka/${name}/`),
      ...exactlyOnce,
      ...borrowed,
    ],
    steps: { busy: ['npm run test:engines'] },
  },
  {
    name: 'browser',
    job: 'browser',
    when: 'ordinary',
    paths: [
      ...product,
      ...mocha,
      ...helpers,
      'test/browser/',
      'test/connect/workers.ts',
      'test/docs/',
      'test/engines/under-load.ts',
      'test/kafka/program.ts',
      'test/unit/cli/fake-archive.ts',
      'console/',
      'packages/',
      'examples/',
      'docs/using/',
    ],
    suites: ['test/browser'],
    steps: {},
  },
  {
    name: 'cluster',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...mocha, ...helpers, 'test/cluster/', 'tools/cluster.mjs', 'tools/porcupine/'],
    suites: ['test/cluster'],
    steps: {
      waiting: ['npm run chaos -- transactions --minutes 0.4', 'npm run chaos -- cluster-power --rounds 2'],
    },
  },
  {
    name: 'archive',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...mocha, ...helpers, 'test/archive/', 'test/unit/cli/fake-archive.ts'],
    suites: ['test/archive'],
    steps: {},
  },
  {
    name: 'regions',
    job: 'cluster',
    when: 'occasional',
    paths: ['workers/archive/', 'native-free-core/archive/', 'test/chaos/archive/', 'test/chaos/cluster/'],
    steps: { busy: ['npm run chaos -- archive --short --store s3'] },
  },
  {
    name: 'hosts',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...helpers, 'test/hosts/', 'test/kafka/'],
    steps: { timed: ['npm run test:hosts -- --short'] },
  },
  {
    name: 'uptime',
    job: 'cluster',
    when: 'ordinary',
    paths: [...product, ...helpers, 'test/hosts/', 'test/kafka/'],
    steps: { timed: [`npm run soak -- --cluster --short --seed ${commitSeed}`] },
  },
  {
    name: 'streams',
    job: 'chaos',
    when: 'ordinary',
    paths: [...product, ...helpers, 'test/streams/'],
    steps: {
      waiting: ['npm run chaos -- streams --only power --rounds 1', 'npm run test:streams -- --cases untimed'],
      timed: ['npm run test:streams -- --cases timed'],
    },
  },
  {
    name: 'raft',
    job: 'packages',
    when: 'occasional',
    paths: ['tools/raft/', 'native-free-core/cluster/metadata/raft/raft.wasm'],
    steps: { busy: ['npm run raft:check'] },
  },
  ...[...languages, 'together' as const].map(sdkPart),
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
    paths: [
      'test/chaos/soak',
      'test/chaos/broker-process.ts',
      'test/chaos/in-folder.ts',
      'test/fuzz/raw-web-socket.ts',
      'test/hosts/',
      'test/kafka/examples.ts',
      ...borrowed,
    ],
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
        'npm run bench -- typical --subjects streambus --against . --rounds 1 --seconds 0.3 --warm-limit 1',
        'npm run bench -- gate --tolerance 60 --rounds 7',
        'npm run bench -- slo --repeat 1 --seconds 1 --warm-up 1 --loosen 4',
      ],
    },
  },
]
