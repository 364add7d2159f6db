/**
 * What a broker in a cluster checks and prepares at its start.
 * Runs on: the test process. Touches: loopback.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect } from 'chai'
import { freePort } from '#src/tools/bench/free-port.js'
import { readOptions } from '#src/broker/config/config-layers.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { ProducerIds } from '#src/broker/producer-ids.js'
import { checkClusterConfig, shardCountFor } from '#src/broker/cluster/cluster-config.js'
import { StartupProbeServer } from '#src/broker/cluster/startup-probe-server.js'

const { config } = readOptions({ clusterPeers: ['a:1', '[::1]:2'], clusterSecret: 's'.repeat(16) })

describe('a broker that starts in a cluster', () => {
  it('refuses wrong settings with their values', () => {
    const check = (changed: Partial<typeof config>) => () => checkClusterConfig({ ...config, ...changed })
    for (const one of ['a', 'a:0', 'ws://a:1', '0.0.0.0:1']) expect(check({ clusterPeers: ['b:1', one] })).to.throw(one)
    for (const clusterPeers of [['a:1'], ['a:1', 'a:1']]) expect(check({ clusterPeers })).to.throw('is a:1')
    expect(check({ clusterSecret: 'short' })).to.throw('5 characters')
    expect(check({ host: '0.0.0.0' })).to.throw('clients to 0.0.0.0')
    expect(check({ host: '0.0.0.0', advertisedHost: 'a' })).not.to.throw()
  })

  it('warns if clusterPeers lists its client port instead of its peerPort', () => {
    const warning = (...clusterPeers: string[]) =>
      checkClusterConfig({ ...config, host: 'a', port: 1, peerPort: 2, kafkaPort: 3, clusterPeers })
    expect(warning('a:1', 'b:1')).to.include('a:1').and.include('a:2')
    expect(warning('a:3', 'b:3')).to.include('kafkaPort')
    expect([warning('a:2', 'b:1'), warning('b:1', 'c:1')]).to.deep.equal([undefined, undefined])
  })

  it('runs a number of shards that divides the slots, with 16 MiB each', () => {
    expect([1, 2, 4, 7].map((wanted) => shardCountFor(6, wanted, 96 << 20))).to.deep.equal([1, 2, 6, 6])
    expect(() => shardCountFor(6, 4, 95 << 20)).to.throw('15 MiB')
  })

  it('has producer ids at hand when the metadata has no leader', async () => {
    const blocks = [{ start: 5, end: 7 }]
    const ids = new ProducerIds(async () => blocks.pop() ?? Promise.reject(new Error('no leader')))
    ids.keepSpare()
    blocks.length = 0
    expect([await ids.take(), await ids.take(), await ids.take().catch(() => -1)]).to.deep.equal([5, 6, -1])
    blocks.push({ start: 9, end: 10 })
    expect(await ids.take()).to.equal(9)
  })

  it('answers probes while it waits, however many idle connections there are', async () => {
    const port = await freePort()
    const room = new StartupProbeServer(silentLog, undefined)
    await room.open({ ...config, port }, undefined)
    try {
      const idle = Array.from({ length: 65 }, () => connect(port, '127.0.0.1').on('error', () => undefined))
      await once(idle[0]!, 'close')
      const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${port}/health/${path}`)).status
      expect([await statusOf('live'), await statusOf('ready')]).to.deep.equal([200, 503])
    } finally {
      await room.close()
    }
  })
})
