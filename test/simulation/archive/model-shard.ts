/**
 * One broker's view of the logs: what the archive worker asks of its shards, and retention and compaction within the
 * limits of the real ShardArchive.
 * Runs on: the process that simulates.
 */
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { unheld } from '#core/coordinators/common/holds.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { accessOf, regionOf } from '#core/cluster/metadata/archive-image.js'
import { checkCopiedBatch, isCopied } from '#core/storage/log/copied-batch.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { Replica } from '#core/storage/replica/replica.js'
import { maxHoldMs } from '#core/threads/mailbox/archive-messages.js'
import type { Logs } from '#workers/archive/host.js'
import { ForkHolds } from '#workers/shard/fork-holds.js'
import { PartitionReads } from '#workers/shard/partition-reads.js'
import { ShardArchive } from '#workers/shard/shard-archive.js'
import type { ArchiveBroker } from './archive-broker.js'
import type { ModelLog } from './model-log.js'

export const notLeader = () => new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'another broker leads')
const configs = new Map()
const noHold = { heldOffset: unheld, heldMs: unheld, heldTombstoneOffset: unheld }

export class ModelShard implements Logs {
  readonly archive: ShardArchive
  private readonly forkHolds: ForkHolds
  private readonly broker: ArchiveBroker
  /** How often each log had lost its end at this broker's last cut. A recovery gives up the copies that had more. */
  private readonly lossesAtCut = new Map<ModelLog, number>()

  constructor(broker: ArchiveBroker) {
    const { time } = broker.cluster
    this.broker = broker
    const commit = {
      get steadyMs() {
        return time.nowMs
      },
    }
    this.archive = new ShardArchive(commit)
    this.forkHolds = new ForkHolds({ commit })
  }

  leads(log: ModelLog): boolean {
    const { broker } = this
    const isServing = broker.isUp && log.leader === broker.id && broker.image().version >= log.imageVersion
    return isServing && broker.holds(log.partitionId)
  }

  /** No later leader serves with older metadata than this one has. */
  announceImage(log: ModelLog): void {
    log.imageVersion = this.broker.image().version
  }

  moveLogStart(log: ModelLog, offset: number): void {
    if (offset > log.start && this.partitionOf(log).config.isTiered) this.announceImage(log)
    log.trim(offset)
  }

  /** The fields of a Partition that ShardArchive reads, by this broker's metadata. */
  partitionOf(log: ModelLog) {
    const image = this.broker.image()
    const { topic } = image.partitionById(log.partitionId)!
    const access = accessOf(image, topic)
    const key = access + JSON.stringify(topic.configs)
    if (!configs.has(key)) configs.set(key, topicConfigOf(topic.configs, access))
    const replica = { archiveStart: topic.archive?.starts?.[log.partition] ?? -1, highWatermark: log.end }
    return { identity: log, log, config: configs.get(key), replica, logStartOffset: log.start }
  }

  async cut(partitionId: number, syncs = false) {
    const log = await this.led(partitionId)
    const { config } = this.partitionOf(log)
    const { start, sizeBytes, cleanOffset, rewrites, leaderEpoch, end: highWatermark } = log
    const end = config.flush === 'commit' ? highWatermark : log.durableEnd
    const isClosed = Number(config.access !== 'open' || regionOf(this.broker.image()).role !== 'primary')
    const flags = { isTiered: Number(config.isTiered), isClosed, hadForksHeld: Number(this.forkHolds.end(log)) }
    this.forkHolds.step()
    const stable = Math.min(end, log.stable)
    if (isClosed && !config.takesCopies) this.announceImage(log)
    this.lossesAtCut.set(log, log.lostHistories.length)
    if (syncs) log.durableEnd = log.end
    await this.broker.travel()
    return { start, stable, end, highWatermark, sizeBytes, cleanOffset, rewrites, leaderEpoch, ...flags, ...noHold }
  }

  async holdForks(partitionId: number): Promise<void> {
    this.forkHolds.begin(await this.led(partitionId))
    this.broker.cluster.time.after(maxHoldMs, () => this.forkHolds.step())
  }

  /** Resolves when a step of a stream may run. */
  admit(log: ModelLog, command: object): Promise<void> {
    const held = this.forkHolds.queueFor(log, command)
    return new Promise((resolve) => (held === undefined ? resolve() : held.push(() => !resolve())))
  }

