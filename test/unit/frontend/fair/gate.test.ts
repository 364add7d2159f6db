/**
 * Accounts, and the order in which a gate serves them.
 * Runs on: the test process, with its own clock.
 */
import { expect } from 'chai'
import { anonymous, nobody, Principal } from '#core/frontend/auth/principal.js'
import { Account } from '#core/frontend/fair/account.js'
import { Accounts, maxAccounts } from '#core/frontend/fair/accounts.js'
import { Gate } from '#core/frontend/fair/gate.js'

describe('a gate', () => {
  let nowMs: number
  let gate: Gate<string>
  let a: Account
  let b: Account

  beforeEach(() => {
    nowMs = 0
    gate = new Gate({ name: 'ring', window: Infinity, nowMs: () => nowMs })
    a = new Account('a')
    b = new Account('b')
  })

  function queue(account: Account, items: string, cost = 1, lane?: unknown): void {
    for (const item of items) gate.wait(account, item, cost, 10, lane)
  }
  const take = (count = gate.waitingCount): string => Array.from({ length: count }, () => gate.take()).join('')

  it('passes work while its window has room, and larger work alone', () => {
    gate.window = 4
    expect([3, 2, 1].map((cost) => gate.tryPass(a, cost))).to.deep.equal([true, false, true])
    queue(a, 'x', 9)
    gate.done(a, 3)
    expect(gate.tryPass(a, 1), 'ahead of its own waiting work').to.equal(false)
    expect(gate.take()).to.equal(undefined)
    gate.done(a, 1)
    expect(gate.take()).to.equal('x')
  })

  it('shares by cost and weight, however many lanes an account has', () => {
    b.weight = 2
    for (let lane = 0; lane < 100; lane++) queue(a, 'a', 2, lane)
    queue(b, 'b'.repeat(100))
    expect(take(100).replaceAll('b', '')).to.have.length(20)
  })

  it("lets tickets take turns within their signer's share", () => {
    queue(new Account('a', a), '123')
    queue(new Account('a', a), 'x')
    queue(b, 'bbbb')
    expect(take()).to.equal('1bxb2b3b')
  })

  it('keeps the debt of a low estimate while the account is idle', () => {
    gate.tryPass(a, 1)
    gate.done(a, 1, 4.5)
    queue(b, 'bbbbbb')
    queue(a, 'a')
    expect(take()).to.equal('bbbbbab')
  })

  it('holds nothing against an account that was alone', () => {
    for (let count = 0; count < 1000; count++) gate.tryPass(a, 1)
    queue(a, 'aa')
    queue(b, 'bbb')
    expect(take()).to.equal('babab')
  })

  it('serves an old account beside a stream of new ones', () => {
    gate.charge(a, 5)
    queue(a, 'a')
    let served = ''
    for (let count = 0; count < 30; count++) {
      queue(new Account('new'), 'n')
      served += take(1)
    }
    expect(served).to.contain('a')
  })

  it('orders many accounts by what they have had, also after corrections', () => {
    const accounts = Array.from({ length: 101 }, (_, index) => new Account(String((index * 37) % 101)))
    for (const account of accounts) gate.wait(account, account.name, 0)
    for (const account of accounts) gate.charge(account, Number(account.name))
    expect(accounts.map(() => Number(gate.take()))).to.deep.equal([...accounts.keys()])
  })

  it('counts the memory and the time of what waits', () => {
    queue(a, 'a')
    queue(b, 'xyz')
    expect(gate.delete((item) => item === 'y')).to.deep.equal(['y'])
    expect([gate.waitingBytes, gate.waitingBytesOf(b)]).to.deep.equal([30, 20])
    nowMs = 7
    expect(take()).to.equal('axz')
    expect([gate.waitingBytes, b.meter.waitedMs.ring]).to.deep.equal([0, 7])
  })
})

describe('accounts', () => {
  const shop = (): Principal => new Principal({ name: 'shop', roles: [], topics: [] }, 'token')

  it('give one share to a principal, one to all strangers, and one to each connection without tokens', () => {
    const accounts = new Accounts()
    const haveOneShare = (one: Principal, other: Principal): boolean =>
      accounts.of(one, '127.0.0.1', {}).payer === accounts.of(other, '127.0.0.2', {}).payer
    const holder = shop().holderOf({ key: 'k', sub: 'ada', exp: 1, topic: 't', stream: 's', may: ['read'] })
    expect([haveOneShare(shop(), shop()), haveOneShare(shop(), holder), haveOneShare(nobody, nobody)]).not.to.contain(
      false,
    )
    expect([haveOneShare(anonymous, anonymous), haveOneShare(shop(), nobody)]).not.to.contain(true)
  })

  it('forget the one that was used longest ago', () => {
    const accounts = new Accounts()
    const [idle, busy] = [accounts.named('idle'), accounts.named('busy')]
    for (let index = 0; index < maxAccounts; index++) {
      accounts.named(String(index))
      if (index % 1000 === 0) accounts.named('busy')
    }
    const kept = new Set(accounts.values())
    expect([kept.size, kept.has(idle), kept.has(busy)]).to.deep.equal([maxAccounts, false, true])
  })
})
