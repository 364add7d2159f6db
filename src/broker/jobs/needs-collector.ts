/**
 * Asks all coordinators what their queues and groups still need, every retentionCheckIntervalMs, and reports that to
 * this broker's shards. A cluster without queues and compacted topics asks nothing.
 * Runs on: main. Touches: the coordinators, the shards' ports.
 */
import { keepsTombstonesForGroups } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { accessOf } from '#core/cluster/metadata/archive-image.js'
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { type NeedsReport, NeedsTable, type PartitionNeeds } from '#core/coordinators/common/holds.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { askForNeeds } from '#core/frontend/groups/ask-for-needs.js'

interface Answer extends Omit<NeedsReport, 'rows'> {
  readonly rows: readonly PartitionNeeds[]
}

const noAnswer: Answer = { knownMs: 0, nextPartitionId: 0, rows: [] }
/** A coordinator that is silent for this many rounds is worth a warning. */
const warnAfterRounds = 3

export class NeedsCollector {
  private readonly services: FrontEndServices
  private readonly report: (report: NeedsReport) => void
  private readonly warn: (message: string) => void
  /** By coordinator. One that fails keeps its last answer. */
  private answers: readonly Answer[] = []
  private failedRounds = 0
  /** When the last round ended, or Infinity while one runs. */
  private endedMs: number

  constructor(services: FrontEndServices, report: (report: NeedsReport) => void, warn: (message: string) => void) {
    this.services = services
    this.report = report
    this.warn = warn
    this.endedMs = services.context.loop.nowMs()
  }

  /** Call it about once a second. */
  async tick(): Promise<void> {
    const { cluster, config, loop, isStopping } = this.services.context
    if (loop.nowMs() - this.endedMs < config.retentionCheckIntervalMs || isStopping()) return
    const image = cluster.image()
    this.endedMs = Number.POSITIVE_INFINITY
    if (hasQueues(image) || image.topics.some(({ configs }) => keepsTombstonesForGroups(configs)))
      await this.collect(image)
    this.endedMs = loop.nowMs()
  }

  private async collect(image: MetadataImage): Promise<void> {
    const asked = { knownMs: this.services.context.loop.timeMs(), nextPartitionId: image.nextPartitionId }
    const closed = closedNeedsOf(image)
    const results = await Promise.allSettled(askForNeeds(this.services, image))
    if (results.length === 0 || this.services.context.isStopping()) return
    this.answers = results.map((result, index) =>
      result.status === 'fulfilled'
        ? { ...asked, rows: [...result.value, ...closed] }
        : (this.answers[index] ?? noAnswer),
    )
    const table = new NeedsTable()
    for (const { rows } of this.answers) for (const row of rows) table.add(row.partitionId, row)
    const least = (field: keyof typeof asked): number => Math.min(...this.answers.map((answer) => answer[field]))
    this.report({ knownMs: least('knownMs'), nextPartitionId: least('nextPartitionId'), rows: table.rows })
    this.warnOf(results.find((result) => result.status === 'rejected'))
  }

  private warnOf(failure: PromiseRejectedResult | undefined): void {
    this.failedRounds = failure === undefined ? 0 : this.failedRounds + 1
    if (this.failedRounds !== warnAfterRounds) return
    const { message } = StreamBusError.from(failure!.reason)
    this.warn(`records and tombstones don't expire while a coordinator can't say what its readers need: ${message}`)
  }
}

/** A restore or a promotion brings back the readers of a topic just before it opens. */
function closedNeedsOf(image: MetadataImage): PartitionNeeds[] {
  const all = { jobOffset: 0, jobDueMs: 0, isOrdered: false, groupOffset: 0 }
  return image.topics
    .filter((topic) => accessOf(image, topic) !== 'open')
    .flatMap(({ partitions }) => partitions.map(({ partitionId }) => ({ partitionId, ...all })))
}
