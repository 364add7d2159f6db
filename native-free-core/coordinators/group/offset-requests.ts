/**
 * Handles committed offsets: members store how far they have read, and operators view, set and delete them.
 * Runs on: shard workers. Touches: the groups.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { MachineRequest } from '../common/machine.js'
import { textBytes } from '../common/names.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Group } from './group.js'
import { checkNameForOffsets } from './join-facts.js'
import type { CoordinatorParts, MemberRequests } from './member-requests.js'
import type { StoredOffset } from './offset-table.js'
import { PartitionMap } from './partition-map.js'
import { type Problem, refusals } from './refusals.js'

/**
 * An existing offset may get metadata of this length however full the shard is, because consumers use it to note work
 * done ahead.
 */
const shortTextLength = 200

/** The size of an offset's record without its three strings. */
const recordBytes = 75

/** Returns why an offset may not be committed. */
export type Fence = (offset: codecs.OffsetToCommit) => Problem | undefined

type Commit = codecs.CommitOffsetsRequest & Pick<StoredOffset, 'keptUntilMs'>

export class OffsetRequests {
  private readonly parts: CoordinatorParts
  private readonly members: MemberRequests

  constructor(parts: CoordinatorParts, members: MemberRequests) {
    this.parts = parts
    this.members = members
  }

  commit(request: MachineRequest, commit: codecs.CommitOffsetsRequest): codecs.PartitionProblem[] {
    return this.store(request, commit, this.fenceOf(request, commit))
  }

  /** Commits, and refuses from then on whatever the member has sent for these partitions before. */
  rewind(request: MachineRequest, commit: codecs.CommitOffsetsRequest): codecs.RewindOffsetsResponse {
    const problems = this.commit(request, commit)
    const membership = this.parts.store.get(commit.group)?.membership
    const member = membership?.members.get(commit.memberId)
    // A Kafka client takes an epoch that it didn't ask for as being fenced.
    if (member?.facts.kind !== 'streambus') return { problems, memberEpoch: commit.memberEpoch }
    const refused = new PartitionMap<true>()
    for (const { topicId, partition } of problems) refused.set(topicId, partition, true)
    const stored = commit.offsets.filter(({ topicId, partition }) => !refused.has(topicId, partition))
    if (stored.length > 0) membership!.fenceCommits(member, stored)
    return { problems, memberEpoch: member.epoch }
  }

  /** For an open topic, the request is a late one of a replaced archivist, and clients may have committed since. */
  restore(request: MachineRequest, commit: codecs.CommitOffsetsRequest): codecs.PartitionProblem[] {
    const { topics } = this.parts
    const isPromoting = regionOf(topics).change === 'promote'
    return this.store(request, commit, ({ topicId }) =>
      isPromoting || topics.topicById(topicId)?.archive?.state === 'restoring' ? undefined : refusals.notRestoring(),
    )
  }

  /** Throws if the sender may commit nothing at all. */
  fenceOf(request: MachineRequest, commit: codecs.CommitOffsetsRequest): Fence {
    const { memberEpoch } = commit
    const isMember = commit.memberId !== ''
    const found = isMember ? this.members.find(commit, request) : undefined
    if (!isMember) this.checkReset(commit.group, request.principal)
    return ({ topicId, partition, offset }) => {
      if (offset < 0) return refusals.negativeOffset(offset)
      const mayCommit = found?.group.membership.mayCommit(found.member, memberEpoch, topicId, partition) ?? true
      return mayCommit ? undefined : refusals.notOwner(memberEpoch)
    }
  }

  /** The caller has checked who commits. Throws GROUP_MAX_SIZE_REACHED if the offsets don't fit into one step. */
  store(request: MachineRequest, commit: Commit, fence?: Fence): codecs.PartitionProblem[] {
    const { store } = this.parts
    this.checkSize(commit.group, commit.offsets)
    const problems: codecs.PartitionProblem[] = []
    for (const one of commit.offsets) {
      const problem = this.commitOne(commit, one, fence, request)
      if (problem === undefined) continue
      const { topicId, partition } = one
      problems.push({ topicId, partition, ...problem })
    }
    const group = store.get(commit.group)
    if (group !== undefined) store.count(group, request.principal)
    return problems
  }

  private checkSize(id: string, rows: readonly { readonly topicId: string; readonly metadata?: string }[]): void {
    const { topics, maxStepBytes } = this.parts
    let sizeBytes = rows.length * (recordBytes + textBytes(id))
    for (const { topicId, metadata = '' } of rows) {
      sizeBytes += (topics.topicById(topicId)?.name.length ?? 0) + (metadata === '' ? 0 : textBytes(metadata))
    }
    if (sizeBytes <= maxStepBytes()) return
    throw refusals.tooMany(`bytes that ${rows.length} offsets take at once: ${sizeBytes}`, maxStepBytes())
  }

