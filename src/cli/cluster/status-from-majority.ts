/**
 * Asks other brokers for the cluster's status if the one that answered has no majority.
 * Runs on: main. Touches: a client for each broker that it asks.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { advertisedAddress } from '#src/client/cluster/advertised-address.js'
import { connect } from '#src/client/index.js'
import { parseServerAddress } from '#src/client/server-address.js'
import { connectOptionsOf, type Target } from '../target.js'

export interface StatusAnswer {
  readonly status: Readonly<Record<string, unknown>>
  readonly server: string
}

const timeoutMs = 3000
const maxAsked = 8

/** Returns undefined for a standalone broker. */
function clusterIn({ status }: StatusAnswer): ClusterDocument | undefined {
  // The status is JSON, whose fields docs/reference/protocol.md lists.
  return status['cluster'] as ClusterDocument | undefined
}

function lacksMajority(cluster: ClusterDocument | undefined): cluster is ClusterDocument {
  return cluster?.isCutOff === true
}

/** Returns undefined if `first` is good enough, or no other broker of its cluster has a better answer. */
export async function statusFromMajority(target: Target, first: StatusAnswer): Promise<StatusAnswer | undefined> {
  const cluster = clusterIn(first)
  if (!lacksMajority(cluster)) return undefined
  const given = target.servers.map((server) => parseServerAddress(server, target.tls !== undefined))
  const unheard = cluster.brokers.filter(({ state }) => state === 'down')
  const learnt = unheard.flatMap((broker) => advertisedAddress(broker, given) ?? [])
  const servers = [...new Set([...given, ...learnt].map(({ text }) => text))].filter((one) => one !== first.server)
  const answers = servers.slice(0, maxAsked).map(async (server) => {
    const answer = await ask(target, server)
    if (answer.status['clusterId'] === first.status['clusterId'] && !lacksMajority(clusterIn(answer))) return answer
    throw new Error(`${server} knows no better`)
  })
  // If all fail, the first answer is shown, which says which brokers its broker can't reach.
  return Promise.any(answers).catch(() => undefined)
}

async function ask(target: Target, server: string): Promise<StatusAnswer> {
  const limits = { discover: false, connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs }
  const client = await connect({ ...connectOptionsOf(target), ...limits, servers: [server] })
  try {
    return { status: await client.admin().clusterStatus(), server }
  } finally {
    await client.close()
  }
}
