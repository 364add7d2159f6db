/**
 * `npm run check:packages`: packs both packages and uses them as their users will, in temporary folders outside this
 * repository. Every check runs, then it says which failed. `npm run check:packages -- lint types` runs the named ones.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync, transformSync } from 'esbuild'
import { prepare, root } from '../prepare.mjs'
import { checkBrowserBundle } from './check-browser-bundle.mjs'
import {
  checkGitGlobal,
  checkGitLocal,
  checkGitNpx,
  checkNewestNpm,
  checkPlainPack,
  checkUnbuilt,
} from './check-installs.mjs'
import { compileForBrowsers, compileForNode } from './check-types.mjs'
import { lintTarball } from './lint-tarball.mjs'
import { pack, packOne, sha256Of, tarballLine } from './pack.mjs'
import { packages } from './package-list.mjs'
import { run, SampleProject, start, withFolder } from './sample-project.mjs'

/** Of streambus-client unpacked, without its copy of ws, and without browser.min.js. */
const maxClientBytes = 1_000_000
/** Of browser.min.js, which is a second copy of the client for browsers. */
const maxWholeBundleBytes = 250_000

const checks = {
  lint: checkLint,
  size: checkSize,
  docs: checkDocs,
  bytes: checkBytes,
  client: checkClient,
  subpaths: checkSubpaths,
  readme: checkReadme,
  browser: checkBrowser,
  bundles: checkBundlers,
  broker: checkBroker,
  types: checkTypes,
  require: checkRequire,
  global: checkGlobal,
  git: checkGitLocal,
  'git-global': checkGitGlobal,
  'git-npx': checkGitNpx,
  'plain-pack': checkPlainPack,
  'npm-12': checkNewestNpm,
  unbuilt: checkUnbuilt,
}

/** These build from the sources and need no tarball. A full run gives them to a second process. */
const fromGit = ['git', 'git-global', 'git-npx', 'npm-12']

/** Both tarballs, and a project that has each installed. */
class Surroundings {
  constructor(folder, tarballs) {
    this.folder = folder
    this.tarballs = Object.fromEntries(tarballs.map((tarball) => [tarball.name, tarball]))
    this.projects = {}
  }

  /** Installs at the first call. */
  project(name) {
    this.projects[name] ??= this.install(name)
    return this.projects[name]
  }

  install(name) {
    const project = new SampleProject(this.folder, name)
    project.install(this.tarballs[name].file)
    return project
  }
}

/** publint and arethetypeswrong. */
async function checkLint({ tarballs }) {
  for (const tarball of Object.values(tarballs)) {
    const problems = await lintTarball(tarball.file)
    expect(problems.length === 0, `${tarball.name}: ${problems.join('\n')}`)
  }
}

function checkSize({ tarballs }) {
  const sizeOf = (name) => statSync(join(root, 'packages/streambus-client/dist', name)).size
  const wholeBytes = sizeOf('browser.min.js')
  expect(wholeBytes < maxWholeBundleBytes, `browser.min.js is ${wholeBytes} bytes; at most ${maxWholeBundleBytes}`)
  const unpackedBytes = tarballs['streambus-client'].unpackedBytes - wholeBytes - sizeOf('ws.js')
  expect(unpackedBytes < maxClientBytes, `streambus-client is ${unpackedBytes} bytes; at most ${maxClientBytes}`)
  for (const { name, files } of Object.values(tarballs)) {
    for (const needed of ['LICENSE', 'NOTICE', 'README.md']) {
      expect(files.includes(needed), `${name} lacks ${needed}`)
    }
    const strange = files.filter((file) => /\.(map|ts|stamp)$/.test(file) && !file.endsWith('.d.ts'))
    expect(strange.length === 0, `${name} holds ${strange.join(', ')}`)
  }
}

/** Errors and help texts name pages of the manual, so the package has all of them. */
function checkDocs({ tarballs }) {
  const pages = readdirSync(join(root, 'docs'), { recursive: true }).map((name) => `docs/${name}`)
  const manual = pages.filter((page) => page.endsWith('.md') && !page.includes('/decisions/'))
  const missing = manual.filter((page) => !tarballs.streambus.files.includes(page))
  expect(missing.length === 0, `streambus lacks ${missing.join(', ')}`)
}

