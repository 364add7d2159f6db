/**
 * Type-checks every runtime with its own tsconfig, two at a time: the core and the browsers' client cannot see Node.js.
 * Tests are linted, not type-checked. `node tools/typecheck.mjs src workers` checks the named ones only.
 * It runs TypeScript 7, which takes a seventh of the processor time of TypeScript 6; tools that need the compiler's
 * JavaScript API (typedoc, dependency-cruiser) stay on 6.
 */
import { spawn } from 'node:child_process'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
/** Each project and its configuration. */
const projects = {
  bench: 'bench/tsconfig.json',
  src: 'src/tsconfig.json',
  browser: 'src/client/tsconfig.browser.json',
  console: 'console/tsconfig.json',
  workers: 'workers/tsconfig.json',
  'native-free-core': 'native-free-core/tsconfig.json',
  examples: 'examples/tsconfig.json',
  tools: 'tools/tsconfig.json',
}
const parallelCount = 2

/** @returns {Promise<boolean>} whether the project has no type error; its errors go to stdout */
function checkProject(name) {
  const tsc = join(root, 'node_modules/typescript-7/bin/tsc')
  const cache = ['--incremental', '--tsBuildInfoFile', `build/${name}.tsbuildinfo`]
  return new Promise((resolve) => {
    // Several checkers repeat each other's work, and the projects run side by side anyway.
    const child = spawn(process.execPath, [tsc, '-p', projects[name], '--noEmit', '--checkers', '1', ...cache], {
      cwd: root,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    let output = ''
    child.stdout.on('data', (chunk) => {
      output += chunk
    })
    child.on('close', (code) => {
      const isEmptyProject = output.includes('TS18003')
      if (!isEmptyProject) process.stdout.write(output)
      resolve(code === 0 || isEmptyProject)
    })
  })
}

async function main(names) {
  const startMs = performance.now()
  const queue = names.length > 0 ? [...names] : Object.keys(projects)
  const unknown = queue.filter((name) => !(name in projects))
  if (unknown.length > 0)
    throw new Error(`unknown project ${unknown.join(', ')}: use ${Object.keys(projects).join(', ')}`)
  const total = queue.length
  let failed = 0
  const lane = async () => {
    for (let name = queue.shift(); name !== undefined; name = queue.shift()) {
      if (!(await checkProject(name))) failed += 1
    }
  }
  await Promise.all(Array.from({ length: parallelCount }, lane))
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  console.log(`typecheck: ${total - failed} of ${total} projects without error in ${seconds} s`)
  process.exitCode = failed === 0 ? 0 : 1
}

await main(process.argv.slice(2))
