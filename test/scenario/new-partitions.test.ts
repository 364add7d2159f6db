/**
 * Questions about partitions that main already knows, while their shard is still creating them.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startBroker } from '#src/broker/start-broker.js'
import { connect } from '#src/client/index.js'

describe('a topic that is gaining partitions', () => {
  it('can be described all the time', async () => {
    const dataFolder = mkdtempSync(join(tmpdir(), 'streambus-growing-'))
    const broker = await startBroker({ dataFolder, port: 0, shards: 2, logLevel: 'error' })
    const client = await connect({ server: broker.url })
    const admin = client.admin()
    const errors: string[] = []
    let isGrowing = true
    const describeOften = async (): Promise<void> => {
      while (isGrowing) await admin.describeTopic('orders').catch((error: Error) => errors.push(error.name))
    }
    try {
      await admin.createTopic({ name: 'orders' })
      const describing = [describeOften(), describeOften(), describeOften()]
      for (let partitions = 2; partitions <= 40; partitions++) await admin.addPartitions('orders', { partitions })
      isGrowing = false
      await Promise.all(describing)
      expect(errors).to.deep.equal([])
    } finally {
      isGrowing = false
      await client.close()
      await broker.close()
      rmSync(dataFolder, { recursive: true, force: true })
    }
  })
})
