/**
 * The read thread's open files: none that is removed, and none for longer than somebody reads it.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import {
  ColdReadReply,
  ColdReadRequest,
  errorCodeAt,
  partitionIdAt,
  RequestType,
  segmentGone,
} from '#core/threads/mailbox/shard-frames.js'
import { batchLastOffset, batchSizeBytes } from '#core/storage/log/record-batch.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { ReadThread } from '#workers/read/read-thread.js'
import { appendSingles, logFolder, newLog } from '../../support/log-fixture.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

class CountingDisk extends MemoryDisk {
  readonly opened = new Map<number, string>()

  override open(...args: Parameters<MemoryDisk['open']>): number {
    const file = super.open(...args)
    this.opened.set(file, args[0])
    return file
  }

  override close(file: number): void {
    super.close(file)
    this.opened.delete(file)
  }
}

const baseOffsetOf = (path: string): number => Number.parseInt(path.slice(logFolder.length + 1), 10)

describe('the read thread', () => {
  let disk: CountingDisk
  let nowMs: number
  let thread: ReadThread
  let requests: RingProducer
  let replies: RingConsumer
  let paths: string[]
  let sizes: Map<string, number>
  /** After the last record that was read. */
  let nextOffset: number

  beforeEach(() => {
    disk = new CountingDisk({ random: new Random(1) })
    const log = newLog(disk)
    appendSingles(log, 100)
    log.close()
    expect([...disk.opened.values()]).to.deep.equal([])
    const names = disk.list(logFolder).filter((name) => name.endsWith('.log'))
    paths = names.map((name) => `${logFolder}/${name}`)
    expect(paths).to.have.length.at.least(4)
    sizes = new Map(paths.map((path) => [path, disk.sizeOf(path)]))
    const pair = { requests: createRing(65_536), replies: createRing(65_536), doorbell: createDoorbell() }
    requests = new RingProducer(pair.requests)
    replies = new RingConsumer(pair.replies)
    nowMs = 1000
    thread = new ReadThread(
      {
        kind: 'read',
        config: brokerConfigOf({}),
        dataFolder: '/',
        clusterId: '',
        diskModule: undefined,
        doorbell: createDoorbell(),
        frontEnds: [pair],
      },
      disk,
      { say: () => undefined, receive: () => undefined },
      () => nowMs,
    )
  })

  function ask(path: string, partitionId = 1, isRepeated = false, offset = baseOffsetOf(path)): void {
    const bytes = new TextEncoder().encode(path)
    const at = requests.claim(RequestType.coldRead, ColdReadRequest.pathAt + bytes.length)
    const { view } = requests
    view.setUint32(at + partitionIdAt, partitionId, true)
    view.setUint32(at + ColdReadRequest.maxBytesAt, 1000, true)
    view.setUint32(at + ColdReadRequest.pathLengthAt, bytes.length, true)
    view.setUint32(at + ColdReadRequest.isRepeatedAt, Number(isRepeated), true)
    view.setFloat64(at + ColdReadRequest.limitAt, sizes.get(path)!, true)
    view.setFloat64(at + ColdReadRequest.limitOffsetAt, 0, true)
    view.setFloat64(at + ColdReadRequest.offsetAt, offset, true)
    view.setFloat64(at + ColdReadRequest.highWatermarkAt, 100, true)
    requests.bytes.set(bytes, at + ColdReadRequest.pathAt)
    requests.publish()
  }

  /** The error code. */
  function read(...request: Parameters<typeof ask>): number {
    ask(...request)
    expect(thread.step()).to.equal(0)
    expect(replies.next()).to.equal(true)
    const code = replies.view.getInt32(replies.bodyPosition + errorCodeAt, true)
    const lengthBytes = replies.view.getUint32(replies.bodyPosition + ColdReadReply.lengthAt, true)
    expect(lengthBytes > 0).to.equal(code === 0)
    const start = replies.bodyPosition + ColdReadReply.bytesAt
    for (let batch = start; batch < start + lengthBytes; batch += batchSizeBytes(replies.view, batch)) {
      nextOffset = batchLastOffset(replies.view, batch) + 1
    }
    replies.release()
    return code
  }

  const openPaths = (): string[] => [...disk.opened.values()]

  /** As the thread does: sleeps as long as it may. Ends when it has nothing left to wait for, or after `lastMs`. */
  function sleepThrough(lastMs: number): number {
    const endMs = nowMs + lastMs
    for (;;) {
      const sleepMs = thread.step()
      if (nowMs + sleepMs > endMs) return sleepMs
      nowMs += sleepMs
    }
  }

  it('sleeps while its answers have no space, and goes on when they are taken', () => {
    const askedCount = 200
    for (let count = 0; count < askedCount; count++) ask(paths[0]!)
    const answered: number[] = []
    do {
      while (thread.step() === 0);
      let count = 0
      for (; replies.next(); replies.release()) count++
      answered.push(count)
    } while (answered.at(-1)! > 0)
    expect(answered[0]).to.be.within(1, askedCount - 1)
    expect(answered.reduce((sum, count) => sum + count)).to.equal(askedCount)
  })

  it('closes a segment that was removed, soon, though others are read all the time', () => {
    expect([read(paths[0]!), read(paths[1]!)]).to.deep.equal([0, 0])
    expect(openPaths()).to.deep.equal(paths.slice(0, 2))
    disk.rename(paths[0]!, `${paths[0]}.deleted`)
    for (const endMs = nowMs + 3000; nowMs < endMs; nowMs += 10) read(paths[1]!)
    expect(openPaths()).to.deep.equal([paths[1]])
  })

  it('reads on in a segment that was deleted, and says of one that it has not opened yet that it is gone', () => {
    const [first, second] = paths
    expect(read(first!)).to.equal(0)
    const readOffset = nextOffset
    for (const path of [first!, second!]) {
      disk.remove(path)
      disk.remove(path.replace(/log$/, 'index'))
    }
    expect(read(second!)).to.equal(segmentGone)
    // The shard names it again: it should be there.
    expect(read(second!, 1, true)).to.equal(errorTable.KAFKA_STORAGE_ERROR.code)
    expect(read(first!, 1, false, readOffset)).to.equal(0)
    expect(nextOffset).to.be.above(readOffset)
  })

  it('closes what nobody reads any more, and then sleeps until somebody asks', () => {
    for (const path of paths) read(path)
    expect(openPaths()).to.deep.equal(paths)
    expect(sleepThrough(10_000)).to.equal(Number.POSITIVE_INFINITY)
    expect(openPaths()).to.deep.equal([])
    expect(read(paths[0]!)).to.equal(0)
  })

  it('keeps what is read now and then', () => {
    let opens = 0
    const { open } = disk
    disk.open = (path, mode) => {
      if (path.endsWith('.log')) opens++
      return open.call(disk, path, mode)
    }
    for (let count = 0; count < 20; count++) {
      read(paths[0]!)
      sleepThrough(1000)
      nowMs += 1000
    }
    expect(opens).to.equal(1)
  })

  it('closes the file of a topic that was deleted and made anew under the name', () => {
    read(paths[0]!, 1)
    read(paths[0]!, 2)
    expect(openPaths()).to.have.lengthOf(2)
    for (const endMs = nowMs + 6000; nowMs < endMs; nowMs += 10) read(paths[0]!, 2)
    expect(openPaths()).to.have.lengthOf(1)
  })
})
