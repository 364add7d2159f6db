/**
 * Why a connection is slow, as far as the broker can know.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import {
  type PartitionEnds,
  type SeenConnection,
  type SeenSubscription,
  stateOf,
} from '#core/frontend/figures/connection-state.js'
import { anonymous } from '#core/frontend/auth/principal.js'

const nowMs = 100_000
const ends: PartitionEnds = { highWatermarkOf: (partitionId) => (partitionId === 7 ? 1000 : -1), rateOf: () => 50 }

function connectionWith(
  subscription: Partial<SeenSubscription> | undefined,
  rest: Partial<SeenConnection> = {},
): SeenConnection {
  const plain: SeenSubscription = {
    id: 1,
    partitionId: 7,
    nextOffset: 1000,
    state: 'tail',
    creditBytes: 500,
    maxCreditBytes: 1000,
    isAutomatic: false,
    blockedMs: 0,
    lateMs: -1,
  }
  return {
    connectionId: 1,
    tap: undefined,
    principal: anonymous,
    remoteAddress: '::1',
    clientName: '',
    isJson: false,
    openedMs: 0,
    traffic: new ConnectionTraffic(0),
    subscriptions: new Map(subscription === undefined ? [] : [[1, { ...plain, ...subscription }]]),
    unsentBytes: 0,
    isFull: false,
    hasWaitingRequests: false,
    fail: () => undefined,
    ...rest,
  }
}

describe('the state of a connection', () => {
  it('is fine when it has everything, or subscribes to nothing', () => {
    const fine = { state: 'keeps up', why: '', behindRecords: 0, behindMs: 0 }
    expect(stateOf(connectionWith({}), ends, nowMs)).to.deep.equal({ ...fine, creditShare: 0.5 })
    expect(stateOf(connectionWith(undefined), ends, nowMs)).to.deep.equal({ ...fine, creditShare: -1 })
    // Without credit there is nothing to wait for, as long as nothing new comes.
    const blocked = { state: 'blocked', creditBytes: -20, blockedMs: 0, lateMs: 0 } as const
    expect(stateOf(connectionWith(blocked), ends, nowMs)).to.deep.equal({ ...fine, creditShare: 0 })
  })

  it('names credit that does not come', () => {
    const blocked = { state: 'blocked', creditBytes: 0, nextOffset: 900, blockedMs: 92_000, lateMs: 90_000 } as const
    expect(stateOf(connectionWith(blocked), ends, nowMs)).to.deep.equal({
      state: 'no credit',
      why: 'It has granted no credit for 8 s: its program is busy, or has stopped reading',
      behindRecords: 100,
      behindMs: 2000,
      creditShare: 0,
    })
    // That is how credit works, until it takes long.
    expect(stateOf(connectionWith({ ...blocked, blockedMs: 99_500, lateMs: 99_500 }), ends, nowMs).why).to.equal('')
  })

  it('says when only some partitions wait for credit', () => {
    const { subscriptions } = connectionWith({ state: 'blocked', creditBytes: 0, nextOffset: 900, blockedMs: 92_000 })
    const flowing = connectionWith({}).subscriptions.get(1)!
    const both = connectionWith({}, { subscriptions: new Map([...subscriptions, [2, flowing]]) })
    const why = '1 of its 2 subscriptions got no credit for 8 s: paused, or the program is busy'
    expect(stateOf(both, ends, nowMs)).to.include({ state: 'no credit', why })
  })

  it('names a socket that takes no more', () => {
    const full = connectionWith({ state: 'blocked', nextOffset: 10 }, { isFull: true, unsentBytes: 348_160 })
    const { state, why } = stateOf(full, ends, nowMs)
    expect(state).to.equal('network')
    expect(why).to.equal("340 KiB wait in its socket: the network is slow, or the client doesn't read")
  })

  it('names reading of old records, and a broker that is busy', () => {
    const late = { state: 'behind', nextOffset: 10, lateMs: 50_000 } as const
    expect(stateOf(connectionWith(late), ends, nowMs)).to.include({ state: 'own pace', behindRecords: 990 })
    expect(stateOf(connectionWith({}, { hasWaitingRequests: true }), ends, nowMs).state).to.equal('waits')
    const throttled = connectionWith({}, { hasWaitingRequests: true, isAboveQuota: true })
    expect(stateOf(throttled, ends, nowMs).why).to.include('quota')
  })

  it('is behind when its program has the records and does not finish them', () => {
    const lag = { group: 'invoicing', lagRecords: 8012, lagMs: 270_000 }
    expect(stateOf(connectionWith({}), ends, nowMs, lag)).to.deep.equal({
      state: 'behind',
      why: 'Its program still has to finish 8,012 records of group invoicing',
      behindRecords: 8012,
      behindMs: 270_000,
      creditShare: 0.5,
    })
    // Why it gets no more says more.
    const blocked = connectionWith({ state: 'blocked', creditBytes: 0, nextOffset: 900, blockedMs: 92_000 })
    expect(stateOf(blocked, ends, nowMs, lag)).to.include({ state: 'no credit', behindMs: 270_000 })
  })

  it('does not claim what it does not know', () => {
    const unknown = connectionWith({ partitionId: 8, state: 'behind', lateMs: 0 })
    expect(stateOf(unknown, ends, nowMs)).to.include({ state: 'keeps up', behindRecords: -1, behindMs: -1 })
  })
})
