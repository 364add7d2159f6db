/**
 * The commands of the archive, and what each changes in the image.
 * Runs on: the metadata worker. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ArchivePlan, type PointRef, regionOf, type TopicArchive } from './archive-image.js'
import { isAuditRetentionChange } from './audit-retention.js'
import type { MetadataChange } from './metadata-change.js'
import type { MetadataImage, TopicImage } from './metadata-image.js'

/** Any command of the archivist has this field. It applies only under that revision, and also on a standby. */
export interface OfArchivist {
  readonly archiveRevision?: number | undefined
}

export interface NoteArchive {
  readonly type: 'noteArchive'
  readonly version: 1
  /** The command applies only while this is the name of the noted point. Empty stands for none. */
  readonly parent?: string
  /** Null gives up the archive. */
  readonly point?: PointRef | null
  readonly plan?: ArchivePlan
  readonly producerIdFloor?: number
}

export interface MarkTopic {
  readonly type: 'markTopic'
  readonly version: 1
  readonly topicId: Uuid
  /** Replaces these fields. `open` ends a restore. */
  readonly marks: Pick<TopicArchive, 'lineage' | 'losses'> & { readonly state?: 'open' | 'deleting' }
}

export interface MoveArchiveStarts {
  readonly type: 'moveArchiveStarts'
  readonly version: 1
  readonly topicId: Uuid
  /** Pairs of partition number and offset. */
  readonly starts: readonly (readonly number[])[]
  /** Only 0.14.0 sets it, and its commands must replay unchanged. Otherwise a start never moves back. */
  readonly mayLower?: boolean
}

export type ArchiveCommand = NoteArchive | MarkTopic | MoveArchiveStarts
type Change = Omit<MetadataChange, 'previousVersion' | 'version'>

const topicChanges = new Set([
  'createTopic',
  'deleteTopic',
  'alterTopicConfig',
  'addPartitions',
  'markTopic',
  'moveArchiveStarts',
])

/** Throws if the command comes from a replaced archivist, or if a client would change a topic outside the primary. */
export function checkRegion(image: MetadataImage, command: OfArchivist & { type: string }): void {
  const { type, archiveRevision } = command
  const region = regionOf(image)
  if (archiveRevision !== undefined && archiveRevision !== (image.archive?.revision ?? 0)) throw overtaken()
  if (archiveRevision !== undefined || region.role === 'primary' || !topicChanges.has(type)) return
  // Each region has an audit topic of its own.
  if (isAuditRetentionChange(command)) return
  throw new StreamBusError('NOT_PRIMARY', `this cluster is ${roleText(region)}; change topics in the primary region`)
}

export function roleText({ role, change }: { readonly role: string; readonly change?: string | undefined }): string {
  if (change === 'switch') return 'switching to the other region'
  return role === 'fenced' ? role : `a ${role}`
}

export function overtaken(): StreamBusError {
  return new StreamBusError('NOT_CONTROLLER', 'another step of the archive came first')
}

export function archiveChangeOf(image: MetadataImage, command: ArchiveCommand): Change {
  if (command.type === 'noteArchive') return note(image, command)
  const topic = image.topicById(command.topicId)
  if (topic === undefined) throw new StreamBusError('UNKNOWN_TOPIC_ID', `there is no topic ${command.topicId}`)
  const archive = command.type === 'markTopic' ? marked(topic, command) : withStarts(topic, command)
  return { topic: { ...topic, archive } }
}

function note(image: MetadataImage, { parent, point, plan, producerIdFloor }: NoteArchive): Change {
  let archive = image.archive ?? { revision: 0 }
  if (parent !== undefined && parent !== (archive.point?.name ?? '')) throw overtaken()
  if (point !== undefined) archive = { ...archive, point: point ?? undefined }
  if (plan !== undefined) {
    archive = { ...archive, restore: plan.restore, region: plan.region, revision: archive.revision + 1 }
  }
  if (producerIdFloor === undefined || producerIdFloor <= (archive.producerIdFloor ?? 0)) return { archive }
  return { archive: { ...archive, producerIdFloor }, nextProducerId: Math.max(image.nextProducerId, producerIdFloor) }
}

/** A deletion is final. */
function marked({ archive = {} }: TopicImage, { marks: { state, ...marks } }: MarkTopic): TopicArchive {
  if (state === undefined || archive.state === 'deleting') return { ...archive, ...marks }
  if (state === 'deleting') return { ...archive, ...marks, state }
  return { ...archive, ...marks, state: undefined, sourceId: undefined, isAdopting: undefined }
}

function withStarts({ name, archive, configs, partitions }: TopicImage, command: MoveArchiveStarts): TopicArchive {
  if (!isTiered(configs)) throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `topic ${name} is not tiered any more`)
  const starts = partitions.map((_, partition) => archive?.starts?.[partition] ?? -1)
  for (const [partition = -1, offset = -1] of command.starts) {
    const start = starts[partition]
    if (start !== undefined) starts[partition] = command.mayLower === true ? offset : Math.max(start, offset)
  }
  return { ...archive, starts }
}