/** The same files give the same tarball, byte for byte. */
function checkBytes({ folder, tarballs }) {
  for (const one of packages) {
    const { sha256, file } = packOne(one, folder)
    expect(sha256 === tarballs[one.name].sha256 && sha256 === sha256Of(file), `${one.name} was packed with other bytes`)
  }
}

async function checkClient(around) {
  const client = around.project('streambus-client')
  client.addSample('./samples/client.mjs')
  await withBroker(around, (server) => {
    const output = client.node(['client.mjs'], { STREAMBUS_SERVER: server })
    expectEqual(output, '0 k from the client\ntrue UNKNOWN_TOPIC_OR_PARTITION\n')
  })
}

/**
 * A flow on Avro records, from each package. The client has none of its optional peers.
 * @param {Surroundings} around
 * @returns {Promise<void>}
 */
async function checkSubpaths(around) {
  const sample = readFileSync(new URL('./samples/subpaths.ts', import.meta.url), 'utf8')
  const lastLines = { streambus: 'JSON Schema works', 'streambus-client': 'Run: npm install @cfworker/json-schema' }
  for (const [name, lastLine] of Object.entries(lastLines)) {
    const project = around.project(name)
    const source = sample.replaceAll("'streambus-client", `'${name}`)
    project.write('subpaths.ts', source)
    project.write('subpaths.mjs', transformSync(source, { loader: 'ts' }).code)
    expectEqual(compileForNode(project.folder, ['subpaths.ts']).join('\n'), '')
    await withBroker(around, (server) => expectEqual(project.node(['subpaths.mjs', server]), `5\n${lastLine}\n`))
  }
  const absWorkingDir = around.project('streambus-client').folder
  buildSync({ absWorkingDir, entryPoints: ['streambus-client/schemas'], bundle: true, format: 'esm', write: false })
  // A page that imports the broker's package gets the client. The broker itself would need modules of Node.js.
  const stdin = { contents: "export { connect } from 'streambus'", resolveDir: around.project('streambus').folder }
  buildSync({ stdin, platform: 'browser', bundle: true, format: 'esm', write: false })
}

/** The first JavaScript of the package's page, as it is printed but for the address. */
async function checkReadme(around) {
  const client = around.project('streambus-client')
  const page = readFileSync(join(client.folder, 'node_modules/streambus-client/README.md'), 'utf8')
  const code = /```js\n([\s\S]*?)```/.exec(page)[1]
  await withBroker(around, (server) => {
    client.write('readme.mjs', code.replace('127.0.0.1:9400', server))
    expectEqual(client.node(['readme.mjs']), 'on disk at offset 0\n0 alice two apples\n')
  })
}

async function checkBrowser(around) {
  const client = around.project('streambus-client')
  client.addSample('./samples/client.mjs')
  await withBroker(around, (server) => checkBrowserBundle(client, server))
}

/**
 * @param {Surroundings} around
 * @returns {Promise<void>}
 */
async function checkBundlers(around) {
  prepare(['build'])
  const { bundlers, checkBundles } = await import('../../build/tools/packages/check-bundles.js')
  for (const { name } of packages) {
    const project = new SampleProject(around.folder, `bundled-${name}`)
    project.install(around.tarballs[name].file, ...bundlers)
    const bundledSamples = { './samples/bundled.ts': 'bundled.js', './samples/bundled-flow.ts': 'node.js' }
    for (const [sample, file] of Object.entries(bundledSamples)) {
      const source = readFileSync(new URL(sample, import.meta.url), 'utf8')
      project.write(file, transformSync(source.replaceAll("'streambus-client", `'${name}`), { loader: 'ts' }).code)
    }
    const { folder } = project
    await withBroker(around, (server) => checkBundles({ folder, outPrefix: `${folder}-by`, server }))
  }
}

/** A broker of the installed package in a process of its own. */
async function withBroker(around, use) {
  const host = around.project('streambus')
  host.addSample('./samples/broker.mjs')
  const broker = await start(process.execPath, ['broker.mjs', 'serve'], /\d\n/, { cwd: host.folder })
  try {
    return await use(broker.text.trim())
  } finally {
    await broker.end()
  }
}

function checkBroker(around) {
  const project = around.project('streambus')
  project.addSample('./samples/broker.mjs')
  expectEqual(project.node(['broker.mjs']), '1 0 from the broker\n')
}

