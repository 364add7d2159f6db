/**
 * Serves the command `restore`: plans one, stores its job for the restorer, or cancels it.
 * Runs on: the archivist. Touches: the stores, the metadata.
 */
import type { RestorePlan, RestoreRequest } from '#core/archive/archive-api.js'
import { isKept } from '#core/archive/catalog.js'
import { restoreCommand } from '#core/archive/restore-request.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RestoreJob } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import { changePlan, revisionOf } from './cluster-calls.js'
import type { ArchiveHost } from './host.js'
import { refusal } from './refusal.js'
import { type PlannedRestore, RestorePlanner } from './restore-plan.js'
import type { Rounds } from './rounds.js'
import { Takeover } from './takeover.js'
import { eachOf } from './tasks.js'

const attempts = 5

export class RestoreCommands {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rounds: Rounds

  constructor(host: ArchiveHost, archives: Archives, rounds: Rounds) {
    this.host = host
    this.archives = archives
    this.rounds = rounds
  }

  async start(request: RestoreRequest): Promise<RestorePlan> {
    const revision = revisionOf(this.host)
    const planned = await this.plan(request)
    if (request.takeOver === true) await this.takeOver(request, planned, revision)
    else await this.begin(planned.job!, revision)
    const { topics, point, role, notes, warningCount } = planned.plan
    const what = role === undefined ? `restoring ${topics.length} topics from point ${point.number}` : 'a standby again'
    this.host.log('info', `archive: ${what}`)
    for (const warning of notes.slice(0, warningCount)) this.host.log('warn', `archive: ${warning}`)
    return planned.plan
  }

  async plan(request: RestoreRequest): Promise<PlannedRestore> {
    const { point, restore, region } = this.host.image().archive ?? {}
    // A deletion of a moment ago is on record only after the next point.
    const isOwnTurn = point !== undefined && restore === undefined && (region?.role ?? 'primary') === 'primary'
    if (isOwnTurn && request.takeOver !== true) await this.rounds.request({})
    return new RestorePlanner(this.host, this.archives, request).plan()
  }

  /** Stores the job on top of a point that still keeps its source. */
  private async begin(job: RestoreJob, revision: number): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const { head, name: parent } = (await this.archives.noted()) ?? (await this.rounds.request({})).catalog
      if (job.point.archiveId === head.archiveId && !isKept(head, job.point.number))
        throw refusal(`point ${job.point.number} has just expired`, 'Choose a later one')
      try {
        return await changePlan(this.host, revision, { restore: job }, { parent })
      } catch (error) {
        if (attempt === attempts || StreamBusError.from(error).name !== 'NOT_CONTROLLER') throw error
      }
    }
  }

  private async takeOver(request: RestoreRequest, planned: PlannedRestore, revision: number): Promise<void> {
    if (planned.plan.waitMs > 0 && request.force !== true) {
      throw refusal(
        `the old cluster has just written to ${this.archives.own.url}`,
        `Stop it, and try again. If you are sure, run ${restoreCommand({ ...request, force: true })}`,
      )
    }
    await new Takeover(this.host, this.archives).run(planned, revision)
    this.rounds.runSoon()
  }

  async cancel(): Promise<void> {
    const { host } = this
    const job = host.image().archive?.restore
    if (job === undefined) throw refusal('no restore is running', 'There is nothing to cancel')
    // This stops the restorer's commands. If the archivist fails now, the next one finds nothing left to fill.
    await changePlan(host, revisionOf(host), {
      restore: { ...job, isCreated: true, rows: undefined, later: undefined },
    })
    const archiveRevision = revisionOf(host)
    const topics = host.image().topics.filter(({ archive }) => archive?.state === 'restoring')
    await eachOf(topics, 8, ({ topicId }) => host.change({ type: 'deleteTopic', version: 1, archiveRevision, topicId }))
    const isRunning = (): boolean => host.image().archive?.restore !== undefined
    if (isRunning()) {
      await changePlan(host, revisionOf(host), { restore: undefined }).catch((error: unknown) => {
        // The restorer, which has nothing left to fill, may have been faster.
        if (isRunning()) throw error
      })
    }
  }
}
