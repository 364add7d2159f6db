/**
 * The connector `webhook`: its settings, and the consumer group that feeds its endpoint.
 * Runs on: main. Touches: that group, the topic for dead letters.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ConnectorClass, failure, type Offset, reasonOf, type Task } from './connector.js'
import { checkTopic, countUpTo, durationUpTo, itemsOf, matching, oneOf, type SettingRows } from './settings.js'
import { WebhookEndpoint } from './webhook-endpoint.js'

const headerValue = matching(/^[ -~]+$/, 'one line of ASCII')

const rows: SettingRows = {
  topics: {
    description: 'The topics to send, as a list.',
    check: (value) =>
      value
        .split(',')
        .map((name) => checkTopic(name.trim()))
        .find(Boolean),
  },
  url: { description: 'Where to POST each record.', kind: 'url', check: checkUrl },
  secret: {
    description: 'The key for signatures. While you replace it, give both keys, separated by a space.',
    kind: 'secret',
    check: matching(/^(whsec_[A-Za-z\d+/]{32,}={0,2}( (?=w)|$))+$/, 'whsec_ and at least 24 bytes in base64'),
  },
  authorization: { description: 'The Authorization header.', defaultValue: '', kind: 'secret', check: headerValue },
  'content.type': { description: 'The Content-Type header.', defaultValue: 'application/json', check: headerValue },
  from: { description: 'Where a new connector begins.', defaultValue: 'earliest', check: oneOf('earliest', 'latest') },
  concurrency: { description: 'How many requests run at once.', defaultValue: '8', check: countUpTo(256) },
  timeout: { description: 'How long a request may take.', defaultValue: '15s', check: durationUpTo('60s') },
  attempts: { description: 'How many times a refused record is sent.', defaultValue: '3', check: countUpTo(100) },
  'dead.letters': {
    description: 'The topic for refused records. Default: NAME.dead.',
    defaultValue: '',
    check: checkTopic,
  },
}

function checkUrl(value: string): string | undefined {
  const url = URL.canParse(value) ? new URL(value) : undefined
  return url !== undefined && /^https?:$/.test(url.protocol) && url.username + url.password === ''
    ? undefined
    : 'https://HOST/PATH or http://HOST/PATH, without a user'
}

export const webhook: ConnectorClass = {
  type: 'sink',
  rows,
  conflict: (settings) =>
    itemsOf(settings['topics']!).includes(settings['dead.letters']!)
      ? ['dead.letters', 'is one of topics; use another']
      : undefined,
  run,
  topics: async ({ settings }) => itemsOf(settings['topics']!),
  offsets,
  alterOffsets,
  reset: ({ store, name }) => store.client.admin().deleteGroup(store.idOf(name)).catch(ignoreUnknownGroup),
}

async function run(task: Task): Promise<void> {
  const { name, settings, store, signal } = task
  const topics = itemsOf(settings['topics']!)
  for (const topic of topics) await store.client.admin().describeTopic(topic, { signal })
  signal.throwIfAborted()
  const endpoint = new WebhookEndpoint(task)
  let stopped: StreamBusError | undefined
  const consumer = store.client.consumer({
    topics,
    group: store.idOf(name),
    from: settings['from'] === 'latest' ? 'latest' : 'earliest',
    creditBytes: 256 * 1024,
    onAssigned: () => {
      endpoint.forgetTopics()
      task.report()
    },
    onWarning: (warning) => {
      task.log(`warning: ${reasonOf(warning)}`)
      if (topics.every((topic) => consumer.paused(topic).length === 0)) return
      // A stopped partition must show in the status. It continues with the next run.
      stopped = new StreamBusError(warning.name, warning.message, { remedy: warning.remedy, retriable: true })
      close()
    },
  })
  const close = (): void => void consumer.close()
  signal.addEventListener('abort', close)
  try {
    await consumer.run({
      eachRecord: (record) => endpoint.deliver(record),
      orderBy: 'key',
      concurrency: Number(settings['concurrency']),
      // The endpoint decides which of these calls become requests, and when a record is given up.
      retry: { attempts: Number.POSITIVE_INFINITY, backoff: '250ms..2s' },
      deadLetters: settings['dead.letters'] || `${name}.dead`,
      endOnSignal: false,
    })
  } finally {
    signal.removeEventListener('abort', close)
  }
  if (stopped !== undefined) throw stopped
}

function ignoreUnknownGroup(error: unknown): undefined {
  if (StreamBusError.from(error).name !== 'GROUP_ID_NOT_FOUND') throw error
}

async function offsets({ store, name, settings }: Task): Promise<Offset[]> {
  const group = await store.client.admin().describeGroup(store.idOf(name)).catch(ignoreUnknownGroup)
  const topics = itemsOf(settings['topics']!)
  return (group?.partitions ?? [])
    .filter(({ topic, committedOffset }) => committedOffset >= 0 && topics.includes(topic))
    .map(({ topic, partition, committedOffset }) => ({
      partition: { kafka_topic: topic, kafka_partition: partition },
      offset: { kafka_offset: committedOffset },
    }))
}

async function alterOffsets({ store, name, settings }: Task, given: readonly Offset[]): Promise<void> {
  const isIndex = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0
  const moves = given.map((one) => {
    const topic = itemsOf(settings['topics']!).find((own) => own === one.partition['kafka_topic'])
    const [partition, offset] = [one.partition['kafka_partition'], one.offset['kafka_offset']]
    if (topic !== undefined && isIndex(partition) && isIndex(offset)) return { topic, partitions: [partition], offset }
    throw failure(`${JSON.stringify(one)} is not an offset of ${name}`, 'Use the form that GET returns.')
  })
  for (const dryRun of [true, false]) {
    for (const { offset, ...where } of moves)
      await store.client.admin().resetOffsets(store.idOf(name), offset, { ...where, dryRun })
  }
}
