/**
 * Connects to each broker of a cluster at its advertised address. The cluster itself can't know whether clients can
 * reach it.
 * Runs on: main. Touches: a connection to each running broker.
 */
import type { BrokerStatus } from '#core/cluster/status/cluster-document.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { advertisedAddress } from '#src/client/cluster/advertised-address.js'
import { connect, type ConnectOptions } from '#src/client/index.js'
import { parseServerAddress } from '#src/client/server-address.js'
import { printable } from '#src/terminal/text-width.js'
import { type Finding, ok, warn } from './finding.js'

const connectTimeoutMs = 3000
const remedy =
  'Clients here can use that broker only through another one. Check its port, its certificate, its advertisedHost, ' +
  'and that all brokers have the same tokens file.'

/** `target` holds the options with which another broker of the cluster was reached. */
export async function addressChecks(brokers: readonly BrokerStatus[], target: ConnectOptions): Promise<Finding[]> {
  if (brokers.length === 0) return []
  const given = (target.servers ?? []).map((server) => parseServerAddress(server, target.tls !== undefined))
  const running = brokers.filter(({ state }) => state !== 'down')
  const tries = running.flatMap((broker) => {
    const address = advertisedAddress(broker, given)
    return address === undefined ? [] : [problemAt(broker.brokerId, address.text, target)]
  })
  if (tries.length === 0) return []
  const problems = (await Promise.all(tries)).filter((finding) => finding !== undefined)
  return problems.length > 0 ? problems : [ok('addresses', `${tries.length} of ${tries.length} let this machine in`)]
}

async function problemAt(brokerId: number, server: string, target: ConnectOptions): Promise<Finding | undefined> {
  try {
    const client = await connect({ ...target, servers: [server], discover: false, connectTimeoutMs })
    await client.close()
    return undefined
  } catch (error) {
    return warn('addresses', `broker ${brokerId}: ${printable(StreamBusError.from(error).message)}`, remedy)
  }
}
