/**
 * What queues leave in the metadata: their mark, their topics' settings, and the formats that stop older releases.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { inRequiredVersion, requireLevel } from '#core/cluster/metadata/feature-level.js'
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import { decodeChanges, encodeChanges } from '#core/cluster/metadata/metadata-change.js'
import { encodeCommand, type MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'

type Configs = Record<string, string>

const empty = () => MetadataImage.empty('c'.repeat(32))
const textOf = (image: MetadataImage) => Buffer.from(image.encode()).toString()
const shape = { version: 1, partitions: 1, replicationFactor: 1 } as const
const create = (configs: Configs) =>
  ({ type: 'createTopic', ...shape, name: 'jobs', topicId: 'a'.repeat(32), configs }) as const
const alter = (configs: Configs) => ({ type: 'alterTopicConfig', version: 1, name: 'jobs', configs }) as const
const createOffsets = {
  ...create({}),
  type: 'createInternalTopic',
  name: '__consumer_offsets',
  topicId: 'b'.repeat(32),
} as const
const useQueues = { type: 'useQueues', version: 1 } as const
const delays = { 'delay.max.ms': '1000' }
const letters = { 'errors.deadletterqueue.group.enable': 'true' }

describe('queues in the metadata', () => {
  let state: MetadataState
  const apply = (command: MetadataCommand) =>
    state.apply(encodeCommand(inRequiredVersion(command)), state.image.version + 1)
  beforeEach(() => {
    state = new MetadataState(empty())
    apply({ type: 'registerBroker', version: 1, brokerId: 0, host: 'h', port: 1, incarnation: 'x' })
  })

  it("marks the groups' topic once, and only if it exists", () => {
    expect(apply(useQueues)).to.include({ error: 'UNKNOWN_TOPIC_OR_PARTITION' })
    apply(createOffsets)
    expect(hasQueues(state.image)).to.equal(false)
    expect(textOf(state.image)).to.include('"format":2')
    expect([apply(useQueues).ok, apply(useQueues).ok, state.image.version]).to.deep.equal([true, true, 3])
    expect(textOf(state.image)).to.include('"format":6')
  })

  it('reads and writes the stored vector of format 6, also on a thread that follows the changes', () => {
    for (const command of [createOffsets, useQueues, create({ ...delays, ...letters })]) apply(command)
    const follower = empty()
    for (const change of decodeChanges(encodeChanges(state.takeChanges()))) follower.apply(change)
    const vector = readFileSync('test/vectors/image-v6.jsonl')
    for (const image of [state.image, follower, MetadataImage.parse(vector)]) {
      expect(textOf(image)).to.equal(vector.toString().trim())
      expect(hasQueues(image)).to.equal(true)
    }
  })

  for (const configs of [delays, letters, { 'delay.max.ms': '0' }]) {
    it(`stores ${JSON.stringify(configs)} only in forms that older releases refuse`, () => {
      expect([create(configs), alter(configs), alter({})].map((one) => inRequiredVersion(one).version)).to.eql([
        3, 3, 1,
      ])
      apply(create(configs))
      expect(textOf(state.image)).to.include('"format":6')
    })
  }

  it('names the brokers to upgrade first', () => {
    const brokers = [10, 11].map((featureLevel, brokerId) => ({ brokerId, featureLevel }))
    const image = { cluster: { featureLevel: 10 }, brokers } as unknown as MetadataImage
    expect(() => requireLevel(image, 11, 'sending dead letters back')).to.throw(/0\.28.*upgrade broker 0 first/)
  })

  it('keeps delays on for good', () => {
    apply(create(delays))
    for (const text of ['', '0']) expect(apply(alter({ 'delay.max.ms': text }))).to.include({ error: 'INVALID_CONFIG' })
    expect(apply(alter({ 'delay.max.ms': '1' })).ok).to.equal(true)
  })

  for (const [name, text] of Object.entries({
    'message.timestamp.type': 'LogAppendTime',
    'retention.bytes': '1000000',
    'cleanup.policy': 'compact,delete',
    'remote.storage.enable': 'true',
    'key.index': 'latest',
    kind: 'streams',
  })) {
    it(`refuses delays with ${name}=${text}, whichever comes first`, () => {
      const other = { [name]: text }
      const refusal = `both delay.max.ms and ${name}=${text}`
      expect(apply(create({ ...delays, ...other })))
        .to.have.property('message')
        .that.includes(refusal)
      apply(create(other))
      expect(apply(alter(delays)))
        .to.have.property('message')
        .that.includes(refusal)
      apply({ type: 'deleteTopic', version: 1, name: 'jobs' })
      expect(apply({ ...create(delays), topicId: 'd'.repeat(32) }).ok).to.equal(true)
      expect(apply(alter(other))).to.include({ error: 'INVALID_CONFIG' })
    })
  }
})
