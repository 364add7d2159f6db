/**
 * Every key of a broker's configuration, as rows.
 * Runs on: every thread. Touches: nothing.
 * Keys are camelCase with the unit at the end. Generates validation, docs/reference/configuration.md and `--help`.
 */
import {
  borrowedInFlightBytes, defaultMaxDecompressedBytes, ownRingBytes, peerRingBytes,
} from './buffer-sizes.js'
import { fixedLimits } from './fixed-limits.js'
import { peerLimits } from './peer-limits.js'
import {
  booleanRow,
  choiceRow,
  type ConfigRow,
  integerRow,
  secret,
  stringRow,
  stringsRow,
  whileRunning,
} from './config-row.js'

const MiB = 1 << 20
const GiB = 1 << 30
const anyCount = 1_000_000
const anyBytes = 2 ** 40
const dayMs = 86_400_000

export const brokerConfigTable = {
  brokerId: integerRow(0, 0, 65_535, 'count',
    'The broker\'s number in its cluster.'),
  dataFolder: stringRow('./data',
    'The folder for everything that the broker stores. A relative path starts at the folder in which the broker is '
    + 'started.'),
  host: stringRow('127.0.0.1',
    'The address to listen on. Addresses that other machines can reach need TLS and tokens, or allowInsecure: '
    + 'true.'),
  port: integerRow(9400, 0, 65_535, 'count',
    'The port for WebSocket and HTTP. 0 takes any free port.'),
  clusterPeers: stringsRow([],
    'The brokers that found the cluster, each as HOST:PORT with its peerPort. Give every broker the same list. Without '
    + 'it, the broker runs on its own.'),
  clusterSecret: secret(stringRow('',
    'What brokers prove to each other before they talk. The same on all of them, at least 16 characters.')),
  clusterSecretFile: stringRow('',
    'A file with the secret, instead of clusterSecret. The broker reads it again when it changes, and accepts a second '
    + 'line, so you can rotate the secret without a restart; see docs/operating/cluster.md.'),
  ignoredClusterSettings: stringsRow([],
    'Settings for which this broker keeps its own value, although they are set for the whole cluster.', whileRunning),
  peerPort: integerRow(9402, 1, 65_535, 'count',
    'The port for other brokers of the cluster.'),
  advertisedHost: stringRow('',
    'The name or address at which clients reach this broker, if it differs from host.'),
  advertisedPort: integerRow(0, 0, 65_535, 'count',
    'The port at which clients reach this broker, if it differs from port.'),
  grpcPort: integerRow(-1, -1, 65_535, 'count',
    'The port for gRPC and the SDKs, usually 10400; see docs/using/grpc.md. 0 takes any free port. -1 turns gRPC off, '
    + 'unless grpcPortOffset is set.'),
  grpcPortOffset: integerRow(0, 0, 65_535, 'count',
    'For development: without a grpcPort, serve gRPC on port plus this number, or on any free port if that one is '
    + 'taken. 0 turns this off.'),
  grpcAdvertisedAddress: stringRow('',
    'HOST or HOST:PORT at which SDKs reach grpcPort. They learn it from any broker of the cluster. By default it is '
    + 'advertisedHost, or else host.'),
  kafkaPort: integerRow(-1, -1, 65_535, 'count',
    'The port for Kafka clients, usually 9092; see ' +
      'docs/kafka/compatibility.md. -1 turns it off, and 0 takes any free port.'),
  kafkaAdvertisedAddress: stringRow('',
    'HOST or HOST:PORT at which Kafka clients reach kafkaPort. By default it is advertisedHost, or else host.'),
  kafkaExternalPort: integerRow(-1, -1, 65_535, 'count',
    'A second port for Kafka clients that need another address, such as those outside Docker. -1 turns it off.'),
  kafkaExternalAddress: stringRow('',
    'HOST or HOST:PORT at which Kafka clients reach kafkaExternalPort.'),
  kafkaAutoCreateTopics: booleanRow(true,
    'Create a missing topic when a Kafka client asks for it and has the right to create it.'),
  kafkaDefaultPartitions: integerRow(1, 1, 10_000, 'count',
    'The partitions of a topic that a Kafka client creates without giving a number.'),
  kafkaInitialRebalanceDelayMs: integerRow(0, 0, 2 ** 31 - 1, 'ms',
    'How long an empty classic group of Kafka clients waits for more members before it assigns partitions. Each new '
    + 'member restarts the wait, up to the rebalance timeout. Kafka calls it `group.initial.rebalance.delay.ms`.'),
  rack: stringRow('',
    'Where the broker stands, such as a zone. The copies of a partition go to different racks where possible.'),
  clusterSlots: integerRow(0, 0, 64, 'count',
    'The most shards that a broker of the cluster can ever use. It counts only when the cluster is founded. 0 takes '
    + 'the founder\'s number of shards.'),
  electionTimeoutMs: integerRow(400, 200, 60_000, 'ms',
    'Brokers replace a leader that has been silent for this long, or up to twice that. Raise it on all brokers if '
    + 'their disks or networks pause for longer.'),
  replaceAfterMs: integerRow(600_000, 1000, 365 * dayMs, 'ms',
    'When a broker has been down for this long, other brokers take over its copies.', whileRunning),
  maxAccessAgeMs: integerRow(900_000, 0, 365 * dayMs, 'ms',
    'Within this time of losing contact with the cluster\'s metadata, a broker with logins refuses all clients '
    + 'but the admins of its tokens file, because it may miss revocations. 0 never does. '
    + 'Less than 8 s can take up to 8 s.',
    whileRunning),
  balanceByLoad: booleanRow(false,
    'Move partitions to even out the bytes on disk and the leaders\' traffic. Set it for the whole cluster; see '
    + 'docs/operating/balancing.md.', whileRunning),
  balanceIntervalMs: integerRow(300_000, 5000, dayMs, 'ms',
    'The least time between two moves of balanceByLoad, and the time over which traffic is measured.', whileRunning),
  shardLinks: booleanRow(true,
    'Let busy shards replicate over connections of their own to `peerPort`, which lowers latency.'),
  catchUpBytesPerSecond: integerRow(128 * MiB, MiB, anyBytes, 'bytes',
    'How fast this broker fetches records that it lacks. Keep it well above what producers write.', whileRunning),
  chaos: booleanRow(false,
    'Let administrators inject faults with streambus chaos run.'),
  frontEnd: choiceRow('auto', ['auto', 'uws', 'ws'],
    'The WebSocket server: uws (uWebSockets.js), ws, or auto. auto chooses ws with TLS, with tokens, beyond '
    + 'loopback, and where the binary of uws does not fit; docs/operating/security.md explains why.'),
  allowInsecure: booleanRow(false,
    'Listen to other machines without TLS or without tokens. Anybody who reaches the port can then read or write.'),
  tlsCertificateFile: stringRow('',
    'The TLS certificate with its chain, in PEM. Together with tlsKeyFile it turns on TLS: clients connect with '
    + 'wss:// and https:// only. The broker reads it again when it changes.'),
  tlsKeyFile: stringRow('',
    'The private key of the certificate, in PEM, without a password. The broker reads it again when it changes.'),
  tlsClientCaFile: stringRow('',
    'The authority that signs client certificates, in PEM. Every connection then needs such a certificate. Needs '
    + 'frontEnd: ws.'),
  tokensFile: stringRow('',
    'The file that says who may connect, and what each may do; see ' +
      'docs/operating/security.md. The broker reads it again '
    + 'when it changes. Without tokensFile and tokenEntries, clients need no token.'),
  tokenEntries: secret(stringRow('',
    'The content of a tokens file, for containers: set STREAMBUS_TOKEN_ENTRIES. It contains hashes, never tokens.')),
  oidcIssuers: stringRow('',
    'The OpenID providers whose tokens are accepted: a list in a file, and JSON elsewhere; see docs/operating/oidc.md. '
    + 'Only the role admin may change it.', whileRunning),
  maxUnauthenticatedConnections: integerRow(256, 1, anyCount, 'count',
    'Open connections that have not authenticated. At the limit, the broker turns away new ones from the address '
    + 'with the most; the clients try again.'),
  auditTopic: booleanRow(true,
    'Where clients must log in, store the audit log in the topic __streambus_audit too; see docs/operating/audit.md.'),
  auditRetentionMs: integerRow(90 * dayMs, dayMs, 3650 * dayMs, 'ms',
    'How long a new audit topic keeps an entry. Later, change the topic\'s retention.ms.'),
  auditRetentionBytes: integerRow(GiB, 64 * MiB, 1024 * GiB, 'bytes',
    'The size at which a new audit topic deletes its oldest entries. Later, change the topic\'s retention.bytes.'),
  maxConnectionsPerPrincipal: integerRow(0, 0, anyCount, 'count',
    'Open connections of one name in the tokens file, except with the role admin; 0: half of maxConnections.',
    whileRunning),
  maxConnectionsPerAddress: integerRow(0, 0, anyCount, 'count',
    'Open connections from one address or IPv6 /64 network, except from this machine and with the role admin; 0: half '
    + 'of maxConnections.', whileRunning),
  allowedHosts: stringsRow([],
    'Names that the Host header may contain, besides localhost and loopback addresses.',
    whileRunning),
  allowedOrigins: stringsRow([],
    'Origins of web pages that may connect, such as https://dash.example.org.',
    whileRunning),
  console: booleanRow(true,
    'Serve the console, a web page with topics and live records, at the broker\'s own address.', whileRunning),
  shards: integerRow(0, 0, 64, 'count',
    'The number of shards: threads that store partitions. 0 takes one less than the available cores, up to 8.'),
  networkThreads: integerRow(0, 0, 16, 'count',
    "The threads that serve Kafka's clients. With 2 or more, as many again serve busy StreamBus clients when needed. "
    + '0 takes one for every four available cores, up to 4.'),
  shardHeapBytes: integerRow(512 * MiB, 64 * MiB, 64 * GiB, 'bytes',
    'The JavaScript heap of each shard, besides journals and rings. It limits how many partitions and producers a '
    + 'shard can hold; see docs/reference/limits.md.'),
  pinShards: booleanRow(true,
    'Keep each shard on one core, where the system allows it and no CPU quota applies.'),
  logLevel: choiceRow('info', ['trace', 'debug', 'info', 'warn', 'error', 'silent'],
    'The lowest level that is logged.',
    whileRunning),
  logFormat: choiceRow('auto', ['auto', 'json', 'text', 'journald'],
    'The format of the log on standard error: text for people, json, or journald (text with a priority such as '
    + '<6>). auto takes journald under systemd, text on a terminal, and json otherwise.'),
  journalMemoryBytes: integerRow(128 * MiB, 4 * MiB, 64 * GiB, 'bytes',
    'Memory for the journals of all shards together. Each shard gets an equal part, up to 64 MiB.'),
  volatileMemoryBytes: integerRow(32 * MiB, 2 * MiB, 64 * GiB, 'bytes',
    'Memory for new records of topics with flush: os or flush: interval, and for those that bypass the journal. Each '
    + 'shard gets an equal part.'),
  requestRingBytes: integerRow(8 * MiB, MiB, GiB, 'bytes',
    'The size of the ring with requests for one shard. A power of two.'),
  replyRingBytes: integerRow(4 * MiB, MiB, GiB, 'bytes',
    'The size of the ring with answers from one shard, or from the read thread. A power of two.'),
  directJournal: booleanRow(true,
    'Write journals without the page cache (O_DIRECT), where the system supports it.'),
  directSegments: booleanRow(true,
    'Write large amounts to segments without the page cache, where the system supports it. Use false if consumers '
    + 'often read records that have just left the journal.'),
  journalBypass: booleanRow(true,
    'While up to four partitions keep a shard\'s disk busy, sync their records in their segments instead of the '
    + 'journal, so that they are written once. Not in a cluster.'),
  applyCompressionType: booleanRow(false,
    'Store batches with the codec that their topic\'s compression.type names. Every Kafka client that reads such a '
    + 'topic must have that codec.'),
  settleStartPercent: integerRow(25, 1, 90, 'percent',
    'How full a journal gets before its records move to segments.'),
  settleBytesInFlight: integerRow(8 * MiB, MiB, GiB, 'bytes',
    'How many bytes a shard moves to segments before it waits until they are synced. It takes at least 1 MiB ' +
    'for each busy partition.'),
  syncWholeFileSystem: booleanRow(true,
    'Sync many files at once with syncfs, on Linux with ext4, XFS or Btrfs. This also writes the pending data of '
    + 'other programs on the same file system.'),
  diskReserveBytes: integerRow(0, 0, anyBytes, 'bytes',
    'Space that stays free on the disk, besides the journals. The broker refuses records when less is free. 0 '
    + 'takes 5 % of the disk, up to 1 GiB.', whileRunning),
  maxFrameBytes: integerRow(16 * MiB, 64 * 1024, 64 * MiB, 'bytes',
    'The largest WebSocket frame that the broker accepts.'),
  maxConnections: integerRow(10_000, 1, anyCount, 'count',
    'The most open connections.', whileRunning),
  maxInFlightBytesPerConnection: integerRow(16 * MiB, 64 * 1024, GiB, 'bytes',
    'The most bytes that one connection may have sent without an acknowledgement.', whileRunning),
  maxInFlightBytes: integerRow(64 * MiB, MiB, 64 * GiB, 'bytes',
    'Memory for requests, of all connections, that wait until a shard has room.', whileRunning),
  maxInFlightRequestsPerConnection: integerRow(10_000, 1, anyCount, 'count',
    'The most requests that one connection may have sent without an answer.',
    whileRunning),
  maxKafkaRequestBytes: integerRow(100 * MiB, 64 * 1024, GiB, 'bytes',
    'The largest Produce request of a Kafka client, like Kafka\'s socket.request.max.bytes. Keep it below half of '
    + 'maxKafkaBufferBytes.'),
  maxKafkaBufferBytes: integerRow(256 * MiB, MiB, 64 * GiB, 'bytes',
    'Memory for unfinished requests and unread responses of all Kafka clients. Above it, the broker closes the '
    + 'connections that have held the most for the longest.'),
  produceLane: booleanRow(true,
    'Serve the usual requests of producers on a shorter path, with the same checks and the same answers.'),
  maxSocketsPerShard: integerRow(32, 0, 1024, 'count',
    'The most sockets of busy producers that each shard reads itself, for each protocol. Each takes a file '
    + 'descriptor. With 0, shards read none.'),
  maxFetches: integerRow(100_000, 1, 10_000_000, 'count',
    'Unanswered fetches of all connections together, about 1 KiB of memory each. One principal gets half.',
    whileRunning),
  maxSubscriptions: integerRow(250_000, 1, 10_000_000, 'count',
    'Subscriptions of all connections together, about 1 KiB of memory each. One principal gets half.', whileRunning),
  maxSendBufferBytes: integerRow(4 * MiB, 64 * 1024, GiB, 'bytes',
    'Bytes that wait until one client reads them. At the limit, deliveries to this client pause.'),
  maxSubscriptionsPerConnection: integerRow(1000, 1, anyCount, 'count',
    'The most subscriptions of one connection.',
    whileRunning),
  maxCreditBytes: integerRow(64 * MiB, 64 * 1024, GiB, 'bytes',
    'The highest credit of one subscription.'),
  maxFetchBytes: integerRow(8 * MiB, 64 * 1024, 64 * MiB, 'bytes',
    'The largest answer to one fetch.', whileRunning),
  maxFetchWaitMs: integerRow(30_000, 0, 600_000, 'ms',
    'The longest time that one fetch may wait for records.', whileRunning),
  idleTimeoutMs: integerRow(120_000, 8_000, 960_000, 'ms',
    'The broker closes a connection that has sent nothing for this long. A change applies to new connections.',
    whileRunning),
  retentionCheckIntervalMs: integerRow(300_000, 10, dayMs, 'ms',
    'How often the broker deletes expired records.', whileRunning),
  maxExpiryHoldMs: integerRow(dayMs, 0, 30 * dayMs, 'ms',
    'When the time leaps ahead by more than an hour, also between two runs, nothing expires for an eighth of the leap, '
    + 'but for at most this long. Set it to 0 to confirm that the clock is right.', whileRunning),
  producerIdExpirationMs: integerRow(dayMs, 1000, 365 * dayMs, 'ms',
    'A partition forgets an idempotent producer after this silence. It can\'t recognise duplicates of a forgotten '
    + 'producer, so keep this well above the deliveryTimeoutMs of your producers.', whileRunning),
  maxTransactionTimeoutMs: integerRow(3_600_000, 1000, 2 ** 31 - 1, 'ms',
    'The longest timeout that a producer may ask for its transactions. Readers wait for an open transaction, so a '
    + 'dead producer can hold them up for this long. Flink asks for an hour.'),
  transactionalIdExpirationMs: integerRow(7 * dayMs, 1000, 36_500 * dayMs, 'ms',
    'The broker forgets a transactional id that has had no transaction for this long. It forgets the longest-idle '
    + 'ids earlier if new ones need their memory.'),
  offsetsRetentionMs: integerRow(36_500 * dayMs, 1000, 36_500 * dayMs, 'ms',
    'The committed offsets of a group expire when it has had no members and no commits for this long. The group then '
    + 'begins like a new one, and repeats or skips records.'),
  compactionCheckIntervalMs: integerRow(15_000, 10, dayMs, 'ms',
    'How often the broker looks for partitions to compact.', whileRunning),
  compactionBytesPerSecond: integerRow(64 * MiB, 65_536, anyBytes, 'bytes',
    'How much compaction may read and write per second, for all partitions together.', whileRunning),
  scrubIntervalMs: integerRow(7 * dayMs, 0, 365 * dayMs, 'ms',
    'How often the broker reads and verifies all segments, and its part of the archive. 0 never does.', whileRunning),
  archiveUrl: stringRow('',
    'Where backups and tiered records go: a folder that all brokers share, or s3://BUCKET/PREFIX?region=REGION. '
    + 'Setting it turns backups on; see docs/operating/backups.md.'),
  archiveKeyFile: stringRow('',
    'A file with 64 hexadecimal digits: the key that encrypts the archive. Without this key, nobody can restore.'),
  archiveIntervalMs: integerRow(10_000, 1000, 3_600_000, 'ms',
    'How often the cluster writes a point, to which it can be restored.', whileRunning),
  backupRetentionMs: integerRow(7 * dayMs, 10_000, 3650 * dayMs, 'ms',
    'How long points are kept. The newest whole point always stays.', whileRunning),
  archiveCacheBytes: integerRow(GiB, 64 * MiB, anyBytes, 'bytes',
    'Disk space in the data folder for tiered records that clients are reading.', whileRunning),
  archiveBytesPerSecond: integerRow(64 * MiB, MiB, anyBytes, 'bytes',
    'How fast this broker uploads older records, as in a first backup. New records are uploaded without a limit.',
    whileRunning),
  peerArchiveUrl: stringRow('',
    'The archiveUrl of the other region, which is only read; see docs/operating/regions.md.'),
  tracingEndpoint: secret(stringRow('',
    'An OpenTelemetry collector that takes OTLP over HTTP, such as http://127.0.0.1:4318. Setting it turns tracing '
    + 'on; see docs/operating/tracing.md.')),
  tracingSpansPerSecond: integerRow(1000, 1, 50_000, 'count',
    'How many spans this broker makes per second at most. Further sampled records are stored without one.',
    whileRunning),
  tracingLink: stringRow('',
    'The address of a trace in your tracing tool, such as http://127.0.0.1:16686/trace/{traceId}. The console links '
    + 'records to it.'),
  shutdownTimeoutMs: integerRow(30_000, 100, 600_000, 'ms',
    'How long a clean shutdown may take. After that, the broker ends at once, and recovers at the next start.',
    whileRunning),
} as const satisfies Record<string, ConfigRow>

