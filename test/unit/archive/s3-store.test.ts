/**
 * The S3 store against the fake server with its faults, and against servers that aren't S3.
 * Runs on: the test process. Touches: loopback. No name goes to DNS, and AWS's real chain is never loaded.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo, LookupFunction } from 'node:net'
import { expect } from 'chai'
import type { S3Options } from '#workers/archive/stores/s3-client.js'
import { chainPackage, chainVersion } from '#workers/archive/stores/s3-credentials.js'
import { selfSigned } from '../../support/certificates.js'
import { FakeS3 } from '../../support/fake-s3.js'
import { failureOf, keysOf, storeContract, testBucket, textOf } from '../../support/store-contract.js'

describe('a store in a bucket', () => {
  const abc = [Buffer.from('abc')]
  const servers: Server[] = []
  let fake: FakeS3
  beforeEach(async () => {
    fake = await FakeS3.start()
    fake.pageSize = 2
  })
  afterEach(async () => {
    for (const server of servers.splice(0)) server.close().closeAllConnections()
    await fake.close()
  })

  function open(options: Partial<S3Options> = {}, url = fake.url()) {
    return testBucket(url, { environment: fake.environment, ...options })
  }

  async function urlOf(server: Server, scheme = 'http'): Promise<string> {
    servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `s3://archive?endpoint=${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  async function servedBy(listener: RequestListener, options: Partial<S3Options> = {}) {
    return open(options, await urlOf(createServer(listener)))
  }

  storeContract((name) => open({}, fake.url(name)))

  it('uses one connection for requests in a row, in both styles of address', async () => {
    const lookup: LookupFunction = (_name, { all }, done) =>
      process.nextTick(() => (all ? done(null, [{ address: '127.0.0.1', family: 4 }]) : done(null, '127.0.0.1', 4)))
    const store = open({ lookup }, `s3://archive?endpoint=http://s3.localhost:${fake.port}&addressing=virtual`)
    await store.put('a/b', abc)
    fake.objects.set('a/', Buffer.alloc(0))
    expect(await keysOf(store, 'a/')).to.deep.equal(['a/b'])
    expect(fake.connectionCount).to.equal(1)
  })

  const passing = {
    down: 'closed the connection',
    'losing-answers': 'closed the connection',
    throttling: 'is throttling requests (status 503, SlowDown)',
    'errors-with-200': 'the store failed (status 200, InternalError)',
  } as const
  for (const [fault, words] of Object.entries(passing) as [keyof typeof passing, string][]) {
    it(`retries when the store is ${fault}, and names the cause if that lasts`, async () => {
      const store = open()
      const calls = [() => store.put('a/b', abc), () => textOf(store.get('a/b')), () => keysOf(store, 'a/')]
      const results = []
      for (const call of [...calls, () => store.delete('a/b')]) {
        fake.setFault(fault, { times: 1 })
        results.push(await call())
      }
      expect([...results, fake.objects.size]).to.deep.equal([undefined, 'abc', ['a/b'], undefined, 0])
      fake.setFault(fault)
      expect(await failureOf(store.put('a', abc)))
        .to.match(/^ARCHIVE_UNAVAILABLE/)
        .and.include(words)
    })
  }

  it('starts no retry after its window', async () => {
    fake.setFault('throttling')
    await failureOf(open({ limits: { firstDelayMs: 60_000 } }).get('a'))
    expect(fake.requests).to.have.length(1)
  })

  it('gives up on a stalled request', async () => {
    fake.setFault('slow')
    expect(await failureOf(open({ limits: { stallMs: 5 } }).get('a'))).to.include('made no progress')
    const silent = open({ lookup: () => undefined, limits: { connectMs: 1 } }, 's3://archive?endpoint=http://localhost')
    expect(await failureOf(silent.get('a'))).to.include('accepted no connection')
  })

  it('never returns a part of a body, or more than the range', async () => {
    const store = open()
    await store.put('a', abc)
    fake.setFault('truncating', { times: 2 })
    expect(await textOf(store.get('a'))).to.equal('abc')
    fake.setFault('ignoring-ranges')
    expect(await textOf(store.get('a', { position: 1, sizeBytes: 1 }))).to.equal('b')
  })

  it('takes a range with status 200 by its Content-Range, and refuses another range', async () => {
    const store = await servedBy((_, out) => out.writeHead(200, { etag: 'x', 'content-range': 'bytes 1-1/3' }).end('b'))
    expect(await textOf(store.get('a', { position: 1, sizeBytes: 1 }))).to.equal('b')
    expect(await failureOf(store.get('a', { position: 0, sizeBytes: 1 }))).to.include('another range')
    expect(await failureOf(store.get('a', { position: 1, sizeBytes: 2 }))).to.include('another range')
  })

  it("signs with the store's time once that turns out to differ", async () => {
    const store = open()
    fake.skewMs = 3_600_000
    await store.put('a', abc)
    await store.put('b', abc)
    expect(fake.requests).to.have.length(3)
  })

  it('names a wrong bucket, a wrong region, a missing right and a full store, without retrying', async () => {
    const at = (from: string, to: string) => open({}, fake.url().replace(from, to))
    expect(await failureOf(at('archive', 'other').get('a'))).to.include('the bucket does not exist')
    expect(await failureOf(at('us-east-1', 'eu-west-1').get('a'))).to.include('Write region=us-east-1 in archiveUrl')
    fake.setFault('no-list-right')
    expect(await failureOf(open().get('a'))).to.include('s3:ListBucket')
    fake.setFault('full')
    expect(await failureOf(open().put('a', abc))).to.include('the store is full')
    expect(fake.requests).to.have.length(4)
    const moved = await servedBy((_, out) => out.writeHead(301, { 'x-amz-bucket-region': 'eu-west-3' }).end())
    expect(await failureOf(moved.get('a'))).to.include('the bucket is in eu-west-3, not in us-east-1')
  })

  it("takes nothing from a server that isn't S3 as a success", async () => {
    for (const status of [200, 404]) {
      const store = await servedBy((_, out) => out.writeHead(status).end('<html></html>'))
      for (const call of [store.put('a', abc), store.get('a'), store.delete('a'), keysOf(store, 'a/')].map(failureOf)) {
        expect(await call).to.include("doesn't answer like S3")
      }
    }
  })

  it('refuses a listing that is cut off or never ends', async () => {
    let body = '<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>'
    const store = await servedBy((_, out) => out.end(body))
    expect(await failureOf(keysOf(store, 'a/'))).to.include('ends in the middle')
    body += '</ListBucketResult>'
    expect(await failureOf(keysOf(store, 'a/'))).to.include("doesn't continue its listing")
  })

  it('reads a token as it is, even if it looks like a number or has references and spaces', async () => {
    const tokens = ['007', ' a&#43;&amp;lt;&#x3D; ', '']
    const asked = []
    const store = await servedBy(({ url }, out) => {
      const token = tokens[asked.push(new URL(url, 'http://localhost').searchParams.get('continuation-token')) - 1]
      const next = `<IsTruncated>${token !== ''}</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`
      out.end(` \n<?xml version="1.0"?>\n<ListBucketResult xmlns="s3">\n${next}</ListBucketResult>`)
    })
    await keysOf(store, 'a/')
    expect(asked).to.deep.equal([null, '007', ' a+&lt;= '])
  })

  it('bounds a response, whether or not it announces its size', async () => {
    const options = { limits: { maxResponseBytes: 2 } }
    fake.objects.set('prod/a', abc[0]!)
    const chunked = await servedBy((_, out) => out.write('abc'), options)
    for (const store of [open(options), chunked])
      expect(await failureOf(store.get('a'))).to.include('more than 2 bytes')
  })

  it('names an unknown host, a closed port, a bad certificate and a wrong scheme', async () => {
    const lookup: LookupFunction = (_name, _options, done) =>
      process.nextTick(done, Object.assign(new Error('unknown'), { code: 'ENOTFOUND' }))
    const failure = (url: string) => failureOf(open({ lookup }, url).get('a'))
    expect(await failure('s3://archive?endpoint=http://typo.localhost')).to.include('typo.localhost is unknown')
    expect(await failure(fake.url().replace('http:', 'https:'))).to.include('TLS handshake')
    const url = await urlOf(createTlsServer(await selfSigned()), 'https')
    expect(await failure(url))
      .to.include('is not trusted')
      .and.include('NODE_EXTRA_CA_CERTS')
    await once(servers.pop()!.close(), 'close')
    expect(await failure(url)).to.include('refuses connections')
  })

  it('names wrong and missing keys, and never shows them', async () => {
    const failure = (environment: S3Options['environment']) => failureOf(open({ environment }).get('a'))
    const wrong = await failure({ AWS_ACCESS_KEY_ID: 'hush-hush-1', AWS_SECRET_ACCESS_KEY: 'hush-hush-2' })
    expect(wrong).to.include("doesn't know the access key").and.not.include('hush')
    expect(await failure({ AWS_ACCESS_KEY_ID: 'a' })).to.include('AWS_SECRET_ACCESS_KEY is not set')
    expect(await failure({ ...fake.environment, AWS_SESSION_TOKEN: 'a\nb' })).to.include('invalid character')
    expect(await failure({})).to.include(`npm install ${chainPackage}@${chainVersion}`)
    const manifest = JSON.parse(readFileSync(new URL('../../../../package.json', import.meta.url), 'utf8'))
    expect(manifest.peerDependencies[chainPackage]).to.equal(chainVersion)
  })

  it("asks AWS's chain when no keys are set, with a deadline", async () => {
    const withChain = (chain: () => Promise<{ accessKeyId: string; secretAccessKey: string }>) =>
      open({ environment: {}, limits: { credentialsMs: 1 }, loadChain: async () => ({ defaultProvider: () => chain }) })
    const keys = { accessKeyId: fake.environment.AWS_ACCESS_KEY_ID, secretAccessKey: 'x' }
    await withChain(async () => keys).put('a', abc)
    expect(await failureOf(withChain(() => new Promise(() => undefined)).get('a'))).to.include('found no access keys')
  })
})
