/**
 * Who may read the broker's own topics, and what happens where a user took one of their names.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import { InternalTopics } from '#core/frontend/requests/internal-topics.js'
import { Principal, rightBits } from '#core/frontend/auth/principal.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'

const name = '__consumer_offsets'

describe('internal topics', () => {
  const rightsOf = (topics: readonly string[], role: 'admin' | 'consume'): number =>
    new Principal({ name: 'p', roles: [role], topics }, '').topicRights(name) & rightBits.read

  it('are read by administrators and by those whose prefix names them, not by all who may read every topic', () => {
    expect(rightsOf([], 'admin')).not.to.equal(0)
    expect(rightsOf(['__consumer'], 'consume')).not.to.equal(0)
    expect(rightsOf(['*'], 'consume')).to.equal(0)
  })

  it("leave a user's topic of the same name alone, and say how to free the name", async () => {
    const topic = { topicId: 'a'.repeat(32), name, configs: {}, partitions: [] }
    const empty = MetadataImage.empty('c'.repeat(32))
    const image = new MetadataImage({
      version: 1,
      clusterId: empty.clusterId,
      brokers: [],
      topics: [topic],
      nextPartitionId: 0,
      nextProducerId: 0,
      deletedTopics: [],
    })
    const topics = new InternalTopics({ image: () => image } as unknown as ClusterAccess)
    const failure = await topics.ensure(name).catch((error: unknown) => error)
    expect(failure).to.have.property('name', 'INVALID_TOPIC_EXCEPTION')
    expect(String(failure)).to.match(/a user created the topic __consumer_offsets.*streambus topic delete/)
  })
})
