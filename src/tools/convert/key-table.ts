/**
 * What becomes of each key of Kafka's server.properties, apart from the listeners.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfigKey } from '#core/base/config/broker-config.js'
import { brokerKeysByKafkaName, topicDefaultNames } from '#core/base/config/kafka-broker-names.js'
import type { Fate } from './conversion.js'

/** If several keys give one setting, the first wins, as in Kafka. */
type Mapping<Setting> = readonly [key: string, setting: Setting, factor?: number]

export const brokerMappings: readonly Mapping<BrokerConfigKey>[] = [
  ['node.id', 'brokerId'],
  ['broker.id', 'brokerId'],
  ...Object.entries(brokerKeysByKafkaName),
  ['offsets.retention.minutes', 'offsetsRetentionMs', 60_000],
  ['max.connections.per.ip', 'maxConnectionsPerAddress'],
  ['log.retention.check.interval.ms', 'retentionCheckIntervalMs'],
  ['log.cleaner.backoff.ms', 'compactionCheckIntervalMs'],
  ['log.cleaner.io.max.bytes.per.second', 'compactionBytesPerSecond'],
]

export const topicMappings: readonly Mapping<string>[] = [
  ...Object.entries(topicDefaultNames).map(([setting, key]) => [key, setting] as const),
  ['log.retention.minutes', 'retention.ms', 60_000],
  ['log.retention.hours', 'retention.ms', 3_600_000],
  ['log.roll.ms', 'segment.ms'],
  ['log.roll.hours', 'segment.ms', 3_600_000],
  ['log.cleaner.delete.retention.ms', 'delete.retention.ms'],
  ['log.cleaner.max.compaction.lag.ms', 'max.compaction.lag.ms'],
  ['log.cleaner.min.compaction.lag.ms', 'min.compaction.lag.ms'],
  ['log.cleaner.min.cleanable.ratio', 'min.cleanable.dirty.ratio'],
  ['log.index.interval.bytes', 'index.interval.bytes'],
  ['log.index.size.max.bytes', 'segment.index.bytes'],
  ['log.local.retention.bytes', 'local.retention.bytes'],
  ['log.local.retention.ms', 'local.retention.ms'],
  ['log.message.timestamp.after.max.ms', 'message.timestamp.after.max.ms'],
  ['log.message.timestamp.before.max.ms', 'message.timestamp.before.max.ms'],
]

/** With these values, Kafka does what StreamBus always does. */
export const sameValues: ReadonlyMap<string, string> = new Map([
  ['delete.topic.enable', 'true'],
  ['log.cleaner.enable', 'true'],
  ['unclean.leader.election.enable', 'false'],
  ['compression.type', 'producer'],
  ['allow.everyone.if.no.acl.found', 'false'],
  ['transaction.two.phase.commit.enable', 'false'],
])

