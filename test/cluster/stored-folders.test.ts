/**
 * Every build opens the folders of a cluster that crashed under 0.7.0: test/vectors/cluster-v2. It had other ports.
 * Runs on: the test process with three brokers in it. Touches: a temporary folder.
 */
import { join } from 'node:path'
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { TestCluster } from '../support/cluster-fixture.js'
import { unpack } from '../support/stored-folder.js'
import { root } from '../tidy/source-tree.js'

describe('the stored folders of a cluster', () => {
  it('start again, with the records in their segments and journals', async () => {
    const cluster = await TestCluster.create()
    try {
      const ids = [0, 1, 2]
      for (const id of ids) unpack(join(root, `test/vectors/cluster-v2/broker-${id}`), cluster.folder(id))
      await Promise.all(ids.map((id) => cluster.start(id)))
      await cluster.ready()
      const client = await connect(cluster.url(0))
      const values: string[] = []
      try {
        const consumer = client.consumer({ topic: 'orders', from: 'earliest', untilEnd: true })
        for await (const { value } of consumer.records()) values.push(String(value))
      } finally {
        await client.close()
      }
      expect(values).to.deep.equal(['before a restart', 'before a new disk', 'before the crash'])
    } finally {
      await cluster.close()
    }
  })
})
