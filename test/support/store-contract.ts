/**
 * The tests that every object store must pass.
 * Runs on: the test process.
 */
import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { type BucketLocation, parseArchiveUrl } from '#core/archive/archive-url.js'
import type { ObjectStore } from '#core/archive/object-store.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { S3Options } from '#workers/archive/stores/s3-client.js'
import { S3Store } from '#workers/archive/stores/s3-store.js'

/** Returns a store that retries without a delay, and never loads AWS's real chain. */
export function testBucket(url: string, options: Omit<S3Options, 'setting'>): S3Store {
  return new S3Store(parseArchiveUrl(url, 'archiveUrl') as BucketLocation, {
    setting: 'archiveUrl',
    loadChain: () => Promise.reject(Object.assign(new Error('missing'), { code: 'ERR_MODULE_NOT_FOUND' })),
    ...options,
    limits: { firstDelayMs: 0, maxAttempts: 3, ...options.limits },
  })
}

export async function keysOf(store: ObjectStore, prefix: string): Promise<string[]> {
  const keys: string[] = []
  for await (const key of store.list(prefix)) keys.push(key)
  return keys.sort()
}

export async function textOf(bytes: Promise<Uint8Array | undefined>): Promise<string | undefined> {
  const found = await bytes
  return found && Buffer.from(found).toString()
}

/** Returns the name, the message and the remedy of the error that `call` must throw or reject with. */
export async function failureOf(call: Promise<unknown> | (() => unknown)): Promise<string> {
  try {
    await (typeof call === 'function' ? call() : call)
  } catch (error) {
    if (!StreamBusError.is(error)) throw error
    return `${error.name}: ${error.message} | ${error.remedy}`
  }
  throw new Error('the call succeeded')
}

/** `open` returns the archive of that name, which is empty at first. */
export function storeContract(open: (name: string) => ObjectStore): void {
  const abc = [Buffer.from('abc')]
  let count = 0
  let store: ObjectStore
  beforeEach(() => {
    store = open(`contract-${++count}`)
  })

  it('begins empty', async () => {
    expect(await store.get('owner')).to.equal(undefined)
    expect(await store.get('objects/1', { position: 0, sizeBytes: 1 })).to.equal(undefined)
    expect(await keysOf(store, 'objects/')).to.deep.equal([])
    await store.delete('objects/1')
  })

  it('returns the parts of an object joined', async () => {
    const bytes = randomBytes(700_000)
    const ends = [0, 0, 5, 262_144, 262_144, 600_000, 700_000, 700_000]
    await store.put(
      'objects/1',
      ends.slice(1).map((end, index) => bytes.subarray(ends[index], end)),
    )
    expect(bytes.equals((await store.get('objects/1'))!)).to.equal(true)
  })

  it('replaces and deletes an object', async () => {
    await store.put('owner', abc)
    await store.put('owner', [])
    expect(await textOf(store.get('owner'))).to.equal('')
    await store.delete('owner')
    expect(await store.get('owner')).to.equal(undefined)
  })

  it('returns the part of a range that exists', async () => {
    await store.put('a', abc)
    const read = (position: number, sizeBytes: number) => textOf(store.get('a', { position, sizeBytes }))
    const texts = await Promise.all([read(0, 3), read(1, 1), read(1, 9), read(1, 0), read(3, 1), read(9, 1)])
    expect(texts).to.deep.equal(['abc', 'b', 'bc', '', '', ''])
  })

  it('lists the keys below a prefix at any depth, with any characters', async () => {
    const keys = ['points/1-a/1', 'points/1-a/2', "points/2 ü+&<>'(%41)=/1"]
    await Promise.all([...keys, 'points-old/1'].map((key) => store.put(key, abc)))
    await open(`contract-${count}0x`).put('points/9', abc)
    expect(await keysOf(store, 'points/')).to.deep.equal(keys)
    expect(await keysOf(store, 'points/1-a/')).to.deep.equal(keys.slice(0, 2))
    expect(await textOf(store.get(keys[2]!))).to.equal('abc')
  })

  it("returns an object that looks like S3's error", async () => {
    const text = '<Error><Code>NoSuchKey</Code></Error>'
    await store.put('a', [Buffer.from(text)])
    expect(await textOf(store.get('a'))).to.equal(text)
  })

  it('refuses keys that would leave the archive', async () => {
    for (const key of ['../a', 'a/../../b', '/a', 'a//b', '..\\a', '', 'a\0']) {
      for (const call of [() => store.put(key, abc), () => store.get(key), () => store.delete(key)]) {
        expect(await failureOf(call)).to.include('not a valid name')
      }
    }
    expect(await failureOf(keysOf(store, '../'))).to.include('not a valid name')
  })
}
