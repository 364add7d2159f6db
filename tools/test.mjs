/**
 * `npm test`: installs if needed, builds, runs the quick suites, names those that it left out, and ends with
 * the line `N passed, N failed, N skipped`.
 *
 *   npm test -- test/unit/journal            only these files or folders
 *   npm test -- --grep "torn tail"           passed to mocha
 *   npm test -- --times                      with the files that took longest
 *   npm test -- --save-times                 updates test/file-seconds.json, by which the longest files start first
 */
import { refuseUnsuitableNode } from '../bin/node-version.js'

refuseUnsuitableNode()
test(process.argv.slice(2))

async function test(allArgs) {
  const { prepare, root } = await import('./prepare.mjs')
  const runner = await import('./run-mocha.mjs')
  const { runInLanes, countLine, failureSummary, findTests, leftOutNote, quickSuites } = runner
  const { readdirSync, readFileSync } = await import('node:fs')
  const argv = allArgs.filter((arg) => arg !== '--times' && arg !== '--save-times')
  const isCompat = argv.includes('--compat')
  const paths = argv.filter((arg) => arg.startsWith('test/'))
  const mochaArgs = argv.filter((arg) => arg !== '--compat' && !arg.startsWith('test/'))
  prepare(['dist', 'build'])
  const specs = findTests(paths.length > 0 ? paths : isCompat ? ['test/compat'] : quickSuites.map((s) => `test/${s}`))
  if (specs.length === 0 && isCompat) {
    console.log('There are no tests in test/compat yet.')
    return
  }
  const { mistakeIn } = await import('../build/tools/tests/arguments.js')
  const mistake = mistakeIn(paths, mochaArgs, (path) => findTests([path]).length > 0)
  if (mistake !== undefined) return fail(mistake)
  if (specs.length === 0) return fail('no test found in test/')
  const results = await runInLanes({ specs, args: mochaArgs })
  if (results.passed + results.failed + results.skipped === 0) return fail(`no test matches ${mochaArgs.join(' ')}`)
  if (allArgs.includes('--save-times')) await runner.saveTimes(results)
  console.log(await runner.describeTimes(results, allArgs.includes('--times') ? 'files' : 'suites'))
  for (const line of runner.skipLines(results)) console.log(line)
  if (!isCompat && paths.length === 0) {
    const entries = readdirSync(`${root}/test`, { withFileTypes: true })
    const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
    console.log(leftOutNote(folders, JSON.parse(readFileSync(`${root}/package.json`, 'utf8')).scripts))
  }
  if (results.failed > 0) console.log(`\n${failureSummary(results)}\n`)
  console.log(countLine(results))
  process.exitCode = results.failed === 0 ? 0 : 1
}

function fail(message) {
  console.error(`npm test: ${message}`)
  console.log('0 passed, 1 failed, 0 skipped')
  process.exitCode = 1
}
