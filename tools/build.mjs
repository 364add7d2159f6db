/**
 * Builds with esbuild. `node tools/build.mjs dist` bundles the broker, its command line, its workers and the client
 * into dist/; `node tools/build.mjs build` transpiles every TypeScript file one to one into build/, which tests run
 * from. Without an argument both are built. `types` writes the declarations, and makes the packages ready to be packed.
 * `operator` adds the bundle that dist/ lacks after `npm start`.
 */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliDecompressSync } from 'node:zlib'
import { bundledPackages, pagePackages } from './bundled-packages.mjs'
import { packageFolders, packageTexts } from './licenses.mjs'
import { install, root } from './prepare.mjs'
import { markedName, markPrivateNames, withShortNames } from './short-private-names.mjs'
import { staleSources, writeBuildStamp } from './stale.mjs'

const isProgram = import.meta.url === pathToFileURL(process.argv[1] ?? '').href
const targets = process.argv.slice(2)
// Many npm scripts begin with this program: it installs what they need.
if (isProgram) install(targets.join() === 'dist' ? 'run' : 'all')
const { build, transform } = await import('esbuild')

/** Each bundle of dist/ and the source file it starts from. */
const bundles = {
  index: 'src/index.ts',
  flow: 'src/client/flow/index.ts',
  schemas: 'src/client/schemas/index.ts',
  cli: 'src/cli/main.ts',
  'workers/shard': 'workers/shard/main.ts',
  'workers/sync': 'workers/sync/main.ts',
  'workers/keys': 'workers/keys/main.ts',
  'workers/archive': 'workers/archive/main.ts',
  'workers/kafka': 'workers/kafka/main.ts',
  'workers/network': 'workers/network/main.ts',
  'workers/read': 'workers/read/main.ts',
  'workers/filter': 'workers/filter/main.ts',
  'workers/schemas': 'workers/schemas/main.ts',
  'workers/tracing': 'workers/tracing/main.ts',
  'workers/peer': 'workers/peer/main.ts',
  'workers/metadata': 'workers/metadata/main.ts',
  'workers/jobs': 'workers/jobs/main.ts',
  'workers/load': 'src/tools/bench/thread/main.ts',
}

