/**
 * A new partition whose folder's name is taken by another topic, and folders that a power cut left of a deleted one.
 * Runs on: the test process, on a disk in memory.
 */
import { expect } from 'chai'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { PartitionFolders } from '#workers/shared/partition-folders.js'
import { ownerOfFolder } from '../../support/folder-owner.js'
import { makeBatch } from '../../support/log-fixture.js'
import { type Fault, MemoryDisk, type Operation } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const oldTopic = 'a1'.repeat(16)
const newTopic = 'b2'.repeat(16)
const path = '/topics/t-0/partition.metadata'

describe('partition folders', () => {
  let disk: MemoryDisk
  let before: (operation: Operation, path: string) => Fault
  let folders: PartitionFolders
  let other: PartitionFolders

  beforeEach(() => {
    before = () => undefined
    disk = new MemoryDisk({ random: new Random(1), fault: (operation, at) => before(operation, at) })
    disk.makeFolder('/topics')
    folders = new PartitionFolders(disk, '/topics')
    other = new PartitionFolders(disk, '/topics')
    other.openOrCreate(oldTopic, 't', 0, topicConfigOf({}), undefined).close()
  })

  /** The deleted topic's folder goes just before its owner is read. */
  function moveAwayAtOpen(): void {
    before = (operation, at) => {
      if (operation !== 'open' || at !== path) return undefined
      before = () => undefined
      other.delete(oldTopic, 't', 0)
      return undefined
    }
  }

  function createAnew(): void {
    folders.openOrCreate(newTopic, 't', 0, topicConfigOf({}), undefined).close()
  }

  it('are moved away for a topic made anew', () => {
    createAnew()
    expect(ownerOfFolder(disk, '/topics/t-0')).to.equal(newTopic)
    expect(ownerOfFolder(disk, `/topics/t-0.${oldTopic}-deleted`)).to.equal(oldTopic)
  })

  it('leave their place to the topic made anew', () => {
    moveAwayAtOpen()
    createAnew()
    expect(ownerOfFolder(disk, '/topics/t-0')).to.equal(newTopic)
  })

  it('are no free place when the disk refuses to tell', () => {
    before = (operation, at) => (operation === 'open' && at === path ? 'EIO' : undefined)
    expect(createAnew).to.throw(/EIO/)
  })

  describe('of a deleted topic, whose partition.metadata a power cut left empty', () => {
    function recoverWithoutOwner(): void {
      const file = disk.open(path, 'read-write')
      disk.truncate(file, 0)
      disk.close(file)
      const deletedTopics = [{ topicId: oldTopic, version: 1 }]
      const nothing = { brokers: [], topics: [], nextPartitionId: 1, nextProducerId: 0 }
      folders.deleteAgain(new MetadataImage({ version: 1, clusterId: 'c'.repeat(32), deletedTopics, ...nothing }))
    }

    it('are removed if they hold nothing', () => {
      recoverWithoutOwner()
      expect(disk.list('/topics')).to.deep.equal([])
    })

    it('stay if they hold a record', () => {
      const log = other.openOrCreate(oldTopic, 't', 0, topicConfigOf({}), undefined)
      const batch = makeBatch({ baseOffset: 0 })
      log.append([batch], 0)
      log.close()
      recoverWithoutOwner()
      expect(disk.sizeOf(`/topics/t-0/${'0'.repeat(20)}.log`)).to.equal(batch.length)
    })
  })
})
