/**
 * Where StreamBus differs from Kafka on purpose. docs/reference/kafka-differences.md prints this table, and a test
 * keeps the two equal.
 * Runs on: the test process. Touches: nothing.
 */
export interface Difference {
  readonly subject: string
  readonly behaviour: string
  readonly reason: string
  /** The lines of the comparison that the row explains. One broker without security doesn't show every row. */
  readonly lines?: readonly RegExp[]
  /** The same for the comparison of rights in access.test.ts. */
  readonly verdicts?: readonly RegExp[]
}

export const differences: readonly Difference[] = [
  {
    subject: 'Not offered',
    behaviour:
      'Delegation tokens, Kerberos, the `streams` group protocol, two-phase ' +
      'commit, client telemetry, and records from before Kafka 0.11.',
    reason: '[Kafka APIs](kafka-apis.md) lists what is served.',
    lines: [
      /ApiVersions .* apiKeys\[(3[89]|4[01]|57|64|8[013-9])\]: Kafka present, StreamBus none/,
      /ApiVersions .* (supportedFeatures\[|finalizedFeatures(\[(?!transaction|share)|Epoch))/,
      /clusterAuthorizedOperations: Kafka 8096, StreamBus 3488/,
    ],
  },
  {
    subject: 'ACLs and quotas',
    behaviour:
      "An ACL's host must be `*`, and there are no quotas for `ip`. ACLs for delegation tokens and two-phase commit " +
      'are refused. Names have up to 255 characters.',
    reason: 'Ignoring a part of a rule would be unsafe. A firewall and `maxConnectionsPerAddress` restrict addresses.',
  },
  {
    subject: 'Rights',
    behaviour:
      'Joining a group needs `Read` on its topics, as well as `Describe`. `ClusterAction` allows nothing, and a ' +
      'wildcard allows no internal topic. Descriptions of groups, log directories and reassignments leave out ' +
      'hidden topics.',
    reason: "A member that can't read would block its partitions, and brokers don't use this listener.",
    verdicts: [
      /^(Consumer|Share)GroupHeartbeat .*: Kafka allowed, StreamBus refused 29;/,
      /^OffsetForLeaderEpoch .*: Kafka allowed, StreamBus refused 29;.* allow \S+ (all|clusterAction) on cluster/,
    ],
  },
  {
    subject: '`acks=1`',
    behaviour:
      "Waits like `acks=all`, until the records are on disk on a majority. Only a topic's `flush` relaxes this.",
    reason: 'An acknowledged record survives a crash.',
  },
  {
    subject: 'Batches',
    behaviour:
      "They keep their producer's compression, unless the broker has `applyCompressionType`. " +
      'Without a producer id, their epoch and sequence read as -1. A time ' +
      'before 1970 is kept, but no look-up finds it. A malformed batch is refused where Kafka repairs it, and its ' +
      'error code may differ.',
    reason: 'By default, the broker stores the bytes that it was sent.',
    lines: [
      /\(topic with a codec\) .*\.attributes: Kafka 1, StreamBus 0/,
      /\(no timestamp, largest\) .*\.offset: Kafka 0, StreamBus -1/,
      /Fetch \(before 1970\) .*\.maxTimestamp: Kafka -1,/,
      /\(epoch and sequence without a producer\) .*: Kafka 0, StreamBus -1/,
      /^damage: .*errorCode: Kafka \w+, StreamBus (CORRUPT_MESSAGE|INVALID_\w+|UNSUPPORTED_\w+)$/,
    ],
  },
  {
    subject: 'Producer ids',
    behaviour:
      'An id that this cluster never gave out gets `UNKNOWN_PRODUCER_ID`, so restart idempotent producers when you ' +
      'move them.',
    reason: "Another producer's batches could be mistaken for duplicates.",
  },
  {
    subject: 'Fetches',
    behaviour:
      'A fetch session ends with its connection. A fetch waits at most `maxFetchWaitMs` (30 s), and returns ' +
      "at most `maxFetchBytes` (8 MiB) in whole batches. Each partition's first batch may exceed the limit for that " +
      'partition.',
    reason: 'Clients begin a new session when they reconnect, and half a batch is of no use to them.',
    lines: [/\(two partitions, 1000000 and 1 bytes\) .*records\[0\]: Kafka none/],
  },
  {
    subject: 'Leader epochs',
    behaviour:
      'An unknown epoch is no error, and ListOffsets and the offsets of share groups name none. ' +
      'After a power cut with `flush: os`, a consumer ' +
      'notices the loss only if its position is beyond the end.',
    reason: 'A new leader keeps all that a consumer has read, and an epoch from another cluster must not rewind it.',
    lines: [
      /\(future leader epoch\) .*errorCode: Kafka 75, StreamBus NONE/,
      /(List|DescribeShareGroup)Offsets .*\.leaderEpoch: Kafka 0, StreamBus -1/,
      /OffsetForLeaderEpoch \((future|none)\) .*: Kafka -1,/,
    ],
  },
  {
    subject: 'Topics',
    behaviour:
      'A topic that Metadata creates is in that same answer. [Some settings have no ' +
      'effect](configuration.md), and ' +
      "`flush.ms` is 1000 by default. `cleanup.policy` can't be empty: set `retention.ms=-1` instead. Topics of " +
      '`kind: streams` are read-only.',
    reason: 'StreamBus has its own [storage](../internals/storage.md) and [compaction](../using/keys.md#compaction).',
    lines: [
      /Metadata \(first use\) .*errorCode: Kafka UNKNOWN_TOPIC_OR_PARTITION, StreamBus NONE/,
      /configs\[flush\.ms\]\.value: Kafka 9223372036854775807, StreamBus 1000/,
    ],
  },
  {
    subject: 'Expiry',
    behaviour:
      'Retention counts from the write, and waits for open transactions and share groups. ' +
      'Tombstones wait for groups. Offsets stay, so `offsets.retention.minutes` reads as 100 years.',
    reason: 'The [defaults](../kafka/compatibility.md#safer-than-kafka) delete only what you meant to expire.',
    lines: [/configs\[offsets\.retention\.minutes\]\.value: Kafka 10080, StreamBus 52560000$/],
  },
  {
    subject: 'Adding partitions',
    behaviour:
      'CreatePartitions gets `INVALID_PARTITIONS` for a compacted topic that has records, ' +
      'and while a queue has unfinished jobs of the topic to run in order by key.',
    reason: "A key's new records would go to another partition than its old ones.",
    lines: [/CreatePartitions \(compacted with records\) .*errorCode: Kafka NONE, StreamBus INVALID_PARTITIONS$/],
  },
  {
    subject: "StreamBus's own topic settings",
    behaviour:
      "Kafka's tools can set `flush`, `key.index` and the others, but see them as read-only settings of the broker " +
      '(`kafka-configs --describe --all`). AlterConfigs keeps them.',
    reason: 'Strimzi must not revert them, and MirrorMaker 2 must not copy them.',
  },
  {
    subject: 'Settings of brokers and consumer groups',
    behaviour:
      "Kafka's tools read the common ones, and change only three of them, for the whole cluster. " +
      'There are no throttles, synonyms or loggers.',
    reason: "The broker's [configuration](configuration.md) has its own settings.",
    lines: [
      /DescribeConfigs \(broker\) .*\.(configSource: Kafka 5, StreamBus 4|readOnly: Kafka false)/,
      /configs\[(min\.insync\.replicas|segment\.index\.bytes)\]\.configSource: Kafka [34], StreamBus 5/,
      /\.synonyms\[(message\.max|max\.message)\.bytes\]: /,
      /ListConfigResources \(loggers\) .*: Kafka present, StreamBus none/,
    ],
  },
  {
    subject: 'Placement',
    behaviour:
      'The cluster elects preferred leaders and replaces lost copies itself, even [assigned ' +
      "ones](#tools-for-operators). Its own moves can't be cancelled, and an unclean election is refused.",
    reason: 'Only `streambus cluster recover-set` may give up acknowledged records.',
    lines: [
      /DescribeQuorum \(metadata\) .*\.(highWatermark|logEndOffset|replicaDirectoryId|listeners\[CONTROLLER\]): /,
    ],
  },
  {
    subject: 'Joining a group',
    behaviour:
      'A new member gets its id without a second request, and a new group starts without waiting 3 s for more: ' +
      "`group.initial.rebalance.delay.ms` is the broker's `kafkaInitialRebalanceDelayMs`, and 0 by default. " +
      'KIP-848 members send a heartbeat every 2 s, and every 250 ms in a handover.',
    reason: 'Rebalances end sooner. kafka-python needs [one more call](../kafka/clients.md#kafka-python) for that.',
    lines: [
      /JoinGroup \(without an id\) .* errorCode: Kafka 79, StreamBus NONE/,
      /heartbeatIntervalMs: Kafka 5000, StreamBus (2000|250)$/,
    ],
  },
  {
    subject: 'Describing a group',
    behaviour: "DescribeGroups also shows KIP-848 groups, those of StreamBus's own client, and members in a rebalance.",
    reason: 'Older tools show every group.',
    lines: [/DescribeGroups \(consumer group\) /, /DescribeGroups \(before the assignment\) .*: Kafka "",/],
  },
  {
    subject: 'Members',
    behaviour:
      "Removing another principal's member needs `Delete` on the group. A Kafka client can't commit a partition " +
      "that StreamBus's own client reads. The retention time of a commit never shortens `offsetsRetentionMs`.",
    reason: 'Otherwise a consumer could lose its place.',
  },
  {
    subject: 'Where a share group starts',
    behaviour:
      'The start is fixed when the first member joins, not at its first fetch. Partitions that are added later start ' +
      'at their first record, also with `latest`. A start beyond the end moves back to the end. The start offset ' +
      "that tools show is current, where Kafka's can be behind.",
    reason: 'No job that is written after the join is skipped.',
    lines: [
      /DescribeShareGroupOffsets \(before the first fetch\) .*\.(startOffset|lag): Kafka -1,/,
      /DescribeShareGroupOffsets \((some are done|beyond the limit|after the first fetch)\) .*startOffset: Kafka \d/,
    ],
  },
  {
    subject: 'Share fetches',
    behaviour:
      'Every member is assigned all partitions, and only a subscription adds a topic to a group. `fetch.min.bytes` ' +
      'above 1 counts as 1. A batch of which a member gets less than half is cut down, and sent uncompressed. ' +
      'Acknowledging a record that was never delivered gets `INVALID_RECORD_STATE`.',
    reason: 'Any worker can take any job, and receives little else.',
    lines: [
      /ShareFetch \((the released record|the rest of the batch)\) .*records\[\d\]\.(recordCount|content): /,
      /ShareAcknowledge \((never|partly) delivered\) .*Kafka INVALID_REQUEST, StreamBus INVALID_RECORD_STATE/,
    ],
  },
  {
    subject: 'Locks and delivery counts',
    behaviour:
      "Both survive a change of a partition's leader, so records that a member can no longer acknowledge wait for " +
      'their locks to expire. The limit of locks counts locked records, not the distance from the start offset. ' +
      "A record's last delivery is alone, as in Kafka, but also with a limit of 2, and earlier deliveries don't " +
      'shrink. It is alone sooner if two of its members were lost. A last delivery that had company, as with a limit ' +
      'of 1, is repeated alone unless the record was accepted or rejected.',
    reason: 'Counts are exact, one slow job holds up no others, and only the culprit fails.',
  },
  {
    subject: "A share consumer's connection",
    behaviour:
      'When it ends, the member keeps its records while it sends heartbeats, and can acknowledge them without a ' +
      "session. So a killed member's records return after 7 s, not at once.",
    reason: 'Clients close idle connections, and a lock may last for hours.',
  },
  {
    subject: 'Settings of share groups',
    behaviour:
      'Their bounds are wider, and there are [more of them](#share-groups). Deleting a group deletes its settings. ' +
      "A broker has no `group.share.*` settings. A group's name has up to 249 characters.",
    reason: "They are the settings of StreamBus's queues.",
    lines: [/IncrementalAlterConfigs \(share\.[\w.]+=(60001|11)\) .*Kafka INVALID_CONFIG, StreamBus NONE/],
  },
  {
    subject: 'Transactions',
    behaviour:
      'They need topics with the default `flush: commit`, and may last an hour instead of 15 minutes. EndTxn waits ' +
      'for the markers. WriteTxnMarkers only aborts. `__transaction_state` has a format of its own.',
    reason:
      "A [transaction](../using/transactions.md#with-kafkas-clients) stays whole through a crash, and Flink's " +
      'sink asks for ' +
      'an hour.',
    lines: [/\(timeout 900001\) .*Kafka INVALID_TRANSACTION_TIMEOUT, StreamBus NONE/],
  },
  {
    subject: 'Harmless mistakes',
    behaviour:
      'Some requests that Kafka refuses are served: a session of 3 s, the end of an empty transaction, a base ' +
      'offset in a batch, or SASL where none is needed. A member of a vanished group is told to rejoin.',
    reason: 'No data is at risk, and the program goes on.',
    lines: [
      /EndTxn \(nothing to (commit|abort)\) .*Kafka INVALID_TXN_STATE, StreamBus NONE/,
      /\((base offset 5|id without epoch|no member id|without security)\) .*errorCode: Kafka \w+, StreamBus NONE/,
      /^consumerGroups: OffsetFetch \((future epoch|unknown member)\) .*errorCode: Kafka \w+, StreamBus NONE/,
      /^shareNames: SyncGroup .*Kafka INCONSISTENT_GROUP_PROTOCOL, StreamBus UNKNOWN_MEMBER_ID/,
      /ConsumerGroupHeartbeat \(unknown group\) .*Kafka GROUP_ID_NOT_FOUND, StreamBus UNKNOWN_MEMBER_ID/,
    ],
  },
  {
    subject: 'Details of answers',
    behaviour:
      'The fields beside an error code, the numbers of group and producer epochs, and the times of markers and ' +
      'duplicates may differ. `record_errors` names up to 1,000 records that break the same rule.',
    reason: 'Clients act on the code, and only compare epochs.',
    lines: [
      / beside an error: /,
      /^(consumerGroups|share\w+): .*(member|group|assignment)Epoch: Kafka \d+, StreamBus \d+$/,
      /Transactions: .* \((successor|own epoch|after the fencing)\) .*producerEpoch: Kafka \d+, StreamBus \d+$/,
      /coordinatorEpoch: Kafka 0, StreamBus \d+$/,
      /JoinGroup \(successor\) v[5-8] leader: Kafka <id of first>, StreamBus ""/,
      /DescribeProducers \(after .*\.lastTimestamp: Kafka <now>,/,
      /^idempotence: .* again\) .*logAppendTimeMs: Kafka <base \+ 1>, StreamBus -1/,
    ],
  },
  {
    subject: 'Limits',
    behaviour:
      'Groups, transactional ids and some answers have [limits](limits.md), such as 2,000 members ' + 'in a group.',
    reason: 'No client can use up the memory.',
  },
]

export function differencesAsMarkdown(): string {
  const rows = differences.map(({ subject, behaviour, reason }) => `| ${subject} | ${behaviour} | ${reason} |\n`)
  return `| Subject | In StreamBus | Why |\n|---|---|---|\n${rows.join('')}`
}
