/**
 * The keys of a pod's role, from mocks of STS and of the node's agent.
 * Runs on: the test process. Touches: loopback, a temporary folder. Every endpoint is explicit.
 */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { PodRole, roleEndpointOf } from '#workers/archive/stores/pod-role.js'
import { FakeS3 } from '../../support/fake-s3.js'
import { failureOf, testBucket } from '../../support/store-contract.js'
import { until } from '../../support/until.js'

describe("a pod's role", () => {
  const hourMs = 3_600_000
  const expiresMs = Date.now() + hourMs
  let [folder, url] = ['', '']
  let [fake, issuer] = [] as unknown as [FakeS3, Server]
  let asked: string[]
  let answer: readonly [status: number, body: string] | undefined

  const webIdentity = () => ({
    AWS_WEB_IDENTITY_TOKEN_FILE: `${folder}/token`,
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/backups',
    AWS_ENDPOINT_URL_STS: url,
  })
  const agent = () => ({
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/v1/credentials`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: `${folder}/token`,
  })
  const put = (environment: Record<string, string>) =>
    testBucket(fake.url(), { environment }).put('a', [Buffer.from('a')])

  beforeEach(async () => {
    ;[folder, asked, answer] = [mkdtempSync(`${tmpdir()}/streambus-role-`), [], undefined]
    writeFileSync(`${folder}/token`, 'first+token\n')
    fake = await FakeS3.start()
    const serve = async (request: IncomingMessage, response: ServerResponse) => {
      asked.push(request.headers.authorization ?? (await text(request)))
      const keys = {
        AccessKeyId: fake.environment.AWS_ACCESS_KEY_ID,
        SecretAccessKey: 'secret',
        [request.method === 'POST' ? 'SessionToken' : 'Token']: `session-${asked.length}`,
        Expiration: new Date(expiresMs).toISOString(),
      }
      const xml = Object.entries(keys).map(([name, value]) => `<${name}>${value}</${name}>`)
      const body = request.method === 'POST' ? `<Credentials>${xml.join('\n')}</Credentials>` : JSON.stringify(keys)
      response.writeHead(answer?.[0] ?? 200, { location: `${url}/elsewhere` }).end(answer?.[1] ?? body)
    }
    issuer = createServer((request, response) => void serve(request, response))
    await once(issuer.listen(0, '127.0.0.1'), 'listening')
    url = `http://127.0.0.1:${(issuer.address() as AddressInfo).port}`
  })
  afterEach(async () => {
    issuer.close().closeAllConnections()
    rmSync(folder, { recursive: true })
    await fake.close()
  })

  it("writes to the bucket with a web identity, and with an agent's keys", async () => {
    await put(webIdentity())
    await put(agent())
    expect(Object.fromEntries(new URLSearchParams(asked[0]))).to.include({
      Action: 'AssumeRoleWithWebIdentity',
      RoleArn: 'arn:aws:iam::1:role/backups',
      WebIdentityToken: 'first+token',
    })
    expect([asked[1], fake.objects.size]).to.deep.equal(['first+token', 1])
  })

  it('asks once, renews with the newest token before the keys expire, and outlasts an outage until then', async () => {
    const warnings: string[] = []
    const role = new PodRole(agent(), 60_000, (message) => warnings.push(message))
    await Promise.all([role.get(expiresMs - hourMs), role.get(expiresMs - hourMs)])
    await role.get(expiresMs - hourMs / 2)
    expect(asked).to.have.length(1)
    writeFileSync(`${folder}/token`, 'second')
    await until('it has new keys', async () => (await role.get(expiresMs - 200_000)).sessionToken === 'session-2')
    expect(asked[1]).to.equal('second')
    answer = [503, '']
    expect((await role.get(expiresMs - 1)).sessionToken).to.equal('session-2')
    expect(await role.get(expiresMs).catch(String)).to.include('status 503')
    expect(warnings).to.have.length(1)
    expect(warnings[0]).to.include(new Date(expiresMs).toISOString()).and.include('status 503')
  })

  it('says what is wrong, without the token, and follows no redirect', async () => {
    expect(await failureOf(put({ ...webIdentity(), AWS_ROLE_ARN: '' }))).to.include('AWS_ROLE_ARN is not')
    answer = [403, '<Error><Code>AccessDenied</Code><Message>first+token</Message></Error>']
    expect(await failureOf(put(webIdentity())))
      .to.include('403 (AccessDenied)')
      .and.not.include('first+token')
    answer = [307, '']
    expect(await failureOf(put(agent()))).to.include('status 307')
    answer = [200, '<html>']
    expect(await failureOf(put(agent()))).to.include("without the role's keys")
    expect(asked).to.have.length(3)
    rmSync(`${folder}/token`)
    expect(await failureOf(put(agent()))).to.include("can't be read (ENOENT)")
  })

  it('parses its endpoint, and allows plain HTTP only nearby', () => {
    expect(roleEndpointOf({})).to.equal(undefined)
    const regional = roleEndpointOf({ AWS_WEB_IDENTITY_TOKEN_FILE: 'token', AWS_REGION: 'eu-west-1' })
    expect(regional!.url.hostname).to.match(/^sts\.eu-west-1\./)
    for (const address of ['http://agent.invalid', 'http://127.0.0.1.invalid', 'https://a:b@agent.invalid', 'agent'])
      expect(() => roleEndpointOf({ AWS_CONTAINER_CREDENTIALS_FULL_URI: address })).to.throw(
        'FULL_URI gives no address',
      )
  })
})
