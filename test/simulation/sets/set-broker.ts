/**
 * One broker of a simulated cluster: the real recovery, shards and sync thread, on a disk of its own that loses power.
 * Runs on: the test process.
 */
import type { Holder } from '#core/cluster/placement/replica-role.js'
import type { ShardReport } from '#core/cluster/reports/shard-report.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import type { ReplicaSet } from '#core/cluster/replica-set/replica-set.js'
import type { Partition } from '#workers/shard/partition.js'
import type { Replication } from '#workers/shard/sets/set-context.js'
import { KeyValueMachine } from '../../support/key-value-machine.js'
import { type Fault, MemoryDisk, type Operation } from '../../../bench/support/memory-disk.js'
import type { Random } from '../../../bench/support/random.js'
import { InlineBroker } from '../../../bench/support/inline-shard.js'
import type { MachineMakers } from '#workers/shard/coordinators.js'
import { SetReads } from './set-reads.js'

export type Crash = 'power cut' | 'kill'

export interface SetBrokerOptions {
  readonly id: number
  readonly random: Random
  readonly journalBytes: number
  readonly image: MetadataImage
  readonly replication: Replication
}

export class SetBroker {
  readonly id: number
  disk: MemoryDisk
  holder: Holder
  /** The last of each shard. They outlive a crash, as they would on another broker. */
  reports: ShardReport[] = []
  private readonly options: SetBrokerOptions
  /** Undefined while it is down. */
  run: InlineBroker | undefined
  /** The newest that it has read. */
  image: MetadataImage
  downUntilMs = 0
  frozenUntilMs = 0
  slowSyncsUntilMs = 0
  oldImageUntilMs = 0
  /** Of its clock. */
  speed = 1
  crashCount = 0
  /** Each start has a random number of shards, up to this. */
  maxShards = 2
  /** From its next start on. */
  journalBytes: number
  /** Without it, the shards read segments for other copies themselves. */
  hasReadThread = false
  private reads: SetReads | undefined
  makeMachines: () => MachineMakers = () => ({ __consumer_offsets: () => new KeyValueMachine() })
  private clockMs = 1_700_000_000_000
  private planned: { calls: number; readonly fault: Crash | 'EIO'; readonly downMs: number } | undefined
  private readonly received: Uint8Array[] = []
  hadError = false
  /** Faults meet the broker only, not the judge who reads its disk. */
  private isActing = false

  constructor(options: SetBrokerOptions) {
    this.options = options
    this.id = options.id
    this.journalBytes = options.journalBytes
    this.image = options.image
    this.holder = { brokerId: this.id, storageId: 'first' }
    this.disk = this.newDisk()
  }

  private newDisk(): MemoryDisk {
    const disk = new MemoryDisk({ random: this.options.random, fault: (operation) => this.fault(operation) })
    disk.nowMs = () => this.clockMs
    for (const name of ['journals', 'topics']) disk.makeFolder(`/data/${name}`)
    for (const path of ['/data', '/']) disk.syncFolder(path)
    return disk
  }

  replaceDisk(): void {
    this.crash('kill', 0)
    this.disk = this.newDisk()
    this.holder = { brokerId: this.id, storageId: `after ${this.crashCount} crashes` }
    this.reports = []
  }

  get followedVersion(): number {
    return Math.min(...this.reports.map(({ followedVersion }) => followedVersion))
  }

  get sets(): Map<number, ReplicaSet> {
    return new Map(this.run?.shards.flatMap(({ shard }) => [...shard.sets!.byId]))
  }

  get partitions(): Map<number, Partition> {
    return new Map(this.run?.shards.flatMap(({ shard }) => [...shard.partitions]))
  }

  /** The fault comes within that disk call from now. */
  plan(fault: Crash | 'EIO', calls: number, downMs: number): void {
    this.planned = { fault, calls, downMs }
  }

  private fault(operation: Operation): Fault {
    const { planned } = this
    if (!this.isActing || planned === undefined || --planned.calls > 0) return undefined
    if (planned.fault !== 'EIO') return planned.fault
    if (!/write|sync|read/.test(operation)) return undefined
    this.planned = undefined
    this.hadError = true
    return 'EIO'
  }

