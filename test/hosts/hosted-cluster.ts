/**
 * Three brokers with TLS and tokens, each on a host of its own, and what they say about themselves.
 * Runs on: the clients' host. Touches: broker processes, the run's folder.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { withoutOwnVariables } from '#src/broker/process/own-program.js'
import { BrokerConnection } from '#src/tools/chaos/broker-connection.js'
import { firstProblemIn } from '#src/tools/chaos/cluster-health.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { Authority } from '../support/certificates.js'
import { brokerIds, type Network, nameOf, spareHost } from './network.js'
import { waitFor } from './wait-for.js'

export const program = fileURLToPath(new URL('../../../bin/streambus.js', import.meta.url))
const shiftedClock = new URL('../support/shifted-clock.js', import.meta.url).href
export const port = 9400
export const kafkaPort = 9092
const answerMs = 5000
/** Three cold starts at once can take long on a busy machine, and no client waits for them. */
const foundingMs = 90_000
/** Certificates must be valid for a broker whose clock is ahead, too. */
const validUntil = new Date(Date.now() + 365 * 86_400_000)

export const serverOf = (brokerId: number): string => `wss://${nameOf(brokerId)}:${port}`

/** How a run's brokers differ from the usual ones. It is asked at each start. */
export type Variant = (brokerId: number) => {
  readonly config?: Partial<BrokerConfig>
  readonly env?: Readonly<Record<string, string>>
  /** The arguments of Node.js, up to the program. */
  readonly launch?: readonly string[]
}

export class HostedCluster {
  readonly network: Network
  readonly access: { readonly token: string; readonly tls: { readonly ca: string } }
  readonly caFile: string
  private readonly folder: string
  private readonly authority: Authority
  private readonly variant: Variant
  private readonly secret = randomBytes(32).toString('hex')
  private readonly processes = new Map<number, ChildProcess>()

  private constructor(network: Network, folder: string, authority: Authority, variant: Variant) {
    const { token, tokenHash } = createToken()
    this.network = network
    this.folder = folder
    this.authority = authority
    this.variant = variant
    this.access = { token, tls: { ca: authority.cert } }
    this.caFile = join(folder, 'ca.pem')
    this.write('ca.pem', authority.cert)
    this.write('tokens.yaml', `- name: test\n  roles: [admin]\n  tokenHash: sha256:${tokenHash}\n`)
  }

  static async found(network: Network, folder: string, variant: Variant = () => ({})): Promise<HostedCluster> {
    const cluster = new HostedCluster(network, folder, await Authority.make(undefined, validUntil), variant)
    await cluster.renewCertificate()
    await cluster.startAll()
    return cluster
  }

  async startAll(): Promise<void> {
    for (const brokerId of brokerIds) this.start(brokerId)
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

  private configOf(brokerId: number): Partial<BrokerConfig> {
    return {
      brokerId,
      dataFolder: join(this.folder, `data-${brokerId}`),
      host: '0.0.0.0',
      advertisedHost: nameOf(brokerId),
      port,
      kafkaPort,
      clusterPeers: brokerIds.map((one) => `${nameOf(one)}:9402`),
      clusterSecret: this.secret,
      tlsCertificateFile: join(this.folder, 'tls.crt'),
      tlsKeyFile: join(this.folder, 'tls.key'),
      tokensFile: join(this.folder, 'tokens.yaml'),
      shards: 1,
      pinShards: false,
      logFormat: 'text',
      // So that a wrong clock has its chance to delete records.
      retentionCheckIntervalMs: 200,
    }
  }

  start(brokerId: number, clockAheadMs = 0): void {
    const [configFile, clockFile] = [
      join(this.folder, `broker-${brokerId}.yaml`),
      join(this.folder, `clock-${brokerId}`),
    ]
    const { config, env: more, launch = [program] } = this.variant(brokerId)
    writeFileSync(configFile, JSON.stringify({ ...this.configOf(brokerId), ...config }), { mode: 0o600 })
    writeFileSync(clockFile, String(clockAheadMs))
    const node = [process.execPath, ...(clockAheadMs === 0 ? [] : ['--import', shiftedClock])]
    const [command, ...args] = [...this.network.on(brokerId), ...node, ...launch, 'broker', '--config', configFile]
    const log = openSync(join(this.folder, `broker-${brokerId}.log`), 'a')
    const env = { ...withoutOwnVariables(process.env), STREAMBUS_TEST_CLOCK: clockFile, ...more }
    this.processes.set(brokerId, spawn(command, args, { stdio: ['ignore', log, log], env }))
    closeSync(log)
  }

  signal(brokerId: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.processes.get(brokerId)!.kill(signal)
  }

  /** Returns the exit code, which is null after SIGKILL. */
  async kill(brokerId: number, signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<number | null> {
    const child = this.processes.get(brokerId)!
    if (!child.kill(signal)) throw new Error(`broker ${brokerId} has ended by itself`)
    await once(child, 'exit')
    return child.exitCode
  }

  /** Undefined while the broker isn't running. */
  pidOf(brokerId: number): number | undefined {
    const child = this.processes.get(brokerId)
    return child?.exitCode === null && child.signalCode === null ? child.pid : undefined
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
    for (const brokerId of brokerIds) {
      const hasEnded = () => this.pidOf(brokerId) === undefined
      const obstacle = async () => {
        if (hasEnded()) return undefined
        const readiness = await this.readinessOf(brokerId)
        if (readiness !== 200) return `/health/ready: ${readiness}`
        const status = await this.statusAt(brokerId)
        return (status.brokenLinks ?? []).length > 0 ? 'a link is broken' : firstProblemIn(status)
      }
      await waitFor(`broker ${brokerId} is ready, and reports a healthy cluster`, obstacle, patienceMs)
      if (hasEnded()) throw new Error(`broker ${brokerId} has ended by itself; see its log`)
    }
  }
}
