/**
 * The counts that placement keeps between commands. A broker that starts from a snapshot has none, and must agree.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { placeTopic } from '#core/cluster/placement/place-topic.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { clusterOf } from '../../../bench/support/model-cluster.js'

describe('the load of brokers', () => {
  it('places topics as a fresh count does, while topics are created, moved and deleted', () => {
    const model = clusterOf(4)
    const compare = (): void => {
      const fresh = MetadataImage.parse(model.image.encode())
      for (const replicationFactor of [1, 3]) {
        const wanted = { partitions: 9, replicationFactor }
        expect(placeTopic(model.image, wanted, 0)).to.deep.equal(placeTopic(fresh, wanted, 0))
      }
    }
    for (const [name, partitions, factor] of [
      ['a', 7, 3],
      ['b', 5, 1],
      ['c', 3, 3],
    ] as const) {
      model.create(name, partitions, factor)
      compare()
    }
    model.want('b', 3)
    for (let round = 0; round < 12; round++) {
      model.run(1)
      compare()
    }
    expect(model.steps.some((step) => step.do === 'finish')).to.equal(true)
    model.apply({ type: 'deleteTopic', version: 1, topicId: model.image.topicByName('a')!.topicId })
    compare()
  })
})
