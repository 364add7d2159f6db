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
import { brokerIds, type Network, nameOf } from './network.js'
import { waitFor } from './wait-for.js'

const program = fileURLToPath(new URL('../../../bin/streambus.js', import.meta.url))
const shiftedClock = new URL('../support/shifted-clock.js', import.meta.url).href
const port = 9400
export const kafkaPort = 9092
const answerMs = 5000
/** Three cold starts at once can take long on a busy machine, and no client waits for them. */
const foundingMs = 90_000

export const serverOf = (brokerId: number): string => `wss://${nameOf(brokerId)}:${port}`

export class HostedCluster {
  readonly network: Network
  readonly access: { readonly token: string; readonly tls: { readonly ca: string } }
  readonly caFile: string
  private readonly folder: string
  private readonly secret = randomBytes(32).toString('hex')
  private readonly processes = new Map<number, ChildProcess>()

  private constructor(network: Network, folder: string, access: HostedCluster['access']) {
    this.network = network
    this.folder = folder
    this.access = access
    this.caFile = join(folder, 'ca.pem')
  }

  static async found(network: Network, folder: string): Promise<HostedCluster> {
    // They must be valid for a broker whose clock is ahead, too.
    const validUntil = new Date(Date.now() + 365 * 86_400_000)
    const authority = await Authority.make(undefined, validUntil)
    const { cert, key } = await authority.issue({ names: brokerIds.map(nameOf), validUntil })
    const { token, tokenHash } = createToken()
    const tokens = `- name: test\n  roles: [admin]\n  tokenHash: sha256:${tokenHash}\n`
    const files = { 'ca.pem': authority.cert, 'tls.crt': cert, 'tls.key': key, 'tokens.yaml': tokens }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o600 })
    const cluster = new HostedCluster(network, folder, { token, tls: { ca: authority.cert } })
    for (const brokerId of brokerIds) cluster.start(brokerId)
    await cluster.untilHealthy(foundingMs)
    return cluster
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
    writeFileSync(configFile, JSON.stringify(this.configOf(brokerId)), { mode: 0o600 })
    writeFileSync(clockFile, String(clockAheadMs))
    const node = [process.execPath, ...(clockAheadMs === 0 ? [] : ['--import', shiftedClock])]
    const [command, ...args] = [...this.network.on(brokerId), ...node, program, 'broker', '--config', configFile]
    const log = openSync(join(this.folder, `broker-${brokerId}.log`), 'a')
    const env = { ...withoutOwnVariables(process.env), STREAMBUS_TEST_CLOCK: clockFile }
    this.processes.set(brokerId, spawn(command, args, { stdio: ['ignore', log, log], env }))
    closeSync(log)
  }

  signal(brokerId: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.processes.get(brokerId)!.kill(signal)
  }

  async kill(brokerId: number): Promise<void> {
    const child = this.processes.get(brokerId)!
    if (!child.kill('SIGKILL')) throw new Error(`broker ${brokerId} has ended by itself`)
    await once(child, 'exit')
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
      const obstacle = async () => {
        const readiness = await this.readinessOf(brokerId)
        if (readiness !== 200) return `/health/ready: ${readiness}`
        const status = await this.statusAt(brokerId)
        return (status.brokenLinks ?? []).length > 0 ? 'a link is broken' : firstProblemIn(status)
      }
      await waitFor(`broker ${brokerId} is ready, and reports a healthy cluster`, obstacle, patienceMs)
    }
  }
}