  /** The real answer to a client's fetch below the local start. */
  fetch(log: ModelLog, offset: number) {
    const partition = this.partitionOf(log)
    const visibleStart = Reflect.get(Replica.prototype, 'visibleStart', {
      ...partition.replica,
      logStartOffset: log.start,
    })
    const reads = new PartitionReads(
      { ...partition, visibleStart, highWatermark: log.end, servingEpoch: log.leaderEpoch, set: {} },
      { archive: this.archive, rewrites: { of: () => 0 } },
    )
    let answer
    const port = {
      fetchNothing: (_id, code, _end, start) => (answer = { code, start }),
      fetchCold: (_id, _end, start, { path }) =>
        (answer = { code: 0, start, chunk: this.broker.cache.chunks.get(Buffer.from(path).toString()) }),
    }
    reads.fetch(port, 0, offset, 1 << 20, 0, 0)
    return answer
  }

  async read(partitionId: number, offset: number, view: 'committed' | 'raw', maxBytes: number) {
    const { time } = this.broker.cluster
    // The next point may be noted during a slow read, and let compaction go further.
    const isSlow =
      view === 'committed' && this.broker.cluster.logs.get(partitionId)?.name === 'table' && time.isFaulty(0.2)
    if (isSlow) await time.sleep(100, 1000)
    const log = await this.held(partitionId)
    if (this.lossesAtCut.get(log) !== log.lostHistories.length) throw notLeader()
    // Passes run whenever they are allowed to, also between two reads.
    for (let passes = isSlow ? 2 : Number(time.isFaulty(0.3)); passes > 0; passes--) this.compact(log)
    if (offset < log.start) throw new StreamBusError('OFFSET_OUT_OF_RANGE', `${log.label} begins at ${log.start}`)
    return log.read(offset, view, maxBytes === 1 ? 1 : time.random.pick([1, 10, 100]))
  }

  async append(partitionId: number, batches: readonly Uint8Array[]): Promise<void> {
    const { time } = this.broker.cluster
    const log = await this.led(partitionId)
    for (const bytes of batches.map((one) => Uint8Array.from(one))) {
      const batch = new RecordBatchView(bytes)
      const isSound = isCopied(batch.view, 0, bytes.length) && checkCopiedBatch(batch.view, 0, true) === 'ok'
      time.require(isSound && batch.crcMatches(), () => `${log.label} got a batch that no shard takes as a copy`)
      if (!this.partitionOf(log).config.takesCopies || batch.baseOffset !== log.end) throw notLeader()
      if (time.isFaulty(0.003)) throw notLeader()
      log.durableEnd = log.append(bytes).end
    }
  }

  async trim(partitionId: number, offset: number): Promise<void> {
    this.moveLogStart(await this.led(partitionId), offset)
  }

  tell(_partitionId: number, message): void {
    if (message.kind !== 'primaryHold') this.archive.receive(message)
  }

  tellEnds(ends): void {
    this.archive.receive({ kind: 'archivedEnds', ends })
  }

  /** Syncs, expires and compacts, as a shard does from time to time. */
  maintain(log: ModelLog): void {
    const { cluster, clock } = this.broker
    const partition = this.partitionOf(log)
    const { retentionMs } = partition.config
    if (cluster.time.random.chance(0.2)) log.durableEnd = log.end
    if (cluster.time.random.chance(0.5)) this.compact(log)
    if (retentionMs < 0) return
    const isYoung = ({ bytes }) => new RecordBatchView(bytes).maxTimestamp >= clock.trustedMs() - retentionMs
    const wanted = Math.min(log.stable, log.batches.find(isYoung)?.base ?? log.end)
    this.moveLogStart(log, this.archive.allowedStart(partition, wanted))
  }

  private compact(log: ModelLog): void {
    const partition = this.partitionOf(log)
    if (partition.config.isCompacted && this.leads(log)) log.compact(this.archive.compactableEnd(partition))
  }

  private async held(partitionId: number): Promise<ModelLog> {
    await this.broker.travel()
    const log = this.broker.cluster.logs.get(partitionId)
    if (log !== undefined && this.broker.holds(partitionId)) return log
    throw new StreamBusError('UNKNOWN_TOPIC_ID', `there is no partition ${partitionId}`)
  }

  private async led(partitionId: number): Promise<ModelLog> {
    // A follower refuses at once.
    if (this.broker.cluster.logs.get(partitionId)?.leader !== this.broker.id) throw notLeader()
    const log = await this.held(partitionId)
    if (!this.leads(log) || !this.broker.holds(partitionId)) throw notLeader()
    return log
  }
}
