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

  it('is of one release on one machine', () => {
    const sources = new Set(names.map((name) => savedResults(name)!).map(({ release, machine }) => release + machine))
    expect([...sources], 'npm run bench -- all measures them again').to.have.length(1)
  })

  it('stands once in the manual', () => {
    const pages = pagePaths.map(readText).join()
    for (const name of names) expect(pages.split(`<!-- measured: ${name} -->`), name).to.have.length(2)
  })

  it('names rows that there are', async () => {
    for (const name of names) {
      const { command, samples } = savedResults(name)!
      const known = rowsOf((await planOf(command)).plan).map(({ id }) => id)
      expect(known, name).to.include.members([...new Set(samples.map(({ row }) => row))])
    }
  })
})
