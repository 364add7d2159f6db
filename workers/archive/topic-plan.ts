/**
 * Plans the restore of one topic: what comes back, what changes, and what is lost or left out.
 * Runs on: the archivist. Touches: the stores (reads).
 */
import type { PlannedTopic, RestoreRequest } from '#core/archive/archive-api.js'
import {
  bytesFrom,
  isArchived,
  isFinal,
  restoredNameOf,
  type StoredCatalog,
  storedTopicOf,
  summaryOf,
} from '#core/archive/catalog.js'
import { countOfTopic, recordsText } from '#core/archive/record-counts.js'
import { type Configs, configsFor, copyNameOf, restoreCommand } from '#core/archive/restore-request.js'
import { isRestorable } from '#core/archive/whole-topics.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { checkTopicKind } from '#core/base/config/topic-kind.js'
import { checkTiering } from '#core/base/config/topic-tiering.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import { checkCommand } from '#core/cluster/metadata/metadata-command.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { collisionKeyOf } from '#core/cluster/metadata/topic-name.js'
import { checkCopies } from '#core/cluster/placement/copy-rules.js'
import { gapOf } from './coverage.js'
import type { ExactCounts } from './exact-counts.js'
import type { ArchiveHost } from './host.js'
import type { Leaps } from './leaps.js'
import { refusal, timeText } from './refusal.js'
import { requestFor, restText } from './restore-sources.js'
import { creationOf, shapeOf } from './topic-copies.js'
import {
  type Fuller,
  type Holding,
  indexOfLife,
  type Life,
  lifeText,
  type Source,
  type TopicLives,
} from './topic-lives.js'

export interface PlanTools {
  readonly host: ArchiveHost
  readonly request: RestoreRequest
  readonly lives: TopicLives
  readonly leaps: Leaps
  readonly counts: ExactCounts
  /** The newest point of this cluster's own archive. */
  readonly own: StoredCatalog | undefined
}

export interface TopicPlan {
  readonly planned: PlannedTopic
  readonly fuller: readonly Fuller[]
  /** Whole sentences about records that no point has. */
  readonly losses: readonly string[]
  readonly notes: readonly string[]
}

/** The command that restores a topic of that point under a free name. */
export function copyCommand(
  { host, request }: PlanTools,
  name: string,
  held: Omit<Holding, 'count'>,
  configs?: Configs,
): string {
  let as = copyNameOf(name, `at-${held.point}`)
  for (let count = 2; host.image().topicByName(as) !== undefined; count++)
    as = copyNameOf(name, `at-${held.point}-${count}`)
  return restoreCommand({ ...requestFor({ from: request.from }, name, held), as, configs })
}

export function holdingOf({ topic, catalog: { head } }: Source): Omit<Holding, 'count'> {
  return { point: head.number, isComplete: isRestorable(head, topic) }
}

export async function planTopic(tools: PlanTools, source: Source): Promise<TopicPlan> {
  const { host, request, leaps, own } = tools
  const { topic } = source
  const { as = restoredNameOf(topic), replace = false, from } = request
  const [image, changes] = [host.image(), configsFor(request, topic.name)]
  const { partitions, replicationFactor, configs } = shapeOf(image, topic, changes)
  checkCommand(creationOf(host, topic, { name: as, configs: changes, keepsId: false, archive: {} }))
  checkTopicKind(as, configs, topic.configs)
  checkTiering(as, configs)
  checkCopies({ name: as, configs }, replicationFactor)
  const lives = await tools.lives.of(topic.name)
  const live = image.topics.find(({ name }) => collisionKeyOf(name) === collisionKeyOf(as))
  if (live !== undefined && live.archive?.state !== 'deleting' && !(replace && live.name === as))
    throw nameIsTaken(tools, source, lives, live)

  const skipsChunks = from === undefined && isTiered(configs)
  // A topic that is replaced is closed first, and waits for its last point, so its end will be known.
  const gap = live && gapOf(image, live, own, 'patient')
  const isClosedFirst = live !== undefined && gap === undefined && from === undefined && request.takeOver !== true
  const leap = await leaps.of(topic, as, isClosedFirst)
  const stored = live && isArchived(live) ? storedTopicOf(own, image, live) : undefined
  const fuller = await tools.lives.fullerThan(source)
  const index = indexOfLife(lives, source)
  const planned = {
    name: topic.name,
    as,
    partitions,
    replicationFactor,
    sizeBytes: topic.partitions.reduce((sum, one) => sum + bytesFrom(one, skipsChunks ? one.chunkedEnd : one.start), 0),
    isReplacing: live !== undefined,
    leap: leap.size,
    point: summaryOf(source.catalog.head),
    ...(!isAuditTopic(topic) && {
      life: {
        number: Math.max(0, index) + 1,
        count: lives.length + Number(index < 0),
        deletedMs: deletedMsOf(lives, index, source),
      },
    }),
    count: await tools.counts.of(topic),
    changes: differencesOf(
      live === undefined ? topic.configs : { partitions: String(live.partitions.length), ...live.configs },
      live === undefined ? configs : { partitions: String(partitions), ...configs },
    ),
    replaced: live && gap === undefined ? (stored ? countOfTopic(stored) : { records: 0, isExact: false }) : undefined,
    fullerPoints: fuller.map(({ point }) => point),
  }

  const losses = lossesOf(source, lives[index])
  if (gap !== undefined) {
    const command = copyCommand(tools, topic.name, holdingOf(source))
    losses.unshift(`Topic ${as} ${gap}, and this restore deletes them for good. To keep them, run ${command} instead.`)
  }
  const notes: string[] = []
  if (replicationFactor !== topic.replicationFactor)
    notes.push(`The copies of ${as} go from ${topic.replicationFactor} to ${replicationFactor} in this cluster.`)
  if (leap.isLossy && configs['kind'] === 'streams')
    notes.push(`Readers of the streams in ${as} get STREAM_GONE for earlier offsets, and have to start again.`)
  if (skipsChunks && topic.partitions.some(({ start, chunkedEnd }) => start < chunkedEnd)) {
    const command = `\`streambus backup verify --at ${source.catalog.head.number}\``
    notes.push(`The older records of ${as} stay in the archive, unread. ${command} checks them.`)
  }
  return { planned, fuller, losses, notes }
}

