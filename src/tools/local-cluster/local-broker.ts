/**
 * One broker of a local cluster: a process that can be started, killed, frozen and stopped.
 * Runs on: main. Touches: a child process, its configuration file and its log.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { withoutOwnVariables } from '#src/broker/process/own-program.js'
import { killWithParent } from './kill-with-parent.js'

export interface BrokerOverrides {
  readonly config?: Partial<BrokerConfig>
  readonly env?: Readonly<Record<string, string>>
  /** The full Node.js argument list, for running another script. */
  readonly args?: (configFile: string) => readonly string[]
  /** A command that runs Node.js in its own place, such as `ip netns exec NAME`. */
  readonly wrapper?: readonly string[]
  /** Replaces the request to /health/ready, for a broker that has TLS or is not on loopback. */
  readonly isReady?: () => Promise<boolean>
}

export type BrokerEvent = { readonly broker: LocalBroker } & (
  | { readonly kind: 'ready' }
  /** The process exited without a call to `stop`. */
  | { readonly kind: 'died'; readonly how: string }
  /** It can't start, and stays down. */
  | { readonly kind: 'failed'; readonly error: StreamBusError }
)

export interface LocalBrokerOptions {
  readonly folder: string
  readonly program: readonly string[]
  readonly config: Partial<BrokerConfig> & Pick<BrokerConfig, 'brokerId' | 'port' | 'peerPort'>
  readonly restartAfterMs: number | undefined
  readonly onEvent: (event: BrokerEvent) => void
}

const pollMs = 50
const stopTimeoutMs = 40_000
/** A broker stays down after exiting on its own this many times in a row without having been ready for `steadyMs`. */
const maxFailedRuns = 3
const steadyMs = 10_000
const rotateLogBytes = 8 << 20

export class LocalBroker {
  readonly id: number
  readonly port: number
  readonly peerPort: number
  readonly server: string
  readonly logFile: string
  /** Read at each start. */
  overrides: BrokerOverrides = {}
  /** How the latest process ended, such as `SIGKILL` or `exit code 0`. */
  lastEnd: string | undefined
  private readonly options: LocalBrokerOptions
  private child: ChildProcess | undefined
  private gone = Promise.resolve()
  private readyAtMs: number | undefined
  private notReadyReason = ''
  private isStopped = true
  private failure: StreamBusError | undefined
  private failedRuns = 0
  private restartTimer: NodeJS.Timeout | undefined
  private logStartPosition = 0

  constructor(options: LocalBrokerOptions) {
    this.options = options
    this.id = options.config.brokerId
    this.port = options.config.port
    this.peerPort = options.config.peerPort
    this.server = `127.0.0.1:${this.port}`
    this.logFile = join(options.folder, 'broker.log')
  }

  get dataFolder(): string {
    return this.overrides.config?.dataFolder ?? join(this.options.folder, 'data')
  }

  get pid(): number | undefined {
    return this.child?.pid
  }

  /** `ready` means that the current process has reported ready at least once. */
  get state(): 'down' | 'starting' | 'ready' | 'failed' {
    if (this.child === undefined) return this.failure === undefined ? 'down' : 'failed'
    return this.readyAtMs === undefined ? 'starting' : 'ready'
  }

  /** Resolves when the broker is ready. That needs a majority, so start several at once. */
  async start(timeoutMs?: number): Promise<void> {
    this.failedRuns = 0
    if (this.child === undefined) this.launch()
    await this.untilReady(timeoutMs)
  }

  /** Also waits through a restart. Rejects if the broker stays down. */
  async untilReady(timeoutMs = 60_000): Promise<void> {
    const endMs = performance.now() + timeoutMs
    while (this.state !== 'ready' || !(await this.reportsReady())) {
      if (this.child === undefined && this.restartTimer === undefined) throw this.failure ?? this.error('is down')
      if (performance.now() > endMs) throw this.error(`is not ready after ${timeoutMs} ms: ${this.notReadyReason}`)
      await delay(pollMs)
    }
  }

  /** Sends SIGKILL. Resolves when the process is gone. */
  kill(): Promise<void> {
    this.child?.kill('SIGKILL')
    return this.gone
  }

  freeze(): void {
    this.child?.kill('SIGSTOP')
  }

  thaw(): void {
    this.child?.kill('SIGCONT')
  }

  /** Stops it cleanly. It stays down until `start`. */
  async stop(): Promise<void> {
    this.cancelRestart()
    if (!this.isStopped) this.child?.kill('SIGTERM')
    this.isStopped = true
    this.thaw()
    const timer = setTimeout(() => void this.kill(), stopTimeoutMs)
    await this.gone
    clearTimeout(timer)
  }

