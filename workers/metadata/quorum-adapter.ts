/**
 * The metadata worker in a cluster: handles commands from the main thread and messages from other brokers, and starts
 * the loop as soon as the data folder has a raft id.
 * Runs on: the metadata worker. Touches: the data folder, the ports to main and to the peer worker.
 */
import type { MessagePort } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataPacket } from '#core/threads/mailbox/peer-messages.js'
import type { FromMetadata, MetadataSettings } from '#core/cluster/metadata/metadata-control.js'
import { MetadataNode } from '#core/cluster/metadata/metadata-node.js'
import type { RaftInstance } from '#core/cluster/metadata/raft/raft-instance.js'
import type { RaftMessage } from '#core/cluster/metadata/raft/raft-types.js'
import type { FromQuorum, ToQuorum } from '#core/cluster/quorum/quorum-control.js'
import type { Contact } from '#core/cluster/quorum/quorum-progress.js'
import { Quorum, ticksPerElection } from '#core/cluster/quorum/quorum.js'
import { leaseMsOf, renewalMs } from '#core/cluster/replica-set/quiescence.js'
import type { Disk } from '../shared/disk.js'
import { ClusterFolder } from './cluster-folder.js'
import { type LoopCluster, MetadataLoop } from './metadata-loop.js'

export interface QuorumHost {
  readonly instance: RaftInstance
  say(message: FromMetadata): void
  begin(loop: MetadataLoop, tickMs: number): void
  /** Runs `act` now and schedules the loop. An error ends the thread. */
  work(act: () => void): void
}

const proposalTimeoutMs = 5000

export class QuorumAdapter implements LoopCluster {
  private readonly folder: ClusterFolder
  private readonly settings: MetadataSettings
  private readonly host: QuorumHost
  private quorum: Quorum | undefined
  private port: MessagePort | undefined
  private lastStatus = ''

  constructor(disk: Disk, settings: MetadataSettings, host: QuorumHost) {
    this.folder = new ClusterFolder(disk, settings.dataFolder)
    this.settings = settings
    this.host = host
    const { recover } = settings.cluster!
    if (recover === undefined) this.folderChanged()
    else this.say({ kind: 'recovered', recovery: this.folder.recover(recover) })
  }

  take(message: ToQuorum): void {
    if (message.kind === 'connect') return this.connect(message.port as MessagePort)
    if (message.kind === 'handOver') return this.quorum?.handOver()
    if (message.kind === 'found') this.folder.found(message.founders, message.slotCount)
    else if (message.kind === 'join') this.folder.join(message.clusterId, message.raftId)
    else this.nextGeneration()
    this.folderChanged()
  }

  send(messages: readonly RaftMessage[]): void {
    this.quorum!.send(messages)
  }

  tick(): void {
    this.quorum!.tick()
  }

  report(): void {
    const { status } = this.quorum!
    const text = JSON.stringify(status)
    if (text !== this.lastStatus) this.say({ kind: 'status', status })
    this.lastStatus = text
  }

  contactWith(raftId: number): Contact {
    return this.quorum!.contactWith(raftId, this.tickMs)
  }

  get quietMs(): number | undefined {
    if (!this.quorum!.isQuiet) return undefined
    const { brokerId, cluster } = this.settings
    return this.quorum!.status.leader === brokerId ? renewalMs : leaseMsOf(cluster!.electionTimeoutMs)
  }

  private get tickMs(): number {
    return this.settings.cluster!.electionTimeoutMs / ticksPerElection
  }

  close(): void {
    this.port?.close()
    if (this.quorum === undefined) this.folder.opened?.log.close()
  }

  private say(message: FromQuorum): void {
    this.host.say({ kind: 'quorum', message })
  }

  /** A full disk must not stop the broker, so on failure the generation stays unchanged. */
  private nextGeneration(): void {
    try {
      this.folder.nextGeneration()
    } catch (error) {
      const message = `broker.meta can't be updated: ${StreamBusError.from(error).message}`
      this.host.say({ kind: 'log', level: 'warn', message })
    }
  }

  private connect(port: MessagePort): void {
    this.port = port
    port.on('message', ({ brokerId, bytes, silentMs }: MetadataPacket) =>
      this.host.work(() => {
        if (bytes !== undefined) this.receive(brokerId, bytes)
        else if (silentMs === undefined) this.quorum?.brokerDown(brokerId)
        else this.quorum?.brokerSilent(brokerId, Math.ceil(silentMs / this.tickMs))
      }),
    )
  }

  /** Raft panics if the leader knows that this log once acknowledged entries that it now lacks. */
  private receive(brokerId: number, bytes: Uint8Array): void {
    try {
      this.quorum?.receive(brokerId, bytes)
    } catch (cause) {
      const what = `the metadata in ${this.settings.dataFolder} contradicts that of broker ${brokerId}`
      throw new StreamBusError('DATA_FOLDER_UNUSABLE', `${what}: ${StreamBusError.from(cause).message}`, {
        cause,
        remedy: 'If the data folder is an old copy, move it aside and start the broker with an empty one.',
      })
    }
  }

  private folderChanged(): void {
    const { facts } = this.folder
    this.say({ kind: 'folder', facts })
    if (facts.raftId !== 0 && this.quorum === undefined) this.begin(facts.raftId)
  }

  private begin(raftId: number): void {
    const { host, folder, settings, tickMs } = this
    const { log, restored } = folder.opened!
    const node = new MetadataNode({
      instance: host.instance,
      brokerId: settings.brokerId,
      raftId,
      runId: folder.runId,
      restored,
      electionTicks: ticksPerElection,
      proposalTicks: Math.max(proposalTimeoutMs / tickMs, 4 * ticksPerElection),
    })
    this.quorum = new Quorum(node, (brokerId, bytes) => this.port?.postMessage({ brokerId, bytes }))
    host.begin(new MetadataLoop(node, log, host.say, this), tickMs)
  }
}
