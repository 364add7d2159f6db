/**
 * Limits that no setting changes, where code and documentation need the same number. limit-table.ts documents them.
 * Runs on: every thread. Touches: nothing.
 */

const KiB = 1024

export const fixedLimits = {
  /** Hello and Authenticate together are a few hundred bytes. */
  unauthenticatedFrameBytes: 16 * KiB,
  /** Everything that a connection may send before it has authenticated, including WebSocket headers. */
  unauthenticatedBytes: 64 * KiB,
  /**
   * The same limit for all uWebSockets.js connections together. It buffers each frame until it is complete, so only a
   * few connections may be unauthenticated at a time.
   */
  uwsUnauthenticatedBytes: 256 * KiB * KiB,
  /** Connections that principals with the role admin may open beyond maxConnections. */
  adminConnections: 16,
  /**
   * Sockets allowed beyond maxUnauthenticatedConnections: for probes, scrapers, and connections that are refused with a
   * reason.
   */
  untrustedSockets: 256,
  /** For journals, pipes and threads. They come out of the half of the open files that logs leave to connections. */
  ownFiles: 128,
  /** How long a connection may take to authenticate before newer ones can displace it. */
  unauthenticatedGraceMs: 5000,
  /** A request's headers, over HTTP and gRPC. As the password of Basic, a provider's longest token takes 20,000. */
  httpHeaderBytes: 32 * KiB,
  /** When so much of a request's body waits for its handler, the broker stops reading from the socket. */
  httpUnreadBytes: 256 * KiB,
  /**
   * The budget for all unread HTTP responses. Request bodies get the same amount, and so do the WebSockets for streams.
   */
  httpBacklogBytes: 256 * KiB * KiB,
  /** Frames of one WebSocket that wait for their turn. Even the smallest takes about 256 bytes of the heap. */
  waitingFrames: 100_000,
  /** How long the broker waits for a body that it needs whole, or for a client to read the next piece of a response. */
  httpStallMs: 60_000,
  /**
   * The longest pause between two pieces of a body that is stored as it arrives. A build can be quiet for a long time.
   */
  httpQuietBodyMs: 3_600_000,
  /** Streams of HTTP/2, or pipelined requests of HTTP/1.1. */
  httpRequestsPerSocket: 128,
  /** Streams of one HTTP/2 connection that ask for something outside /v1. */
  http2PageRequests: 16,
  /** Requests with a wrong token whose answer is being delayed. */
  httpDelayedRefusals: 500,
  /** The delayed refusals, plus all other open requests that were refused or need no token. */
  httpUnadmittedRequests: 1000,
  /** Such requests that wait for their turn. Beyond this, connections that have many of them are closed. */
  httpWaitingRequests: 8192,
  /** One page of records: its records, the length of their JSON, the partitions it merges, and the time it searches. */
  httpPageRecords: 1000,
  httpPageBytes: KiB * KiB,
  httpPagePartitions: 64,
  httpPageMs: 2000,
  /** Recently fetched batches that all pages share. */
  httpKeptBatchBytes: 16 * KiB * KiB,
  /** A longer resume token is sent only in the body, because nginx refuses a response whose headers exceed 4 KiB. */
  httpHeaderTokenCharacters: 2000,
  /** The bad records that the refusal of one batch names. */
  refusedRecords: 1000,
  /** One gRPC message: the largest record that any topic takes, and what surrounds it. */
  grpcMessageBytes: 17 * KiB * KiB,
  /** A request for health or reflection, which need no token. */
  grpcPublicMessageBytes: 4 * KiB,
  /** These bound the time that one message takes to parse. */
  grpcRecords: 10_000,
  grpcRecordFields: 250_000,
  grpcFields: 50_000,
  grpcTextBytes: 65_535,
  /** What an authenticated call may send before the broker reads it. */
  grpcWindowBytes: KiB * KiB,
  grpcCallsPerSocket: 1000,
  /** Messages that were written to a call since its client stopped reading. */
  grpcUnreadMessages: 10_000,
  /** On streambus.streams.v1: open requests, the JSON line of a frame, and bad tokens before the first good one. */
  tunnelRequests: 2000,
  tunnelLineBytes: 16 * KiB,
  tunnelRefusedTokens: 32,
  helloTimeoutMs: 10_000,
  partitionsPerTransaction: 10_000,
  /** The size of the records that one transaction's offsets produce in one partition of __consumer_offsets. */
  transactionOffsetsBytes: KiB * KiB,
  /**
   * In one partition: transactions that are open, and those that were aborted since the oldest open one began. A read
   * may have to look at all of them.
   */
  transactionsPerPartition: 10_000,
  authenticationTimeoutMs: 10_000,
  /** Longer tokens are refused without hashing them. */
  tokenCharacters: 1024,
  /** Tickets whose signatures need no second check. */
  rememberedTickets: 4096,
  /** One user of an application must not take the connections of all the others. */
  connectionsPerTicketUser: 100,
  /** Addresses whose failed logins the broker remembers. */
  rememberedAddresses: 10_000,
  /** Log entries that repeat are counted together until they pause for this long. */
  forgetRepeatsAfterMs: 600_000,
  /** Principals with an operation whose refusals the broker counts together. */
  rememberedRefusals: 10_000,
  /** Topic names whose rights the broker remembers for one principal. */
  rememberedTopicNames: 10_000,
  /**
   * A shard tracks one producer per this many bytes of heap. A producer takes up to 1 KB in the partition's state, and
   * twice that in the log's, which lags behind.
   */
  heapBytesPerProducer: 4 * KiB,
  /** Every thread reads the whole list of topics and partitions when it starts, which takes 50 ms at these limits. */
  topics: 10_000,
  partitions: 50_000,
  /** A shard can hold one partition per this many bytes of heap. A partition takes about 7 KB. */
  heapBytesPerPartition: 16 * KiB,
  /** Folders of deleted partitions that wait for their removal, in each shard. */
  deletedFolders: 1000,
  /** One partition may use this part of its shard's producers. */
  producersOfPartition: 1 / 8,
  /**
   * Producers that were active within this time are kept. It is more than twice as long as clients take to give up on a
   * batch.
   */
  activeProducerMs: 300_000,
  /** Requests about groups that wait while a coordinator loads its part of the groups, and their bytes. */
  waitingGroupRequests: 1000,
  waitingGroupBytes: KiB * KiB,
  /**
   * The budget for group responses above 1 KiB that a shard holds for one front end. A principal gets half. One
   * response may exceed it.
   */
  longAnswerBytes: 16 * KiB * KiB,
  /** Group changes that wait on a shard until a front end notifies the members. Heartbeats report them as well. */
  memberEvents: 10_000,
  /** Requests other than Produce, on both subprotocols. */
  requestBytes: KiB * KiB,
  /** Elements of an array in a request: names of topics, keys of the configuration. */
  requestElements: 10_000,
  /** Topics or connections in one list response. */
  listItems: 500,
  /** Connections that the pages of FindConnections hold in all. */
  foundConnections: 1000,
  /** Groups whose lag a broker samples, of those that it coordinates. */
  sampledGroups: 100,
  /** Queues in a broker's metrics, of those that it coordinates. */
  queuesInMetrics: 200,
  /** Groups of the cluster whose lag of the last hour a broker remembers. */
  historyGroups: 500,
  /** Connections that admins are attached to. */
  attachments: 16,
  /** Searches of such lists that one principal may have waiting. */
  waitingSearches: 16,
  /** Requests of one front end that wait in a shard for a replica set or a conditional write. */
  linedUpBytes: 8 << 20,
  /** Topics whose traffic of the last hour the broker keeps. It keeps the busiest. */
  historyTopics: 2000,
  /** Events of the last hour that the broker remembers. */
  historyEvents: 1000,
  /** Combinations of topic, user and client whose writes a broker remembers. */
  pipelineWriters: 10_000,
  /** Pending dead letters of queues that a front end remembers in order to count them. */
  countedLetters: 100_000,
  /** Processes of flows whose reports a broker remembers. */
  flowProcesses: 200,
  /** The length of one such report. */
  flowReportCharacters: 16_000,
  /** Groups of connectors' workers that the broker reads. */
  connectorGroups: 16,
  /** Topics and programs on one map of the pipeline. */
  mapNodes: 60,
  /** The length of a subscription's filter. The longest that people write are lists of ids. */
  filterCharacters: 2000,
  /**
   * The number of filtered subscriptions. One principal may have half of them, or one connection if there are no
   * tokens.
   */
  filteredSubscriptions: 1000,
  /** The key index sorts by this many bytes of a key, and distinguishes longer keys by their SHA-256. */
  sortedKeyBytes: 1024,
  /** One page of keys, or of a key's records. */
  keyPageRecords: 1000,
  keyPageBytes: 1 << 20,
  /** A key that is looked up, or a record that is written by key. */
  keyRequestBytes: 1 << 20,
  /** A record that is read by key, uncompressed. */
  keyRecordBytes: 16 << 20,
  keyRequestsPerConnection: 256,
  /** Unanswered queries of one broker's key index, each counted as its size plus 1 KiB. */
  keyQueryBytes: 64 << 20,
  /** How long a query waits for the index to catch up, and for a key to change. */
  keyIndexWaitMs: 10_000,
  keyChangeWaitMs: 60_000,
  /** Index entries that are not in a run yet. */
  keyMemoryBytes: 48 << 20,
  /** Partitions in one answer to Metadata. */
  metadataPartitions: 100_000,
  /** The UTF-8 size of a group, member, instance, protocol or transactional id. This is Kafka's longest string. */
  nameBytes: 32_767,
  /** The names in one page of groups. One more may exceed it. */
  groupPageCharacters: 256 * KiB,
  membersPerGroup: 2000,
  /** A member that has crashed keeps its partitions for its session. Kafka has the same limit. */
  longestSessionMs: 30 * 60_000,
  shortestClassicSessionMs: 3000,
  /** Under KIP-848 the broker chooses the session. This is Kafka's default. */
  consumerSessionMs: 45_000,
  longestRebalanceMs: 86_400_000,
  protocolsPerMember: 16,
  /** The metadata and assignments of all members of a classic group, which are one record. */
  classicGroupBytes: 2 * KiB * KiB,
  /** The response to one Kafka request about many groups. One more group may exceed it. */
  groupAnswerBytes: 4 * KiB * KiB,
  topicsPerMember: 1000,
  /** Different patterns of topic names, in the groups of one partition of __consumer_offsets. */
  patternsPerCoordinator: 500,
  patternsPerPrincipal: 100,
  /** A member's partitions must fit in one of its requests, so this is no more than requestElements. */
  partitionsPerMember: 10_000,
  /** The combined length of one group member's topic names, pattern, labels and client name. */
  memberTextLength: 64 * KiB,
  /** The members' text in one DescribeGroup response: enough for 2,000 members with 10 topics each. */
  describedTextBytes: KiB * KiB,
  /** The text that a client stores with an offset. */
  offsetMetadataBytes: 4096,
  /** The combined length of the metadata of one group's offsets. One response may hold all of it. */
  groupMetadataLength: 4 * KiB * KiB,
  /** Groups, members and offsets may take this part of a shard's heap, roughly. */
  coordinatorsHeapShare: 1 / 4,
  /** Idle transactional ids may take this part, and unfinished transactions as much again. */
  transactionsHeapShare: 1 / 8,
  /**
   * The largest frame of records and requests on the JSON subprotocol: reading or writing one takes well below 100 ms
   * of the thread that all connections share.
   */
  jsonFrameBytes: 4 * KiB * KiB,
  /**
   * The nesting depth of arrays and objects in a JSON value. Many parsers stop at 128, and a delivery holds its values
   * three levels deep.
   */
  jsonValueLevels: 100,
  /** Kafka requests other than Produce. A fetch of all partitions that a broker can have takes 2 MiB. */
  kafkaRequestBytes: 4 * KiB * KiB,
  /** Elements of all arrays in one Kafka request together. */
  kafkaRequestElements: 65_536,
  /** Partitions in the fetch sessions of all Kafka clients together. */
  kafkaSessionPartitions: 65_536,
  /** The share sessions of a Kafka listener, as in Kafka, and all their partitions. A principal may have half. */
  kafkaShareSessions: 2000,
  kafkaSharePartitions: 500_000,
  /** The ranges with one outcome in a request's acknowledgements of a partition. */
  kafkaShareRanges: 4000,
  /** Offsets in one commit for partitions that the commit has already named. */
  kafkaRepeatedOffsets: 1000,
  /** Members for which the broker remembers that their last commit came through a given connection. */
  kafkaMembersPerConnection: 16,
  /** As in Kafka. The Java client closes its idle connections a minute earlier. */
  kafkaIdleMs: 600_000,
  /** A Kafka or network worker that is silent for this long is replaced. */
  stuckThreadSeconds: 30,
  dataSocketsPerThread: 64,
  /** How long a change waits for its audit entry, and the entries that a broker keeps while it can't store them. */
  auditWaitMs: 2000,
  auditBacklogBytes: 8 * KiB * KiB,
  /** An injected fault ends after this long at the latest. */
  faultMs: 300_000,
  /** What a cluster's planner may have in progress at once: new copies of replica sets, and partition moves. */
  joiningCopies: 4,
  movingPartitions: 64,
  /** The replica sets that operators' assignments may need, and how many are kept while they have no partitions. */
  pinnedSets: 512,
  emptyPinnedSets: 16,
  /** The events that `cluster status` remembers. */
  clusterEvents: 100,
  /** Records of one JSON request. */
  jsonRecords: 100_000,
  /**
   * The decompressed size of the batches being written as JSON, for all clients together. One more batch may exceed it.
   */
  jsonUnpackedBytes: 128 * KiB * KiB,
} as const
