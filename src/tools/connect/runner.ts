/**
 * Runs one revision of a connector: restarts it after transient errors, and publishes its status.
 * Runs on: main. Touches: the store, timers.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { backoffMs } from '#core/client/backoff.js'
import { statusIntervalMs } from '#core/frontend/pipeline/connector-summary.js'
import { type Allowed, checkConfig } from './check-config.js'
import { type ConnectorClass, type Gap, gapText, isTransient, reasonOf, type Task } from './connector.js'
import { plainSecretsOf } from './secrets.js'
import { type Status, type Store, type StoredConnector } from './store.js'

export interface WorkerContext {
  readonly id: string
  readonly store: Store
  readonly allowed: Allowed
  log(message: string): void
}

const backoff = { firstMs: 250, maxMs: 15_000 }
const GiB = 2 ** 30
const maxShownGaps = 20
const idleWatchMs = 3000

export class Runner {
  readonly stored: StoredConnector
  private readonly name: string
  private readonly worker: WorkerContext
  private readonly stopping = new AbortController()
  private readonly ended: Promise<unknown>
  private status: Status
  private publishing: Promise<void> = Promise.resolve()
  private isPublishDue = false
  private gaps: readonly Gap[] = []
  private readonly failingChores = new Set<string>()

  /** It begins when `previous`, the end of the revision before, has resolved. */
  constructor(worker: WorkerContext, name: string, stored: StoredConnector, previous: Promise<void> | undefined) {
    this.worker = worker
    this.name = name
    this.stored = stored
    this.status = { version: 1, revision: stored.revision, state: 'RESTARTING', worker: worker.id }
    this.ended = Promise.resolve(previous).then(() =>
      Promise.all([
        this.run().catch((error: unknown) =>
          this.report(stored.target === 'RUNNING' ? 'FAILED' : stored.target, reasonOf(error)),
        ),
        this.repeat(() => this.publish()),
      ]),
    )
  }

  async stop(): Promise<void> {
    this.stopping.abort()
    await this.ended
    await this.publishing
  }

  /** Stops, and publishes that the connector has no worker. */
  async handOver(): Promise<void> {
    await this.stop()
    this.report('UNASSIGNED')
    await this.publishing
  }

  private async run(): Promise<void> {
    const { config, target } = this.stored
    const { store, allowed } = this.worker
    const { kind, settings } = checkConfig(config, allowed)
    const task: Task = {
      name: this.name,
      settings,
      store,
      signal: this.stopping.signal,
      repairs: this.stored.repairs ?? [],
      log: (message) => this.log(message),
      report: (trouble) => this.report('RUNNING', trouble),
      reportGaps: (gaps) => this.reportGaps(gaps),
      reportProgress: (text) => this.reportProgress(text),
    }
    for (const key of plainSecretsOf(config, kind.rows)) {
      this.log(`warning: an earlier release stored the secret of ${key}; change it, and use \${env:NAME}`)
    }
    void this.repeat(() => this.measure(kind, task))
    void this.repeat(() => this.watchIdle(kind, task), idleWatchMs)
    if (target === 'RUNNING') await this.keepRunning(kind, task)
    else this.report(target)
  }

  private async keepRunning(kind: ConnectorClass, task: Task): Promise<void> {
    const { name, store, signal } = task
    for (let failures = 0; !signal.aborted; failures++) {
      const startedMs = performance.now()
      try {
        // Write, then read: a worker that stops the connector now either sees this status and waits, or is seen here.
        await store.putStatus(name, this.status)
        if ((await store.connectors.get(name))?.revision === this.stored.revision) await kind.run(task)
      } catch (error) {
        if (signal.aborted) return
        if (!isTransient(error)) throw error
        this.report('RESTARTING', reasonOf(error))
      }
      if (performance.now() - startedMs > backoff.maxMs) failures = 0
      await this.pause(backoffMs(failures, backoff, Math.random()))
    }
  }

  private async measure(kind: ConnectorClass, task: Task): Promise<void> {
    // The figure is left out while the database can't be reached.
    const { retainedBytes, loss } = (await this.chore('measure its slot', kind.retained?.(task))) ?? {}
    // A running connector fails by itself.
    if (loss !== undefined && this.stored.target !== 'RUNNING' && !task.signal.aborted)
      this.report(this.stored.target, loss)
    const wholeGiB = Math.floor((retainedBytes ?? 0) / GiB)
    if (wholeGiB * GiB > (this.status.retainedBytes ?? 0)) {
      this.log(
        `warning: the database keeps over ${wholeGiB} GiB of its log until this connector has read it, or is deleted`,
      )
    }
    if (task.signal.aborted || retainedBytes === this.status.retainedBytes) return
    this.status = { ...this.status, retainedBytes }
    await this.publish()
  }

  /** A running connector does all this by itself. */
  private async watchIdle(kind: ConnectorClass, task: Task): Promise<void> {
    const isIdle = (): boolean => ['PAUSED', 'STOPPED', 'FAILED'].includes(this.status.state) && !task.signal.aborted
    if (!isIdle()) return
    // `measure` warns if the database or the broker can't be reached.
    const protecting = kind.protect?.(task).catch((error: unknown) => {
      if (!isTransient(error)) throw error
    })
    await this.chore('check its tables', protecting)
    // The status keeps its last gaps until the position can be read.
    const gaps = await kind.gaps?.(task).catch(() => undefined)
    if (gaps !== undefined && isIdle()) this.reportGaps(gaps)
  }

  private reportProgress(progress: string | undefined): void {
    if (progress !== undefined) this.log(progress)
    if (progress === this.status.progress) return
    this.status = { ...this.status, progress }
    void this.publish()
  }

  private reportGaps(gaps: readonly Gap[]): void {
    if (JSON.stringify(gaps) === JSON.stringify(this.gaps)) return
    this.gaps = gaps
    this.status = { ...this.status, gaps: gaps.slice(0, maxShownGaps), gapCount: gaps.length }
    if (this.status.state === 'RUNNING' || this.status.state === 'GAP')
      this.report('RUNNING', this.status.isWaiting && this.status.trace)
    void this.publish()
  }

  private report(given: Status['state'], reason?: string): void {
    const [gap] = given === 'RUNNING' ? this.gaps : []
    const state = gap === undefined ? given : 'GAP'
    const more = this.gaps.length > 1 ? `1 of ${this.gaps.length}: ` : ''
    const ofGap = gap && more + gapText({ store: this.worker.store, name: this.name }, gap)
    const trace = (reason ?? ofGap)?.slice(0, 2000)
    const isWaiting = (given === 'RUNNING' && reason !== undefined) || undefined
    if (state === this.status.state && trace === this.status.trace) return
    this.status = { ...this.status, state, trace, isWaiting }
    this.log(`${state.toLowerCase()}${trace === undefined ? '' : `: ${trace}`}`)
    void this.publish()
  }

  private publish(): Promise<void> {
    if (this.isPublishDue) return this.publishing
    this.isPublishDue = true
    return (this.publishing = this.publishing.then(() => {
      this.isPublishDue = false
      return this.chore('publish its status', this.worker.store.putStatus(this.name, this.status))
    }))
  }

  /** The next interval repeats a chore, so only the first of its failures in a row is logged. */
  private async chore<Result>(what: string, work: Promise<Result> | undefined): Promise<Result | undefined> {
    try {
      const result = await work
      this.failingChores.delete(what)
      return result
    } catch (error) {
      if (!this.failingChores.has(what) && !this.stopping.signal.aborted)
        this.log(`warning: can't ${what}: ${reasonOf(error)}`)
      this.failingChores.add(what)
      return undefined
    }
  }

  private async repeat(step: () => Promise<void>, intervalMs: number = statusIntervalMs): Promise<void> {
    for (; !this.stopping.signal.aborted; await this.pause(intervalMs)) await step()
  }

  private pause(waitMs: number): Promise<void> {
    return delay(waitMs, undefined, { signal: this.stopping.signal }).catch(() => {})
  }

  private log(message: string): void {
    this.worker.log(`${this.name}: ${message}`)
  }
}
