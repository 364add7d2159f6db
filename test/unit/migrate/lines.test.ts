/**
 * What a migration prints in its odd moments.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { previewTable, verdictLines } from '#src/cli/migrate/migration-lines.js'
import type { Preview } from '#src/tools/migrate/preview.js'
import type { Progress } from '#src/tools/migrate/progress.js'
import type { Route } from '#src/tools/migrate/route.js'
import { whenSlow } from '#src/tools/migrate/tasks.js'

const route = { source: { name: 'Kafka' }, target: { name: 'StreamBus' } } as Route

function verdictAt(behind: number, isFinishing = false): string | undefined {
  const progress = { phase: 'copying', topics: [{ name: 't', behind, isCounted: true }], groups: [], problems: [] }
  const rates = { bytesPerSecond: 0, gainPerSecond: 0 }
  // It has only the fields that the first line is made from.
  return verdictLines(route, progress as unknown as Progress, rates, isFinishing ? undefined : 'finish')[0]
}

describe("a migration's lines", () => {
  it('neither count down from nothing nor give up on a few records', () => {
    expect(verdictAt(0)).to.equal("Don't switch yet. The records are copied; checking groups and settings.")
    expect(verdictAt(1)).to.equal("Don't switch yet. Copying: 1 record to go.")
    expect(verdictAt(50_000)).to.include('not catching up')
  })

  it("don't advise against the switch that `migrate finish` is making", () => {
    expect(verdictAt(1, true)).to.equal('Copying: 1 record to go.')
  })

  it("show no figures for a topic that wasn't counted", () => {
    // The figures are missing on purpose.
    const [, row] = previewTable({ topics: [{ topic: 't', state: 'blocked' }] } as unknown as Preview)
    expect(row!.split(/ +/)).to.deep.equal(['t', '-', '-', '-', '-', 'blocked'])
  })

  it('can be replaced while a look hangs', async () => {
    let answer: (text: string) => void
    const look = new Promise<string>((resolve) => (answer = resolve))
    expect(await whenSlow(look, 1, () => answer('late'))).to.equal('late')
  })
})
