/**
 * Which span of time the console's live figures cover.
 * Runs on: the test process, with its own clock.
 */
import { expect } from 'chai'
import { createMetricsMemory, MetricsReader } from '#core/threads/metrics/shared-metrics.js'
import { BrokerSampler } from '#src/broker/gateway/broker-sampler.js'
import type { MainGauges } from '#src/broker/gateway/main-gauges.js'

describe("the broker's live figures", () => {
  let nowMs: number
  let sampler: BrokerSampler

  beforeEach(() => {
    nowMs = 0
    const main = { owner: 'main', reader: new MetricsReader(createMetricsMemory('main')) } as const
    sampler = new BrokerSampler({
      threads: () => [main],
      proxies: [],
      gauges: { recent: () => ({ eventLoopDelayP99Ms: 0 }) } as MainGauges,
      connectionCount: () => 0,
      refusedWriteCount: () => 0,
      publish: () => {},
      nowMs: () => nowMs,
    })
  })

  function spanMsAt(atMs: number): number {
    nowMs = atMs
    return sampler.now().spanMs
  }

  function sampleAt(...timesMs: number[]): void {
    for (nowMs of timesMs) sampler.take()
  }

  it('cover a whole second, also right after a sample for the history', () => {
    spanMsAt(19_010)
    sampleAt(20_000)
    expect(spanMsAt(20_010)).to.equal(1000)
  })

  it('begin at the newest sample that is old enough, when nobody has looked for long', () => {
    sampleAt(20_000, 40_000)
    expect(spanMsAt(45_000)).to.equal(5000)
    sampleAt(60_000, 80_000)
    expect(spanMsAt(80_010)).to.equal(20_010)
  })
})
