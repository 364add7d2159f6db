/**
 * What a broker learns of the machine: CPU quotas, disk space, and the heaps of its threads.
 * Runs on: the test process.
 */
import { execFileSync } from 'node:child_process'
import { totalmem } from 'node:os'
import { expect } from 'chai'
import { diskSpaceOf } from '#core/base/bytes/disk-space.js'
import { cpuQuota } from '#src/broker/config/shard-count.js'

describe('the CPU quota', () => {
  const quotaOf = (groups: string, files: Record<string, string>) =>
    cpuQuota((path) => (path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? '')))
  const unit = '0::/system.slice/streambus.service\n'

  it("is that of a container, of systemd's unit, or of a slice above it", () => {
    expect(quotaOf('0::/\n', { 'cpu.max': '50000 100000\n' })).to.equal(0.5)
    const own = { 'system.slice/streambus.service/cpu.max': '150000 100000\n' }
    expect(quotaOf(unit, { ...own, 'system.slice/cpu.max': 'max 100000\n' })).to.equal(1.5)
    expect(quotaOf(unit, { ...own, 'system.slice/cpu.max': '100000 100000\n' })).to.equal(1)
  })

  it('is found in cgroups of version 1', () => {
    const files = { 'cpu/a/cpu.cfs_quota_us': '200000\n', 'cpu/a/cpu.cfs_period_us': '100000\n' }
    expect(quotaOf('5:cpuset:/b\n4:cpu,cpuacct:/a\n', files)).to.equal(2)
    expect(quotaOf('4:cpu,cpuacct:/a\n', { ...files, 'cpu/a/cpu.cfs_quota_us': '-1\n' })).to.equal(undefined)
  })

  it('is absent without cgroups', () => expect(quotaOf('', {})).to.equal(undefined))
})

describe('disk space', () => {
  const bindMount = { bsize: 2 ** 20, blocks: 1000, bavail: 10 }

  it('counts blocks of frsize, and asks for it only where it may differ', () => {
    const space = { totalBytes: 4_096_000, freeBytes: 40_960 }
    expect(diskSpaceOf(bindMount, () => 4096)).to.deep.equal(space)
    expect(diskSpaceOf({ ...bindMount, frsize: 4096 }, expect.fail)).to.deep.equal(space)
    expect(diskSpaceOf({ ...bindMount, bsize: 4096 }, expect.fail)).to.deep.equal(space)
    expect(diskSpaceOf(bindMount, () => Number.NaN).freeBytes).to.equal(10 * 2 ** 20)
  })
})

describe('a heap flag of the process', () => {
  const guarded = new URL('../../../src/broker/threads/guarded-worker.js', import.meta.url)
  const program = `
    const { once } = require('node:events')
    const { Worker } = require('node:worker_threads')
    const limit = "require('node:v8').getHeapStatistics().heap_size_limit / 2 ** 20"
    const report = "require('node:worker_threads').parentPort.postMessage(" + limit + ')'
    const options = { eval: true, resourceLimits: { maxOldGenerationSizeMb: 512 } }
    import('${guarded.href}').then(async ({ GuardedWorker }) => {
      for (const Kind of [Worker, GuardedWorker, Worker])
        console.log((await once(new Kind(report, options), 'message'))[0])
    })`
  const percentage = '--max-old-space-size-percentage'
  const share = ((100 * 128 * 2 ** 20) / Math.min(process.constrainedMemory() || totalmem(), totalmem())).toFixed(3)
  const cases = [
    { NODE_OPTIONS: '--max-old-space-size=128' },
    { flags: ['--max-heap-size=200'] },
    { NODE_OPTIONS: `${percentage}=${share}` },
    { flags: [percentage, share, '--max-old-space-size=900'] },
  ]

  for (const { NODE_OPTIONS = '', flags = [] } of cases) {
    it(`leaves a broker's thread its heap, and limits the program's: ${NODE_OPTIONS || flags.join(' ')}`, () => {
      const env = { ...process.env, NODE_OPTIONS }
      const output = execFileSync(process.execPath, [...flags, '-e', program], { env, encoding: 'utf8' })
      const [before, ours, after] = output.split('\n').map(Number)
      expect(ours).to.be.at.least(512)
      expect(after).to.be.within(128, 400).and.equal(before)
    })
  }
})
