/**
 * The load of a chaos run: numbered records at a fixed rate with acks=all, and readers on every broker. Every operation
 * is recorded in the histories.
 * Runs on: the command line. Touches: the run's topic.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { Client, Producer } from '#src/client/index.js'
import type { BrokerConnection } from './broker-connection.js'
import { type Append, type Damage, damageOf, noRecord, type Operation } from './history.js'
import type { Load } from './scenario.js'

const sendIntervalMs = 2
const readIntervalMs = 50
/** Short, so that a frozen leader wakes up to requests that are newer than its successor's records. */
const readTimeoutMs = 500
const finalReadMs = 30_000
/** Longer than any objective allows. */
const deliveryTimeoutMs = 900_000

export class Workload {
  /** By partition. */
  readonly histories: Operation[][]
  /** The time from due to acknowledged, by record id. Undefined while the record is pending, and NaN if it failed. */
  readonly latenciesMs: (number | undefined)[] = []
  acknowledged = 0
  firstFailure: string | undefined
  private readonly brokerConnections: readonly BrokerConnection[]
  private readonly topic: TopicInfo
  private readonly load: Load
  private readonly producer: Producer
  private readonly startMs = performance.now()
  private readonly timer: NodeJS.Timeout
  private readonly readers: Promise<void>[]
  private isRunning = true
  private oldestWaiting = 0

  /** Starts at once. The topic must be empty. */
  constructor(client: Client, brokerConnections: readonly BrokerConnection[], topic: TopicInfo, load: Load) {
    this.brokerConnections = brokerConnections
    this.topic = topic
    this.load = load
    this.histories = topic.partitions.map(() => [])
    this.producer = client.producer({ acks: -1, deliveryTimeoutMs })
    this.timer = setInterval(() => this.sendDue(), sendIntervalMs)
    this.readers = brokerConnections.flatMap((brokerConnection) => [
      this.readAtLeader(brokerConnection),
      this.followCopy(brokerConnection),
    ])
  }

  /** The time since the load started. */
  get nowMs(): number {
    return performance.now() - this.startMs
  }

  private get nowUs(): number {
    return Math.round(this.nowMs * 1000)
  }

  dueMs(id: number): number {
    return (id * 1000) / this.load.recordsPerSecond
  }

  /** When the oldest record without an outcome was due. */
  get answeredUntilMs(): number {
    while (this.latenciesMs[this.oldestWaiting] !== undefined) this.oldestWaiting++
    return this.dueMs(this.oldestWaiting)
  }

  /** Records that are not acknowledged within `timeoutMs` keep an unknown outcome. */
  async stop(timeoutMs: number): Promise<void> {
    if (!this.isRunning) return
    this.isRunning = false
    clearInterval(this.timer)
    // Each record reports its own failure.
    await this.producer.close({ signal: AbortSignal.timeout(timeoutMs) }).catch(() => undefined)
    await Promise.all(this.readers)
  }

  /** Reads every partition from every broker and compares it with the history. Call it after `stop`. */
  async verify(): Promise<Damage> {
    const logs: number[][] = []
    for (const { partition } of this.topic.partitions) {
      const end = await this.latest(this.brokerConnections[0]!, partition, finalReadMs)
      const copies = await Promise.all(
        this.brokerConnections.map((brokerConnection) => this.readCopy(brokerConnection, partition, end)),
      )
      logs.push(copies[0]!)
    }
    return damageOf(this.histories, logs)
  }

  private sendDue(): void {
    const { nowMs } = this
    while (this.dueMs(this.latenciesMs.length) <= nowMs) void this.send(this.latenciesMs.push(undefined) - 1)
  }

  private async send(id: number): Promise<void> {
    const partition = id % this.histories.length
    const append: Append = { op: 'append', id, call: this.nowUs }
    this.histories[partition]!.push(append)
    try {
      const { offset } = await this.producer.send({ topic: this.topic.name, partition, value: this.recordOf(id) })
      append.return = this.nowUs
      append.offset = offset
      this.latenciesMs[id] = this.nowMs - this.dueMs(id)
      this.acknowledged++
    } catch (error) {
      this.latenciesMs[id] = Number.NaN
      this.firstFailure ??= String(error)
    }
  }

  private recordOf(id: number): Buffer {
    const value = Buffer.allocUnsafe(this.load.recordBytes).fill(id % 251)
    value.writeUInt32BE(id)
    return value
  }

  private idOf(value: Uint8Array | null): number {
    if (value?.length !== this.load.recordBytes) return noRecord
    const id = new DataView(value.buffer, value.byteOffset).getUint32(0)
    return this.recordOf(id).equals(value) ? id : noRecord
  }

  private readAtLeader(brokerConnection: BrokerConnection): Promise<void> {
    return this.repeat(async (partition) => {
      const end = await this.latest(brokerConnection, partition, readTimeoutMs)
      if (end > 0) await this.fetch(brokerConnection, partition, end - 1, readTimeoutMs)
    })
  }

  private followCopy(brokerConnection: BrokerConnection): Promise<void> {
    const offsets = this.histories.map(() => 0)
    return this.repeat(async (partition) => {
      offsets[partition]! += (await this.fetch(brokerConnection, partition, offsets[partition]!, readTimeoutMs)).length
    })
  }

  private async repeat(read: (partition: number) => Promise<void>): Promise<void> {
    for (let turn = 0; this.isRunning; turn++) {
      // A read that failed says nothing about the log.
      await read(turn % this.histories.length).catch(() => undefined)
      await delay(readIntervalMs)
    }
  }

  private async readCopy(brokerConnection: BrokerConnection, partition: number, end: number): Promise<number[]> {
    const log: number[] = []
    for (let progressMs = this.nowMs; log.length < end;) {
      const ids = await this.fetch(brokerConnection, partition, log.length, finalReadMs)
      for (const id of ids) log.push(id)
      if (ids.length > 0) progressMs = this.nowMs
      if (this.nowMs - progressMs > finalReadMs) {
        throw new Error(
          `broker ${brokerConnection.brokerId} has only ${log.length} of ${end} records of partition ${partition}`,
        )
      }
    }
    return log
  }

  private async latest(brokerConnection: BrokerConnection, partition: number, timeoutMs: number): Promise<number> {
    const call = this.nowUs
    const offset = await brokerConnection.latest(this.topic.partitions[partition]!.partitionId, timeoutMs)
    this.histories[partition]!.push({
      op: 'latest',
      broker: brokerConnection.brokerId,
      call,
      return: this.nowUs,
      offset,
    })
    return offset
  }

  private async fetch(
    brokerConnection: BrokerConnection,
    partition: number,
    offset: number,
    timeoutMs: number,
  ): Promise<number[]> {
    const call = this.nowUs
    const { batches } = await brokerConnection.fetch(this.topic.partitions[partition]!.partitionId, offset, timeoutMs)
    const ids: number[] = []
    forEachBatch(batches, 0, batches.length, (batch) => {
      const isSound = batch.crcMatches()
      for (const record = new RecordReader().over(batch); record.next();) {
        if (record.offset < offset) continue
        ids.push(isSound && record.offset === offset + ids.length ? this.idOf(record.value) : noRecord)
      }
    })
    if (ids.length > 0) {
      this.histories[partition]!.push({
        op: 'fetch',
        broker: brokerConnection.brokerId,
        call,
        return: this.nowUs,
        offset,
        ids,
      })
    }
    return ids
  }
}
