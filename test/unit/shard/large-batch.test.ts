/**
 * A batch that is larger than what a fetch asks for.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import type { FetchAnswer } from '../../../bench/support/inline-shard.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

describe('a batch larger than the maxBytes of a fetch', () => {
  it('is returned when it is the first one, so that a reader gets past it', () => {
    const one = new OneTopic(1)
    one.start({ flush: 'commit' })
    for (let count = 0; count < 2; count++) one.produce(40_000)
    let answer: FetchAnswer | undefined
    one.broker.fetch(1, 0, (given) => (answer = given))
    one.broker.until(() => answer !== undefined, 'fetch')
    expect(answer!.bytes.length).to.be.within(40_000, 79_999)
  })
})
