/**
 * What the log says when a full disk has room again.
 * Runs on: the test process, a shard's thread without a thread, on a disk in memory.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { createAppendCounter } from '#core/threads/mailbox/append-counter.js'
import type { FromShard, ToShard } from '#core/threads/mailbox/control.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { ShardThread } from '#workers/shard/shard-thread.js'
import { settingsOf } from '../../../bench/support/inline-shard.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const journalBytes = 2 << 20

/** Returns what shard 0 logs while the disk fills up and gets room again. */
function logOfFullDisk(offlineShards: readonly number[]): string[] {
  const random = new Random(1)
  const disk = new MemoryDisk({ random })
  for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
  const image = MetadataImage.empty('c'.repeat(32))
  const appendCounter = createAppendCounter()
  const lines: string[] = []
  const say = (message: FromShard) => void (message.kind === 'log' && lines.push(message.message))
  const threads = [0, 1].map((shard) => {
    const settings = settingsOf({ disk, random, image, shardCount: 2, journalBytes }, shard)
    const config = { ...settings.config, journalMemoryBytes: 2 * journalBytes }
    const inbox: ToShard[] = [{ kind: 'start', clusterId: image.clusterId, image: image.share() }]
    const care = { pin: () => undefined, trimMemory: () => undefined }
    const thread = new ShardThread(
      { ...settings, config, appendCounter },
      disk,
      { receive: () => inbox.shift(), say },
      care,
    )
    thread.step()
    return thread
  })
  for (const shard of offlineShards) {
    threads[shard]!['running']!.opened.shard.takeOffline(new StreamBusError('KAFKA_STORAGE_ERROR', 'ENOSPC'))
    threads[shard]!.step()
  }
  const { periodicTasks, opened } = threads[0]!['running']!
  for (const freeBytes of [0, 2 ** 50]) {
    opened.shard.gate.reserve.freeBytes = freeBytes
    periodicTasks['reportDiskReserve']()
  }
  return lines.map((line) => line.split(': ').at(-1)!)
}

describe('a disk that has room again', () => {
  it('is said to accept writes only if no shard is offline', () => {
    expect(logOfFullDisk([])).to.deep.equal(['writes are refused (DISK_RESERVE_REACHED)', 'writes are accepted again'])
    for (const shard of [0, 1]) expect(logOfFullDisk([shard]).at(-1)).to.contain('still offline; restart the broker')
  })
})
