/**
 * Paging through a topic shows each record once, in the order of its partition, whatever the timestamps are.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { readMatches, readSpans } from '../../../console/topic/read-spans.js'
import type { Line, Span } from '../../../console/topic/records.js'
import { broker, client, useFakePair } from '../../support/fake-pair.js'

const numbersTo = (count: number) => Array.from({ length: count }, (_, index) => index)

describe('reading parts of a topic', () => {
  const { signal } = new AbortController()
  useFakePair('suite')
  before(async () => {
    broker.addTopic('t', 3)
    const producer = client.producer({ batchBytes: 200 })
    // Partition 0 has all new records, partition 1 has times that run backwards, partition 2 is empty.
    for (let index = 0; index < 50; index++) {
      producer.write({ topic: 't', partition: 0, value: 'x', timestampMs: 10_000 + index })
      producer.write({ topic: 't', partition: 1, value: 'x', timestampMs: 5000 - index })
    }
    await producer.close()
  })

  const whole: readonly Span[] = [
    { topic: 't', partition: 0, startOffset: 0, endOffset: 45 },
    { topic: 't', partition: 1, startOffset: 0, endOffset: 50 },
  ]
  const offsetsIn = (lines: readonly Line[], partition: number) =>
    lines.filter((line) => line.kind === 'record').flatMap((one) => (one.partition === partition ? [one.offset] : []))

  for (const side of ['newest', 'oldest'] as const) {
    it(`returns the ${side} records first, page by page, until there are none`, async () => {
      let seen: Line[] = []
      let rest = whole
      for (let page = 0; rest.length > 0; page++) {
        expect(page, 'pages').to.be.below(30)
        const read = await readSpans(client, rest, 20, side, signal)
        expect(read.lines.length).to.be.within(1, 20)
        seen = side === 'newest' ? [...read.lines, ...seen] : [...seen, ...read.lines]
        rest = read.rest
      }
      expect(offsetsIn(seen, 0)).to.deep.equal(numbersTo(45))
      expect(offsetsIn(seen, 1)).to.deep.equal(numbersTo(50))
      const times = seen.map(({ timestampMs }) => timestampMs >= 10_000)
      expect(times.lastIndexOf(false), 'all old ones come before all new ones').to.be.below(times.indexOf(true))
    })
  }

  it('returns all of what is between two offsets, and nothing else', async () => {
    const lines = await readMatches(client, [{ topic: 't', partition: 0, startOffset: 7, endOffset: 31 }], { signal })
    expect(offsetsIn(lines, 0)).to.deep.equal(numbersTo(31).slice(7))
  })
})
