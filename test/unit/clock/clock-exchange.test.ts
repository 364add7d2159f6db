/**
 * Which time a broker goes by among the clocks of its cluster, and what it reports.
 * Runs on: the test process.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect } from 'chai'
import { toleranceMs } from '#core/base/clock/broker-clock.js'
import { type ClockAnswer, compareIntervalMs } from '#core/base/clock/clock-comparison.js'
import { ClockExchange } from '#src/broker/cluster/clock-exchange.js'
import { PeerCalls } from '#src/broker/cluster/peer-calls.js'
import { dayMs, FakeMachine, startMs } from './fake-machine.js'

/** Another broker: the errors of its times, or that it is down. */
type Other = { readonly wall: number; readonly agreed?: number } | 'down'

/** Broker 0, whose questions go through the real PeerCalls. */
class Stage extends FakeMachine {
  others: Other[]
  readonly lines: string[] = []
  readonly exchange: ClockExchange
  /** How long an answer is on its way. */
  delayMs = 0

  constructor(errorMs: number, ...others: Other[]) {
    super(errorMs)
    this.others = others
    const note = (line: string): void => void this.lines.push(line)
    const log = { debug: note, info: note, warn: note, error: note, audit: () => undefined }
    const own: PeerCalls = new PeerCalls((to, question) => {
      const theirs = new PeerCalls((_to, answer) => queueMicrotask(() => own.receive(to, answer)), log)
      const other = this.others[to - 1]!
      if (typeof other === 'object') theirs.handle('clock', () => this.answerOf(other))
      theirs.receive(0, question)
    }, log)
    this.exchange = new ClockExchange({
      brokerId: 0,
      clock: this.clock,
      peers: { ask: own.ask.bind(own), handle: own.handle.bind(own), onLink: () => undefined },
      log,
      brokerIds: () => [0, ...this.others.map((_, index) => index + 1)],
      isUp: (brokerId) => this.others[brokerId - 1] !== 'down',
    })
  }

  private answerOf({ wall, agreed }: Exclude<Other, string>): ClockAnswer {
    return { wallMs: this.trueMs + wall, agreedMs: agreed === undefined ? undefined : this.trueMs + agreed }
  }

  /** Lets earlier answers grow old, and asks again. */
  async compare(): Promise<{ errorMs: number; mayExpire: boolean }> {
    this.elapsedMs += 4 * compareIntervalMs
    this.exchange.step()
    this.elapsedMs += this.delayMs
    await nextTurn()
    return this.state
  }

  get state(): { errorMs: number; mayExpire: boolean } {
    return { errorMs: this.clock.timeMs() - this.trueMs, mayExpire: this.clock.mayExpire }
  }

  get problems(): string {
    return this.exchange
      .problems()
      .map(({ what }) => what)
      .join('\n')
  }
}

const right = { wall: 0 }
const ahead = { wall: 8 * dayMs }

describe('the comparison of clocks', () => {
  // The own clock's error and the others; then the error of the time that it goes by, and whether it may expire.
  const cases: Record<string, [number, Other[], number, boolean]> = {
    'all agree': [0, [right, right], 0, true],
    'its own is off by the tolerance': [toleranceMs, [right, right], toleranceMs, true],
    'its own is off by more': [toleranceMs + 1, [right, right], 0, false],
    'its own is far behind': [-8 * dayMs, [right, right], 0, false],
    'another is wrong': [0, [ahead, right], 0, true],
    'two of five are wrong alike': [8 * dayMs, [ahead, right, right, right], 0, false],
    'two of three are up and agree': [0, [right, 'down'], 0, true],
    'nobody else is up': [0, ['down', 'down'], 0, false],
    'two of four are up': [0, [right, 'down', 'down'], 0, false],
    'two have just started and disagree': [0, [ahead, 'down'], 0, false],
    "the only other broker remembers the majority's time": [8 * dayMs, [{ wall: 0, agreed: 0 }, 'down'], 0, false],
    'all three disagree': [0, [ahead, { wall: -dayMs }], 0, false],
    'a cluster of two agrees': [0, [right], 0, true],
    'a cluster of two disagrees': [0, [ahead], 0, false],
    'it is a cluster of one': [0, [], 0, true],
  }
  for (const [name, [ownMs, others, errorMs, mayExpire]] of Object.entries(cases)) {
    it(`${mayExpire ? 'allows' : 'stops'} expiry if ${name}`, async () => {
      expect(await new Stage(ownMs, ...others).compare()).to.deep.equal({ errorMs, mayExpire })
    })
  }

  it("keeps the majority's time while cut off, and notices a jump before its next step", async () => {
    const stage = new Stage(0, right, right)
    await stage.compare()
    stage.others = ['down', 'down']
    expect(await stage.compare()).to.deep.equal({ errorMs: 0, mayExpire: true })
    stage.errorMs = 8 * dayMs
    expect(stage.state).to.deep.equal({ errorMs: 0, mayExpire: false })
    expect(await stage.compare()).to.deep.equal({ errorMs: 0, mayExpire: false })
  })

  it('ignores answers that waited while the process was paused', async () => {
    const stage = new Stage(0, right, right)
    stage.delayMs = 12_000
    expect(await stage.compare()).to.deep.equal({ errorMs: 0, mayExpire: false })
    stage.delayMs = 1500
    expect(await stage.compare()).to.deep.equal({ errorMs: 0, mayExpire: true })
    expect(stage.lines).to.deep.equal([])
  })

  it('stamps nothing before its last run while it cannot compare', async () => {
    const stage = new Stage(-8 * dayMs, 'down', 'down')
    stage.clock.trust(startMs - 60_000)
    expect(await stage.compare()).to.deep.equal({ errorMs: -60_000, mayExpire: false })
  })

  it('names a wrong clock once in the log, and for as long as it is wrong in the status', async () => {
    const stage = new Stage(0, right, { wall: -600_000 })
    await stage.compare()
    await stage.compare()
    expect(stage.problems).to.contain("The clock of broker 2 is 10 min behind the majority's.")
    stage.others = [right, right]
    await stage.compare()
    expect(stage.problems).to.equal('')
    expect(stage.lines).to.have.length(2)
    expect(stage.lines[1]).to.contain('broker 2 agrees')
  })

  it('reports after a minute that too few brokers have answered, until enough do', async () => {
    const stage = new Stage(0, right, 'down', 'down')
    await stage.compare()
    await stage.compare()
    expect([stage.problems, stage.lines]).to.deep.equal(['', []])
    await stage.compare()
    await stage.compare()
    expect(stage.problems).to.match(/^Broker 0 expires nothing.*4 brokers.*No answer from: broker 2, broker 3\.$/)
    expect(stage.lines).to.have.length(1)
    expect(stage.lines[0]).to.contain('streambus cluster remove')
    stage.others = [right, right, 'down']
    await stage.compare()
    expect(stage.problems).to.equal('')
    expect(stage.lines.slice(1).join()).to.contain('a majority of the brokers agrees on the time')
  })

  it('names both sides where there is no majority', async () => {
    const stage = new Stage(0, ahead)
    await stage.compare()
    expect(stage.problems).to.match(/^No majority.*broker 1 is 8 days ahead of broker 0\.$/)
    expect(stage.lines).to.have.length(1)
  })
})