/** The first pattern that matches decides. A prefix `listener.name.NAME.` is removed before. */
export const otherKeys: readonly (readonly [RegExp, Fate, reason: string])[] = [
  [
    /^(zookeeper|controller|metadata)\.|^(process\.roles|early\.start\.listeners)$/,
    'not needed',
    'Brokers keep the metadata themselves.',
  ],
  [
    /inter\.broker\.|^sasl\.mechanism\.controller|^control\.plane\./,
    'not needed',
    'Brokers talk on peerPort, with clusterSecret and the TLS of the other ports.',
  ],
  [
    /^sasl\.kerberos\.|^delegation\.token\./,
    'not supported',
    'There is no Kerberos, and no delegation token. Use tokens, SCRAM or OpenID Connect.',
  ],
  [
    /\.(class|class\.name)$(?<!^authorizer.*)|^(security|config)\.providers/,
    'not supported',
    'Java plugins are not loaded, so their rules no longer apply.',
  ],
  [/^sasl\.oauthbearer\./, 'to do', 'Name your provider in oidcIssuers; see docs/operating/oidc.md.'],
  [/^sasl\./, 'to do', 'Logins are not copied. Create tokens or users; see docs/operating/security.md.'],
  [
    /^(authorizer\.class\.name|super\.users)$/,
    'to do',
    'Give super users the role admin. `streambus migrate` copies the ACLs.',
  ],
  [/^allow\.everyone\./, 'not supported', 'A principal has only the rights of its roles and ACLs.'],
  [
    /^ssl\.(keystore\.|truststore\.|key\.password$|client\.auth$)/,
    'to do',
    'TLS takes PEM files. With tlsClientCaFile, every client needs a certificate.',
  ],
  [
    /^ssl\./,
    'not supported',
    "TLS versions, ciphers and rules for names can't be set; see docs/operating/security.md.",
  ],
  [
    /^connections?\.|^max\.connections?\./,
    'not supported',
    'Connections and logins have other limits; see docs/reference/limits.md.',
  ],
  [/^delete\.topic\.enable$/, 'not supported', 'Whoever has the right can delete a topic.'],
  [/^log\.cleaner\.enable$/, 'not supported', 'Topics with cleanup.policy=compact are always compacted.'],
  [/^unclean\.leader\./, 'not supported', 'A copy that lacks acknowledged records never becomes the leader by itself.'],
  [/^compression\./, 'not supported', 'Set compression.type on each topic, and applyCompressionType on the brokers.'],
  [
    /^(group\.(share|streams)|share)\./,
    'not supported',
    'There are no share groups or streams groups. Kafka Streams uses classic groups.',
  ],
  [/^transaction\.two\.phase\./, 'not supported', "Transactions can't join a two-phase commit."],
  [
    /^default\.replication\.factor$/,
    'not supported',
    'The default is 3 with three brokers or more, and otherwise 1. Topics can ask for another.',
  ],
  [
    /^log\.message\.timestamp\.difference/,
    'to do',
    'Set message.timestamp.before.max.ms and message.timestamp.after.max.ms on topics.',
  ],
  [
    /^(remote|rsm|rlmm)\.|^follower\.fetch\.last\.tiered/,
    'to do',
    'For tiered storage, set archiveUrl; see docs/operating/tiered-storage.md.',
  ],
  [/^quota\.\w+\.default$/, 'to do', 'Set default quotas with `streambus quota`.'],
  [/^(kafka\.metrics|metrics?|telemetry)\.|jmx/, 'not supported', 'There is no JMX, and no reporter. Scrape /metrics.'],
  [/^log\.flush\./, 'not needed', 'By default, every record is synced before it is acknowledged.'],
  [/^(offsets\.topic|transaction\.state\.log)\./, 'not needed', 'Brokers size and replicate their own topics.'],
  [
    /^(replica|leader\.imbalance|auto\.leader|controlled\.shutdown)\.|^num\.replica\./,
    'not needed',
    'Brokers replicate, and hand over leaders, with a protocol of their own.',
  ],
  [
    /^(initial\.|reserved\.)?broker\.(heartbeat|session|registration|id\.generation|max)\./,
    'not needed',
    'Each broker has a fixed brokerId, and electionTimeoutMs detects failures.',
  ],
  [
    /\.threads(\.per\.data\.dir)?$|^(socket|queued)\.|\.purgatory\.|quota\.window\./,
    'not needed',
    "These tune Kafka's threads and buffers.",
  ],
  [
    /^group\.|^offset\.metadata\./,
    'not supported',
    'The timing and limits of groups are fixed; see docs/reference/limits.md.',
  ],
  [
    /^(offsets\.(commit|load|retention\.check)|transaction\.(abort|remove|partition)|add\.partitions)\./,
    'not needed',
    "These tune Kafka's coordinators.",
  ],
  [
    /^max\.(incremental\.fetch|request\.partition)\.|^request\.timeout\.ms$/,
    'not needed',
    "These tune Kafka's handling of requests.",
  ],
  [
    /^log\.(cleaner\.(io|dedupe)|preallocate|roll\.jitter|segment\.delete|dir\.failure)|^cordoned\./,
    'not needed',
    "These tune Kafka's handling of files.",
  ],
  [
    /^log\.message\.(format|downconversion)\./,
    'not supported',
    'Only the record format of Kafka 0.11 and later is served.',
  ],
]
