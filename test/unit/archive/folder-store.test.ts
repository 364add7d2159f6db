/**
 * The store in a folder, and the gate that keeps a hung mount from taking all of libuv's threads.
 * Runs on: the test process. Touches: a temporary folder.
 */
import {
  chmodSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Lease } from '#core/base/bytes/lease.js'
import { FileGate } from '#workers/archive/stores/file-gate.js'
import { folderError } from '#workers/archive/stores/folder-store.js'
import { openStore } from '#workers/archive/stores/open-store.js'
import { failureOf, keysOf, storeContract, textOf } from '../../support/store-contract.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { until } from '../../support/until.js'

describe('a store in a folder', () => {
  const root = temporaryFolder()
  const open = (name: string, setting = 'archiveUrl') => openStore(join(root, name), setting)
  const abc = [Buffer.from('abc')]

  storeContract(open)

  it('creates its folders only to write, and again if they vanish', async () => {
    const store = open('new/deep')
    await Promise.all([store.get('a/b'), store.delete('a/b'), keysOf(store, 'a/')])
    expect(existsSync(join(root, 'new'))).to.equal(false)
    await store.put('a/b', abc)
    rmSync(join(root, 'new'), { recursive: true })
    await store.put('a/c', abc)
    expect(await textOf(store.get('a/c'))).to.equal('abc')
  })

  const openToOthers = (folder: string): string[] =>
    ['.', ...readdirSync(folder, { recursive: true })].filter((name) => statSync(join(folder, name)).mode & 0o007)

  it('gives other users no right to what it creates, whatever the umask', async () => {
    const umask = process.umask(0)
    await open('private/deep')
      .put('points/0/1', abc)
      .finally(() => process.umask(umask))
    expect(openToOthers(join(root, 'private'))).to.deep.equal([])
  })

  it('takes their rights to an archive that exists, and to nothing beside it', async () => {
    const folder = join(root, 'public')
    for (const key of ['owner', 'objects/1-a', 'points/0/1', 'staged/objects/1-b', 'notes'])
      await open('public').put(key, abc)
    for (const name of ['.', ...readdirSync(folder, { recursive: true })]) chmodSync(join(folder, name), 0o775)
    await open('public').put('points/0/2', abc)
    expect(statSync(join(folder, 'objects')).mode & 0o777).to.equal(0o770)
    await until('the files are closed', () => openToOthers(folder).length === 2)
    expect(openToOthers(folder)).to.deep.equal(['.', 'notes'])
  })

  it('lists no temporary files, and removes old ones from its own archive only', async () => {
    const folder = join(root, 'left/objects')
    const [old, young] = ['0', '1'].map((digit) => `.tmp-${digit.repeat(24)}`) as [string, string]
    mkdirSync(folder, { recursive: true })
    for (const name of [old, young, 'a']) writeFileSync(join(folder, name), '')
    for (const name of [old, 'a']) utimesSync(join(folder, name), 1, 1)
    expect(await keysOf(open('left', 'peerArchiveUrl'), 'objects/')).to.deep.equal(['objects/a'])
    expect(readdirSync(folder)).to.have.length(3)
    expect(await keysOf(open('left'), 'objects/')).to.deep.equal(['objects/a'])
    expect(readdirSync(folder)).to.have.members([young, 'a'])
  })

  it('lists more files than one read returns', async () => {
    const folder = join(root, 'many/objects')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, '0'), '')
    for (let index = 1; index < 1030; index++) linkSync(join(folder, '0'), join(folder, String(index)))
    expect(await keysOf(open('many'), 'objects/')).to.have.length(1030)
  })

  it('names the cause of a failure, and leaves no temporary file', async () => {
    writeFileSync(join(root, 'file'), '')
    const store = open('file')
    for (const call of [() => store.put('a/b', abc), () => store.get('a'), () => keysOf(store, 'a/')]) {
      expect(await failureOf(call)).to.match(/^ARCHIVE_UNAVAILABLE.*is a file \(ENOTDIR\) \| Set archiveUrl/)
    }
    mkdirSync(join(root, 'taken/a'), { recursive: true })
    expect(await failureOf(open('taken').put('a', abc))).to.include('it is a folder')
    expect(readdirSync(join(root, 'taken'))).to.deep.equal(['a'])
    for (const [code, words] of Object.entries({ ENOSPC: 'is full', EACCES: 'is denied', EROFS: 'is read-only' })) {
      expect(folderError('', 'archiveUrl', { code }).message).to.include(words)
    }
  })

  it('reports each request', async () => {
    const seen: string[] = []
    const store = openStore(join(root, 'seen'), 'archiveUrl', (...args) => seen.push(args.slice(0, 3).join(' ')))
    await store.put('a/b', abc)
    await store.get('a/b', { position: 1, sizeBytes: 9 })
    await keysOf(store, 'a/')
    await failureOf(keysOf(store, 'a/b/'))
    await failureOf(store.delete('a'))
    expect(seen).to.deep.equal(['put true 3', 'get true 2', 'list true 0', 'list false 0', 'delete false 0'])
  })

  it('reads into leased memory while it reports', async () => {
    const store = openStore(join(root, 'leased'), 'archiveUrl', () => undefined)
    const bytes = Buffer.alloc(600_000, 7)
    await store.put('a/b', [bytes])
    const lease = new Lease()
    const first = await store.get('a/b', undefined, lease)
    lease.end()
    const second = await store.get('a/b', undefined, lease)
    expect([second!.buffer === first!.buffer, bytes.equals(second!)]).to.deep.equal([true, true])
  })
})

describe('FileGate', () => {
  const gateOf = (slots: number, deadlineMs: number) => new FileGate(slots, deadlineMs, () => new Error('late'))
  const hung: (() => void)[] = []
  const hang = () => new Promise<void>((resolve) => hung.push(resolve))
  const outcomeOf = (call: Promise<unknown>) => call.catch((error: Error) => error.message)
  const releaseAll = async (): Promise<void> => {
    for (const release of hung.splice(0)) release()
    await new Promise(setImmediate)
  }
  afterEach(releaseAll)

  it('starts two hanging operations at most, fails them all, and recovers', async () => {
    const gate = gateOf(2, 1)
    const calls = [gate, gate, gate, gateOf(2, 1)].map((each) => outcomeOf(each.run(hang)))
    expect(await Promise.all(calls)).to.deep.equal(['late', 'late', 'late', 'late'])
    expect(await outcomeOf(gate.run(hang))).to.equal('late')
    expect(hung).to.have.length(2)
    await releaseAll()
    expect(await gate.run(() => Promise.resolve('done'))).to.equal('done')
  })

  it("leaves a slot free while another region's folder hangs", async () => {
    const peer = gateOf(1, 1)
    await Promise.all([outcomeOf(peer.run(hang)), outcomeOf(peer.run(hang))])
    expect(await gateOf(2, 60_000).run(() => Promise.resolve('done'))).to.equal('done')
  })
})
