/**
 * Starts a broker in this process: the API for embedding and for tests.
 * Runs on: main. Touches: a temporary folder, if asked for.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type LoadedConfig, readOptions } from './config/config-layers.js'
import { type Log, silentLog } from './process/log-sink.js'
import type { MetadataHandle } from './threads/metadata-handle.js'
import { RecentLog } from './process/recent-log.js'
import { TemporaryFolder } from './process/temporary-folder.js'
import type { TestHooks } from './test-hooks.js'
import { findWorkers } from './worker-files.js'
import { Broker } from './broker.js'
import type { ClusterWaitOptions } from './broker-parts.js'

export type { Broker }
export type { BrokerFacts } from './broker-facts.js'

/** The options of `startBroker`: configuration keys that differ from the defaults, and these. */
export interface BrokerOptions extends Partial<BrokerConfig> {
  /** Uses a temporary data folder and deletes it on close, for tests. Pass either this or `dataFolder`. */
  readonly temporary?: boolean
  readonly log?: Log
  /**
   * Where the built worker files are; found beside this file if left out.
   * @internal
   */
  readonly workerFolder?: string
  /**
   * A module that exports createDisk(), to replace the real disk in tests.
   * @internal
   */
  readonly diskModule?: string
  /**
   * Replacements for threads and sockets in tests.
   * @internal
   */
  readonly testHooks?: TestHooks
  /** Cancels the start of a broker that waits for the other brokers of a cluster. */
  readonly signal?: AbortSignal
  /** Called when the broker can't continue. Acknowledged records are safe; end the process. */
  readonly onFatal?: (error: StreamBusError) => void
}

/** Starts a broker in this process. Resolves when it accepts connections. */
export async function startBroker(options: BrokerOptions = {}): Promise<Broker> {
  const { log, workerFolder, diskModule, testHooks, onFatal, signal, temporary = false, ...given } = options
  const dependencies = { log, workerFolder, diskModule, testHooks, onFatal, signal }
  refuseUnnamedFolder(temporary, given.dataFolder)
  const loaded = readOptions(given)
  if (!temporary) return startLoaded(loaded, dependencies)
  const temporaryFolder = TemporaryFolder.make()
  const config = { ...loaded.config, dataFolder: temporaryFolder.path }
  return startLoaded({ ...loaded, config }, { ...dependencies, temporaryFolder })
}

/** Like `startBroker`, but takes a loaded configuration, which records where each value came from. */
export async function startLoaded(
  loaded: LoadedConfig,
  {
    log,
    workerFolder,
    diskModule,
    testHooks,
    onFatal,
    metadataThread,
    meanwhile,
    temporaryFolder,
    ...waiting
  }: StartDependencies,
): Promise<Broker> {
  const broker = new Broker(loaded, {
    log: RecentLog.around(log ?? silentLog),
    workerFolder: workerFolder ?? findWorkers(),
    diskModule,
    testHooks,
    onFatal: onFatal ?? (() => undefined),
    metadataThread,
    meanwhile: meanwhile ?? (() => undefined),
    temporaryFolder,
    ...waiting,
  })
  try {
    await broker.parts.start()
    return broker
  } catch (error) {
    await broker.abandon()
    throw broker.member?.explain(StreamBusError.from(error)) ?? StreamBusError.from(error)
  }
}

interface StartDependencies extends ClusterWaitOptions {
  readonly log?: Log | undefined
  readonly workerFolder?: string | undefined
  readonly diskModule?: string | undefined
  readonly testHooks?: TestHooks | undefined
  readonly onFatal?: ((error: StreamBusError) => void) | undefined
  /** A metadata thread that was started early. */
  readonly metadataThread?: MetadataHandle | undefined
  /** Called once, while the workers start and the main thread is idle. */
  readonly meanwhile?: (() => void) | undefined
  /** Deleted when the broker stops. */
  readonly temporaryFolder?: TemporaryFolder | undefined
}

function refuseUnnamedFolder(temporary: boolean, dataFolder: string | undefined): void {
  if (temporary !== (dataFolder === undefined)) {
    const what = temporary ? 'temporary and dataFolder exclude each other' : 'startBroker() was given no data folder'
    throw new StreamBusError('INVALID_CONFIG', what, {
      remedy: 'Give dataFolder, where the records are kept, or temporary: true, for a folder that goes at the end.',
    })
  }
}
