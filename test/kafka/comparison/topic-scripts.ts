/**
 * Scripts that manage and describe topics and their settings.
 * Runs on: the test process. Touches: the player's broker.
 */
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import type { Player } from './player.js'
import { creatable, Topic } from './topic.js'

const timeoutMs = 30_000
const named = (name: string) => ({ name, topicId: zeroUuid })
const brokerSettings = [
  'num.partitions',
  'auto.create.topics.enable',
  'log.retention.bytes',
  'node.id',
  'socket.request.max.bytes',
  'offsets.retention.minutes',
  'connections.max.idle.ms',
]

export async function topics(player: Player): Promise<void> {
  const { prefix } = player
  const create = (title: string, fields: Partial<kafka.CreateTopicsRequestCreatableTopic>, validateOnly = false) =>
    player.ask('CreateTopics', title, {
      topics: [{ ...creatable(prefix + title.replaceAll(/\W/g, '-')), ...fields }],
      validateOnly,
    })
  const byHand = (...brokers: number[][]) => ({
    numPartitions: -1,
    replicationFactor: -1,
    assignments: brokers.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
  })
  const name = `${prefix}first`
  await create('first', { numPartitions: player.random.between(1, 3) })
  await create('again', { name })
  await create('defaults', { numPartitions: -1, replicationFactor: -1 })
  await create('only validated', {}, true)
  await create('only validated, but exists', { name }, true)
  await create('0 partitions', { numPartitions: 0 })
  await create('-2 partitions', { numPartitions: -2 })
  await create('0 copies', { replicationFactor: 0 })
  await create('2 copies', { replicationFactor: 2 })
  await create('by hand', byHand([1], [1]))
  await create('by hand, unknown broker', byHand([7]))
  await create('by hand, a broker twice', byHand([1, 1]))
  await create('by hand, with numbers', { ...byHand([1]), numPartitions: 1 })
  await create('by hand, with a gap', { ...byHand(), assignments: [{ partitionIndex: 1, brokerIds: [1] }] })
  await create('null setting', { configs: [{ name: 'retention.ms', value: null }] })
  await create('unknown setting', { configs: [{ name: 'colour', value: 'red' }] })
  await create('dot for underscore', { name: name.replace('.', '_') }, true)
  await create('two underscores', { name: `__${name}` }, true)
  for (const bad of ['', '.', '..', 'a b', 'é']) await create(`name "${bad}"`, { name: bad })
  await create('250 characters', { name: 'x'.repeat(250) })
  await player.ask('CreateTopics', 'twice in a request', {
    topics: [1, 2].map((count) => creatable(`${prefix}twice`, count)),
  })

  const grow = (
    title: string,
    fields: Partial<kafka.CreatePartitionsRequest['topics'][number]>,
    validateOnly = false,
  ) =>
    player.ask('CreatePartitions', title, {
      topics: [{ name, count: 6, assignments: null, ...fields }],
      timeoutMs,
      validateOnly,
    })
  await grow('more', { count: 4 })
  await grow('as many', { count: 4 })
  await grow('fewer', { count: 1 })
  await grow('only validated', {}, true)
  await grow('unknown topic', { name: `${prefix}missing` })
  await grow('bad name', { name: 'a b' })
  await grow('too few assignments', { assignments: [{ brokerIds: [1] }] })
  await grow('unknown broker', { count: 5, assignments: [{ brokerIds: [7] }] })
  await grow('by hand', { count: 5, assignments: [{ brokerIds: [1] }] })
  await player.ask('Metadata', 'grown', { topics: [named(name)] })

  const table = await Topic.create(player, 'table', 1, { 'cleanup.policy': 'compact' })
  await grow('compacted and empty', { name: table.name }, true)
  await table.produce('a key')
  await grow('compacted with records', { name: table.name })

  const doomed = await Topic.create(player, 'doomed')
  const byName = (title: string, ...topicNames: string[]) =>
    player.ask('DeleteTopics', title, { topicNames, topics: topicNames.map(named), timeoutMs })
  const byId = (title: string, topic: { name: string | null; topicId: string }) =>
    player.ask('DeleteTopics', title, { topics: [topic], timeoutMs }, [6])
  await byName('by name', name)
  await byName('again', name)
  await byName('bad name', 'a b')
  await byName('twice in a request', `${prefix}defaults`, `${prefix}defaults`)
  await byId('name and id', doomed.both)
  await byId('neither name nor id', { name: null, topicId: zeroUuid })
  await byId('by id', { name: null, topicId: doomed.topicId })
  await byId('unknown id', { name: null, topicId: doomed.topicId })
  await doomed.produce('deleted topic')
  await doomed.fetch('deleted topic')
}

