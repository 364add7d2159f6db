/**
 * Buckets, precedence, held requests and the busiest users, on a clock that the test owns.
 * Runs on: the test process.
 */
import assert from 'node:assert/strict'
import { quotaKeyOf, type QuotaRow } from '#core/cluster/metadata/rows.js'
import { Principal } from '#core/frontend/auth/principal.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { ClientQuota } from '#core/frontend/quotas/client-quota.js'
import { quotaLimits } from '#core/frontend/quotas/quota-limits.js'
import { Quotas } from '#core/frontend/quotas/quotas.js'
import { SessionQuota } from '#core/frontend/quotas/session-quota.js'
import { UsageBoard } from '#core/frontend/quotas/usage-board.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'

const userNamed = (name: string, role: any = 'produce') => new Principal({ name, roles: [role], topics: ['*'] }, name)

describe('quotas', () => {
  let nowMs: number
  let timers: { atMs: number; task: () => void }[]
  let table: Map<string, QuotaRow> & { version: number }
  let accounts: Accounts
  let quotas: Quotas
  const loop: any = {
    nowMs: () => nowMs,
    after: (delayMs: number, task: () => void) => timers.push({ atMs: nowMs + Math.max(1, delayMs), task }),
    nextTurn: (task: () => void) => loop.after(0, task),
  }

  function advance(byMs: number): void {
    const endMs = nowMs + byMs
    while (timers.length > 0 && timers.sort((one, other) => one.atMs - other.atMs)[0]!.atMs <= endMs) {
      nowMs = timers[0]!.atMs
      timers.shift()!.task()
    }
    nowMs = endMs
  }

  function setRows(...rows: QuotaRow[]): void {
    table = Object.assign(new Map(rows.map((row) => [quotaKeyOf(row), row])), { version: (table?.version ?? 0) + 1 })
  }

  const callerOf = (name = 'shop', clientId = '') => ({
    principal: userNamed(name),
    clientId,
    account: accounts.named(name),
  })
  const bucketOf = (name: string, id: string) =>
    new ClientQuota(quotas, callerOf(name, id)).rates.producer_byte_rate?.bucket

  /** Each read takes 3 ms, and is paid for afterwards. */
  function greedyReader(thread: Quotas): { sizeBytes: number } {
    const [quota, total] = [new ClientQuota(thread, callerOf()), { sizeBytes: 0 }]
    const read = (): void => {
      const obstacle = quota.obstacleTo('consume')
      if (obstacle !== undefined) return obstacle.wait(read)
      loop.after(3, () => {
        quota.spend('consume', 1000)
        total.sizeBytes += 1000
        read()
      })
    }
    read()
    return total
  }

  function openSession(more = {}) {
    const events: string[] = []
    const session: any = {
      ...callerOf(),
      inTurns(step: () => boolean) {
        while (step());
      },
      holdUntil(ready: Promise<void>) {
        session.pause = ready
      },
      noticeCount: 0,
      droppedBatch: () => events.push('dropped'),
      sendThrottled: () => session.noticeCount++,
      ...more,
    }
    const quota = new SessionQuota(quotas, session)
    const send = (name: string, api: number, sizeBytes = 0, isAnswered = true): void => {
      const run = () => void events.push(name)
      if (quota.admits(api, sizeBytes)) run()
      else
        quota.hold(api, {
          sizeBytes,
          run,
          isAcksZero: !isAnswered,
          refuse: isAnswered ? () => events.push(`refused ${name}`) : undefined,
        })
    }
    return { session, quota, send, events }
  }

  beforeEach(() => {
    nowMs = 0
    timers = []
    setRows({ user: 'shop', values: { producer_byte_rate: 1000, consumer_byte_rate: 50_000, request_percentage: 1 } })
    accounts = new Accounts()
    quotas = new Quotas(loop, () => table, accounts)
  })

  it('let a held request run in slices, and charge it once', () => {
    const { quota, send, events } = openSession()
    send('first', Api.Produce, 1500)
    const slices = [1, 2].values()
    quota.hold(Api.Produce, { sizeBytes: 1000, isAcksZero: false, run: () => events.push('slice') && slices.next() })
    send('last', Api.Produce, 1)
    advance(1000)
    assert.deepEqual(events.splice(0), ['first', 'slice', 'slice', 'slice'])
    advance(1000)
    assert.deepEqual(events, ['last'])
  })

  it("apply in Kafka's order, and are shared as in Kafka", () => {
    const entities = [
      ...['shop', null].flatMap((user) => [{ user, clientId: 'a' }, { user, clientId: null }, { user }]),
      { clientId: 'a' },
      { clientId: null },
    ]
    const rows = entities.map((entity, index) => ({ ...entity, values: { producer_byte_rate: index + 1 } }))
    for (let rank = 1; rank <= 8; rank++) {
      setRows({ user: 'shop', clientId: 'a', values: { consumer_byte_rate: 9 } }, ...rows.slice(rank - 1))
      const bucket = bucketOf('shop', 'a')
      assert.equal(bucket?.value, rank)
      assert.equal(bucket === bucketOf('shop', 'b'), rank === 3 || rank === 6)
      assert.equal(bucket === bucketOf('bank', 'a'), rank >= 7)
    }
  })

  it('give new client ids one bucket when there are too many, and expire idle buckets', () => {
    setRows({ clientId: null, values: { producer_byte_rate: 1 } })
    const rowKey = quotaKeyOf({ clientId: null })
    const spent: any = Array.from({ length: quotaLimits.buckets }, (_, id) => [
      `${id}`,
      'producer_byte_rate',
      rowKey,
      1,
    ])
    quotas.receive({ spent, connections: new Map() })
    assert.equal(bucketOf('shop', 'a'), bucketOf('shop', 'b'))
    advance(60_000)
    quotas.tick()
    assert.notEqual(bucketOf('shop', 'a'), bucketOf('shop', 'b'))
  })

  it('hold the rate of many readers, and give each the same', () => {
    const readers = Array.from({ length: 50 }, () => greedyReader(quotas))
    advance(10_000)
    for (const { sizeBytes } of readers) assert.ok(sizeBytes === 11_000 || sizeBytes === 12_000, `${sizeBytes}`)
  })

  it('hold the rate across two threads, and starve neither', () => {
    const other = new Quotas(loop, () => table, new Accounts())
    const run = (): void => {
      for (let round = 0; round < 40; round++) {
        advance(250)
        quotas.receive(other.takeReport(new Map()))
        other.receive(quotas.takeReport(new Map()))
      }
    }
    const first = greedyReader(quotas)
    run()
    first.sizeBytes = 0
    const second = greedyReader(other)
    run()
    assert.ok(Math.abs(first.sizeBytes + second.sizeBytes - 500_000) < 25_000, JSON.stringify([first, second]))
    assert.ok(Math.min(first.sizeBytes, second.sizeBytes) > 150_000, JSON.stringify([first, second]))
  })

  it('hold the rate across five threads, and starve none', () => {
    const all = [quotas, ...Array.from({ length: 4 }, () => new Quotas(loop, () => table, new Accounts()))]
    const readers = all.map((one) => greedyReader(one))
    for (let round = 0; round < 120; round++) {
      if (round === 80) for (const reader of readers) reader.sizeBytes = 0
      advance(250)
      for (const [from, report] of all.map((one) => one.takeReport(new Map())).entries()) {
        for (const other of all) if (other !== all[from]) other.receive(report, from)
      }
    }
    const sizes = readers.map(({ sizeBytes }) => sizeBytes)
    assert.ok(Math.abs(sizes.reduce((sum, size) => sum + size) - 500_000) < 25_000, `${sizes}`)
    assert.ok(Math.min(...sizes) > 75_000, `${sizes}`)
  })

  it('change the weight of an account that is in use', () => {
    const account = accounts.named('shop')
    setRows({ user: null, values: { share: 3 } })
    quotas.tick()
    assert.equal(account.weight, 3)
  })

  it('pass a large batch, keep later ones in order, and let commits overtake them', () => {
    const { send, events, session } = openSession()
    for (const name of ['a', 'b', 'c']) send(name, Api.Produce, 5000)
    send('commit', Api.CommitOffsets)
    advance(3990)
    assert.deepEqual([events, session.noticeCount], [['a', 'commit'], 4])
    advance(5020)
    assert.deepEqual(events, ['a', 'commit', 'b', 'c'])
  })

  for (const name of ['DeleteRecords', 'ListOffsets', 'AdvanceOffsets', 'EndTransaction'] as const) {
    it(`keep ${name} in its place among batches, and charge it no bytes`, () => {
      const { send, events } = openSession()
      send('a', Api.Produce, 2000)
      send('free', Api[name], 9000)
      send('b', Api.PutKey, 1000)
      send(name, Api[name], 9000)
      send('c', Api.Produce, 1000)
      advance(1010)
      assert.deepEqual(events, ['a', 'free', 'b', name])
      advance(1010)
      assert.equal(events.at(-1), 'c')
    })
  }

  it('count the batches that a closed connection has no room for', () => {
    const { send, events, quota } = openSession()
    for (const name of ['a', 'b', 'c']) send(name, Api.Produce, quotaLimits.heldBytes, false)
    quota.close()
    assert.deepEqual([events, quotas.hold('shop', 0)], [['a', 'dropped', 'dropped'], 0])
  })

  it('hold requests for their time, but no heartbeat and no change of a quota', () => {
    const { send, events, session } = openSession()
    send('a', Api.Metadata)
    session.account.timeLimit.spend(1000)
    send('b', Api.Metadata)
    send('heartbeat', Api.GroupHeartbeat)
    send('change', Api.ChangeRows)
    advance(quotaLimits.timeDebtMs + 1)
    assert.deepEqual(events, ['a', 'heartbeat', 'change', 'b'])
  })

  it('refuse a request before its client gives up, and store unanswered writes after the client has left', () => {
    const { send, events, quota } = openSession()
    send('a', Api.Produce, 31_000)
    send('b', Api.Produce, 1)
    send('c', Api.Produce, 1, false)
    advance(quotaLimits.webSocketWaitMs)
    send('d', Api.Produce, 1)
    quota.close()
    advance(11_000)
    assert.deepEqual([events, quotas.hold('shop', 0)], [['a', 'refused b', 'c'], 0])
  })

  it('limit the memory of held requests', async () => {
    const { send, events, session } = openSession()
    for (const name of ['a', 'b', 'c']) send(name, Api.Produce, quotaLimits.heldBytes)
    assert.equal(session.pause, undefined)
    send('d', Api.Produce, 1, false)
    assert.notEqual(session.pause, undefined)
    setRows()
    advance(200)
    await session.pause
    assert.deepEqual(events, ['a', 'refused c', 'b', 'd'])
  })

  it('resume the subscriptions of a connection in turns', () => {
    const all = Array.from({ length: 10 }, () => ({ state: 'blocked', creditBytes: 1, blockedMs: 0, count: 0 }))
    const { quota } = openSession({
      subscriptions: new Map(all.entries()),
      hasSpace: () => quota.mayRead(),
      resumeReads(resumed: typeof all) {
        for (const one of resumed) Object.assign(one, { blockedMs: nowMs, count: one.count + 1 })
        quota.spend('consume', 5000)
        quota.mayRead()
      },
    })
    quota.spend('consume', 55_000)
    quota.mayRead()
    advance(2050)
    assert.deepEqual(new Set(all.map(({ count }) => count)), new Set([2]))
  })

  it('list the 20 busiest users, and only their sum for a caller that may not see them', () => {
    const board = new UsageBoard(accounts, 0)
    for (let number = 1; number <= 30; number++) accounts.named(`user${number}`).meter.timeMs = number
    board.tick(1000)
    const listed = board.busiest(userNamed('root', 'admin'))
    assert.deepEqual([listed.length, listed[0]!.name, listed[0]!.timeShare], [20, 'user30', 0.03])
    const scraper = userNamed('user1', 'metrics')
    assert.deepEqual(
      board.busiest(scraper).map(({ name, timeShare }) => `${name} ${timeShare}`),
      [' 0.464', 'user1 0.001'],
    )
    assert.deepEqual(
      new Set(board.samples(scraper).map(({ labels }) => labels!['account'])),
      new Set(['user1', '(others)']),
    )
  })
})
