/**
 * After a crash, each block is damaged in turn. Recovery must report the damage instead of cutting records off.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { CommitMarks } from '#workers/shared/segmented-log/commit-marks.js'
import { readWhole, writeWhole } from '#workers/shared/segmented-log/replaced-files.js'
import { blockBytes, PowerCut } from '../../../bench/support/memory-disk.js'
import { OneTopic } from '../../../bench/support/one-topic.js'
import { patch } from '../../simulation/canaries.js'
import { BusyTopic, largeBytes } from '../../support/busy-topic.js'
import { unpack } from '../../support/stored-folder.js'
import { root } from '../../tidy/source-tree.js'

type Files = ReadonlyMap<string, Uint8Array>

const folders = ['/data/journals', '/data/topics/one-0']

function filesOf({ disk }: OneTopic): Files {
  const paths = folders.flatMap((folder) => disk.list(folder).map((name) => `${folder}/${name}`))
  return new Map(paths.map((path) => [path, readWhole(disk, path)]))
}

/** Starts a broker on a copy of the files. Returns its end offset, or the error that refuses them. */
function recover(files: Files): number | StreamBusError {
  const one = new OneTopic(99)
  for (const [path, bytes] of files) {
    one.disk.makeFolder(dirname(path))
    writeWhole(one.disk, path, bytes)
  }
  try {
    one.start({})
    return one.bounds()[1]
  } catch (error) {
    if (StreamBusError.is(error) && /^(SEGMENT|JOURNAL)_DAMAGED$/.test(error.name)) return error
    throw error
  }
}

function damaged(files: Files, path: string, position: number): Files {
  const bytes = files.get(path)!.slice()
  return new Map(files).set(path, bytes.fill(0, position, position + blockBytes))
}

/** Returns the most acknowledged commits, of one record each, that damage to one block of these files cuts off. */
function mostCut(files: Files, paths: readonly string[], acknowledgedCount: number, stepBlocks = 1): number {
  let most = 0
  for (const path of paths) {
    const bytes = files.get(path)!
    for (let position = 0; position < bytes.length; position += stepBlocks * blockBytes) {
      if (bytes.subarray(position, position + blockBytes).every((byte) => byte === 0)) continue
      const end = recover(damaged(files, path, position))
      if (typeof end === 'number') most = Math.max(most, acknowledgedCount - end)
    }
  }
  return most
}

function lastSegments(files: Files, count: number): string[] {
  return [...files.keys()].filter((path) => path.endsWith('.log')).slice(-count)
}

/** No recovery point covers the last `commitCount` commits. */
function bypassing(seed: number, commitCount: number): BusyTopic {
  const one = new BusyTopic(seed)
  one.saturate()
  for (let left = commitCount; left > 0; left--) one.write(largeBytes, 'waits')
  expect(one.partition.isBypassing).to.equal(true)
  return one
}

function mostCutAfterKill(): number {
  const one = bypassing(1, 12)
  one.kill()
  const files = filesOf(one)
  expect(recover(files)).to.equal(one.acknowledged.size)
  return mostCut(files, lastSegments(files, 3), one.acknowledged.size)
}

describe('damage to the newest records of a partition that bypasses the journal', () => {
  it('cuts nothing off after kill -9, not even the last commit', () => {
    expect(mostCutAfterKill()).to.equal(0)
  })

  it('would cut many commits off without the marks', () => {
    const restore = patch(CommitMarks.prototype, 'markSynced', () => () => undefined)
    try {
      expect(mostCutAfterKill()).to.be.at.least(12)
    } finally {
      restore()
    }
  })

  it('cuts off at most the last acknowledged commit, at whichever call the power fails', () => {
    const cut = new Set<number>()
    // These calls span eight commits, in which the marks move on and a new segment begins.
    for (let call = 1; call <= 70; call++) {
      const one = bypassing(call, 3)
      let callsLeft = call
      one.fault = () => (--callsLeft === 0 ? 'power cut' : undefined)
      try {
        while (callsLeft > 0) one.write(largeBytes, 'waits')
      } catch (error) {
        if (!(error instanceof PowerCut)) throw error
      }
      one.cutPower()
      const files = filesOf(one)
      expect(recover(files), `call ${call}`).to.be.at.least(one.acknowledged.size)
      // Each commit has more than two blocks.
      cut.add(mostCut(files, lastSegments(files, 2), one.acknowledged.size, call % 10 === 0 ? 1 : 2))
    }
    expect([...cut]).to.have.members([0, 1])
  })

  it('is no worse than damage to the journal, whose last commit is cut off even after kill -9', () => {
    const one = new BusyTopic(1)
    for (let left = 5; left > 0; left--) one.write(largeBytes, 'waits')
    one.kill()
    expect(mostCut(filesOf(one), ['/data/journals/shard-0.journal'], one.acknowledged.size)).to.equal(1)
  })

  it('names the records, and opens without them once the operator has done what the error says', () => {
    const one = bypassing(1, 12)
    one.kill()
    const whole = filesOf(one)
    const [path, later] = lastSegments(whole, 2)
    const files = new Map(damaged(whole, path, 14 * blockBytes))
    const { message } = recover(files) as StreamBusError
    expect(message).to.include(`${path}: the record batch at byte`)
    const [, offset, sizeBytes] = /from offset (\d+) on instead, truncate the file to (\d+) bytes/.exec(message)!
    files.set(path, files.get(path)!.subarray(0, Number(sizeBytes))).delete(later)
    expect(recover(files)).to.equal(Number(offset))
  })
})

describe('commit marks', () => {
  it('leave the file once a recovery point covers them', () => {
    const one = bypassing(1, 3)
    const { log } = one.partition
    expect(one.disk.sizeOf(log.activePath)).to.be.above(log.endPosition)
    one.broker.turnAt(one.broker.nowMs + 1000, 'runs')
    one.broker.until(() => one.disk.sizeOf(log.activePath) === log.endPosition, 'the marks are gone')
  })

  it('are not counted as torn bytes', () => {
    const one = bypassing(1, 3)
    one.kill()
    one.start({})
    expect(one.partition.log.recovery).to.include({ tornBytes: 0, removedSegments: 0 })
    expect(one.partition.log.recovery.verifiedBytes).to.be.above(3 * largeBytes)
  })

  it("count only with their partition's key, so that a record can't pass for one", () => {
    const one = bypassing(1, 3)
    one.partition.log.markKey ^= 1
    for (let left = 2; left > 0; left--) one.write(largeBytes, 'waits')
    const { activePath, endPosition } = one.partition.log
    one.kill()
    expect(recover(damaged(filesOf(one), activePath, endPosition - 100))).to.equal(one.acknowledged.size - 1)
  })
})

describe('the folder of a broker that was killed during a bypass', () => {
  function stored(vector: string): Files {
    const folder = mkdtempSync(join(tmpdir(), 'streambus-bypass-'))
    try {
      unpack(join(root, 'test/vectors', vector), join(folder, 'data'))
      const paths = folders.flatMap((one) => readdirSync(folder + one).map((name) => `${one}/${name}`))
      return new Map(paths.map((path) => [path, new Uint8Array(readFileSync(folder + path))]))
    } finally {
      rmSync(folder, { recursive: true })
    }
  }

  it('opens whole if release 0.26 wrote it, without marks', () => {
    expect(recover(stored('bypass-v0'))).to.equal(69)
  })

  it('opens whole with the first format of marks, which show damage to its last commit', () => {
    const files = stored('bypass-v1')
    expect(recover(files)).to.equal(69)
    expect(mostCut(files, lastSegments(files, 1), 69)).to.equal(0)
  })
})
