/**
 * The broker that a command talks to: from options, then the environment, then the context, then the default.
 * Runs on: main. Touches: the environment, the file of contexts, the files that these name.
 *
 * A context's token and certificates go only to its own server. They go to a server named elsewhere only if the context
 * was named explicitly too.
 */
import { readFileSync, statSync } from 'node:fs'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { configText } from '#src/broker/config/config-text.js'
import { defaultServer } from '#src/client/server-address.js'
import { type Context, contextNamed, readContexts } from './contexts.js'
import type { GlobalOptions } from './program/global-options.js'

export interface Target {
  /** HOST:PORT, at least one. */
  readonly servers: readonly string[]
  readonly token: string | undefined
  /** The contents of the TLS files. */
  readonly tls: TargetTls | undefined
}

export interface TargetTls {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly serverName?: string
}

type Variables = Readonly<Record<string, string | undefined>>

/** A shell empties a file before the program that fills it has even started. */
const rewriteMs = 2000
const rereadMs = 20

/** Throws USAGE. */
export function resolveTarget(options: GlobalOptions, variables: Variables, typed: string): Target {
  const fromVariables = variableOptions(variables)
  const server = options.server ?? fromVariables.server
  const context = contextOf(options.context ?? fromVariables.context, server !== undefined, variables, typed)
  const servers = serversOf(server ?? context?.server ?? defaultServer)
  // A TLS variable may be left over from another broker, so it doesn't turn a plain address into wss:// by itself.
  const wantsTls = servers.some((address) => /^wss:/i.test(address)) || [options, context].some(hasTlsOption)
  return {
    servers,
    token: givenToken(options) ?? fromVariables.token ?? context?.token,
    tls: wantsTls ? tlsOf(options, fromVariables, context) : undefined,
  }
}

function hasTlsOption(source: GlobalOptions | Context | undefined): boolean {
  return (source?.tlsCa ?? source?.tlsCert ?? source?.tlsKey ?? source?.tlsServerName) !== undefined
}

/** Reads the global options from environment variables. */
function variableOptions(variables: Variables): GlobalOptions {
  const value = (name: string) => (variables[name] === '' ? undefined : variables[name])
  return {
    server: value('STREAMBUS_SERVER'),
    context: value('STREAMBUS_CONTEXT'),
    token: value('STREAMBUS_TOKEN'),
    tlsCa: value('STREAMBUS_TLS_CA'),
    tlsCert: value('STREAMBUS_TLS_CERT'),
    tlsKey: value('STREAMBUS_TLS_KEY'),
    tlsServerName: value('STREAMBUS_TLS_SERVER_NAME'),
  }
}

function contextOf(
  name: string | undefined,
  hasServer: boolean,
  variables: Variables,
  typed: string,
): Context | undefined {
  if (name === undefined && hasServer) return undefined
  const contexts = readContexts(variables)
  const wanted = name ?? contexts.current
  return wanted === undefined ? undefined : contextNamed(contexts, wanted, typed)
}

export function serversOf(text: string): string[] {
  const servers = text.split(',').map((server) => server.trim())
  if (servers.every((server) => server !== '')) return servers
  throw new StreamBusError('USAGE', `"${text}" is not a list of brokers`, {
    remedy: `Use HOST:PORT, or several separated by commas: ${defaultServer},localhost:9401.`,
  })
}

/** Blocks while the token's file is being rewritten. */
export function givenToken({ token, tokenFile }: GlobalOptions): string | undefined {
  if (tokenFile === undefined) return token
  const endMs = performance.now() + rewriteMs
  for (;;) {
    const text = tokenIn(tokenFile)
    if (text !== '' || !hasJustChanged(tokenFile) || performance.now() > endMs) return text
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, rereadMs)
  }
}

export function tokenIn(path: string): string {
  return readGiven('--token-file', path).trim()
}

/** A pipe doesn't count, because it can be read only once. */
function hasJustChanged(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false })
  return stats?.isFile() === true && Date.now() - stats.mtimeMs < rewriteMs
}

/** Takes each option from the first source that sets it. */
export function tlsOf(...sources: readonly (GlobalOptions | Context | undefined)[]): TargetTls | undefined {
  const named = (field: 'tlsCa' | 'tlsCert' | 'tlsKey' | 'tlsServerName') =>
    sources.find((source) => source?.[field] !== undefined)?.[field]
  const [ca, cert, key] = [named('tlsCa'), named('tlsCert'), named('tlsKey')]
  const serverName = named('tlsServerName')
  if ((ca ?? cert ?? key ?? serverName) === undefined) return undefined
  return {
    ...(serverName === undefined ? {} : { serverName }),
    ...(ca === undefined ? {} : { ca: readGiven('--tls-ca', ca) }),
    ...(cert === undefined ? {} : { cert: readGiven('--tls-cert', cert) }),
    ...(key === undefined ? {} : { key: readGiven('--tls-key', key) }),
  }
}

export function readGiven(option: string, path: string): string {
  return configText(readBytes(option, path), `${option} ${path}`, 'latin1')
}

export function readBytes(option: string, path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (cause) {
    // Errors end up in logs, so leave out the token, and the cause that quotes it.
    if (/^(sbt_[\w-]{30,}|eyJ[\w.-]{30,})$/.test(path)) {
      throw new StreamBusError('USAGE', `${option} takes the path of a file, but got what looks like a token`, {
        remedy: 'Name the file that holds it.',
      })
    }
    const { code } = cause as { code?: string }
    const why = code === 'ENOENT' ? 'there is no such file' : `it can't be read (${code})`
    throw new StreamBusError('USAGE', `${option} ${path}: ${why}`, { cause, remedy: 'Check the path.' })
  }
}

/** Returns the options of `connect()` for the address and the credentials. */
export function connectOptionsOf(target: Target): Target {
  return target
}
