/**
 * Identities and a freshly founded cluster, for the tests of this folder.
 * Runs on: the test process.
 */
import { copyIdOf } from '#core/cluster/placement/cluster-image.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { confStateOf, type RaftSnapshot } from '#core/cluster/metadata/raft/raft-types.js'
import type { Identity } from '#core/cluster/quorum/join-policy.js'
import { foundingSnapshot } from '#core/cluster/quorum/first-snapshot.js'

export const clusterId = 'c'.repeat(32)
export const noSnapshot = {
  index: 0,
  term: 0,
  confState: confStateOf([]),
  data: MetadataImage.empty(clusterId).encode(),
}

export function member(brokerId: number, changed: Partial<Identity> = {}): Identity {
  const place = { host: 'h', port: 1, peerAddress: `b${brokerId}:2`, rack: '', founders: 'b0:2,b1:2,b2:2' }
  const folder = { clusterId, storageId: `disk-${brokerId}`, raftId: copyIdOf(1, brokerId), generation: 0 }
  const program = { incarnation: 'first', release: '1.0.0', featureLevel: 9 }
  return { brokerId, state: 'member', ...place, ...folder, ...program, ...changed }
}

export function empty(brokerId: number, changed: Partial<Identity> = {}): Identity {
  return member(brokerId, { state: 'empty', raftId: 0, ...changed })
}

export function founded(size = 3, racks = ''): RaftSnapshot {
  const founders = Array.from({ length: size }, (_, id) => empty(id, { rack: racks[id] ?? '' }))
  return foundingSnapshot({ snapshot: noSnapshot, hardState: undefined, entries: [] }, 0, founders, 1)
}

export function newTopic(name: string) {
  const topicId = Buffer.from(name).toString('hex').padEnd(32, '0')
  return { type: 'createTopic', version: 1, name, topicId, partitions: 3, replicationFactor: 1, configs: {} } as const
}
