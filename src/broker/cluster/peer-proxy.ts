/**
 * The main thread's proxy for the peer worker: which brokers are connected, and messages to and from them.
 * Runs on: main. Touches: the peer worker's port, the files of the certificate and the secret.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { ChannelListener, PeerChannels, PeerLink, Peers } from '#core/cluster/reports/peers.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import type { PeerRings } from '#core/threads/mailbox/peer-frames.js'
import type {
  NetworkFault,
  FromPeerWorker,
  PeerIdentity,
  PeerRefusal,
  Refusal,
  PeerSettings,
  PeerTls,
  RegisteredBroker,
  ToPeerWorker,
} from '#core/threads/mailbox/peer-messages.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { FileWatch, signatureOf } from '../config/file-watch.js'
import { auditSinkOf, type Log } from '../process/log-sink.js'
import { clusterSecretsOf } from '../security/cluster-secrets.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { workerExecArgv } from '../threads/worker-exec-argv.js'
import { LinkTable } from './link-table.js'
import { PeerCalls, type PeerHandler } from './peer-calls.js'

/** Undefined admits a broker. A text alone refuses it with the cause `other`. */
export type Verdict = Refusal | string | undefined

export interface PeerProxyOptions {
  readonly config: BrokerConfig
  readonly log: Log
  readonly startWorker: StartWorker
  /** Up to 30 KiB of JSON, which is passed to `admit` on the other brokers. */
  readonly identity: unknown
  /**
   * Returns a reason to refuse the peer, or undefined. Called for each connection, and when a broker's identity
   * changes.
   */
  admit(peer: PeerIdentity): Verdict | Promise<Verdict>
  /** Called for each refused attempt, which has already been logged. */
  onRefused?(refusal: PeerRefusal): void
  /** Called when the result of `brokerAt` changes. */
  onFound?(): void
  /** Called when the worker exits unexpectedly. */
  onFailure(error: StreamBusError): void
}

/** The time allowed for sending the last frames at shutdown. */
const stopMs = 200

export class PeerProxy implements Peers, PeerChannels {
  /** The peer worker's doorbell, which shards ring. */
  readonly doorbell = createDoorbell()
  /** To be transferred to the metadata worker. It carries MetadataPackets. */
  readonly metadataPort: MessagePort
  port = 0
  secrets: readonly string[]
  private readonly options: PeerProxyOptions
  private readonly worker: WorkerThread
  private readonly calls: PeerCalls
  private readonly listening: Promise<void>
  private readonly exited: Promise<unknown>
  private readonly table = new LinkTable()
  private readonly identities = new Map<number, unknown>()
  private readonly listeners: ((link: PeerLink) => void)[] = []
  /** The broker of each open channel. */
  private readonly channels = new Map<number, number>()
  private channelListener: ChannelListener | undefined
  private tlsWatch: FileWatch | undefined
  private secretWatch: FileWatch | undefined
  private readonly hasSameSecrets = new Map<number, boolean>()
  private isStopped = false

  /** Resolves when the worker is listening. It opens no connections until `dial` is called. */
  static async start(options: PeerProxyOptions): Promise<PeerProxy> {
    const { config } = options
    refuseUnsafe(config)
    const files = config.tlsCertificateFile === '' ? [] : [config.tlsCertificateFile, config.tlsKeyFile]
    const signature = await signatureOf(files)
    const proxy = new PeerProxy(options, await readPeerTls(config))
    if (files.length > 0) proxy.tlsWatch = new FileWatch(files, signature, () => void proxy.reloadTls())
    if (config.clusterSecretFile !== '') {
      // With an empty signature the file is read once more, so a change since the first reading isn't missed.
      proxy.secretWatch = new FileWatch([config.clusterSecretFile], '', () => proxy.reloadSecrets('a file changed'))
    }
    try {
      await proxy.listening
      return proxy
    } catch (error) {
      await proxy.stop()
      throw error
    }
  }

