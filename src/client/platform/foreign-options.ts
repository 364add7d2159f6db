/**
 * Hints that map other clients' options to ours, for people who come from kafkajs or BullMQ. Node.js only, like them.
 * Runs on: main thread of clients. Touches: nothing.
 */
const useServer = "Use connect('HOST:PORT')."
const useSignal = { timeoutMs: 'Use signal: AbortSignal.timeout(timeoutMs).' }

/** By call and option. */
export const foreignOptions: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'this call': useSignal,
  'listTopics()': useSignal,
  'connect()': {
    brokers: "Use servers: ['HOST:PORT', ...], or connect('HOST:PORT').",
    host: useServer,
    port: useServer,
    url: useServer,
    clientId: 'Use clientName.',
    ssl: 'Use tls: {}, or an address wss://HOST:PORT.',
    sasl: 'Use token.',
    strict: 'Leave it out: an unknown option is always an error.',
    retry: 'Leave it out: the client reconnects by itself.',
  },
  'producer()': {
    topic: 'Name the topic in each record, or use client.topic(NAME).producer().',
    createPartitioner: 'Use partitioner.',
    transactionTimeout: 'Use transactionTimeoutMs.',
  },
  'a record': {
    messages: 'send() takes one record, { topic, key, value }; sendBatch() takes many.',
    origin:
      'A spread of a consumed record lacks its key, value and headers. Pass the record itself, or name its fields.',
    timestamp: 'Use timestampMs.',
    acks: 'Use client.producer({ acks }).',
    compression: 'Use client.producer({ compression }).',
  },
  'consumer()': {
    groupId: "Use group: 'NAME'.",
    sessionTimeout: 'Use sessionTimeoutMs.',
    rebalanceTimeout: 'Use progressTimeoutMs.',
    heartbeatInterval: 'Leave it out: the broker sets it.',
    fromBeginning: "Use from: 'earliest' (the default) or from: 'latest'.",
    partition: 'Use partitions: [N].',
    readUncommitted: 'Leave it out: consumers get only committed records.',
    isolationLevel: 'Leave it out: consumers get only committed records.',
    offset: 'Use from: OFFSET.',
  },
  'run()': {
    eachMessage: 'Use eachRecord: (record) => ...',
    partitionsConsumedConcurrently: 'Use concurrency.',
    autoCommit: "Use client.consumer({ group, commit: 'manual' }) instead of autoCommit: false.",
    autoCommitInterval: 'Leave it out: positions are stored as records are finished.',
    eachBatchAutoResolve: 'Leave it out: a batch is finished when the promise of eachBatch resolves.',
  },
  'add(value, options), which takes no job name,': {
    attempts: 'Use work({ retry: { attempts } }, handler).',
    backoff: "Use work({ retry: { backoff: '1s..1m' } }, handler).",
    jobId: 'Leave it out: add() returns the id, and jobs are not deduplicated.',
    priority: 'Use a queue for each priority.',
    removeOnComplete: 'Leave it out: the topic deletes old jobs.',
    removeOnFail: 'Use work({ deadLetters: false }, handler).',
  },
  'createTopic()': {
    topic: "Use name: 'TOPIC'.",
    topics: "Use createTopic({ name: 'TOPIC' }), once for each topic.",
    numPartitions: 'Use partitions.',
    configEntries: "Use configs: { 'retention.ms': '7d' }.",
    config: "Use configs: { 'retention.ms': '7d' }.",
  },
}
