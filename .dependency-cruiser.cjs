/**
 * Which folder may import which. dependency-cruiser reads it in `npm run check`, which also fails if no module was
 * seen.
 */
const folders = ['native-free-core', 'workers', 'src', 'console', 'test', 'bench', 'examples']
const forConsole =
  '^(native-free-core|src/client|console)/|^node_modules/(fflate|oauth4webapi|preact|@preact|@dagrejs)/'

/** Lowest first. */
const coreLayers = ['base', 'wire', 'storage', 'cluster', 'threads', 'coordinators', 'archive', 'client', 'frontend']
const srcLayers = ['terminal', 'client', 'broker', 'tools', 'operator', 'cli']
const frontEndLayers = [
  'event-loop cluster-access tracing auth connections fair shards requests validation quotas workers compression',
  'groups transactions reads keys streams figures pipeline schemas oidc audit admission access queues operations',
  'http forwarding router front-end-services',
].flatMap((line) => line.split(' '))

/** A layer is a folder or a single file. */
const pathOf = (folder, layers) => `^${folder}/(${layers.join('|')})(/|\\.ts$)`

/** One rule for each layer: it imports no layer above it, not even a type. `to` can narrow that. */
function layerRules(folder, layers, to = {}) {
  return layers.slice(0, -1).map((layer, index) => ({
    name: `${layer}-imports-point-down`,
    comment: `The layers of ${folder}, lowest first: ${layers.join(', ')}. Move what both need to the lower one.`,
    severity: 'error',
    from: { path: pathOf(folder, [layer]) },
    to: { path: pathOf(folder, layers.slice(index + 1)), ...to },
  }))
}

