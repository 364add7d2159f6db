/**
 * Which signals stop a broker, and which stop it at once.
 * Runs on: the test process, which sends signals to itself.
 */
import { expect } from 'chai'
import { listenToSignals } from '#src/broker/process/signals.js'

describe('listenToSignals', () => {
  const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  let before: Map<NodeJS.Signals, NodeJS.SignalsListener[]>

  beforeEach(() => {
    before = new Map(names.map((name) => [name, process.listeners(name) as NodeJS.SignalsListener[]]))
    for (const name of names) process.removeAllListeners(name)
  })

  afterEach(() => {
    for (const [name, listeners] of before) {
      process.removeAllListeners(name)
      for (const listener of listeners) process.on(name, listener)
    }
  })

  it('takes the two signals of one Ctrl-C under npm as one, and a later one as "at once"', async () => {
    let nowMs = 1000
    let hardStops = 0
    const stopped = listenToSignals({
      onReload: () => {},
      hasTerminal: () => false,
      nowMs: () => nowMs,
      stopAtOnce: () => void hardStops++,
    })
    process.emit('SIGINT')
    nowMs += 499
    process.emit('SIGINT')
    expect(await stopped).to.equal('SIGINT')
    expect(hardStops).to.equal(0)
    nowMs += 1
    process.emit('SIGTERM')
    expect(hardStops).to.equal(1)
  })
})
