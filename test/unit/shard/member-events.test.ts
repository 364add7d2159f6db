/**
 * Events for members of groups, and answers that are too long for a reply: both wait for their front end.
 * Runs on: the test process, over rings of its own.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { EventsReply } from '#core/threads/mailbox/shard-frames.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer } from '#core/threads/ring/ring.js'
import { MemberEvents } from '#workers/shard/member-events.js'
import { ownerOf, ReplyPort } from '#workers/shard/reply-port.js'

function portWithReplies(): { port: ReplyPort; replies: RingConsumer } {
  const rings = { requests: createRing(64 * 1024), replies: createRing(64 * 1024), doorbell: createDoorbell() }
  return { port: new ReplyPort(rings), replies: new RingConsumer(rings.replies) }
}

describe('events for members', () => {
  const { port, replies } = portWithReplies()
  const event = (connection: number, group = 'g') => ({ owner: ownerOf(port, connection), group, memberId: 'm' })

  /** The connections that the next reply names; undefined: there is no reply. */
  function told(): number[] | undefined {
    if (!replies.next()) return undefined
    const { view, bodyPosition: at } = replies
    const connections: number[] = []
    let next = at + EventsReply.eventsAt
    for (let left = view.getUint32(at + EventsReply.countAt, true); left > 0; left--) {
      connections.push(view.getUint32(next, true))
      const lengths = view.getUint16(next + 4, true) + view.getUint16(next + 6, true)
      next += EventsReply.eventHeadBytes + lengths
    }
    replies.release()
    return connections
  }

  it('wait until the front end asks, and come in as many answers as they need', () => {
    const events = new MemberEvents()
    events.await(port, 1)
    expect(told()).to.equal(undefined)
    events.push([event(5), event(4_000_000_000)])
    expect(told()).to.deep.equal([5, 4_000_000_000])
    const long = 'x'.repeat(3000)
    events.push([event(1, long), event(2, long), event(3, long), event(4, 'x'.repeat(20_000)), event(5)])
    expect(told(), 'nobody asks').to.equal(undefined)
    const answers = [2, 3, 4].map((requestId) => {
      events.await(port, requestId)
      return told()
    })
    expect(answers).to.deep.equal([[1, 2], [3], []])
    events.await(port, 5)
    expect(told()).to.deep.equal([5])
  })

  it('are dropped when very many wait, and when their front end has ended', () => {
    const events = new MemberEvents()
    events.await(port, 1)
    events.push([event(0)])
    told()
    events.push(Array.from({ length: fixedLimits.memberEvents + 5 }, (_, connection) => event(connection)))
    let count = 0
    for (let requestId = 2; ; requestId++) {
      events.await(port, requestId)
      const connections = told()
      if (connections === undefined) break
      count += connections.length
    }
    expect(count).to.equal(fixedLimits.memberEvents)
    events.close(port)
    events.push([event(1)])
    expect(told()).to.equal(undefined)
  })
})

describe('long answers', () => {
  const quarter = new Uint8Array(fixedLimits.longAnswerBytes / 4)

  it('are refused while too many of the same principal wait to be taken', () => {
    const { answers } = portWithReplies().port
    const [first] = [answers.keep(quarter, 'shop'), answers.keep(quarter, 'shop')]
    expect(['shop', 'bank'].map((principal) => answers.isFullFor(principal))).to.deep.equal([true, false])
    expect(answers.take(first!, 1000)).to.have.lengthOf(quarter.length)
    expect(answers.isFullFor('shop')).to.equal(true)
    answers.take(first!, quarter.length)
    expect(answers.isFullFor('shop')).to.equal(false)
  })

  it('share all the room where there are no tokens, and those that the broker itself asks for take none', () => {
    const { answers } = portWithReplies().port
    for (let count = 0; count < 8; count++) answers.keep(quarter, '')
    for (let count = 0; count < 3; count++) answers.keep(quarter, 'anonymous')
    expect(answers.isFullFor('anonymous')).to.equal(false)
    answers.keep(quarter, 'anonymous')
    expect(['anonymous', 'shop', ''].map((principal) => answers.isFullFor(principal))).to.deep.equal([
      true,
      true,
      false,
    ])
  })
})
