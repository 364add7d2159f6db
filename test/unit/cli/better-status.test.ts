/**
 * `cluster status` goes on to another broker when the first one is cut off.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { startBroker } from '#src/broker/start-broker.js'
import { statusFromMajority } from '#src/cli/cluster/status-from-majority.js'
import { clusterWithout } from '../../support/cluster-documents.js'

describe('a better status', () => {
  it('comes from a broker that the cut-off one names, if that is of the same cluster', async () => {
    const broker = await startBroker({ temporary: true, port: 0, shards: 1 })
    const { brokers, ...rest } = clusterWithout(1, 2)
    const cluster = { ...rest, brokers: brokers.map((one) => ({ ...one, port: broker.port })) }
    const server = '127.0.0.1:1'
    const target = { servers: [server], token: undefined, tls: undefined }
    const ask = async (clusterId: string, isCutOff: boolean) =>
      (await statusFromMajority(target, { server, status: { clusterId, cluster: { ...cluster, isCutOff } } }))?.server
    const servers = [await ask(broker.clusterId, true), await ask(broker.clusterId, false), await ask('other', true)]
    await broker.close()
    expect(servers).to.deep.equal([`127.0.0.1:${broker.port}`, undefined, undefined])
  })
})
