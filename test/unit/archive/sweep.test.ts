/**
 * The sweep, with a store whose listings can't be trusted.
 * Runs on: the test process, in simulated time.
 */
import { expect } from 'chai'
import { Ownership } from '#workers/archive/ownership.js'
import { Sweep } from '#workers/archive/sweep.js'
import { ArchiveOperator } from '../../simulation/archive/archive-operator.js'
import { ArchiveWorld } from '../../simulation/archive/archive-world.js'

describe('the sweep', () => {
  it('keeps the objects of kept points if a listing names them twice', async () => {
    const world = new ArchiveWorld(1)
    const { time } = world
    time.hasFaults = false
    await time.run(async () => {
      const cluster = world.add('east', 'east')
      const operator = new ArchiveOperator(world)
      operator.createTopics(cluster)
      const broker = cluster.brokers[cluster.controller]
      const { archives } = broker.node
      const { store } = archives.own.objects
      const list = store.list.bind(store)
      store.list = async function* (prefix) {
        for await (const name of list(prefix)) yield* [name, name]
      }
      while (((await archives.noted())?.head.horizon ?? 0) < 3) await time.sleep(200)
      const sweep = () =>
        archives.noted().then((noted) => new Sweep(broker, archives.own, new Ownership(broker, archives)).run(noted))
      await sweep()
      expect((await sweep()).missing).to.deep.equal([])
    })
  })
})
