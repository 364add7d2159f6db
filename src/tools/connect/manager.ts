/**
 * Changes connectors for the REST API and the command line. Any worker can do so, whichever one runs the connector.
 * Runs on: main. Touches: the store, and a connector's database when its position is deleted.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { checkConfig, isOwn, problemsOfChange, refuseProblems, rowsIn } from './check-config.js'
import { type ConnectorClass, failure, reasonOf, type Repair, type Task } from './connector.js'
import type { WorkerContext } from './runner.js'
import { withReferences } from './secrets.js'
import type { Config } from './settings.js'
import type { StoredConnector, TargetState, Wanted } from './store.js'

const patienceMs = 90_000
const maxRepairs = 20

/** An error with its HTTP status. */
export class Refusal extends StreamBusError {
  readonly status: number

  constructor(status: number, message: string, remedy: string) {
    super('USAGE', message, { remedy })
    this.status = status
  }
}

export class Manager {
  readonly context: WorkerContext

  constructor(context: WorkerContext) {
    this.context = context
  }

  async get(name: string): Promise<StoredConnector> {
    return this.existing(name, await this.context.store.connectors.get(name))
  }

  create(name: string, wanted: Wanted): Promise<StoredConnector> {
    const config = this.storable(wanted.config, undefined)
    return this.context.store.change(name, (before) => {
      if (before === undefined) return { ...wanted, config }
      throw new Refusal(409, `connector ${name} exists already`, `Change it with PUT /connectors/${name}/config.`)
    })
  }

  /** Creates or changes a connector. An equal configuration doesn't restart it. */
  configure(name: string, change: (before: Config | undefined) => Config): Promise<StoredConnector> {
    return this.context.store.change(name, (before) => {
      const config = this.storable(change(before?.config), before?.config)
      if (before === undefined) return { config, target: 'RUNNING' }
      if (before.config['connector.class'] !== config['connector.class']) {
        throw failure(`connector ${name} exists with another connector.class`, 'Delete it first, or use another name.')
      }
      return isDeepStrictEqual(before.config, config) ? before : { ...before, config }
    })
  }

  async setTarget(name: string, target: TargetState): Promise<void> {
    await this.context.store.change(name, (before) =>
      before?.target === target ? before : { ...this.existing(name, before), target },
    )
  }

  async restart(name: string): Promise<void> {
    await this.context.store.change(name, (before) => ({ ...this.existing(name, before) }))
  }

  /** Returns the repair's number. Those up to `begun` are forgotten. */
  async askForRepair(name: string, repair: Omit<Repair, 'number'>, begun: number): Promise<number> {
    const { repairs } = await this.context.store.change(name, (before) => {
      const stored = this.existing(name, before)
      const waiting = stored.repairs?.filter(({ number }) => number > begun) ?? []
      if (waiting.length >= maxRepairs)
        throw failure(`${maxRepairs} repairs of ${name} are waiting`, 'Get the connector running first.')
      return { ...stored, repairs: [...waiting, { ...repair, number: (waiting.at(-1)?.number ?? begun) + 1 }] }
    })
    return repairs!.at(-1)!.number
  }

  async withTask<Result>(
    name: string,
    act: (kind: ConnectorClass, task: Task) => Promise<Result>,
    signal: AbortSignal = AbortSignal.timeout(patienceMs),
  ): Promise<Result> {
    const { store, allowed } = this.context
    const { kind, settings } = checkConfig((await this.get(name)).config, allowed)
    const log = (message: string): void => this.context.log(`${name}: ${message}`)
    return act(kind, {
      name,
      settings,
      store,
      signal,
      repairs: [],
      log,
      report: () => {},
      reportGaps: () => {},
      reportProgress: () => {},
    })
  }

  async untilStopped(name: string): Promise<void> {
    for (const endMs = performance.now() + patienceMs; performance.now() < endMs; await delay(100)) {
      const { target, revision } = await this.get(name)
      if (target !== 'STOPPED')
        throw failure(`connector ${name} is not stopped`, `Send PUT /connectors/${name}/stop first.`)
      const status = await this.context.store.status(name)
      if (status === undefined || status.revision === revision) return
    }
    throw new Refusal(409, `connector ${name} has not stopped yet`, 'Try again.')
  }

  /** A slot that outlived its connector would fill the database's disk, so only `force` leaves one behind. */
  async delete(name: string, { force }: { readonly force?: boolean | undefined }): Promise<void> {
    if (!force) checkConfig((await this.get(name)).config, this.context.allowed)
    await this.setTarget(name, 'STOPPED')
    await this.untilStopped(name)
    try {
      await this.withTask(name, (kind, task) => kind.reset(task))
    } catch (error) {
      const what = `the slot or group of ${name} can't be deleted (${reasonOf(error)})`
      if (!force)
        throw new Refusal(
          409,
          what,
          'The connector is stopped. Try again, or leave that behind with --force or ?force=true.',
        )
      this.context.log(`warning: ${what}; delete it yourself`)
    }
    await this.context.store.delete(name)
  }

  /** Checks a new configuration, and returns it without the secrets of the worker's file. */
  private storable(config: Config, before: Config | undefined): Config {
    const { allowed } = this.context
    refuseProblems(config, problemsOfChange(config, before, allowed))
    return isOwn(config, allowed) ? withReferences(config, rowsIn(config)) : config
  }

  private existing(name: string, stored: StoredConnector | undefined): StoredConnector {
    if (stored !== undefined) return stored
    const message = `there is no connector "${name}" in the group ${this.context.store.group}`
    throw new Refusal(404, message, "Check its name, and its worker's --group.")
  }
}
