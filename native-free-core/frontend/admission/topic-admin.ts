/**
 * Creates, deletes, extends and configures topics for every protocol: admits the request, builds the metadata command,
 * and writes the audit log.
 * Runs on: front-end threads. Touches: metadata through TopicAccess, the audit log.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { plainTopicEntries } from '#core/base/config/topic-config.js'
import { keepingRecords } from '#core/base/config/topic-tables.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { auditRetentionChangeOf } from '#core/cluster/metadata/audit-retention.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import { checkCommand, encodeCommand, type MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { defaultFactor } from '#core/cluster/placement/copy-rules.js'
import type { ApiName, ConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import { audited } from '../auth/audit.js'
import { rowOf } from '../auth/authorize.js'
import { checkArchiveSetting } from '../requests/archive-setting.js'
import { checkBatchLimit } from '../requests/batch-size.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { recordOf, shownConfigs } from '../requests/operation-texts.js'
import type { Admission } from './admission.js'
import type { AdmittedCaller } from './capacity.js'
import { ProposalGate } from './proposal-gate.js'
import { requireAuditRight } from './setting-rights.js'
import type { Sender } from '../shards/sender.js'
import type { Quotas } from '../quotas/quotas.js'
import { TopicQuotas } from '../quotas/topic-quotas.js'

/** The broker ids for each new partition. If it is empty, the cluster chooses. */
export type Assignment = readonly (readonly number[])[]
type Details = Readonly<Record<string, unknown>>

interface TopicRequest {
  readonly name: string
  /** Checks the request and changes nothing. */
  readonly validateOnly?: boolean
}

export interface NewPartitions extends TopicRequest {
  /** The total that the topic is to have. */
  readonly partitions: number
  readonly assignment?: Assignment
}

export interface NewConfigs extends TopicRequest {
  /** An empty value stands for the default. */
  readonly configs: readonly ConfigEntry[]
}

export interface NewTopic extends NewPartitions, NewConfigs {
  /** -1 means as many copies as the assignment has, or else the cluster's default. */
  readonly replicationFactor: number
}

export interface CreatedTopic {
  readonly topicId: Uuid
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

export class TopicAdmin {
  private readonly context: BaseOperationContext
  private readonly admission: Admission
  private readonly proposals: ProposalGate
  private readonly quotas: TopicQuotas

  constructor(context: BaseOperationContext, admission: Admission, quotas: Quotas) {
    this.quotas = new TopicQuotas(context, quotas)
    this.context = context
    this.admission = admission
    this.proposals = new ProposalGate(context.loop)
  }

  async create(caller: AdmittedCaller, request: NewTopic): Promise<CreatedTopic> {
    const { cluster } = this.context
    const { name, partitions, assignment = [] } = request
    const usualFactor = assignment[0]?.length ?? defaultFactor(cluster.image())
    const replicationFactor = request.replicationFactor === -1 ? usualFactor : request.replicationFactor
    const { placement, shown } = this.placementOf(assignment)
    const details = { partitions, replicationFactor, ...shown, configs: shownConfigs(request.configs) }
    return this.run(caller, 'CreateTopic', request, details, async (apply) => {
      const [topicId, configs] = [cluster.newTopicId(), this.configsOf(caller, request)]
      await apply({ type: 'createTopic', ...placement, name, topicId, partitions, replicationFactor, configs }).catch(
        (error: unknown) => {
          throw this.withoutHiddenTwin(caller, name, error)
        },
      )
      return { topicId, replicationFactor, configs }
    })
  }

  /** The error for a name that is too like another's quotes that one, which the caller may have no right to know. */
  private withoutHiddenTwin({ principal }: AdmittedCaller, name: string, error: unknown): unknown {
    if (!StreamBusError.is(error) || error.reason !== 'NAME_COLLISION') return error
    if (this.context.authorize(principal, 'describe', 'topic', error.subject!)) return error
    return new StreamBusError(error.name, `the name ${name} is not available`, { remedy: 'Choose another name.' })
  }

  /** With `topicId`, a newer topic of the same name is left alone. */
  delete(caller: AdmittedCaller, target: { readonly name: string; readonly topicId?: Uuid }): Promise<void> {
    return this.run(caller, 'DeleteTopic', target, {}, (apply) => apply({ type: 'deleteTopic', version: 1, ...target }))
  }