  /** A caller that is not a member may set offsets only while no member reads. */
  checkReset(id: string, principal: string): void {
    checkNameForOffsets(id)
    const group = this.parts.store.get(id)
    if (group === undefined) return this.parts.store.refuseWhenFull(id, principal)
    if (group.isDeleting) throw refusals.beingDeleted(id)
    const count = group.presentCount
    if (count > 0) throw refusals.groupInUse(id, count)
  }

  /** Returns the reason if the offset is refused. */
  private commitOne(
    { group: id, keptUntilMs }: Commit,
    one: codecs.OffsetToCommit,
    fence: Fence | undefined,
    { principal, api }: MachineRequest,
  ): Problem | undefined {
    const { topicId, partition, offset, leaderEpoch, metadata } = one
    const { topics, store, clock } = this.parts
    const problem = this.problemOf(id, one, fence, principal)
    if (problem !== undefined) return problem
    const topic = topics.topicById(topicId)!
    if (api === codecs.Api.AdvanceOffsets && (store.get(id)?.offsets.get(topic, partition)?.offset ?? -1) > offset) {
      return undefined
    }
    // Reuse the image's id string. A separate string per offset would take as much memory as the offset itself.
    const stored = { topicId: topic.topicId, offset, leaderEpoch, metadata, committedMs: clock.nowMs }
    store.setOffset(store.ensure(id), topic.name, partition, keptUntilMs ? { ...stored, keptUntilMs } : stored)
    return undefined
  }

  problemOf(id: string, one: codecs.OffsetToCommit, fence: Fence | undefined, principal: string): Problem | undefined {
    const { topicId, partition, metadata } = one
    const { topics, store } = this.parts
    const topic = topics.topicById(topicId)
    if (topic === undefined || partition < 0 || partition >= topic.partitions.length) {
      return refusals.unknownPartition(topicId, partition)
    }
    const fenced = fence?.(one)
    if (fenced !== undefined) return fenced
    const known = store.get(id)
    const earlier = known?.offsets.stored(topic.name, partition)
    const problem = checkText(metadata, earlier?.metadata.length ?? 0, known?.offsets.metadataLength ?? 0)
    if (problem !== undefined) return problem
    const isMore = earlier === undefined || metadata.length > Math.max(earlier.metadata.length, shortTextLength)
    return isMore && store.isFullFor(id, principal) ? refusals.budgetExceeded(store.capacityBytes) : undefined
  }

  /** Kafka clients commit negative offsets to say that there is no position. */
  fetch(request: codecs.FetchOffsetsRequest): codecs.CommittedOffset[] {
    return this.fetchStored(request).filter(({ offset }) => offset >= 0)
  }

  fetchStored({ group: id, topicIds }: codecs.FetchOffsetsRequest): codecs.CommittedOffset[] {
    const { topics, store } = this.parts
    checkNameForOffsets(id)
    const wanted = new Set(topicIds)
    const offsets: codecs.CommittedOffset[] = []
    for (const [topic, partition, stored] of store.get(id)?.offsets.entries() ?? []) {
      const { topicId } = stored
      // An offset of a deleted topic doesn't count for one of the same name.
      if ((wanted.size > 0 && !wanted.has(topicId)) || topics.topicById(topicId)?.name !== topic) continue
      offsets.push({ partition, ...stored })
    }
    return offsets
  }

  delete({ group: id, partitions }: codecs.DeleteOffsetsRequest): codecs.PartitionProblem[] {
    const { topics, store } = this.parts
    const group = store.named(id)
    this.checkSize(id, partitions)
    const reads = group.readTopics()
    const isRead = ({ topicId }: { readonly topicId: string }): boolean =>
      reads(topicId, topics.topicById(topicId)?.name ?? '')
    this.drop(
      group,
      partitions.filter((one) => !isRead(one)),
    )
    return partitions
      .filter(isRead)
      .map(({ topicId, partition }) => ({ topicId, partition, ...refusals.topicInUse(id) }))
  }

  drop(group: Group, partitions: codecs.DeleteOffsetsRequest['partitions']): void {
    const { topics, store } = this.parts
    for (const { topicId, partition } of partitions) {
      const topic = topics.topicById(topicId)
      if (topic !== undefined && group.offsets.get(topic, partition) !== undefined) {
        store.deleteOffset(group, topic.name, partition)
      }
    }
    store.count(group)
  }
}

function checkText(text: string, replacedLength: number, groupLength: number): Problem | undefined {
  if (text === '') return undefined
  const { offsetMetadataBytes, groupMetadataLength } = fixedLimits
  const sizeBytes = text.length * 3 > offsetMetadataBytes ? encodeUtf8(text).length : text.length
  if (sizeBytes > offsetMetadataBytes) return refusals.metadata(sizeBytes, offsetMetadataBytes)
  const length = groupLength - replacedLength + text.length
  return length > groupMetadataLength ? refusals.groupMetadata(length, groupMetadataLength) : undefined
}
