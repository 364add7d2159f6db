/**
 * The registry's topic as release 0.18 wrote it.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { bundleOf } from '#core/frontend/schemas/bundles.js'
import { RegistryLog } from '#core/frontend/schemas/registry-log.js'
import { tasks } from '#workers/schemas/tasks.js'

describe('a stored registry', () => {
  it('opens whole, and still recognizes each of its schemas', async () => {
    const lines = readFileSync('test/vectors/schemas-v1/log.tsv', 'utf8').trim().split('\n')
    const records = lines.map((line, offset) => {
      const [key, value] = line.split('\t').map((text) => Buffer.from(text))
      return { offset, key, value }
    })
    const store: any = {
      bounds: async () => ({ start: 0, end: records.length }),
      read: async () => records,
      nowMs: () => 0,
    }
    const state = await new RegistryLog(store).catchUp()
    const versions = state.subjects().map(
      (subject) =>
        `${subject}:${state
          .liveVersions(subject)
          .map(({ id }) => id)
          .join()}`,
    )
    expect(versions.join(' ')).to.equal('edition:6 json:3 list:8 old:5 order:1 shop:4')
    expect(state.settingsOf('order')).to.include({ compatibilityLevel: 'FULL' })
    expect([state.nextId, state.schema(7), bundleOf(state, state.schema(8)).imports.length]).to.deep.equal([
      9,
      undefined,
      1,
    ])
    for (const id of [1, 2, 3, 4, 5, 6]) {
      const row = state.schema(id)
      expect(row).to.include(tasks.parse({ bundle: bundleOf(state, row), context: '', metadata: '' }).parsed)
    }
  })
})
