/**
 * Mistakes that the histories of the archive must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, which it puts back afterwards.
 */
import { EndingTransactions } from '#core/coordinators/transaction/ending-transactions.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { BatchLayout, correctMaxTimestamp, RecordBatchView } from '#core/storage/log/record-batch.js'
import { Replica } from '#core/storage/replica/replica.js'
import { ClusterCut } from '#workers/archive/cluster-cut.js'
import { Horizon } from '#workers/archive/horizon.js'
import { Leaps } from '#workers/archive/leaps.js'
import { Objects } from '#workers/archive/objects.js'
import { Ownership } from '#workers/archive/ownership.js'
import { PartitionUpload } from '#workers/archive/partition-upload.js'
import { PointWriter } from '#workers/archive/point-writer.js'
import { Regions } from '#workers/archive/regions.js'
import { Reserver } from '#workers/archive/reserver.js'
import { Rewriter } from '#workers/archive/rewriter.js'
import { Staging } from '#workers/archive/staging.js'
import { Standby } from '#workers/archive/standby.js'
import { StandbyTopics } from '#workers/archive/standby-topics.js'
import { Sweep } from '#workers/archive/sweep.js'
import { Takeover } from '#workers/archive/takeover.js'
import { Uploader } from '#workers/archive/uploader.js'
import { ArchivedEnds } from '#workers/archive/archived-ends.js'
import { ForkHolds } from '#workers/shard/fork-holds.js'
import { PartitionReads } from '#workers/shard/partition-reads.js'
import { ShardArchive } from '#workers/shard/shard-archive.js'
import { patchGetter } from '../canaries.js'
import { around } from '../sets/set-canaries.js'
import { ArchiveClients } from './archive-clients.js'
import { ModelShard } from './model-shard.js'
import { isCompacted } from './point-judge.js'

type Canary = () => () => void

const together =
  (...canaries: Canary[]): Canary =>
  () => {
    const takeOuts = canaries.map((canary) => canary())
    return () => {
      for (const takeOut of takeOuts.reverse()) takeOut()
    }
  }

function withCompactedEntries(catalog, change: (entry) => object) {
  const changed = ([id, topic]) => [
    id,
    isCompacted(topic) ? { ...topic, partitions: topic.partitions.map(change) } : topic,
  ]
  return catalog && { ...catalog, topics: new Map([...catalog.topics].map(changed)) }
}

const uploads: Readonly<Record<string, Canary>> = {
  'unsynced-records-are-uploaded': around(PartitionUpload, 'run', (upload, real, isOverdue) => {
    const { cut } = upload['partition']
    cut.end = cut.highWatermark
    return real(isOverdue)
  }),
  'lost-ends-are-not-noticed': around(PartitionUpload, 'hasDiverged', async () => false),
  'only-the-last-checksum-is-compared': around(PartitionUpload, 'isEndReplaced', async () => false),
  'uploads-are-not-read-back': around(Objects, 'putAs', (objects, _real, name, sealed) =>
    objects.store.put(name, sealed),
  ),
  'trimmed-before-the-note': around(Uploader, 'upload', async (uploader, real, call) => {
    const result = await real(call)
    const ends = result.partitions.flatMap(({ partitionId, patch }) =>
      patch ? [[partitionId, patch.chunkedEnd, -1]] : [],
    )
    uploader['host'].logs.tellEnds(ends)
    return result
  }),
  'noted-without-comparing': around(MetadataState, 'execute', (_state, real, command: object, index) =>
    real({ ...command, parent: undefined }, index),
  ),
  'old-uploads-are-accepted': around(Objects, 'put', (_objects, real, number: number, ...rest) =>
    real(Math.max(0, number - 20), ...rest),
  ),
  'old-copy-goes-on': around(Ownership, 'open', async (ownership, real) => {
    const { own } = ownership['archives']
    return real().catch(async (error) => {
      if (!error.remedy.includes('older copy')) throw error
      return { owner: await own.owner(), noted: await ownership['archives'].noted() }
    })
  }),
}