type Table = typeof brokerConfigTable
type Widen<Value> = Value extends number ? number
  : Value extends boolean ? boolean
  : Value extends readonly string[] ? readonly string[]
  : Value

export type BrokerConfigKey = keyof Table
/** A whole configuration, every key present. */
export type BrokerConfig = { readonly [Key in BrokerConfigKey]: Widen<Table[Key]['defaultValue']> }

export const brokerConfigRows: Readonly<Record<BrokerConfigKey, ConfigRow>> = brokerConfigTable

/** The defaults with what is given on top. No validation: see src/broker/config/load-config. */
export function brokerConfigOf(given: Partial<BrokerConfig> = {}): BrokerConfig {
  const config: Record<string, unknown> = {}
  for (const key of Object.keys(brokerConfigTable) as BrokerConfigKey[]) {
    config[key] = given[key] ?? brokerConfigTable[key].defaultValue
  }
  return config as BrokerConfig
}

const maxJournalBytes = 64 * MiB

/**
 * Returns the size of each shard's journal: an equal part of the budget, in whole MiB, between 2 and 64 MiB. A budget
 * below 2 MiB, which simulations use but no configuration may set, is divided without these bounds.
 */
export function journalBytesOf(journalMemoryBytes: number, shardCount: number): number {
  if (journalMemoryBytes < 2 * MiB) return Math.floor(journalMemoryBytes / shardCount / 4096) * 4096
  const part = Math.floor(journalMemoryBytes / shardCount / MiB) * MiB
  return Math.max(2 * MiB, Math.min(maxJournalBytes, part))
}

