/**
 * A front end's counters, by name.
 * Runs on: front-end threads. Touches: its counters.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import {
  authenticationFailureLabels,
  refusalLabels,
  requestKinds,
  stepLabels,
} from '#core/threads/metrics/metric-table.js'
import { ReadCounters } from './read-counters.js'
import { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { WriteCounters } from './write-counters.js'

export type RefusalReason = (typeof refusalLabels)[number]

export class FrontEndMetrics {
  readonly writer: MetricsWriter
  /** Refused writes by error, since the counts were last taken. */
  readonly refusedWrites = new Map<ErrorName, number>()
  /** All of them since the start. */
  refusedWriteCount = 0
  /** What readers were sent, by partition. */
  readonly reads = new ReadCounters()
  readonly writes = new WriteCounters()
  private readonly durationAt: number[]
  private readonly errorsAt: number[]
  private readonly at

  /** `owner` selects the memory's layout. A front end in its own thread is a `frontEnd`. */
  constructor(memory: SharedArrayBuffer, owner: 'main' | 'frontEnd', writer = new MetricsWriter(memory, owner)) {
    this.writer = writer
    this.durationAt = requestKinds.map((_, label) => writer.index('streambus_request_duration_seconds', label))
    this.errorsAt = requestKinds.map((_, label) => writer.index('streambus_request_errors_total', label))
    this.at = {
      connections: writer.index('streambus_connections'),
      opened: writer.index('streambus_connections_opened_total'),
      refused: writer.index('streambus_connections_refused_total'),
      unauthenticated: writer.index('streambus_unauthenticated_connections'),
      authenticationFailures: writer.index('streambus_authentication_failures_total'),
      receivedFrames: writer.index('streambus_received_frames_total'),
      receivedBytes: writer.index('streambus_received_bytes_total'),
      socketBatches: writer.index('streambus_produce_socket_batches_total'),
      sentFrames: writer.index('streambus_sent_frames_total'),
      sentBytes: writer.index('streambus_sent_bytes_total'),
      malformed: writer.index('streambus_malformed_frames_total'),
      throttled: writer.index('streambus_throttled_requests_total'),
      subscriptions: writer.index('streambus_subscriptions'),
      feeds: writer.index('streambus_tail_feeds'),
      filters: writer.index('streambus_filters'),
      filteredRecords: writer.index('streambus_filtered_records_total'),
      deliveries: writer.index('streambus_deliveries_total'),
      deliveredBytes: writer.index('streambus_delivered_bytes_total'),
      deliveredRecords: writer.index('streambus_delivered_records_total'),
      fetchRecords: writer.index('streambus_fetch_records_total'),
      fetchBytes: writer.index('streambus_fetch_bytes_total'),
      overwritten: writer.index('streambus_overwritten_reads_total'),
      coldReads: writer.index('streambus_cold_reads_total'),
      coldBytes: writer.index('streambus_cold_read_bytes_total'),
      waitingBytes: writer.index('streambus_waiting_request_bytes'),
    }
  }

  opened(isJson: boolean): void {
    this.writer.add(this.at.connections + (isJson ? 1 : 0), 1)
    this.writer.add(this.at.opened + (isJson ? 1 : 0), 1)
  }

  closed(isJson: boolean): void {
    this.writer.add(this.at.connections + (isJson ? 1 : 0), -1)
  }

  refused(reason: RefusalReason): void {
    this.writer.add(this.at.refused + refusalLabels.indexOf(reason), 1)
  }

  authenticationFailed(reason: (typeof authenticationFailureLabels)[number]): void {
    this.writer.add(this.at.authenticationFailures + authenticationFailureLabels.indexOf(reason), 1)
  }

  setUnauthenticated(count: number): void {
    this.writer.set(this.at.unauthenticated, count)
  }

  received(sizeBytes: number): void {
    this.writer.add(this.at.receivedFrames, 1)
    this.writer.add(this.at.receivedBytes, sizeBytes)
  }

  /** Each message counts as a frame. */
  tookFromProduceSocket(sizeBytes: number): void {
    this.received(sizeBytes)
    this.writer.add(this.at.socketBatches, 1)
  }

  sent(sizeBytes: number): void {
    this.writer.add(this.at.sentFrames, 1)
    this.writer.add(this.at.sentBytes, sizeBytes)
  }

  malformed(): void {
    this.writer.add(this.at.malformed, 1)
  }

  throttled(): void {
    this.writer.add(this.at.throttled, 1)
  }

  droppedBatch(): void {
    this.writer.add(this.writer.index('streambus_dropped_batches_total'), 1)
  }

  longStep(kind: (typeof stepLabels)[number]): void {
    this.writer.add(this.writer.index('streambus_long_steps_total', stepLabels.indexOf(kind)), 1)
  }

  overwritten(): void {
    this.writer.add(this.at.overwritten, 1)
  }

  readCold(sizeBytes: number): void {
    this.writer.add(this.at.coldReads, 1)
    this.writer.add(this.at.coldBytes, sizeBytes)
  }

  /** A client's Fetch was answered. */
  fetched(partitionId: number, recordCount: number, sizeBytes: number): void {
    this.reads.add(partitionId, recordCount, sizeBytes)
    this.writer.add(this.at.fetchRecords, recordCount)
    this.writer.add(this.at.fetchBytes, sizeBytes)
  }

  delivered(partitionId: number, recordCount: number, sizeBytes: number): void {
    this.reads.add(partitionId, recordCount, sizeBytes)
    this.writer.add(this.at.deliveries, 1)
    this.writer.add(this.at.deliveredRecords, recordCount)
    this.writer.add(this.at.deliveredBytes, sizeBytes)
  }

  /** `kind`: see kindOf. */
  answered(kind: number, durationMs: number, isError: boolean): void {
    this.writer.observe(this.durationAt[kind]!, durationMs / 1000)
    if (isError) this.writer.add(this.errorsAt[kind]!, 1)
  }

  setFilters(count: number): void {
    this.writer.set(this.at.filters, count)
  }

  /** Counts records that a filter has examined. */
  filtered(recordCount: number): void {
    this.writer.add(this.at.filteredRecords, recordCount)
  }

  refusedWrite(error: ErrorName, count = 1): void {
    this.refusedWriteCount += count
    this.refusedWrites.set(error, (this.refusedWrites.get(error) ?? 0) + count)
  }

  setLevels(subscriptions: number, feeds: number, waitingBytes: number): void {
    this.writer.set(this.at.subscriptions, subscriptions)
    this.writer.set(this.at.feeds, feeds)
    this.writer.set(this.at.waitingBytes, waitingBytes)
  }
}

const kindByApi: number[] = []
for (const [index, name] of requestKinds.entries()) kindByApi[messageRows[name]!.api] = index

/** The label index of an api's request. */
export function kindOf(api: number): number {
  return kindByApi[api] ?? 0
}