module.exports = {
  forbidden: [
    ...layerRules('native-free-core', coreLayers),
    ...layerRules('src', srcLayers),
    // Handlers in every folder get the front end's services as an argument, so they must be able to name its types.
    ...layerRules('native-free-core/frontend', frontEndLayers, { dependencyTypesNot: ['type-only'] }),
    {
      name: 'frontend-folders-have-a-place',
      comment: 'Add a new folder of the front end to frontEndLayers, and to its README.',
      severity: 'error',
      from: {},
      to: { path: '^native-free-core/frontend/', pathNot: pathOf('native-free-core/frontend', frontEndLayers) },
    },
    {
      name: 'core-is-alone',
      comment: 'The core runs in every thread and in browsers: it imports only itself and tinyqueue.',
      severity: 'error',
      from: { path: '^native-free-core/' },
      to: { pathNot: '^(native-free-core|node_modules/tinyqueue)/' },
    },
    {
      name: 'src-without-workers',
      comment: 'The main thread talks to workers through rings and ports, never by import.',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^workers/' },
    },
    {
      name: 'workers-without-src',
      comment: 'A worker never holds code of the main thread.',
      severity: 'error',
      from: { path: '^workers/' },
      to: { path: '^src/' },
    },
    {
      name: 'worker-folders-apart',
      comment: 'One worker never imports another; what they share is in workers/shared.',
      severity: 'error',
      from: { path: '^workers/([^/]+)/' },
      to: { path: '^workers/', pathNot: ['^workers/$1/', '^workers/shared/'] },
    },
    {
      name: 'shared-is-below',
      comment: 'workers/shared knows no worker.',
      severity: 'error',
      from: { path: '^workers/shared/' },
      to: { path: '^workers/', pathNot: '^workers/shared/' },
    },
    {
      name: 'frames-at-the-ends-of-rings',
      comment: 'A shard is called; what its requests and replies look like is known where they are read and written.',
      severity: 'error',
      from: { path: '^workers/shard/', pathNot: '/(shard-adapter|request-decoder|reply-port)\\.ts$' },
      to: { path: '^native-free-core/threads/mailbox/shard-frames\\.ts$' },
    },
    {
      name: 'one-plotter',
      comment: 'Benchmarks choose what to show; src/tools/plot draws it.',
      severity: 'error',
      from: { path: '^bench/' },
      to: { path: '^src/tools/(plot/markup\\.ts$|bench/slo/html/)' },
    },
    {
      name: 'engine-without-tests',
      comment: 'What is shipped imports no test, benchmark or example.',
      severity: 'error',
      from: { path: '^(native-free-core|workers|src|console)/' },
      to: { path: '^(test|bench|examples)/' },
    },
    {
      name: 'benchmarks-without-tests',
      comment: 'Benchmarks are type-checked, and tests are not. What both use is in bench/support.',
      severity: 'error',
      from: { path: '^bench/' },
      to: { path: '^test/' },
    },
    {
      name: 'no-development-package',
      comment:
        'What is shipped imports only dependencies, or what its bundles hold (tools/bundled-packages.mjs; fflate).',
      severity: 'error',
      from: { path: '^(native-free-core|workers|src)/', pathNot: '^src/client/platform/browser-gzip(-writer)?\\.ts$' },
      to: {
        dependencyTypes: ['npm-dev', 'npm-no-pkg', 'npm-unknown'],
        pathNot: [
          '^node_modules/(@marcbachmann/cel-js|@peculiar/x509|fastest-validator|re2js|reflect-metadata|yaml)/',
          '^node_modules/(@bufbuild/protobuf|@kubernetes/client-node|@opentelemetry|jose)/',
          '^node_modules/(@cfworker/json-schema|fast-xml-parser|protobufjs|tinyqueue)/',
        ],
      },
    },
    {
      name: 'opentelemetry-in-its-worker',
      comment: 'Only the tracing worker loads OpenTelemetry, so that nobody else pays for it.',
      severity: 'error',
      from: { path: '^(workers|src)/', pathNot: '^workers/tracing/' },
      to: { path: '^node_modules/@opentelemetry/' },
    },
    {
      name: 'postgres-in-its-connector',
      comment: "Only the PostgreSQL connector loads PostgreSQL's packages, so that nobody else pays for them.",
      severity: 'error',
      from: { path: '^(workers|src)/', pathNot: '^src/tools/connect/postgres/' },
      to: { path: '^node_modules/(pg|postgres-array)/' },
    },
    {
      name: 'connectors-in-their-command',
      comment: 'Only `streambus connect` loads the connectors.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(tools/connect/|cli/commands/connect(-tables)?\\.ts$)' },
      to: { path: '^src/tools/connect/' },
    },
    {
      name: 'operator-in-its-bundle',
      comment:
        'The command line loads dist/operator.js by its path, so that no other bundle has the Kubernetes client.',
      severity: 'error',
      from: { path: '^(workers|src)/', pathNot: '^src/operator/' },
      to: { path: '^(src/operator|node_modules/@kubernetes)/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'browser-without-node',
      comment: "What the browsers' entry reaches runs without Node.js: the core, the client, and fflate.",
      severity: 'error',
      from: { path: '^src/client/browser\\.ts$' },
      to: { reachable: true, pathNot: '^(native-free-core|src/client)/|^node_modules/fflate/' },
    },
    {
      name: 'browser-without-node-platform',
      comment: 'The files that need Node.js are for its entry alone.',
      severity: 'error',
      from: { path: '^src/client/browser\\.ts$' },
      to: { reachable: true, path: '^src/client/(index|platform/node-[a-z0-9-]+)\\.ts$' },
    },
    {
      name: 'console-without-node',
      comment: 'The pages that a broker serves run in browsers.',
      severity: 'error',
      // Searching from each file of the console takes as long as all the rest of this check, and finds the same.
      from: { path: '^console/main\\.tsx$' },
      to: { reachable: true, pathNot: forConsole },
    },
    {
      name: 'console-imports',
      comment: 'So do files of the console that its entry does not reach yet.',
      severity: 'error',
      from: { path: '^console/' },
      to: { pathNot: forConsole },
    },
    {
      name: 'console-is-served',
      comment: 'The broker sends the built console and knows nothing else of it.',
      severity: 'error',
      from: { path: '^(native-free-core|workers|src)/' },
      to: { path: '^console/' },
    },
    {
      name: 'no-unresolvable',
      comment: 'An import that leads nowhere.',
      severity: 'error',
      // These examples install packages of their own.
      from: { pathNot: '^(examples/(kafka|ai-chat)|test/kafka/copiers)/' },
      to: { couldNotResolve: true },
    },
    {
      name: 'no-circular',
      comment: 'A circle of imports hides who depends on whom.',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
  ],
  options: {
    includeOnly: `^(${folders.join('|')}|node_modules)/|^[a-z:_/]+$`,
    doNotFollow: { path: 'node_modules' },
    exclude: { path: '\\.generated\\.js$' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'test/tsconfig.json' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default'],
      cachedInputFileSystem: { cacheDuration: 600_000 },
    },
  },
}
