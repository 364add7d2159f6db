/**
 * authorize() is asked for every row of the protocol table, on both subprotocols, before anything else happens.
 * Runs on: the test process, over a fake shard.
 */
import { expect } from 'chai'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import { messages } from '#core/frontend/operations/messages.generated.js'
import { jsonRules } from '#core/frontend/operations/all.js'
import { type ApiName, codecs } from '#core/wire/protocol/codecs.generated.js'
import { exampleMessages } from '#core/wire/protocol/example-messages.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { authorizeByRole } from '#core/frontend/auth/authorize.js'
import { nobody, Principal, type Role } from '#core/frontend/auth/principal.js'
import { apiOf, codeOf, GatewayFixture } from '../../support/gateway-fixture.js'

const served = new Set(messages.map(({ name }) => name))
const asked = Object.entries(messageRows).filter(([name]) => served.has(name))

/** What the examples of the protocol's pages name, as it is called on the broker of this test. */
const known: Readonly<Record<string, unknown>> = {
  partitionId: 0,
  name: 't',
  names: ['t'],
  topic: 't',
  offset: -1,
  all: false,
  group: 'g',
  transactionalId: 'x',
}

function bodyOf(name: string): (body: ByteWriter) => void {
  const codec = codecs[name as ApiName].request as { write(body: ByteWriter, request: object): void }
  const request: Record<string, unknown> = { ...exampleMessages[name as ApiName].request }
  for (const field of Object.keys(request)) if (field in known) request[field] = known[field]
  return (body) => codec.write(body, request)
}

/** A value for each field that a JSON request must have: the first that its rule accepts. */
function jsonBodyOf(op: string): object {
  if (op.endsWith('Rows'))
    return op === 'describeRows' ? { table: 'acls' } : JSON.parse(exampleMessages.ChangeRows.request.json)
  const values = [0, 1, 't', ['t'], {}]
  const fields = Object.entries(jsonRules[op]!).filter(([, rule]) => rule.isOptional !== true)
  const request = Object.fromEntries(
    fields.map(([name, rule]) => [name, name === 'group' ? 'g' : values.find((value) => rule.matches(value))]),
  )
  return op === 'produce' ? { ...request, value: 1 } : request
}

describe('authorize', () => {
  let fixture: GatewayFixture
  let calls: string[] = []
  let denied: string | undefined

  beforeEach(async () => {
    calls = []
    denied = undefined
    fixture = await GatewayFixture.open({
      authorize: (principal, operation, resource, name = '') => {
        calls.push(`${principal.name} ${operation} ${resource} ${name}`.trim())
        return `${operation} ${resource}` !== denied
      },
    })
  })

  afterEach(() => fixture.close())

  it('guards every message that clients may send', () => {
    const unserved = Object.keys(messageRows).filter((name) => messageRows[name]!.kind !== 'push' && !served.has(name))
    expect(unserved).to.deep.equal([])
  })

  it('counts a right that is removed while Subscribe waits for its shard', async () => {
    const client = await fixture.connect()
    fixture.shards[0]!.isPaused = true
    const answer = client.ask('Subscribe', bodyOf('Subscribe'))
    // The broker has received the Subscribe once it answers what came after it.
    await client.ask('Ping')
    denied = 'read topic'
    fixture.shards[0]!.isPaused = false
    expect((await answer).error?.code).to.equal(codeOf('TOPIC_AUTHORIZATION_FAILED'))
    expect(fixture.gateway.subscriptionCount).to.equal(0)
  })

  for (const [name, row] of asked) {
    const resourceName = ['ListGroups', 'GroupLags', 'ListQueues', 'ListTransactions'].includes(name)
      ? ''
      : ({ topic: 't', group: 'g', transaction: 'x' }[row.resource as string] ?? '')
    const expected = `anonymous ${row.operation} ${row.resource} ${resourceName}`.trim()

    it(`is asked for ${name} on streambus.v1`, async () => {
      const client = await fixture.connect()
      if (row.operation === 'none' && name !== 'Hello') await client.ask('Subscribe', bodyOf('Subscribe'))
      if (name !== 'Hello') calls = []
      if (name === 'Hello') expect(calls).to.deep.equal([expected])
      else if (row.kind === 'oneway') {
        const writer = new FrameWriter()
        bodyOf(name)(writer.begin(apiOf(name), 0, 0))
        writer.end()
        client.send(writer.view())
        await client.ask('Ping')
        expect(calls[0]).to.equal(expected)
      } else {
        await client.ask(name, bodyOf(name))
        expect(calls).to.include(expected)
      }
    })

    const op = name[0]!.toLowerCase() + name.slice(1)
    if (op in jsonRules)
      it(`is asked for ${name} on streambus.json.v1`, async () => {
        const client = await fixture.connect('streambus.json.v1')
        if (row.operation === 'none' && name !== 'Hello')
          await client.json({ op: 'subscribe', subscription: 0, ...jsonBodyOf('subscribe') })
        calls = []
        await client.json({ op, ...jsonBodyOf(op) })
        expect(calls).to.include(expected)
      })

    if (row.resource === 'none') continue
    it(`refuses ${name} when the right is missing`, async () => {
      denied = `${row.operation} ${row.resource}`
      const client = await fixture.connect()
      const { error } = await client.ask(name, bodyOf(name))
      const guarded = row.resource === 'transaction' ? 'TRANSACTIONAL_ID' : row.resource.toUpperCase()
      expect(error?.code).to.equal(codeOf(`${guarded}_AUTHORIZATION_FAILED` as ErrorName))
      expect(fixture.shards[0]!.producedCount).to.equal(0)
    })
  }
})

