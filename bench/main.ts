/**
 * `npm run bench -- NAME [options]`: runs one benchmark.
 * Runs on: main. Touches: the process of that benchmark.
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const programs: Readonly<Record<string, readonly string[]>> = {
  all: ['compare/main.js'],
  short: ['compare/main.js', '--short'],
  against: ['compare/against.js'],
  gate: ['micro/gate.js'],
  slo: ['../../tools/bench-slo.mjs'],
  console: ['console/open.js'],
  tail: ['console/tail.js'],
  search: ['console/search.js'],
  ...Object.fromEntries(
    ['cluster', 'kafka', 'migrate', 'transactions', 'streams', 'groups', 'compaction', 'partitions', 'keys'].map(
      (name) => [name, [`${name}/main.js`]],
    ),
  ),
}

const [name = '', ...args] = process.argv.slice(2)
if (Object.hasOwn(programs, name)) {
  const [program, ...fixed] = programs[name]!
  const path = fileURLToPath(new URL(program!, import.meta.url))
  process.exitCode = spawnSync(process.execPath, [path, ...fixed, ...args], { stdio: 'inherit' }).status ?? 1
} else {
  console.error(`npm run bench -- NAME, where NAME is one of ${Object.keys(programs).join(', ')}`)
  process.exitCode = name === '' ? 0 : 2
}
