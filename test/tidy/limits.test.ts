/**
 * The table of limits is complete and honest: settings exist, and each limit has a test that reaches it.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { limitTable } from '../../tools/docs/limit-table.js'
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { exists, readText } from './source-tree.js'

describe('the table of limits', () => {
  const rows = Object.values(limitTable).flat()

  it('names settings that exist, or the limit itself', () => {
    const known = new Set([...Object.keys(brokerConfigRows), ...Object.keys(topicConfigRows)])
    const wrong = rows.filter(({ setting, limit }) =>
      setting === undefined ? limit === undefined : !known.has(setting),
    )
    expect(wrong).to.deep.equal([])
  })

  it('has every setting that is a maximum', () => {
    const named = new Set<string | undefined>(rows.map(({ setting }) => setting))
    const maxima = [...Object.keys(brokerConfigRows), ...Object.keys(topicConfigRows)].filter((key) =>
      key.startsWith('max'),
    )
    expect(maxima.filter((key) => !named.has(key))).to.deep.equal([])
  })

  it('names for each limit a test that exists', () => {
    const missing = rows.filter(({ test }) => {
      const [file, title] = test.split(' > ')
      const path = `test/${file}`
      return title === undefined || !exists(path) || !readText(path).includes(title)
    })
    expect(missing.map(({ test }) => test)).to.deep.equal([])
  })
})
