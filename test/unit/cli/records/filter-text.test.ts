/**
 * Which records the options of `consume` select: the text that they become, and what the broker makes of it.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type FilterOptions, filterText } from '#src/cli/records/filter-text.js'
import { batchOf, offsetsOf } from '../../../support/filter-fixture.js'

const record = { key: 'user-7', value: 'Error: größe "1"', headers: { trace: '2', empty: '' } }

describe('filterText', () => {
  it('is nothing without conditions', () => expect(filterText({ key: [], header: [] })).to.equal(undefined))

  it('is what --filter says', () => expect(filterText({ filter: 'two words' })).to.equal('two words'))

  const rows: readonly (readonly [FilterOptions, boolean])[] = [
    [{ key: ['user-7'] }, true],
    [{ key: ['user-8', 'user-7'] }, true],
    [{ key: ['user-'] }, false],
    [{ keyRegex: String.raw`^user-\d$` }, true],
    [{ keyRegex: '^x' }, false],
    [{ grep: 'größe "1"$' }, true],
    [{ grep: 'error' }, false],
    [{ grep: 'error', ignoreCase: true }, true],
    [{ header: [{ name: 'trace', value: '2' }] }, true],
    [{ header: [{ name: 'trace', value: undefined }] }, true],
    [{ header: [{ name: 'empty', value: '' }] }, true],
    [{ header: [{ name: 'trace', value: '3' }] }, false],
    [
      {
        header: [
          { name: 'trace', value: '2' },
          { name: 'other', value: undefined },
        ],
      },
      false,
    ],
    [{ key: ['user-7'], grep: 'none' }, false],
  ]
  for (const [options, matches] of rows) {
    it(`${JSON.stringify(options)} ${matches ? 'takes' : 'leaves'} a record`, () => {
      expect(offsetsOf(filterText(options)!, batchOf([record]))).to.deep.equal(matches ? [0] : [])
    })
  }

  it('leaves records without key and value', () => {
    for (const options of [
      { key: [''] },
      { keyRegex: '(?s).' },
      { grep: '^' },
      { header: [{ name: 'a', value: '' }] },
    ]) {
      expect(offsetsOf(filterText(options)!, batchOf([{}])), JSON.stringify(options)).to.deep.equal([])
    }
  })
})
