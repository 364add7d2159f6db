/**
 * One partition of `__consumer_offsets` with a small coordinator, its broker inline on a disk in memory.
 * Runs on: the test process. Touches: memory only.
 */
import { errorNameOf } from '#core/base/errors/error-table.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CoordinatorHost } from '#workers/shard/coordinator-host.js'
import type { Partition } from '#workers/shard/partition.js'
import { type Answer, type Coordinated, InlineBroker } from '../../bench/support/inline-shard.js'
import { KeyValueMachine, type KeyValueRequest } from './key-value-machine.js'
import { type Fault, MemoryDisk, type Operation } from '../../bench/support/memory-disk.js'
import { Random } from '../../bench/support/random.js'

const startMs = 1_700_000_000_000
export const coordinatorPartition = 1
const ordinaryPartition = 2
const builder = new RecordBatchBuilder()

const partitionOf = (partitionId: number) => ({
  partition: 0,
  partitionId,
  leader: 0,
  leaderEpoch: 0,
  replicas: [0],
  isr: [0],
})

const image = new MetadataImage({
  version: 1,
  clusterId: 'c1'.repeat(16),
  brokers: [],
  topics: [
    {
      topicId: '7'.repeat(32),
      name: '__consumer_offsets',
      configs: { 'segment.bytes': '65536', 'retention.ms': '-1' },
      partitions: [partitionOf(coordinatorPartition)],
      isInternal: true,
    },
    { topicId: '8'.repeat(32), name: 'other', configs: {}, partitions: [partitionOf(ordinaryPartition)] },
  ],
  nextPartitionId: 3,
  nextProducerId: 0,
  deletedTopics: [],
})

export class CoordinatorFixture {
  readonly disk: MemoryDisk
  readonly random: Random
  broker!: InlineBroker
  /** The one that runs now. */
  machine!: KeyValueMachine
  readonly lines: string[] = []
  fault: (operation: Operation, path: string) => Fault = () => undefined
  private readonly journalBytes: number

  constructor(seed = 1, journalBytes = 256 * 1024) {
    this.journalBytes = journalBytes
    this.random = new Random(seed)
    const fault = (operation: Operation, path: string): Fault => this.fault(operation, path)
    this.disk = new MemoryDisk({ random: this.random, fault })
    for (const name of ['journals', 'topics']) this.disk.makeFolder(`/data/${name}`)
    for (const path of ['/data', '/']) this.disk.syncFolder(path)
    this.start()
  }

  start(): void {
    const { disk, random, journalBytes } = this
    const makeMachine = (): KeyValueMachine => (this.machine = new KeyValueMachine())
    const options = { disk, random, image, shardCount: 1, journalBytes, ringBytes: journalBytes }
    const log = (_level: string, message: string): void => void this.lines.push(message)
    this.broker = new InlineBroker({ ...options, machines: { __consumer_offsets: makeMachine }, log }, startMs)
  }

  /** kill -9, and a new start. */
  restart(): void {
    this.disk.cutPower()
    this.disk.restartProcess()
    this.start()
  }

  cutPower(): void {
    this.disk.cutPower()
    this.disk.restart()
    this.start()
  }

  get partition(): Partition {
    return this.broker.shards[0]!.shard.partitions.get(coordinatorPartition)!
  }

  get host(): CoordinatorHost {
    return this.broker.shards[0]!.shard.coordinators.hostOf(coordinatorPartition)!
  }

  send(request: KeyValueRequest, done: (answer: Coordinated) => void): void {
    const body = new TextEncoder().encode(JSON.stringify(request))
    this.broker.coordinate(coordinatorPartition, 0, body, done)
  }

  ask(request: KeyValueRequest): { readonly code: number; readonly text: string } {
    let answer: Coordinated | undefined
    this.send(request, (given) => (answer = given))
    this.broker.until(() => answer !== undefined, JSON.stringify(request).slice(0, 100))
    return { code: answer!.code, text: Buffer.from(answer!.answer).toString() }
  }

  /** Deletes the coordinator's records, as an operator may when they are damaged. Returns the name of the error. */
  deleteRecords(): string {
    let answer: Answer | undefined
    this.broker.deleteRecords(coordinatorPartition, -1, (given) => (answer = given))
    this.broker.until(() => answer !== undefined, 'delete records')
    return answer!.code === 0 ? 'none' : errorNameOf(answer!.code)
  }

  /** Into another topic of the same shard. */
  produce(valueBytes: number, done: (answer: Answer) => void = () => undefined): void {
    builder.reset()
    builder.append(null, new Uint8Array(valueBytes), this.broker.nowMs)
    this.broker.produce(ordinaryPartition, builder.finish().slice(), done)
  }
}
