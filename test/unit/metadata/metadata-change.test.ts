/**
 * Changes of the metadata: an image that follows them is the state machine's, and they are small.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { decodeChanges, encodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'

const register = { type: 'registerBroker', version: 1, brokerId: 0, host: 'h', port: 1, incarnation: 'i' } as const

class Machine {
  readonly state = new MetadataState(MetadataImage.empty('c'.repeat(32)))
  private index = 0

  do(command: MetadataCommand): void {
    this.state.apply(new TextEncoder().encode(JSON.stringify(command)), ++this.index)
  }

  create(name: string, topicId: string, partitions: number): void {
    this.do({ type: 'createTopic', version: 1, name, topicId, partitions, replicationFactor: 1, configs: {} })
  }
}

function randomCommand(random: Random, version: number): MetadataCommand {
  const name = `topic${random.below(8)}`
  switch (random.below(7)) {
    case 0:
      return { ...register, brokerId: random.below(2) * random.below(2), port: random.below(3) }
    case 1:
      return { type: 'deleteTopic', version: 1, name }
    case 2:
      return { type: 'alterTopicConfig', version: 1, name, configs: { 'retention.ms': String(random.below(3)) } }
    case 3:
      return { type: 'allocateProducerIds', version: 1, brokerId: 0, count: random.below(9) }
    case 4:
      return { type: 'forgetDeletedTopics', version: 1, brokerId: 0, imageVersion: random.below(version + 2) }
    default: {
      const sizes = { partitions: random.between(1, 4), replicationFactor: 1 }
      return { type: 'createTopic', version: 1, name, topicId: random.hex(32), ...sizes, configs: {} }
    }
  }
}

/** All look-ups of `image` find what those of an image find that was made at once. */
function expectSame(image: MetadataImage, bytes: Uint8Array, topicIds: ReadonlySet<string>): void {
  expect(image.encode()).to.deep.equal(bytes)
  const whole = MetadataImage.parse(bytes)
  expect(image.topics).to.deep.equal(whole.topics)
  for (let name = 0; name < 8; name++) {
    expect(image.topicByName(`topic${name}`)).to.deep.equal(whole.topicByName(`topic${name}`))
  }
  for (let id = 0; id < whole.nextPartitionId; id++) {
    expect(image.partitionById(id)).to.deep.equal(whole.partitionById(id))
  }
  for (const id of topicIds) expect(image.isDeleted(id)).to.equal(whole.isDeleted(id))
}

describe('changes of the metadata', () => {
  const seed = seedOfRun()
  it(`make the same image as the whole one, whatever happens (STREAMBUS_SEED=${seed})`, () => {
    const random = new Random(seed)
    for (let history = 0; history < 30; history++) {
      const machine = new Machine()
      machine.do(register)
      const topicIds = new Set<string>()
      const follower = MetadataImage.parse(machine.state.image.encode())
      machine.state.takeChanges()
      for (let round = 0; round < 30; round++) {
        for (let count = random.below(5); count > 0; count--) {
          const command = randomCommand(random, machine.state.image.version)
          if (command.type === 'createTopic') topicIds.add(command.topicId)
          machine.do(command)
        }
        for (const change of decodeChanges(encodeChanges(machine.state.takeChanges()))) follower.apply(change)
        if (random.chance(0.3)) expectSame(follower, machine.state.image.encode(), topicIds)
      }
      expectSame(follower, machine.state.image.encode(), topicIds)
    }
  })

  it('can not be left out', () => {
    const machine = new Machine()
    const follower = MetadataImage.parse(machine.state.image.encode())
    machine.do(register)
    machine.create('a', 'a'.repeat(32), 1)
    const [first, second] = machine.state.takeChanges()
    expect(() => follower.apply(second!)).to.throw(/was left out/)
    follower.apply(first!)
    follower.apply(second!)
    expect(() => follower.apply(second!), 'nor applied twice').to.throw(/was left out/)
  })

  it('take less than 400 KB in all when 1,000 topics of 10 partitions are created', () => {
    const machine = new Machine()
    machine.do(register)
    let sentBytes = 0
    for (let number = 0; number < 1000; number++) {
      machine.create(`topic-${number}`, number.toString(16).padStart(32, '0'), 10)
      sentBytes += encodeChanges(machine.state.takeChanges()).length
    }
    expect(machine.state.image.nextPartitionId).to.equal(10_000)
    expect(sentBytes).to.be.lessThan(400_000)
  })
})
