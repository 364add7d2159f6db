/**
 * Signing in to the console at an OpenID provider, in Chromium.
 * Runs on: the test process, a browser.
 */
import { expect } from 'chai'
import { type OidcFixture, startOidcFixture } from '../support/oidc-fixture.js'
import { auth0, auth0Api, cognito, entra, groupIds } from '../support/provider-claims.js'
import { quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'
import { chromiumPath } from './chromium.js'
import { ConsoleRoom } from './console-room.js'

describe('signing in to the console', () => {
  let room: ConsoleRoom
  let fixture: OidcFixture

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    fixture = await startOidcFixture('RS256')
    room = await ConsoleRoom.start()
  })
  after(() => Promise.all([room?.stop(), fixture?.close()]))
  afterEach(() => room.leave())

  const signIn = () => room.page.click('text=Continue with 127.0.0.1')

  it('uses a code with PKCE, returns to the page, refreshes on the open connection, and signs out', async () => {
    const { provider, broker, server } = fixture
    provider.lifeSeconds = 4
    await room.open('/settings?a=1', broker.port)
    await room.see('Sign in to this broker')
    await room.expectAccessible('sign-in')
    await signIn()
    await room.see('oidc:alice')
    expect(room.page.url()).to.equal(`http://${server}/settings?a=1`)
    expect(provider.grants[0]).to.include({ grant_type: 'authorization_code' }).and.have.property('code_verifier')
    const before = await fixture.connectionIdsOf('oidc:alice')
    await until(() => provider.grants.length > 3)
    expect(await fixture.connectionIdsOf('oidc:alice'))
      .to.have.length(1)
      .and.deep.equal(before)
    await room.page.reload()
    await room.page.click('button >> text=Sign out')
    await room.see('Sign in to this broker')
    expect(await room.page.evaluate('JSON.stringify(sessionStorage)')).not.to.include('eyJ')
    expect(room.complaints).to.deep.equal([])
  })

  it("names a provider's user in the audit, and sends its dead letters back", async () => {
    fixture.provider.lifeSeconds = 3600
    const queue = fixture.root.queue('mails', { partitions: 1 })
    await queue.add(1)
    const working = queue.work({ ...quiet, retry: { attempts: 1 } }, () => expect.fail())
    await untilCounts(queue, { pendingLetters: 1 })
    await queue.close()
    await working
    await room.open('/queues/mails', fixture.broker.port)
    await signIn()
    await room.page.click('text=Send all back')
    await room.see('Sent back 1 dead letter')
    await room.page.goto(`http://${fixture.server}/audit`)
    await room.see('oidc:alice sent dead letters back to queue mails.')
  })

  it('keeps its refresh token while the provider is out of reach, says why it waits, and signs out', async () => {
    const { provider, broker } = fixture
    const reloadExpired = async () => {
      const accessToken = await provider.sign('alice', { exp: Math.floor(Date.now() / 1000) })
      await room.page.evaluate(
        (fields) => {
          const key = 'streambus.grant'
          sessionStorage[key] = JSON.stringify({ ...JSON.parse(sessionStorage[key]), ...fields })
        },
        { accessToken, refreshAtMs: 0 },
      )
      await room.page.reload()
    }
    provider.lifeSeconds = 3600
    await room.open('/settings', broker.port)
    await signIn()
    await room.see('oidc:alice')
    await room.page.route('**/token', (route) => route.abort())
    await reloadExpired()
    await room.see('the provider can’t be reached')
    await room.page.unroute('**/token')
    await room.see('oidc:alice')

    const refusal = { statusCode: 400, body: { error: 'invalid_grant' } }
    provider.service.once('beforeResponse', (response) => Object.assign(response, refusal))
    await reloadExpired()
    await room.see('not signed in, because the provider answered “invalid_grant”')
    provider.lifeSeconds = 3
    await signIn()
    await room.see('oidc:alice')

    provider.isDown = true
    await until(() => fixture.logs.join().includes('The old keys stay in use'))
    await room.page.reload()
    await room.see('the provider can’t be reached')
    expect(await room.page.textContent('body')).not.to.include('has not answered')
    await room.expectAccessible('postponed')
    await room.page.click('button >> text=Sign out')
    await room.see('Sign in to this broker')
    provider.isDown = false
  })

  it("refuses an answer that it didn't ask for, and shows the provider's and the broker's reasons", async () => {
    const { provider, broker } = fixture
    const answerWith = (name: string, value: string) =>
      provider.service.once('beforeAuthorizeRedirect', ({ url }) => url.searchParams.set(name, value))
    const { length } = provider.grants
    await room.open('/signed-in?code=a&state=b', broker.port)
    await room.see('it didn’t begin in this tab')
    answerWith('state', 'other')
    await signIn()
    await room.see('unexpected "state"')
    answerWith('error', '<b>no</b>')
    await signIn()
    await room.see('the provider answered “<b>no</b>”')
    expect(provider.grants).to.have.length(length)
    await fixture.setIssuer({ audience: 'other' })
    await signIn()
    await room.see('its audience is "streambus"; expected "other"')
  })
})

