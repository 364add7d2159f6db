/**
 * A partition's last hour, derived from offsets by time.
 * Runs on: the test process, with its own clock.
 */
import { expect } from 'chai'
import { PartitionHour } from '../../../console/topic/partition-hour.js'

const hourMs = 3_600_000
const everySecond = (count: number) => Array.from({ length: count }, (_, index) => index * 1000)

async function look(hour: PartitionHour, timesMs: readonly number[], nowMs: number, logStartOffset = 0) {
  let requests = 0
  const rates = await hour.rates({ logStartOffset, highWatermark: timesMs.length }, nowMs, async (sinceMs) => {
    requests++
    const offset = timesMs.findIndex((timeMs, index) => index >= logStartOffset && timeMs >= sinceMs)
    return { offset, timestampMs: timesMs[offset] ?? -1 }
  })
  return { rates, requests }
}

describe("a partition's last hour", () => {
  it('is level at a steady rate, and asks for each step once', async () => {
    const hour = new PartitionHour()
    const rates = Array(30).fill(1)
    expect(await look(hour, everySecond(3600), hourMs)).to.deep.equal({ rates, requests: 30 })
    expect(await look(hour, everySecond(3610), hourMs + 10_000)).to.deep.equal({ rates, requests: 0 })
    expect(await look(hour, everySecond(3670), hourMs + 70_000)).to.deep.equal({ rates, requests: 1 })
  })

  it('takes one request while the partition is quiet, and notices new records', async () => {
    const hour = new PartitionHour()
    expect(await look(hour, [0], 2 * hourMs)).to.deep.equal({ rates: Array(30).fill(0), requests: 1 })
    const rates = [...Array(29).fill(0), 1 / 120]
    expect(await look(hour, [0, 2 * hourMs - 1], 2 * hourMs)).to.deep.equal({ rates, requests: 1 })
  })

  it('is unknown where records were trimmed', async () => {
    const { rates } = await look(new PartitionHour(), everySecond(3600), hourMs, 130)
    expect(rates).to.deep.equal([-1, -1, ...Array(28).fill(1)])
  })
})
