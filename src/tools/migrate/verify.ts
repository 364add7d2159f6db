/**
 * Reads everything that was copied from both clusters and compares it. It changes nothing, and can run during the copy.
 * Runs on: main. Touches: both clusters, reading.
 */
import { createHash } from 'node:crypto'
import { installNativeCrc32c } from '#src/client/platform/node-crc32c.js'
import type { Comparison } from './compare.js'
import { expected } from './failure.js'
import { allBoundsOf, placeText } from './kafka/partitions.js'
import { LogReader } from './log-reader.js'
import { PartitionCopy } from './partition-copy.js'
import { someOf } from './progress.js'
import type { Route } from './route.js'
import { groupedBy, inParallel } from './tasks.js'
import type { Throttle } from './throttle.js'
import type { BegunPlan, Planner } from './topic-plans.js'

export interface TopicVerdict {
  readonly topic: string
  readonly records: number
  readonly sourceChecksum: string
  readonly targetChecksum: string
  /** Records that one side has compacted away. */
  readonly compacted: number
  /** Offsets of the source that are not copied yet. */
  readonly behind: number
  /** Offsets of the source that the target has deleted already. */
  readonly deleted: number
  readonly differences: readonly string[]
}

type PartitionVerdict = Pick<TopicVerdict, 'topic' | 'behind' | 'deleted' | 'differences'> & {
  readonly compared?: Comparison
}

interface VerifyOptions {
  readonly throttle: Throttle
  readonly onProgress: (done: number) => void
  /** The copy is about to be finished, so later records of the source explain nothing. */
  readonly isFinal?: boolean
}

const partitionsAtOnce = 4

export async function verify(
  route: Route,
  planner: Planner,
  plans: readonly BegunPlan[],
  { throttle, onProgress, isFinal = false }: VerifyOptions,
): Promise<TopicVerdict[]> {
  installNativeCrc32c()
  const copies = plans.flatMap((plan) =>
    plan.source.partitions.map((_, partition) => new PartitionCopy(route, plan, partition)),
  )
  const channels = Array.from({ length: partitionsAtOnce }, (_, index) => `verify ${index}`)
  let doneCount = 0
  const verdicts = await inParallel(copies, partitionsAtOnce, async (copy): Promise<PartitionVerdict> => {
    const channel = channels.pop()!
    const verdict = await verifyOne(route, planner, copy, { channel, throttle, isFinal }).catch((error: unknown) => {
      const { message, remedy } = expected(error)
      return {
        topic: copy.topic,
        behind: 0,
        deleted: 0,
        differences: [`it couldn't be compared: ${message}${remedy === '' ? '' : `. ${remedy}`}`],
      }
    })
    channels.push(channel)
    onProgress(++doneCount)
    return { ...verdict, differences: verdict.differences.map((text) => `${placeText(copy)}: ${text}`) }
  })
  return Array.from(
    groupedBy(verdicts, ({ topic }) => topic),
    ([topic, parts]) => verdictOf(topic, parts),
  )
}

async function verifyOne(
  route: Route,
  planner: Planner,
  copy: PartitionCopy,
  long: { channel: string; throttle: Throttle; isFinal: boolean },
): Promise<PartitionVerdict> {
  const { topic, partition, map, plan } = copy
  const nothing = { startOffset: 0, stableOffset: 0, endOffset: 0 }
  // In this order, so that neither the ledger nor the source's end is older than the copy's end.
  const [target = nothing] = partition < plan.target.partitions.length ? await allBoundsOf(route.target, [copy]) : []
  await route.target.withRetries(() => planner.ledger.catchUp())
  const [source = nothing] = await allBoundsOf(route.source, [copy])
  const { endOffsets } = plan.entry
  const endOffset = endOffsets === undefined ? map.sourceOf(target.endOffset) : (endOffsets[partition] ?? 0)
  const behind = Math.max(0, source.endOffset - Math.max(endOffset, source.startOffset))
  const deleted =
    target.startOffset === 0
      ? 0
      : Math.max(0, Math.min(map.sourceOf(target.startOffset), endOffset) - source.startOffset)
  if (endOffset > source.endOffset) {
    return {
      topic,
      behind,
      deleted,
      differences: [`the copy has reached offset ${endOffset}, but ${route.source.name} ends at ${source.endOffset}`],
    }
  }
  const compared = await copy.compare(0, endOffset, source, target, long)
  const differences = compared.difference === undefined ? [] : [compared.difference]
  if (compared.missing !== undefined && differences.length === 0)
    differences.push(missingRecords(compared.missing, route, endOffsets !== undefined))
  // Only if the copy has reached the source's end is it certain that no later record explains the extra one.
  const isAll =
    compared.unexplained !== undefined &&
    (long.isFinal || (await allBoundsOf(route.source, [copy]))[0]!.endOffset === endOffset)
  if (isAll && differences.length === 0) differences.push(missedDeletions(compared, endOffsets !== undefined))
  if (endOffsets !== undefined) {
    if (behind > 0)
      differences.push(`${route.source.name} has received records after the switch, from offset ${endOffset} on`)
    return { topic, behind: 0, deleted, differences, compared }
  }
  if (deleted > 0 && route.keepsOffsets)
    differences.push(`someone has deleted the offsets below ${target.startOffset} on ${route.target.name}`)
  // A gap at the end of the log is not copied until the finish.
  const rest = new LogReader(route.source, copy.sourceLog, endOffset, source.stableOffset)
  const isGap = behind > 0 && (await rest.nextBatch().catch(expected)) === undefined
  return { topic, behind: isGap ? source.endOffset - source.stableOffset : behind, deleted, differences, compared }
}

function missingRecords(missing: string, { target }: Route, isFinished: boolean): string {
  const unless = isFinished ? `, unless it was deleted on ${target.name} and the tombstone has expired` : ''
  return `${missing}, and no later record replaces it; the copy lacks it${unless}`
}

function missedDeletions(
  { unexplained, unexplainedKeys: { count, offsets } }: Comparison,
  isFinished: boolean,
): string {
  const places = someOf([...offsets.map(String), ...(count > offsets.length ? ['others'] : [])], offsets.length)
  const all = count === 1 ? '' : ` (${count} keys in all, at offsets ${places})`
  const since = isFinished ? '; records since the switch were not compared' : ''
  return `${unexplained}, and no later record replaces it; a deletion of its key was missed${all}${since}`
}

function verdictOf(topic: string, parts: readonly PartitionVerdict[]): TopicVerdict {
  const sum = (of: (part: PartitionVerdict) => number | undefined) =>
    parts.reduce((all, part) => all + (of(part) ?? 0), 0)
  const checksum = (side: 'sourceChecksum' | 'targetChecksum') =>
    parts.reduce((hash, { compared }) => hash.update(compared?.[side] ?? ''), createHash('sha256')).digest('hex')
  return {
    topic,
    records: sum(({ compared }) => compared?.recordCount),
    sourceChecksum: checksum('sourceChecksum'),
    targetChecksum: checksum('targetChecksum'),
    compacted: sum(({ compared }) => compared?.compactedCount),
    behind: sum(({ behind }) => behind),
    deleted: sum(({ deleted }) => deleted),
    differences: parts.flatMap(({ differences }) => differences),
  }
}
