/**
 * The rule for a committed offset that lies past the end of its log, for every protocol.
 * Runs on: front-end threads. Touches: the shards' rings, to ask where a log ends.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type { OffsetToCommit } from '#core/wire/protocol/codecs.generated.js'
import type { BaseServices } from '../front-end-services.js'
import { nameOf } from '../requests/operation-texts.js'
import { brokerSender, type Sender } from '../shards/sender.js'

/** How such an offset is treated, for each kind of committer. */
const pastTheEnd = {
  /** A group with such an offset would miss the records that arrive until then. */
  standalone: 'refuse',
  /** A member commits its partitions together, and one that is out of reach must not hold up the others. */
  member: 'refuse if the end is known',
  transaction: 'refuse if the end is known',
  /**
   * Kafka stores any offset, so its clients expect no such error from a commit. Tools that copy a group between
   * clusters, such as older releases of MirrorMaker 2, may commit ahead of the records.
   */
  kafka: 'accept',
} as const

export type Committer = keyof typeof pastTheEnd

const latest = -1

/** Rejects with OFFSET_OUT_OF_RANGE. Returns undefined if there is nothing to wait for, as for most commits. */
export function checkLogEnds(
  services: BaseServices,
  committer: Committer,
  offsets: readonly OffsetToCommit[],
  sender = brokerSender,
): Promise<unknown> | undefined {
  const rule = pastTheEnd[committer]
  if (rule === 'accept') return undefined
  const checks = pastKnownEnds(services, offsets).map(({ place, offset }) =>
    refusePastEnd(services, sender, place, offset),
  )
  if (checks.length === 0) return undefined
  return Promise.all(rule === 'refuse' ? checks : checks.map((check) => check.catch(ignoreUnavailablePartition)))
}

/** Returns the highest offset of each partition, unless this thread has already seen the log reach it. */
function pastKnownEnds({ context: { cluster, router } }: BaseServices, offsets: readonly OffsetToCommit[]) {
  const highest = new Map<number, { readonly place: PartitionPlace; readonly offset: number }>()
  for (const { topicId, partition: number, offset } of offsets) {
    const topic = cluster.image().topicById(topicId)
    const partition = topic?.partitions[number]
    // The coordinator reports an unknown partition, and commits the others.
    if (topic === undefined || partition === undefined) continue
    const { partitionId } = partition
    if (offset <= (highest.get(partitionId)?.offset ?? router.fetches.knownEnds.of(partitionId))) continue
    highest.set(partitionId, { place: { topic, partition }, offset })
  }
  return [...highest.values()]
}

async function refusePastEnd(
  services: BaseServices,
  sender: Sender,
  place: PartitionPlace,
  offset: number,
): Promise<void> {
  const { setId, partitionId } = place.partition
  const { highWatermark } = await services.questions.of(sender).describe(partitionId)
  services.context.router.fetches.knownEnds.saw(partitionId, highWatermark)
  if (offset <= highWatermark) return
  // The member may have read from a copy that is ahead of this broker's.
  if (setId !== undefined && offset <= (await services.questions.of(sender).offsetAt(partitionId, latest)).offset)
    return
  const what = `offset is ${offset} for ${nameOf(place)}, which ends at ${highWatermark}; nothing was committed`
  throw new StreamBusError('OFFSET_OUT_OF_RANGE', what)
}

function ignoreUnavailablePartition(error: unknown): void {
  const { name } = StreamBusError.from(error)
  if (name !== 'NOT_LEADER_OR_FOLLOWER' && name !== 'PARTITION_LOST') throw error
}
