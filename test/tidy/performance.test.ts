/**
 * The tables of the pages are what the committed results say.
 * Runs on: the test process. Touches: the working tree, reading only.
 */
import { expect } from 'chai'
import { readdirSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { pagePaths, rendered } from '../../bench/report/pages.js'
import { rowsOf } from '../../bench/runner/benchmark.js'
import { planOf } from '../../bench/runner/catalog.js'
import { savedPath, savedResults } from '../../bench/runner/results.js'
import { readText } from './source-tree.js'

describe('what was measured', () => {
  const names = readdirSync(dirname(savedPath('any'))).map((file) => basename(file, '.json'))

  it('is in the pages as the results have it', async () => {
    for (const path of pagePaths) {
      expect(readText(path), `npm run bench -- pages writes ${path}`).to.equal(await rendered(readText(path)))
    }
  })

  it('is of one release, and each file has its table', () => {
    const releases = [...new Set(names.map((name) => savedResults(name)!.release))]
    expect(releases, 'delete the older files in bench/results').to.have.length(1)
    for (const name of names) expect(readText('docs/performance.md')).to.contain(`<!-- measured: ${name} -->`)
  })

  it('names rows that there are', async () => {
    for (const name of names) {
      const { command, samples } = savedResults(name)!
      const known = rowsOf((await planOf(command)).plan).map(({ id }) => id)
      expect(known, name).to.include.members([...new Set(samples.map(({ row }) => row))])
    }
  })
})
