/**
 * `connect`: runs a worker until a signal comes, or deletes a connector.
 * Runs on: main. Touches: the files that its options name, the process's signals, stderr.
 */
import type { AddressInfo } from 'node:net'
import { hostname } from 'node:os'
import { createSecureContext } from 'node:tls'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { configsOf } from '#src/tools/connect/config-file.js'
import { failure, reasonOf } from '#src/tools/connect/connector.js'
import { Manager } from '#src/tools/connect/manager.js'
import { type RestOptions, serveRest } from '#src/tools/connect/rest-server.js'
import { Store } from '#src/tools/connect/store.js'
import { Worker } from '#src/tools/connect/worker.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, onInterrupt, printOutcome } from '../output.js'
import { readSettingsFile } from '../settings-file.js'
import { withClient } from '../with-client.js'
import { problemsOf } from '#src/tools/connect/check-config.js'

export interface ConnectCommandOptions {
  readonly config?: string
  readonly group?: string
  readonly port?: number
  readonly host: string
  readonly apiCert?: string
  readonly apiKey?: string
  readonly insecure?: boolean
  readonly allowHost?: readonly string[]
  readonly allowEnv?: readonly string[]
  readonly delete?: string
  readonly force?: boolean
  readonly yes?: boolean
}

export async function runConnect(invocation: Invocation, options: ConnectCommandOptions): Promise<void> {
  const { config, port, host, insecure = false } = options
  if ((config ?? port ?? options.delete ?? options.allowHost) === undefined) {
    throw failure('the worker has nothing to run', 'Pass --config FILE or --port PORT; see docs/using/connect.md.')
  }
  const rest =
    port === undefined ? undefined : { host, port, insecure, tls: tlsOf(options), broker: invocation.target() }
  await withManager(invocation, options, async (manager) => {
    if (options.delete === undefined) return work(manager, rest)
    await manager.get(options.delete)
    if (!options.yes) await confirm(`delete connector ${options.delete} with its position and slot`)
    await manager.delete(options.delete, options)
    printOutcome(invocation, `deleted connector ${options.delete}`, { deleted: options.delete })
  })
}

export function withManager<Result>(
  invocation: Invocation,
  { config, port, group, allowHost = [], allowEnv = [] }: ConnectCommandOptions,
  act: (manager: Manager) => Promise<Result>,
): Promise<Result> {
  const configs = config === undefined ? [] : configsOf(readSettingsFile(config), config)
  const allowed = { configs, hosts: allowHost, variables: allowEnv }
  const log = (message: string): void => notice(invocation, visibleInLine(message))
  return withClient(invocation, async (client) => {
    const store = await Store.open(client, group)
    return act(new Manager({ id: `${hostname()}:${port || process.pid}`, store, allowed, log }))
  })
}

async function work(manager: Manager, rest: RestOptions | undefined): Promise<void> {
  const { context } = manager
  await refuseOthersGroup(context)
  const server = rest && (await serveRest(manager, rest))
  const stopping = new AbortController()
  const forget = onInterrupt(() => {
    context.log('stopping after the work in progress; the same signal again ends at once, and loses nothing')
    stopping.abort()
  })
  try {
    for (const config of context.allowed.configs) await manager.configure(config['name']!, () => config)
    const names = [...(await context.store.list()).keys()]
    if (server !== undefined)
      context.log(`the REST API listens on ${rest?.host}:${(server.address() as AddressInfo).port}`)
    else if (context.allowed.configs.length > 0) {
      for (const name of names.filter((one) => !context.allowed.configs.some((config) => config['name'] === one))) {
        context.log(`warning: connector ${name} is not in the file, but stays until you pass --delete ${name}`)
      }
    }
    context.log(
      `joining ${context.store.group}, which has ${countOf(names.length, 'connector')}. Ctrl-C stops the worker.`,
    )
    await new Worker(context).run(stopping.signal)
  } finally {
    forget()
    server?.close().closeAllConnections()
  }
}

/** The group would give this worker connectors that it can't run, and so stop them. */
async function refuseOthersGroup({ store, allowed }: Manager['context']): Promise<void> {
  const stored = await store.list()
  // During a change of the file, workers disagree on some connectors for a while.
  if (allowed.configs.some((config) => stored.has(config['name']!))) return
  for (const [name, { config }] of stored) {
    const [problem] = problemsOf(config, allowed)
    if (problem === undefined || !['RUNNING', 'GAP'].includes((await store.status(name))?.state ?? '')) continue
    throw failure(
      `another worker runs the connector ${name}, and this one couldn't: ${problem.join(' ')}`,
      'Give this worker its own --group NAME, or the same file and options as the others.',
    )
  }
}

function tlsOf({ apiCert, apiKey }: ConnectCommandOptions): RestOptions['tls'] {
  if (apiCert === undefined && apiKey === undefined) return undefined
  if (apiCert === undefined || apiKey === undefined) throw failure('TLS needs --api-cert and --api-key', 'Pass both.')
  const tls = { cert: readSettingsFile(apiCert), key: readSettingsFile(apiKey) }
  try {
    createSecureContext(tls)
    return tls
  } catch (error) {
    throw failure(
      `${apiCert} and ${apiKey} can't be used: ${reasonOf(error)}`,
      'Pass a certificate and its key, as PEM.',
    )
  }
}
