/**
 * The quotas on changes of topics: controller_mutation_rate, partitions and partition_bytes.
 * Runs on: front-end threads. Touches: the caller's bucket, a timer.
 */
import { holdsStreams } from '#core/base/config/topic-kind.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { isReservedTopicName } from '#core/cluster/metadata/internal-topics.js'
import type { AdmittedCaller } from '../admission/capacity.js'
import type { Principal } from '../auth/principal.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { quotaLimits } from './quota-limits.js'
import type { Quotas } from './quotas.js'

type Entries = Readonly<Record<string, string>>

export class TopicQuotas {
  private readonly context: BaseOperationContext
  private readonly quotas: Quotas
  /** Changes that are admitted, and may not be in the image yet. */
  private readonly underWay = new Set<MetadataCommand>()

  constructor(context: BaseOperationContext, quotas: Quotas) {
    this.context = context
    this.quotas = quotas
  }

  /** Returns the settings with the user's default for retention.bytes. Throws INVALID_CONFIG for a higher value. */
  limitedConfigs({ name: user }: Principal, topic: string, configs: Entries): Entries {
    const limit = this.quotas.limitOf(user, 'partition_bytes')
    if (limit === undefined) return configs
    const before = this.context.cluster.image().topicByName(topic)?.configs
    const given = configs['retention.bytes']
    // A value that stays as it is may be an admin's exception, and lowering it unasked would delete records.
    const isKept = before !== undefined && (given === undefined || given === (before['retention.bytes'] ?? ''))
    if (isKept || holdsStreams(before ?? configs)) return configs
    if (given === undefined || given === '') return { ...configs, 'retention.bytes': String(Math.floor(limit)) }
    if (!(Number(given) < 0 || Number(given) > limit)) return configs
    const what = `retention.bytes is ${Number(given)}; the quota partition_bytes of ${user} allows 0 to ${limit}`
    const remedy = 'Use a lower value, or ask an admin to raise it with `streambus quota set --partition-bytes`.'
    throw new StreamBusError('INVALID_CONFIG', what, { remedy })
  }

  /** Throws TOO_MANY_PARTITIONS. Topics have no owner, so all those count that the user may create. */
  requireRoom(principal: Principal, command: MetadataCommand): void {
    const limit = this.quotas.limitOf(principal.name, 'partitions')
    const added = this.growthOf(command)
    if (limit === undefined || added <= 0) return
    const { cluster, authorize } = this.context
    const counts = (topic: string): boolean =>
      !isReservedTopicName(topic) && (topic === topicOf(command) || authorize(principal, 'create', 'topic', topic))
    let count = 0
    for (const { name, partitions } of cluster.image().topics) if (counts(name)) count += partitions.length
    for (const other of this.underWay) {
      if (topicOf(other) !== topicOf(command) && counts(topicOf(other))) count += Math.max(0, this.growthOf(other))
    }
    if (count + added <= limit) return
    const what = `the topics of ${principal.name} would have ${count + added} partitions; its quota allows ${limit}`
    const remedy = 'Delete a topic, or ask an admin to raise it with `streambus quota set --partitions`.'
    throw new StreamBusError('TOO_MANY_PARTITIONS', what, { remedy })
  }

  /** Calls `propose` once the caller's rate allows it. A change that fails costs nothing. */
  async change(caller: AdmittedCaller, command: MetadataCommand, propose: () => Promise<unknown>): Promise<void> {
    const count = Math.abs(this.growthOf(command))
    const rate = count === 0 ? undefined : caller.quota?.rates.controller_mutation_rate
    const waitMs = rate?.bucket.debtMs() ?? 0
    if (waitMs > (caller.quota?.retriesMutations ? 0 : quotaLimits.requestWaitMs)) throw rate!.refusal()
    rate?.spend(count)
    this.underWay.add(command)
    try {
      if (waitMs > 0) await new Promise<void>((resolve) => this.context.loop.after(waitMs, resolve))
      await propose()
    } catch (error) {
      rate?.bucket.spend(-count)
      throw error
    } finally {
      this.underWay.delete(command)
    }
  }

  /** Returns how many partitions the command adds. It is negative for a deletion. */
  private growthOf(command: MetadataCommand): number {
    const before = this.context.cluster.image().topicByName(topicOf(command))?.partitions.length ?? 0
    if (command.type === 'deleteTopic') return -before
    if (command.type === 'createTopic' && before === 0) return Math.max(0, command.partitions)
    return command.type === 'addPartitions' && before > 0 ? Math.max(0, command.partitions - before) : 0
  }
}

function topicOf(command: MetadataCommand): string {
  return 'name' in command ? command.name : ''
}
