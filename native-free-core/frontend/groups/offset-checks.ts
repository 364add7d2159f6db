/**
 * What a front end checks of offsets before they are committed: that they lie in the log, and in topics that the caller
 * may read.
 * Runs on: front-end threads. Touches: the rings through the guard.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { refusals } from '#core/coordinators/group/refusals.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type * as codecs from '#core/wire/protocol/codecs.generated.js'
import { rowOf } from '../auth/authorize.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../requests/front-end-services.js'
import { nameOf } from '../requests/operation-texts.js'

const latest = -1

/** Throws OFFSET_OUT_OF_RANGE: a group that had such a place would miss the records that come until then. */
async function refuseBeyondEnd(services: FrontEndServices, place: PartitionPlace, offset: number): Promise<void> {
  const { highWatermark } = await services.questions.describe(place.partition.partitionId)
  services.context.router.fetches.knownEnds.saw(place.partition.partitionId, highWatermark)
  if (offset <= highWatermark) return
  // The member may have read from a copy that is ahead of this broker's.
  const { setId, partitionId } = place.partition
  if (setId !== undefined && offset <= (await services.questions.offsetAt(partitionId, latest)).offset) return
  const what = `offset is ${offset} for ${nameOf(place)}, which ends at ${highWatermark}; nothing was committed`
  throw new StreamBusError('OFFSET_OUT_OF_RANGE', what)
}

/** Offsets that may lie beyond the end: members commit what this thread has delivered. */
export function validateAgainstLogEnd(
  services: FrontEndServices,
  offsets: readonly codecs.OffsetToCommit[],
): Promise<void>[] {
  const { cluster, router } = services.context
  // One question for each partition, however often a request names it.
  const highest = new Map<number, { readonly place: PartitionPlace; readonly offset: number }>()
  for (const { topicId, partition: number, offset } of offsets) {
    const topic = cluster.image().topicById(topicId)
    const partition = topic?.partitions[number]
    // The coordinator says so, for this partition alone.
    if (topic === undefined || partition === undefined) continue
    const { partitionId } = partition
    if (offset <= (highest.get(partitionId)?.offset ?? router.fetches.knownEnds.of(partitionId))) continue
    highest.set(partitionId, { place: { topic, partition }, offset })
  }
  return Array.from(highest.values(), ({ place, offset }) => refuseBeyondEnd(services, place, offset))
}

/** A member commits its partitions together. One that is out of reach would hold up the others until it is back. */
export function ignoreUnavailablePartition(error: unknown): void {
  const { name } = StreamBusError.from(error)
  if (name !== 'NOT_LEADER_OR_FOLLOWER' && name !== 'PARTITION_LOST') throw error
}

const subscribeRow = rowOf('Subscribe')

/** Offsets of topics that the caller may not read; undefined: it may read them all, as nearly always. */
export function unauthorizedOffsets(
  services: FrontEndServices,
  caller: Caller,
  offsets: readonly codecs.OffsetToCommit[],
): Set<object> | undefined {
  const { cluster, authorize } = services.context
  const { operation, resource } = subscribeRow
  const image = cluster.image()
  let hidden: Set<object> | undefined
  for (const one of offsets) {
    const topic = image.topicById(one.topicId)
    if (topic === undefined || authorize(caller.principal, operation, resource, topic.name)) continue
    // Once for a request, which may name thousands.
    if (hidden === undefined) services.logRefusal(caller, subscribeRow, topic.name)
    hidden ??= new Set()
    hidden.add(one)
  }
  return hidden
}

/** For a transaction, which commits all offsets or none. A hidden topic looks like one that doesn't exist. */
export async function checkOffsets(
  services: FrontEndServices,
  caller: Caller,
  offsets: readonly codecs.OffsetToCommit[],
): Promise<void> {
  const hidden = unauthorizedOffsets(services, caller, offsets)
  const image = services.context.cluster.image()
  const missing = offsets.find((one) => hidden?.has(one) === true || image.topicById(one.topicId) === undefined)
  if (missing !== undefined) {
    const { code, message } = refusals.unknownPartition(missing.topicId, missing.partition)
    throw StreamBusError.fromCode(code, message)
  }
  await Promise.all(validateAgainstLogEnd(services, offsets).map((check) => check.catch(ignoreUnavailablePartition)))
}
