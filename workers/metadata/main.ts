/**
 * The metadata worker's thread: cluster metadata by raft. Its event loop runs; its disk writes are small and synced.
 * Runs on: the metadata worker. Touches: data/metadata, its port to main. Never: partitions, sockets of clients.
 */
import { getRandomValues, randomBytes } from 'node:crypto'
import { parentPort } from 'node:worker_threads'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { FromMetadata, MetadataSettings, ToMetadata } from '#core/cluster/metadata/metadata-control.js'
import { MetadataNode } from '#core/cluster/metadata/metadata-node.js'
import { RaftInstance, type RaftHost } from '#core/cluster/metadata/raft/raft-instance.js'
import { openBrokerClock } from '../shared/broker-clock.js'
import { holdsTopics, openDataFolder, type OpenDataFolder } from '../shared/data-folder.js'
import { type Disk, loadDisk } from '../shared/disk.js'
import { lockRenewalMs } from '../shared/folder-lock.js'
import { fenceDisk } from '../shared/lock-fence.js'
import { waitForDescriptors } from '../shared/wait-for-descriptors.js'
import { ClockFile } from './clock-file.js'
import { MetadataLog } from './metadata-log.js'
import { MetadataLoop } from './metadata-loop.js'
import type { QuorumAdapter } from './quorum-adapter.js'
import { loadRaftModule } from '../shared/raft-module.js'

/** Raft's tick. Heartbeats are sent every tick, and elections start after 10 to 20 ticks. */
const tickMs = 100

assert(parentPort !== null, 'the metadata worker runs as a worker')
const port = parentPort
let timer: NodeJS.Timeout | undefined
let lockTimer: NodeJS.Timeout | undefined
let ended = false
let dataFolder: OpenDataFolder | undefined
let clockFile: ClockFile | undefined
let loop: MetadataLoop | undefined
let quorum: QuorumAdapter | undefined
let isRunScheduled = false
let usualTickMs = tickMs
let timerMs = 0

function say(message: FromMetadata): void {
  port.postMessage(message)
}

/** Reports a fatal error and ends the thread, which can no longer vote or apply entries. */
function die(error: unknown): void {
  if (ended) return
  const { code, message, remedy } = StreamBusError.from(error)
  say({ kind: 'fatal', code, message, remedy })
  end()
}

function end(): void {
  ended = true
  clearInterval(timer)
  clearInterval(lockTimer)
  quorum?.close()
  dataFolder?.unlock()
  port.close()
}

const levels = ['debug', 'info', 'warn', 'error'] as const

const host: RaftHost = {
  nowMs: () => performance.now(),
  fillRandom: (into) => void getRandomValues(into),
  fillElectionRandom: (into) => void getRandomValues(into),
  write: (text) => say({ kind: 'log', level: 'error', message: `raft: ${text}` }),
  log: (_nodeId, level, text) => say({ kind: 'log', level: levels[level] ?? 'error', message: `raft: ${text}` }),
}

/** Opens the loop of a standalone broker. */
function openLoop(disk: Disk, settings: MetadataSettings, { clusterId }: OpenDataFolder): MetadataLoop {
  const { brokerId } = settings
  const runId = randomBytes(8).toString('hex')
  const folder = `${settings.dataFolder}/metadata`
  const opened = MetadataLog.open({
    disk,
    folder,
    clusterId,
    brokerId,
    crc: crc32cOf,
    runId,
    mustExist: holdsTopics(disk, settings.dataFolder),
  })
  if (opened.wasTorn) {
    say({ kind: 'log', level: 'info', message: `${folder}: the last write was cut off; nothing in it was answered` })
  }
  const node = new MetadataNode({ instance: raft(), brokerId, runId, restored: opened.restored })
  return new MetadataLoop(node, opened.log, say)
}

/**
 * Creates the raft instance before its use is known, because that is half of this thread's start-up work. Any error is
 * thrown later, on first use.
 */
function makeRaft(): () => RaftInstance {
  try {
    const instance = new RaftInstance(loadRaftModule(), host)
    return () => instance
  } catch (error) {
    return () => {
      throw error
    }
  }
}

function guarded(act: () => void): void {
  if (ended) return
  try {
    act()
    setTimer()
  } catch (error) {
    die(error)
  }
}

/** Restarts the timer whenever the quorum goes quiet or wakes up. */
function setTimer(): void {
  const wantedMs = loop?.quietMs ?? usualTickMs
  if (ended || loop === undefined || wantedMs === timerMs) return
  timerMs = wantedMs
  clearInterval(timer)
  timer = setInterval(() => guarded(() => loop!.tick()), wantedMs)
}

/** Proposals and messages that arrive in one turn of the event loop share one synced write. */
function work(act: () => void): void {
  guarded(act)
  if (isRunScheduled) return
  isRunScheduled = true
  setImmediate(() => {
    isRunScheduled = false
    guarded(() => loop?.run())
  })
}

function begin(opened: MetadataLoop, intervalMs: number): void {
  loop = opened
  usualTickMs = intervalMs
  opened.run()
  setTimer()
}

function stop(): void {
  loop?.stop()
  clockFile?.save()
  dataFolder?.unlock()
  dataFolder = undefined
  say({ kind: 'stopped' })
  end()
}

/** A broker that has lost its lock must exit, even if nobody writes to it. */
function keepLock(disk: Disk): void {
  disk.fence?.()
  dataFolder?.renew()
  clockFile?.step()
}

async function open(settings: MetadataSettings): Promise<void> {
  const disk = await loadDisk(settings)
  const inCluster = settings.cluster === undefined ? undefined : await import('./quorum-adapter.js')
  if (ended) return
  // Lock the folder before reading anything in it.
  dataFolder = openDataFolder(disk, settings.dataFolder, settings)
  fenceDisk(disk, settings.dataFolder)
  const log = (level: 'info' | 'warn', message: string): void => say({ kind: 'log', level, message })
  clockFile = settings.clock && new ClockFile({ ...settings, disk, clock: openBrokerClock(settings.clock), log })
  lockTimer = setInterval(() => guarded(() => keepLock(disk)), lockRenewalMs)
  if (inCluster === undefined) begin(openLoop(disk, settings, dataFolder), tickMs)
  else quorum = new inCluster.QuorumAdapter(disk, settings, { instance: raft(), say, begin, work })
  waitForDescriptors(disk, (message) => say({ kind: 'log', level: 'warn', message }))
}

/** The first message is `open`. The main thread proposes nothing until this thread is ready. */
function take(message: ToMetadata): void {
  if (message.kind === 'open') open(message.settings).catch(die)
  else if (message.kind === 'ping') say({ kind: 'pong', token: message.token })
  else if (message.kind === 'stop') stop()
  else if (message.kind === 'quorum') work(() => quorum!.take(message.message))
  else work(() => loop!.take(message))
}

const raft = makeRaft()
port.once('message', ({ kind }: ToMetadata) =>
  assert(kind === 'open' || kind === 'stop', 'main names the folder first'),
)
port.on('message', (message: ToMetadata) => guarded(() => take(message)))
