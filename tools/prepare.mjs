/**
 * Installs npm packages and builds when they are missing or out of date, and does nothing otherwise (a few milliseconds
 * of file times). Each runs in a process of its own, so the caller's memory stays small. All output goes to stderr.
 * `node tools/prepare.mjs` installs all packages, and builds `dist` or `build` if they are given as arguments.
 * Plain JavaScript with Node's own modules only: it runs before anything is installed.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { hasDevelopmentPackages, isBuildStale, isInstallStale } from './stale.mjs'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))

/**
 * Makes the clone ready for tests and tools. Ends the process with the failing step's exit code if one fails.
 * @param {('dist' | 'build')[]} targets what must be built
 */
export function prepare(targets) {
  makeReady('all', targets)
}

/** Makes the clone ready to run a broker, with a third of the packages: the rest comes with `npm test`. */
export function prepareToRun() {
  makeReady('run', ['dist'])
}

function makeReady(wanted, targets) {
  const isReady = () => !isInstallStale(root, scopeOf(wanted)) && !targets.some((target) => isBuildStale(root, target))
  // .ci/run has prepared this clone, and its steps run side by side: none of them may build again.
  if (process.env.CI_PREPARED_CLONE === root || isReady()) return
  // A command typed while `npm start` still installs would otherwise install into the same folder at the same time.
  waitForOthers()
  install(wanted)
  buildStale(targets)
  rmSync(turnFile, { force: true })
}

const turnFile = join(root, 'build/.preparing')
const pollMs = 200

/** Returns when no other process installs or builds here; a file with our process id then keeps others waiting. */
function waitForOthers() {
  mkdirSync(dirname(turnFile), { recursive: true })
  for (let isTold = false; ;) {
    try {
      return writeFileSync(turnFile, String(process.pid), { flag: 'wx' })
    } catch (error) {
      if (error.code !== 'EEXIST') throw error
    }
    const pid = Number(readOrEmpty(turnFile))
    if (pid > 0 && !isAlive(pid)) rmSync(turnFile, { force: true })
    else if (!isTold) {
      console.error('StreamBus: waiting for another process that installs or builds ...')
      isTold = true
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pollMs)
  }
}

function readOrEmpty(path) {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

function isAlive(pid) {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return error.code === 'EPERM'
  }
}

/** What is there stays: who has run the tests keeps all packages at the next `npm start`. */
function scopeOf(wanted) {
  return wanted === 'run' && !hasDevelopmentPackages(root) ? 'run' : 'all'
}

/** @param {'all' | 'run'} wanted `run`: without the packages for development */
export function install(wanted) {
  const scope = scopeOf(wanted)
  if (!isInstallStale(root, scope)) return
  console.error(`StreamBus: installing ${scope === 'run' ? 'what a broker needs' : 'all npm packages'} (once) ...`)
  const options = scope === 'run' ? ['--omit=dev'] : ['--include=dev']
  // `npm ci` begins by deleting node_modules, from which a broker may be running in another terminal.
  const isAddition = existsSync(join(root, 'node_modules/.package-lock.json'))
  const command = isAddition ? ['install', '--no-save'] : ['ci']
  runNpm([...command, ...options])
  removeUnusableBinaries()
}

/** The pinned uWebSockets.js brings 113 MB of binaries, none of them for Node.js 26. */
function removeUnusableBinaries() {
  for (const name of ['binaries', 'dist'])
    rmSync(join(root, 'node_modules/uWebSockets.js', name), { recursive: true, force: true })
}

function buildStale(targets) {
  const stale = targets.filter((target) => isBuildStale(root, target))
  if (stale.length === 0) return
  console.error('StreamBus: building ...')
  runStep('the build', process.execPath, [join(root, 'tools/build.mjs'), ...stale])
}

/**
 * Runs an npm command that installs into `cwd`, without any package's scripts.
 * @param {string[]} args words without spaces or quotes
 * @param {string} [cwd]
 */
export function runNpm(args, cwd = root) {
  // Inside one of npm's scripts, the options of that npm would apply here too.
  const local = ['--global=false', '--location=project', '--prefix=.', '--dry-run=false', '--json=false']
  const all = [...args, ...local, '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']
  // On Windows npm is a batch file, which only a shell can start.
  if (process.platform === 'win32') runStep(`npm ${args[0]}`, `npm ${all.join(' ')}`, [], { cwd, shell: true })
  else runStep(`npm ${args[0]}`, 'npm', all, { cwd })
}

function runStep(name, command, args, options = {}) {
  const { status, signal, error } = spawnSync(command, args, { cwd: root, stdio: ['ignore', 2, 2], ...options })
  if (status === 0) return
  console.error(
    `StreamBus: ${name} failed (${error?.message ?? signal ?? `exit code ${status}`}); see the output above.`,
  )
  process.exit(status || 1)
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) prepare(process.argv.slice(2))
