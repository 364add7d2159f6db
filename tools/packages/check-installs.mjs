/**
 * The ways to install StreamBus from its sources. Each starts from a fresh repository with this tree's files, and
 * then sends and reads records outside it.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from '../prepare.mjs'
import { run, SampleProject, start } from './sample-project.mjs'

/** @typedef {{ folder: string }} Around a temporary folder */

/** A user's environment, which has none of the options of the npm that runs this check. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^npm_(?!config_(registry|cache)$)/.test(name)),
)
const quiet = ['--no-audit', '--no-fund', '--loglevel=error', '--prefer-offline']
const allowGit = '--allow-git=all'
const newest = 'npm@12.2.3'

/** @type {(around: Around) => Promise<void>} */
export async function checkGitLocal({ folder }) {
  const project = new SampleProject(folder, 'git-local')
  npm(['install', allowGit, gitUrl(folder)], project.folder)
  await useInstalled(project)
}

/** @type {(around: Around) => Promise<void>} */
export async function checkGitGlobal({ folder }) {
  const project = new SampleProject(folder, 'git-global')
  const prefix = join(folder, 'git-prefix')
  npm(['install', '--global', allowGit, '--prefix', prefix, gitUrl(folder)], project.folder)
  assert(lstatSync(join(prefix, 'lib/node_modules/streambus')).isDirectory(), 'the global package is a link')
  await sendAndRead(join(prefix, 'bin/streambus'), project.folder)
}

/** @type {(around: Around) => Promise<void>} */
export async function checkGitNpx({ folder }) {
  const project = new SampleProject(folder, 'git-npx')
  // npx installs into npm's cache. This one goes away with the check, and shares the downloads of the real one.
  const cache = join(folder, 'npx-cache')
  mkdirSync(cache)
  symlinkSync(join(npm(['config', 'get', 'cache'], folder).trim(), '_cacache'), join(cache, '_cacache'))
  assert.match(
    npm(['exec', '--yes', allowGit, '--cache', cache, '--', gitUrl(folder), '--version'], project.folder),
    /^\d+\.\d+/,
  )
  const [installed] = readdirSync(join(cache, '_npx'))
  await sendAndRead(join(cache, '_npx', installed, 'node_modules/.bin/streambus'), project.folder)
}

/** @type {(around: Around) => Promise<void>} */
export async function checkPlainPack({ folder }) {
  const clone = join(folder, 'clone')
  run('git', ['clone', '--quiet', repository(folder), clone])
  const tarball = npm(['pack'], clone).trim().split('\n').at(-1)
  const project = new SampleProject(folder, 'plain-pack')
  npm(['install', join(clone, tarball)], project.folder)
  await useInstalled(project)
}

/**
 * The manual's commands for a project and its CI, which must give no warning about scripts.
 * @type {(around: Around) => Promise<void>}
 */
export async function checkNewestNpm({ folder }) {
  const tools = new SampleProject(folder, 'newest')
  npm(['install', '--ignore-scripts', newest], tools.folder)
  const PATH = [join(tools.folder, 'node_modules/.bin'), env.PATH].join(delimiter)
  const clone = join(folder, 'newest-clone')
  run('git', ['clone', '--quiet', repository(folder), clone])
  const options = { env: { ...env, PATH, CLONE: clone, npm_config_prefer_offline: 'true' }, timeout: 600_000 }
  assert.match(run('npm', ['--version'], options), /^12\./)
  run('npm', ['run', 'pack'], { ...options, cwd: clone })
  const project = new SampleProject(folder, 'newest-project')
  const [, commands] = /```sh\n(mkdir -p vendor[^`]*)```/.exec(
    readFileSync(join(root, 'docs/operating/install.md'), 'utf8'),
  )
  const printed = run('sh', ['-ec', `exec 2>&1\n${commands}npm ci`], { ...options, cwd: project.folder })
  assert.doesNotMatch(printed, /scripts/i)
  await useInstalled(project)
}

/** @type {(around: Around) => void} */
export function checkUnbuilt({ folder }) {
  const project = new SampleProject(folder, 'unbuilt')
  cpSync(join(root, 'bin'), join(project.folder, 'bin'), { recursive: true })
  const { status, stderr } = spawnSync(process.execPath, ['bin/streambus.js'], {
    cwd: project.folder,
    encoding: 'utf8',
  })
  assert.equal(status, 1)
  assert.match(stderr, /was not built.*\n.*npm run pack/)
}

/** @type {(args: string[], cwd: string) => string} */
function npm(args, cwd) {
  return run('npm', [...quiet, ...args], { cwd, env, timeout: 600_000 })
}

/** @type {(folder: string) => string} */
function gitUrl(folder) {
  return `git+${pathToFileURL(repository(folder)).href}`
}

/**
 * Commits the files as they are, so that the check also sees changes that aren't committed here.
 * @type {(folder: string) => string}
 */
function repository(folder) {
  const path = join(folder, 'repository.git')
  if (existsSync(path)) return path
  run('git', ['init', '--quiet', '--bare', path])
  const git = ['--git-dir', path, '--work-tree', root, '-c', 'user.name=check', '-c', 'user.email=check@localhost']
  run('git', [...git, 'add', '--all'], { cwd: root })
  run('git', [...git, 'commit', '--quiet', '--no-gpg-sign', '--no-verify', '--message', 'The tree'], { cwd: root })
  return path
}

/** @type {(project: SampleProject) => Promise<void>} */
async function useInstalled(project) {
  assert(readdirSync(join(project.folder, 'node_modules/streambus/dist')).includes('index.d.ts'), 'types are missing')
  project.addSample('./samples/broker.mjs')
  assert.equal(project.node(['broker.mjs']), '1 0 from the broker\n')
  await sendAndRead(join(project.folder, 'node_modules/.bin/streambus'), project.folder)
}

/** @type {(program: string, cwd: string) => Promise<void>} */
async function sendAndRead(program, cwd) {
  const broker = await start(program, ['broker', '--port', '0'], /Ctrl-C stops/, { cwd, env })
  try {
    const server = /ws:\/\/(\S+)/.exec(broker.text)[1]
    const cli = (args, input) => run(program, ['--server', server, ...args], { cwd, env, input })
    cli(['topic', 'create', 'people'])
    cli(['produce', 'people'], 'alice\n')
    assert.equal(cli(['consume', 'people', '--group', 'readers', '--max-messages', '1']), 'alice\n')
  } finally {
    await broker.end('SIGTERM')
  }
}
