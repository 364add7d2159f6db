/**
 * Decides when a round runs: each interval, at once while there is a backlog, and whenever a command needs a point.
 * A topic that is being deleted waits here for its last point.
 * Runs on: the archivist. Touches: the metadata.
 */
import { type Catalog, isArchived, storedTopicOf } from '#core/archive/catalog.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { revisionOf } from './cluster-calls.js'
import type { ArchiveHost } from './host.js'
import type { PointWriter, RoundOutcome, RoundOptions } from './point-writer.js'
import { Alarm, eachOf } from './tasks.js'

interface Request {
  readonly options: RoundOptions
  resolve(outcome: RoundOutcome): void
  reject(error: unknown): void
}

/** A deletion doesn't wait longer for its point, because deleting is the way out of a full disk. */
export const maxDeletionWaitMs = 10_000
/** The pause before another attempt at a whole point. It doubles up to the interval. */
const firstRetryMs = 100

const abandoned = (): StreamBusError =>
  new StreamBusError('ARCHIVE_UNAVAILABLE', 'another broker has taken over the archive')

export class Rounds {
  /** The last round that succeeded. */
  outcome: RoundOutcome | undefined
  /** The time of the last sweep, which the next point stores. */
  sweptMs: number | undefined
  private readonly host: ArchiveHost
  private readonly writer: PointWriter
  private readonly alarm: Alarm
  private failure: { readonly error: unknown; readonly archive: string | undefined } | undefined
  private requests: Request[] = []
  private retryMs = firstRetryMs
  private isAbandoned = false
  /** When this archivist first saw that each topic is being deleted. */
  private deletingSinceMs = new Map<Uuid, number>()

  constructor(host: ArchiveHost, writer: PointWriter) {
    this.host = host
    this.writer = writer
    this.alarm = new Alarm(host.clock)
  }

  /** Why the last round failed, unless the cluster has taken over an archive or given one up since it began. */
  get error(): unknown {
    return this.failure?.archive === this.archiveId() ? this.failure?.error : undefined
  }

  private archiveId(): string | undefined {
    return this.host.image().archive?.point?.archiveId
  }

  /** Resolves after a round that begins from now on. */
  request(options: RoundOptions): Promise<RoundOutcome> {
    if (this.isAbandoned) return Promise.reject(abandoned())
    this.runSoon()
    return new Promise((resolve, reject) => this.requests.push({ options, resolve, reject }))
  }

  runSoon(): void {
    this.retryMs = firstRetryMs
    this.alarm.ring()
  }

  /** Runs one round, and returns the time until the next. */
  async step(): Promise<number> {
    const { clock, config } = this.host
    const [requests, startMs] = [this.requests, clock.steadyMs()]
    this.requests = []
    const all = requests.map(({ options }) => options)
    const times = all.flatMap(({ beforeMs }) => beforeMs ?? [])
    const beforeMs = times.length === 0 ? undefined : Math.max(...times)
    const edits = all.flatMap((one) => one.edits ?? [])
    const [earlierBytes, archive] = [this.outcome?.backlogBytes, this.archiveId()]
    try {
      const options = { isForced: all.length > 0, closesTails: all.some((one) => one.closesTails), beforeMs, edits }
      const outcome = await this.writer.run({ ...options, sweptMs: this.sweptMs })
      this.outcome = outcome
      this.failure = undefined
      for (const { resolve } of requests) resolve(outcome)
      await this.finishDeletions(outcome.catalog)
      const { isWhole, region } = outcome.catalog.head
      const isSwitching = region.role === 'fenced' && !outcome.isFinal
      const isDeleting = this.deletingSinceMs.size > 0
      if (outcome.backlogBytes > 0 && outcome.backlogBytes !== earlierBytes && outcome.problems.length === 0)
        this.retryMs = firstRetryMs
      else if ((isWhole || region.role === 'standby') && !isSwitching && !isDeleting) {
        this.retryMs = firstRetryMs
        return startMs + config.archiveIntervalMs - clock.steadyMs()
      }
    } catch (error) {
      this.failure = { error, archive }
      for (const { reject } of requests) reject(error)
    }
    const waitMs = Math.min(this.retryMs, config.archiveIntervalMs)
    this.retryMs = 2 * waitMs
    return waitMs
  }

  sleep(durationMs: number): Promise<void> {
    return this.alarm.sleep(Math.max(0, durationMs))
  }

  /** Call it when this broker stops being the archivist. */
  abandon(): void {
    this.isAbandoned = true
    for (const { reject } of this.requests.splice(0)) reject(abandoned())
  }

  /** Closes the topic, and resolves when it is gone. */
  async deleteTopic(topicId: Uuid, archiveRevision: number): Promise<void> {
    const { host } = this
    if (host.image().topicById(topicId) === undefined) return
    await host.change({ type: 'markTopic', version: 1, archiveRevision, topicId, marks: { state: 'deleting' } })
    while (host.image().topicById(topicId) !== undefined && host.isLeader()) await host.clock.sleep(20)
  }

  /**
   * Deletes the closed topics that `catalog` has in full, and those that have waited too long. Call it after each
   * change of the metadata, and regularly.
   */
  async finishDeletions(catalog?: Catalog): Promise<void> {
    const { host } = this
    const nowMs = host.clock.steadyMs()
    const topics = host.image().topics.filter(({ archive }) => archive?.state === 'deleting')
    if (topics.some(({ topicId }) => !this.deletingSinceMs.has(topicId))) this.runSoon()
    this.deletingSinceMs = new Map(topics.map(({ topicId }) => [topicId, this.deletingSinceMs.get(topicId) ?? nowMs]))
    const job = host.image().archive?.restore
    const isSaved = (topic: TopicImage): boolean => {
      const stored = storedTopicOf(catalog, host.image(), topic)
      return stored?.state === 'closed' && stored.partitions.every(({ state }) => state !== 'behind')
    }
    await eachOf(topics, 8, async (topic) => {
      const { topicId, name } = topic
      // A plan has promised that a point keeps what it replaces.
      const isReplacing = job?.replace === true && job.isCreated !== true && (job.topics?.includes(name) ?? true)
      const isLate = !isReplacing && nowMs - (this.deletingSinceMs.get(topicId) ?? nowMs) >= maxDeletionWaitMs
      const needsPoint = isArchived(topic) && topic.archive?.sourceId === undefined && !isSaved(topic)
      if (needsPoint && !isLate) return
      try {
        await host.change({ type: 'deleteTopic', version: 1, archiveRevision: revisionOf(host), topicId })
        this.deletingSinceMs.delete(topicId)
        if (needsPoint) host.log('warn', `archive: topic ${name} was deleted without a point that has all its records`)
      } catch {
        // It is gone already, or the next call tries again.
      }
    })
  }
}
