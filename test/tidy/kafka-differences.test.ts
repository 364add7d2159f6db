/**
 * The page prints the table of differences that the comparison with Kafka accepts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { differencesAsMarkdown } from '../kafka/comparison/differences.js'
import { readText } from './source-tree.js'

describe('docs/reference/kafka-differences.md', () => {
  it('prints the differences from Kafka as test/kafka/comparison/differences.ts has them', () => {
    const [, table] = /^(\|.*?\n)\n/ms.exec(readText('docs/reference/kafka-differences.md')) ?? []
    expect(table, `its table must be:\n${differencesAsMarkdown()}`).to.equal(differencesAsMarkdown())
  })
})
