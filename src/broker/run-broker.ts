/**
 * The broker as a process: configuration, the start screen, signals, exit codes and systemd notifications.
 * Runs on: main. Touches: standard output and error, signals.
 */
import { constants } from 'node:os'
import { durationText } from '#core/base/text/quantities.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { startScreen } from './process/start-screen.js'
import { type LoadedConfig, readConfigWithoutFile } from './config/config-layers.js'
import { createLog, formatFor, type LateLog } from './process/log.js'
import { RecentLog } from './process/recent-log.js'
import type { Log } from './process/log-sink.js'
import type { MetadataHandle } from './threads/metadata-handle.js'
import { monotonicMicroseconds, SystemdNotifier } from './process/notify-systemd.js'
import { trimWhenQuiet } from './process/quiet-trim.js'
import { endAsHungUp, listenToSignals, type StopSignal } from './process/signals.js'
import { tuneYoungGeneration } from './process/young-generation.js'
import { type Broker, startLoaded } from './start-broker.js'
import { Watchdog, watchdogIntervalMs } from './threads/watchdog.js'

export interface RunOptions {
  /** If undefined, no file is read. */
  readonly configFile: string | undefined
  readonly overrides?: Partial<BrokerConfig>
  /** The command that runs the CLI, for the examples on the start screen. */
  readonly cliName?: string
  /** A metadata thread that was started early. */
  readonly metadataThread?: MetadataHandle
  readonly workerFolder?: string
  readonly diskModule?: string
}

const usualCliName = 'streambus'

/** The exit code after a worker has died or the disk has failed. Acknowledged records are in the journals. */
export const fatalExitCode = 70

/** Runs until a signal arrives, and resolves with the exit code. Throws if the broker can't start. */
export async function runBroker(options: RunOptions): Promise<number> {
  const read = await configReader(options)
  const loaded = read()
  const output = logFor(loaded.config)
  const log = RecentLog.around(output)
  const systemd = SystemdNotifier.from(process.env, log)
  const ended = new Ended()
  const reloads = new Reloads()
  const stopped = listenToSignals({ onReload: () => reloads.ask() })
  const { workerFolder, diskModule, metadataThread } = options
  tuneYoungGeneration()
  const starting = startLoaded(loaded, {
    log,
    workerFolder,
    diskModule,
    metadataThread,
    onFatal: (error) => ended.fail(error),
    meanwhile: () => output.load(),
    onWaiting: (text) => systemd?.sendNotice({ STATUS: text, EXTEND_TIMEOUT_USEC: startSlackMs * 1000 }),
  })
  const broker = await Promise.race([starting, stopped]).catch((error) => explained(error, loaded, options))
  if (typeof broker === 'string') return endDuringStart(broker, log)
  process.stdout.write(
    startScreen(broker.facts, options.cliName ?? usualCliName, process.pid, isColoured(process.stdout)),
  )
  sayRecovery(broker, log)
  broker.onReload.add('configuration', () => broker.reloadConfig(read()))
  broker.onReload.add('certificates and tokens', () => broker.reload('SIGHUP'))
  const readyStatus = `ready on ${broker.url}, ${broker.facts.shardCount} shards`
  systemd?.sendNotice({ READY: 1, STATUS: readyStatus })
  const watchdog = watch(broker, systemd, log)
  trimWhenQuiet()
  reloads.begin(() => void reload(broker, log, systemd, readyStatus))
  const outcome = await Promise.race([ended.promise, stopped])
  reloads.end()
  if (typeof outcome !== 'string') {
    log.error(`the broker ends: ${outcome.message}. ${outcome.remedy}`)
    systemd?.sendNotice({ STOPPING: 1, STATUS: `ends: ${outcome.message}` })
    await broker.abandon()
    return fatalExitCode
  }
  const { shutdownTimeoutMs } = broker.config
  systemd?.sendNotice({
    STOPPING: 1,
    STATUS: `${outcome}: finishing what was acknowledged`,
    EXTEND_TIMEOUT_USEC: (shutdownTimeoutMs + stopSlackMs) * 1000,
  })
  watchdog?.beginStop()
  const exitCode = await stop(broker, outcome, log)
  watchdog?.stop()
  return exitCode
}

/** Throws the error of a failed start, with the options that avoid a port or folder that is in use. */
async function explained(
  error: unknown,
  { config }: LoadedConfig,
  { cliName = usualCliName }: RunOptions,
): Promise<never> {
  const { explainTakenPort } = await import('./process/port-owner.js')
  const command = process.env['npm_lifecycle_event'] === 'start' ? 'npm start --' : `${cliName} broker`
  if (!StreamBusError.is(error) || error.name !== 'DATA_FOLDER_IN_USE') {
    throw await explainTakenPort(error, config, command)
  }
  const beside = `${command} --port ${config.port + 1} --data-folder data-2`
  const remedy =
    config.clusterPeers.length > 0
      ? 'Stop it first. Another broker of the cluster needs its own brokerId, ports and dataFolder.'
      : `Stop it, or start a second broker beside it: ${beside}`
  throw new StreamBusError(error.name, `${error.message} (${error.name})`, { cause: error, remedy })
}

