/**
 * What the archivist asks of a coordinator to bring queues back in a restore or a promotion.
 * Runs on: shard workers; the archive worker uses the messages. Touches: one queue.
 *
 * A replaced archivist's request may arrive late. So each names the revision of its plan, and a repeat changes nothing.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { isBackedUp } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { MachineRequest } from '../common/machine.js'
import { shown } from '../common/names.js'
import { encode, i32, i64, list, struct, text, uuid, type ValueOf } from '../common/shapes.js'
import type { JobWindow } from './job-window.js'
import type { ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'
import { jobTotals, queueFacts, windowChange } from './share-records.js'

const target = { revision: i64, group: text }

/** Only `names` has an answer. */
export const restoreMessages = {
  /** A page of the names that have a queue or settings. It is empty at the end. */
  names: { api: 0x1_0320, request: struct({ after: text }), response: list(text) },
  /** For a promotion: forgets the topics that regions share, and deletes the queue unless it has others. */
  drop: { api: 0x1_0321, request: struct(target) },
  /** Creates the queue if need be, and adds the topics. Their windows follow. */
  queue: { api: 0x1_0322, request: struct({ ...target, facts: queueFacts, totals: jobTotals, topicIds: list(uuid) }) },
  /** One part of a window, whose runs are in the order of their ranks. Part 0 replaces what the window had. */
  window: { api: 0x1_0323, request: struct({ ...target, part: i32, window: windowChange }) },
} as const

export const restoreApis: readonly number[] = Object.values(restoreMessages).map(({ api }) => api)

type Asked<Name extends keyof typeof restoreMessages> = ValueOf<(typeof restoreMessages)[Name]['request']>

const namesPerPage = 200

export class RestoreRequests {
  private readonly parts: ShareParts
  private readonly groups: ReadonlyMap<string, ShareGroup>
  private readonly progress = new WeakMap<JobWindow, { readonly revision: number; partCount: number }>()

  constructor(parts: ShareParts, groups: ReadonlyMap<string, ShareGroup>) {
    this.parts = parts
    this.groups = groups
  }

  answer({ api, body }: MachineRequest): Uint8Array {
    const { names, drop, queue, window } = restoreMessages
    const reader = new ByteReader(body)
    if (api === names.api) {
      const { after } = names.request.read(reader)
      const later = [...this.groups.keys()].filter((id) => id > after)
      return encode(names.response, later.sort().slice(0, namesPerPage))
    }
    if (api === drop.api) this.drop(drop.request.read(reader))
    else if (api === queue.api) this.restoreQueue(queue.request.read(reader))
    else this.restoreWindow(window.request.read(reader))
    return new Uint8Array(0)
  }

  private drop({ revision, group: id }: Asked<'drop'>): void {
    this.requirePlan(revision)
    const group = this.parts.find(id)
    if (group === undefined || !this.isPromoting) return
    this.dropSharedExcept(group, [])
    if (group.topics.size === 0) group.delete()
  }

  private restoreQueue({ revision, group: id, facts, totals, topicIds }: Asked<'queue'>): void {
    const { parts } = this
    this.requirePlan(revision)
    const topics = topicIds.map((topicId) => this.topicWith(topicId))
    if (!topics.every((topic) => this.isClosed(topic))) return
    const group = parts.prepare(id, facts.payer)
    parts.checkSpace(group, topics)
    if (this.isPromoting) this.dropSharedExcept(group, topicIds)
    const isOther = (topicId: Uuid): boolean => !topicIds.includes(topicId) && !!parts.topics.topicById(topicId)
    const { exists, epoch, payer } = group.facts
    // A queue that is still at work on other topics keeps its settings.
    if (this.isPromoting || ![...group.topics.keys()].some(isOther)) {
      group.setFacts({ ...facts, exists: exists || facts.exists, epoch: Math.max(epoch, facts.epoch + 1), payer })
      if (topics.length > 0) group.totals = { ...totals }
    } else if (facts.entries['queue.order'] !== group.facts.entries['queue.order']) {
      parts.note(`queue ${shown(id)} has another queue.order now; its restored open jobs keep their earlier order`)
    }
    for (const topic of topics) group.addTopic(topic, parts.clock.nowMs)
    // The totals are stored with a window.
    if (topics.length > 0 && group.windowCount > 0) group.changed(group.windows().next().value!)
  }

  private restoreWindow({ revision, group: id, part, window: stored }: Asked<'window'>): void {
    this.requirePlan(revision)
    if (!this.isClosed(this.topicWith(stored.topicId))) return
    const window = this.parts.named(id).windowAt(stored)
    if (window === undefined) throw notReady(`partition ${stored.partition} of queue ${shown(id)}`)
    const known = this.progress.get(window)
    const partCount = known?.revision === revision ? known.partCount : 0
    if (part < partCount) return
    if (part > partCount) throw notReady(`the earlier jobs of queue ${shown(id)}, because it has loaded again`)
    this.progress.set(window, { revision, partCount: part + 1 })
    if (part === 0) {
      // Workers may still have locks that were given out after the point.
      const serial = Math.max(window.cursors.serial, stored.cursors.serial, Math.floor(this.parts.clock.nowMs) * 1000)
      window.restart(-1)
      window.cursors = { ...stored.cursors, serial }
      window.endOffset = Math.max(0, stored.cursors.offset)
    }
    for (const run of stored.runs) window.insert(run)
  }

  private dropSharedExcept(group: ShareGroup, kept: readonly Uuid[]): void {
    for (const topicId of group.topics.keys()) {
      const topic = this.parts.topics.topicById(topicId)
      const isLocal = topic !== undefined && (topic.isInternal === true || !isBackedUp(topic.configs))
      if (!isLocal && !kept.includes(topicId)) group.dropTopic(topicId)
    }
  }

  private get isPromoting(): boolean {
    return regionOf(this.parts.topics).change === 'promote'
  }

  /** Once a topic is open, workers may have finished its jobs. */
  private isClosed(topic: TopicImage): boolean {
    return this.isPromoting || topic.archive?.state === 'restoring'
  }

  private requirePlan(revision: number): void {
    if (revision !== (this.parts.topics.archive?.revision ?? 0)) throw notReady(`revision ${revision} of the restore`)
  }

  private topicWith(topicId: Uuid): TopicImage {
    const topic = this.parts.topics.topicById(topicId)
    if (topic === undefined) throw notReady(`topic id ${topicId}`)
    return topic
  }
}

/** The archivist then begins again. */
function notReady(what: string): StreamBusError {
  return new StreamBusError('COORDINATOR_NOT_AVAILABLE', `the coordinator lacks ${what}`)
}
