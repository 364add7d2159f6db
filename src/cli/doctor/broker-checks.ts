/**
 * The listener, its port, and the broker that answers there, if one does.
 * Runs on: main. Touches: the client.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { damagedGroupsOf, deleteDamagedCommand } from '#core/coordinators/common/damaged-groups.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { releaseVersion } from '#core/version.js'
import { type Client, connect, type ConnectOptions, type TransactionList } from '#src/client/index.js'
import { type ArchiveReading, archiveIn } from '../archive/archive-session.js'
import { type ClusterSummary, clusterSummaryOf } from '../cluster-summary.js'
import { commandLineRemedyOf } from '../command-line-remedies.js'
import { quoted } from '../command-line.js'
import { countOf } from '../output.js'
import { latencyText, spanText } from '#core/base/text/quantities.js'
import { printable } from '#src/terminal/text-width.js'
import { abortCommand, ageOf, heldText, nameOf } from '../transaction-texts.js'
import { fail, type Finding, ok, warn } from './finding.js'
import type { RunningBroker } from './start-dry-run.js'
import { longWaitMs } from '#core/coordinators/transaction/transaction-list.js'

const connectTimeoutMs = 3000
const maxClockDifferenceMs = 1000

export interface Answer {
  readonly server: string
  readonly version: string
  readonly pid: number
  /** The broker's clock minus ours, accurate to within `uncertaintyMs`. */
  readonly clockDifferenceMs: number
  readonly uncertaintyMs: number
  /** The raw field from the status. See expiryChecks. */
  readonly clockProblems?: unknown
  readonly downIssuers?: unknown
  /** How many consumer groups it lists, or why it can't list them. */
  readonly groups: number | StreamBusError
  /** Undefined if the token may not list them. */
  readonly transactions?: TransactionList | undefined
  readonly cluster?: ClusterSummary | undefined
  readonly brokers?: ClusterDocument['brokers'] | undefined
  /** Undefined if backups are off. */
  readonly archive?: ArchiveReading | undefined
  /** The free space at which it stops writes. */
  readonly stopBytes?: number | undefined
}

/** Collects the broker's identity and status. Client errors propagate. */
export async function askBroker(options: ConnectOptions, nowMs: () => number): Promise<Answer> {
  const client = await connect({ ...options, discover: false, connectTimeoutMs, requestTimeoutMs: connectTimeoutMs })
  try {
    const startMs = nowMs()
    const status = await client.admin().clusterStatus()
    const { pid, timeMs, diskReserveBytes } = status
    const uncertaintyMs = (nowMs() - startMs) / 2
    return {
      server: client.server,
      version: printable(client.brokerVersion),
      pid: typeof pid === 'number' ? pid : Number.NaN,
      clockDifferenceMs: Number(timeMs) - (startMs + uncertaintyMs),
      uncertaintyMs,
      clockProblems: status['clockProblems'],
      downIssuers: status['downIssuers'],
      cluster: clusterSummaryOf(status),
      archive: archiveIn(status),
      // The status is JSON, whose fields docs/reference/protocol.md lists.
      brokers: (status['cluster'] as ClusterDocument | undefined)?.brokers,
      stopBytes: typeof diskReserveBytes === 'number' && diskReserveBytes > 0 ? diskReserveBytes : undefined,
      transactions: await transactionsOf(client),
      groups: await client
        .admin()
        .listGroups()
        .then(
          ({ length }) => length,
          (error: unknown) => StreamBusError.from(error),
        ),
    }
  } finally {
    await client.close()
  }
}

function transactionsOf(client: Client): Promise<TransactionList | undefined> {
  return client
    .admin()
    .listTransactions()
    .catch((error: unknown) => {
      const { name } = StreamBusError.from(error)
      return name === 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED' ? undefined : { transactions: [], isComplete: false }
    })
}

/** Reports who may connect. */
export function listenerCheck({ host, tlsCertificateFile, tokensFile, tokenEntries }: BrokerConfig): Finding {
  const tokens = tokensFile === '' && tokenEntries === '' ? 'no tokens' : 'tokens'
  return ok('listener', `${host}, ${tlsCertificateFile === '' ? 'no TLS' : 'TLS'}, ${tokens}`)
}

/** Reports on a port that a start would not refuse. `answer` comes from the broker running on it. */
export function portCheck({ host, port }: BrokerConfig, running?: RunningBroker, answer?: Answer): Finding {
  if (port === 0) return ok('port', '0: a free one is taken at the start')
  if (running === undefined) return ok('port', `${host}:${port} is free`)
  const pid = answer?.pid ?? running.pid
  const facts = [...(answer ? [`version ${answer.version}`] : []), ...(pid === undefined ? [] : [`pid ${pid}`])]
  return ok(
    'port',
    `${host}:${port} is taken by the broker that runs${facts.length > 0 ? ` (${facts.join(', ')})` : ''}`,
  )
}

