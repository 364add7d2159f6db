/**
 * Background work gives way to producers, and still finishes. The test owns the clock.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { BackgroundWork } from '#core/threads/mailbox/background-budget.js'
import { BackgroundMonitor } from '#src/broker/jobs/background-monitor.js'
import { ProducerWaits } from '#workers/shard/producer-waits.js'

function broker() {
  let nowMs = 1e6
  const warnings: string[] = []
  const monitor = new BackgroundMonitor(
    (message) => warnings.push(message),
    () => nowMs,
  )
  const waits = new ProducerWaits(monitor.budget)
  /** Returns the MiB a second of each task, whose own setting allows 125. */
  function run(seconds: number, commitMs: number, tasks: BackgroundWork[], hasProducers = true) {
    const states = tasks.map((work) => ({ work, resumeMs: 0, rate: 0 }))
    for (const endMs = nowMs + 1000 * seconds; nowMs < endMs; nowMs++) {
      for (const state of states.filter(({ resumeMs }) => resumeMs <= nowMs)) {
        state.resumeMs = nowMs + monitor.budget.spend(state.work, 1 << 20, 8)
        state.rate += 1 / seconds
      }
      if (nowMs % 100 !== 0) continue
      if (hasProducers) waits.produced()
      waits.committed(commitMs)
      waits.endWindow()
      monitor.tick()
    }
    return states.map(({ rate }) => Math.round(rate))
  }
  run(3, 20, [])
  const metrics = (work: string) =>
    monitor.samples().flatMap(({ labels, value }) => (labels!.work === work ? value : []))
  return { budget: monitor.budget, run, warnings, metrics }
}

describe('the budget for background work', () => {
  it('costs nothing on a disk that is always slow, or without producers', () => {
    const { run, metrics } = broker()
    expect(run(2, 20, ['backup', 'compaction'])).to.deep.equal([125, 125])
    expect(run(2, 500, ['backup'], false)).to.deep.equal([125])
    expect(metrics('backup')).to.deep.equal([0, 0])
  })

  it('shrinks to the least rates while producers wait, and grows back', () => {
    const { run } = broker()
    run(2, 500, ['backup'])
    expect(run(4, 500, ['backup', 'backup', 'compaction'])).to.deep.equal([8, 8, 8])
    run(5, 20, ['backup'])
    expect(run(1, 20, ['backup'])).to.deep.equal([125])
  })

  it("keeps a task's least rate beside one with a low setting", () => {
    const { run, budget } = broker()
    run(2, 500, ['backup'])
    expect(budget.spend('catch-up', 1, 4000)).to.equal(4000)
    expect(run(2, 500, ['catch-up'])[0]).to.be.closeTo(32, 1)
  })

  it('is shared between kinds of work', () => {
    const [[alone], [one, other]] = [['backup'], ['backup', 'compaction']].map((tasks: any) => {
      const { run } = broker()
      run(0.3, 500, tasks)
      return run(1, 20, tasks)
    })
    expect(alone).to.be.within(50, 110)
    expect(one + other).to.be.closeTo(alone, 6)
  })

  it('lets a job win that has lost too much time, says so once, and starts afresh with the next', () => {
    const { run, warnings, metrics } = broker()
    run(9, 500, ['catch-up'])
    expect(run(2, 500, ['catch-up', 'compaction'])).to.deep.equal([125, 8])
    expect(metrics('catch-up').map(Math.round)).to.deep.equal([5, 1])
    expect(warnings).to.have.length(1)
    expect(warnings[0]).to.match(/catch-up has lost 5 s.*catchUpBytesPerSecond/)
    run(11, 20, [])
    expect(run(3, 500, ['catch-up'])[0]).to.be.below(45)
  })
})