export async function metadata(player: Player): Promise<void> {
  const one = await Topic.create(player, 'one', 3)
  const two = await Topic.create(player, 'two', 2)
  const missing = new Topic(player, 'missing')
  const ask = (title: string, topics: kafka.MetadataRequest['topics'], low = 4) =>
    player.ask('Metadata', title, { topics, allowAutoTopicCreation: false }, [low])
  await ask('two topics', [named(one.name), named(two.name)], 0)
  await ask('twice', [named(one.name), named(one.name)], 0)
  await ask('none', [], 1)
  await ask('all', null, 1)
  await ask('unknown topic', [named(missing.name)])
  await ask('bad name', [named('a b')])
  await ask('empty name', [named('')])
  await ask('by id', [{ name: null, topicId: one.topicId }], 12)
  await ask('unknown id', [{ name: null, topicId: missing.topicId }], 12)
  const rights = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true }
  await player.ask('Metadata', 'with rights', { topics: [named(one.name)], ...rights }, [8])
  await player.ask('Metadata', 'first use', { topics: [named(`${player.prefix}new`)] })
  await player.ask('Metadata', 'first use of a bad name', { topics: [named('a b')] })

  const topics = [two, missing, one].map(({ name }) => ({ name }))
  const page = (title: string, fields: Partial<kafka.DescribeTopicPartitionsRequest>) =>
    player.ask('DescribeTopicPartitions', title, { topics, ...fields })
  await page('all', {})
  const { nextCursor } = await page('first page', { responsePartitionLimit: player.random.between(1, 4) })
  await page('second page', { cursor: nextCursor })
  await page('bad name', { topics: [{ name: 'a b' }] })
  await player.ask('DescribeCluster', 'brokers', {})
  await player.ask('DescribeCluster', 'with rights', { includeClusterAuthorizedOperations: true })
  await player.ask('DescribeCluster', 'controllers', { endpointType: 2 }, [1])
  await player.ask('ApiVersions', 'all', { clientSoftwareName: 'test', clientSoftwareVersion: '1' })
}

export async function configs(player: Player): Promise<void> {
  const topic = await Topic.create(player, 'set', 1, { 'retention.ms': '86400000', 'cleanup.policy': 'delete,compact' })
  const resource = { resourceType: 2, resourceName: topic.name }
  const missing = { ...resource, resourceName: `${player.prefix}missing` }
  const describe = (title: string, configurationKeys: string[] | null, of = resource, includeSynonyms = false) =>
    player.ask('DescribeConfigs', title, { resources: [{ ...of, configurationKeys }], includeSynonyms })
  await describe('all', null)
  await describe('some', ['retention.ms', 'colour'])
  await describe('synonyms', ['retention.ms', 'max.message.bytes'], resource, true)
  await describe('unknown topic', null, missing)
  await describe('bad name', null, { ...resource, resourceName: 'a b' })
  await describe('broker', brokerSettings, { resourceType: 4, resourceName: '1' })
  await describe('other broker', null, { resourceType: 4, resourceName: '7' })
  await describe('all brokers', ['num.partitions'], { resourceType: 4, resourceName: '' })

  const [set, reset, append, subtract] = [0, 1, 2, 3]
  const edits: [operation: number, name: string, value: string | null][] = [
    [set, 'retention.ms', '-1'],
    [set, 'retention.ms', ' 7200000 '],
    [set, 'retention.ms', 'soon'],
    [set, 'retention.ms', '-2'],
    [set, 'retention.ms', ''],
    [set, 'retention.ms', null],
    [append, 'retention.ms', '1'],
    [reset, 'retention.ms', null],
    [set, 'retention.bytes', '9223372036854775807'],
    [set, 'segment.bytes', '1048576'],
    [set, 'segment.bytes', '10'],
    [set, 'min.cleanable.dirty.ratio', '0.25'],
    [set, 'min.cleanable.dirty.ratio', '2'],
    [set, 'min.insync.replicas', '0'],
    [set, 'max.message.bytes', '10000000'],
    [set, 'compression.type', 'brotli'],
    [set, 'preallocate', 'TRUE'],
    [set, 'message.timestamp.type', 'LogAppendTime'],
    [subtract, 'cleanup.policy', 'delete'],
    [append, 'cleanup.policy', 'delete'],
    [set, 'cleanup.policy', 'shred'],
    [set, 'colour', 'red'],
    [reset, 'colour', null],
  ]
  for (const [configOperation, name, value] of edits) {
    const title = `${['set', 'reset', 'append', 'subtract'][configOperation]} ${name}=${value}`
    const resources = [{ ...resource, configs: [{ name, value, configOperation }] }]
    await player.ask('IncrementalAlterConfigs', title, { resources })
    await describe(title, [name])
  }
  const configs = [{ name: 'segment.ms', value: '3600000', configOperation: set }]
  const some = ['segment.ms', 'segment.bytes', 'cleanup.policy']
  for (const api of ['IncrementalAlterConfigs', 'AlterConfigs'] as const) {
    await player.ask(api, 'unknown topic', { resources: [{ ...missing, configs }] })
    await player.ask(api, 'a setting twice', {
      resources: [{ ...resource, configs: [...configs, ...configs] }],
      validateOnly: true,
    })
    await player.ask(api, 'only validated', { resources: [{ ...resource, configs }], validateOnly: true })
    await describe(`before ${api}`, some)
    await player.ask(api, 'one setting', { resources: [{ ...resource, configs }] })
    await describe(`after ${api}`, some)
  }
}