const cuts: Readonly<Record<string, Canary>> = {
  'markers-are-not-held': around(ClusterCut, 'coordinators', () => []),
  'markers-are-not-drained': around(EndingTransactions, 'reviewHold', (endings, real, steadyMs) => {
    const hold = endings['hold']
    hold?.onDrained?.(true)
    if (hold !== undefined) hold.onDrained = undefined
    return real(steadyMs)
  }),
  'hold-is-not-confirmed': around(ClusterCut, 'release', (_cut, real, id) => real(id).then(() => true)),
  'topics-are-whole-without-the-hold': around(PointWriter, 'factsOf', (_writer, real, ...args) => ({
    ...real(...args),
    hasTransacted: () => false,
  })),
  'groups-are-cut-last': around(ClusterCut, 'cut', (_cut, real, options) => real(options, 'records', 'groups')),
  'forks-are-not-held': around(ForkHolds, 'queueFor', () => undefined),
  'cut-at-the-stable-offset': around(PartitionUpload, 'run', (upload, real, isOverdue) => {
    const { cut } = upload['partition']
    cut.end = cut.highWatermark = Math.max(cut.stable, upload.entry.end)
    return real(isOverdue)
  }),
}

const tiersAndCompaction: Readonly<Record<string, Canary>> = {
  'local-start-passes-the-archive': around(
    ShardArchive,
    'allowedStart',
    (_archive, _real, _partition, wanted) => wanted,
  ),
  'local-start-is-reported': () =>
    patchGetter(Replica.prototype, 'visibleStart', function (this: Replica) {
      return this.logStartOffset
    }),
  'failed-read-is-out-of-range': around(PartitionReads, 'answerFromArchive', (_reads, real, port, ...rest) => {
    const { ARCHIVE_UNAVAILABLE, OFFSET_OUT_OF_RANGE } = errorTable
    const fetchNothing = (id, code, ...offsets) =>
      port.fetchNothing(id, code === ARCHIVE_UNAVAILABLE.code ? OFFSET_OUT_OF_RANGE.code : code, ...offsets)
    return real({ ...port, fetchNothing }, ...rest)
  }),
  'local-start-moves-first': around(ArchiveClients, 'moveArchiveStart', (clients, real, log, offset) => {
    const { time } = clients['cluster']
    log.trim(offset)
    time.after(time.random.between(1, 300), () => void time.attempt(() => real(log, offset)))
  }),
  'look-up-ignores-a-trim': around(ShardArchive, 'search', (_archive, real, partition: object, ...rest) =>
    real({ ...partition, logStartOffset: 0 }, ...rest),
  ),
  // The uploader would otherwise notice the pass, and begin the partition's entry again.
  'compaction-has-no-limit': together(
    around(ShardArchive, 'compactableEnd', () => Infinity),
    around(PartitionUpload, 'followStart', (upload, real) => {
      upload['partition'].cut.cleanOffset = 0
      return real()
    }),
  ),
  'compaction-reaches-the-tail': together(
    around(ArchivedEnds, 'follow', (_ends, real, catalog) =>
      real(withCompactedEntries(catalog, (entry) => ({ ...entry, chunkedEnd: entry.end }))),
    ),
    around(PartitionUpload, 'followStart', (upload, real) => {
      const { cut } = upload['partition']
      cut.cleanOffset = Math.min(cut.cleanOffset, upload.entry.chunkedEnd)
      return real()
    }),
  ),
  'a-part-is-rewritten': around(Rewriter, 'step', async (_rewriter, real, round, parent, partition, entry) => {
    const next = await real(round, parent, partition, entry)
    const [first] = entry.chunks
    if (next === entry || first === undefined) return next
    const rest = next.chunks.filter(({ endOffset }) => endOffset > first.endOffset)
    return { ...next, chunks: [first, ...rest] }
  }),
  'rewrite-spans-a-pass': together(
    around(ArchivedEnds, 'pause', () => undefined),
    around(ModelShard, 'cut', async (_shard, real, ...args) => ({ ...(await real(...args)), rewrites: 0 })),
  ),
}

