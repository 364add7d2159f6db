/**
 * A group's lag as a sentence: how far, which way, and when it ends.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { joinReadings, roundCount, roundSpan, seriesThrough } from '../../../console/groups/lag-series.js'
import { lagSentence, LagTrack, readingOf } from '../../../console/groups/lag.js'

const minuteMs = 60_000

/** One reading every 2 s for 30 s; the lag grows by `growth` each second. */
function trackOf(lastSeconds: number, growth: number, behindRecords = 100): LagTrack {
  const track = new LagTrack()
  for (let second = -30; second <= 0; second += 2) {
    track.add({ timeMs: minuteMs + second * 1000, behindMs: (lastSeconds + second * growth) * 1000, behindRecords })
  }
  return track
}

const textOf = (track: LagTrack, members = 2) => {
  const { tone, text } = lagSentence(track, members)
  return `${tone}: ${text.replaceAll('\u202f', ' ')}`
}

describe('the lag of a group', () => {
  it('is a sentence about the last 20 seconds', () => {
    expect(textOf(trackOf(0.4, 0))).to.equal('calm: keeps up')
    expect(textOf(trackOf(12, -0.3))).to.equal('plain: 12 s behind, falling, caught up in 40 s')
    expect(textOf(trackOf(252, 7 / 60))).to.equal('warn: 4 m 12 s behind, growing by 7 s a minute')
    expect(textOf(trackOf(3, 0))).to.equal('plain: 3 s behind, steady')
  })

  it('asks for a look only when it has grown for minutes', () => {
    const track = new LagTrack()
    const growsAfter = [0, 60, 120, 180].map((second) => {
      for (let step = 0; step < 60; step += 10) {
        track.add({ timeMs: (second + step) * 1000, behindMs: (second + step + 20) * 300, behindRecords: 9 })
      }
      return track.growsForMinutes
    })
    expect(growsAfter).to.deep.equal([false, false, true, true])
    track.add({ timeMs: 250_000, behindMs: 11_000, behindRecords: 9 })
    expect(track.growsForMinutes).to.equal(false)
  })

  it('asks for a look at once when it is minutes, unless it falls', () => {
    const track = new LagTrack()
    expect(track.needsLook).to.equal(false)
    track.add({ timeMs: 0, behindMs: 480_000, behindRecords: 9 })
    expect(track.needsLook).to.equal(true)
    expect(
      [trackOf(480, 1), trackOf(480, 0), trackOf(480, -1), trackOf(30, 1)].map((one) => one.needsLook),
    ).to.deep.equal([true, true, false, false])
  })

  it('says nothing of a direction that is not known yet', () => {
    const track = new LagTrack()
    expect(textOf(track)).to.equal('calm: ')
    track.add({ timeMs: 0, behindMs: 80_000, behindRecords: 5 })
    expect(textOf(track)).to.equal('plain: 1 m 20 s behind')
  })

  it('is no alarm while nobody reads', () => {
    expect(textOf(trackOf(273_840, 1), 0)).to.equal('calm: nobody reads, 3 d 4 h behind')
    expect(textOf(trackOf(0, 0, 0), 0)).to.equal('calm: nobody reads, nothing waits')
  })

  it('counts records that have no time', () => {
    const partition = { topicId: '', memberId: '', committedOffset: 0, logStartOffset: 0, endOffset: 9 }
    const reading = readingOf([{ ...partition, topic: 't', partition: 0, lagRecords: 9, lagMs: -1 }], 0)
    expect(reading).to.include({ timeMs: 0, behindMs: 0, behindRecords: 9 })
    const track = new LagTrack()
    track.add(reading)
    expect(textOf(track)).to.equal('plain: 9 records behind')
  })

  it('ends when the last record is read, if all came at once and grow old together', () => {
    const seen = (stuckCount: number) => {
      const track = new LagTrack()
      const partition = { topic: 't', topicId: '', memberId: 'm', committedOffset: 0, logStartOffset: 0, endOffset: 9 }
      for (let second = 0; second <= 20; second += 2) {
        const lagMs = second * 1000 + 5000
        const burst = { ...partition, partition: 0, lagRecords: 6000 - second * 100, lagMs }
        const stuck = { ...partition, partition: 1, lagRecords: stuckCount, lagMs: stuckCount === 0 ? 0 : lagMs }
        track.add(readingOf([burst, stuck], second * 1000))
      }
      return textOf(track)
    }
    expect(seen(0)).to.equal('plain: 25 s behind, falling, caught up in 40 s')
    expect(seen(1)).to.equal('warn: 25 s behind, growing by 1 m a minute')
  })

  it('is drawn between what was seen', () => {
    const track = new LagTrack()
    track.add({ timeMs: 1000, behindMs: 100, behindRecords: 1 })
    track.add({ timeMs: 3000, behindMs: 300, behindRecords: 1 })
    expect([500, 1000, 2000, 3000, 4000].map(seriesThrough(track.all, 'behindMs'))).to.deep.equal([
      Number.NaN,
      100,
      200,
      300,
      Number.NaN,
    ])
  })

  it('is drawn from what the broker has kept before that, with a gap where nobody looked', () => {
    const at = (seconds: number, behindRecords: number) => ({ timeMs: seconds * 1000, behindMs: 0, behindRecords })
    const readings = joinReadings([at(0, 10), at(20, 30), at(400, 50), at(421, 999)], [at(420, 70), at(422, 90)])
    const drawn = [10, 200, 410, 421].map((seconds) => seriesThrough(readings, 'behindRecords')(seconds * 1000))
    expect(drawn).to.deep.equal([20, Number.NaN, 60, 80])
  })

  it('has a scale of round numbers', () => {
    expect([0, 11, 1341, 6001].map(roundCount)).to.deep.equal([10, 20, 2000, 10_000])
    expect([0, 370, 100_000].map((seconds) => roundSpan(seconds * 1000) / 1000)).to.deep.equal([2, 600, 172_800])
  })
})