/** The time allowed for the rest of the start, after the broker last waited for its cluster. */
const startSlackMs = 300_000
/** The time that the process may take to exit, beyond shutdownTimeoutMs. */
const stopSlackMs = 10_000

function watch(broker: Broker, systemd: SystemdNotifier | undefined, log: Log): Watchdog | undefined {
  const intervalMs = watchdogIntervalMs(process.env)
  if (systemd === undefined || intervalMs === undefined) return undefined
  const notifyAlive = (): void => systemd.sendNotice({ WATCHDOG: 1 })
  return new Watchdog({ intervalMs, probe: () => broker.parts.probe(), notifyAlive, log })
}

/** Loads the YAML parser only if there is a file, because that takes 7 ms. */
async function configReader({ configFile, overrides }: RunOptions): Promise<() => LoadedConfig> {
  if (configFile === undefined) return () => readConfigWithoutFile(process.env, overrides)
  const { readConfig } = await import('./config/load-config.js')
  return () => readConfig(configFile, process.env, overrides)
}

function logFor({ logLevel, logFormat }: BrokerConfig): LateLog {
  return createLog(logLevel, formatFor(logFormat), isColoured(process.stderr))
}

function isColoured({ isTTY }: { readonly isTTY?: boolean }): boolean {
  return isTTY === true && (process.env['NO_COLOR'] ?? '') === '' && process.env['TERM'] !== 'dumb'
}

class Ended {
  readonly promise: Promise<StreamBusError>
  fail: (error: StreamBusError) => void = () => undefined

  constructor() {
    this.promise = new Promise((resolve) => {
      this.fail = resolve
    })
  }
}

/** Defers a reload that is requested during startup until the broker has started. */
class Reloads {
  private isAsked = false
  private act: (() => void) | undefined

  ask(): void {
    if (this.act === undefined) this.isAsked = true
    else this.act()
  }

  begin(act: () => void): void {
    this.act = act
    if (this.isAsked) act()
  }

  end(): void {
    this.act = () => undefined
  }
}

async function reload(
  broker: Broker,
  log: Log,
  systemd: SystemdNotifier | undefined,
  readyStatus: string,
): Promise<void> {
  log.info('SIGHUP: reloading')
  systemd?.sendNotice({ RELOADING: 1, MONOTONIC_USEC: monotonicMicroseconds() })
  const isWell = await broker.onReload.run(log)
  if (isWell) log.info('SIGHUP: reloaded')
  systemd?.sendNotice({
    READY: 1,
    STATUS: isWell ? readyStatus : `${readyStatus}; the last reload failed: see the log`,
  })
}

/** There is nothing to settle yet. An interrupted recovery runs again at the next start. */
function endDuringStart(signal: StopSignal, log: Log): never {
  log.info(`${signal} during the start: ended; the next start goes on from what is on disk`)
  process.exit(128 + constants.signals[signal])
}

async function stop(broker: Broker, signal: StopSignal, log: Log): Promise<number> {
  const started = performance.now()
  const { shutdownTimeoutMs } = broker.config
  // Start a new line after the ^C that the terminal has echoed.
  if (signal === 'SIGINT' && process.stderr.isTTY) process.stderr.write('\n')
  log.info(`${signal}: stopping; a second signal stops at once`)
  const timer = setTimeout(() => {
    log.error(
      `not settled after ${shutdownTimeoutMs} ms (shutdownTimeoutMs): stopping all the same; the next start recovers`,
    )
    process.exit(0)
  }, shutdownTimeoutMs)
  await broker.close()
  clearTimeout(timer)
  const duration = durationText(performance.now() - started)
  const reason = broker.parts.offlineReason
  if (reason === undefined) log.info(`stopped cleanly after ${duration}`)
  else {
    const next = 'the next start settles what its journal holds'
    log.warn(`stopped after ${duration} with a shard offline, ${next}: ${reason.message}`)
  }
  if (signal === 'SIGHUP') endAsHungUp()
  return 0
}

function sayRecovery(broker: Broker, log: Log): void {
  const { entries, commits, appendedBytes, tornTails, newer, durationMs } = broker.facts.recovery
  if (commits === 0 && tornTails === 0) return
  log.info(
    `recovered ${entries} entries of ${commits} commits in ${durationText(durationMs)}: ${appendedBytes} bytes ` +
      `moved to segments, ${tornTails} torn writes cut off`,
  )
  if (newer === 0) return
  log.warn(
    `the segments of ${newer} partitions hold records that are newer than the journals, as in a copy of a running ` +
      "broker's folder; they were kept",
  )
}
