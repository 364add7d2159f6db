/**
 * The listener's counters, besides those of every front end.
 * Runs on: Kafka worker, shards. Touches: its counters.
 */
import { errorNameOf } from '#core/base/errors/error-table.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import {
  kafkaCloseLabels,
  kafkaRequestLabels,
  laneExitLabels,
  laneThreadLabels,
} from '#core/threads/metrics/metric-table.js'

export type CloseReason = (typeof kafkaCloseLabels)[number]
export type LaneExit = (typeof laneExitLabels)[number]

const requestLabels: readonly string[] = kafkaRequestLabels

export class KafkaMetrics extends FrontEndMetrics {
  private readonly receivedAt = this.writer.index('streambus_kafka_received_bytes_total')
  private readonly sentAt = this.writer.index('streambus_kafka_sent_bytes_total')
  private readonly laneAt = this.writer.index('streambus_kafka_lane_requests_total')
  private readonly exitsAt = this.writer.index('streambus_kafka_lane_exits_total')
  private readonly durationsAt = requestLabels.map((_, label) =>
    this.writer.index('streambus_kafka_request_duration_seconds', label),
  )

  override received(sizeBytes: number): void {
    this.writer.add(this.receivedAt, sizeBytes)
  }

  override sent(sizeBytes: number): void {
    this.writer.add(this.sentAt, sizeBytes)
  }

  /** APIs without a label of their own get the last one. */
  served(api: string, durationMs: number): void {
    this.writer.observe(this.durationsAt.at(requestLabels.indexOf(api))!, durationMs / 1000)
  }

  tookLane(thread: (typeof laneThreadLabels)[number]): void {
    this.writer.add(this.laneAt + laneThreadLabels.indexOf(thread), 1)
  }

  leftLane(reason: LaneExit): void {
    this.writer.add(this.exitsAt + laneExitLabels.indexOf(reason), 1)
  }

  refusedBatch(code: number): void {
    this.refusedWrite(errorNameOf(code))
    this.writer.add(this.writer.index('streambus_kafka_refused_batches_total'), 1)
  }

  disconnected(reason: CloseReason): void {
    this.writer.add(this.writer.index('streambus_kafka_disconnects_total', kafkaCloseLabels.indexOf(reason)), 1)
  }

  publish(connectionCount: number, lentCount: number, heldBytes: number): void {
    const { writer } = this
    writer.set(writer.index('streambus_kafka_shard_sockets'), lentCount)
    writer.set(writer.index('streambus_kafka_connections'), connectionCount)
    writer.set(writer.index('streambus_kafka_buffer_bytes'), heldBytes)
    writer.publish(Number.POSITIVE_INFINITY)
  }
}
