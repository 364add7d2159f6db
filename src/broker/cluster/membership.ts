/**
 * Membership: the identity that this broker presents, the peers that it dials and admits, and how it enters a cluster.
 * Runs on: main. Touches: the peer worker and the metadata worker, through their proxies.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isUuid } from '#core/base/bytes/uuid.js'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import type { ClusterState } from '#core/cluster/placement/cluster-state.js'
import { partitionsText } from '#core/cluster/status/partition-counts.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PeerIdentity, PeerRefusal } from '#core/threads/mailbox/peer-messages.js'
import { knownFeatureLevel, registrationOf } from '#core/cluster/metadata/broker-commands.js'
import { type Identity, isBanned, readIdentity, refusalOf } from '#core/cluster/quorum/join-policy.js'
import { hasQuorumWithout, partitionsThatNeed } from '#core/cluster/quorum/disk-replacement.js'
import { foundingStep } from '#core/cluster/quorum/founding.js'
import { releaseVersion } from '#core/version.js'
import type { Log } from '../process/log-sink.js'
import type { MetadataProxy } from '../threads/metadata-proxy.js'
import type { StartWorker } from '../test-hooks.js'
import { presumedPeerAddress } from './cluster-config.js'
import { PeerProxy, type Verdict } from './peer-proxy.js'
import type { QuorumProxy } from './quorum-proxy.js'

export interface MembershipOptions {
  readonly config: BrokerConfig
  readonly log: Log
  readonly incarnation: string
  readonly startWorker: StartWorker
  /** The address for clients. */
  address(): { readonly host: string; readonly port: number }
  /** Undefined until the broker has the cluster's metadata. */
  metadata(): MetadataProxy | undefined
  state(): ClusterState | undefined
  onFatal(error: StreamBusError): void
}

/** A member's response to a joining broker. */
interface Welcome {
  readonly clusterId: string
  readonly raftId: number
}

const joinTimeoutMs = 6000
const joinPauseMs = 100
/** For this long, a refusal is reported as the reason for waiting. */
const refusalMs = 5000

export class Membership {
  /** Undefined before `connect`. */
  peers: PeerProxy | undefined
  private readonly options: MembershipOptions
  private readonly quorum: QuorumProxy
  private peerAddress: string
  private refusal = { text: '', atMs: Number.NEGATIVE_INFINITY }
  private joinAttempts = 0
  private lastKnowledge = ''

  constructor(quorum: QuorumProxy, options: MembershipOptions) {
    this.quorum = quorum
    this.options = options
    this.peerAddress = presumedPeerAddress(options.config)
  }

  get identity(): Identity {
    const { config, incarnation, address, metadata } = this.options
    const folder = this.quorum.folder!
    return {
      ...folder,
      ...address(),
      state: metadata() === undefined ? folder.state : 'member',
      brokerId: config.brokerId,
      incarnation,
      peerAddress: this.peerAddress,
      rack: config.rack,
      release: releaseVersion,
      featureLevel: knownFeatureLevel,
      founders: [...config.clusterPeers].sort().join(','),
    }
  }

  /** The reason why another broker has just refused this one, as a suffix for a sentence. Empty if none has. */
  get lastRefusal(): string {
    return performance.now() - this.refusal.atMs < refusalMs ? ` (${this.refusal.text})` : ''
  }

  /** Starts the peer worker. Throws if this broker's own metadata bans it. */
  async connect(): Promise<void> {
    const { config, log, startWorker, metadata, onFatal } = this.options
    const registered = metadata()?.image.brokerById(config.brokerId)?.peerAddress ?? ''
    if (config.clusterPeers.includes(registered)) this.peerAddress = registered
    const { identity } = this
    const ban = this.checkAdmission({ brokerId: config.brokerId, identity })
    if (ban !== undefined) throw banned(typeof ban === 'string' ? ban : ban.text)
    this.peers = await PeerProxy.start({
      config,
      log,
      startWorker,
      identity,
      admit: (peer) => this.checkAdmission(peer),
      onRefused: (refusal) => this.wasRefused(refusal),
      onFound: () => this.refresh(),
      onFailure: onFatal,
    })
    this.peers.handle('join', (_message, from) => this.welcome(from))
    this.quorum.connect(this.peers.metadataPort)
    this.refresh()
  }