function checkTypes(around) {
  const client = around.project('streambus-client')
  const host = around.project('streambus')
  client.addSample('./samples/node-types.ts')
  host.addSample('./samples/broker-types.ts')
  client.write('required.cts', "import { connect } from 'streambus-client'\nexport const value = connect()\n")
  const problems = [
    ...compileForNode(client.folder, ['node-types.ts']),
    ...compileForBrowsers(client.folder, ['node-types.ts', 'required.cts']),
    ...compileForNode(host.folder, ['broker-types.ts']),
  ]
  expect(problems.length === 0, problems.join('\n'))
}

/** Node.js loads ES modules with require() as well. */
function checkRequire(around) {
  for (const name of packages.map((one) => one.name)) {
    const project = around.project(name)
    project.write('require.cjs', `console.log(typeof require('${name}').connect)\n`)
    expectEqual(project.node(['require.cjs']), 'function\n')
  }
}

/** The commands as `npm install -g` makes them, and a broker without any configuration. */
async function checkGlobal({ folder, tarballs }) {
  const prefix = join(folder, 'prefix')
  const project = new SampleProject(folder, 'empty')
  project.install(tarballs.streambus.file, '--global', '--prefix', prefix)
  const bin = (name) => join(prefix, 'bin', name)
  for (const name of ['streambus', 'streambus-cli']) {
    expect(run(bin(name), ['--help']).includes(`Usage: ${name} `), `${name} --help has another name`)
    expect(run(bin(name), ['--version']).trim() === versionOf(tarballs.streambus), `${name} --version differs`)
  }
  const env = { ...process.env, STREAMBUS_PORT: '0' }
  const broker = await start(bin('streambus'), ['broker'], /Ctrl-C stops/, { cwd: project.folder, env })
  try {
    const server = /ws:\/\/(\S+)/.exec(broker.text)?.[1]
    const data = join(project.folder, 'data')
    expect(broker.text.includes(data), `the broker does not say that its data is in ${data}:\n${broker.text}`)
    expect(existsSync(join(data, 'broker.meta')), `there is no data folder ${data}`)
    const cli = (args, input) => run(bin('streambus-cli'), ['--server', server, ...args], { input })
    cli(['topic', 'create', 'greetings'])
    cli(['produce', 'greetings'], 'Hello\nagain\n')
    expectEqual(cli(['consume', 'greetings', '--until-end']), 'Hello\nagain\n')
  } finally {
    const code = await broker.end('SIGTERM')
    expect(code === 0, `the broker ended with code ${code}`)
  }
}

function versionOf({ file }) {
  return /-(\d+\.\d+\.\d+[\w.-]*)\.tgz$/.exec(file)[1]
}

function expect(condition, message) {
  if (!condition) throw new Error(message)
}

function expectEqual(actual, wanted) {
  expect(actual === wanted, `wanted ${JSON.stringify(wanted)}, got ${JSON.stringify(actual)}`)
}

async function main(names) {
  prepare([])
  const wanted = names.length > 0 ? names : Object.keys(checks).filter((name) => !fromGit.includes(name))
  const unknown = wanted.filter((name) => !(name in checks))
  if (unknown.length > 0) throw new Error(`unknown check ${unknown.join(', ')}: use ${Object.keys(checks).join(', ')}`)
  const second = names.length > 0 ? undefined : once(startChecks(fromGit), 'exit')
  const failed = await withFolder(async (folder) => {
    const tarballs = wanted.every((name) => fromGit.includes(name)) ? [] : await pack(join(folder, 'tarballs'))
    for (const tarball of tarballs) console.log(tarballLine(tarball))
    return runAll(wanted, new Surroundings(folder, tarballs))
  })
  if (second !== undefined && (await second)[0] !== 0) failed.push('an install from git')
  if (failed.length > 0) console.error(`check:packages: ${failed.join(', ')} failed`)
  process.exitCode = failed.length > 0 ? 1 : 0
}

function startChecks(names) {
  return spawn(process.execPath, [join(root, 'tools/packages/check.mjs'), ...names], { stdio: 'inherit' })
}

async function runAll(names, around) {
  const failed = []
  for (const name of names) {
    const startMs = performance.now()
    let outcome = 'passed'
    try {
      await checks[name](around)
    } catch (error) {
      outcome = 'FAILED'
      failed.push(name)
      console.error(error.message)
    }
    console.log(`check:packages ${name}: ${outcome} in ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
  }
  return failed
}

await main(process.argv.slice(2))
