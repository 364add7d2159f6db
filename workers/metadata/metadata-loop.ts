/**
 * Handles the metadata worker's ticks, proposals and shutdown, running rounds until no work is pending.
 * Runs on: the metadata worker. Touches: the node, the log, main's port.
 */
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { type ReasonFields, reasonFieldsOf } from '#core/base/errors/error-reasons.js'
import { messageWithRemedy, StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FromMetadata, ToMetadata } from '#core/cluster/metadata/metadata-control.js'
import { encodeChanges } from '#core/cluster/metadata/metadata-change.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataNode } from '#core/cluster/metadata/metadata-node.js'
import type { RaftMessage } from '#core/cluster/metadata/raft/raft-types.js'
import type { Contact, QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import { systemErrorCode } from '../shared/disk.js'
import type { MetadataLog } from './metadata-log.js'

/** Entries kept in memory for brokers that lag slightly. Brokers that lag more get a snapshot. */
const keptEntries = 256
/** With more entries than this, a restart would be slow. */
const maxEntriesBetweenSnapshots = 4096

/** What the loop calls in a cluster. */
export interface LoopCluster {
  send(messages: readonly RaftMessage[]): void
  tick(): void
  /** Called before the image is published. */
  report(): void
  contactWith(raftId: number): Contact
  /** While the quorum is quiet: the time to the next tick. */
  readonly quietMs?: number | undefined
}

export class MetadataLoop {
  private readonly node: MetadataNode
  private readonly log: MetadataLog
  private readonly say: (message: FromMetadata) => void
  private readonly cluster: LoopCluster | undefined
  private publishedVersion: number | undefined
  private snapshotPausedAt = 0

  constructor(node: MetadataNode, log: MetadataLog, say: (message: FromMetadata) => void, cluster?: LoopCluster) {
    this.cluster = cluster
    this.node = node
    this.log = log
    this.say = say
  }

  take(message: Extract<ToMetadata, { kind: 'propose' | 'describeQuorum' }>): void {
    if (message.kind === 'propose') this.propose(message.token, message.command)
    else this.say({ kind: 'quorumProgress', progress: this.quorumProgress() })
  }

  private quorumProgress(): QuorumProgress {
    const { id: ownId, term, commit, progress } = this.node.raft.status()
    const brokerOf = (id: number): number => (this.cluster ? brokerOfCopy(id) : this.node.image.brokers[0]!.brokerId)
    const members = progress.map(({ id, isLearner, match }) => ({
      brokerId: brokerOf(id),
      isVoter: !isLearner,
      lastIndex: match,
      ...(id === ownId ? { heardAgoMs: 0, caughtUpAgoMs: 0 } : this.cluster!.contactWith(id)),
    }))
    return { leader: brokerOf(ownId), term, commitIndex: commit, members }
  }

  /** An invalid command is rejected immediately. Any other is answered in the round that applies it. */
  propose(token: number, command: MetadataCommand): void {
    try {
      this.node.propose(token, command)
    } catch (error) {
      const refusal = StreamBusError.from(error)
      this.refuse(token, { code: refusal.code, message: messageWithRemedy(refusal), ...reasonFieldsOf(refusal) })
    }
  }

  private refuse(token: number, error: Pick<StreamBusError, 'code' | 'message'> & ReasonFields): void {
    this.say({ kind: 'result', token, ok: false, code: error.code, message: error.message, ...reasonFieldsOf(error) })
  }

  get quietMs(): number | undefined {
    return this.cluster?.quietMs
  }

  tick(): void {
    this.cluster?.tick()
    this.node.tick()
    this.run()
  }

  /** Persists, applies and answers all pending work. Throws if the disk fails, after which nothing may be promised. */
  run(): void {
    for (let work = this.node.takeWork(); work !== undefined; work = this.node.takeWork()) {
      this.cluster?.send(work.messages)
      this.log.persist(work)
      const answers = this.node.finish()
      this.cluster?.send(answers)
      this.makeSpace()
    }
    this.cluster?.report()
    this.publish()
    this.answer()
  }

  /** Fails pending proposals with SHUTTING_DOWN, and closes the log. */
  stop(): void {
    this.run()
    this.node.abandon()
    this.answer()
    this.log.close()
  }

  private makeSpace(): void {
    const { node, log } = this
    const isDue = log.isSnapshotDue || node.hasNewMembers || node.entriesSinceSnapshot > maxEntriesBetweenSnapshots
    if (isDue && node.entriesSinceSnapshot > 0 && node.appliedIndex >= this.snapshotPausedAt) this.snapshot()
    else if (log.isCrowded) log.moveUp()
  }

  /** A full disk doesn't stop metadata changes as long as the preallocated journal has space. */
  private snapshot(): void {
    try {
      this.log.saveSnapshot(this.node.makeSnapshot())
      this.node.compact(keptEntries)
    } catch (error) {
      if (systemErrorCode(error) !== 'ENOSPC' || this.log.isCrowded) throw error
      this.snapshotPausedAt = this.node.appliedIndex + 64
      const text = StreamBusError.from(error).message
      this.say({ kind: 'log', level: 'warn', message: `the metadata snapshot waits for room: ${text}` })
    }
  }

  private publish(): void {
    const { node, publishedVersion } = this
    const { image } = node
    const { version, clusterId } = image
    const changes = node.takeChanges()
    if (version === publishedVersion) return
    if (publishedVersion === undefined) {
      // A cluster member starts from its local image, because its replica sets may have a majority even when the
      // metadata has none.
      if (this.cluster === undefined ? !node.isCaughtUp : image.cluster === undefined) return
      this.say({ kind: 'ready', image: image.share(), version, clusterId })
    } else if (changes[0]?.previousVersion === publishedVersion) {
      this.say({ kind: 'changes', changes: encodeChanges(changes) })
    } else this.say({ kind: 'image', image: image.share() })
    this.publishedVersion = version
  }

  private answer(): void {
    for (const { token, result, version } of this.node.takeResults()) {
      if (result.ok) this.say({ kind: 'result', token, ok: true, value: result.value, version })
      else this.refuse(token, result)
    }
  }
}
