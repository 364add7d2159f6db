/**
 * The operator's connection to one broker of a cluster. It goes to the pod's address, because DNS lags behind pods.
 * Runs on: the operator. Touches: the brokers.
 */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { type Client, connect } from '#src/client/index.js'
import { describeRows } from '#src/client/row-requests.js'
import type { Cluster } from '../resources.js'
import { ports, serviceHostOf } from './addresses.js'
import type { Credentials } from './credentials.js'
import type { BrokerView, PodFacts } from './observation.js'
import { documentOfSingle, isSingle } from './single-broker.js'

const timeoutMs = 3000

export interface Session {
  readonly client: Client
  readonly podUid: string
  readonly credentials: Credentials
}

export class BrokerLink {
  /** Set after `ask` has returned a view. */
  session: Session | undefined
  private failures = 0
  /** The certificate that each pod was last seen with, by its uid. */
  private served = new Map<string, string | undefined>()

  /** After a failure, the next call tries another pod. */
  async ask(cluster: Cluster, credentials: Credentials, pods: readonly PodFacts[]): Promise<BrokerView | undefined> {
    const staying = pods.filter(({ id, address }) => id < cluster.spec.brokers && address !== undefined)
    // Without a majority no pod is ready, but those that run can say what is wrong.
    const best = staying.some(({ state }) => state === 'ready') ? 'ready' : 'started'
    const usable = staying.filter(({ state }) => state === best)
    if (!usable.some(({ uid }) => uid === this.session?.podUid)) this.close()
    if (usable.length === 0) return undefined
    try {
      const session = this.session ?? (await open(cluster, credentials, usable[this.failures % usable.length]!))
      this.session = { ...session, credentials }
      return await viewOf(session.client, cluster)
    } catch (error) {
      this.failures++
      this.close()
      throw error
    }
  }

  async podsWithOldCertificate(
    cluster: Cluster,
    credentials: Credentials,
    pods: readonly PodFacts[],
  ): Promise<string[]> {
    const wanted = new X509Certificate(credentials.certificate).fingerprint256
    const ready = pods.filter(({ state }) => state === 'ready')
    const entries = ready.map(async (pod): Promise<[string, string | undefined]> => {
      const isKnown = this.served.get(pod.uid) === wanted
      return [pod.uid, isKnown ? wanted : await fingerprintAt(cluster, credentials, pod)]
    })
    this.served = new Map(await Promise.all(entries))
    return ready.filter(({ uid }) => this.served.get(uid) !== wanted).map(({ name }) => name)
  }

  close(): void {
    // The client has sent no records, so a failure to close loses nothing.
    this.session?.client.close({ timeoutMs: 0 }).catch(() => undefined)
    this.session = undefined
  }
}

async function open(cluster: Cluster, credentials: Credentials, { uid, address = '' }: PodFacts): Promise<Session> {
  const client = await connect({
    server: `wss://${isIPv6(address) ? `[${address}]` : address}:${ports.clients}`,
    token: credentials.token,
    tls: { ca: credentials.authority, serverName: serviceHostOf(cluster) },
    clientName: 'streambus-operator',
    discover: false,
    connectTimeoutMs: timeoutMs,
  })
  return { client, podUid: uid, credentials }
}

async function viewOf(client: Client, { spec }: Cluster): Promise<BrokerView> {
  const status: Partial<BrokerView> & { readonly version?: string } = await client
    .admin()
    .clusterStatus({ signal: AbortSignal.timeout(timeoutMs) })
  const { clusterId, archive, topics = 0, uptimeMs = 0, version = '' } = status
  const cluster = status.cluster ?? (isSingle(spec) ? documentOfSingle(version, uptimeMs) : undefined)
  if (!clusterId || cluster === undefined) throw new Error('The broker is still starting.')
  const settings = Object.fromEntries((await describeRows(client, 'settings')).map(({ name, value }) => [name, value]))
  return { clusterId, cluster, archive, topics, uptimeMs, settings }
}

/** Returns undefined if the pod has no certificate that clients would accept. */
async function fingerprintAt(cluster: Cluster, { authority }: Credentials, pod: PodFacts): Promise<string | undefined> {
  const socket = connectTls({
    host: pod.address,
    port: ports.clients,
    ca: authority,
    servername: serviceHostOf(cluster),
  })
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(timeoutMs) })
    const { fingerprint256 } = socket.getPeerCertificate()
    // The broker would log an unfinished handshake.
    await once(socket.end(), 'finish')
    return fingerprint256
  } catch {
    return undefined
  } finally {
    socket.destroy()
  }
}
