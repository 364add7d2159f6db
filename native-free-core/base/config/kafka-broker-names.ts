/**
 * Kafka's names for a broker's settings. The Kafka listener reports under them, and `config convert` reads them.
 * Runs on: Kafka worker, main. Touches: nothing.
 */
import type { BrokerConfigKey } from './broker-config.js'

/** Settings with the same meaning and unit. */
export const brokerKeysByKafkaName = {
  'auto.create.topics.enable': 'kafkaAutoCreateTopics',
  'broker.rack': 'rack',
  'fetch.max.bytes': 'maxFetchBytes',
  'group.initial.rebalance.delay.ms': 'kafkaInitialRebalanceDelayMs',
  'max.connections': 'maxConnections',
  'num.partitions': 'kafkaDefaultPartitions',
  'producer.id.expiration.ms': 'producerIdExpirationMs',
  'socket.request.max.bytes': 'maxKafkaRequestBytes',
  'transaction.max.timeout.ms': 'maxTransactionTimeoutMs',
  'transactional.id.expiration.ms': 'transactionalIdExpirationMs',
} as const satisfies Record<string, BrokerConfigKey>

/** Kafka's broker-level name for the default of each topic setting. */
export const topicDefaultNames: Readonly<Record<string, string>> = {
  'cleanup.policy': 'log.cleanup.policy',
  'compression.type': 'compression.type',
  'max.message.bytes': 'message.max.bytes',
  'message.timestamp.type': 'log.message.timestamp.type',
  'min.insync.replicas': 'min.insync.replicas',
  'retention.bytes': 'log.retention.bytes',
  'retention.ms': 'log.retention.ms',
  'segment.bytes': 'log.segment.bytes',
}