describe('roles', () => {
  const everybody: readonly Role[] = ['admin', 'produce', 'consume', 'metrics']
  const mayDescribe: readonly Role[] = ['admin', 'produce', 'consume']
  /** What docs/operating/security.md says of each role. */
  const table: Readonly<Record<string, readonly Role[]>> = {
    'none none': everybody,
    'describe topic': mayDescribe,
    'write topic': ['admin', 'produce'],
    'read topic': ['admin', 'consume'],
    'create topic': ['admin'],
    'delete topic': ['admin'],
    'alter topic': ['admin'],
    'alterConfigs topic': ['admin'],
    'alterConfigs group': ['admin'],
    'describeConfigs cluster': ['admin', 'metrics'],
    'alterConfigs cluster': ['admin'],
    'read group': ['admin', 'consume'],
    'describe group': mayDescribe,
    'delete group': ['admin'],
    'write transaction': ['admin', 'produce'],
    'describe transaction': mayDescribe,
    'write cluster': ['admin', 'produce'],
    'describe cluster': ['admin', 'metrics'],
    'alter cluster': ['admin'],
  }

  it('are decided here for every right', () => {
    for (const [, row] of asked) expect(table).to.have.property(`${row.operation} ${row.resource}`)
  })

  for (const [name, row] of asked) {
    for (const role of everybody) {
      it(`${role} and ${name}`, () => {
        const mayAtAll = table[`${row.operation} ${row.resource}`]!.includes(role)
        const isAnyTopic = role === 'admin' || !['topic', 'group', 'transaction'].includes(row.resource)
        const principal = new Principal({ name: 'p', roles: [role], topics: ['orders.', 'log'] }, '')
        const ask = (topicName: string) => authorizeByRole(principal, row.operation, row.resource, topicName)
        for (const mine of ['orders.', 'orders.eu', 'log', 'logs']) expect(ask(mine), mine).to.equal(mayAtAll)
        for (const foreign of ['orders', 'Orders.eu', 'xorders.', 'lo', 'payments', '__proto__']) {
          expect(ask(foreign), foreign).to.equal(mayAtAll && isAnyTopic)
          // The second time out of what is kept.
          expect(ask(foreign), foreign).to.equal(mayAtAll && isAnyTopic)
        }
        const ofAll = new Principal({ name: 'p', roles: [role], topics: ['*'] }, '')
        expect(authorizeByRole(ofAll, row.operation, row.resource, 'payments')).to.equal(mayAtAll)
        const ofNone = new Principal({ name: 'p', roles: [role], topics: [] }, '')
        expect(authorizeByRole(ofNone, row.operation, row.resource, 'payments')).to.equal(mayAtAll && isAnyTopic)
        expect(authorizeByRole(nobody, row.operation, row.resource, 'payments')).to.equal(row.operation === 'none')
      })
    }
  }

  it('add up', () => {
    const both = new Principal({ name: 'p', roles: ['produce', 'consume'], topics: ['t'] }, '')
    expect(
      ['read', 'write', 'describe'].every((right) => authorizeByRole(both, right as 'read', 'topic', 't')),
    ).to.equal(true)
    expect(authorizeByRole(both, 'delete', 'topic', 't')).to.equal(false)
  })

  it('to groups have prefixes of their own, where there are some', () => {
    const principal = new Principal({ name: 'p', roles: ['consume'], topics: ['t'], groups: ['shop'] }, '')
    const asked = ['shop-1', 't-1'].map((name) => authorizeByRole(principal, 'read', 'group', name))
    expect(asked).to.deep.equal([true, false])
    expect(authorizeByRole(principal, 'read', 'topic', 'shop-1')).to.equal(false)
  })

  it('keep a bounded number of names', () => {
    const principal = new Principal({ name: 'p', roles: ['consume'], topics: ['a'] }, '')
    for (let index = 0; index < 50_000; index++) principal.topicRights(`name-${index}`)
    expect((principal.rights.topic as unknown as { known: Map<string, number> }).known.size).to.be.at.most(10_000)
  })
})
