/**
 * What main lets through to the keys worker.
 * Runs on: the test process. Touches: nothing.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { KeysProxy } from '#src/broker/threads/keys-proxy.js'

describe('the proxy of the keys worker', () => {
  it('limits the size of a query and of all that wait, and keeps room for look-ups', async () => {
    const image = MetadataImage.empty('c'.repeat(32))
    const partitions = [{ partition: 0, partitionId: 0, leader: 0, leaderEpoch: 0, replicas: [0], isr: [0] }]
    const topic = { topicId: 'a'.repeat(32), name: 't', configs: { 'key.index': 'latest' }, partitions }
    image.apply({ previousVersion: 0, version: 1, topic })
    const nothing = (): void => undefined
    const frontEnds = { start: () => ({ post: nothing, close: nothing, kill: nothing }) }
    const holder = { brokerId: 0, storageId: '' }
    const config = { journalMemoryBytes: 0 }
    const proxy = new KeysProxy({ frontEnds, holder, config, dataFolder: '/data', image: () => image, warn: nothing })
    const refusals: string[] = []
    const { keyRequestBytes } = fixedLimits
    for (const sizeBytes of [2 * keyRequestBytes, ...Array<number>(33).fill(keyRequestBytes), 100]) {
      proxy.askKeys(0, new Uint8Array(sizeBytes), (code) => refusals.push(errorNameOf(code)))
    }
    await Promise.resolve()
    expect(refusals).to.deep.equal(['MESSAGE_TOO_LARGE', 'THROTTLING_QUOTA_EXCEEDED'])
  })
})
