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
   * The same for all connections of uWebSockets.js together: it keeps each frame until it is whole, so only a few
   * connections may be unauthenticated at a time.
   */
  uwsUnauthenticatedBytes: 256 * KiB * KiB,
  /** Connections that principals with the role admin may open beyond maxConnections. */
  adminConnections: 16,
  /** Beyond maxUnauthenticatedConnections: for probes, scrapers, and connections that are refused with a reason. */
  untrustedSockets: 256,
  /** For journals, pipes and threads. They come out of the half of the open files that logs leave to connections. */
  ownFiles: 128,
  /** For so long a connection may take to authenticate before newer ones can displace it. */
  unauthenticatedGraceMs: 5000,
  /** When so much of a request's body waits for its handler, the broker stops reading from the socket. */
  httpUnreadBytes: 256 * KiB,
  /** For all unread HTTP answers. Request bodies get as much again, and so do the WebSockets for streams. */
  httpBacklogBytes: 256 * KiB * KiB,
  /** Frames of one WebSocket that wait for their turn. Even the smallest takes about 256 bytes of the heap. */
  waitingFrames: 100_000,
  /** For a body that is needed whole to arrive, and for a client to take the next piece of an answer. */
  httpStallMs: 60_000,
  /** Between two pieces of a body that is stored as it arrives. A build can be quiet for long. */
  httpQuietBodyMs: 3_600_000,
  /** Streams of HTTP/2, or pipelined requests of HTTP/1.1. */
  httpRequestsPerSocket: 128,
  /** Streams of one HTTP/2 connection that ask for something outside /v1. */
  http2PageRequests: 16,
  /** Requests with a wrong token whose answer is being delayed. */
  httpDelayedRefusals: 500,
  /** Those, and all other open requests that were refused or need no token. */
  httpUnadmittedRequests: 1000,
  /** One page of records: its records, the length of their JSON, the partitions it merges, and the time it searches. */
  httpPageRecords: 1000,
  httpPageBytes: KiB * KiB,
  httpPagePartitions: 64,
  httpPageMs: 2000,
  /** A longer resume token is only in the body: nginx refuses an answer whose head exceeds 4 KiB. */
  httpHeaderTokenCharacters: 2000,
  /** On streambus.streams.v1: open requests, the JSON line of a frame, and bad tokens before the first good one. */
  tunnelRequests: 2000,
  tunnelLineBytes: 16 * KiB,
  tunnelRefusedTokens: 32,
  helloTimeoutMs: 10_000,
  partitionsPerTransaction: 10_000,
  /** The records that one transaction's offsets become in one partition of __consumer_offsets. */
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
   * A shard remembers one producer for so much of its heap. One takes up to 1 KB in the partition's state, and twice
   * that in the log's, which lags behind.
   */
  heapBytesPerProducer: 4 * KiB,
  /** Every thread reads the whole list of topics and partitions when it starts: 50 ms for so many. */
  topics: 10_000,
  partitions: 50_000,
  /** A shard has room for one partition for so much of its heap. One takes about 7 KB. */
  heapBytesPerPartition: 16 * KiB,
  /** Folders of deleted partitions that wait for their removal, in each shard. */
  deletedFolders: 1000,
  /** One partition may use this part of its shard's producers. */
  producersOfPartition: 1 / 8,
  /** Producers heard within this time stay. More than twice what clients take to give up on a batch. */
  activeProducerMs: 300_000,
  /** Requests about groups that wait while a coordinator loads its part of the groups, and their bytes. */
  waitingGroupRequests: 1000,
  waitingGroupBytes: KiB * KiB,
  /** Answers about groups above 1 KiB that a shard keeps for one front end; half for a principal. One may exceed it. */
  longAnswerBytes: 16 * KiB * KiB,
  /** Changes of groups that wait on a shard until a front end tells the members. Heartbeats tell them as well. */
  memberEvents: 10_000,
  /** Requests other than Produce, on both subprotocols. */
  requestBytes: KiB * KiB,
  /** Elements of an array in a request: names of topics, keys of the configuration. */
  requestElements: 10_000,
  /** Topics or connections in one answer of a list. */
  listItems: 500,
  /** Connections that the pages of FindConnections hold in all. */
  foundConnections: 1000,
  /** Groups whose lag a broker samples, of those that it coordinates. */
  sampledGroups: 100,
  /** Groups of the cluster whose lag of the last hour a broker remembers. */
  historyGroups: 500,
  /** Connections that admins are attached to. */
  attachments: 16,
  /** Searches through such lists that one principal may have waiting. */
  waitingSearches: 16,
  /** Topics whose traffic of the last hour the broker remembers: those with the most. */
  historyTopics: 2000,
  /** Events of the last hour that the broker remembers. */
  historyEvents: 1000,
  /** Filters of subscriptions: lists of ids are the longest that people write. */
  filterCharacters: 2000,
  /** Their number. One principal may have half of them; without tokens, one connection. */
  filteredSubscriptions: 1000,
  /** The key index sorts by so many bytes of a key, and tells longer keys apart by their SHA-256. */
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
  /** Of a group, a member, an instance, a protocol or a transactional id, in UTF-8: the longest string of Kafka's. */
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
  /** What one Kafka request learns about many groups. One more group may exceed it. */
  groupAnswerBytes: 4 * KiB * KiB,
  topicsPerMember: 1000,
  /** Different patterns of topic names, in the groups of one partition of __consumer_offsets. */
  patternsPerCoordinator: 500,
  patternsPerPrincipal: 100,
  /** What a member has fits into one of its requests: no more than requestElements. */
  partitionsPerMember: 10_000,
  /** Names of topics, pattern, labels and client name of one member of a group, together. */
  memberTextLength: 64 * KiB,
  /** Texts of members in one answer of DescribeGroup: enough for 2,000 members with 10 topics each. */
  describedTextBytes: KiB * KiB,
  /** The text that a client stores with an offset. */
  offsetMetadataBytes: 4096,
  /** All texts with the offsets of one group: one answer may hold them all. */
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
   * Arrays and objects that lie in each other in a JSON value. Many parsers stop at 128, and a delivery holds its
   * values three levels deep.
   */
  jsonValueLevels: 100,
  /** Kafka requests other than Produce. A fetch of all partitions that a broker can have takes 2 MiB. */
  kafkaRequestBytes: 4 * KiB * KiB,
  /** Elements of all arrays in one Kafka request together. */
  kafkaRequestElements: 65_536,
  /** In one commit: offsets for a partition that it has named already. */
  kafkaRepeatedOffsets: 1000,
  /** Members whose last commit is remembered to have come through one connection. */
  kafkaMembersPerConnection: 16,
  /** As in Kafka. The Java client closes its idle connections a minute earlier. */
  kafkaIdleMs: 600_000,
  kafkaStuckSeconds: 30,
  /** An injected fault ends after this long at the latest. */
  faultMs: 300_000,
  /** What the planner of a cluster has under way at once: new copies of sets, and partitions that move. */
  joiningCopies: 4,
  movingPartitions: 64,
  /** The replica sets that operators' assignments may need, and how many are kept while they have no partitions. */
  pinnedSets: 512,
  emptyPinnedSets: 16,
  /** The events that `cluster status` remembers. */
  clusterEvents: 100,
  /** Records of one JSON request. */
  jsonRecords: 100_000,
  /** What the batches unpack to that are being written as JSON, for all clients together. One more may exceed it. */
  jsonUnpackedBytes: 128 * KiB * KiB,
} as const
