/**
 * Runs a shard's thread from start to end, a step at a time. The caller sleeps between steps, so that a test can drive
 * many shards in one thread.
 * Runs on: shard worker. Touches: its journal and partitions, its port.
 *
 *   waiting (the first one makes a folder ready that was closed cleanly) -> running -> stopping -> ended
 */
import { randomBytes } from 'node:crypto'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { assert } from '#core/base/errors/assert.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { FromShard, FrontEndChange, ShardSettings, ToShard } from '#core/threads/mailbox/control.js'
import { decodeChanges, type MetadataChange } from '#core/cluster/metadata/metadata-change.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { openBackgroundBudget } from '../shared/background-budget.js'
import type { Disk } from '../shared/disk.js'
import { isClosedCleanly, recoverDataFolder } from '../shared/recovery.js'
import { ended, type ThreadPort } from '../shared/thread-port.js'
import { fenceDisk } from '../shared/lock-fence.js'
import { waitForDescriptors } from '../shared/wait-for-descriptors.js'
import { PeriodicTasks, type ThreadTuning } from './periodic-tasks.js'
import { openShard, type OpenedShard } from './open-shard.js'
import { Rehearsal } from './rehearsal/rehearsal.js'
import { Rehearser } from './rehearsal/rehearser.js'
import { ReplyPort } from './reply-port.js'
import type { Replication } from './sets/set-context.js'
import type { ShardLinks } from './sets/shard-links.js'
import type { ShardSockets, SocketRings } from './sockets/shard-sockets.js'

const controlIntervalMs = 5
const longestSleepMs = 1000
const placementPollMs = 2
const stopPollMs = 100

type Start = Extract<ToShard, { kind: 'start' }>

interface Running {
  readonly opened: OpenedShard
  readonly periodicTasks: PeriodicTasks
  readonly rehearser: Rehearser | undefined
  isOfflineReported: boolean
  nextControlMs: number
  image: MetadataImage
  /**
   * True if the image isn't fully applied yet, because there is much to do or another shard's deletions are pending.
   */
  isBehind: boolean
  /** Changes were missed, and the whole image is on its way. */
  needsImage: boolean
}

export class ShardThread {
  readonly doorbell: Doorbell
  /** Set by a caller that runs the event loop while `hasSockets`. */
  openSockets: ((rings: SocketRings) => ShardSockets) | undefined
  sockets: ShardSockets | undefined
  readonly links: ShardLinks | undefined
  readonly settings: ShardSettings
  private readonly disk: Disk
  private readonly port: ThreadPort<ToShard, FromShard>
  private readonly tuning: ThreadTuning
  private readonly replication: Replication | undefined
  private running: Running | undefined
  private isStopping = false
  /** True if the metadata changed after the starting image was taken, but before the shard started. */
  private hasMissedChanges = false
  /** The ports of front ends that were added after the shard. */
  private readonly laterPorts = new Map<number, ReplyPort>()

  constructor(
    settings: ShardSettings,
    disk: Disk,
    port: ThreadPort<ToShard, FromShard>,
    tuning: ThreadTuning,
    replication?: Replication,
  ) {
    this.replication = replication
    this.links = replication?.network.links
    this.settings = settings
    this.disk = disk
    this.port = port
    this.tuning = tuning
    this.doorbell = new Doorbell(settings.doorbell)
  }

  /**
   * Does the pending work. Returns how many ms the thread may sleep on its doorbell, which is then parked. Returns 0 to
   * continue at once, or `ended` when the shard is done. Throws if the thread can't continue.
   */
  step(): number {
    if (this.running === undefined) return this.wait()
    return this.isStopping ? this.stop(this.running) : this.run(this.running)
  }

  get hasSockets(): boolean {
    return this.sockets?.isEmpty === false || this.links?.isEmpty === false
  }

  /** Set if the step has paused before the sync of this segment. The next step finishes the turn. */
  get unsyncedPath(): string | undefined {
    return this.running?.opened.shard.commit.unsyncedPath
  }

  get hasRequests(): boolean {
    return this.running?.opened.shard.adapter.hasRequests === true
  }

  takeOffline(error: unknown): void {
    this.running?.opened.shard.takeOffline(error)
  }

  /** Records how long the thread slept after a step. */
  slept(durationMs: number): void {
    this.running?.opened.shard.metrics.slept(durationMs)
  }

  /** Records a garbage collection pause. */
  collected(pauseMs: number): void {
    this.running?.opened.shard.metrics.collected(pauseMs)
  }

