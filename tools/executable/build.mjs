/**
 * `npm run build:executable`: StreamBus and the Node.js that runs this as one file, release/streambus. It needs nothing
 * else on the machine that it runs on but the C library. Node.js calls this a single executable application (SEA).
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliDecompressSync } from 'node:zlib'
import { pagePackages } from '../bundled-packages.mjs'
import { prepare, root } from '../prepare.mjs'
import { bundleScripts } from './bundle.mjs'
import { licenseTexts } from './licenses.mjs'
import { findNatives, missingNatives } from './natives.mjs'

const workFolder = join(root, 'build/executable')
const mainScript = 'main.js'

const entryPoints = {
  main: 'tools/executable/embedded/main.mjs',
  'workers/shard': 'workers/shard/main.ts',
  'workers/sync': 'workers/sync/main.ts',
  'workers/archive': 'workers/archive/main.ts',
  'workers/keys': 'workers/keys/main.ts',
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

/** @returns {Promise<string>} the path of the executable */
export async function buildExecutable(folder = join(root, 'release')) {
  prepare(['dist'])
  const { scripts, packages } = await bundleScripts(entryPoints)
  const natives = findNatives()
  for (const text of missingNatives()) console.error(`executable: ${text}`)
  for (const native of natives) packages.add(native.folder)
  rmSync(workFolder, { recursive: true, force: true })
  const assets = {}
  const put = (name, bytes) => {
    assets[name] = name
    mkdirSync(dirname(join(workFolder, name)), { recursive: true })
    writeFileSync(join(workFolder, name), bytes)
  }
  for (const [name, text] of scripts) put(name, text)
  delete assets[mainScript]
  put(
    'workers/raft.wasm',
    brotliDecompressSync(readFileSync(join(root, 'native-free-core/cluster/metadata/raft/raft.wasm.br'))),
  )
  for (const name of readdirSync(join(root, 'dist/console'))) {
    put(`console/${name}`, readFileSync(join(root, 'dist/console', name)))
  }
  for (const name of pagePackages) packages.add(`node_modules/${name}`)
  put('licenses.txt', licenseTexts(packages))
  for (const { name, path } of natives) assets[`${name}.node`] = path
  return joinWithNode(assets, folder)
}

/** Relative names: those of this machine would be in the executable's stack traces. */
function joinWithNode(assets, folder) {
  mkdirSync(folder, { recursive: true })
  const executable = join(folder, process.platform === 'win32' ? 'streambus.exe' : 'streambus')
  rmSync(executable, { force: true })
  const settings = {
    main: mainScript,
    output: executable,
    assets,
    disableExperimentalSEAWarning: true,
    useCodeCache: true,
  }
  writeFileSync(join(workFolder, 'sea.json'), JSON.stringify(settings, null, 2))
  runNode(['--build-sea', 'sea.json'])
  return executable
}

/** Shows the output only if Node.js fails. */
function runNode(args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: workFolder, encoding: 'utf8' })
  if (status !== 0) throw new Error(`node ${args.join(' ')} failed:\n${stdout}${stderr}`)
}

async function main() {
  prepare([])
  const startMs = performance.now()
  const executable = await buildExecutable()
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  const { version, platform, arch } = process
  const megabytes = Math.round(statSync(executable).size / 1e6)
  console.log(`${executable}: ${megabytes} MB, Node.js ${version} for ${platform} ${arch}, built in ${seconds} s`)
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) await main()
