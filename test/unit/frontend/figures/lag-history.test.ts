/**
 * What a broker keeps of the groups' lag, and for whom.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { LagHistory, maxNamedTopics } from '#core/frontend/figures/lag-history.js'

const sample = (group: string, lagRecords = 1, topics = ['a']) => ({ group, lagRecords, lagMs: 0, topics })
const all = () => true

describe('the history of lags', () => {
  it('holds the last hour', () => {
    const history = new LagHistory()
    for (let step = 0; step < 200; step++) history.add(sample('g', step), step * 20_000)
    const { agesMs, lagRecords } = history.of('g', 199 * 20_000, all)
    expect([lagRecords.length, lagRecords[0], lagRecords.at(-1), agesMs.at(-1)]).to.deep.equal([180, 20, 199, 0])
    expect(history.of('g', 199 * 20_000 + 3_600_000, all).lagRecords).to.deep.equal([199])
    expect(history.of('g', 199 * 20_000 + 3_600_001, all).lagRecords).to.deep.equal([])
  })

  it('forgets the group that was sampled longest ago when there are too many', () => {
    const history = new LagHistory()
    for (let index = 0; index < fixedLimits.historyGroups; index++) history.add(sample(`g${index}`), 0)
    history.add(sample('g0'), 1)
    history.add(sample('new'), 1)
    const counts = ['g0', 'g1', 'g2', 'new'].map((group) => history.of(group, 1, all).agesMs.length)
    expect(counts).to.deep.equal([2, 0, 1, 1])
  })

  it('asks for the right to every topic that the group has read', () => {
    const history = new LagHistory()
    const asked: unknown[] = []
    const look = () => history.of('g', 0, (topics) => asked.push(topics) < 0).agesMs
    history.add(sample('g', 1, ['a']), 0)
    history.add(sample('g', 1, ['b']), 0)
    expect(look()).to.deep.equal([])
    history.add(
      sample(
        'g',
        1,
        Array.from({ length: maxNamedTopics }, (_, index) => `t${index}`),
      ),
      0,
    )
    look()
    expect(asked).to.deep.equal([['a', 'b'], undefined])
  })
})
