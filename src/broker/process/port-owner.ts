/**
 * Finds out what is listening on a port that the broker wanted, for the error message.
 * Runs on: main. Touches: /proc of Linux, an HTTP request to this machine.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** A port that accepts connections and never answers must not delay the error for long. */
const answerTimeoutMs = 2000
const listenState = '0A'

/**
 * Adds to an EADDRINUSE error what is using the port, and the option and variable that choose another. Other errors are
 * returned unchanged. `withOptions` is the command that started the broker, ready for more options.
 */
export async function explainTakenPort(
  error: unknown,
  { host, port }: Pick<BrokerConfig, 'host' | 'port'>,
  withOptions: string,
): Promise<unknown> {
  if (!StreamBusError.is(error) || (error.cause as { code?: string } | undefined)?.code !== 'EADDRINUSE') return error
  const other = port < 65_535 ? port + 1 : port - 1
  const owner = ownerText(await isBroker(host, port), processOnPort(port))
  return new StreamBusError('ADDRESS_IN_USE', `port ${port} is taken: ${owner} listens on ${host}:${port}`, {
    cause: error,
    remedy: `Stop it, or choose another port: ${withOptions} --port ${other} (or STREAMBUS_PORT=${other}).`,
  })
}

function ownerText(isStreamBus: boolean, found: PortProcess | undefined): string {
  if (found === undefined) return isStreamBus ? 'a StreamBus broker' : 'another process'
  return isStreamBus ? `a StreamBus broker (pid ${found.pid})` : `${found.name} (pid ${found.pid})`
}

/** Whether /health/live responds like a StreamBus broker. A broker with TLS doesn't respond to this request. */
async function isBroker(host: string, port: number): Promise<boolean> {
  const address = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host.includes(':') ? `[${host}]` : host
  try {
    const answer = await fetch(`http://${address}:${port}/health/live`, {
      signal: AbortSignal.timeout(answerTimeoutMs),
      redirect: 'error',
    })
    const isOurs = /^\{"status":"live"\}\s*$/.test((await answer.text()).slice(0, 100))
    return answer.status === 200 && isOurs
  } catch {
    return false
  }
}

export interface PortProcess {
  readonly pid: number
  readonly name: string
}

/** Returns undefined on systems other than Linux, and for another user's process. */
export function processOnPort(port: number): PortProcess | undefined {
  const sockets = new Set([...listeningSockets('/proc/net/tcp', port), ...listeningSockets('/proc/net/tcp6', port)])
  if (sockets.size === 0) return undefined
  for (const pid of namesIn('/proc')) {
    if (!/^\d+$/.test(pid)) continue
    for (const file of namesIn(`/proc/${pid}/fd`)) {
      if (!sockets.has(targetOf(`/proc/${pid}/fd/${file}`))) continue
      return { pid: Number(pid), name: textOf(`/proc/${pid}/comm`).trim() || 'a process' }
    }
  }
  return undefined
}

/** Returns the sockets as the links in /proc/PID/fd name them, such as `socket:[4711]`. */
function listeningSockets(table: string, port: number): string[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const rows = textOf(table)
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
  return rows
    .filter(([, local, , state]) => local?.endsWith(suffix) === true && state === listenState)
    .map((row) => `socket:[${row[9]}]`)
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

function targetOf(link: string): string {
  try {
    return readlinkSync(link)
  } catch {
    return ''
  }
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
