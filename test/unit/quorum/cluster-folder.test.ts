/**
 * A data folder enters a cluster, and the power fails at each disk call in turn.
 * Runs on: the test process, with a disk in memory.
 */
import { expect } from 'chai'
import { copyIdOf } from '#core/cluster/placement/cluster-image.js'
import { encodeCommand } from '#core/cluster/metadata/metadata-command.js'
import { writeEnvelope } from '#core/cluster/metadata/metadata-envelope.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { ClusterFolder } from '#workers/metadata/cluster-folder.js'
import { openDataFolder } from '#workers/shared/data-folder.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'
import { clusterId, empty, founded, newTopic } from './brokers.js'

const identity = { brokerId: 0, clusterId: 'e'.repeat(32), lockToken: 't', endedLockTokens: ['t'] }

/** `enter` goes on from whatever state it finds. */
function cutEverywhere(enter: (folder: ClusterFolder) => void, check: (folder: ClusterFolder) => void): void {
  for (let cutAt = 1, wasCut = true; wasCut; cutAt++) {
    let callsLeft = -1
    const disk = new MemoryDisk({
      random: new Random(cutAt),
      fault: () => (--callsLeft === 0 ? 'power cut' : undefined),
    })
    openDataFolder(disk, '/data', identity).unlock()
    const first = new ClusterFolder(disk, '/data')
    callsLeft = cutAt
    try {
      enter(first)
    } catch (error) {
      if (!disk.powerIsOff) throw error
    }
    wasCut = disk.powerIsOff
    callsLeft = -1
    disk.cutPower()
    disk.restart()
    const second = new ClusterFolder(disk, '/data')
    enter(second)
    expect(second.facts).to.include({ state: 'member', raftId: copyIdOf(1, 0), storageId: first.facts.storageId })
    check(second)
    expect(() => openDataFolder(disk, '/data', identity)).to.throw('clusterPeers is not set')
  }
}

describe('a power cut at any disk call', () => {
  it('lets the founder finish', () => {
    cutEverywhere(
      (folder) => folder.facts.state === 'member' || folder.found([empty(0), empty(1), empty(2)], 1),
      (folder) => expect(MetadataImage.parse(folder.opened!.restored.snapshot.data).brokers).to.have.length(3),
    )
  })

  it('lets a joiner finish, with a commit index that its log holds', () => {
    const data = writeEnvelope({ brokerId: 0, runId: '1'.repeat(16), sequence: 1 }, encodeCommand(newTopic('t')))
    const entries = [{ index: 2, term: 2, type: 0, data }]
    const work = { snapshot: founded(), entries, hardState: { term: 2, vote: 0, commit: 2 } }
    cutEverywhere(
      (folder) => {
        if (folder.facts.state === 'empty') folder.join(clusterId, copyIdOf(1, 0))
        if (folder.facts.state === 'joining') folder.opened!.log.persist({ ...work, mustSync: true, messages: [] })
      },
      ({ facts, opened }) => {
        const { snapshot, hardState, entries: found } = opened!.restored
        expect(facts.clusterId).to.equal(clusterId)
        expect(hardState?.commit ?? 0).to.equal(snapshot.index + found.length)
      },
    )
  })
})
