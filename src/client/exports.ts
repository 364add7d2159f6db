/**
 * The exports that the Node.js and browser entry points share: everything but `connect`.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
export type { Uuid } from '#core/base/bytes/uuid.js'
export type { ErrorName } from '#core/base/errors/error-table.js'
export { StreamBusError } from '#core/base/errors/streambus-error.js'
export type { CodecName, RecordHeader, RecordReader } from '#core/storage/log/record-batch.js'
export type {
  AlterBrokerConfigResponse,
  BrokerConfigEntry,
  BrokerInfo,
  GroupInfo,
  PartitionCount,
  PartitionDetail,
  PartitionInfo,
  PartitionLag,
  TopicInfo,
} from '#core/wire/protocol/codecs.generated.js'
export type { FailedAt } from './batch-reader.js'
export { Admin } from './admin.js'
export type {
  AlterTopicOptions,
  DescribeOptions,
  BrokerConfigChanges,
  NewTopic,
  OffsetAnswer,
  OffsetSpec,
  CountedRange,
  CountOptions,
  TopicCount,
  TopicDescription,
} from './admin-types.js'
export { Client, type CloseOptions, type ConnectOptions } from './client.js'
export { bytes, type Codec, float64, int32, int64, json, type JsonOptions, nullable, string } from './codecs.js'
export type { CallOptions, ConnectionState } from './connection.js'
export { ConsumedBatch } from './consumed-batch.js'
export { ConsumedRecord } from './consumed-record.js'
export { Consumer, type ConsumerIterator, type ConsumerProgress } from './consumer.js'
export type { ConsumedPlace, ConsumerOptions, GroupOptions, TopicPartition } from './consumer-options.js'
export type {
  GroupDescription,
  GroupLag,
  GroupMemberDescription,
  GroupPartitionDescription,
  ListGroupsOptions,
  OffsetReset,
  ResetOffsetsOptions,
  WatchLagOptions,
} from './group-types.js'
export type { KeyEntry, LiveMap, LiveMapOptions, PutOptions } from './key-types.js'
export { signTicket } from './load-tickets.js'
export type { TicketOptions } from './sign-ticket.js'
export type { StreamRight } from '#core/wire/protocol/ticket-claims.js'
export type { Token } from './link.js'
export type { Pem, TlsOptions } from './platform/platform.js'
export type { ErrorDecision, RetryOptions, RunAttempt, RunOptions } from './processing/run-options.js'
export { Producer } from './producer.js'
export type {
  DeliveryReport,
  Partitioner,
  PartitionerRecord,
  ProducerOptions,
  ProducerRecord,
  RecordMetadata,
} from './producer-options.js'
export { Queue } from './queue.js'
export type {
  AddedJob,
  AddOptions,
  Job,
  JobAttempt,
  JobHandler,
  QueueOptions,
  Redriven,
  RedriveOptions,
  WorkOptions,
} from './queue-types.js'
export type {
  JobCounts,
  JobExplanation,
  JobTotals,
  OldestJob,
  OpenedQueue,
  OpenJob,
  QueueDescription,
  QueueMember,
  QueuePartition,
  QueueSummary,
  WaitReason,
} from '#core/wire/protocol/queue-documents.js'
export type { StartPoint, TimeAgo } from './start-point.js'
export { Stream, StreamClient } from './stream.js'
export type {
  CreateStreamOptions,
  PipeOptions,
  ReadStreamOptions,
  StreamChunk,
  StreamClientOptions,
  StreamInfo,
  StreamOptions,
  StreamTransport,
} from './stream-types.js'
export type { ConfigValue, TopicConfigs } from './topic-configs.js'
export type { BytesLike, HeaderPair, Headers, HeaderValue } from './text-bytes.js'
export type { Transaction, TransformOptions } from './transaction-types.js'
export type {
  TransactionList,
  TransactionPartition,
  UnfinishedTransaction,
} from '#core/coordinators/transaction/transaction-list.js'
export { type TraceContext, traceContextOf } from './trace-context.js'
export {
  type TopicCodecs,
  TypedConsumer,
  type TypedConsumerOptions,
  TypedProducer,
  type TypedProducerRecord,
  type TypedRecord,
  type TypedRunOptions,
  TypedTopic,
} from './typed-topic.js'