  /** Waits for the message that starts the shard. */
  private wait(): number {
    this.doorbell.park()
    const message = this.port.receive()
    if (message?.kind === 'start') this.start(message)
    else if (message?.kind === 'stop') return ended
    else if (message?.kind === 'recover') this.recover(message)
    else if (message === undefined) return Number.POSITIVE_INFINITY
    else this.hasMissedChanges = true
    return 0
  }

  private recover({ clusterId, image }: Extract<ToShard, { kind: 'recover' }>): void {
    this.doorbell.unpark()
    fenceDisk(this.disk, this.settings.dataFolder)
    const ofFolder = { ...this.settings, clusterId }
    const isShort = isClosedCleanly(this.disk, ofFolder, crc32cOf)
    const report = isShort ? recoverDataFolder(this.disk, ofFolder, image, crc32cOf) : undefined
    this.port.say({ kind: 'recovered', report })
  }

  private start({ clusterId, image: bytes }: Start): void {
    const { settings, disk, port } = this
    const image = MetadataImage.parse(new Uint8Array(bytes))
    fenceDisk(disk, settings.dataFolder)
    const opened = openShard({
      onFirstSync: () => port.say({ kind: 'needSync' }),
      log: (level, message) => port.say({ kind: 'log', level, message }),
      settings: { ...settings, clusterId },
      disk,
      crc: crc32cOf,
      runId: randomBytes(8).toString('hex'),
      image,
      replication: this.replication,
      background: settings.backgroundBudget && {
        budget: openBackgroundBudget(settings.backgroundBudget),
        readPull: (request) => port.say({ kind: 'readPull', shard: settings.shard, ...request }),
      },
      journalBytes: settings.journalMemory.byteLength,
    })
    if (settings.config.archiveUrl !== '') opened.shard.archive.send = (question) => port.say(question)
    port.say({ kind: 'ready', commitLatencyMs: opened.commitLatencyMs })
    port.say({ kind: 'applied', version: image.version })
    const warn = (message: string): void => port.say({ kind: 'log', level: 'warn', message })
    waitForDescriptors(disk, warn)
    const periodicTasks = new PeriodicTasks(opened, settings, this.tuning, port)
    const running = {
      opened,
      periodicTasks,
      rehearser: this.rehearserFor(opened),
      image,
      isOfflineReported: false,
      nextControlMs: 0,
      isBehind: false,
      needsImage: false,
    }
    this.running = running
    if (this.hasMissedChanges) this.askForImage(running)
  }

  private rehearserFor({ shard: { sets } }: OpenedShard): Rehearser | undefined {
    const { config } = this.settings
    if (sets === undefined) return undefined
    return new Rehearser({
      brokerId: config.brokerId,
      sets: sets.byId,
      begin: () => new Rehearsal(config, this.replication!),
      log: (level, message) => this.port.say({ kind: 'log', level, message }),
    })
  }

  private run(running: Running): number {
    const { shard } = running.opened
    const nowMs = performance.now()
    const isResumed = this.unsyncedPath !== undefined
    const hadWork = isResumed || shard.beginTurn(running.periodicTasks.clock.timeMs(), nowMs)
    if (!isResumed && this.unsyncedPath !== undefined && this.hasSockets) return 0
    const worked = shard.finishTurn() || hadWork
    this.reportCleared(running.opened, nowMs)
    running.periodicTasks.run(nowMs)
    if (running.isBehind) this.place(running, [])
    this.reportOffline(running)
    const report = running.opened.reporter?.step(nowMs)
    if (report !== undefined) this.port.say({ kind: 'report', report })
    // A busy shard polls its port periodically instead of every turn.
    if (worked && nowMs < running.nextControlMs && shard.sets?.coldPulls?.isReading !== true) return 0
    running.nextControlMs = nowMs + controlIntervalMs
    this.doorbell.park()
    const message = this.port.receive()
    if (message !== undefined) this.obey(message, running)
    else if (!worked && !shard.hasWork()) {
      const reportMs = running.opened.reporter?.nextMs ?? Number.POSITIVE_INFINITY
      const rehearsalMs = running.rehearser?.step() ?? Number.POSITIVE_INFINITY
      const wakeMs = Math.min(
        shard.nextDeadlineMs,
        running.periodicTasks.nextMs,
        reportMs,
        rehearsalMs,
        nowMs + longestSleepMs,
      )
      const maxMs = running.isBehind ? placementPollMs : longestSleepMs
      const sleepMs = Math.min(maxMs, wakeMs - performance.now())
      if (sleepMs > 0) return sleepMs
    }
    this.doorbell.unpark()
    return 0
  }