/** A life whose last point has expired was deleted at some time after its named point. */
function deletedMsOf(lives: readonly Life[], index: number, { catalog }: Source): number | undefined {
  return index < 0 ? catalog.head.timeMs : lives[index]!.deletedMs
}

function differencesOf(before: Configs, after: Configs): NonNullable<PlannedTopic['changes']> {
  return Object.keys({ ...before, ...after }).flatMap((name) =>
    before[name] === after[name] ? [] : { name, from: before[name] ?? '', to: after[name] ?? '' },
  )
}

function lossesOf({ topic, catalog: { head } }: Source, life: Life | undefined): string[] {
  if (life?.deletedMs === undefined || isFinal(topic) || (life.point > head.number && life.isComplete)) return []
  const how = life.isLeftOut === true ? 'got backup.enable=false' : 'ended without a last point'
  const after = life.point > head.number ? `point ${life.point}` : timeText(head.timeMs)
  return [`Topic ${topic.name} ${how}. No point has the records that it got after ${after}.`]
}

/** Without a point, the operator may well mean a deleted topic that a client has created again. */
function nameIsTaken(tools: PlanTools, source: Source, lives: readonly Life[], live: TopicImage): StreamBusError {
  const { request } = tools
  const { name } = source.topic
  const what = `topic ${live.name} exists`
  if (request.as !== undefined || live.name !== name)
    return refusal(what, `Choose a free name, as in ${copyCommand(tools, name, holdingOf(source))}`)
  const deleted = request.at === undefined ? lives.filter((one) => one.deletedMs !== undefined) : []
  const last = deleted.findLast(({ count }) => count.records > 0) ?? deleted.at(-1)
  if (last === undefined || request.topics === undefined) {
    const command = copyCommand(tools, name, holdingOf(source))
    const earlier = request.at === undefined && request.topics ? tools.lives.untrimmed(source.topic) : undefined
    const ofEarlier =
      earlier &&
      `. Point ${earlier.point} has ${earlier.what}. To go back to that one, run ` +
        restoreCommand({ ...requestFor(request, name, earlier), replace: true })
    return refusal(
      what,
      `To restore beside it, run ${command}. To delete it first, run ${restoreCommand({ ...request, replace: true })}` +
        (ofEarlier ?? ''),
    )
  }
  const present = lives.at(-1)!
  const kind = live.archive?.lineage === undefined ? 'a newer one' : 'a restored or newer one'
  const newer =
    present.deletedMs === undefined && request.from === undefined
      ? `, but it is ${kind}, with ${recordsText(present.count)}`
      : ''
  const larger = deleted
    .filter(({ count }) => count.records > last.count.records)
    .slice(-3)
    .reverse()
  const others = larger.map(
    (life) =>
      `. A larger one is in point ${life.point}, with ${recordsText(life.count)} of ${lifeText(name, life)}: ` +
      copyCommand(tools, name, life),
  )
  return refusal(
    `${what}${newer}`,
    `Point ${last.point} has ${recordsText(last.count)} of ${lifeText(name, last)}. To restore them beside it, run ` +
      `${copyCommand(tools, name, last)}. To restore them in its place, run ` +
      `${restoreCommand({ ...requestFor(request, name, last), replace: true })}${others.join('')}` +
      restText(request, name),
  )
}