/** The ring of requests to the read thread. */
export const readRequestRingBytes = MiB

/** The blocks that the Kafka thread shares with the read thread. Each uses memory only once written. */
export const readBlockCount = 4
export const readBlockBytes = 4 * MiB

/** Holds twice the largest read, which is 1 MiB plus a batch. A batch is no larger than half a request ring. */
export function readReplyRingBytes(requestRingBytes: number): number {
  return 2 ** Math.ceil(Math.log2(2 * (MiB + requestRingBytes / 2)))
}

/**
 * Bytes that clients can make the broker hold before they authenticate. uWebSockets.js keeps unfinished frames of any
 * size, so the gateway limits their number.
 */
export function unauthenticatedConnectionBytes({ frontEnd, maxUnauthenticatedConnections }: BrokerConfig): number {
  if (frontEnd === 'uws') return fixedLimits.uwsUnauthenticatedBytes
  return maxUnauthenticatedConnections * fixedLimits.unauthenticatedBytes
}

/**
 * The most memory that rings, queues and sockets can take, in bytes. docs/reference/memory.md explains the sum, and
 * test/slow/gateway/parity.test.ts measures it. A connection may hold an unfinished frame of its client, two frames of
 * requests that wait for their turn, and what the client does not read. Resolve a `networkThreads` of 0 first.
 */
