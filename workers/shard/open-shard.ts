/**
 * Puts a shard together: journal file and memory, settler, ports, partitions.
 * Runs on: shard worker, at its start, after recovery emptied the journals. Touches: the journal file, partitions.
 */
import { assert } from '#core/base/errors/assert.js'
import type { Crc32c, RunId } from '#core/storage/journal/commit-format.js'
import { ringFilePosition } from '#core/storage/journal/superblock.js'
import type { ShardSettings } from '#core/threads/mailbox/control.js'
import { DeletionProgress } from '#core/threads/mailbox/deletion-progress.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { Disk } from '../shared/disk.js'
import { Journal } from '../shared/journal.js'
import { createJournalFile, filledBytes, folderOf, loadSuperblock } from '../shared/journal-file.js'
import { decodeRecoveryPoints, partitionKey, type RecoveryPoints } from '../shared/recovery-point.js'
import { OpenFiles } from '../shared/segmented-log/open-files.js'
import { readWhole } from '../shared/segmented-log/replaced-files.js'
import { PurgeTracker } from './purge-tracker.js'
import { coordinatorMachines } from './coordinator-machines.js'
import type { MachineMakers } from './coordinators.js'
import type { Partition } from './partition.js'
import { Placement } from './placement.js'
import { ReplyPort } from './reply-port.js'
import { Reporter } from './sets/reporter.js'
import type { Replication } from './sets/set-context.js'
import { ProducerWaits } from './producer-waits.js'
import type { BackgroundPort } from './sets/cold-pulls.js'
import { Settler } from './settler.js'
import { Shard } from './shard.js'
import { ShardMetrics } from './shard-metrics.js'
import { SyncPort } from './sync-port.js'

/**
 * Opening a partition replays the headers of the batches since its last snapshot. All partitions together have at most
 * this many journals' worth, however many they are. On a cold read, one header per 64 KiB costs as much as reading all
 * 64 KiB (measured: 0.12 ms).
 */
const maxReplayJournals = 8
/**
 * Opening this many takes a tenth of a second. Damage in them fails the start; damage in the others takes the shard
 * offline.
 */
const maxOpenedAtOnce = 256

export interface OpenShardOptions {
  readonly settings: ShardSettings
  readonly disk: Disk
  readonly crc: Crc32c
  readonly runId: RunId
  readonly image: MetadataImage
  readonly journalBytes: number
  /** Without it, nothing gives way, and the shard reads segments for other copies itself. */
  readonly background?: BackgroundPort | undefined
  /** The bytes whose headers the next start may replay. Defaults to eight journals' worth. */
  readonly maxReplayBytes?: number
  /** How many partitions are opened before the first turn; tests choose fewer. */
  readonly maxOpenedAtOnce?: number
  /** Called when the sync thread is first needed. */
  readonly onFirstSync?: () => void
  /** The coordinators that the shard runs. Tests supply their own. */
  readonly machines?: MachineMakers
  /** Set only in a cluster. */
  readonly replication?: Replication | undefined
  readonly log?: (level: 'info' | 'warn' | 'error', message: string) => void
}

export interface OpenedShard {
  readonly shard: Shard
  readonly placement: Placement
  readonly purgeTracker: PurgeTracker
  /** Set only in a cluster. */
  readonly reporter: Reporter | undefined
  /** The open files of the shard's partitions. */
  readonly files: OpenFiles
  readonly commitLatencyMs: number
}