  private constructor(options: PeerProxyOptions, tls: PeerTls | undefined) {
    const { config, identity, log } = options
    const { brokerId, host, peerPort: port, allowInsecure, electionTimeoutMs, shardLinks } = config
    this.secrets = clusterSecretsOf(config)
    const own = { brokerId, host, port, secrets: this.secrets, allowInsecure, electionTimeoutMs, shardLinks }
    const settings: PeerSettings = { ...own, tls, identity, doorbell: this.doorbell }
    const { port1, port2 } = new MessageChannel()
    this.options = options
    this.metadataPort = port1
    this.calls = new PeerCalls((to, text) => {
      if (to === brokerId) setImmediate(() => this.calls.receive(to, text))
      else this.post({ kind: 'text', brokerId: to, text })
    }, log)
    this.worker = options.startWorker('peer', {
      workerData: { settings, metadataPort: port2 },
      transferList: [port2],
      ...workerExecArgv(),
      resourceLimits: { maxYoungGenerationSizeMb: 6 },
    })
    this.exited = new Promise((resolve) => this.worker.once('exit', resolve))
    this.listening = new Promise((resolve, reject) => {
      this.worker.on('message', (message: FromPeerWorker) => {
        if (!this.isStopped) this.receive(message)
        if (message.kind === 'listening') resolve()
        if (message.kind === 'cannotListen') reject(cannotListen(config, message.code))
      })
      this.worker.on('error', (cause: Error) => {
        const error = new StreamBusError('UNKNOWN_SERVER_ERROR', `the peer worker failed: ${cause.stack}`, { cause })
        if (this.port === 0) reject(error)
        else if (!this.isStopped) options.onFailure(error)
      })
    })
  }

  /** Replaces the list of addresses, each HOST:PORT. `registered` lists the broker to expect at each. */
  dial(addresses: readonly string[], registered: readonly RegisteredBroker[] = []): void {
    const others = registered.filter(({ brokerId }) => brokerId !== this.options.config.brokerId)
    this.table.expect(addresses, others)
    this.post({ kind: 'dial', addresses, registered })
  }

  setIdentity(identity: unknown): void {
    this.post({ kind: 'identity', identity })
  }

  /** Returns the broker's most recently admitted identity. */
  identityOf(brokerId: number): unknown {
    return this.identities.get(brokerId)
  }

  /** Returns the broker last found at a dialled address, which may be this broker. */
  brokerAt(address: string): number | undefined {
    return this.table.brokerAt(address)
  }

  /** Calls `admit` again for every connected broker. */
  readmit(): void {
    this.post({ kind: 'readmit' })
  }

  /** Reads clusterSecretFile again. A problem is logged, and the old secrets stay in force. */
  reloadSecrets(why: string): void {
    const { config, log } = this.options
    const before = this.secrets
    try {
      this.secrets = clusterSecretsOf(config)
    } catch (error) {
      const { message, remedy } = StreamBusError.from(error)
      return log.error(`${why}, but the cluster's secret is left as it was: ${message}. ${remedy}`)
    }
    const { secrets } = this
    if (secrets.join('\n') === before.join('\n')) return
    this.hasSameSecrets.clear()
    this.post({ kind: 'secrets', secrets })
    const proved = secrets[0] === before[0] ? 'the same secret as before' : 'another secret now'
    log.info(`${why}: this broker proves ${proved}, and accepts ${secrets.length > 1 ? 'a second one' : 'no other'}`)
    const what = { resource: 'cluster', resourceName: '', outcome: 'done', details: { lines: secrets.length } } as const
    auditSinkOf(log).audit({ principal: 'operator', address: '', operation: 'ReloadClusterSecret', ...what })
  }

  sameSecretsAs(): number[] | undefined {
    if (this.secrets.length === 1) return undefined
    return this.links().flatMap(({ brokerId, isUp }) => (isUp && this.hasSameSecrets.get(brokerId) ? [brokerId] : []))
  }

  /** Call once. */
  attachShards(rings: readonly PeerRings[]): void {
    this.post({ kind: 'shards', rings })
  }

  /** Replaces the injected faults. */
  disturb(disturbances: readonly NetworkFault[]): void {
    this.post({ kind: 'disturb', disturbances })
  }

  /** Includes registered brokers that were never reached, once an attempt has failed. */
  links(): readonly PeerLink[] {
    return this.table.links()
  }

  /** Called when a link comes up or goes down. */
  onLink(listener: (link: PeerLink) => void): void {
    this.listeners.push(listener)
  }

  send(brokerId: number, subject: string, message: unknown): void {
    this.calls.send(brokerId, { subject, message })
  }

  /** `brokerId` may be this broker's own id. */
  async ask(brokerId: number, subject: string, message: unknown, timeoutMs: number): Promise<unknown> {
    const isUp = brokerId === this.options.config.brokerId || this.table.isUp(brokerId)
    if (!isUp || this.isStopped) throw new StreamBusError('NETWORK_EXCEPTION', `broker ${brokerId} can't be reached`)
    return this.calls.ask(brokerId, subject, message, timeoutMs)
  }

  handle(subject: string, handler: PeerHandler): void {
    this.calls.handle(subject, handler)
  }

  onChannels(listener: ChannelListener): void {
    this.channelListener = listener
    for (const [channel, brokerId] of this.channels) listener.opened(channel, brokerId)
  }