const sweeps: Readonly<Record<string, Canary>> = {
  'horizon-follows-the-clock': around(Horizon, 'allowedMs', (horizon) => {
    const { clock, config } = horizon['host']
    return clock.trustedMs() - config.backupRetentionMs
  }),
  'only-the-oldest-point-is-marked': around(Sweep, 'mark', async (sweep, _real, { head }) => {
    for (const number of [head.horizon, ...Object.values(head.pins)]) {
      await sweep['markWhole']((await sweep['own'].link(head, number)).name)
    }
  }),
  'named-points-are-not-marked': around(Sweep, 'mark', (_sweep, real, { head, name }) =>
    real({ name, head: { ...head, pins: {} } }),
  ),
  'young-objects-are-swept': around(Sweep, 'isOld', () => true),
  'restore-does-not-hold-the-horizon': around(Horizon, 'next', (horizon, real, ...args) => {
    const host = horizon['host']
    const archive = { ...host.image().archive, restore: undefined }
    horizon['host'] = Object.create(host, { image: { value: () => ({ archive }) } })
    const next = real(...args)
    horizon['host'] = host
    return next
  }),
  // The next round still publishes the point.
  'swept-before-publishing': around(PointWriter, 'note', (writer, real, ...args) => {
    const { own } = writer['archives']
    own.publish = async () => undefined
    return real(...args).finally(() => delete own.publish)
  }),
  'owner-is-not-read': around(Ownership, 'checkOwner', () => undefined),
  'takeover-reads-before-it-claims': around(Takeover, 'run', async (takeover, real, planned, revision) => {
    const { own } = takeover['archives']
    own.requireLast = async () => planned.newest
    return real(planned, revision).finally(() => delete own.requireLast)
  }),
}

const copies: Readonly<Record<string, Canary>> = {
  'restore-does-not-leap': around(Leaps, 'of', async (_leaps, real, source, name) => ({
    ...(await real(source, name)),
    ends: source.partitions.map(({ end }) => end),
  })),
  'restore-reserves-nothing': around(Reserver, 'forRestore', async () => undefined),
  'streams-keep-their-generation': around(Leaps, 'of', async (_leaps, real, ...args) => ({
    ...(await real(...args)),
    isLossy: false,
  })),
  'producer-ids-are-kept': around(ModelShard, 'append', (_shard, real, partitionId, batches) => {
    for (const { bytes, view, position, recordCount, maxTimestamp } of batches.map((one) => new RecordBatchView(one))) {
      if (recordCount > 0) view.setBigInt64(position + BatchLayout.producerIdAt, 7n)
      correctMaxTimestamp(bytes, view, position, maxTimestamp)
    }
    return real(partitionId, batches)
  }),
  'standby-jumps-over-a-rewrite': around(StandbyTopics, 'copyOf', (_topics, real, source, ends) =>
    real({ ...source, partitions: source.partitions.map((entry) => ({ ...entry, rewritten: undefined })) }, ends),
  ),
  'promotion-does-not-leap': around(Standby, 'leapsSince', () => 0),
  'staged-copies-are-cleared-early': around(Staging, 'stage', async (staging, real, ...args) => {
    const catalog = await real(...args)
    await staging.clear({ ...catalog, topics: new Map() })
    return catalog
  }),
  'open-transactions-outlast-a-switch': around(ClusterCut, 'hold', (_cut, real, id) => real(id, false)),
  'first-closed-point-is-the-last': around(PointWriter, 'commit', (_writer, real, round, options) =>
    real({ ...round, wasClosed: round.region.role === 'fenced' }, options),
  ),
  'successor-has-old-metadata': around(ModelShard, 'announceImage', () => undefined),
  'rejoin-recreates-nothing': around(Regions, 'rejoin', (regions, real) => {
    const host = regions['host']
    const change = (command) => (command.type === 'markTopic' ? Promise.resolve() : host.change(command))
    regions['host'] = Object.create(host, { change: { value: change } })
    return real().finally(() => (regions['host'] = host))
  }),
  'rejoin-names-no-point': around(Regions, 'planRejoin', async (_regions, real) => {
    const planned = await real()
    return { ...planned, plan: { ...planned.plan, pointName: 'other' } }
  }),
}

/** Each puts its mistake in, and returns what takes it out. */
export const archiveCanaries = { ...uploads, ...cuts, ...tiersAndCompaction, ...sweeps, ...copies }

export const mistakeCanaries: Readonly<Record<string, Canary>> = {
  'promotion-gives-no-notice': around(Regions, 'announcePromotion', async () => undefined),
  'promotion-ignores-reservations': around(Standby, 'learnReservations', async () => false),
  'takeover-makes-a-primary': around(Takeover, 'planRole', async (_takeover, _real, _request, { head }) => ({
    region: { role: 'primary', term: head.region.term, peerId: head.region.peerId },
    warnings: [],
  })),
}
