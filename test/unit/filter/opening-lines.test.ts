/**
 * One principal's costly filters don't keep others from opening theirs.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { ToFilter } from '#core/frontend/workers/filter-messages.js'
import { CompileThrottle } from '#workers/filter/compile-throttle.js'

describe('filters that take long to compile', () => {
  it('let those of others go first, keep their order, and can end while they wait', () => {
    let nowMs = 0
    const timers: (() => void)[] = []
    const handled: string[] = []
    const loop = { nowMs: () => nowMs, after: (_delayMs: number, run: () => void) => void timers.push(run) }
    const lines = new CompileThrottle(loop, (message) => {
      handled.push(`${message.kind} ${message.id}`)
      if (message.kind === 'open' && message.sender === 1) nowMs += 30
    })
    for (const id of [1, 2, 3, 4, 5, 6]) lines.receive({ kind: 'open', id, sender: id < 5 ? 1 : 2 } as ToFilter)
    lines.receive({ kind: 'close', id: 3 })
    for (const id of [4, 1]) lines.receive({ kind: 'more', id })
    for (const run of timers) run()
    expect(handled).to.deep.equal(['open 1', 'open 5', 'open 6', 'more 1', 'open 2', 'open 4', 'more 4'])
  })
})