  sendPacket(channel: number, packet: Uint8Array): void {
    this.worker.postMessage({ kind: 'packet', channel, packet } satisfies ToPeerWorker, [packet.buffer as ArrayBuffer])
  }

  closeChannel(channel: number, reason: string): void {
    this.post({ kind: 'closeChannel', channel, reason })
  }

  async stop(): Promise<void> {
    this.isStopped = true
    this.tlsWatch?.stop()
    this.secretWatch?.stop()
    for (const { brokerId } of this.links()) this.calls.lose(brokerId)
    this.post({ kind: 'stop' })
    const timer = setTimeout(() => void this.worker.terminate(), stopMs)
    await this.exited
    clearTimeout(timer)
  }

  private post(message: ToPeerWorker): void {
    this.worker.postMessage(message)
  }

  private receive(message: FromPeerWorker): void {
    const { options } = this
    if (message.kind === 'packet') this.channelListener?.received(message.channel, message.packet)
    else if (message.kind === 'text') this.calls.receive(message.brokerId, message.text)
    else if (message.kind === 'link') this.noteLink(message.link)
    else if (message.kind === 'fault') this.table.noteFault(message.address, message.fault)
    else if (message.kind === 'secretsCompared') this.hasSameSecrets.set(message.brokerId, message.areSame)
    else if (message.kind === 'listening') this.port = message.port
    else if (message.kind === 'admit') void this.checkAdmission(message.id, message.peer)
    else if (message.kind === 'admitted') this.identities.set(message.peer.brokerId, message.peer.identity)
    else if (message.kind === 'refused') options.onRefused?.(message.refusal)
    else if (message.kind === 'warning') options.log.warn(message.message)
    else if (message.kind === 'channelOpened') {
      this.channels.set(message.channel, message.brokerId)
      this.channelListener?.opened(message.channel, message.brokerId)
    } else if (message.kind === 'channelClosed') {
      this.channels.delete(message.channel)
      this.channelListener?.closed(message.channel)
    } else if (message.kind === 'found' && this.brokerAt(message.address) !== message.brokerId) {
      this.table.noteFound(message.address, message.brokerId)
      options.onFound?.()
    }
  }

  private noteLink(link: PeerLink): void {
    const wasUp = this.table.isUp(link.brokerId)
    if (link.isUp && link.via !== this.table.viaOf(link.brokerId)) this.logRoute(link)
    this.table.noteLink(link)
    if (link.isUp === wasUp) return
    if (!link.isUp) this.calls.lose(link.brokerId)
    for (const listener of this.listeners) listener(link)
  }

  private logRoute({ brokerId, via }: PeerLink): void {
    const { log } = this.options
    if (via === undefined) log.info(`cluster: the direct link to broker ${brokerId} works again`)
    else log.warn(`cluster: the link to broker ${brokerId} is broken, so its traffic goes through broker ${via}`)
  }

  private async checkAdmission(id: number, peer: PeerIdentity): Promise<void> {
    try {
      const verdict = await this.options.admit(peer)
      const refusal = typeof verdict === 'string' ? ({ text: verdict, cause: 'other' } as const) : verdict
      this.post({ kind: 'verdict', id, refusal })
    } catch (error) {
      this.post({ kind: 'verdict', id, refusal: { text: StreamBusError.from(error).message, cause: 'other' } })
    }
  }

  private async reloadTls(): Promise<void> {
    // Security reads the same files, and logs any problem with them.
    const tls = await readPeerTls(this.options.config).catch(() => undefined)
    if (tls !== undefined) this.post({ kind: 'tls', tls })
  }
}

async function readPeerTls(config: BrokerConfig): Promise<PeerTls | undefined> {
  if (config.tlsCertificateFile === '') return undefined
  const { readTls } = await import('../security/tls-files.js')
  return readTls(config, Date.now())
}

function refuseUnsafe({ host, tlsCertificateFile, allowInsecure }: BrokerConfig): void {
  if (isLoopbackAddress(host) || tlsCertificateFile !== '' || allowInsecure) return
  throw new StreamBusError('INSECURE_LISTENER', `host is ${host}, and brokers would send records without TLS`, {
    remedy: 'Set tlsCertificateFile and tlsKeyFile, or allowInsecure: true. See docs/operating/security.md.',
  })
}

function cannotListen({ host, peerPort }: BrokerConfig, code: string): StreamBusError {
  const message = `can't listen for other brokers on ${host}:${peerPort} (${code})`
  if (code !== 'EADDRINUSE')
    return new StreamBusError('INVALID_CONFIG', message, { remedy: 'Check host and peerPort.' })
  return new StreamBusError('ADDRESS_IN_USE', message, { remedy: 'Stop what uses the port, or set another peerPort.' })
}
