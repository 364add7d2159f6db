/**
 * A flow that runs against a broker: starts it, starts it again when its state in memory is in doubt, and ends it.
 * Runs on: main thread of clients. Touches: the client, the process's signal handlers.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { checkOptions, type OptionNames } from '../check-options.js'
import type { Client } from '../client.js'
import { usage } from './checks.js'
import { FlowBuilder } from './flow-builder.js'
import type { FlowCounts, FlowOptions, FlowRunOptions } from './flow-types.js'
import { Graph } from './graph.js'
import { runFlow } from './running/flow-run.js'
import { prepareTopics, timeLimitsOf } from './running/flow-topics.js'
import { Reporter } from './running/reporter.js'
import { withStatusReports } from './running/status-reports.js'

const runNames: OptionNames<FlowRunOptions> = {
  untilEnd: 1,
  instanceId: 1,
  sessionTimeoutMs: 1,
  endOnSignal: 1,
  onWarning: 1,
}
/** These errors end a producer. A new one continues from what the broker has committed. */
const restarting = ['TRANSACTION_OUTCOME_UNKNOWN', 'INVALID_PRODUCER_ID_MAPPING']

/** A program that processes topics exactly once. Processes that run a flow with the same name share its work. */
export class Flow extends FlowBuilder {
  /** @internal */
  readonly graph: Graph
  private readonly client: Client
  private readonly closing = new AbortController()
  private reporter: Reporter | undefined
  private ended: Promise<void> | undefined

  /** @internal */
  constructor(client: Client, graph: Graph) {
    super()
    this.graph = graph
    this.client = client
  }

  /** What this process has committed so far. */
  get counts(): FlowCounts {
    return { records: 0, late: 0, deadLetters: 0, ...this.reporter?.counts }
  }

  /** Creates the flow's own topics, and processes records until the flow or its client is closed. */
  async run(options: FlowRunOptions = {}): Promise<void> {
    checkOptions('run()', options, runNames)
    if (this.ended !== undefined) throw usage('run was called before', 'Make a flow for each run.')
    const { connection, closers } = this.client
    const close = (): Promise<void> => this.close()
    const forget = (options.endOnSignal ?? true) ? connection.platform.onStopSignal?.(close) : undefined
    closers.add(close)
    const reporter = new Reporter(this.graph, this.client.server, options)
    const run = (): Promise<void> => this.runToEnd(options, reporter)
    const running = withStatusReports(this.client, this.graph, reporter, run).finally(() => {
      forget?.()
      closers.delete(close)
      reporter.end()
    })
    this.reporter = reporter
    // The caller of `run` gets the error.
    this.ended = running.catch(() => {})
    await running
  }

  /** Commits the work in progress and leaves the group. Resolves when `run` has ended. */
  async close(): Promise<void> {
    this.closing.abort()
    await this.ended
  }

  private async runToEnd(options: FlowRunOptions, reporter: Reporter): Promise<void> {
    const { client, graph } = this
    const { signal } = this.closing
    const stages = graph.stages()
    const isClosed = (): boolean => signal.aborted || client.connection.state === 'closed'
    do {
      const base = { client, graph, stages, options, reporter, signal }
      const prepare = async () => ({ topics: await prepareTopics(base), timeLimits: await timeLimitsOf(base) })
      const prepared = await prepare().catch((error: unknown) => {
        if (!isClosed()) throw error
      })
      if (prepared === undefined) return
      try {
        if ((await runFlow({ ...base, ...prepared })) === 'ended') return
      } catch (error) {
        if (!StreamBusError.is(error) || !restarting.includes(error.name)) throw error
        reporter.continues(`loads its state again: ${error.message}`, error)
      }
    } while (!isClosed())
  }
}

/**
 * Creates a flow. Its name is that of its consumer group, and begins the names of its topics and transactions.
 * @example
 * const app = flow(client, 'visits')
 * app.from('clicks').window({ size: '1m' }).count('per-minute').to('clicks-per-minute')
 * await app.run()
 */
export function flow(client: Client, name: string, options: FlowOptions = {}): Flow {
  if (typeof client?.consumer !== 'function') throw usage('flow() needs a client', "Use flow(await connect(), 'NAME').")
  return new Flow(client, new Graph(name, options))
}
