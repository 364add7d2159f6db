/**
 * `npm test`: installs if needed, builds, runs the quick tests, names the other suites, and ends with
 * the line `N passed, N failed, N skipped`.
 *
 *   npm test -- test/unit/journal            only these files or folders
 *   npm test -- --grep "torn tail"           passed to mocha
 *   npm test -- --times                      with the files that took longest
 *   npm test -- --save-times                 writes the files' times and budgets to test/budgets.json
 */
import { refuseUnsuitableNode } from '../bin/node-version.js'

refuseUnsuitableNode()
test(process.argv.slice(2))

async function test(allArgs) {
  const { prepare, root } = await import('./prepare.mjs')
  const runner = await import('./run-mocha.mjs')
  const { runInLanes, endingLines, findTests, leftOutNote } = runner
  const { existsSync, readdirSync, readFileSync } = await import('node:fs')
  const argv = allArgs.filter((arg) => arg !== '--times' && arg !== '--save-times')
  const paths = argv.filter((arg) => arg.startsWith('test/'))
  const mochaArgs = argv.filter((arg) => !arg.startsWith('test/'))
  prepare(['dist', 'build'])
  const { sourceOf } = await import('../build/tools/tests/file-groups.js')
  const { isQuick } = await import('../build/tools/tests/quick-tests.js')
  const specs = paths.length > 0 ? findTests(paths) : findTests(['test']).filter((file) => isQuick(sourceOf(file)))
  const { mistakeIn } = await import('../build/tools/tests/arguments.js')
  const mistake = mistakeIn(paths, mochaArgs, (path) => findTests([path]).length > 0)
  if (mistake !== undefined) return fail(mistake)
  if (specs.length === 0) return fail('no test found in test/')
  const results = await runInLanes({ specs, args: mochaArgs })
  if (results.passed + results.failed + results.skipped === 0) return fail(`no test matches ${mochaArgs.join(' ')}`)
  const { overrunLines, readBudgets, saveBudgets } = await import('../build/tools/tests/budgets.js')
  if (allArgs.includes('--save-times')) {
    saveBudgets(results.times, (name) => !name.startsWith('test/') || existsSync(`${root}/${name}`))
  }
  console.log(await runner.describeTimes(results, allArgs.includes('--times') ? 'files' : 'suites'))
  for (const line of overrunLines(readBudgets(), results.times)) console.log(line)
  if (paths.length === 0) {
    const entries = readdirSync(`${root}/test`, { withFileTypes: true })
    const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
    console.log(leftOutNote(folders, JSON.parse(readFileSync(`${root}/package.json`, 'utf8')).scripts))
  }
  console.log(endingLines(results).join('\n'))
  process.exitCode = results.failed === 0 ? 0 : 1
}

function fail(message) {
  console.error(`npm test: ${message}`)
  console.log('0 passed, 1 failed, 0 skipped')
  process.exitCode = 1
}
