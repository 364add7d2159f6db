/**
 * Every metric of a broker, as rows: GET /metrics returns them, docs/reference/metrics.md explains them.
 * Runs on: every thread. Touches: nothing.
 * A row names the threads that count it. If there are several threads of a kind, each adds its own label when read
 * (shard="0"). A row with `labelValues` has one value for each of them, and they belong to its first label.
 */
import { messageRows } from '#core/wire/protocol/message-table.js'

export type MetricType = 'counter' | 'gauge' | 'histogram'
/**
 * frontEnd: a front end in a thread of its own; main is a front end too, and GET /metrics returns their sums.
 * scrape: main computes it when it is asked.
 */
export type MetricOwner = 'main' | 'frontEnd' | 'shard' | 'scrape'

export interface MetricRow {
  readonly type: MetricType
  readonly unit: 'seconds' | 'bytes' | 'count' | 'ratio'
  readonly owners: readonly MetricOwner[]
  /** Names of labels, the owner's own included. */
  readonly labels: readonly string[]
  /** Values of the first label, in the order of their slots. */
  readonly labelValues?: readonly string[]
  /** Upper bounds of a histogram's buckets, ascending, without infinity. */
  readonly buckets?: readonly number[]
  readonly help: string
}

const fine = [
  0.00005, 0.0001, 0.00015, 0.0002, 0.0003, 0.0004, 0.0006, 0.0008, 0.001, 0.0015, 0.002, 0.003, 0.005, 0.0075, 0.01,
  0.02, 0.05, 0.1, 0.2, 0.5, 1,
]
const coarse = [
  0.00025, 0.0005, 0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30,
]
/** These range from a few microseconds on main to the latency of a disk in trouble. */
const stages = [
  0.000005, 0.00001, 0.00002, 0.00005, 0.0001, 0.00015, 0.0002, 0.0003, 0.0004, 0.0005, 0.0006, 0.0008, 0.001, 0.0015,
  0.002, 0.003, 0.004, 0.005, 0.0075, 0.01, 0.02, 0.05, 0.1, 0.5,
]
const pauses = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5]

export const requestKinds: readonly string[] = Object.keys(messageRows).filter(
  (name) => messageRows[name]!.kind === 'request',
)
export const subprotocolLabels = ['binary', 'json'] as const
export const refusalLabels = ['host', 'origin', 'subprotocol', 'connections'] as const
export const authenticationFailureLabels = ['token', 'missing', 'mechanism'] as const
export const stageLabels = ['receive', 'ring', 'gather', 'commit', 'reply', 'send', 'total'] as const
export const kafkaRequestLabels = ['Produce', 'Fetch', 'Metadata', 'OffsetCommit', 'other'] as const
export const kafkaCloseLabels = ['protocol', 'memory', 'timeout', 'access', 'error'] as const
export const laneThreadLabels = ['listener', 'shard'] as const
export const laneExitLabels = ['admission', 'transaction', 'acks', 'size', 'clientId', 'format'] as const
export const produceSocketExitLabels = [
  'batch', 'refused', 'admission', 'quota', 'contention', 'watched', 'limit', 'unopened', 'changed', 'idle', 'closed',
] as const
export const stepLabels = ['frame', 'request', 'kafka', 'fanOut', 'records', 'filter', 'keys', 'other'] as const
export const syncTaskLabels = ['file', 'folder', 'publish', 'fill'] as const
export const quantileLabels = ['0.5', '0.99', '1'] as const

const frontEnds = ['main', 'frontEnd'] as const

type Rest = Partial<Omit<MetricRow, 'type' | 'unit' | 'owners' | 'help'>>

function row(type: MetricType, unit: MetricRow['unit'], owners: readonly MetricOwner[], help: string, rest: Rest = {}):
  MetricRow {
  return { type, unit, owners, help, ...rest, labels: rest.labels ?? [] }
}

function shardRow(type: MetricType, unit: MetricRow['unit'], help: string, rest: Rest = {}): MetricRow {
  return row(type, unit, ['shard'], help, { ...rest, labels: [...(rest.labels ?? []), 'shard'] })
}

