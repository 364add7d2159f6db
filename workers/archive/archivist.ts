/**
 * The archivist runs while its broker leads the metadata. It writes the points, sweeps, and carries out the plan in the
 * metadata: a restore, or the steps of a region. It keeps nothing that its successor would need.
 * Runs on: the archive worker. Touches: the stores, the metadata, the archive workers of all brokers.
 */
import type { ArchiveAction, ArchiveProblem } from '#core/archive/archive-api.js'
import { maxProblems } from '#core/archive/archive-status.js'
import type { ArchiveReport } from '#core/archive/worker-messages.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import { askAll, revisionOf } from './cluster-calls.js'
import { Commands } from './commands.js'
import type { ArchiveHost } from './host.js'
import { Ownership } from './ownership.js'
import { PointWriter } from './point-writer.js'
import { problemOf } from './refusal.js'
import { Regions } from './regions.js'
import { keyStatusOf } from './rekey.js'
import { peerStatusOf, roundReportOf } from './report.js'
import { Restorer } from './restorer.js'
import { Rounds } from './rounds.js'
import { Standby } from './standby.js'
import { Sweeper } from './sweeper.js'
import { Alarm, started } from './tasks.js'

const dayMs = 86_400_000
const planIntervalMs = 500
/** During a switch, writes wait for each of these pauses. */
const switchIntervalMs = 50
const reportIntervalMs = 1000

export class Archivist {
  readonly rounds: Rounds
  readonly regions: Regions
  readonly sweeper: Sweeper
  standby: Standby
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly restorer: Restorer
  private readonly commands: Commands
  private readonly alarms: Readonly<Record<'plan' | 'peer' | 'sweep' | 'report', Alarm>>
  /** The failure of each loop's last step. */
  private readonly failures = new Map<string, ArchiveProblem>()
  private logged = new Set<string>()
  private seenRevision = -1
  private isStopped = false

  constructor(host: ArchiveHost, archives: Archives) {
    const alarm = (): Alarm => new Alarm(host.clock)
    this.host = host
    this.archives = archives
    const ownership = new Ownership(host, archives)
    this.rounds = new Rounds(host, new PointWriter(host, archives, ownership))
    this.sweeper = new Sweeper(host, archives, ownership, this.rounds)
    this.regions = new Regions(host, archives, this.rounds)
    this.restorer = new Restorer(host, archives, this.rounds, this.regions)
    this.standby = new Standby(host, archives, this.rounds, this.regions)
    this.commands = new Commands(host, archives, this)
    this.alarms = { plan: alarm(), peer: alarm(), sweep: this.sweeper.alarm, report: alarm() }
  }

  start(): void {
    const { alarms } = this
    void this.repeat('Backups have stopped', this.rounds, () => this.writePoint())
    void this.repeat('The restore waits', alarms.plan, () => this.followPlan())
    void this.repeat("The other region's archive can't be read", alarms.peer, () => this.readPeer())
    void this.repeat("Expired points can't be deleted", alarms.sweep, () => this.sweeper.step())
    void this.repeat('The status is out of date', alarms.report, () => this.report())
  }

  stop(): void {
    this.isStopped = true
    this.rounds.abandon()
  }

  imageChanged(): void {
    void started(this.rounds.finishDeletions())
    if (revisionOf(this.host) === this.seenRevision) return
    this.seenRevision = revisionOf(this.host)
    this.alarms.plan.ring()
    this.alarms.report.ring()
  }

  /** The request has been checked. */
  manage({ action, ...request }: { readonly action: ArchiveAction }): Promise<object> {
    return (this.commands[action] as (request: object) => Promise<object>).call(this.commands, request)
  }

  resetStandby(): void {
    this.standby = new Standby(this.host, this.archives, this.rounds, this.regions)
  }