/** Leaves every package apart where it is, except those that are bundled. */
const packagesApart = {
  name: 'packages-apart',
  setup(setup) {
    // Its code for Node.js calls require(), which there is not in a bundle of modules.
    setup.onResolve({ filter: /^yaml$/ }, () => ({ path: join(root, 'node_modules/yaml/browser/index.js') }))
    setup.onResolve({ filter: /^[^./#]/ }, ({ path, kind }) => {
      const isApart = kind !== 'entry-point' && !bundledPackages.some((name) => `${path}/`.startsWith(`${name}/`))
      return isApart ? { path, external: true } : undefined
    })
  },
}

/** Reported by a broker to its operator, or to authors of clients: what to do about them is of no use in a page. */
const errorsOfOthers = [
  'JOURNAL_DAMAGED|SEGMENT_DAMAGED|KAFKA_STORAGE_ERROR|UNSUPPORTED_FOR_MESSAGE_FORMAT|INVALID_CREDIT',
  'HANDSHAKE_REQUIRED|MALFORMED_FRAME|FRAME_TOO_LARGE|UNKNOWN_SUBSCRIPTION|SUBSCRIPTION_EXISTS|UNSUPPORTED_SASL\\w+',
  'TLS_HANDSHAKE_FAILED|UNSUPPORTED_SUBPROTOCOL|UNKNOWN_PRODUCER_ID|OUT_OF_ORDER_SEQUENCE_NUMBER|IDLE_TIMEOUT',
  'INVALID_REQUIRED_ACKS|OFFSET_METADATA_TOO_LARGE|NOT_LEADER_OR_FOLLOWER|NOT_COORDINATOR|TOPIC_MIGRATING',
  'ARCHIVE_UNAVAILABLE|TOPIC_RESTORING|NOT_PRIMARY',
  // The client handles these by itself, or only the console gets them.
  'NONE|DUPLICATE_SEQUENCE_NUMBER|UNKNOWN_CONNECTION',
  'FENCED_MEMBER_EPOCH|UNRELEASED_INSTANCE_ID|UNSUPPORTED_ASSIGNOR',
  // The client retries or replaces these, or their messages say what to do.
  'INVALID_PRODUCER_ID_MAPPING|INVALID_TRANSACTION_TIMEOUT|CONCURRENT_TRANSACTIONS|INVALID_TXN_STATE',
  'INVALID_PRODUCER_EPOCH|UNKNOWN_ROUTE|COORDINATOR_NOT_AVAILABLE|NOT_ENOUGH_REPLICAS|NOT_CONTROLLER',
  'CORRUPT_MESSAGE|STALE_MEMBER_EPOCH|INVALID_SESSION_TIMEOUT|INVALID_RECORD_STATE',
  // The parts that load on demand throw these with a remedy.
  'PROCESSING_FAILED|TRANSACTION_ABORTABLE|TRANSACTION_OUTCOME_UNKNOWN',
  // Answers about streams bring their remedy along.
  '\\w*STREAM\\w*|TOO_MANY_FORKS',
].join('|')
const errorsOfPrograms =
  'DATA_\\w+|ADDRESS_IN_USE|INSECURE_LISTENER|INVALID_CERTIFICATE|UNSUITABLE_RUNTIME|OUT_OF_MEMORY|MIGRATION_FAILED'
const errorsNeverInPages = [
  errorsOfPrograms,
  'ARCHIVE_DAMAGED|ARCHIVE_REFUSED|INVALID_UPDATE_VERSION|SECURITY_DISABLED|RESOURCE_NOT_FOUND|DUPLICATE_RESOURCE',
  // Only Kafka's clients and plain HTTP get these.
  'ILLEGAL_GENERATION|REBALANCE_IN_PROGRESS|TRANSACTIONAL_ID_NOT_FOUND|KEY_NOT_FOUND',
].join('|')

/**
 * Clients don't load what each error means, because a broker always sends a message of its own, nor its HTTP status.
 * Pages also lack the errors that only the start of a broker reports. Together they are a twentieth of the bundle.
 */
const errorTableWithout = (errors, remedies) => ({
  name: 'small-error-table',
  setup(setup) {
    setup.onLoad({ filter: /errors\/error-table\.ts$/ }, ({ path }) => {
      const meaning = /(: row\(-?\d+, (?:true|false), )\d+(,\s*)(?:'(?:[^'\\]|\\.)*'(?:\s*\+\s*)?)+/g
      const source = readFileSync(path, 'utf8')
      const rowCount = source.match(/: row\(/g).length
      if (source.match(meaning)?.length !== rowCount) throw new Error(`${path}: a row has another form than expected`)
      const rowsOf = (names) => new RegExp(String.raw`^ {2}(${names}): row\((?:[^']|'(?:[^'\\]|\\.)*')*?\),\n`, 'gm')
      const withoutRemedy = (row) => row.replace(/,\s*''(?:[^']|'(?:[^'\\]|\\.)*')*$/, ", '', ''),\n")
      const contents = source
        .replace(rowsOf(errors), '')
        .replace(meaning, "$10$2''")
        .replace(rowsOf(remedies), withoutRemedy)
        .replace(/(: row\(-?\d+, (?:true|false)), 0,\s*''(?:, ''(?=\)))?/g, '$1')
        .replace(
          /^function row\([^]*?^\}/m,
          "const row = (code, retriable, remedy = '') => ({ code, retriable, meaning: '', remedy })",
        )
      return { contents, loader: 'ts' }
    })
  },
})
const smallErrorTable = errorTableWithout(errorsNeverInPages, errorsOfOthers)

/**
 * Imports these parts at the start instead of on demand. Within one file, `import()` saves no download, and esbuild
 * then wraps every module of the part and keeps more unused code.
 * @param {string[]} modules the ends of their paths
 * @param {(source: string) => string} rewrite the work of later plugins, which don't see a file that this one loads
 * @returns {import('esbuild').Plugin}
 */
const eagerParts = (modules, rewrite) => ({
  name: 'eager-parts',
  setup(setup) {
    const call = new RegExp(String.raw`\bimport\(('[^']*/(?:${modules.join('|')})\.js')\)`, 'g')
    setup.onLoad({ filter: /src.client..*\.ts$/ }, ({ path }) => {
      const imports = []
      const source = readFileSync(path, 'utf8').replace(call, (_, part) => {
        const name = `eagerPart${imports.length}`
        imports.push(`import * as ${name} from ${part}\n`)
        return `Promise.resolve(${name})`
      })
      return imports.length === 0 ? undefined : { contents: imports.join('') + rewrite(source), loader: 'ts' }
    })
  },
})

/**
 * The client's class refers to typed topics, queues and streams, which the console never opens.
 * They would take over 2 kB.
 * @type {import('esbuild').Plugin}
 */
const withoutTypedTopics = {
  name: 'without-typed-topics',
  setup(setup) {
    const contents = 'export let TypedTopic, TypedProducer, TypedConsumer'
    setup.onLoad({ filter: /client\/typed-topic\.ts$/ }, () => ({ contents }))
    setup.onLoad({ filter: /client\/queue\.ts$/ }, () => ({ contents: 'export let Queue' }))
    setup.onLoad({ filter: /client\/load-queues\.ts$/ }, () => ({ contents: 'export let loadQueues' }))
    setup.onLoad({ filter: /client\/stream\.ts$/ }, () => ({ contents: 'export let Stream, StreamClient' }))
  },
}

/**
 * The console sends one record at a time. So it sends no lists, reuses no memory, and has no batch that could grow.
 * @type {import('esbuild').Plugin}
 */
const withoutBulkSending = {
  name: 'without-bulk-sending',
  setup(setup) {
    setup.onLoad({ filter: /client\/send-group\.ts$/ }, () => ({ contents: 'export let SendGroup' }))
    setup.onLoad({ filter: /client\/batch-growth\.ts$/ }, () => ({
      contents: 'export let grownBatchBytes; export class BatchGrowth { acknowledged() {} isAllowed() {} }',
    }))
    setup.onLoad({ filter: /client\/record-encoder\.ts$/ }, () => ({
      contents: `import { bytesOrNull, headersToBytes } from './text-bytes.js'
        export class RecordEncoder {
          key = (key) => bytesOrNull(key, 'key')
          value = bytesOrNull
          headers = headersToBytes
        }`,
    }))
  },
}

/** The bundler puts the members of an enum in their places, and leaves the table out. That saves a page 2 kB. */
const inlinedTables = {
  name: 'inlined-tables',
  setup(setup) {
    setup.onLoad(
      { filter: /(protocol\/codecs\.generated|log\/record-batch|config\/fixed-limits)\.ts$/ },
      ({ path }) => {
        const table = /^export const (Api|BatchLayout|BatchAttribute|fixedLimits) = (\{[^}]*\}) as const/gm
        const asEnum = (_, name, rows) => `export enum ${name} ${rows.replace(/(\w+): /g, '$1 = ')}`
        return { contents: readFileSync(path, 'utf8').replace(table, asEnum), loader: 'ts' }
      },
    )
  },
}

/**
 * Parts of the client that a page loads when it uses them. Each is one file, which holds copies of the small modules
 * that the client has, too: fewer files to load are better.
 */
const laterParts = {
  'processing/index': { file: 'processing', source: 'src/client/processing/index.ts' },
  'group-admin': { file: 'groups', source: 'src/client/processing/group-admin.ts' },
  'count-records': { file: 'counts', source: 'src/client/count-records.ts' },
  'admin-requests': { file: 'admin', source: 'src/client/admin-requests.ts' },
  'streams/streams': { file: 'streams', source: 'src/client/streams/streams.ts' },
  'keys/keys': { file: 'keys', source: 'src/client/keys/keys.ts' },
  'queues/queues': { file: 'queues', source: 'src/client/queues/queues.ts' },
  redrive: { file: 'redrive', source: 'src/client/queues/redrive.ts' },
  'transactions/transactions': { file: 'transactions', source: 'src/client/transactions/transactions.ts' },
  transform: { file: 'transform', source: 'src/client/transactions/transform.ts' },
  'transform-letters': { file: 'letters', source: 'src/client/transactions/transform-letters.ts' },
  'sign-ticket': { file: 'tickets', source: 'src/client/sign-ticket.ts' },
  'cluster/cluster': { file: 'cluster', source: 'src/client/cluster/cluster.ts' },
  'browser-gzip': { file: 'gunzip', source: 'src/client/platform/browser-gzip.ts' },
  'browser-gzip-writer': { file: 'gzip', source: 'src/client/platform/browser-gzip-writer.ts' },
}

/** @param {Record<string, { file: string }>} parts @returns {import('esbuild').Plugin} */
const loadingLater = (parts) => ({
  name: 'loaded-later',
  setup(setup) {
    for (const [module, { file }] of Object.entries(parts)) {
      setup.onResolve({ filter: new RegExp(`/${module}\\.js$`) }, ({ kind }) => {
        return kind === 'dynamic-import' ? { path: `./${file}.js`, external: true } : undefined
      })
    }
  },
})
const loadedLater = loadingLater(laterParts)
const queuesLater = loadingLater({ 'queues/queues': laterParts['queues/queues'] })
// The gzip parts stay lazy, because they compute their tables when they load.
const othersAtOnce = eagerParts(
  Object.keys(laterParts).filter((module) => !/queues|redrive|gzip/.test(module)),
  withShortNames,
)

/**
 * Errors with their table, and the streams' JSON, are the largest modules of both; the client exports them.
 * @param {string} client how a part imports the client
 * @returns {import('esbuild').Plugin}
 */
const errorsOf = (client) => ({
  name: 'errors-of-client',
  setup(setup) {
    setup.onResolve({ filter: /.*/, namespace: 'client' }, () => ({ path: client, external: true }))
    setup.onResolve({ filter: /\/streambus-error\.js$/ }, () => ({ path: 'errors', namespace: 'client' }))
    setup.onResolve({ filter: /^\.\.\/codecs\.js$/ }, ({ importer }) =>
      /streams.content\.ts$/.test(importer) ? { path: 'errors', namespace: 'client' } : undefined,
    )
    // Imported once, and not by each module that needs it.
    setup.onLoad({ filter: /.*/, namespace: 'client' }, () => ({
      contents: `export { StreamBusError, json } from '${client}'`,
    }))
  },
})

const laterEntries = Object.fromEntries(Object.values(laterParts).map(({ file, source }) => [`client/${file}`, source]))

/**
 * Internal names that several files of the client share, so they can't be private. They get the same short name in each
 * part for browsers. None may be public, or cross to another thread.
 */
const sharedNames = [
  'inFlightCount attemptCount unfinishedOffset refusalCount lookUpError seekCount mayHaveOvertaken isLingering',
  'isInHand isIdentifying topicGone isSeeking encodeOne decodeOne decodePrepared awaitedCount subscriptionEnded',
  'loadTransactions isAtEarliest hadIdentity creditDue clusterChanged beginOneway workDone whenStarted topicFound',
  'removeSubscription removeSlot refusedForSize refusedForSequence refusedForNow partitionUnknown nextToSend sealFull',
  'needsIdentity mustSendBefore forgetAll continueAt closeWhole batchSealed addFailed waitBeforeRetry workOnSeveral',
  'isFullFor hasSpaceFor isHeldUp setIdentity takeOut failAll sealAll addSlot firstIndex',
  'appendSmall growOrSeal isGrown mayGrow',
  'isTokenRenewable isInCluster connectAtMs addSubscription isAsked stopReason readKeyAndValue',
  'subscriptionId compactedOffset isInDoubt isTransactional baseSequence nextSequence remainingBytes missingCount',
  'maxMissing schedulePump isIdempotent baseTimestamp appendTimestamp skipsGap loadingCluster defaultClientName',
  'placementVersion hasUnsafeBatches isInterrupted lacksWitness probeSucceeded isUntilEnd aliveAtMs hasHeard',
  'closeUnlessNeededSince witnessAnswered needsWitness closeIfOpenedBefore outOfRange partitionLeaderEpoch',
  'lastOffsetDelta isExhausted loadUnpacker produceBytes atEndOfTurn startTimer lookUp topicNames',
  'isRepeatable callCount whenEnded reconnected leaveCommitsToTransactions waitingSinceMs startPoints isTaken',
  'settleOpened removeUser advertisedUrls isSilent isPinging homeView isSending setMayEnd isReleased mayAskAtMs',
  'endInquiry withProcessSpans isRefused closerCount putBack giveOut isProbing openAnother soundSpares mayDiscover',
  'endIfUnused callTimes probeAtMs isRenewable renewAtMs untilClosed roundTrips probeBegan notReached newCarrier',
  'othersThan tryTake prepareToPack isInTurn requireTopics reportHanging storeAll storeAt mayHaveOthers newScope',
  'readAgain needsRecords isAccused isSubscribed takeFrame packerRemedy whenReady setInHand committer endsOnSignal',
  'withSendSpan skipHeaders runOpen serverCount failInDoubt shareSpares commitAhead renewDuring alsoRead timedOut',
  'usedAtMs allFates whenDone dataAtMs endsAtMs corruptEnd earlyError reserveU32 getWith setSilent',
  'directUrl spareUrls isAdded longestMs pieceOf startHeartbeats storeSome checkOptions deliveryCount idleProducers',
  'isWanted messageCount onStopSignal subscribeAll lookAgain resolving isStarted failHeld isUnknown finishAtEnd',
  'wakeReady adoptIfGrown expireHeld addNamed memoryBytes partsOf activate partitionOf addUser watchers offsetOf',
  'subscription memberEpoch isSecure checkCallOptions rebalanceTimeoutMs',
].flatMap((line) => line.split(' '))
const shortNames = {
  mangleProps: new RegExp(`${markedName.source}|^(${sharedNames.join('|')})$`),
  mangleCache: Object.fromEntries(sharedNames.map((name, index) => [name, `$${index.toString(36)}`])),
}

const neverInBrowsers = ['withSockets', 'withSpans', 'forSpeed']
const forBrowsers = {
  platform: 'browser',
  target: 'es2022',
  ...shortNames,
  dropLabels: ['nodeOnly', ...neverInBrowsers],
}
const minified = { ...forBrowsers, minify: true, sourcemap: false }

/**
 * The client brings its own copy of ws as an ES module. The package calls require(), which fails in a program that a
 * bundler has made into a module.
 * @type {import('esbuild').Plugin}
 */
const ownWs = {
  name: 'own-ws',
  setup(setup) {
    setup.onResolve({ filter: /^ws$/ }, () => ({ path: './ws.js', external: true }))
    setup.onLoad({ filter: wsSources }, loadWithoutRequire)
  },
}
const wsSources = /node_modules.ws.lib.[\w-]+\.js$/

/** @type {(file: { path: string }) => { contents: string }} */
const loadWithoutRequire = ({ path }) => ({
  contents: readFileSync(path, 'utf8')
    .replace(/process\.env\.WS_NO_\w+/g, 'true')
    .replace(/\brequire\((?='\w)/g, 'process.getBuiltinModule('),
})

/**
 * Lets programs bundle the client of the package `streambus`, too.
 * @type {import('esbuild').Plugin}
 */
const bundleableClient = {
  name: 'bundleable-client',
  setup(setup) {
    setup.onResolve({ filter: /^ws$/ }, ({ importer }) =>
      importer.endsWith('node-socket.ts') ? { path: join(root, 'node_modules/ws/wrapper.mjs') } : undefined,
    )
    setup.onLoad({ filter: wsSources }, loadWithoutRequire)
    // webpack fails if this file is missing, although Node.js never loads it.
    setup.onLoad({ filter: /carriers.worker-port\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace('./streams-worker.js', '../client/streams-worker.js'),
      loader: 'ts',
    }))
  },
}

/**
 * Node.js has a heartbeat thread of its own, so its client needs no copy of the one for pages.
 * @type {import('esbuild').Plugin}
 */
const withoutPagesThread = {
  name: 'without-pages-thread',
  setup(setup) {
    const contents = 'export let browserHeartbeats'
    setup.onLoad({ filter: /processing.thread-source\.generated\.ts$/ }, () => ({ contents }))
  },
}

/** The client alone, for the package `streambus-client`. */
const clientBundles = {
  node: {
    entryPoints: { 'client/index': 'src/client/index.ts' },
    packages: 'external',
    plugins: [
      errorTableWithout('', ''),
      inlinedTables,
      withoutPagesThread,
      eagerParts(Object.keys(laterParts), (source) => source),
      ownWs,
    ],
    minifySyntax: true,
  },
  ws: {
    entryPoints: { 'client/ws': './node_modules/ws/wrapper.mjs' },
    plugins: [ownWs],
    minifySyntax: true,
  },
  browser: {
    ...forBrowsers,
    entryPoints: { 'client/browser': 'src/client/browser.ts' },
    plugins: [smallErrorTable, inlinedTables, markPrivateNames, loadedLater],
    // Constants are put in their places only while the files are apart: a page's own bundle is a tenth smaller for it.
    minifySyntax: true,
  },
  // The client in one file, for pages that copy nothing else. Few of them use queues, which would add a tenth.
  browserWhole: {
    ...minified,
    entryPoints: { 'client/browser.min': 'src/client/browser.ts' },
    plugins: [smallErrorTable, inlinedTables, othersAtOnce, markPrivateNames, queuesLater],
  },
  browserLater: {
    ...minified,
    entryPoints: laterEntries,
    plugins: [inlinedTables, errorsOf('./browser.js'), markPrivateNames, loadedLater],
  },
  flow: {
    target: forBrowsers.target,
    entryPoints: { 'client/flow': 'src/client/flow/index.ts' },
    plugins: [inlinedTables, errorsOf('./index.js')],
    minifySyntax: true,
  },
  // One file serves Node.js and pages: the package's own name leads to the right client in both.
  schemas: {
    target: forBrowsers.target,
    entryPoints: { 'client/schemas': 'src/client/schemas/index.ts' },
    external: ['@bufbuild/protobuf', '@cfworker/json-schema'],
    plugins: [errorsOf('streambus-client')],
    minifySyntax: true,
  },
  // `streambus/schemas` in a page must throw the errors of the page's client.
  schemasOfPages: {
    target: forBrowsers.target,
    platform: 'browser',
    minify: true,
    sourcemap: false,
    entryPoints: { 'schemas.browser': 'src/client/schemas/index.ts' },
    plugins: [errorsOf('./client/browser.js')],
  },
  // A classic script without imports: that works in every browser with shared workers, wherever it is copied.
  streamsWorker: {
    ...minified,
    format: 'iife',
    entryPoints: { 'client/streams-worker': 'src/client/platform/browser-streams-worker.ts' },
  },
}

/** The console uses no streams or transactions, joins no group, and leaves the protocol to the client. */
const remediesNeverInConsole = [
  '\\w*STREAM\\w*|TOO_MANY_FORKS|\\w*TRANSACTIONS?(?:_\\w+)?|INVALID_TXN_STATE|INVALID_PRODUCER_\\w+|PROCESSING_FAILED',
  'FENCED_MEMBER_EPOCH|UNRELEASED_INSTANCE_ID|UNSUPPORTED_ASSIGNOR|INVALID_SESSION_TIMEOUT|ILLEGAL_GENERATION',
  'HANDSHAKE_REQUIRED|MALFORMED_FRAME|UNKNOWN_SUBSCRIPTION|SUBSCRIPTION_EXISTS|UNSUPPORTED_SASL\\w+|INVALID_CREDIT',
  'UNSUPPORTED_SUBPROTOCOL|UNKNOWN_PRODUCER_ID|\\w+_SEQUENCE_NUMBER|INVALID_REQUIRED_ACKS|UNKNOWN_ROUTE',
  'INCONSISTENT_GROUP_PROTOCOL|REBALANCE_IN_PROGRESS|GROUP_MAX_SIZE_REACHED|FENCED_INSTANCE_ID|STALE_MEMBER_EPOCH',
  'INVALID_REGULAR_EXPRESSION|OFFSET_METADATA_TOO_LARGE|PRODUCER_FENCED|TRANSACTIONAL_ID_NOT_FOUND|KEY_NOT_FOUND',
  'UNSUPPORTED_FOR_MESSAGE_FORMAT|JOURNAL_DAMAGED|TLS_HANDSHAKE_FAILED|INVALID_RECORD_STATE',
].join('|')

/** The pages that a broker serves at its address. */
const consolePage = {
  entryPoints: { 'console/console': 'console/main.tsx' },
  splitting: true,
  chunkNames: 'console/console-[name]-[hash]',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  platform: 'browser',
  target: 'es2022',
  charset: 'utf8',
  dropLabels: neverInBrowsers,
  plugins: [
    errorTableWithout(errorsOfPrograms, remediesNeverInConsole),
    inlinedTables,
    // The first page needs the admin's requests, so loading them on demand would only delay it.
    eagerParts(['admin-requests'], withShortNames),
    withoutTypedTopics,
    withoutBulkSending,
    markPrivateNames,
  ],
  mangleProps: markedName,
  // The console stays with its broker, joins no group and compresses nothing, so it never loads these parts.
  external: [
    './src/client/platform/browser-gzip-writer.ts',
    './src/client/sign-ticket.ts',
    './src/client/cluster/cluster.ts',
    './src/client/processing/index.ts',
    './src/client/processing/group-admin.ts',
    './src/client/streams/streams.ts',
    './src/client/transactions/transactions.ts',
  ],
  minify: true,
  sourcemap: false,
}

/**
 * Names the scripts that the first one imports, so that a browser fetches them all at once.
 * @param {{ metafile: import('esbuild').Metafile }} page
 * @returns {void}
 */
function writeConsoleIndex({ metafile }) {
  const imports = metafile.outputs['dist/console/console.js'].imports.filter(({ kind }) => kind === 'import-statement')
  const links = imports.map(
    ({ path }) => `  <link rel="modulepreload" href="${path.replace('dist/console', '')}" />\n  `,
  )
  const html = readFileSync(join(root, 'console/index.html'), 'utf8')
  writeFileSync(join(root, 'dist/console/index.html'), html.replace('</head>', `${links.join('')}</head>`))
}

const consoleStyle = {
  entryPoints: { 'console/console': 'console/console.css' },
  // Else older names of properties and colours would be added.
  target: 'esnext',
  minify: true,
  sourcemap: false,
}

const transpiledFolders = ['native-free-core', 'workers', 'src', 'console', 'test', 'bench', 'examples', 'tools']

const raftWasm = 'native-free-core/cluster/metadata/raft/raft.wasm.br'

const common = {
  absWorkingDir: root,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  sourcemap: true,
  logLevel: 'warning',
}

/** Bundles dist/. A bundle whose source file does not exist is left out with a note. */
export async function buildDist() {
  const startedAt = new Date()
  const entries = {}
  for (const [name, source] of Object.entries(bundles)) {
    if (existsSync(join(root, source))) entries[name] = source
    else console.log(`build: ${source} does not exist yet: dist/${name}.js is left out`)
  }
  if (Object.keys(entries).length === 0) return
  for (const folder of ['dist/chunks', 'dist/client', 'dist/console'])
    rmSync(join(root, folder), { recursive: true, force: true })
  const isWorker = ([name]) => name.startsWith('workers/')
  const onMain = Object.entries(entries).filter((entry) => !isWorker(entry))
  // Split, so that what a command imports late is loaded late, with the packages it needs.
  const split = { splitting: true, chunkNames: 'chunks/[name]-[hash]' }
  const main = await build({
    ...common,
    ...split,
    outdir: 'dist',
    bundle: true,
    metafile: true,
    plugins: [bundleableClient, packagesApart],
    entryPoints: Object.fromEntries(onMain),
  })
  const inOneFile = { ...common, outdir: 'dist', bundle: true }
  const page = await build({ ...inOneFile, ...consolePage, mangleProps: shortNames.mangleProps, metafile: true })
  await build({ ...inOneFile, ...consoleStyle })
  writeConsoleIndex(page)
  checkPagePackages(page)
  const workers = await build({
    ...inOneFile,
    metafile: true,
    plugins: [packagesApart],
    // OpenTelemetry's default files call require(), which a bundle of modules lacks.
    mainFields: ['module', 'main'],
    entryPoints: Object.fromEntries(Object.entries(entries).filter(isWorker)),
  })
  const scripts = Object.keys({ ...main.metafile.outputs, ...workers.metafile.outputs }).filter((path) =>
    path.endsWith('.js'),
  )
  await Promise.all(scripts.map((path) => restoreConstants(join(root, path))))
  const inputs = [main, page, workers].flatMap(({ metafile }) => Object.keys(metafile.inputs))
  writeFileSync(join(root, 'dist/LICENSES.txt'), packageTexts(packageFolders(inputs)))
  for (const bundle of Object.values(clientBundles)) await build({ ...inOneFile, ...bundle })
  await buildOperator()
  unpackRaft()
  writeBuildStamp(root, 'dist', startedAt)
}

/**
 * esbuild turns every top-level `const` and class of a bundle into a `var`, which V8 loads and checks at each use. This
 * turns them back, which makes loops over records up to a quarter faster.
 * @param {string} path of a bundle that isn't minified
 * @returns {Promise<void>}
 */
export async function restoreConstants(path) {
  const code = readFileSync(path, 'utf8')
  // esbuild's own helpers and lazy modules stay as they are.
  const declaration = /^var (?!init_|require_|__)([\w$]+) = /gm
  /** @type {(assigned: Set<string>) => string} */
  const except = (assigned) => code.replace(declaration, (all, name) => (assigned.has(name) ? all : `const ${name} = `))
  const trial = except(new Set())
  const options = { logOverride: { 'assign-to-constant': 'warning' }, supported: { 'template-literal': false } }
  const { warnings, code: withoutTemplates } = await transform(trial, options)
  // A template has a line that looks like a declaration. Its text must stay as it is.
  if (withoutTemplates.match(/^const /gm)?.length !== trial.match(/^const /gm)?.length) return
  const assigned = warnings.filter(({ id }) => id === 'assign-to-constant').map(({ text }) => text.split('"')[1])
  // A compiled enum reads its variable before that has a value.
  const enums = Array.from(code.matchAll(/\)\(([\w$]+) \|\| \{\}\)/g), ([, name]) => name)
  writeFileSync(path, except(new Set([...assigned, ...enums])))
}

/**
 * The Kubernetes client takes 70 MB, so `npm start` doesn't install it, and only the image ships the operator.
 * @returns {Promise<void>}
 */
async function buildOperator() {
  if (!existsSync(join(root, 'node_modules/@kubernetes/client-node'))) return
  const { metafile } = await build({
    ...common,
    entryPoints: { operator: 'src/operator/operator.ts' },
    outdir: 'dist',
    bundle: true,
    metafile: true,
    sourcemap: false,
    minifyWhitespace: true,
    external: ['ws', 'encoding'],
    // Some of the client's packages call require().
    banner: {
      js: "import { createRequire as requireAt } from 'node:module'; const require = requireAt(import.meta.url);",
    },
  })
  writeFileSync(join(root, 'dist/operator.LICENSES.txt'), packageTexts(packageFolders(Object.keys(metafile.inputs))))
}

/** The bill of materials and the executable go by that list. */
function checkPagePackages({ metafile }) {
  const folders = [...packageFolders(Object.keys(metafile.inputs))]
  const unknown = folders.filter((folder) => !pagePackages.includes(folder.replace(/^.*node_modules\//, '')))
  if (unknown.length > 0) throw new Error(`${unknown.join(', ')}: add it to pagePackages in tools/bundled-packages.mjs`)
}

/** Transpiles the TypeScript files that have changed into build/, and removes outputs whose source is gone. */
export async function buildTree() {
  const startedAt = new Date()
  const sources = transpiledFolders.flatMap((folder) => listSources(join(root, folder)))
  const entryPoints = sources.map((path) => relative(root, path))
  removeOrphans(join(root, 'build'), new Set(entryPoints))
  await build({
    ...common,
    entryPoints: staleSources(root, entryPoints),
    outdir: 'build',
    outbase: '.',
    sourcesContent: false,
  })
  copyIfPresent(raftWasm, `build/${raftWasm}`)
  await buildTestedPrograms()
  writeBuildStamp(root, 'build', startedAt)
}

/** What tests start hundreds of times, in one piece with its packages: see test/support/cached-product.ts. */
function buildTestedPrograms() {
  // Not elsewhere: dist is found from this depth.
  const folder = 'build/test/programs'
  // V8 would take the caches in there for those of any new script of the same length.
  rmSync(join(root, folder), { recursive: true, force: true })
  return build({
    ...common,
    entryPoints: ['test/support/product.ts'],
    outfile: `${folder}/product.cjs`,
    bundle: true,
    format: 'cjs',
    sourcemap: false,
    external: ['pino', 'piscina', 'uWebSockets.js', 'bufferutil', 'utf-8-validate'],
    supported: { 'dynamic-import': false },
    define: { 'import.meta.url': 'moduleUrl' },
    banner: { js: "(function (module, require, moduleUrl) { 'use strict';" },
    footer: { js: '})' },
  })
}

/** @returns {string[]} absolute paths of the .ts files below a folder, without .d.ts files */
function listSources(folder) {
  if (!existsSync(folder)) return []
  return readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.d.ts') && !name.includes('node_modules'))
    .map((name) => join(folder, name))
}

function removeOrphans(buildFolder, sources) {
  if (!existsSync(buildFolder)) return
  for (const name of readdirSync(buildFolder, { recursive: true })) {
    const path = join(buildFolder, name)
    if (!/\.js(\.map)?$/.test(name) || !statSync(path).isFile()) continue
    if (!sources.has(name.replace(/\.js(\.map)?$/, '.ts'))) rmSync(path, { force: true })
  }
}

/** Unpacked at build time: a start then takes less time and memory. */
function unpackRaft() {
  const source = join(root, raftWasm)
  if (existsSync(source))
    writeFileSync(join(root, 'dist/workers/raft.wasm'), brotliDecompressSync(readFileSync(source)))
}

function copyIfPresent(from, to) {
  if (!existsSync(join(root, from))) return
  mkdirSync(dirname(join(root, to)), { recursive: true })
  copyFileSync(join(root, from), join(root, to))
}

async function main() {
  const startMs = performance.now()
  if (targets.length === 0 || targets.includes('dist')) await buildDist()
  if (targets.length === 0 || targets.includes('build')) await buildTree()
  if (targets.includes('operator')) await buildOperator()
  if (targets.includes('types')) {
    // TypeScript is loaded for this alone: a start needs no types and should not wait for it.
    const { assemblePackages } = await import('./packages/assemble.mjs')
    await assemblePackages()
  }
  console.log(`build: ${targets.join(' and ') || 'dist and build'} in ${Math.round(performance.now() - startMs)} ms`)
}

if (isProgram) await main()
