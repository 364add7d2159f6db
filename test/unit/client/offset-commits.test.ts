/**
 * Which commits may lower an offset. A cluster ignores the others if it has a higher one.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { FeedPart } from '#src/client/consumer-feed.js'
import { OffsetCommits } from '#src/client/processing/offset-commits.js'

describe('the commits of a member', () => {
  it('go back behind a commit whose answer was lost', async () => {
    const part = { topicId: 't', partition: 0, ahead: new Set() } as unknown as FeedPart
    const sent: string[] = []
    const commits = new OffsetCommits(
      ([first], direction) => {
        sent.push(`${direction} to ${first!.offset}`)
        return first!.offset === 100 ? Promise.reject(new Error('no answer')) : Promise.resolve([])
      },
      () => undefined,
    )
    commits.isStored(part, 50, '')
    for (const offset of [100, 70, 80]) await commits.storeAt(part, offset, () => true).catch(() => undefined)
    expect(sent).to.deep.equal(['forward to 100', 'back to 70', 'forward to 80'])
  })
})