  addPartitions(caller: AdmittedCaller, request: NewPartitions): Promise<void> {
    const { name, partitions, assignment = [] } = request
    const { placement, shown } = this.placementOf(assignment)
    return this.run(caller, 'AddPartitions', request, { partitions, ...shown }, (apply) => {
      const command = { type: 'addPartitions', ...placement, name, partitions } as const
      // Check the range first, so that an impossible count isn't reported as a lack of capacity.
      checkCommand(command)
      return apply(command)
    })
  }

  alterConfigs(caller: AdmittedCaller, request: NewConfigs): Promise<void> {
    const { name, configs } = request
    return this.run(caller, 'AlterTopicConfig', request, { configs: shownConfigs(configs) }, (apply) => {
      if (!isAuditTopic(this.context.cluster.image().topicByName(name) ?? { name }))
        return apply({ type: 'alterTopicConfig', version: 1, name, configs: this.configsOf(caller, request) })
      requireAuditRight(this.context.audit, caller)
      return apply(auditRetentionChangeOf(plainTopicEntries(recordOf(configs))))
    })
  }

  /** Checks a change, and returns the topic with the entries that it would have afterwards. */
  async previewConfigs(caller: AdmittedCaller, request: NewConfigs) {
    const topic = this.context.cluster.image().topicByName(request.name)!
    // This throws if there is no such topic.
    await this.alterConfigs(caller, { ...request, validateOnly: true })
    const changes = keepingRecords(topic.configs, this.configsOf(caller, request))
    const merged = Object.entries({ ...topic.configs, ...changes }).filter(([, text]) => text !== '')
    return { topic, entries: Object.fromEntries(merged) }
  }

  /** Admits a change of a topic and lets `act` apply it. A validation changes nothing, so it is not audited. */
  async run<Result>(
    caller: AdmittedCaller & Sender,
    operation: ApiName,
    { name, validateOnly }: TopicRequest,
    details: Details,
    act: (apply: (command: MetadataCommand) => Promise<void>) => Promise<Result>,
  ): Promise<Result> {
    const { audit, cluster } = this.context
    const { rights } = this.admission
    const { principal } = caller
    const propose = async (command: MetadataCommand): Promise<unknown> => {
      const current = rights.current(caller)
      if (current.principal !== principal) rights.enforce(current, rowOf(operation), name)
      return cluster.change(command)
    }
    const apply = async (command: MetadataCommand): Promise<void> => {
      this.quotas.requireRoom(caller.principal, command)
      if (validateOnly === true) this.validate(command)
      else await this.quotas.change(caller, command, () => this.proposals.run(caller, () => propose(command)))
    }
    const admitAndAct = (): Promise<Result> => {
      this.admission.admitTopicChange(caller, operation, name)
      return act(apply)
    }
    if (validateOnly === true) return admitAndAct()
    const isAllowed = audit.topic && rights.allows(caller, rowOf(operation), name)
    return audited(audit, caller, { operation, resource: 'topic', resourceName: name, details, isAllowed }, admitAndAct)
  }

  private configsOf({ principal }: AdmittedCaller, { name, configs }: NewConfigs): CreatedTopic['configs'] {
    return this.quotas.limitedConfigs(principal, name, plainTopicEntries(recordOf(configs)))
  }

  /** Runs the command on a copy of the metadata. */
  private validate(command: MetadataCommand): void {
    const { cluster, config, router } = this.context
    const image = cluster.image()
    checkArchiveSetting(config, command)
    const result = new MetadataState(new MetadataImage(image)).apply(encodeCommand(command), image.version + 1)
    if (!result.ok) throw withReason(StreamBusError.fromCode(result.code, result.message), result)
    checkBatchLimit({ config, shardCount: router.proxies.length, image }, command)
  }

  /** A broker on its own has only one way to place partitions. `shown` is for the audit log, whose lines stay short. */
  private placementOf(assignment: Assignment) {
    return assignment.length === 0 || this.context.cluster.image().cluster === undefined
      ? ({ placement: { version: 1 }, shown: {} } as const)
      : ({
          placement: { version: 2, assignment },
          shown: { assignment: assignment.slice(0, 100).map((ids) => ids.slice(0, 10)) },
        } as const)
  }
}
