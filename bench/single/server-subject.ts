/**
 * What all servers of the comparison have in common: a process of their own whose memory and CPU time are read, a start
 * on an empty folder, and loads that another program drives.
 * Runs on: main. Touches: processes, a data folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { LatencyResult, RunResult } from '#src/tools/bench/run-result.js'
import { forgetLargest, pause } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { type Request, runResultOf, type Subject } from './subject.js'

/** Before the memory of an idle server is read. */
export const idleMs = 3_000

/** What a driver answers about its load. */
export interface Driven {
  /** All that was sent, warm-up included. */
  readonly records: number
  /** Without the warm-up. */
  readonly counted: number
  readonly failed?: number
  readonly recordsPerSecond: number
  readonly latency?: LatencyResult | undefined
}

export abstract class ServerSubject implements Subject {
  protected abstract readonly name: string
  protected abstract readonly version: string
  /** Undefined: it is down, or runs without us. */
  protected abstract readonly server: ServerProcess | undefined
  private readonly folder: string

  constructor(folder: string) {
    this.folder = folder
  }

  abstract readonly isUp: boolean
  abstract start(): Promise<void>
  abstract stop(): Promise<void>
  protected abstract startServer(folder: string, environment?: NodeJS.ProcessEnv): Promise<ServerProcess>
  /** Every kind of load that is not the same for all. */
  protected abstract measureLoad(request: Request): Promise<RunResult>

  beginRound(): void {
    if (this.server !== undefined) forgetLargest(this.server.pid)
  }

  async measure(request: Request): Promise<RunResult> {
    const { kind } = request.row.load
    if (kind === 'memory') return this.figures(request, { largestResidentMiB: this.ownServer().largestResidentMiB() })
    if (kind !== 'start') return this.measureLoad(request)
    return this.inFreshServer(async (server) => {
      await pause(idleMs)
      return this.figures(request, { readyMs: server.readyMs, idleMiB: server.residentMiB() })
    })
  }

  /** On an empty folder, which is removed afterwards. */
  protected async inFreshServer<Value>(
    use: (server: ServerProcess) => Promise<Value>,
    environment: NodeJS.ProcessEnv = {},
  ): Promise<Value> {
    const folder = mkdtempSync(join(this.folder, 'fresh-'))
    const server = await this.startServer(folder, environment)
    try {
      return await use(server)
    } finally {
      await server.stop()
      rmSync(folder, { recursive: true, force: true })
    }
  }

  protected figures(request: Request, figures: Record<string, number>): RunResult {
    const startedAt = new Date().toISOString()
    return runResultOf({ request, subject: this.name, release: this.version, startedAt, seconds: 0, figures })
  }

  protected ownServer(): ServerProcess {
    if (this.server === undefined) throw new Error('it was not started here: its memory is not known')
    return this.server
  }

  /** CPU time is that of all that was sent, warm-up included. `clientCpuSeconds`: of a driver that stays. */
  protected async metered(
    request: Request,
    drive: () => Promise<Driven>,
    clientCpuSeconds?: () => number,
  ): Promise<RunResult> {
    const { server } = this
    const startedAt = new Date().toISOString()
    const startMs = performance.now()
    const [brokerBefore, clientBefore] = [server?.cpuSeconds(), clientCpuSeconds?.()]
    const { recordsPerSecond, records, counted, failed = 0, latency } = await drive()
    const elapsed = (performance.now() - startMs) / 1000
    const costOf = (side: 'broker' | 'client', before: number | undefined, after: number | undefined) => {
      if (before === undefined || after === undefined) return {}
      const used = after - before
      const percent = Math.round((used / elapsed) * 100)
      return { [`${side}SecondsPerMillion`]: (used / records) * 1e6, [`${side}Percent`]: percent }
    }
    return runResultOf({
      request,
      subject: this.name,
      release: this.version,
      startedAt,
      seconds: request.seconds,
      records: { sent: counted, acknowledged: counted - failed, failed },
      recordsPerSecond,
      latency,
      cpu: {
        ...costOf('broker', brokerBefore, server?.cpuSeconds()),
        ...costOf('client', clientBefore, clientCpuSeconds?.()),
      },
    })
  }
}
