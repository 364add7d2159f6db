/**
 * The S3 store against SeaweedFS, which checks signatures as a real server does.
 * Runs on: the test process. Touches: a SeaweedFS on loopback.
 */
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { Seaweed } from '../support/seaweed.js'
import { failureOf, keysOf, storeContract, testBucket, textOf } from '../support/store-contract.js'

describe('a bucket in SeaweedFS', () => {
  let seaweed: Seaweed
  before(async () => {
    seaweed = await Seaweed.start()
  })
  after(() => seaweed?.close())
  const open = (name: string, variables = {}) =>
    testBucket(seaweed.url(name), { environment: { ...seaweed.environment, ...variables } })
  const large = randomBytes(8 * 1024 * 1024)

  storeContract(open)

  it('stores a whole chunk', async () => {
    await open('large').put('a', [large])
    expect(large.equals((await open('large').get('a'))!)).to.equal(true)
  })

  it('refuses a body that differs from its Content-MD5', async () => {
    const bytes = Buffer.from('abc')
    const put = open('digest').put('a', [bytes])
    bytes.fill(0)
    expect(await failureOf(put)).to.include('damaged on its way')
    expect(await open('digest').get('a')).to.equal(undefined)
  })

  it('lists more than one page', async () => {
    const store = open('pages')
    const keys = Array.from({ length: 1010 }, (_, index) => `objects/${1000 + index}`)
    for (let at = 0; at < keys.length; at += 10) {
      await Promise.all(keys.slice(at, at + 10).map((key) => store.put(key, [])))
    }
    expect(await keysOf(store, 'objects/')).to.deep.equal(keys)
  })

  it('names wrong keys, also for an upload that it refuses early', async () => {
    const unknown = open('keys', { AWS_ACCESS_KEY_ID: 'SOMEONEELSE' })
    expect(await failureOf(unknown.get('a'))).to.include("doesn't know the access key")
    const failure = await failureOf(open('keys', { AWS_SECRET_ACCESS_KEY: 'wrong-secret' }).put('a', [large]))
    expect(failure).to.include('the secret key is wrong').and.not.include('wrong-secret')
  })

  it('names a missing bucket', async () => {
    const store = testBucket(seaweed.url().replace('archive', 'other'), seaweed)
    expect(await failureOf(store.get('owner'))).to.include('the bucket does not exist')
    expect(await failureOf(keysOf(store, 'points/'))).to.include('the bucket does not exist')
  })

  it("works when the broker's clock is an hour behind", async () => {
    const { now } = Date
    Date.now = () => now() - 3_600_000
    try {
      await open('skew').put('a', [Buffer.from('abc')])
      expect(await textOf(open('skew').get('a'))).to.equal('abc')
    } finally {
      Date.now = now
    }
  })
})
