/**
 * Sends InspectBroker to every broker of a cluster: through the connected one, or else at the broker's own address.
 * Runs on: main. Touches: the client, and one more for each request that can't be passed on.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { Api, readInspectBrokerResponse, writeInspectBrokerRequest } from '#core/wire/protocol/codecs.generated.js'
import { advertisedAddress } from '#src/client/cluster/advertised-address.js'
import { type Client, connect } from '#src/client/index.js'
import { parseServerAddress } from '#src/client/server-address.js'
import type { Invocation } from '../environment.js'
import { connectOptionsOf, type Target } from '../target.js'
import { withBroker } from '../with-client.js'

export type Ask = (part: 'facts' | 'time' | 'metrics' | 'log') => Promise<string>

export interface Inspections<Result> {
  /** As the connected broker sees it. Undefined for a standalone broker. */
  readonly cluster: ClusterDocument | undefined
  readonly answers: readonly (Result & { readonly brokerId: number })[]
  readonly missing: readonly { readonly brokerId: number; readonly why: string }[]
}

const limits = { discover: false, connectTimeoutMs: 3000, requestTimeoutMs: 6000 }

/** Calls `collect` for one broker at a time, to keep the load low. Throws if the connected broker refuses. */
export function inspectAll<Result>(
  invocation: Invocation,
  collect: (ask: Ask) => Promise<Result>,
): Promise<Inspections<Result>> {
  return withBroker(invocation, async (client) => {
    await asking(client, -1)('time')
    const status = await client.admin().clusterStatus()
    const cluster = status['cluster'] as ClusterDocument | undefined
    if (cluster === undefined) {
      const own = await collect(asking(client, -1))
      return { cluster, answers: [{ ...own, brokerId: Number(status['brokerId']) }], missing: [] }
    }
    const [answers, missing] = [[], []] as [(Result & { brokerId: number })[], { brokerId: number; why: string }[]]
    for (const broker of cluster.brokers) {
      const { brokerId } = broker
      try {
        const result = await collect(asking(client, brokerId)).catch(async (error: unknown) => {
          const direct = await connectTo(broker, invocation.target())
          try {
            if ((await direct?.admin().clusterStatus())?.['clusterId'] !== status['clusterId']) throw error
            return await collect(asking(direct!, brokerId))
          } finally {
            await direct?.close()
          }
        })
        answers.push({ ...result, brokerId })
      } catch (error) {
        missing.push({ brokerId, why: StreamBusError.from(error).message })
      }
    }
    return { cluster, answers, missing }
  })
}

async function connectTo(broker: ClusterDocument['brokers'][number], target: Target): Promise<Client | undefined> {
  const given = target.servers.map((server) => parseServerAddress(server, target.tls !== undefined))
  const address = advertisedAddress(broker, given)
  return address && connect({ ...connectOptionsOf(target), ...limits, servers: [address.text] })
}

function asking(client: Client, brokerId: number): Ask {
  return async (part) => {
    const write = (writer: Parameters<typeof writeInspectBrokerRequest>[0]) =>
      writeInspectBrokerRequest(writer, { brokerId, part })
    const call = { api: Api.InspectBroker, write, read: readInspectBrokerResponse, isRepeatable: false }
    return new TextDecoder().decode((await client.connection.request(call, {})).text)
  }
}
