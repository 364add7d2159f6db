/**
 * Which files logs keep open: few, but always those whose records are not synced.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { OpenFiles } from '#workers/shared/segmented-log/open-files.js'
import { SegmentedLog } from '#workers/shared/segmented-log/segmented-log.js'
import type { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { appendSingles, memoryDisk, smallConfig, topicId } from '../../support/log-fixture.js'

describe('OpenFiles', () => {
  let disk: MemoryDisk
  let files: OpenFiles
  let logs: SegmentedLog[]

  beforeEach(() => {
    disk = memoryDisk()
    files = new OpenFiles(8)
    logs = Array.from({ length: 20 }, (_, index) => {
      const log = SegmentedLog.create(disk, `/topics/t-${index}`, topicId, smallConfig)
      log.shareFiles(files)
      return log
    })
    for (const log of logs) write(log, 12)
  })

  function write(log: SegmentedLog, count: number): void {
    appendSingles(log, count)
    log.syncAll()
  }

  const openOf = (log: SegmentedLog): string[] =>
    disk.openPaths.filter((path) => path.startsWith(`${log.folder}/`)).map((path) => path.replace(/^.*\./, ''))

  it('closes those of the log that was used least recently', () => {
    expect(files.count).to.be.at.most(8)
    expect(openOf(logs[0]!)).to.deep.equal([])
    expect(openOf(logs.at(-1)!)).to.include('log')
  })

  it('keeps a segment open until it is synced, and opens it again for the next records', () => {
    const [first, ...others] = logs
    appendSingles(first!, 3)
    const works = first!.takeSyncWork()
    for (const log of others) write(log, 1)
    expect(openOf(first!)).to.deep.equal(['log'])
    for (const work of works) first!.synced(work)
    for (const log of others) write(log, 1)
    expect(openOf(first!)).to.deep.equal([])
    write(first!, 1)
    expect(first!.endOffset).to.equal(16)
  })

  it('syncs segments to close them when twice as many files are open as there should be', () => {
    disk.syncFolder('/')
    for (const log of logs) appendSingles(log, 1)
    expect(files.count).to.be.at.most(16)
    expect(openOf(logs[0]!)).to.deep.equal([])
    disk.restart()
    expect(SegmentedLog.open(disk, logs[0]!.folder, smallConfig, undefined).endOffset).to.equal(13)
  })

  it('closes what was not used between two looks', () => {
    files.closeIdle()
    write(logs[3]!, 1)
    files.closeIdle()
    expect(disk.openPaths.filter((path) => !path.startsWith(`${logs[3]!.folder}/`))).to.deep.equal([])
    expect(openOf(logs[3]!)).to.include('log')
    for (let look = 0; look < 3; look++) files.closeIdle()
    expect(disk.openPaths).to.deep.equal([])
  })

  it('counts no files of a log that was closed', () => {
    for (const log of logs) log.close()
    expect(files.count).to.equal(0)
    expect(disk.openPaths).to.deep.equal([])
  })
})