/** `isAsked` is true if the user named this broker, so that it is expected to answer. */
export function brokerCheck(answer: Answer | StreamBusError, server: string, isAsked: boolean): Finding {
  if (answer instanceof StreamBusError) {
    if (answer.name === 'AUTHENTICATION_REQUIRED' || answer.name === 'CLUSTER_AUTHORIZATION_FAILED') {
      return ok('broker', `${server} answers; to check more, pass an admin's token with --token-file`)
    }
    return (isAsked ? fail : warn)('broker', answer.message, commandLineRemedyOf(answer, 'streambus'))
  }
  const found = `${answer.server} answers, version ${answer.version}`
  if (answer.version === releaseVersion) return ok('broker', found)
  return warn(
    'broker',
    `${found}; this command line is ${releaseVersion}`,
    'Restart the broker, or use its own version.',
  )
}

/** Returns undefined if there is no cluster to check. */
export function clusterCheck(answer: Answer, server: string): Finding | undefined {
  if (answer.cluster === undefined) return undefined
  const { status, text } = answer.cluster
  return { ok, warn, fail }[status](
    'cluster',
    text,
    `See what to do: streambus cluster status --server ${quoted(server)}`,
  )
}

/** Listing groups needs every coordinator, so it fails if one is damaged. Returns undefined if there are no groups. */
export function groupsCheck(answer: Answer, server: string): Finding | undefined {
  if (answer.groups === 0) return undefined
  if (typeof answer.groups === 'number') return ok('groups', `${countOf(answer.groups, 'group')} loaded`)
  const message = printable(answer.groups.message)
  const damaged = damagedGroupsOf(answer.groups)
  if (damaged === undefined) return warn('groups', `not checked: ${message}`, answer.groups.remedy)
  const remedy = [
    'Restore the files from a backup and restart the broker. If a newer release wrote them, run that release.',
    'Or accept that these groups begin without committed offsets:\n' +
      `${deleteDamagedCommand(damaged)} --server ${quoted(server)}`,
    'Then run doctor again: it reports one damaged partition at a time.',
  ]
  return fail('groups', message, remedy.join('\n'))
}

/** Returns undefined if no transaction is open. */
export function transactionsCheck(answer: Answer, server: string): Finding | undefined {
  if (answer.transactions === undefined) return undefined
  const { transactions, isComplete } = answer.transactions
  const fullCommand = (command: string): string => `streambus ${command} --server ${quoted(server)}`
  const worst =
    transactions.find(({ state }) => state === 'hanging') ?? transactions.find(({ ageMs }) => ageMs >= longWaitMs)
  if (worst === undefined) {
    if (!isComplete)
      return warn('transactions', 'not all could be checked', `Try again: ${fullCommand('transaction list')}`)
    return transactions.length === 0 ? undefined : ok('transactions', `${transactions.length} open, none for long`)
  }
  const held = heldText(worst)
  const found = `${nameOf(worst)} has been ${worst.state} for ${ageOf(worst)}${held && `; readers wait in ${held}`}`
  if (worst.state === 'hanging') {
    return fail(
      'transactions',
      found,
      `No coordinator knows it, so it never ends. Abort it: ${fullCommand(abortCommand(worst))}`,
    )
  }
  if (worst.state !== 'open')
    return warn('transactions', found, `It waits for partitions: ${fullCommand('cluster status')}`)
  const timeout = `The broker aborts it after ${spanText(worst.timeoutMs)}.`
  return warn(
    'transactions',
    found,
    `${timeout} If its producer is gone, abort it now: ${fullCommand(abortCommand(worst))}`,
  )
}

export function brokerClockCheck(answer: Answer): Finding {
  const { clockDifferenceMs, uncertaintyMs } = answer
  const size = Math.abs(clockDifferenceMs)
  const found = `the broker's is ${latencyText(size)} ${clockDifferenceMs < 0 ? 'behind' : 'ahead'}`
  if (size <= maxClockDifferenceMs + uncertaintyMs) return ok("broker's clock", found)
  const remedy = 'Set both by a time server: times of records come from clients, retention goes by the broker.'
  return warn("broker's clock", found, remedy)
}

export function issuerChecks({ downIssuers }: Pick<Answer, 'downIssuers'>): Finding[] {
  const remedy = "The broker's log has the cause. Avoid restarts, because a broker that starts has no keys."
  return (Array.isArray(downIssuers) ? downIssuers : []).map((url) =>
    warn('logins', `the keys of the OpenID provider ${printable(String(url))} can't be fetched`, remedy),
  )
}
