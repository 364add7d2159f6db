/**
 * The static checks: types, format, lint, folder rules, lock, generated pages. Runs all of them; what the failed ones
 * printed comes last. `node tools/check.mjs lint format` runs the named ones only.
 */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { prepare, root } from './prepare.mjs'

const codeFolders = ['native-free-core', 'workers', 'src', 'console', 'test', 'bench', 'examples']
const lintedFolders = [...codeFolders, 'tools', 'bin']

/** @type {Record<string, () => { passed: boolean, output: string }>} */
const checks = {
  types: () => runNode('tools/typecheck.mjs'),
  format: () => runPackage('@biomejs/biome/bin/biome', ['format', '--max-diagnostics=20', '.']),
  lint: () => runPackage('oxlint/bin/oxlint', ['--type-aware', '--deny-warnings', ...existing(lintedFolders)]),
  folders: checkFolderRules,
  lock: () => runNode('tools/complete-lock.mjs', '--check'),
  codecs: () => runNode('tools/generate-codecs.mjs', '--check'),
  kafka: () => runNode('tools/kafka/generate-codecs.mjs', '--check'),
  proto: () => runNode('build/tools/grpc/generate.js', '--check'),
  threads: () => runNode('tools/generate-threads.mjs', '--check'),
  docs: () => runNode('tools/generate-docs.mjs', '--check'),
  remedies: () => runNode('build/tools/remedies/check.js'),
  api: () => runNode('tools/packages/api-reference.mjs', '--check'),
  raft: () => runNode('tools/raft/check.mjs', '--checksum'),
  pictures: () => runNode('tools/terminal-picture.mjs', '--check'),
}

/** dependency-cruiser is content with nothing to look at, so the count of modules is checked as well. */
function checkFolderRules() {
  const args = ['--config', '.dependency-cruiser.cjs', '--output-type', 'json', ...existing(codeFolders)]
  const { output } = runPackage('dependency-cruiser/bin/dependency-cruiser.mjs', args)
  if (!output.startsWith('{')) return { passed: false, output }
  const { summary } = JSON.parse(output)
  const lines = summary.violations.map(({ rule, from, to, cycle }) => {
    const path = cycle === undefined ? to : cycle.map((step) => step.name).join(' -> ')
    return `${rule.severity} ${rule.name}: ${from} -> ${path}`
  })
  if (summary.totalCruised === 0) lines.push('dependency-cruiser saw no module: is TypeScript 6 installed?')
  lines.push(`${summary.totalCruised} modules, ${summary.totalDependenciesCruised} imports`)
  return { passed: summary.error === 0 && summary.totalCruised > 0, output: `${lines.join('\n')}\n` }
}

function existing(folders) {
  return folders.filter((folder) => existsSync(join(root, folder)))
}

function runNode(script, ...args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(root, script), ...args], {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
    // The programs see a pipe. People see colours all the same.
    env: process.stdout.isTTY ? { ...process.env, FORCE_COLOR: '1' } : process.env,
  })
  return { passed: status === 0, output: stdout + stderr }
}

function runPackage(script, args) {
  return runNode(join('node_modules', script), ...args)
}

function main(names) {
  // Examples import the package by its name: the folder rules follow it into dist.
  prepare(['dist', 'build'])
  const wanted = names.length > 0 ? names : Object.keys(checks)
  const unknown = wanted.filter((name) => !(name in checks))
  if (unknown.length > 0) throw new Error(`unknown check ${unknown.join(', ')}: use ${Object.keys(checks).join(', ')}`)
  const failures = []
  for (const name of wanted) {
    const startMs = performance.now()
    const { passed, output } = checks[name]()
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    if (passed) process.stdout.write(output)
    else failures.push({ name, output })
    console.log(`check ${name}: ${passed ? 'passed' : 'FAILED'} in ${seconds} s`)
  }
  for (const { name, output } of failures) console.error(`\n==> check ${name}:\n${output.trimEnd()}`)
  if (failures.length > 0) console.error(`check: ${failures.map(({ name }) => name).join(', ')} failed`)
  process.exitCode = failures.length > 0 ? 1 : 0
}

main(process.argv.slice(2))