export const metricTable = {
  streambus_connections: row('gauge', 'count', frontEnds, 'Open WebSocket connections.',
    { labels: ['subprotocol'], labelValues: subprotocolLabels }),
  streambus_connections_opened_total: row('counter', 'count', frontEnds,
    'WebSocket connections that the broker accepted.',
    { labels: ['subprotocol'], labelValues: subprotocolLabels }),
  streambus_connections_refused_total: row('counter', 'count', frontEnds,
    'Connections and HTTP requests that the broker refused, by reason.',
    { labels: ['reason'], labelValues: refusalLabels }),
  streambus_unauthenticated_connections: row('gauge', 'count', frontEnds,
    'Open WebSocket and Kafka connections that have not authenticated.'),
  streambus_authentication_failures_total: row('counter', 'count', frontEnds,
    'Failed logins over any protocol, by reason: a wrong token, no token, or an unknown mechanism.',
    { labels: ['reason'], labelValues: authenticationFailureLabels }),
  streambus_audit_missed_total: row('counter', 'count', ['main'],
    'Entries that the audit topic did not take within 2 s (late), or that only the log has (dropped).',
    { labels: ['reason'], labelValues: ['late', 'dropped'] }),
  streambus_oidc_issuer_down: row('gauge', 'count', ['scrape'],
    "1 while the broker can't fetch the keys of this OpenID provider.", { labels: ['issuer'] }),
  streambus_tls_certificate_expiry_seconds: row('gauge', 'seconds', ['scrape'],
    'Time until the TLS certificate expires. Negative after it has expired, absent without TLS.'),
  streambus_background_delay_seconds_total: row('counter', 'seconds', ['scrape'],
    'How long backup, compaction and catch-up have paused to give way to producers.',
    { labels: ['work'] }),
  streambus_background_overdue: row('gauge', 'count', ['scrape'],
    '1 while a job has been delayed for so long that it no longer gives way.',
    { labels: ['work'] }),
  streambus_expiry_paused: row('gauge', 'count', ['scrape'],
    '1 while this broker expires nothing by time: its clock disagrees with the majority\'s, it has not compared '
    + 'clocks yet, or the time has leapt ahead by more than an hour. Otherwise 0.'),
  streambus_http_answers_total: row('counter', 'count', ['main'], 'Answers to requests under /v1, by status.',
    { labels: ['status'], labelValues: ['2xx', '3xx', '4xx', '5xx'] }),
  streambus_http_open_requests: row('gauge', 'count', ['main'], 'Open requests under /v1, including live reads.'),
  streambus_http_stalled_requests_total: row('counter', 'count', ['main'],
    'Requests under /v1 that the broker ended because the client stopped sending or reading.'),
  streambus_http_write_duration_seconds: row('histogram', 'seconds', ['main'],
    'Time from the end of the body to a successful answer, for POST, PUT, PATCH and DELETE under /v1.',
    { buckets: coarse }),
  streambus_grpc_calls_total: row('counter', 'count', ['main'], 'gRPC calls that the broker has ended, by outcome.',
    { labels: ['outcome'], labelValues: ['ok', 'refused', 'unavailable', 'stalled'] }),
  streambus_grpc_open_calls: row('gauge', 'count', ['main'], 'Open gRPC calls.'),
  streambus_received_frames_total: row('counter', 'count', frontEnds,
    'WebSocket frames received. Each message on a produce socket counts as one.'),
  streambus_received_bytes_total: row('counter', 'bytes', frontEnds, 'Bytes of WebSocket frames received.'),
  streambus_sent_frames_total: row('counter', 'count', frontEnds,
    'WebSocket frames sent. Each write to a produce socket counts as one.'),
  streambus_sent_bytes_total: row('counter', 'bytes', frontEnds, 'Bytes of WebSocket frames sent.'),
  streambus_malformed_frames_total: row('counter', 'count', frontEnds,
    'Frames that the broker could not read. Each one ended its connection.'),
  streambus_request_duration_seconds: row('histogram', 'seconds', frontEnds,
    'Time from a request\'s arrival to its answer, including the time that a fetch waits for records.',
    { labels: ['kind'], labelValues: requestKinds, buckets: coarse }),
  streambus_produce_sockets: row('gauge', 'count', ['main'], 'Sockets of busy StreamBus producers that shards read.'),
  streambus_data_sockets: row('gauge', 'count', ['main'],
    'Sockets of busy StreamBus producers and consumers that network threads serve.'),
  streambus_produce_socket_batches_total: row('counter', 'count', frontEnds,
    'Record batches that came through produce sockets and data sockets, and so cost the main thread nothing.'),
  streambus_produce_socket_exits_total: row('counter', 'count', ['main'],
    'How often a busy client lost a produce socket or a data socket, or got none, by reason.',
    { labels: ['reason'], labelValues: produceSocketExitLabels }),
  streambus_produce_stage_seconds: row('histogram', 'seconds', [...frontEnds, 'shard'],
    'Time that a produce request spends in each stage. receive: from the frame to the ring. ring: until the shard '
    + 'takes it. gather: until its commit is written. commit: the synced write. reply: until the front end takes '
    + 'the answer. send: until the socket takes it. total: all of them. At most one request per millisecond is '
    + 'measured. In a cluster, total also includes the wait for other brokers.',
    { labels: ['stage', 'thread'], labelValues: stageLabels, buckets: stages }),
  streambus_request_errors_total: row('counter', 'count', frontEnds,
    'Requests that the broker answered with an error, by kind.',
    { labels: ['kind'], labelValues: requestKinds }),
  streambus_throttled_requests_total: row('counter', 'count', frontEnds,
    'Requests that the broker refused with THROTTLING_QUOTA_EXCEEDED.'),
  streambus_dropped_batches_total: row('counter', 'count', ['main'],
    'Batches with acks 0 that waited for a quota, and that the broker dropped after their WebSocket had ended.'),
  streambus_long_steps_total: row('counter', 'count', frontEnds,
    'Steps of work that ran more than 4 ms beyond their turn, and so delayed other clients, by operation.',
    { labels: ['operation'], labelValues: stepLabels }),
  streambus_subscriptions: row('gauge', 'count', frontEnds, 'Open subscriptions.'),
  streambus_tail_feeds: row('gauge', 'count', frontEnds,
    'Partitions that subscribers follow. The broker reads each of them once for all its subscribers.'),
  streambus_stream_readers: row('gauge', 'count', frontEnds,
    'Requests that follow a stream: live reads, and uploads that stop when it is closed.'),
  streambus_filters: row('gauge', 'count', frontEnds, 'Open subscriptions with a filter.'),
  streambus_filtered_records_total: row('counter', 'count', frontEnds,
    'Records that the broker has looked at for subscriptions with a filter.'),
  streambus_key_queries_total: row('counter', 'count', frontEnds, 'Reads and writes that the key index has received.'),
  streambus_key_index_records_total: row('counter', 'count', frontEnds, 'Records added to the key index.'),
  streambus_key_index_lag_records: row('gauge', 'count', frontEnds,
    'Records that the key index has yet to read. Reads by key wait for them.'),
  streambus_key_index_memory_bytes: row('gauge', 'bytes', frontEnds, 'Entries of the key index not yet in a file.'),
  streambus_key_index_disk_bytes: row('gauge', 'bytes', frontEnds, 'The size of the files of the key index.'),
  streambus_key_index_repairs_total: row('counter', 'count', frontEnds,
    'Times that a damaged part of the key index was rebuilt from the log.'),
  streambus_deliveries_total: row('counter', 'count', frontEnds, 'Deliveries sent to subscriptions.'),
  streambus_delivered_records_total: row('counter', 'count', frontEnds, 'Records delivered to subscriptions.'),
  streambus_delivered_bytes_total: row('counter', 'bytes', frontEnds, 'Bytes delivered to subscriptions.'),
  streambus_fetch_records_total: row('counter', 'count', frontEnds,
    'Records returned by fetches.'),
  streambus_fetch_bytes_total: row('counter', 'bytes', frontEnds,
    'Bytes of record batches returned by fetches.'),
  streambus_overwritten_reads_total: row('counter', 'count', frontEnds,
    'Reads from a journal that were repeated, because newer records had overwritten the old ones.'),
  streambus_cold_reads_total: row('counter', 'count', frontEnds, 'Reads from segment files.'),
  streambus_cold_read_bytes_total: row('counter', 'bytes', frontEnds,
    'Bytes read from segment files.'),
  streambus_waiting_request_bytes: row('gauge', 'bytes', frontEnds,
    'Bytes of requests that wait until a ring has room.'),
  streambus_kafka_connections: row('gauge', 'count', frontEnds, 'Open connections of Kafka clients.'),
  streambus_kafka_disconnects_total: row('counter', 'count', frontEnds,
    'Kafka connections that the broker closed, by reason. The log has the details.',
    { labels: ['reason'], labelValues: kafkaCloseLabels }),
  streambus_kafka_request_duration_seconds: row('histogram', 'seconds', frontEnds,
    'Time from the start of a Kafka request to its response, including the time that a fetch or a join waits.',
    { labels: ['api'], labelValues: kafkaRequestLabels, buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.5, 1, 5] }),
  streambus_kafka_lane_requests_total: row('counter', 'count', frontEnds,
    'Produce requests of Kafka clients that took the lane, by the thread that read them.',
    { labels: ['reader'], labelValues: laneThreadLabels }),
  streambus_kafka_lane_exits_total: row('counter', 'count', frontEnds,
    'Produce requests of Kafka clients that the lane left to the general handler, by reason.',
    { labels: ['reason'], labelValues: laneExitLabels }),
  streambus_kafka_shard_sockets: row('gauge', 'count', frontEnds, 'Connections of Kafka producers that shards read.'),
  streambus_kafka_refused_batches_total: row('counter', 'count', frontEnds,
    'Record batches of Kafka producers that were answered with an error.'),
  streambus_kafka_received_bytes_total: row('counter', 'bytes', frontEnds, 'Bytes received from Kafka clients.'),
  streambus_kafka_sent_bytes_total: row('counter', 'bytes', frontEnds, 'Bytes sent to Kafka clients.'),
  streambus_kafka_buffer_bytes: row('gauge', 'bytes', frontEnds,
    'Unfinished requests and unread responses of Kafka clients. The limit is maxKafkaBufferBytes.'),
  streambus_kafka_restarts_total: row('counter', 'count', ['main'],
    'How often the thread for Kafka clients crashed or hung, and was replaced.'),
  streambus_account_busy_seconds_total: row('counter', 'seconds', ['scrape'],
    'Time that main and the Kafka worker spent on a user, for the 20 busiest. A scraper that may not list quotas gets '
    + 'itself and `(others)`.', { labels: ['account'] }),
  streambus_account_received_bytes_total: row('counter', 'bytes', ['scrape'],
    'Bytes received from each of these users.', { labels: ['account'] }),
  streambus_account_sent_bytes_total: row('counter', 'bytes', ['scrape'],
    'Bytes sent to each of these users.', { labels: ['account'] }),
  streambus_account_wait_seconds_total: row('counter', 'seconds', ['scrape'],
    'Time for which each of these users waited for its turn or for a quota.', { labels: ['account', 'reason'] }),
  streambus_group_lag_seconds: row('gauge', 'seconds', ['scrape'],
    'Age of the oldest record that the group has not committed, for the 20 groups that are furthest behind. The broker '
    + 'looks at groups only while somebody scrapes, about 50 a second.',
    { labels: ['group'] }),
  streambus_group_lag_records: row('gauge', 'count', ['scrape'],
    'Records that the group has not committed, for the same groups.',
    { labels: ['group'] }),
  streambus_group_lag_upper_bound: row('gauge', 'count', ['scrape'],
    '1 if the group\'s lag in records is only an upper bound, as in a large range with gaps.',
    { labels: ['group'] }),
  streambus_group_partition_lag_seconds: row('gauge', 'seconds', ['scrape'],
    'Age of the oldest uncommitted record, for the 5 partitions that are furthest behind in each of these groups. '
    + 'Partitions without lag are left out. The member is empty if nobody reads the partition.',
    { labels: ['group', 'topic', 'partition', 'member'] }),
  streambus_group_partition_lag_records: row('gauge', 'count', ['scrape'],
    'Records that the group has not committed, for the same partitions.',
    { labels: ['group', 'topic', 'partition', 'member'] }),
  streambus_queue_jobs: row('gauge', 'count', ['scrape'],
    'Unfinished jobs of a queue: `waiting`, `delayed`, `running`, `retrying` or `dying`. Only the broker that '
    + 'coordinates a queue reports it, for up to 200 queues. It looks every 5 seconds while somebody scrapes.',
    { labels: ['queue', 'state'] }),
  streambus_queue_waiting_upper_bound: row('gauge', 'count', ['scrape'],
    '1 if the number of waiting jobs is only an upper bound, as in a large range with gaps.',
    { labels: ['queue'] }),
  streambus_queue_oldest_wait_seconds: row('gauge', 'seconds', ['scrape'],
    'How long the oldest waiting job has waited since it was added, became due or ended its backoff. 0 if none waits.',
    { labels: ['queue'] }),
  streambus_queue_workers: row('gauge', 'count', ['scrape'],
    "Workers that asked for jobs in the last 15 seconds or still have some, and Kafka's members.",
    { labels: ['queue'] }),
  streambus_queue_finished_jobs_total: row('counter', 'count', ['scrape'],
    'Jobs since the queue was created: `done`, `dead` (stored as a dead letter), `dropped` (failed without a '
    + 'dead-letter topic) or `expired` (deleted from the topic first). The totals move with the coordinator.',
    { labels: ['queue', 'outcome'] }),
  streambus_queue_problem: row('gauge', 'count', ['scrape'],
    "1 while the queue's dead letters can't be stored or its topic can't be read, and otherwise 0.",
    { labels: ['queue'] }),
  streambus_queue_holds_retention: row('gauge', 'count', ['scrape'],
    "1 while the queue's first unfinished job is older than its topic's `retention.ms`, and otherwise 0.",
    { labels: ['queue'] }),
  streambus_queues_left_out: row('gauge', 'count', ['scrape'],
    'Queues that this broker coordinates, but leaves out of its metrics.'),
  streambus_connector_problem: row('gauge', 'count', ['scrape'],
    '1 while a connector is failing, is held up, has a gap or has no worker, and otherwise 0. The broker reads the '
    + 'statuses after each scrape, so the value is one scrape old. The group is that of its workers.',
    { labels: ['connector', 'group'] }),
  streambus_ring_used_bytes: row('gauge', 'bytes', ['scrape'],
    'Bytes of requests in the ring from the main thread to a shard.',
    { labels: ['shard'] }),
  streambus_ring_capacity_bytes: row('gauge', 'bytes', ['scrape'],
    'The size of the ring with requests for a shard.',
    { labels: ['shard'] }),

  streambus_produce_requests_total: shardRow('counter', 'count',
    'Record batches that the shard accepted.'),
  streambus_produce_records_total: shardRow('counter', 'count',
    'Records that the shard accepted. In a cluster, only the leader counts them.'),
  streambus_produce_bytes_total: shardRow('counter', 'bytes',
    'Bytes of record batches that the shard accepted.'),
  streambus_produce_errors_total: shardRow('counter', 'count',
    'Record batches that the shard refused.'),
  streambus_duplicate_batches_total: shardRow('counter', 'count',
    'Batches that a producer sent again although they were already stored.'),
  streambus_streams: shardRow('gauge', 'count',
    'Streams in the partitions that the shard leads. A new leader counts the older ones at its first sweep.'),
  streambus_stream_memory_bytes: shardRow('gauge', 'bytes',
    'Estimated memory of the streams that were used recently. It grows to an eighth of shardHeapBytes.'),
  streambus_stream_loads_total: shardRow('counter', 'count',
    'Streams that were looked up in the key index because they weren\'t in memory, new ones included.'),
  streambus_streams_expired_total: shardRow('counter', 'count', 'Streams that reached their TTL or expiry time.'),
  streambus_fetch_hot_total: shardRow('counter', 'count',
    'Fetches answered from the journal\'s memory.'),
  streambus_fetch_cold_total: shardRow('counter', 'count',
    'Fetches answered from segment files.'),
  streambus_fetch_parked_total: shardRow('counter', 'count',
    'Fetches that waited for new records.'),
  streambus_fetched_bytes_total: shardRow('counter', 'bytes',
    'Bytes read from the journal\'s memory.'),
  streambus_commits_total: shardRow('counter', 'count',
    'Commits: synced writes of new records.'),
  streambus_commits_bypassing_journal_total: shardRow('counter', 'count',
    'Commits that went straight to the segment of a busy partition, and were synced there.'),
  streambus_commit_bytes_total: shardRow('counter', 'bytes',
    'Bytes written by commits, including padding.'),
  streambus_commit_padding_bytes_total: shardRow('counter', 'bytes',
    'Padding in commits. Each commit fills whole blocks of 4 KiB.'),
  streambus_commit_duration_seconds: shardRow('histogram', 'seconds',
    'Duration of a commit.',
    { buckets: fine }),
  streambus_settle_slice_seconds: shardRow('histogram', 'seconds',
    'Time that the shard spends moving records to segments before it serves requests again.', { buckets: stages }),
  streambus_sync_task_seconds: shardRow('histogram', 'seconds',
    'Duration of background work on files, as the shard sees it. file: sync a segment. folder: sync a folder. '
    + 'publish: replace a file. fill: allocate the journal\'s file.',
    { labels: ['task'], labelValues: syncTaskLabels, buckets: coarse }),
  streambus_settled_bytes_total: shardRow('counter', 'bytes',
    'Bytes moved from the journal to segments.'),
  streambus_settle_lag_bytes: shardRow('gauge', 'bytes',
    'Committed bytes that are not in synced segments yet.'),
  streambus_journal_used_bytes: shardRow('gauge', 'bytes', 'Bytes in use in the journal.'),
  streambus_journal_capacity_bytes: shardRow('gauge', 'bytes', 'The size of the journal.'),
  streambus_disk_free_bytes: shardRow('gauge', 'bytes',
    'Free space on the disk of the data folder.'),
  streambus_disk_reserve_bytes: shardRow('gauge', 'bytes',
    'The broker refuses records when less space than this is free.'),
  streambus_shard_offline: row('gauge', 'count', ['scrape'],
    '1 if the shard accepts no more records, because its disk failed. Otherwise 0.',
    { labels: ['shard'] }),
  streambus_compactions_total: shardRow('counter', 'count', 'Completed passes of compaction over a partition.'),
  streambus_transaction_wait_seconds: shardRow('gauge', 'seconds',
    'The longest that readers of one of its partitions have been waiting for an open transaction.'),
  streambus_transaction_commit_markers_total: shardRow('counter', 'count',
    'Commits of transactions, counted once for each partition that it leads.'),
  streambus_transaction_abort_markers_total: shardRow('counter', 'count', 'The same for aborts.'),
  streambus_compaction_failures_total: shardRow('counter', 'count',
    'Passes of compaction that failed. The log says why.'),
  streambus_compaction_removed_records_total: shardRow('counter', 'count', 'Records that completed passes removed.'),
  streambus_compaction_freed_bytes_total: shardRow('counter', 'bytes', 'Disk space that completed passes freed.'),
  streambus_compaction_dirty_bytes: shardRow('gauge', 'bytes',
    'Bytes in sealed segments that are old enough for compaction, and have not been compacted yet.'),
  streambus_damaged_segments: row('gauge', 'count', ['scrape'],
    'Damaged segments that the last scrub found. 0 until the first scrub has finished.'),
  streambus_partitions: shardRow('gauge', 'count', 'Partitions on the shard, including copies that follow.'),
  streambus_shard_links: row('gauge', 'count', ['shard'], 'Sockets on which a shard replicates with another broker.'),
  streambus_shard_link_failures_total: row('counter', 'count', ['shard'], 'Shard links that never opened, or stalled.'),
  streambus_shard_busy_ratio: shardRow('gauge', 'ratio',
    'Share of time that the shard was busy.'),

  streambus_cluster_broker_up: row('gauge', 'count', ['scrape'],
    '1 if this broker reaches that one, otherwise 0. Only brokers of a cluster report this metric and those up to '
    + 'streambus_peer_round_trip_seconds. Each reports all of streambus_cluster_*, so use min or max, not sum.',
    { labels: ['broker'] }),
  streambus_cluster_has_metadata_leader: row('gauge', 'count', ['scrape'],
    '1 if the metadata has a leader, so that topics can be created and changed. Otherwise 0.'),
  streambus_cluster_cut_off: row('gauge', 'count', ['scrape'],
    '1 if this broker reaches no majority, and so sends its clients to other brokers. Otherwise 0.'),
  streambus_cluster_access_stale: row('gauge', 'count', ['scrape'],
    '1 if this broker has had no contact with the metadata for `maxAccessAgeMs`, and so refuses logins. Otherwise 0.'),
  streambus_cluster_sets: row('gauge', 'count', ['scrape'],
    'Replica sets: groups of partitions that share their brokers and their leader.'),
  streambus_cluster_sets_without_leader: row('gauge', 'count', ['scrape'],
    'Replica sets without a leader. Their partitions refuse writes.'),
  streambus_cluster_led_partitions: row('gauge', 'count', ['scrape'],
    'Partitions that a broker leads.',
    { labels: ['broker'] }),
  streambus_cluster_copies_behind: row('gauge', 'count', ['scrape'],
    'Copies of replica sets on a broker that are down, or more than a second behind their leader.',
    { labels: ['broker'] }),
  streambus_cluster_behind_records: row('gauge', 'count', ['scrape'],
    'Records that these copies lack, in all.',
    { labels: ['broker'] }),
  streambus_cluster_behind_seconds: row('gauge', 'seconds', ['scrape'],
    'Time since the slowest of these copies had every record.',
    { labels: ['broker'] }),
  streambus_cluster_clock_ahead_seconds: row('gauge', 'seconds', ['scrape'],
    'How far that broker\'s clock is ahead of the majority\'s. Negative if it is behind, absent if it is not known.',
    { labels: ['broker'] }),
  streambus_cluster_broken_links: row('gauge', 'count', ['scrape'],
    'Pairs of running brokers without a direct connection. Another broker may be relaying their traffic.'),
  streambus_cluster_moves: row('gauge', 'count', ['scrape'],
    'Replica sets and partitions that are moving to other brokers.'),
  streambus_cluster_problems: row('gauge', 'count', ['scrape'],
    'Problems that streambus cluster status lists, by severity: critical, warning or note.',
    { labels: ['severity'] }),
  streambus_archive_whole_point_age_seconds: row('gauge', 'seconds', ['scrape'],
    'How much a restore would lose: the age of the last whole point. Only a primary with archiveUrl has it. All '
    + 'brokers report the same gauges of streambus_archive_*, so use max, not sum.'),
  streambus_archive_standby_lag_seconds: row('gauge', 'seconds', ['scrape'],
    'How far a standby is behind its primary. On a fenced cluster, it counts from the broker\'s start.'),
  streambus_archive_backlog_bytes: row('gauge', 'bytes', ['scrape'],
    'Roughly what the last round left for the next one.'),
  streambus_archive_stored_bytes: row('gauge', 'bytes', ['scrape'],
    'The records of the newest point. Older points take additional space.'),
  streambus_archive_partitions: row('gauge', 'count', ['scrape'],
    'Partitions of the newest point, by state: current, behind or diverged.',
    { labels: ['state'] }),
  streambus_archive_hold_seconds: row('gauge', 'seconds', ['scrape'],
    'How long the last cut held back the ends of transactions.'),
  streambus_archive_missing_objects: row('gauge', 'count', ['scrape'],
    'Objects that kept points need, and that the last sweep did not find.'),
  streambus_archive_damaged_partitions: row('gauge', 'count', ['scrape'],
    'Partitions whose backup has damage that the brokers have found, and not repaired.'),
  streambus_archive_verification_age_seconds: row('gauge', 'seconds', ['scrape'],
    'Each chunk of the newest point has been read back within this time, or waits for its first pass.'),
  streambus_archive_two_primaries: row('gauge', 'count', ['scrape'],
    '1 if both regions take writes.'),
  streambus_archive_fenced: row('gauge', 'count', ['scrape'],
    '1 if this cluster takes no writes and follows no primary, other than for a switch.'),
  streambus_archive_requests_total: row('counter', 'count', ['scrape'],
    'Requests of this broker to its stores. One that succeeds after retries counts once, as ok.',
    { labels: ['method', 'outcome'] }),
  streambus_archive_request_seconds_total: row('counter', 'seconds', ['scrape'],
    'The time that these requests took.'),
  streambus_archive_bytes_total: row('counter', 'bytes', ['scrape'],
    'Bytes that this broker sent to its stores (up) and got from them (down).',
    { labels: ['direction'] }),
  streambus_archive_cache_reads_total: row('counter', 'count', ['scrape'],
    'Look-ups of tiered chunks in this broker\'s cache: hit, miss, or a failed download.',
    { labels: ['outcome'] }),
  streambus_tracing_spans_exported_total: row('counter', 'count', ['scrape'],
    'Spans that this broker has delivered to its collector. Only a broker with tracingEndpoint has it.'),
  streambus_tracing_spans_dropped_total: row('counter', 'count', ['scrape'],
    'Spans that were dropped, by reason: rate (beyond tracingSpansPerSecond), queue (too many were waiting for the '
    + 'collector) or collector (the export failed).',
    { labels: ['reason'] }),
  streambus_elections_won_total: row('counter', 'count', ['scrape'],
    'How often this broker became the leader of a replica set, including planned handovers.',
    { labels: ['set'] }),
  streambus_catch_up_bytes_total: row('counter', 'bytes', ['scrape'],
    'Bytes that this broker fetched from others to catch up, and for moves.',
    { labels: ['shard'] }),
  streambus_peer_round_trip_seconds: row('gauge', 'seconds', ['scrape'],
    'Round trip from this broker to another. Absent while the link is down.',
    { labels: ['broker'] }),

  streambus_event_loop_delay_seconds: row('gauge', 'seconds', ['main'],
    'Delay of the event loop since the last scrape: median, P99 and maximum.',
    { labels: ['quantile', 'thread'], labelValues: quantileLabels }),
  streambus_event_loop_utilisation_ratio: row('gauge', 'ratio', ['main'],
    'Share of time that the event loop was busy since the last scrape.', { labels: ['thread'] }),
  streambus_network_thread_utilisation_ratio: row('gauge', 'ratio', ['main'],
    'Share of the last second that the busiest network thread was busy. It is 0 until one starts.'),
  streambus_gc_pause_seconds: row('histogram', 'seconds', ['main', 'shard'],
    'Duration of pauses for garbage collection.', { labels: ['thread'], buckets: pauses }),
  streambus_heap_allocated_bytes_total: row('counter', 'bytes', ['main', 'shard'],
    'Bytes that a thread allocated for JavaScript objects.',
    { labels: ['thread'] }),

  streambus_process_resident_memory_bytes: row('gauge', 'bytes', ['scrape'],
    'The broker\'s resident memory.'),
  streambus_process_cpu_seconds_total: row('counter', 'seconds', ['scrape'],
    'CPU time that the broker used.'),
  streambus_process_start_time_seconds: row('gauge', 'seconds', ['scrape'],
    'Start time of the broker, as Unix time.'),
} as const satisfies Record<string, MetricRow>

export type MetricName = keyof typeof metricTable
export const metricRows: Readonly<Record<MetricName, MetricRow>> = metricTable

/** The slots of one row: a value, or the buckets (the last is infinity) and the sum. */
export function slotsPerLabel(row: MetricRow): number {
  return row.type === 'histogram' ? row.buckets!.length + 2 : 1
}