  /** Returns the last lines that the broker's latest process logged. */
  logTail(lines = 8): string {
    if (sizeOf(this.logFile) === 0) return ''
    const text = readFileSync(this.logFile).subarray(this.logStartPosition).toString()
    return text.trimEnd().split('\n').slice(-lines).join('\n')
  }

  private launch(): void {
    this.cancelRestart()
    const configFile = this.writeConfig()
    const log = this.openLog()
    const args = this.overrides.args?.(configFile) ?? [...this.options.program, 'broker', '--config', configFile]
    const [command, ...words] = [...(this.overrides.wrapper ?? []), process.execPath, ...args]
    // Use a separate process group, so that Ctrl-C reaches only the parent, which decides when its brokers stop.
    const child = spawn(command!, words, {
      stdio: ['ignore', 'ignore', log],
      detached: process.platform !== 'win32',
      env: { ...withoutOwnVariables(process.env), ...this.overrides.env },
    })
    closeSync(log)
    killWithParent(child)
    this.child = child
    this.isStopped = false
    this.failure = this.readyAtMs = this.lastEnd = undefined
    this.gone = new Promise<string>((resolve) => {
      child.on('error', ({ message }) => resolve(message))
      child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`))
    }).then((how) => this.onEnd(how))
    void this.watchStart(child)
  }

  private writeConfig(): string {
    const { folder, config } = this.options
    mkdirSync(folder, { recursive: true })
    const file = join(folder, 'broker.yaml')
    const settings = { ...config, dataFolder: this.dataFolder, ...this.overrides.config }
    // JSON is YAML. The file holds the cluster's secret.
    writeFileSync(file, `# Overwritten at each start.\n${JSON.stringify(settings, null, 2)}\n`, { mode: 0o600 })
    return file
  }

  private openLog(): number {
    if (sizeOf(this.logFile) > rotateLogBytes) renameSync(this.logFile, `${this.logFile}.old`)
    this.logStartPosition = sizeOf(this.logFile)
    return openSync(this.logFile, 'a')
  }

  private async watchStart(child: ChildProcess): Promise<void> {
    while (this.child === child && !(await this.reportsReady())) await delay(pollMs)
    if (this.child !== child) return
    this.readyAtMs = performance.now()
    this.options.onEvent({ kind: 'ready', broker: this })
  }

  private async reportsReady(): Promise<boolean> {
    if (this.overrides.isReady !== undefined) return this.overrides.isReady()
    try {
      const request = { headers: { connection: 'close' }, signal: AbortSignal.timeout(2000) }
      const answer = await fetch(`http://${this.server}/health/ready`, request)
      this.notReadyReason = (await answer.text()).trim()
      return answer.ok
    } catch {
      this.notReadyReason = `${this.server} doesn't answer`
      return false
    }
  }

  private onEnd(how: string): void {
    this.child = undefined
    this.lastEnd = how
    if (this.isStopped) return
    const { restartAfterMs, onEvent } = this.options
    const wasSteady = this.readyAtMs !== undefined && performance.now() - this.readyAtMs > steadyMs
    const wasAskedTo = ['SIGKILL', 'SIGTERM', 'exit code 0'].includes(how)
    this.failedRuns = wasSteady || wasAskedTo ? 0 : this.failedRuns + 1
    if (this.failedRuns >= (restartAfterMs === undefined ? 1 : maxFailedRuns)) {
      this.failure = this.error(`ended with ${how}`)
    } else if (restartAfterMs !== undefined) {
      this.restartTimer = setTimeout(() => this.restart(), restartAfterMs * 2 ** this.failedRuns)
    }
    onEvent({ kind: 'died', broker: this, how })
    if (this.failure !== undefined) onEvent({ kind: 'failed', broker: this, error: this.failure })
  }

  private restart(): void {
    try {
      this.launch()
    } catch (error) {
      this.failure = this.error(`can't be started: ${(error as Error).message}`)
      this.options.onEvent({ kind: 'failed', broker: this, error: this.failure })
    }
  }

  private cancelRestart(): void {
    clearTimeout(this.restartTimer)
    this.restartTimer = undefined
  }

  private error(what: string): StreamBusError {
    const message = `broker ${this.id} ${what}\n${this.logTail().replace(/^/gm, '  ')}`.trimEnd()
    return new StreamBusError('STARTING', message, { remedy: `Its log is ${this.logFile}.` })
  }
}

function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0
}
