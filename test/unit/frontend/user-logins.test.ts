/**
 * The authenticator with users in the metadata.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { RowTables } from '#core/cluster/metadata/row-tables.js'
import type { UserRow, UserToken } from '#core/cluster/metadata/rows.js'
import { Authenticator } from '#core/frontend/auth/authenticator.js'
import { authorizeByRole, mayUseStream } from '#core/frontend/auth/authorize.js'
import { anonymous, nobody } from '#core/frontend/auth/principal.js'
import { type TokenEntry, TokenTable } from '#core/frontend/auth/token-table.js'
import { ticketCrypto } from '#src/broker/gateway/ticket-crypto.js'
import { scramKeysOf, tokenHashing } from '#src/broker/gateway/token-hashing.js'
import { userSecrets } from '#src/broker/security/user-secrets.js'
import { signTicket } from '#src/client/sign-ticket.js'
import { root, topicAcl } from '../../support/access-fixture.js'

describe('logins of users', () => {
  const admin: TokenEntry = { name: 'root', roles: ['admin'], topics: [], ...root, certificateName: 'root.example' }
  let [rows, version] = [new RowTables(), 0]
  let authenticator: Authenticator
  let token: string
  let stored: UserToken
  const set = (row: UserRow) => rows.apply({ table: 'users', action: 'set', row }, ++version)
  const addAcl = (...acl: Parameters<typeof topicAcl>) =>
    rows.apply({ table: 'acls', action: 'set', row: topicAcl(...acl) }, ++version)

  before(async () => ({ token, stored } = await userSecrets.issueToken(Date.now())))
  beforeEach(() => {
    rows = new RowTables()
    authenticator = new Authenticator(new TokenTable([admin], tokenHashing), Date.now, ticketCrypto, () => rows)
  })

  it('accepts a token, its tickets and a certificate, until the user is disabled or loses them', async () => {
    const shop = { name: 'shop', tokens: [stored], certificateNames: ['shop.example'] }
    const ticket = await signTicket({ token, stream: 'a' })
    set(shop)
    const all = [token, ticket].map((text) => authenticator.authenticate(text))
    all.push(authenticator.atOpening('shop.example'))
    const mayRead = () => all.map((one) => mayUseStream(authenticator.again(one)!, 'streams', 'a', 'read'))
    expect(mayRead()).to.deep.equal([false, false, false])
    addAcl('shop', 'streams')
    expect(mayRead()).to.deep.equal([true, true, true])
    expect(authenticator.scramOf('shop').tokens[0]!.scramKeys).to.equal(scramKeysOf(token))
    const ends = { disabled: { ...shop, disabled: true }, revoked: { name: 'shop' } }
    for (const [why, row] of Object.entries(ends)) {
      set(row)
      for (const one of all) expect(authenticator.again(one) ?? authenticator.whyEnded(one).message).to.contain(why)
      for (const text of [token, ticket]) expect(() => authenticator.authenticate(text)).to.throw(/disabled|accepted/)
      expect(authenticator.atOpening('shop.example')).to.equal(nobody)
    }
    set({ name: 'shop', tokens: [{ ...stored, expiresAtMs: 1 }] })
    for (const text of [token, ticket]) expect(() => authenticator.authenticate(text)).to.throw('expired at')
  })

  it('trusts only the admins of the tokens file while the rows may be stale', async () => {
    set({ name: 'shop', tokens: [stored], certificateNames: ['shop.example'] })
    const ticket = await signTicket({ token, stream: 'a' })
    const before = authenticator.authenticate(token)
    authenticator.takeChange()
    authenticator.isStale = () => true
    expect([authenticator.takeChange(), authenticator.takeChange()]).to.deep.equal([true, false])
    expect(authenticator.again(before)).to.equal(undefined)
    expect(authenticator.whyEnded(before)).to.include({ name: 'NO_MAJORITY', retriable: true })
    for (const text of [token, ticket]) expect(() => authenticator.authenticate(text)).to.throw('maxAccessAgeMs')
    expect(() => authenticator.atOpening('shop.example')).to.throw('maxAccessAgeMs')
    expect(authenticator.atOpening(undefined)).to.equal(nobody)
    expect(authenticator.again(authenticator.authenticate(root.token))!.name).to.equal('root')
  })

  it('lets no row lock out the admin of the tokens file, or pose as it', async () => {
    set({ name: 'root', disabled: true, tokens: [stored], passwords: await userSecrets.hashPassword('x') })
    set({ name: 'other', tokens: [{ ...stored, tokenHash: root.tokenHash }], certificateNames: ['root.example'] })
    addAcl('root', '*', { permission: 'deny', operation: 'all' })
    expect(authorizeByRole(authenticator.authenticate(root.token), 'read', 'topic', 'a')).to.equal(true)
    expect(authenticator.atOpening('root.example').name).to.equal('root')
    expect(() => authenticator.authenticate(token)).to.throw('not accepted')
    for (const name of ['root', 'other'])
      expect(authenticator.scramOf(name)).to.deep.equal({ tokens: [], passwords: [] })
  })

  it('asks the file first, and keeps a connection whose token moves to the metadata', () => {
    const entry = { ...stored, name: 'shop', roles: ['metrics'], topics: [], certificateName: undefined } as const
    authenticator.replace(new TokenTable([admin, entry], tokenHashing))
    set({ name: 'shop', roles: ['admin'], tokens: [stored] })
    const principal = authenticator.authenticate(token)
    expect(principal.roles).to.deep.equal(['metrics'])
    authenticator.replace(new TokenTable([admin], tokenHashing))
    expect(authenticator.again(principal)!.roles).to.deep.equal(['admin'])
  })

  it('accepts a credential for neither of two users that have it', () => {
    for (const name of ['a', 'b']) set({ name, certificateNames: ['same'] })
    expect(authenticator.atOpening('same')).to.equal(nobody)
    set({ name: 'a' })
    expect(authenticator.atOpening('same').name).to.equal('b')
  })

  it('reads only the changed row of 10,000, and follows a snapshot', () => {
    authenticator.atOpening('c1')
    for (let index = 0; index < 10_000; index++) set({ name: `u${index}`, certificateNames: [`c${index}`] })
    const untouched = authenticator.atOpening('c1')
    expect(untouched.name).to.equal('u1')
    const read: string[] = []
    const get = rows.users.get.bind(rows.users)
    rows.users.get = (name) => (read.push(name), get(name))
    set({ name: 'u2' })
    addAcl('u2', 'a')
    expect([authenticator.takeChange(), authenticator.takeChange(), read]).to.deep.equal([true, false, ['u2']])
    expect(authenticator.again(untouched)).to.equal(untouched)
    rows = new RowTables()
    set({ name: 'u2', certificateNames: ['c2'] })
    expect([authenticator.again(untouched), authenticator.atOpening('c2').name]).to.deep.equal([undefined, 'u2'])
  })

  it('ends anonymous connections when a broker without logins learns of a user', () => {
    const open = new Authenticator(undefined, Date.now, undefined, () => rows)
    expect(open.again(anonymous)).to.equal(anonymous)
    set({ name: 'shop', tokens: [stored] })
    expect([open.again(anonymous), open.atOpening(undefined)]).to.deep.equal([undefined, nobody])
    expect(() => open.authenticate(token)).to.throw('Set tokensFile')
  })
})
