/**
 * Who may use a data folder: brokers with and without koffi, in containers, of older releases, and after a lost lock.
 * Runs on: the test process, with child processes that hold the lock. Needs Linux; containers need `unshare`.
 */
import { expect } from 'chai'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { startBroker } from '#src/broker/start-broker.js'
import { openDataFolder } from '#workers/shared/data-folder.js'
import { createDisk } from '#workers/shared/disk.js'
import { libcFunction } from '#workers/shared/libc.js'
import { fenceDisk } from '#workers/shared/lock-fence.js'
import { until } from '../support/cluster-fixture.js'

const identity = { brokerId: 0, clusterId: 'a'.repeat(32) }
const container = ['unshare', '--user', '--map-root-user', '--pid', '--net', '--fork', '--kill-child', '--mount-proc']
const hasContainers = spawnSync(container[0]!, [...container.slice(1), 'true']).status === 0
const moduleOf = (name: string) => JSON.stringify(new URL(`../../workers/shared/${name}.js`, import.meta.url).href)

const withoutKoffi = `
  const load = Module._load
  Module._load = (name, ...rest) => load(name === 'koffi' ? 'a package that is not installed' : name, ...rest)`
const withoutProgram = `
  childProcess.spawnSync = () => ({ status: null, stderr: null })
  Module.syncBuiltinESMExports()`
const installations = {
  koffi: withoutProgram,
  'the flock program': withoutKoffi,
  neither: withoutKoffi + withoutProgram,
}
type Installation = keyof typeof installations

;(process.platform === 'linux' ? describe : describe.skip)('the lock of a data folder', () => {
  let folder: string
  const children: ChildProcess[] = []
  const open = () => openDataFolder(createDisk(), folder, identity)

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-lock-'))
  })
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  })

  it('is free once its holder has ended, although no parent has collected it', async () => {
    const script = `
      const { openDataFolder } = await import(${moduleOf('data-folder')})
      const { createDisk } = await import(${moduleOf('disk')})
      openDataFolder(createDisk(), ${JSON.stringify(folder)}, ${JSON.stringify(identity)})
      process.stdout.write(String(process.pid), () => process.kill(process.pid, 'SIGKILL'))`
    const parent = spawn('sh', ['-c', '"$0" --input-type=module -e "$1" & exec sleep 600', process.execPath, script])
    children.push(parent)
    const [pid] = await once(parent.stdout, 'data')
    await until('it is a zombie', () => /zombie[^]*Threads:\s+1\n/.test(readFileSync(`/proc/${pid}/status`, 'utf8')))
    expect(() => open().unlock()).not.to.throw()
  })

  it("stops a thread that starts under another broker's lock", () => {
    const disk = createDisk()
    writeFileSync(join(folder, 'broker.lock'), '1 5 another-boot token,pid:[1],none 7 /data\n')
    fenceDisk(disk, folder)
    expect(() => disk.removeFolder(join(folder, 'topics'))).to.throw('another broker took it')
  })

  /** Only one with `renews` renews its lock, so the others are seen through the operating system or not at all. */
  async function inContainer(installation: Installation, { renews } = { renews: false }) {
    const script = `
      import Module from 'node:module'
      import childProcess from 'node:child_process'
      ${installations[installation]}
      const { openDataFolder } = await import(${moduleOf('data-folder')})
      const { createDisk } = await import(${moduleOf('disk')})
      try {
        const { renew } = openDataFolder(createDisk(), ${JSON.stringify(folder)}, ${JSON.stringify(identity)})
        setInterval(() => ${renews} && renew(), 50)
        console.log('holds')
      } catch (error) {
        console.log(error.name, error.message)
      }`
    const child = spawn(container[0]!, [...container.slice(1), process.execPath, '--input-type=module', '-e', script])
    children.push(child)
    const closed = once(child, 'close')
    const said = String((await once(child.stdout, 'data'))[0]).trim()
    return { said, kill: () => (child.kill('SIGKILL'), closed) }
  }

  const inContainers = hasContainers ? it : it.skip
  for (const [first, second] of [
    ['koffi', 'the flock program'],
    ['the flock program', 'koffi'],
  ] as const) {
    inContainers(`is held with ${first} against a container with ${second}, until its own is killed`, async () => {
      const holder = await inContainer(first)
      expect(holder.said).to.equal('holds')
      expect((await inContainer(second)).said).to.match(/^DATA_FOLDER_IN_USE .* in another container/)
      await holder.kill()
      expect((await inContainer(second)).said).to.equal('holds')
    })
  }

  inContainers('is judged by its renewals where files cannot be locked', async () => {
    const holder = await inContainer('neither', { renews: true })
    expect((await inContainer('koffi')).said).to.match(/^DATA_FOLDER_IN_USE/)
    await holder.kill()
    expect((await inContainer('koffi', { renews: true })).said).to.equal('holds')
    expect((await inContainer('neither')).said).to.match(/^DATA_FOLDER_IN_USE/)
  })

  it('stays held when broker.lock is deleted', () => {
    const held = open()
    rmSync(join(folder, 'broker.lock'))
    expect(open).to.throw('another broker is using')
    held.unlock()
  })

  it('is written as 0.9 reads it, and respected as 0.9 writes it', () => {
    const held = open()
    const [pid, ticks, boot, , inode, path] = readFileSync(join(folder, 'broker.lock'), 'utf8').trim().split(' ')
    held.unlock()
    expect([pid, path]).to.deep.equal([String(process.pid), folder])
    writeFileSync(join(folder, 'broker.lock'), `${pid} ${ticks} ${boot} 0123456789abcdef ${inode} ${path}\n`)
    expect(open).to.throw(`the broker with pid ${pid} is using`)
  })

  it('of 0.9 in another container is respected while its journal is open', function () {
    // Only koffi, an optional package, can see another process's open journal.
    if (libcFunction('int getpid()') === undefined) this.skip()
    open().unlock()
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    writeFileSync(join(folder, 'broker.lock'), `1 987654321 ${boot} 0123456789abcdef\n`)
    const journal = openSync(join(folder, 'journals/shard-0.journal'), 'w')
    expect(open).to.throw('in another container')
    closeSync(journal)
    open().unlock()
  })

  const losses: Record<string, (path: string) => void> = {
    removed: (path) => rmSync(path),
    taken: (path) => writeFileSync(path, '1 2 another-boot token\n'),
  }
  for (const [how, lose] of Object.entries(losses)) {
    it(`ends a broker when it is ${how}, and nothing more is acknowledged`, async () => {
      let onFatal: (error: StreamBusError) => void = () => undefined
      const fatal = new Promise<StreamBusError>((resolve) => (onFatal = resolve))
      const broker = await startBroker({ dataFolder: folder, port: 0, shards: 1, pinShards: false, onFatal })
      const post = async (path: string, body: object) => {
        const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
        return (await fetch(`http://127.0.0.1:${broker.port}/v1/topics${path}`, request)).ok
      }
      try {
        await post('', { name: 'orders' })
        expect(await post('/orders/records', { value: 1 })).to.equal(true)
        lose(join(folder, 'broker.lock'))
        expect((await fatal).message).to.contain('broker.lock was removed, or another broker took it')
        expect(await post('/orders/records', { value: 2 })).to.equal(false)
      } finally {
        await broker.abandon()
      }
    })
  }
})
