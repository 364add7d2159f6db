/**
 * Puts the brokers of a LocalCluster on hosts of their own, with TLS and tokens, and asks them about themselves.
 * Runs on: the clients' host. Touches: broker processes, the run's folder.
 */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { connect } from 'node:tls'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { BrokerConnection } from '#src/tools/chaos/broker-connection.js'
import { firstProblemIn } from '#src/tools/chaos/cluster-health.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { createBrokers, expectRunning, type Launch, type LocalBroker, setLaunch } from '../support/broker-processes.js'
import { Authority } from '../support/certificates.js'
import { brokerIds, type Network, nameOf, spareHost } from './network.js'
import { waitFor } from './wait-for.js'

export const port = 9400
export const kafkaPort = 9092
const peerPort = 9402
const answerMs = 5000
/** Three cold starts at once can take long on a busy machine, and no client waits for them. */
const foundingMs = 90_000
/** Certificates must be valid for a broker whose clock is ahead, too. */
const validUntil = new Date(Date.now() + 365 * 86_400_000)

export const serverOf = (brokerId: number): string => `wss://${nameOf(brokerId)}:${port}`

export class Hosts {
  readonly network: Network
  /** By host. The last is the spare. */
  readonly brokers: readonly LocalBroker[]
  readonly access: { readonly token: string; readonly tls: { readonly ca: string } }
  readonly caFile: string
  private readonly folder: string
  private readonly authority: Authority

  private constructor(network: Network, folder: string, authority: Authority, brokers: readonly LocalBroker[]) {
    const { token, tokenHash } = createToken()
    this.network = network
    this.folder = folder
    this.authority = authority
    this.brokers = brokers
    this.access = { token, tls: { ca: authority.cert } }
    this.caFile = join(folder, 'ca.pem')
    this.write('ca.pem', authority.cert)
    this.write('tokens.yaml', `- name: test\n  roles: [admin]\n  tokenHash: sha256:${tokenHash}\n`)
  }

  /** Starts nothing. */
  static async create(network: Network, folder: string): Promise<Hosts> {
    const { brokers } = await createBrokers({ folder, size: spareHost + 1, firstPort: port })
    const hosts = new Hosts(network, folder, await Authority.make(undefined, validUntil), brokers)
    await hosts.renewCertificate()
    for (const { id } of brokers) hosts.configure(id)
    return hosts
  }

  get founders(): LocalBroker[] {
    return this.brokers.slice(0, spareHost)
  }

  async startAll(): Promise<void> {
    await Promise.all(this.founders.map((broker) => broker.start(foundingMs)))
    await this.untilHealthy(foundingMs)
  }

  private write(name: string, text: string): void {
    writeFileSync(join(this.folder, name), text, { mode: 0o600 })
  }

  /** Replaces the files of all brokers, and returns the new certificate. */
  async renewCertificate(): Promise<string> {
    const { cert, key } = await this.authority.issue({ names: [...brokerIds, spareHost].map(nameOf), validUntil })
    this.write('tls.crt', cert)
    this.write('tls.key', key)
    return cert
  }

  /** Sets how the broker on this host differs from the usual one, from its next start on. */
  configure(host: number, launch: Launch = {}): void {
    const config = {
      host: '0.0.0.0',
      advertisedHost: nameOf(host),
      port,
      peerPort,
      kafkaPort,
      clusterPeers: brokerIds.map((one) => `${nameOf(one)}:${peerPort}`),
      tlsCertificateFile: join(this.folder, 'tls.crt'),
      tlsKeyFile: join(this.folder, 'tls.key'),
      tokensFile: join(this.folder, 'tokens.yaml'),
      shards: 1,
      // So that a wrong clock has its chance to delete records.
      retentionCheckIntervalMs: 200,
      ...launch.config,
    }
    const isReady = async () => (await this.readinessOf(host)) === 200
    setLaunch(this.brokers[host]!, { ...launch, config, isReady, wrapper: this.network.on(host) })
  }

  async serialNumberAt(host: number): Promise<string> {
    const socket = connect({ host: nameOf(host), port, ...this.access.tls })
    await once(socket, 'secureConnect')
    const { serialNumber } = socket.getPeerCertificate()
    socket.destroy()
    return serialNumber
  }

  /** The status code of /health/ready. */
  readinessOf(brokerId: number): Promise<number | 'no answer'> {
    return new Promise((resolve) => {
      const options = { ...this.access.tls, agent: false, signal: AbortSignal.timeout(answerMs) }
      const request = get(`https://${nameOf(brokerId)}:${port}/health/ready`, options)
      request.on('response', (response) => resolve(response.resume().statusCode!))
      request.on('error', () => resolve('no answer'))
    })
  }

  async shardLinksOf(brokerId: number): Promise<number> {
    const headers = { authorization: `Bearer ${this.access.token}` }
    const options = { ...this.access.tls, headers, agent: false, signal: AbortSignal.timeout(answerMs) }
    const [response] = await once(get(`https://${nameOf(brokerId)}:${port}/metrics`, options), 'response')
    return Number(/^streambus_shard_links\S* (\d+)/m.exec(await textOf(response))![1])
  }

  /** Uses a new connection, to this broker only. */
  async at<Result>(brokerId: number, use: (line: BrokerConnection) => Promise<Result>): Promise<Result> {
    const line = await BrokerConnection.open(brokerId, serverOf(brokerId), this.access)
    try {
      return await use(line)
    } finally {
      await line.client.close()
    }
  }

  statusAt(brokerId: number): Promise<ClusterDocument> {
    return this.at(brokerId, (line) => line.document())
  }

  async untilHealthy(patienceMs?: number): Promise<void> {
    for (const broker of this.founders) {
      const brokerId = broker.id
      const obstacle = async () => {
        if (broker.pid === undefined) return undefined
        const readiness = await this.readinessOf(brokerId)
        if (readiness !== 200) return `/health/ready: ${readiness}`
        const status = await this.statusAt(brokerId)
        return (status.brokenLinks ?? []).length > 0 ? 'a link is broken' : firstProblemIn(status)
      }
      await waitFor(`broker ${brokerId} is ready, and reports a healthy cluster`, obstacle, patienceMs)
      expectRunning(broker)
    }
  }
}