export function memoryBoundBytes(config: BrokerConfig, shardCount: number, connectionCount: number): number {
  const journals = journalBytesOf(config.journalMemoryBytes, shardCount) * shardCount
    + journalBytesOf(config.volatileMemoryBytes, shardCount) * shardCount
  const peerRings = config.clusterPeers.length > 0 ? 2 * peerRingBytes : 0
  const rings = (config.requestRingBytes + config.replyRingBytes + peerRings) * shardCount
  const reader = readRequestRingBytes + readReplyRingBytes(config.requestRingBytes)
  const sockets =
    connectionCount * (config.maxSendBufferBytes + 4 * config.maxFrameBytes) + unauthenticatedConnectionBytes(config)
  // One batch that is being unpacked, and one that garbage collection has not freed yet.
  const unpacked = 2 * defaultMaxDecompressedBytes
  const threadCount = Math.max(1, config.networkThreads)
  const thread = rings - peerRings * shardCount + reader + unpacked + readBlockCount * readBlockBytes
  const dataSockets = Math.min(connectionCount, threadCount * fixedLimits.dataSocketsPerThread)
  const network = threadCount === 1 ? 0
    : threadCount * (thread + 2 * borrowedInFlightBytes) + dataSockets * 2 * (config.maxSendBufferBytes + 4 * MiB)
  const kafka = config.kafkaPort < 0 ? 0
    : kafkaWaitingBytes(config) + 2 * config.maxKafkaBufferBytes + (threadCount - 1) * 2 * config.maxInFlightBytes
      + threadCount * thread
  return journals + rings + reader + config.maxInFlightBytes + unpacked + sockets + linkBytes(config) + kafka
    + network + shardCount * shardSocketBytes(config, shardCount, connectionCount)
}

