/**
 * Every feature that the README advertises has a test in the gate, as the table in test/README.md says.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { gate } from '../../tools/ci/part-table.js'
import { exists, readText } from './source-tree.js'

const sectionOf = (page: string, title: string): string => readText(page).split(`\n## ${title}\n`)[1].split('\n## ')[0]
const allOf = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, found]) => found)

describe("the README's features", () => {
  const table = sectionOf('test/README.md', 'Each feature, end to end')
  const rows = table
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .slice(1)

  it('each have a row in the table of tests', () => {
    const pages = allOf(sectionOf('README.md', 'What it does'), /\((docs\/[^)#]+\.md)/g)
    expect(pages).to.have.length.above(15)
    expect(pages.filter((page) => !table.includes(`(../${page})`))).to.deep.equal([])
  })

  it('each have a test that the gate runs', () => {
    const filePattern = /`(\S+\.test\.ts)`/g
    const isInGate = (file: string) => gate.tests.some((path) => `${file}/`.startsWith(`${path}/`))
    expect(rows.filter((row) => allOf(row, filePattern).length === 0)).to.deep.equal([])
    expect(allOf(table, filePattern).filter((file) => !exists(`test/${file}`) || !isInGate(file))).to.deep.equal([])
  })
})