  crash(how: Crash, untilMs: number): void {
    // The raft module is shared by all brokers, and would keep the nodes.
    for (const { shard } of this.run?.shards ?? []) shard.sets!.close(-1)
    this.run = this.planned = undefined
    this.hadError = false
    this.downUntilMs = untilMs
    this.crashCount++
    this.disk.cutPower()
    if (how === 'power cut') this.disk.restart()
    else this.disk.restartProcess()
  }

  /** As on SIGTERM; then the machine is switched off. */
  stop(nowMs: number, untilMs: number): void {
    this.act(nowMs, () => {
      if (!this.hadError) this.run?.stop()
    })
    this.crash('power cut', untilMs)
  }

  /** No more faults. One whose disk has failed is restarted. */
  heal(): void {
    if (this.hadError) this.crash('kill', 0)
    for (const { shard } of this.run?.shards ?? []) shard.sets!['isHandingOver'] = false
    this.planned = undefined
    this.downUntilMs = this.frozenUntilMs = this.slowSyncsUntilMs = this.oldImageUntilMs = 0
  }

  receive(message: PeerMessage): void {
    this.run?.shards[message.slot % this.run.shards.length]!.shard.sets!.receive(message)
    const { content } = message
    if (content.kind === 'raft') this.received.push(content.bytes, ...content.bodies)
    if (content.kind === 'pulled') this.received.push(content.body)
  }

  /** A real shard uses the memory of messages again as soon as it may. */
  private overwriteReceived({ shards }: InlineBroker): void {
    if (shards.some(({ shard }) => shard.sets!.keepsMessages)) return
    for (const bytes of this.received.splice(0)) bytes.fill(255)
  }

  brokerDown(brokerId: number): void {
    for (const { shard } of this.run?.shards ?? []) shard.sets!.brokerDown(brokerId)
  }

  turn(nowMs: number, elapsedMs: number, image: MetadataImage): void {
    this.clockMs += Math.round(elapsedMs * this.speed)
    if (nowMs < this.downUntilMs || nowMs < this.frozenUntilMs) return
    this.act(nowMs, () => {
      const { run } = this
      if (run === undefined) return this.start()
      if (image !== this.image && nowMs >= this.oldImageUntilMs) run.apply((this.image = image))
      if (this.options.random.chance(0.01)) for (const { shard } of run.shards) shard.applyRetention(this.clockMs)
      this.reads?.turn(run, this.clockMs)
      run.turnAt(this.clockMs, nowMs < this.slowSyncsUntilMs ? 'waits' : 'runs')
      this.overwriteReceived(run)
      this.report(run)
      if (run.failure !== undefined && !this.hadError) throw run.failure
    })
  }

  private report({ shards }: InlineBroker): void {
    const reports = shards.map(({ placement, reporter }, shard) => {
      placement.freeDeleted()
      return reporter!.step(this.clockMs) ?? this.reports[shard]!
    })
    if (!this.disk.powerIsOff) this.reports = reports
  }

  private start(): void {
    const { disk, holder, image, journalBytes } = this
    const { random, replication } = this.options
    const shardCount = random.between(1, this.maxShards)
    const machines = this.makeMachines()
    this.reads = this.hasReadThread ? new SetReads(disk, random) : undefined
    const backgroundOf = (shard: number) => this.reads?.portOf(shard)
    const options = { disk, random, image, shardCount, journalBytes, replication, holder, machines, backgroundOf }
    // With one shard, every partition waits to be opened, as most of very many do.
    this.run = new InlineBroker(shardCount === 1 ? { ...options, maxOpenedAtOnce: 0 } : options, this.clockMs)
  }

  private act(nowMs: number, action: () => void): void {
    this.isActing = true
    try {
      action()
    } catch (error) {
      const isDiskError =
        this.hadError && StreamBusError.is(error) && error.code === errorTable.KAFKA_STORAGE_ERROR.code
      if (!this.disk.powerIsOff && !isDiskError) throw error
      this.disk.cutPower()
    } finally {
      this.isActing = false
    }
    if (!this.disk.powerIsOff) return
    this.crash(this.planned?.fault === 'power cut' ? 'power cut' : 'kill', nowMs + (this.planned?.downMs ?? 0))
  }
}
