/**
 * When a silent broker counts as unreachable, on a clock that the test owns.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type Expectation, SilenceWatch } from '#core/client/silence-watch.js'

interface Network {
  readonly expects?: Expectation
  readonly isAccused?: boolean
  /** It falls silent only after the first step. */
  readonly isHeardAtFirst?: boolean
  /** Each is infinite if no answer ever comes. */
  readonly pingMs?: number
  readonly witnessMs?: number
  readonly probeMs?: number
  readonly tokenMs?: number
  readonly tickMs?: number
}

const never = Number.POSITIVE_INFINITY

/** Plays one minute. */
function play(network: Network): { verdictMs: number; pings: number; probes: number; witnessPings: number } {
  const { expects = 'an answer', isAccused = false, pingMs = never, witnessMs = 1, probeMs = never } = network
  const { tokenMs = 0, tickMs = 100, isHeardAtFirst = false } = network
  const watch = new SilenceWatch(0)
  const outcome = { verdictMs: never, pings: 0, probes: 0, witnessPings: 0 }
  const dueMs = { ping: isHeardAtFirst ? 0 : never, witness: never, token: never, probe: never }
  for (let nowMs = 0; nowMs < 60_000; nowMs += tickMs) {
    const takeIfDue = (what: keyof typeof dueMs): boolean => nowMs >= dueMs[what] && (dueMs[what] = never) > 0
    if (takeIfDue('witness')) watch.witnessAnswered(1)
    if (takeIfDue('probe')) watch.probeSucceeded(nowMs)
    const action = watch.step(nowMs, { hasHeard: takeIfDue('ping'), expects, isAccused })
    if (watch.state === 'unreachable') return { ...outcome, verdictMs: nowMs }
    if (action === 'ping') {
      outcome.pings++
      dueMs.ping = Math.min(dueMs.ping, nowMs + pingMs)
    }
    if (action === 'probe') {
      outcome.probes++
      dueMs.token = nowMs + tokenMs
    }
    if (takeIfDue('token')) {
      watch.probeBegan(nowMs)
      dueMs.probe = nowMs + probeMs
    }
    if (watch.needsWitness(nowMs) && dueMs.witness === never) {
      outcome.witnessPings++
      dueMs.witness = nowMs + witnessMs
    }
  }
  return outcome
}

describe('the watch on a silent broker', () => {
  it('gives it up in time to continue elsewhere within three seconds', () => {
    expect(play({}).verdictMs).to.be.within(1500, 1800)
    expect(play({ expects: 'records' }).verdictMs).to.be.within(1800, 2100)
  })

  it('needs no probe if another broker has lost it too, even in an idle client', () => {
    expect(play({ expects: 'nothing', isAccused: true })).to.include({ verdictMs: 300, probes: 0 })
  })

  it('gives up a broker that has answered despite an accusation when the probe fails, too', () => {
    const { verdictMs, probes } = play({ isAccused: true, isHeardAtFirst: true })
    expect(probes).to.equal(1)
    expect(verdictMs).to.be.at.most(1800)
  })

  const harmless: Record<string, Network> = {
    'no other broker answers either': { witnessMs: never },
    'a large frame holds up the ping': { probeMs: 5 },
    'a large frame follows a broken link between brokers': { isAccused: true, isHeardAtFirst: true, probeMs: 5 },
    'a large frame fills a slow link': { witnessMs: 2000, probeMs: 6 * 2000 },
    'the token takes long': { tokenMs: 5000, probeMs: 5 },
    'the timers of a hidden tab are slow': { tickMs: 10_000, pingMs: 1 },
    'it answers, whatever another broker says': { isAccused: true, pingMs: 1 },
  }
  for (const [when, network] of Object.entries(harmless)) {
    it(`keeps it when ${when}`, () => expect(play(network).verdictMs).to.equal(never))
  }

  it('probes ever more rarely behind a large frame', () => {
    expect(play({ probeMs: 5 }).probes).to.be.within(5, 10)
  })

  it('costs an idle client nothing, and a quiet reader only pings', () => {
    expect(play({ expects: 'nothing' })).to.include({ pings: 0, witnessPings: 0 })
    expect(play({ expects: 'rare records', pingMs: 1 })).to.include({ pings: 11, probes: 0, witnessPings: 0 })
  })
})