export function openShard(options: OpenShardOptions): OpenedShard {
  const { settings, disk, crc, replication, image, log = () => undefined } = options
  assert((image.cluster === undefined) === (replication === undefined), 'a shard is only half in a cluster')
  disk.appendsDirectly = settings.config.directSegments
  disk.freesInBackground = true
  const journals = `${settings.dataFolder}/journals`
  const path = `${journals}/shard-${settings.shard}.journal`
  const points = readRecoveryPoints(disk, `${journals}/recovery-point`, crc)
  const journal = openJournal(options, path)
  const filled = filledBytes(disk, path)
  const commitLatencyMs = measureCommit(disk, journal, path, filled)
  const volatileRing = new Journal({
    store: undefined,
    crc,
    memory: settings.volatileMemory,
    positions: settings.volatilePositions,
    shape: settings.volatileShape,
  })
  const syncPort = new SyncPort(
    settings.syncRequests,
    settings.syncReplies,
    settings.syncDoorbell,
    options.onFirstSync ?? (() => undefined),
  )
  const partitions = new Map<number, Partition>()
  const files = new OpenFiles(settings.maxOpenFiles)
  const settler = new Settler({
    maxUnsyncedLogs: files.maxUnsyncedLogs,
    disk,
    journal,
    syncPort,
    crc,
    partitions,
    recoveryPointPath: `${journals}/shard-${settings.shard}.recovery-point`,
    startBytes: Math.floor((journal.lapBytes * settings.config.settleStartPercent) / 100),
    bytesInFlight: settings.config.settleBytesInFlight,
    maxReplayBytes: options.maxReplayBytes ?? journal.lapBytes * maxReplayJournals,
  })
  const { background } = options
  const shard = new Shard({
    disk,
    dataFolder: settings.dataFolder,
    journal,
    volatileRing,
    settler,
    syncPort,
    partitions,
    board: settings.board,
    ports: settings.frontEnds.map((pair) => new ReplyPort(pair)),
    metrics: new ShardMetrics(settings.metrics, journal.lapBytes, background && new ProducerWaits(background.budget)),
    shardCount: settings.shardCount,
    appendCounter: settings.appendCounter,
    rewriteCounter: settings.rewriteCounter,
    diskReserveBytes: settings.config.diskReserveBytes,
    journalFilledBytes: filled,
    mayBypassJournal: settings.config.journalBypass && replication === undefined,
    heapBytes: settings.config.shardHeapBytes,
    machines: options.machines ?? coordinatorMachines(settings.config, (text) => log('warn', text)),
    sets: replication && {
      replication,
      settings,
      image,
      background,
      points: points.sets,
      logError: (text) => log('error', text),
    },
    log,
  })
  const placement = new Placement({
    disk,
    shard: settings.shard,
    shardCount: settings.shardCount,
    deletions: new DeletionProgress(settings.deletionProgress),
    topicsFolder: `${settings.dataFolder}/topics`,
    files,
    maxOpenedAtOnce: options.maxOpenedAtOnce ?? maxOpenedAtOnce,
    recoveryPoints: new Map(points.partitions.map((point) => [partitionKey(point.topicId, point.partition), point])),
  })
  placement.start(options.image, shard)
  const purgeTracker = new PurgeTracker(shard, settings.clearAfterMs)
  purgeTracker.applied(options.image)
  const reporter = replication && new Reporter(settings.shard, shard, placement)
  return { shard, placement, purgeTracker, reporter, files, commitLatencyMs }
}

/** Recovery has emptied the journal, so it can be replaced if its size differs. */
function openJournal(options: OpenShardOptions, path: string): Journal {
  const { settings, disk, crc, runId } = options
  const identity = { clusterId: settings.clusterId, brokerId: settings.config.brokerId, journal: settings.shard }
  let superblock = disk.exists(path) ? loadWhole(disk, path, identity, crc) : undefined
  // Only an empty journal may be replaced: recovery came first.
  assert(superblock === undefined || superblock.clean, 'a shard starts on a journal that is not recovered')
  if (superblock === undefined || superblock.capacityBytes !== options.journalBytes) {
    superblock = createJournalFile(disk, path, identity, options.journalBytes, newRunBefore(runId), crc)
  } else {
    // The process that created the file may have died before syncing its name. A power cut would then lose everything
    // written here.
    disk.syncFolder(folderOf(path))
  }
  return new Journal({
    crc,
    memory: settings.journalMemory,
    positions: settings.journalPositions,
    shape: settings.journalShape,
    store: { disk, path, superblock, runId, isDirect: settings.config.directJournal },
  })
}

/** Returns any id other than the run's, because the file is created before the run begins. */
function newRunBefore(runId: RunId): RunId {
  return runId === '0'.repeat(16) ? '1'.repeat(16) : '0'.repeat(16)
}

function loadWhole(disk: Disk, path: string, identity: { clusterId: string; brokerId: number }, crc: Crc32c) {
  const file = disk.open(path, 'read')
  try {
    return loadSuperblock(disk, file, path, identity, crc)
  } finally {
    disk.close(file)
  }
}

const measuredCommits = 7
const blockBytes = 4096

/**
 * Returns the median time of a synced 4 KiB write, in ms, where the first commit will go. It writes zeros, which no
 * commit begins with.
 */
function measureCommit(disk: Disk, journal: Journal, path: string, filled: number): number {
  const at = journal.indexOf(journal.committedPosition)
  if (at + blockBytes > filled) return Number.NaN
  const file = disk.open(path, 'durable-write')
  const times: number[] = []
  try {
    for (let index = 0; index < measuredCommits; index++) {
      const started = performance.now()
      disk.write(file, new Uint8Array(blockBytes), ringFilePosition + at)
      times.push(performance.now() - started)
    }
  } finally {
    disk.close(file)
  }
  return times.sort((one, other) => one - other)[measuredCommits >> 1]!
}

function readRecoveryPoints(disk: Disk, path: string, crc: Crc32c): RecoveryPoints {
  return disk.exists(path) ? decodeRecoveryPoints(readWhole(disk, path), path, crc) : { partitions: [], sets: [] }
}
