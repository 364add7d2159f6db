/**
 * Other checkouts as subjects of a benchmark, and the ratios to them.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { ratiosTable } from '../../../../bench/report/ratios-table.js'
import { rowsOf, type Sample } from '../../../../bench/runner/benchmark.js'
import { planOf } from '../../../../bench/runner/catalog.js'
import { checkoutOf, chosenSubjects, connectOf, twinOf } from '../../../../bench/runner/checkouts.js'
import { root } from '../../../../bench/runner/results.js'

describe('a benchmark against other checkouts', () => {
  let old: string
  let twin: string
  before(() => {
    old = mkdtempSync(join(tmpdir(), 'streambus@old-'))
    twin = twinOf('streambus', old)
    mkdirSync(join(old, 'dist'))
    writeFileSync(join(old, 'dist/cli.js'), '')
    writeFileSync(join(old, 'package.json'), '{ "type": "module" }')
    writeFileSync(join(old, 'dist/index.js'), "export const connect = 'the old client'")
  })
  after(() => rmSync(old, { recursive: true }))

  it('measures them in every row that measures us', async () => {
    const commands = ['single', 'kafka', 'typical', 'keys', 'scaling'].map((name) => [name, '--against', old])
    for (const command of [...commands, ['against', old]]) {
      for (const { id, subjects } of rowsOf((await planOf(command)).plan)) {
        expect(subjects.includes(twin), id).to.equal(subjects.includes('streambus'))
      }
    }
  })

  it('takes the client from the same checkout', async () => {
    expect(await connectOf(checkoutOf(twin))).to.equal('the old client')
    expect(checkoutOf('streambus-ws')).to.equal(root)
  })

  it('adds all of them to a chosen subject, or the ones that are named', async () => {
    const { plan } = await planOf(['single', '--against', old, '--against', root])
    expect(chosenSubjects(plan, 'streambus')).to.deep.equal(['streambus', twin, twinOf('streambus', resolve(root))])
    expect(chosenSubjects(plan, `streambus,${old},kafka`)).to.deep.equal(['streambus', twin, 'kafka'])
  })

  it('divides by their figures and by those of Kafka within each round', async () => {
    const { plan } = await planOf(['single', '--against', old])
    const rates = (subject: string, ...values: number[]): Sample[] =>
      values.map((recordsPerSecond, round) => ({ round, row: 'produce-100', subject, figures: { recordsPerSecond } }))
    const samples = [...rates('streambus', 100, 300, 200), ...rates(twin, 200, 100, 50), ...rates('kafka', 50, 50, 50)]
    const results = { command: [], release: '', startedAt: '', machine: '', subjects: plan.subjects, samples }
    expect(ratiosTable(plan, results).split('\n').slice(2)).to.deep.equal([
      '| produce-100 | StreamBus | records/s | 3 (0.5 to 4) | 4 (2 to 6) |',
    ])
  })
})
