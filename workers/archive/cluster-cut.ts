/**
 * Cuts all partitions so that each transaction is in the point wholly or not at all:
 *
 *   coordinators finish the markers that have begun, and hold back the others -> groups are cut -> records are cut
 *   -> each coordinator confirms that its hold has lasted
 *
 * Runs on: the archivist. Touches: coordinators, the archive workers of all brokers.
 */
import { isArchived } from '#core/archive/catalog.js'
import { maxHoldMs } from '#core/threads/mailbox/archive-messages.js'
import { askAll, askCoordinator } from './cluster-calls.js'
import type { ArchiveHost } from './host.js'
import type { CutCall } from './uploader.js'

export interface CutOptions {
  readonly roundId: string
  readonly syncs: boolean
  /** Aborts the open transactions first. */
  readonly endsAll: boolean
  /** Partitions that may lack markers. A transaction that waits for one without a leader would fail every hold. */
  readonly exceptedIds?: readonly number[]
}

export interface CutOutcome {
  /** The hold has lasted, and no partition was added or removed meanwhile. */
  readonly isConsistent: boolean
  readonly holdMs: number
  /** The brokers that had cut their groups before any records were cut. Another one may have done so afterwards. */
  readonly onTimeBrokerIds: readonly number[]
}

const cutTimeoutMs = 5000

export class ClusterCut {
  private readonly host: ArchiveHost

  constructor(host: ArchiveHost) {
    this.host = host
  }

  async run({ roundId, syncs, endsAll, exceptedIds }: CutOptions): Promise<CutOutcome> {
    const { host } = this
    const [before, startMs] = [this.partitionsText(), host.clock.steadyMs()]
    const id = Number.parseInt(roundId.slice(0, 12), 16)
    const isHeld = await this.hold(id, endsAll, exceptedIds)
    // Without the hold, the point still advances tiering.
    if (!isHeld) void this.release(id)
    const onTimeBrokerIds = await this.cut({ roundId, syncs, endsAll }, 'groups', 'records')
    const hasLasted = isHeld && (await this.release(id))
    const holdMs = this.coordinators().length === 0 ? 0 : Math.min(maxHoldMs, host.clock.steadyMs() - startMs)
    return { isConsistent: hasLasted && before === this.partitionsText(), holdMs, onTimeBrokerIds }
  }

  hold(id: number, endsAll: boolean, exceptedIds: readonly number[] = []): Promise<boolean> {
    const hold = { id, forMs: maxHoldMs }
    return this.allConfirm((one) =>
      exceptedIds.length === 0
        ? askCoordinator(this.host, one, 'hold', { ...hold, endsAll })
        : askCoordinator(this.host, one, 'holdExcept', { ...hold, partitionIds: [...exceptedIds] }),
    )
  }

  /** Returns the brokers that have finished the first phase in time. */
  async cut(
    { roundId, syncs }: CutOptions,
    first: CutCall['phase'],
    second: CutCall['phase'],
  ): Promise<readonly number[]> {
    const { brokerIds } = await askAll(this.host, 'cut', { roundId, phase: first, syncs }, cutTimeoutMs)
    await askAll(this.host, 'cut', { roundId, phase: second, syncs }, cutTimeoutMs)
    return brokerIds
  }

  release(id: number): Promise<boolean> {
    return this.allConfirm((one) => askCoordinator(this.host, one, 'release', { id }))
  }

  /** Doesn't wait for a coordinator that has no leader, because the others are holding meanwhile. */
  private allConfirm(ask: (partitionId: number) => Promise<boolean>): Promise<boolean> {
    const answers = Promise.all(this.coordinators().map((partitionId) => ask(partitionId).catch(() => false)))
    return Promise.race([answers.then((all) => all.every(Boolean)), this.host.clock.sleep(maxHoldMs).then(() => false)])
  }

  private coordinators(): number[] {
    const topic = this.host.image().topicByName('__transaction_state')
    return topic?.isInternal === true ? topic.partitions.map(({ partitionId }) => partitionId) : []
  }

  private partitionsText(): string {
    const topics = this.host.image().topics.filter((topic) => isArchived(topic) || topic.name === '__transaction_state')
    return topics.map(({ partitions }) => `${partitions[0]!.partitionId}+${partitions.length}`).join()
  }
}