describe("signing in to the console, by each provider's rules", () => {
  let room: ConsoleRoom
  let fixture: OidcFixture
  /** The query of the last request for a code. */
  let asked: URLSearchParams

  before(async function () {
    if (chromiumPath === undefined) return this.skip()
    room = await ConsoleRoom.start()
  })
  beforeEach(async () => {
    fixture = await startOidcFixture('RS256')
    fixture.provider.lifeSeconds = 4
    fixture.provider.service.on(
      'beforeAuthorizeRedirect',
      (_, { url }) => (asked = new URLSearchParams(url.split('?')[1])),
    )
  })
  afterEach(() => room.leave().then(() => fixture.close()))
  after(() => room?.stop())

  const issue = (claimsOf: () => object) =>
    fixture.provider.service.on('beforeTokenSigning', ({ payload }) => Object.assign(payload, claimsOf()))
  const signIn = () => room.page.click('text=Continue with 127.0.0.1')
  const expectRenewalsOf = async (name: string) => {
    await room.see(name)
    const before = await fixture.connectionIdsOf(name)
    await until(() => fixture.provider.grants.filter(({ grant_type }) => grant_type === 'refresh_token').length > 2)
    expect(await fixture.connectionIdsOf(name))
      .to.have.length(1)
      .and.deep.equal(before)
    expect(room.complaints).to.deep.equal([])
  }

  it('asks Auth0 for an audience, without which its token is opaque', async () => {
    issue(() => auth0.person)
    fixture.provider.service.on('beforeResponse', ({ body }) => {
      if (asked.get('audience') !== auth0Api) body.access_token = 'eyJhbGciOiJkaXIifQ..aXY.dGV4dA.dGFn'
    })
    const fields = { audience: auth0Api, groupsClaim: 'https://example.com/roles' }
    await fixture.setIssuer(fields)
    await room.open('/settings', fixture.broker.port)
    await signIn()
    await room.see(/opaque.*consoleAudience/)
    expect([...asked.keys()])
      .not.to.include('audience')
      .and.not.include('resource')
    await fixture.setIssuer({ ...fields, consoleAudience: auth0Api })
    await signIn()
    await expectRenewalsOf('oidc:auth0|65f0c1')
  })

  it('works with Cognito, whose endpoints have another origin, and which keeps one refresh token', async () => {
    const { provider } = fixture
    const domain = provider.url.replace('127.0.0.1', 'localhost')
    const endpoints = { authorization_endpoint: `${domain}/authorize`, token_endpoint: `${domain}/token` }
    const issuer = `${provider.url}/eu-west-1_Pool`
    provider.documents['/eu-west-1_Pool/.well-known/openid-configuration'] = {
      issuer,
      jwks_uri: `${provider.url}/jwks`,
      ...endpoints,
    }
    issue(() => ({ ...cognito.person, iss: issuer }))
    provider.service.on('beforeResponse', ({ body }, request) => {
      if (request.body.grant_type === 'refresh_token') delete body.refresh_token
    })
    await fixture.setIssuer({ issuer, audience: 'console', groupsClaim: 'cognito:groups' })
    await until(async () => (await (await fetch(`http://${fixture.server}/sign-in.json`)).text()).includes(domain))
    await room.open('/settings', fixture.broker.port)
    await signIn()
    await expectRenewalsOf(`oidc:${cognito.person.sub}`)
  })

  it('asks Entra ID for a resource, and uses a token with 200 groups, also for the registry', async () => {
    issue(() => ({ ...entra.v1, aud: asked.get('resource'), groups: groupIds }))
    const { aud, oid } = entra.v1
    await fixture.setIssuer({
      audience: aud,
      consoleResource: aud,
      nameClaim: 'oid',
      roles: { admin: [groupIds.at(-1)] },
    })
    await room.open('/settings', fixture.broker.port)
    await signIn()
    await expectRenewalsOf(`oidc:${oid}`)
    const token = await fixture.provider.sign('shop', {
      aud,
      oid: 'shop',
      groups: groupIds,
      exp: Date.now() / 1000 + 600,
    })
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const registration = { method: 'POST', headers, body: JSON.stringify({ schema: '"string"' }) }
    await fetch(`http://${fixture.server}/v1/registry/subjects/orders-value/versions`, registration)
    const answer = room.page.waitForResponse(/\/v1\/registry\//)
    await room.page.goto(`http://${fixture.server}/topics/orders`)
    expect((await answer).status()).to.equal(200)
  })
})