  /** Call it whenever the folder, the quorum or the image has changed. */
  refresh(): void {
    const { peers } = this
    if (peers === undefined) return
    const image = this.options.metadata()?.image
    const registered = (image?.brokers ?? []).map(({ brokerId, peerAddress = '' }) => ({
      brokerId,
      address: peerAddress,
    }))
    const others = registered.filter(({ brokerId }) => brokerId !== this.options.config.brokerId)
    const taken = others.map(({ address }) => address)
    this.findOwnAddress(taken)
    const { identity } = this
    const knowledge = JSON.stringify([identity, image?.brokers, this.quorum.status.voters])
    if (knowledge === this.lastKnowledge) return
    this.lastKnowledge = knowledge
    peers.setIdentity(identity)
    peers.dial([...new Set([...this.options.config.clusterPeers, ...taken])], registered)
    peers.readmit()
  }

  /** Takes the next step towards founding or joining a cluster, and returns what the broker is then waiting for. */
  async advance(slotCount: number): Promise<string> {
    const { identity } = this
    const { config, log } = this.options
    if (identity.raftId !== 0) return `the metadata of cluster ${identity.clusterId}`
    const peers = this.peers!
    const linked = peers.links().flatMap(({ brokerId, isUp }) => (isUp ? (this.identityOf(brokerId) ?? []) : []))
    const at = (address: string) => [identity, ...linked].find(({ brokerId }) => brokerId === peers.brokerAt(address))
    const step = foundingStep(identity, new Map(config.clusterPeers.map((one) => [one, at(one)])), linked)
    if (step.kind === 'wait') return step.what
    if (step.kind === 'join') return this.join(step.members[this.joinAttempts++ % step.members.length]!.brokerId)
    await this.quorum.changeFolder({ kind: 'found', founders: step.founders, slotCount })
    log.info(`founded cluster ${identity.clusterId} of brokers ${step.founders.map((one) => one.brokerId).join(', ')}`)
    return 'the metadata'
  }

  /**
   * Gives up the broker's registered data folder, whatever it holds, and registers its empty one. An operator requests
   * this.
   */
  async replaceDisk(brokerId: number): Promise<void> {
    const state = this.options.state()!
    const isUp = this.peers!.links().some((link) => link.brokerId === brokerId && link.isUp)
    const joiner = isUp ? this.identityOf(brokerId) : undefined
    if (joiner?.state !== 'empty') {
      const what = `broker ${brokerId} is not waiting with an empty data folder. Start it with one first`
      throw new StreamBusError('INVALID_REQUEST', what)
    }
    this.requireQuorumWithout(state, brokerId)
    await this.register(joiner)
    this.options.log.warn(`cluster: replace-disk gave up the old data folder of broker ${brokerId}`)
  }

  private async join(member: number): Promise<string> {
    try {
      const { clusterId, raftId } = (await this.peers!.ask(member, 'join', {}, joinTimeoutMs)) as Welcome
      const isOwn = Number.isSafeInteger(raftId) && raftId > 0 && brokerOfCopy(raftId) === this.options.config.brokerId
      if (!isUuid(clusterId) || !isOwn) return `a valid answer from broker ${member}`
      await this.quorum.changeFolder({ kind: 'join', clusterId, raftId })
      this.options.log.info(`joined cluster ${clusterId}`)
      return 'the metadata'
    } catch (error) {
      await delay(joinPauseMs)
      return `the cluster to register this broker: ${StreamBusError.from(error).message}`
    }
  }

