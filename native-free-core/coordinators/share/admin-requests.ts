/**
 * Requests that create a queue, change its settings, or move its cursors.
 * Runs on: shard workers. Touches: one queue.
 */
import { effectiveQueueEntries, type QueueEntries, queueConfigOf } from '#core/base/config/queue-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Grant } from '../common/grant.js'
import { shown } from '../common/names.js'
import type { Answered, Asked } from './messages.js'
import { isUnfinished, windowOf } from './redrives.js'
import type { ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

const letterTopic = 'errors.deadletterqueue.topic.name'
const isolation = 'share.isolation.level'

export class AdminRequests {
  private readonly parts: ShareParts

  constructor(parts: ShareParts) {
    this.parts = parts
  }

  open(asked: Asked<'open'>, principal: string): Answered<'open'> {
    const group = this.parts.prepare(asked.group, principal)
    const { facts } = group
    const topic = this.topicWith(asked.topicId)
    if (asked.isWorker && facts.entries[isolation] === 'read_uncommitted') {
      const message = `queue ${shown(group.id)} has ${isolation}=read_uncommitted; our workers take only committed jobs`
      throw new StreamBusError('INVALID_CONFIG', message, { remedy: `Set ${isolation} to read_committed.` })
    }
    this.parts.checkSpace(group, [topic])
    const unset = Object.entries(facts.exists ? {} : asked.defaults).filter(([name]) => !(name in facts.entries))
    const changes: Record<string, string> = Object.fromEntries(unset)
    if (asked.isWorker) changes[isolation] = 'read_committed'
    const inForce: QueueEntries = effectiveQueueEntries({ ...facts.entries, ...changes })
    const differing = Object.keys(asked.wanted).filter((name) => asked.wanted[name] !== inForce[name])
    // A first worker chooses the settings that no operator has chosen before the queue was created.
    const isFree = (name: string): boolean => !facts.hadWorker && facts.entries[name] === asked.defaults[name]
    const refused = differing.filter((name) => !asked.mayAlter && !isFree(name))
    for (const name of differing) if (!refused.includes(name)) changes[name] = asked.wanted[name]!
    if ((changes[letterTopic] ?? facts.entries[letterTopic]) === topic.name) {
      const message = `queue ${shown(group.id)} can't take jobs from ${topic.name}: its dead letters would come back`
      throw new StreamBusError('INVALID_CONFIG', message, { remedy: 'Read that topic with a queue of another name.' })
    }
    this.change(group, changes, asked.letterSources)
    if (!facts.exists || (asked.isWorker && !facts.hadWorker)) {
      group.setFacts({ exists: true, hadWorker: facts.hadWorker || asked.isWorker })
    }
    group.addTopic(topic, this.parts.clock.nowMs)
    return { entries: group.facts.entries, refused }
  }

  /** `group` is new if the name has neither a queue nor settings. */
  configure(group: ShareGroup, { changes, letterSources, validateOnly }: Asked<'configure'>): QueueEntries {
    if (validateOnly) return this.entriesAfter(group, changes)
    this.change(group, changes, letterSources)
    if (!group.facts.exists && Object.keys(group.facts.entries).length === 0 && group.hasUnstored) group.delete()
    return group.facts.entries
  }

  private entriesAfter(group: ShareGroup, changes: QueueEntries): QueueEntries {
    const entries = Object.fromEntries(
      Object.entries({ ...group.facts.entries, ...changes }).filter(([, text]) => text),
    )
    const { isOrdered, heartbeatMs, sessionMs, deadLetterTopic } = queueConfigOf(entries)
    const refuse = (message: string, remedy: string): never => {
      throw new StreamBusError('INVALID_CONFIG', `queue ${shown(group.id)}: ${message}`, { remedy })
    }
    if (heartbeatMs >= sessionMs) {
      refuse(
        `share.heartbeat.interval.ms is ${heartbeatMs}; expected less than the session timeout, ${sessionMs}`,
        'Change one of the two.',
      )
    }
    if (group.topics.has(this.parts.topics.topicByName(deadLetterTopic)?.topicId ?? '')) {
      refuse(`it takes jobs from ${deadLetterTopic}, so its dead letters would come back`, 'Choose another topic.')
    }
    if (isOrdered !== group.config.isOrdered) {
      const count = [...group.windows()].reduce(
        (sum, one) => sum + (one.cursors.beginOffset === -1 ? one.openCount : 0),
        0,
      )
      if (count > 0) {
        refuse(
          `queue.order can't change while ${count} ${count === 1 ? 'job is' : 'jobs are'} open`,
          'Let workers with the present order finish them first.',
        )
      }
    }
    return entries
  }

  private change(group: ShareGroup, changes: QueueEntries, letterSources: Grant): void {
    const entries = this.entriesAfter(group, changes)
    const { config: before, facts } = group
    const choosesTopic = letterTopic in changes && !letterSources.equals(facts.letterSources)
    if (!choosesTopic && JSON.stringify(entries) === JSON.stringify(facts.entries)) return
    group.setFacts(choosesTopic ? { entries, letterSources } : { entries })
    const { config } = group
    const scansDiffer = config.isOrdered !== before.isOrdered || config.isCommitted !== before.isCommitted
    for (const window of group.windows()) {
      const { cursors, feed } = window
      group.touched.add(window)
      if (!scansDiffer && (cursors.offset >= 0 || config.start === before.start)) continue
      // The window lacks the keys, or has records that are no jobs now.
      if (cursors.beginOffset >= 0) window.restart(cursors.beginOffset)
      feed.logTicket = -Math.abs(feed.logTicket)
    }
    group.hasNewWork = true
    group.letters.atMs = 0
    group.expireBy(this.parts.clock.steadyMs)
  }

  reset({ group: id, starts }: Asked<'reset'>, principal: string): Answered<'reset'> {
    const group = this.parts.prepare(id, principal)
    requireIdle(group)
    const topics = [...new Set(starts.map(({ topicId }) => topicId))].map((topicId) => this.topicWith(topicId))
    this.parts.checkSpace(group, topics)
    group.setFacts({ exists: true, epoch: group.facts.epoch + 1 })
    for (const topic of topics) group.addTopic(topic, this.parts.clock.nowMs)
    for (const start of starts) group.windowAt(start)?.restart(start.offset)
    return {}
  }

  forget({ group: id, topicIds }: Asked<'forget'>): Answered<'forget'> {
    const group = this.parts.named(id)
    requireIdle(group)
    const known = topicIds.filter((topicId) => group.topics.has(topicId))
    for (const topicId of known) group.dropTopic(topicId)
    return known
  }

  /** For RedriveJobs, whose client marks the letters itself. */
  reopen(asked: Asked<'reopen'>): number {
    const group = this.parts.named(asked.group)
    const window = windowOf(this.parts, group, asked)
    const { cursors } = window
    for (const [index, job] of asked.jobs.entries()) {
      if (isUnfinished(window, job)) continue
      const run = window.runAt(job.offset)
      if (window.openCount >= group.windowShare(this.parts.budget)) return index
      // Its letter is stored, but the feeder has yet to say so.
      if (run !== undefined && run.count > 1) continue
      if (run !== undefined) window.move(run, 'done')
      cursors.beginOffset = -1
      window.enter({ ...job, timeMs: Math.floor(this.parts.clock.nowMs), isDelayed: false }, this.parts.clock.nowMs)
    }
    return asked.jobs.length
  }

  private topicWith(topicId: Uuid): TopicImage {
    const topic = this.parts.topics.topicById(topicId)
    if (topic !== undefined) return topic
    throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', `the coordinator doesn't know topic id ${topicId}`)
  }
}

/** Throws NON_EMPTY_GROUP. */
export function requireIdle(group: ShareGroup): void {
  if (!group.hasWorkers) return
  const count = group.workerCount
  throw new StreamBusError('NON_EMPTY_GROUP', `queue ${shown(group.id)} has ${count} worker${count === 1 ? '' : 's'}`, {
    remedy: 'Stop its workers. One that was killed counts until its locks have run out, and for at least 15 seconds.',
  })
}
