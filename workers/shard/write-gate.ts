/**
 * Decides whether a shard accepts writes, and from which producers. Its checks return 0 to accept, or a code from the
 * error table.
 * Runs on: shard worker. Touches: nothing; the limits may forget silent producers.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { entryBytes } from '#core/storage/journal/entry-format.js'
import type { DiskReserve } from './disk-reserve.js'
import type { Partition } from './partition.js'
import type { ProducerLimits } from './producer-limits.js'

const { KAFKA_STORAGE_ERROR, SHUTTING_DOWN, DISK_RESERVE_REACHED, MESSAGE_TOO_LARGE } = errorTable

/** Ten thousand blocks of ids: far more than other brokers allocate while this one's metadata lags. */
const maxUnseenProducerIds = 10_000_000

/** Compaction gives up this far from the reserve, before its disk use causes producers to be refused. */
const compactionMarginBytes = 32 << 20

export class WriteGate {
  readonly reserve: DiskReserve
  readonly producerLimits: ProducerLimits
  /** The error that stopped all writes, if any. */
  failure: StreamBusError | undefined
  isStopping = false
  /** From the metadata image: no producer has this id or a higher one. */
  nextProducerId = 0
  /** If true, another broker may have allocated ids that this one doesn't know yet. */
  isInCluster = false
  /** In a cluster any partition may move, so every broker must be able to store every batch. */
  largestBatchBytes = Number.POSITIVE_INFINITY
  /**
   * The free space that a large batch needs beyond the reserve, because it makes journals hold more and their files
   * grow.
   */
  beyondLapsBytes = 0

  constructor(reserve: DiskReserve, producerLimits: ProducerLimits) {
    this.reserve = reserve
    this.producerLimits = producerLimits
  }

  /** What compaction must leave free. It stops short of the reserve, unless producers are refused already. */
  get compactionFloorBytes(): number {
    const { reserve } = this
    return reserve.isReached ? reserve.compactionFloorBytes : reserve.bytes + compactionMarginBytes
  }

  refusalOfEntry(partition: Partition, payloadBytes: number): number {
    const { reserve } = this
    const isLarge = this.beyondLapsBytes > 0 && partition.ring.isDurable && payloadBytes > partition.ring.lapBytes / 4
    const lacksSpace = reserve.isReached || (isLarge && reserve.freeBytes < reserve.bytes + this.beyondLapsBytes)
    const isFull = this.failure === undefined && !this.isStopping && lacksSpace
    return isFull ? DISK_RESERVE_REACHED.code : this.refusalOfOwnEntry(partition, payloadBytes)
  }

  /**
   * Checks a coordinator's entry, which may use the reserve. That lets consumers continue when the disk is full, and
   * lets coordinators keep their logs small.
   */
  refusalOfOwnEntry(partition: Partition, payloadBytes: number): number {
    if (this.failure !== undefined) return KAFKA_STORAGE_ERROR.code
    if (this.isStopping) return SHUTTING_DOWN.code
    if (payloadBytes > this.largestBatchBytes) return MESSAGE_TOO_LARGE.code
    return entryBytes(payloadBytes) > partition.ring.largestEntryBytes ? MESSAGE_TOO_LARGE.code : 0
  }

  /** Refuses ids that the cluster never allocated, and producers beyond the limit. */
  refusalOfProducer(partition: Partition, producerId: number, baseSequence: number, steadyMs: number): number {
    if (producerId < 0) return 0
    if (producerId >= this.nextProducerId) {
      const mayBeNew = this.isInCluster && producerId < this.nextProducerId + maxUnseenProducerIds
      return errorTable[mayBeNew ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_PRODUCER_ID'].code
    }
    if (baseSequence !== 0 || partition.producers.epochOf(producerId) >= 0) return 0
    return this.producerLimits.admits(partition, steadyMs) ? 0 : errorTable.TOO_MANY_PRODUCERS.code
  }

  /** The error code for a partition that isn't here. The shard may have failed to create its files. */
  get unknownCode(): number {
    return this.failure === undefined ? errorTable.UNKNOWN_TOPIC_ID.code : KAFKA_STORAGE_ERROR.code
  }
}