/**
 * One shard's memory for its sockets. Its rings hold two of the lane's requests. Kafka's sockets add waiting batches
 * and reused buffers. Each connection may have a produce socket, with an unfinished request and a waiting one.
 */
function shardSocketBytes(config: BrokerConfig, shardCount: number, connectionCount: number): number {
  const { kafkaPort, maxSocketsPerShard } = config
  if (maxSocketsPerShard === 0) return 0
  const kafka = kafkaPort < 0 ? 0 : 2 * borrowedInFlightBytes + (shardCount - 1) * 2.25 * MiB
  return ownRingBytes + 2.25 * MiB + kafka + Math.min(connectionCount, maxSocketsPerShard) * 4 * MiB
}

/** The Kafka listener stops reading at maxInFlightBytes. This leaves room for what it has read by then. */
export function kafkaWaitingBytes(config: BrokerConfig): number {
  return 2 * (config.maxInFlightBytes + Math.min(config.maxKafkaRequestBytes, config.maxKafkaBufferBytes))
}

/** Assumes as many brokers as clusterPeers lists. Metadata snapshots in transit take additional memory. */
function linkBytes({ clusterPeers }: BrokerConfig): number {
  if (clusterPeers.length === 0) return 0
  const { queueBytes, heldBytes, pendingConnections, handshakeFrameBytes } = peerLimits
  // Three connections carry records. Each has two buffers for sending and one for receiving.
  const perBroker = 3 * (2 * queueBytes + peerRingBytes / 2)
  const others = Math.max(1, clusterPeers.length - 1)
  return others * perBroker + heldBytes + 4 * pendingConnections * handshakeFrameBytes
}
