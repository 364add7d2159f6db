/**
 * How test files are divided among processes.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { groupsOf } from '../../../tools/tests/file-groups.js'

describe('the groups of test files', () => {
  const built = (name: string) => `/clone/build/test/${name}.test.js`

  it('hold short files of one suite together', () => {
    const budgets = { 'test/slow/a.test.ts': [4, 9], 'test/slow/b.test.ts': [90, 9], 'test/cluster/c.test.ts': [10, 9] }
    const groups = groupsOf(['slow/a', 'slow/b', 'slow/new', 'cluster/c'].map(built), budgets)
    const expected = [['slow/a', 'slow/new'], ['slow/b'], ['cluster/c']]
    expect(groups.map(({ files }) => files)).to.deep.equal(expected.map((names) => names.map(built)))
  })
})
