/**
 * One of the three shards of a rehearsal. It shares nothing with the real shard but the raft module.
 * Runs on: shard worker. Touches: its own memory.
 */
import { copyIdOf } from '#core/cluster/placement/cluster-image.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { journalPositionsBytes } from '#core/storage/journal/journal-reader.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { createAppendCounter } from '#core/threads/mailbox/append-counter.js'
import type { RingPair, ShardSettings } from '#core/threads/mailbox/control.js'
import { createDeletionProgress } from '#core/threads/mailbox/deletion-progress.js'
import { createBoard } from '#core/threads/mailbox/partition-board.js'
import { PeerFrame } from '#core/threads/mailbox/peer-frames.js'
import { SyncReply, SyncRequest } from '#core/threads/mailbox/sync-frames.js'
import { createMetricsMemory } from '#core/threads/metrics/shared-metrics.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { openBackgroundBudget } from '../../shared/background-budget.js'
import { openShard } from '../open-shard.js'
import { PeerPort } from '../sets/peer-port.js'
import type { Replication } from '../sets/set-context.js'
import type { Shard } from '../shard.js'
import { createNullDisk } from './null-disk.js'

export const scratchBrokers = [0, 1, 2]
const journalBytes = 1 << 20
const ringBytes = 128 << 10
const [scratchId, storageId] = ['5c'.repeat(16), 'scratch']

export class ScratchCopy {
  readonly shard: Shard
  readonly frontEnd: RingPair
  private readonly brokerId: number
  private readonly syncRequests: RingConsumer
  private readonly syncReplies: RingProducer
  private readonly outgoing: RingConsumer
  private readonly incoming: RingProducer

  constructor(
    brokerId: number,
    config: ShardSettings['config'],
    { raft, clockMs }: Pick<Replication, 'raft' | 'clockMs'>,
  ) {
    const settings = scratchSettings({ ...config, brokerId })
    const { doorbell } = settings
    const [toPeers, fromPeers] = [createRing(ringBytes), createRing(ringBytes)]
    const network = new PeerPort({ toPeers, fromPeers, shardDoorbell: doorbell, peerDoorbell: doorbell }, settings)
    const replication = { raft, smallestJournalBytes: journalBytes, largestBatchBytes: ringBytes, network, clockMs }
    const background = { budget: openBackgroundBudget(undefined), readPull: () => undefined }
    const disk = createNullDisk()
    const start = { crc: crc32cOf, runId: scratchId.slice(16), image: scratchImage(), journalBytes }
    this.shard = openShard({ settings, disk, replication, background, ...start }).shard
    this.syncRequests = new RingConsumer(settings.syncRequests)
    this.syncReplies = new RingProducer(settings.syncReplies)
    this.brokerId = brokerId
    this.frontEnd = settings.frontEnds[0]!
    this.outgoing = new RingConsumer(toPeers)
    this.incoming = new RingProducer(fromPeers)
  }

  /** Also does the work of the sync thread and of the peer worker. */
  turn(steadyMs: number, copies: readonly ScratchCopy[]): void {
    const { shard, outgoing } = this
    if (!shard.hasWork() && steadyMs < shard.nextDeadlineMs) return
    shard.turn(Date.now(), steadyMs)
    this.confirmSyncs()
    for (; outgoing.next(); outgoing.release()) {
      const { bodyPosition: start, bodyBytes } = outgoing
      const { incoming } = copies[outgoing.view.getUint32(start + PeerFrame.brokerAt, true)]!
      const at = incoming.claim(outgoing.type, bodyBytes)
      if (at < 0) continue
      incoming.bytes.set(outgoing.bytes.subarray(start, start + bodyBytes), at)
      incoming.view.setUint32(at + PeerFrame.brokerAt, this.brokerId, true)
      incoming.publish()
    }
  }

  private confirmSyncs(): void {
    for (const { syncRequests: requests, syncReplies: replies } = this; requests.next(); requests.release()) {
      const token = requests.view.getUint32(requests.bodyPosition + SyncRequest.tokenAt, true)
      const at = replies.claim(requests.type, SyncReply.sizeBytes)
      replies.bytes.fill(0, at, at + SyncReply.sizeBytes)
      replies.view.setUint32(at + SyncReply.tokenAt, token, true)
      replies.publish()
    }
  }
}

function scratchSettings(config: ShardSettings['config']): ShardSettings {
  const doorbell = createDoorbell()
  return {
    kind: 'shard',
    config,
    // No file system accepts this name.
    dataFolder: '/\0',
    clusterId: scratchId,
    storageId,
    diskModule: undefined,
    shard: 0,
    shardCount: 1,
    doorbell,
    journalMemory: new SharedArrayBuffer(journalBytes),
    journalPositions: new SharedArrayBuffer(journalPositionsBytes),
    volatileMemory: new SharedArrayBuffer(journalBytes),
    volatilePositions: new SharedArrayBuffer(journalPositionsBytes),
    metrics: createMetricsMemory('shard'),
    board: createBoard(1),
    frontEnds: [{ requests: createRing(ringBytes), replies: createRing(ringBytes), doorbell }],
    appendCounter: createAppendCounter(),
    deletionProgress: createDeletionProgress(1),
    syncRequests: createRing(ringBytes),
    syncReplies: createRing(ringBytes),
    syncDoorbell: doorbell,
    core: undefined,
    clearAfterMs: 60_000,
  }
}

/** One partition with three copies. It is encoded and parsed, so that its objects have the shapes of real ones. */
function scratchImage(): MetadataImage {
  const founders = scratchBrokers.map((brokerId) => copyIdOf(brokerId + 1, brokerId))
  const members = founders.map((raftId) => ({ raftId, storageId, state: 'voting' }) as const)
  const set = { setId: 0, slot: 0, replicationFactor: 3, members, founders, recoveredVersion: 0, preferredLeader: 0 }
  const partition = { partition: 0, partitionId: 0, setId: 0, leader: -1, leaderEpoch: 0, replicas: [], isr: [] }
  const image = new MetadataImage({
    version: 1,
    clusterId: scratchId,
    cluster: { slotCount: 1, featureLevel: 3, placementVersion: 1, nextCopyNumber: 4, sets: [set] },
    brokers: [],
    topics: [{ topicId: scratchId, name: 'scratch', configs: {}, partitions: [partition] }],
    deletedTopics: [],
    nextPartitionId: 1,
    nextProducerId: 1,
  })
  return MetadataImage.parse(image.encode())
}
