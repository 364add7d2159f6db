/**
 * Which connection of a Kafka group's member counts as given up.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { CommitConnections } from '#workers/kafka/commit-connections.js'

class FakeConnection {
  principal = { name: 'app' }
  openedMs: number
  progressMs: number
  isKeptWaiting = false
  isClosed = false

  constructor(openedMs: number) {
    this.openedMs = this.progressMs = openedMs
  }

  close() {
    this.isClosed = true
  }
}

describe("the connection of a Kafka member's last commit", () => {
  let connections: CommitConnections
  let old: FakeConnection
  let next: FakeConnection

  beforeEach(() => {
    connections = new CommitConnections()
    old = new FakeConnection(0)
    next = new FakeConnection(20_000)
    void connections.commits(old, 'shop', 'one')
  })

  it('is closed when the member commits on one that it opened after the first fell silent', () => {
    void connections.commits(next, 'shop', 'one')
    void connections.commits(next, 'shop', 'one')
    expect([old.isClosed, next.isClosed]).to.deep.equal([true, false])
  })

  it('stays open in a pool', () => {
    old.progressMs = 19_900
    for (const connection of [next, old, next]) void connections.commits(connection, 'shop', 'one')
    expect([old.isClosed, next.isClosed]).to.deep.equal([false, false])
  })

  it('stays open while it waits for an answer', () => {
    old.isKeptWaiting = true
    void connections.commits(next, 'shop', 'one')
    expect(old.isClosed).to.equal(false)
  })

  it('stays open for commits of other members, groups and principals, and of consumers that are no members', () => {
    void connections.commits(old, 'shop', '')
    void connections.commits(next, 'shop', '')
    void connections.commits(next, 'shop', 'two')
    void connections.commits(next, 'other', 'one')
    next.principal = { name: 'stranger' }
    void connections.commits(next, 'shop', 'one')
    expect(old.isClosed).to.equal(false)
  })

  it('is forgotten when it ends', () => {
    connections.delete(old)
    void connections.commits(next, 'shop', 'one')
    expect(old.isClosed).to.equal(false)
  })

  it('is remembered for its most recent members only', () => {
    for (let index = 0; index < fixedLimits.kafkaMembersPerConnection; index++) {
      void connections.commits(old, 'shop', `member-${index}`)
    }
    void connections.commits(next, 'shop', 'one')
    expect(old.isClosed).to.equal(false)
    void connections.commits(next, 'shop', 'member-0')
    expect(old.isClosed).to.equal(true)
  })
})
