/**
 * Numbers, sizes, spans and times read as people write them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import {
  countText,
  latencyText,
  percentText,
  rateText,
  roughSpanText,
  sizeText,
  spanText,
  timeText,
  utc,
} from '../../../console/words.js'

/** With plain spaces. */
const textsOf = <Value>(write: (value: Value) => string, values: readonly Value[]) =>
  values.map((value) => write(value).replaceAll('\u202f', ' '))

describe('words of the console', () => {
  it('writes counts and rates with the digits that matter', () => {
    expect(textsOf(countText, [0, 12_418, 999_999, 3_100_000, 37.4e9])).to.deep.equal([
      '0',
      '12,418',
      '999,999',
      '3.1 M',
      '37 bn',
    ])
    expect(textsOf(rateText, [184_210, 3.44, 0.04, 0, -1])).to.deep.equal(['184,210/s', '3.4/s', '<0.1/s', '0/s', '–'])
    expect(textsOf(rateText, [9.94, 9.96, 10.04])).to.deep.equal(['9.9/s', '10/s', '10/s'])
    expect(textsOf(percentText, [0, 0.0001, 0.005, 0.138, 1, -1])).to.deep.equal([
      '0 %',
      '<0.1 %',
      '0.5 %',
      '14 %',
      '100 %',
      '–',
    ])
  })

  it('writes sizes and latencies with three digits', () => {
    expect(textsOf(sizeText, [81, 404 * 2 ** 30, 1.59 * 2 ** 30, 1000])).to.deep.equal([
      '81 B',
      '404 GiB',
      '1.59 GiB',
      '0.98 KiB',
    ])
    expect(textsOf(latencyText, [0.68, 13, 212.4, 1500, Number.NaN])).to.deep.equal([
      '0.68 ms',
      '13.0 ms',
      '212 ms',
      '1,500 ms',
      '–',
    ])
  })

  it('writes spans with two units, and estimates with one', () => {
    const spans = [0, 400, 12_000, 59_700, 250_000, 3 * 86_400_000 + 4 * 3_600_000]
    expect(textsOf(spanText, spans)).to.deep.equal(['0.1 s', '0.4 s', '12 s', '1 m', '4 m 10 s', '3 d 4 h'])
    expect(textsOf(roughSpanText, [32 * 60_000 + 20_000])).to.deep.equal(['32 m'])
  })

  it('writes times in UTC for those who prefer it', () => {
    utc.value = true
    const timeMs = Date.UTC(2026, 11, 17, 7, 3, 4, 50)
    expect([timeText(timeMs, 'm'), timeText(timeMs), timeText(timeMs, 'ms')]).to.deep.equal([
      '07:03',
      '07:03:04',
      '07:03:04.050',
    ])
    expect(timeText(Number.NaN)).to.equal('no time')
    utc.value = false
  })
})
