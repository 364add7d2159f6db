/**
 * Tickets from signer to broker: what they allow, when they end, and what a forger can try.
 * Runs on: the test process.
 */
import { rejects } from 'node:assert/strict'
import { createHash, createPrivateKey, sign } from 'node:crypto'
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { ConnectionLimits } from '#core/frontend/connections/connection-limits.js'
import { Authenticator } from '#core/frontend/auth/authenticator.js'
import { authorizeByRole, mayUseStream } from '#core/frontend/auth/authorize.js'
import { WriteBudget } from '#core/frontend/streams/write-budget.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { FakeThread } from '../../support/fake-thread.js'
import { type TokenEntry, TokenTable } from '#core/frontend/auth/token-table.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { streamRights } from '#core/wire/protocol/ticket-claims.js'
import { signTicket, ticketKeyOf, type TicketOptions } from '#src/client/sign-ticket.js'
import { ticketCrypto } from '#src/broker/gateway/ticket-crypto.js'
import { createToken, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { GatewayFixture } from '../../support/gateway-fixture.js'

const { token, tokenHash } = createToken()
const ticketKey = await ticketKeyOf(token)
const app: TokenEntry = { name: 'app', roles: ['admin'], topics: [], tokenHash, ticketKey, certificateName: undefined }
const tableWith = (changes: Partial<TokenEntry> = {}) => new TokenTable([{ ...app, ...changes }], tokenHashing)
const ticketFor = (options: Partial<TicketOptions> = {}) => signTicket({ token, prefix: 'users/1/', ...options })
const encoded = (part: unknown) => Buffer.from(JSON.stringify(part)).toString('base64url')

/** As docs/reference/protocol-streams.md describes it for other languages. */
function signByHand(changes: object, head: object = {}, secret = `streambus ticket key ${token}`): string {
  const seed = createHash('sha256').update(secret).digest('hex')
  const pkcs8 = Buffer.from(`302e020100300506032b657004220420${seed}`, 'hex')
  const key = createPrivateKey({ format: 'der', type: 'pkcs8', key: pkcs8 })
  const claims = { topic: 'streams', prefix: 'a/', may: ['read'], sub: 'ada', exp: Date.now() / 1000 + 600 }
  const header = encoded({ alg: 'EdDSA', typ: 'JWT', kid: ticketKey, ...head })
  const signed = `${header}.${encoded({ ...claims, ...changes })}`
  return `${signed}.${sign(null, Buffer.from(signed), key).toString('base64url')}`
}

describe('tickets', () => {
  let nowMs: number
  let authenticator: Authenticator
  const holderOf = async (options?: Partial<TicketOptions>) => authenticator.authenticate(await ticketFor(options))

  beforeEach(() => {
    nowMs = Date.now()
    authenticator = new Authenticator(tableWith(), () => nowMs, ticketCrypto)
  })

  it('cover the paths below their prefix, or one stream, in one topic', async () => {
    const paths = ['users/1', 'users/1/a', 'users/1/a/b', 'users/1/ab', 'users/12/a', 'x/users/1/a']
    const [below, one] = [await holderOf(), await holderOf({ prefix: undefined, stream: 'users/1/a' })]
    expect(paths.filter((path) => mayUseStream(below, 'streams', path, 'read'))).to.deep.equal(paths.slice(1, 4))
    expect(paths.filter((path) => mayUseStream(one, 'streams', path, 'read'))).to.deep.equal(['users/1/a'])
    expect(mayUseStream(below, 'streams2', 'users/1/a', 'read')).to.equal(false)
  })

  it('give each user a share of the memory for writes, in which tiny messages count too', async () => {
    const [eve, ada] = [await holderOf({ user: 'eve' }), await holderOf({ user: 'ada' })]
    const budget = new WriteBudget(new FakeThread().turns)
    const accounts = new Accounts()
    const write = (principal: typeof eve, json: string) =>
      budget.run(
        { principal, account: accounts.of(principal, '', {}).limitedBy({ spend: () => undefined }) },
        'application/json',
        Buffer.from(json),
        async () => {},
      )
    await Promise.all([
      write(eve, `[${'1,'.repeat(70_000)}1]`),
      rejects(write(eve, '1'), { name: 'THROTTLING_QUOTA_EXCEEDED' }),
      write(ada, '1'),
    ])
    await write(eve, '1')
  })

  it('allow the rights that they name and nothing else, even if an admin signed them', async () => {
    for (const right of streamRights) {
      const holder = await holderOf({ may: [right] })
      expect(streamRights.filter((it) => mayUseStream(holder, 'streams', 'users/1/a', it))).to.deep.equal([right])
      for (const { operation, resource } of Object.values(messageRows)) {
        expect(authorizeByRole(holder, operation, resource, 'streams')).to.equal(operation === 'none')
      }
    }
  })

  it("never allow more than their signer's token does now", async () => {
    const holder = await holderOf({ may: streamRights })
    authenticator.replace(tableWith({ roles: ['consume'], topics: ['streams'] }))
    const narrowed = authenticator.again(holder)!
    expect(streamRights.filter((it) => mayUseStream(narrowed, 'streams', 'users/1/a', it))).to.deep.equal(['read'])
    expect(narrowed.describe()).to.contain('signed by app, whose own token may not append')
    expect(mayUseStream(await holderOf({ topic: 'other' }), 'other', 'users/1/a', 'read')).to.equal(false)
  })

  const endings: readonly (readonly [message: string, end: () => void])[] = [
    ['the ticket expired at', () => (nowMs += 3_600_000)],
    ['the token that signed this ticket expired at', () => authenticator.replace(tableWith({ expiresAtMs: nowMs }))],
    ['the token that signed this ticket was revoked', () => authenticator.replace(tableWith({ ticketKey: undefined }))],
  ]
  for (const [message, end] of endings) {
    it(`end although they were accepted before: ${message}`, async () => {
      const ticket = await ticketFor()
      const holder = authenticator.authenticate(ticket)
      expect(authenticator.again(holder)).to.equal(holder)
      end()
      expect(authenticator.again(holder)).to.equal(undefined)
      expect(authenticator.whyEnded(holder).message).to.contain(message)
      expect(() => authenticator.authenticate(ticket)).to.throw('ticket')
    })
  }

  it('can be signed without our code', () => {
    expect(mayUseStream(authenticator.authenticate(signByHand({})), 'streams', 'a/b', 'read')).to.equal(true)
  })

  it('are refused when forged, too long, or valid for too long', () => {
    const [head, , signature] = signByHand({}).split('.')
    const refused = [
      [`${head}.${signByHand({ prefix: 'b/' }).split('.')[1]}.${signature}`, 'signature is wrong'],
      // With the token's hash, which is in the tokens file.
      [signByHand({}, {}, token), 'signature is wrong'],
      [signByHand({}, { alg: 'none' }), 'needs "alg": "EdDSA"'],
      [signByHand({}, { kid: 'constructor' }), "doesn't know the key"],
      [signByHand({}).slice(0, -1), 'incomplete'],
      [`ey.ey.${signature}`, 'JSON'],
      [signByHand({ exp: undefined }), 'exp is missing'],
      [signByHand({ exp: nowMs / 1000 + 90_000 }), 'more than 24 hours'],
      [signByHand({ prefix: '' }), 'prefix is ""'],
      [signByHand({ nbf: 1 }), '"nbf" is unknown'],
      [signByHand({ signer: {} }), '"signer" is unknown'],
      [signByHand({ prefix: 'a/'.repeat(2000) }), 'characters) is not accepted'],
    ] as const
    for (const [ticket, message] of refused) expect(() => authenticator.authenticate(ticket)).to.throw(message)
  })

  it('are not signed with options that are wrong', async () => {
    const wrong: readonly (readonly [object, string])[] = [
      [{ token: undefined }, 'the token is missing'],
      [{ prefix: 'users/1' }, 'a slash at its end'],
      [{ stream: 'a' }, 'either prefix or stream'],
      [{ may: ['write'] }, 'one or more of read, append, create, delete'],
      [{ expiresIn: 60 }, 'with a unit'],
      [{ expiresIn: '25h' }, 'up to 24h'],
      [{ until: 5 }, 'until is unknown'],
    ]
    for (const [options, message] of wrong) expect(await ticketFor(options).catch(String)).to.contain(message)
  })

  it("limit the connections of one user, and count towards their signer's", async () => {
    const most = fixedLimits.connectionsPerTicketUser
    const limits = { maxConnections: 1000, maxConnectionsPerPrincipal: most + 1, maxConnectionsPerAddress: 0 }
    const connectionLimits = new ConnectionLimits<number>(limits)
    const admit = async (id: number, user: string) =>
      connectionLimits.admit(id, await holderOf({ user }), '::1')?.message
    for (let id = 0; id < most; id++) expect(await admit(id, 'ada')).to.equal(undefined)
    expect(await admit(-1, 'ada')).to.contain('the tickets of ada have 100 open connections')
    expect(await admit(-2, 'bob')).to.equal(undefined)
    expect(await admit(-3, 'eve')).to.contain('maxConnectionsPerPrincipal')
    connectionLimits.delete(0)
    expect(await admit(-4, 'ada')).to.equal(undefined)
  })

  describe('at a gateway', () => {
    let fixture: GatewayFixture
    before(async () => (fixture = await GatewayFixture.open({ tokens: tableWith(), firstFailureDelayMs: 1 })))
    after(() => fixture.close())

    it('a ticket opens no connection for topics', async () => {
      const { client } = await fixture.authenticate(await ticketFor())
      await client.closed
      expect(client.failure()?.message).to.contain('a ticket gives access to streams only')
    })

    it('a connection ends when its token expires', async () => {
      const { client } = await fixture.authenticate(token)
      fixture.gateway.replaceTokens(tableWith({ expiresAtMs: Date.now() + 50 }))
      expect((await client.closed).code).to.equal(4401)
      expect(client.failure()?.message).to.contain('expired at')
      expect((await fixture.authenticate(token)).principal).to.equal(undefined)
    })
  })
})