  private async welcome(brokerId: number): Promise<Welcome> {
    const metadata = this.options.metadata()
    const joiner = this.identityOf(brokerId)
    const state = this.options.state()
    if (metadata !== undefined && state !== undefined && joiner?.state === 'empty') {
      const isListed = () => metadata.image.brokerById(brokerId)?.storageId === joiner.storageId
      if (!isListed()) {
        this.refuseLoss(state, brokerId)
        await this.register(joiner)
      }
      const { image } = metadata
      if (isListed()) return { clusterId: image.clusterId, raftId: image.brokerById(brokerId)!.raftId! }
    }
    throw new StreamBusError('STARTING', `broker ${this.options.config.brokerId} can't register it yet`)
  }

  private register(joiner: Identity): Promise<unknown> {
    return this.options.metadata()!.propose({ type: 'joinBroker', version: 1, ...registrationOf(joiner) })
  }

  /** Throws if the broker has a registered data folder that the cluster can't do without. */
  private refuseLoss(state: ClusterState, brokerId: number): void {
    if ((state.image.brokerById(brokerId)?.storageId ?? '') === '') return
    this.requireQuorumWithout(state, brokerId)
    const places = partitionsThatNeed(state, brokerId)
    if (places.length === 0) return
    throw new StreamBusError(
      'STARTING',
      `the data folder of broker ${brokerId} is empty, and its old one is needed for ${partitionsText(places)}. ` +
        'Check that its volume is mounted and that the other brokers are up. ' +
        `If the old folder is gone for good, run: streambus cluster replace-disk ${brokerId}`,
    )
  }

  private requireQuorumWithout(state: ClusterState, brokerId: number): void {
    const { isCaughtUp, voters } = this.quorum.status
    if (isCaughtUp && hasQuorumWithout(state, voters, brokerId)) return
    throw new StreamBusError(
      'INVALID_REQUEST',
      `the data folder of broker ${brokerId} is empty, and the metadata has no majority without its old one. ` +
        'Check that all volumes are mounted and that the other brokers are up. ' +
        'If most disks are gone for good, see: streambus cluster recover-metadata --help',
    )
  }

  private identityOf(brokerId: number): Identity | undefined {
    return readIdentity(this.peers!.identityOf(brokerId))
  }

  private checkAdmission({ brokerId, identity }: PeerIdentity): Verdict {
    const peer = readIdentity(identity)
    if (peer?.brokerId !== brokerId) return `release ${releaseVersion} can't read the hello of broker ${brokerId}`
    const { voters } = this.quorum.status
    const context = { own: this.identity, image: this.options.metadata()?.image, voters }
    const text = refusalOf(peer, context)
    return text !== undefined && isBanned(peer, context) ? { text, cause: 'ban' } : text
  }

  private wasRefused({ address, reason, cause, isAuthenticated }: PeerRefusal): void {
    if (isAuthenticated && cause === 'ban') this.options.onFatal(banned(reason))
    else this.refusal = { text: `refused by ${address}: ${reason}`, atMs: performance.now() }
  }

  /**
   * After an IP address is reassigned, another broker's name may resolve to this broker for a while. The name still
   * belongs to the other broker.
   */
  private findOwnAddress(taken: readonly string[]): void {
    const { config } = this.options
    const leadingHere = config.clusterPeers.filter((address) => this.peers!.brokerAt(address) === config.brokerId)
    const own = leadingHere.filter((address) => !taken.includes(address) || address === presumedPeerAddress(config))
    if (!own.includes(this.peerAddress)) this.peerAddress = own[0] ?? this.peerAddress
  }
}

/** The reason's last sentence is its remedy. */
function banned(reason: string): StreamBusError {
  const [, what = reason, remedy = 'See docs/operating/recovery.md'] = /^(.*)\. (.*)$/.exec(reason) ?? []
  return new StreamBusError('DATA_FOLDER_UNUSABLE', what, { remedy: `${remedy}.` })
}
