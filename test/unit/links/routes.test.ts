/**
 * When a route counts as failing, when a relay is dialled, and which route carries the traffic.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type RelayFacts, RelaySearch } from '#core/cluster/links/relay-search.js'
import { RouteChoice } from '#core/cluster/links/route-choice.js'
import { type Health, RouteHealth } from '#core/cluster/links/route-health.js'

describe('the health of a route', () => {
  const whole = { hasControl: true, isProved: true, stalledMs: 0 }

  function working(): RouteHealth {
    const health = new RouteHealth()
    health.beat(true, 0)
    expect(health.evaluate(whole, 0)).to.equal('good')
    return health
  }

  it('is suspect, and then failed, when nothing arrives', () => {
    const health = working()
    expect([600, 800, 1000, 1200].map((atMs) => health.evaluate(whole, atMs)).join()).to.equal(
      'good,suspect,suspect,failed',
    )
  })

  it('fails when heartbeats stop although other lanes deliver', () => {
    const health = working()
    health.heard(1400)
    expect([1400, 1600].map((atMs) => health.evaluate(whole, atMs))).to.deep.equal(['suspect', 'failed'])
  })

  it('fails for one stalled connection, until all lanes are proved again', () => {
    const health = working()
    expect(health.evaluate({ ...whole, stalledMs: 1200 }, 0)).to.equal('failed')
    expect(health.evaluate({ ...whole, isProved: false }, 0)).to.equal('failed')
    expect(health.evaluate(whole, 0)).to.equal('good')
  })

  it("fails on the other broker's verdict, without passing that back", () => {
    const health = working()
    health.beat(false, 0)
    expect([health.evaluate(whole, 0), health.isSound]).to.deep.equal(['failed', true])
  })
})

describe('the choice of a route', () => {
  const through = (health: Health) => new Map([[2, health]])

  /** Breaks the direct route at `atMs`, heals it at once, and returns how long the relay stays in use. */
  function holdAfterFailure(choice: RouteChoice, atMs: number): number {
    choice.step('suspect', through('good'), atMs)
    for (let heldMs = 0; ; heldMs += 200) {
      choice.step('good', through('good'), atMs + heldMs)
      if (choice.via === undefined) return heldMs
    }
  }

  it('waits longer after each relapse, up to a limit, and forgives', () => {
    const choice = new RouteChoice()
    const holds = [0, 50, 100, 150, 200, 250, 400].map((second) => holdAfterFailure(choice, second * 1000) / 1000)
    expect(holds).to.deep.equal([3, 6, 12, 24, 48, 48, 3])
  })

  it('keeps a suspect route until another is good', () => {
    const choice = new RouteChoice()
    const steps: [Health, Health][] = [
      ['suspect', 'suspect'],
      ['suspect', 'good'],
      ['failed', 'suspect'],
      ['good', 'suspect'],
    ]
    const vias = steps.map(([direct, relay]) => {
      choice.step(direct, through(relay), 0)
      return choice.via
    })
    expect(vias).to.deep.equal([undefined, 2, 2, undefined])
  })
})

describe('the search for a third broker', () => {
  const broken: RelayFacts = { direct: 'failed', isRelayed: false, relay: 'failed', thirdBrokers: [2, 3] }

  function viasOf(search: RelaySearch, facts: RelayFacts, timesMs: number[]): (number | undefined)[] {
    return timesMs.map((nowMs) => {
      search.step(facts, nowMs)
      return search.via
    })
  }

  it('gives a closed connection a moment, and then tries each broker in turn', () => {
    expect(viasOf(new RelaySearch(1), broken, [0, 400, 2200, 2400, 4400])).to.deep.equal([undefined, 3, 3, 2, 3])
  })

  it('dials nobody for a broker that nobody reaches', () => {
    expect(viasOf(new RelaySearch(1), { ...broken, thirdBrokers: [] }, [0, 9000])).to.deep.equal([undefined, undefined])
  })

  it('keeps a good relay until a second after its last use', () => {
    const search = new RelaySearch(0)
    expect(viasOf(search, { ...broken, direct: 'suspect' }, [0])).to.deep.equal([2])
    const healed: RelayFacts = { ...broken, direct: 'good', relay: 'good' }
    expect(viasOf(search, { ...healed, isRelayed: true }, [9000])).to.deep.equal([2])
    expect(viasOf(search, healed, [9800, 10_000])).to.deep.equal([2, undefined])
  })
})