  private reportCleared({ purgeTracker }: OpenedShard, nowMs: number): void {
    const version = purgeTracker.step(nowMs)
    if (version !== undefined) this.port.say({ kind: 'cleared', version })
  }

  private reportOffline(running: Running): void {
    const { failure } = running.opened.shard
    if (failure === undefined || running.isOfflineReported) return
    running.isOfflineReported = true
    running.opened.shard.gate.reserve.counter.noteOfflineShard()
    const { code, message, remedy } = failure
    this.port.say({ kind: 'offline', code, message, remedy })
  }

  private obey(message: ToShard, running: Running): void {
    const { opened, periodicTasks } = running
    const { shard } = opened
    switch (message.kind) {
      case 'stop':
        this.isStopping = true
        return shard.beginStop()
      case 'ping':
        return this.port.say({ kind: 'pong', token: message.token })
      case 'staged':
      case 'compacted':
      case 'compactionFailed':
        return periodicTasks.compactor.receive(message)
      case 'needs':
        return periodicTasks.followNeeds(message.report, performance.now())
      case 'primaryHold':
        return void shard.coordinators.holds.ofPrimary.set(message.partitionId, message.hold)
      case 'archivedEnds':
      case 'chunkCached':
      case 'chunkEvicted':
      case 'archiveEnded':
      case 'archiveAnswer':
        return shard.archive.receive(message)
      case 'pullRead':
        return shard.sets!.coldPulls!.finish(message)
      case 'handOver':
        return shard.sets?.handOver()
      case 'settings':
        shard.sets?.budget.set(message.settings.catchUpBytesPerSecond / this.settings.shardCount)
        shard.gate.reserve.set(message.settings.diskReserveBytes)
        return periodicTasks.reconfigure(message.settings, performance.now())
      case 'openFrontEnd':
      case 'closeFrontEnd':
        return this.changeFrontEnds(message, opened)
      case 'socketRings':
        shard.sockets = this.sockets = this.openSockets!(message)
        return
      case 'lend':
        // Many sockets may arrive at once, and each stays unread until its message is handled.
        running.nextControlMs = 0
        return this.sockets!.borrow(message.frontEnd, message.loan, running.needsImage ? -1 : running.image.version)
      case 'produceSocket':
        return this.sockets!.adopt(message.id, message.start)
      case 'image':
        this.sockets?.giveBackAll()
        running.image = MetadataImage.parse(new Uint8Array(message.image))
        running.needsImage = false
        return this.place(running)
      case 'changes':
        this.sockets?.giveBackAll()
        return this.follow(running, decodeChanges(message.changes))
      case 'start':
      case 'recover':
        assert(false, 'a shard is started twice')
    }
  }

  private changeFrontEnds(change: FrontEndChange, { shard: { adapter } }: OpenedShard): void {
    if (change.kind === 'openFrontEnd') {
      const port = new ReplyPort(change.rings)
      this.laterPorts.set(change.id, port)
      return adapter.open(port)
    }
    const port = this.laterPorts.get(change.id)
    assert(port !== undefined, 'a front end is closed that was never opened')
    this.laterPorts.delete(change.id)
    this.sockets?.closeAllOf(change.id)
    adapter.close(port)
  }

  private follow(running: Running, changes: readonly MetadataChange[]): void {
    const { image } = running
    if (running.needsImage) return
    if (changes[0]?.previousVersion !== image.version) return this.askForImage(running)
    for (const change of changes) image.apply(change)
    this.place(
      running,
      changes.flatMap(({ topic, deletedTopic }) => topic?.topicId ?? deletedTopic ?? []),
    )
  }

  private askForImage(running: Running): void {
    running.needsImage = true
    this.port.say({ kind: 'needImage' })
  }

  private place(running: Running, changedTopics?: readonly Uuid[]): void {
    const { image, opened } = running
    running.isBehind = !opened.placement.apply(image, opened.shard, changedTopics)
    if (running.isBehind) return
    opened.purgeTracker.applied(image)
    this.port.say({ kind: 'applied', version: image.version })
  }

  /** Settles everything and marks the journal clean; nothing is left to recover, unless the disk fails. */
  private stop(running: Running): number {
    const { shard } = running.opened
    if (!shard.isSettled) {
      if (shard.turn(running.periodicTasks.clock.timeMs(), performance.now())) return 0
      this.doorbell.park()
      if (!shard.hasWork()) return stopPollMs
      this.doorbell.unpark()
      return 0
    }
    try {
      for (const partition of shard.partitions.values()) partition.log.close()
      if (shard.failure === undefined) shard.journal.close()
    } catch (error) {
      shard.takeOffline(error)
    }
    this.reportOffline(running)
    return ended
  }
}
