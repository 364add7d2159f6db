/**
 * Decides whether a shard takes writes, and from which producers. Answers with codes of the error table; 0: it does.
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

export class WriteGate {
  readonly reserve: DiskReserve
  readonly producerLimits: ProducerLimits
  /** Why nothing is written any more. */
  failure: StreamBusError | undefined
  isStopping = false
  /** From the metadata image: no producer has this id or a higher one. */
  nextProducerId = 0
  /** Another broker may have allocated ids that this one has yet to learn of. */
  isInCluster = false
  /** In a cluster any partition may move, so every broker must be able to store every batch. */
  largestBatchBytes = Number.POSITIVE_INFINITY
  /** Free space besides the reserve that a large batch needs: journals then hold more, and their files grow. */
  beyondLapsBytes = 0

  constructor(reserve: DiskReserve, producerLimits: ProducerLimits) {
    this.reserve = reserve
    this.producerLimits = producerLimits
  }

  refusalOfEntry(partition: Partition, payloadBytes: number): number {
    const { reserve } = this
    const isLarge = this.beyondLapsBytes > 0 && partition.ring.isDurable && payloadBytes > partition.ring.lapBytes / 4
    const lacksSpace = reserve.isReached || (isLarge && reserve.freeBytes < reserve.bytes + this.beyondLapsBytes)
    const isFull = this.failure === undefined && !this.isStopping && lacksSpace
    return isFull ? DISK_RESERVE_REACHED.code : this.refusalOfOwnEntry(partition, payloadBytes)
  }

  /**
   * For a coordinator's entry. The reserve is there for it: consumers go on when the disk is full, and coordinators
   * keep their logs small.
   */
  refusalOfOwnEntry(partition: Partition, payloadBytes: number): number {
    if (this.failure !== undefined) return KAFKA_STORAGE_ERROR.code
    if (this.isStopping) return SHUTTING_DOWN.code
    if (payloadBytes > this.largestBatchBytes) return MESSAGE_TOO_LARGE.code
    return entryBytes(payloadBytes) > partition.ring.largestEntryBytes ? MESSAGE_TOO_LARGE.code : 0
  }

  /** For ids that the cluster never allocated, and for one producer too many. */
  refusalOfProducer(partition: Partition, producerId: number, baseSequence: number, steadyMs: number): number {
    if (producerId < 0) return 0
    if (producerId >= this.nextProducerId) {
      const mayBeNew = this.isInCluster && producerId < this.nextProducerId + maxUnseenProducerIds
      return errorTable[mayBeNew ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_PRODUCER_ID'].code
    }
    if (baseSequence !== 0 || partition.producers.epochOf(producerId) >= 0) return 0
    return this.producerLimits.admits(partition, steadyMs) ? 0 : errorTable.TOO_MANY_PRODUCERS.code
  }

  /** For a partition that is not here: the shard may have failed at making its files. */
  get unknownCode(): number {
    return this.failure === undefined ? errorTable.UNKNOWN_TOPIC_ID.code : KAFKA_STORAGE_ERROR.code
  }
}