  /** `step` returns the time until the next one. */
  private async repeat(what: string, alarm: Pick<Alarm, 'sleep'>, step: () => Promise<number>): Promise<void> {
    for (let failures = 0; !this.isStopped;) {
      let waitMs: number
      try {
        waitMs = await step()
        failures = 0
        this.failures.delete(what)
      } catch (error) {
        const isStandby = alarm === this.alarms.plan && regionOf(this.host.image()).role === 'standby'
        const problem = problemOf(isStandby ? 'The standby waits' : what, error)
        waitMs = Math.min(100 * 2 ** failures++, alarm === this.alarms.sweep ? 600_000 : 5000)
        // A failure that may pass by itself is reported only if it repeats.
        if (problem.severity === 'error' || failures > 5) this.failures.set(what, problem)
      }
      if (waitMs > 0) await alarm.sleep(waitMs)
    }
  }

  private async writePoint(): Promise<number> {
    const waitMs = await this.rounds.step()
    this.alarms.report.ring()
    if (this.rounds.outcome !== undefined) await this.regions.finishSwitch(this.rounds.outcome)
    return waitMs
  }

  private async followPlan(): Promise<number> {
    const isStandby = regionOf(this.host.image()).role === 'standby'
    if (!isStandby && this.standby.isUsed) this.resetStandby()
    const hasMore = await (isStandby ? this.standby.step() : this.restorer.step())
    if (hasMore) this.alarms.report.ring()
    return hasMore ? 0 : planIntervalMs
  }

  /** A store that hangs holds up only this loop, so a promotion needn't wait for it. */
  private async readPeer(): Promise<number> {
    const { config } = this.host
    const { role, staged } = regionOf(this.host.image())
    const hasPoint = this.host.image().archive?.point !== undefined
    if (config.peerArchiveUrl === '' && role === 'primary' && hasPoint) return dayMs
    const before = this.regions.peer
    const peer = await this.regions.readPeer()
    if (peer?.currentMs !== before?.currentMs) for (const name of ['plan', 'report'] as const) this.alarms[name].ring()
    const isFresh = this.host.clock.timeMs() - (peer?.timeMs ?? 0) < 10_000
    const isSwitching = role === 'standby' && isFresh && (peer?.region.role !== 'primary' || staged?.isOwn === true)
    return isSwitching ? switchIntervalMs : Math.min(1000, config.archiveIntervalMs / 4)
  }

  private async report(): Promise<number> {
    const { host, rounds, standby } = this
    await rounds.finishDeletions()
    const { peer } = this.regions
    const filling = regionOf(host.image()).role === 'standby' ? standby.outcome : this.restorer.outcome
    const round = roundReportOf(rounds, this.sweeper.last?.missing ?? [])
    const others = [...this.failures.values(), ...standby.problems]
    const problems = [...round.problems, ...others].slice(0, maxProblems)
    const fillProblems = filling?.problems.slice(0, maxProblems) ?? []
    const report: ArchiveReport = {
      ...round,
      problems,
      fillProblems,
      undeleted: this.sweeper.last?.undeleted,
      keys: keyStatusOf(host.key, rounds.outcome?.catalog),
      restore: filling?.progress,
      peer: peer && peerStatusOf(peer),
      conflict: this.regions.conflictDetector.conflict,
      followedMs: standby.followedMs,
      isBeforeFirstPoint: host.image().archive?.point === undefined,
    }
    this.logNew([...problems, ...fillProblems])
    if (!this.isStopped) await askAll(host, 'report', report, reportIntervalMs)
    return reportIntervalMs
  }

  /** Numbers and names of objects differ from round to round. */
  private logNew(problems: readonly ArchiveProblem[]): void {
    const kindOf = ({ what }: ArchiveProblem): string => what.replace(/[0-9a-f]*\d[0-9a-f]*/g, '')
    for (const one of problems)
      if (!this.logged.has(kindOf(one))) this.host.log('warn', `archive: ${one.what} ${one.remedy}`)
    if (problems.length === 0 && this.logged.size > 0) this.host.log('info', 'archive: all is in order again')
    this.logged = new Set(problems.map(kindOf))
  }
}
