/**
 * Which tokens of a provider are accepted, and what happens in an outage, on a clock that the test owns.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { recentOutage } from '#core/frontend/auth/identity-provider.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import { CheckQueue } from '#core/frontend/oidc/check-queue.js'
import { OidcProvider } from '#core/frontend/oidc/oidc-provider.js'
import { VerdictCache } from '#core/frontend/oidc/verdict-cache.js'
import * as platform from '#src/broker/gateway/oidc-platform.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { signTicket } from '#src/client/sign-ticket.js'
import { TestProvider } from '../../support/oidc-provider.js'

const hourMs = 3_600_000

describe('tokens of an OpenID provider', () => {
  let provider: TestProvider
  let oidc: OidcProvider
  let logs: string[]
  let timeMs: number
  /** Replaces the provider's documents, by the end of their address. */
  let documents: Record<string, string>

  const inSeconds = (seconds: number) => Math.floor(timeMs / 1000) + seconds
  const refresh = () => oidc.issuers[0]!.keys.refresh()
  const signIn = async (token: string | Promise<string>, address = '127.0.0.1') => {
    await oidc.prepare(await token, address)
    return oidc.authenticate(await token)
  }
  const refusalOf = (token: string | Promise<string>) =>
    signIn(token).then(
      () => expect.fail('it was accepted'),
      (error) => error,
    )
  const isOpenAfter = async (principal: Principal, durationMs: number) => {
    // A fetch may be in progress.
    await refresh()
    timeMs += durationMs
    await refresh()
    return oidc.again(principal) !== undefined
  }
  const edited = (token: string, index: number, fields: object) => {
    const parts = token.split('.')
    const old = JSON.parse(Buffer.from(parts[index]!, 'base64url').toString())
    return parts.with(index, Buffer.from(JSON.stringify({ ...old, ...fields })).toString('base64url')).join('.')
  }

  beforeEach(async () => {
    provider = await TestProvider.start()
    logs = []
    documents = {}
    timeMs = Date.now()
    const note = (line: string) => void logs.push(line)
    const get = async (url: string) => {
      const text = documents[url.split('/').at(-1)!]
      return text === undefined ? platform.get(url, 60_000) : new Response(text)
    }
    const loop = { nowMs: () => timeMs, timeMs: () => timeMs, after: (_ms: number, task: () => void) => task() }
    oidc = new OidcProvider({ platform: { ...platform, get }, loop, log: { info: note, warn: note } })
    oidc.configure(provider.setting())
    await refresh()
  })
  afterEach(() => provider.close())

  it("refuses a group with another issuer's prefix, on open connections too", async () => {
    const token = provider.sign('a', { groups: ['partner:ops'] })
    const [posing, plain] = [await signIn(token), await signIn(provider.sign('b', { groups: ['team:ops'] }))]
    const partner = { issuer: `${provider.url}/partner`, audience: 'a', namePrefix: 'p:', groupPrefix: 'partner:' }
    oidc.configure(JSON.stringify([...JSON.parse(provider.setting()), partner]))
    expect((await refusalOf(token)).message).to.include('"partner:ops"')
    expect([oidc.again(posing), oidc.again(plain)]).to.deep.equal([undefined, plain])
    expect(oidc.whyEnded(posing).message).to.include('"partner:ops"')
  })

  it('takes the name, the groups and their roles from the claims, and follows the setting', async () => {
    const fields = { nameClaim: 'email', groupsClaim: 'realm.roles', groupPrefix: 'id:', audience: ['a', 'streambus'] }
    oidc.configure(provider.setting({ ...fields, roles: { admin: ['ops'], consume: ['Team A'] } }))
    const claims = { email: 'é@example.com', realm: { roles: ['Team A', 'admin'] } }
    const principal = await signIn(provider.sign('7', claims))
    const memberOf = ['id:Team A', 'id:admin']
    expect(principal).to.deep.include({ name: 'oidc:é@example.com', memberOf, roles: ['consume'] })
    expect(oidc.again(principal)).to.equal(principal)
    expect((await refusalOf(provider.sign('7', { ...claims, email_verified: false }))).message).to.include('verified')
    oidc.configure(provider.setting(fields))
    expect(oidc.again(principal)!.roles).to.deep.equal([])
    oidc.configure(provider.setting({ ...fields, audience: 'a' }))
    expect(oidc.again(principal)).to.equal(undefined)
  })

  it('refuses what is wrong or too large, and logs the reason without the token', async () => {
    const good = await provider.sign('shop')
    const sign = (claims: Record<string, unknown>) => provider.sign('shop', claims)
    const cases = {
      'its issuer is "http://127.0.0.1/\\n"': sign({ iss: 'http://127.0.0.1/\n' }),
      'its audience is "mail"; expected "streambus"': sign({ aud: 'mail' }),
      'its audience is missing': sign({ aud: undefined, exp: 1 }),
      'its algorithm is "none"': edited(good, 0, { alg: 'none' }),
      'its algorithm is "HS256"': edited(good, 0, { alg: 'HS256' }),
      'its issuer has no key "other"': edited(good, 0, { kid: 'other' }),
      'its signature is wrong': edited(good, 1, { sub: 'boss' }),
      'the token expired at 2': sign({ exp: inSeconds(-1) }),
      'the token expired at 1970': sign({ exp: 1 }),
      'its claim exp is missing': sign({ exp: undefined }),
      "it isn't valid before": sign({ nbf: inSeconds(90) }),
      'issued in the future': sign({ iat: inSeconds(90) }),
      'valid for more than a year': sign({ exp: timeMs }),
      'its claim sub is "a\\nb"': sign({ sub: 'a\nb' }),
      'it has 201 groups': sign({ groups: Array.from({ length: 201 }, (_, index) => `${index}`) }),
      'left out the claim groups': sign({ _claim_names: { groups: 'src1' } }),
      'at most 15000 are accepted': sign({ padding: 'x'.repeat(11_300) }),
      'it is incomplete': good.slice(0, 100),
    }
    for (const [reason, token] of Object.entries(cases)) {
      expect(await refusalOf(token), reason).to.include({ name: 'SASL_AUTHENTICATION_FAILED' })
      expect(logs.at(-1)).to.include(reason)
    }
    expect(logs.join()).not.to.include('eyJ')
  })

  it("leaves tickets and the broker's tokens alone, even beside a provider with the same algorithm", async () => {
    const { token } = createToken()
    const ticket = edited(await signTicket({ token, prefix: 'a/', may: ['read'] }), 1, { iss: provider.url })
    const { kid } = await provider.issuer.keys.generate('EdDSA')
    expect([oidc.judges(token), oidc.judges(ticket)]).to.deep.equal([false, false])
    expect((await signIn(provider.sign('shop', {}, kid))).name).to.equal('oidc:shop')
  })

  it('fetches unknown keys twice a minute at most, and drops a withdrawn key', async () => {
    const withNewKey = async () =>
      provider.sign('shop', { iat: inSeconds(1) }, (await provider.issuer.keys.generate('ES256')).kid)
    await signIn(withNewKey())
    const { length } = provider.requests
    const token = await withNewKey()
    expect(await refusalOf(token)).to.include({ retriable: true })
    expect(provider.requests).to.have.length(length)
    timeMs += oidcLimits.unknownKeyIntervalMs
    oidc.tick()
    await signIn(token)
    documents['jwks'] = '{"keys":[]}'
    await refresh()
    expect((await refusalOf(token)).message).to.include('has no key')
  })

  it('ends the connections that a withdrawn key has opened, and no others', async () => {
    const { kid } = await provider.issuer.keys.generate('ES256')
    const [old] = provider.issuer.keys.toJSON()
    await refresh()
    const [kept, ended] = [await signIn(provider.sign('a', {}, old!.kid)), await signIn(provider.sign('a', {}, kid))]
    oidc.tick()
    documents['jwks'] = JSON.stringify({ keys: [old] })
    await refresh()
    expect([oidc.tick(), oidc.tick()]).to.deep.equal([true, false])
    expect([oidc.again(kept), oidc.again(ended)]).to.deep.equal([kept, undefined])
    expect(oidc.whyEnded(ended).message).to.include('withdrawn')
  })

  it("trusts keys that it can't fetch for two days, and again once it can", async () => {
    const token = await provider.sign('shop', { exp: inSeconds(100 * 3600) })
    const principal = await signIn(token)
    provider.isDown = true
    for (const [hours, isOpen] of [
      [47, true],
      [2, false],
    ] as const) {
      await isOpenAfter(principal, hours * hourMs)
      oidc.tick()
      expect(oidc.again(principal) !== undefined).to.equal(isOpen)
    }
    for (const error of [oidc.whyEnded(principal), await refusalOf(token)])
      expect(error).to.include({ retriable: true })
    provider.isDown = false
    await isOpenAfter(principal, oidcLimits.refusalLifeMs)
    oidc.tick()
    await signIn(token)
  })

  it('keeps the old keys when a document is wrong or too large', async () => {
    const discovery = (fields: object) => ({ 'openid-configuration': JSON.stringify(fields) })
    const cases = {
      "doesn't answer with JSON": { jwks: '<html>' },
      'has over 262144 bytes': { jwks: ' '.repeat(oidcLimits.documentBytes + 1) },
      'its own name is "other"': discovery({ issuer: 'other' }),
      'expected an https URL': { ...discovery({ issuer: provider.url, jwks_uri: 'http://a.invalid/jwks' }), jwks: '' },
    }
    for (const [reason, wrong] of Object.entries(cases)) {
      documents = wrong
      await refresh()
      expect(logs.at(-1)).to.include(reason)
      await signIn(provider.sign('shop'))
      documents = {}
      await refresh()
    }
  })

  it('ends a connection once the provider is seen up after the expiry, and no later outage revives it', async () => {
    const principal = await signIn(provider.sign('shop'))
    expect(await isOpenAfter(principal, 2 * hourMs)).to.equal(false)
    provider.isDown = true
    expect(await isOpenAfter(principal, 1000)).to.equal(false)
  })

  it('keeps a connection through an outage and a minute more, but opens none with its expired token', async () => {
    const token = await provider.sign('shop')
    const principal = await signIn(token)
    provider.isDown = true
    timeMs += 2 * hourMs
    expect(oidc.hasExpired(principal), 'before the outage is known').to.equal(false)
    expect(await refusalOf(token)).to.include({ retriable: true })
    expect(await isOpenAfter(principal, 20 * hourMs)).to.equal(true)
    provider.isDown = false
    expect(await isOpenAfter(principal, 1000)).to.equal(true)
    oidc.tick()
    expect(await refusalOf(token)).to.include({ retriable: false, cause: recentOutage })
    expect(await isOpenAfter(principal, oidcLimits.recoveryMs)).to.equal(false)
  })

  it('ends a connection after outageGraceMs', async () => {
    oidc.configure(provider.setting({ outageGraceMs: '2h' }))
    const principal = await signIn(provider.sign('shop'))
    provider.isDown = true
    expect(await isOpenAfter(principal, 2 * hourMs)).to.equal(true)
    expect(await isOpenAfter(principal, 2 * hourMs)).to.equal(false)
  })

  it('remembers fewer tokens if they are long', () => {
    const cache = new VerdictCache<number>()
    for (const [length, count] of [
      [100, 4096],
      [15_000, 2236],
      [100, 4096],
    ] as const) {
      for (let index = 0; index < 5000; index++)
        cache.set(String(index).padEnd(length), 1).set(String(index).padEnd(length), 2)
      expect(cache.size).to.equal(count)
      if (length > 100) cache.clear()
    }
  })

  it('bounds the tokens that wait for one address, and lets another address pass them', async () => {
    const good = await provider.sign('shop')
    const wrong = Array.from({ length: 520 }, (_, jti) => edited(good, 1, { jti }))
    const waits = wrong.flatMap((token) => oidc.prepare(token, '127.0.0.2') ?? [])
    expect(waits).to.have.length(oidcLimits.waitingTokensPerAddress)
    expect(() => oidc.authenticate(wrong.at(-1)!)).to.throw('too many tokens wait')
    await Promise.all([signIn(good), ...waits])
    expect(logs).to.have.length.below(20)
    const queue = new CheckQueue()
    const order: string[] = []
    await Promise.all('aaaaaab'.split('').map((network) => queue.run(network, async () => order.push(network))))
    expect(order.join('')).to.equal('aaabaaa')
    const entered = Array.from({ length: 3000 }, (_, network) => queue.enter(String(network)))
    expect(entered.filter(Boolean)).to.have.length(oidcLimits.waitingTokens)
  })
})
