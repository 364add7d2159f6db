/**
 * Offsets in transactions: a member commits them together with its records, and they take effect when the transaction
 * commits.
 * Runs on: shard workers. Touches: the groups.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MachineRequest } from '../common/machine.js'
import type * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Answered, Asked } from '../transaction/messages.js'
import { checkGroupName } from './join-facts.js'
import type { KafkaRequests } from './kafka/kafka-requests.js'
import type { CoordinatorParts } from './member-requests.js'
import type { OffsetRequests } from './offset-requests.js'
import type { PendingOffset } from './pending-offsets.js'
import { refusals } from './refusals.js'

/** This many offsets are accepted however full the shard is. */
const fewOffsets = 16

export class TransactionRequests {
  private readonly parts: CoordinatorParts
  private readonly offsets: OffsetRequests
  private readonly kafka: KafkaRequests

  constructor(parts: CoordinatorParts, offsets: OffsetRequests, kafka: KafkaRequests) {
    this.parts = parts
    this.offsets = offsets
    this.kafka = kafka
  }

  /** Everything that could refuse an offset is checked here: the end of the transaction can't fail. */
  commitOffsets(asked: Asked<'commitOffsets'>, request: MachineRequest): Answered<'commitOffsets'> {
    const { store, clock, topics } = this.parts
    const { commit, instanceId } = asked
    const { group } = commit
    checkGroupName(group)
    if (store.isQueue(group)) throw refusals.isQueue(group)
    const fence = asked.isKafka
      ? this.kafka.fenceInTransaction({ ...commit, instanceId }, request)
      : this.offsets.fenceOf(request, commit)
    const problems: codecs.PartitionProblem[] = []
    const accepted: PendingOffset[] = []
    for (const one of commit.offsets) {
      const { topicId, partition } = one
      const problem = this.offsets.problemOf(group, one, fence, request.principal)
      if (problem !== undefined) problems.push({ topicId, partition, ...problem })
      else {
        const replacedOffset = store.get(group)?.offsets.get(topics.topicById(topicId)!, partition)?.offset ?? -1
        accepted.push({ group, ...one, replacedOffset })
      }
    }
    if (accepted.length > fewOffsets) store.refuseWhenFull(group, request.principal)
    // Their records have to fit into one batch at the end.
    const maxBytes = Math.min(fixedLimits.transactionOffsetsBytes, this.parts.maxClassicBytes())
    if (accepted.length > 0) store.pending.add(asked, accepted, request.principal, { nowMs: clock.nowMs, maxBytes })
    return { problems }
  }

  endOffsets(asked: Asked<'endOffsets'>): Answered<'endOffsets'> {
    const { store, clock, notifier } = this.parts
    const { offsets = [], principal = '', serial = -1 } = store.pending.endedBy(asked) ?? {}
    const groups = new Set(offsets.map(({ group }) => group))
    for (const id of groups) if (store.get(id)?.isDeleting === true) throw refusals.beingDeleted(id)
    if (asked.isCommit && serial === asked.serial) for (const one of offsets) this.apply(one)
    store.pending.end(asked, clock.nowMs)
    for (const group of [...groups].flatMap((id) => store.get(id) ?? [])) {
      store.count(group, principal)
      for (const member of group.awaitingOffsets) notifier.markChanged(group.id, member)
      group.awaitingOffsets.clear()
    }
    return {}
  }

  private apply({ group: id, topicId, partition, offset, leaderEpoch, metadata, replacedOffset }: PendingOffset): void {
    const { store, topics, clock } = this.parts
    const topic = topics.topicById(topicId)
    if (topic === undefined) return
    // If a higher offset was committed meanwhile, it must not move backwards.
    const present = store.get(id)?.offsets.get(topic, partition)?.offset ?? -1
    if (present !== replacedOffset && present > offset) return
    const stored = { topicId: topic.topicId, offset, leaderEpoch, metadata, committedMs: clock.nowMs }
    store.setOffset(store.ensure(id), topic.name, partition, stored)
  }

  fetchStableOffsets(asked: Asked<'fetchStableOffsets'>): Answered<'fetchStableOffsets'> {
    const offsets = this.offsets.fetchStored(asked)
    return { stored: { offsets }, unstable: this.parts.store.pending.partitionsOf(asked.group) }
  }
}
