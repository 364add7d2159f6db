/**
 * How test files are divided among processes.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { groupsOf } from '../../../tools/tests/file-groups.js'

describe('the groups of test files', () => {
  const built = (name: string) => `/clone/build/test/${name}.test.js`

  it('begin with the longest, and hold short files of one suite together', () => {
    const seconds = { 'test/slow/a.test.ts': 4, 'test/slow/b.test.ts': 90, 'test/cluster/c.test.ts': 10 }
    const groups = groupsOf(['slow/a', 'slow/b', 'slow/new', 'cluster/c'].map(built), seconds)
    expect(groups).to.deep.equal([['slow/b'], ['cluster/c'], ['slow/a', 'slow/new']].map((names) => names.map(built)))
  })
})
