/**
 * Every rule that a configuration and its files must meet. The start, `config check` and `doctor` run this one list.
 * Runs on: main, the command line. Touches: the files of certificates, tokens and keys.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { advertisedAddresses } from '#core/frontend/workers/advertised.js'
import { checkClusterConfig } from './cluster/cluster-config.js'
import { checkFrontEnd } from './gateway/front-end-rule.js'
import { codecs, missingCodecsWarning } from './gateway/unpackers.js'
import { grpcAddressOf } from './config/advertised-names.js'
import { ConfigError } from './config/config-problems.js'
import { checkListener } from './config/listener-rule.js'
import { type Log, silentLog } from './process/log-sink.js'
import { archiveKeyOf } from './security/archive-key.js'
import { loopbackWarningOf } from './security/loopback-warning.js'
import { Security } from './security/security.js'

/** A reason why the broker won't start. */
export interface Refusal {
  /** The line of `doctor` that reports it. */
  readonly check: string
  readonly error: StreamBusError
}

export interface StartVerdict {
  readonly refusals: readonly Refusal[]
  /** Undefined if a certificate or tokens file was refused. */
  readonly security: Security | undefined
  /** Resolves when the last warning has been logged, which may have to wait for a DNS lookup. */
  readonly warned: Promise<void>
}

/** Each rule throws to refuse the start, and may return a warning. */
const rules: readonly (readonly [check: string, rule: (config: BrokerConfig) => string | void])[] = [
  ['listener', checkListener],
  ['configuration', (config) => (config.clusterPeers.length > 0 ? checkClusterConfig(config) : undefined)],
  ['configuration', checkAdvertisedAddresses],
  ['configuration', checkPortsDiffer],
  ['configuration', (config) => void archiveKeyOf(config)],
  ['front end', checkFrontEnd],
  ['configuration', (config) => (config.applyCompressionType ? missingCodecsWarning(codecs) : undefined)],
]

/** Warnings go to `log`. */
export async function evaluateStartChecks(config: BrokerConfig, log: Log): Promise<StartVerdict> {
  const refusals: Refusal[] = []
  const refuse = (check: string, thrown: unknown): undefined => {
    const error = StreamBusError.from(thrown)
    if (!refusals.some((known) => known.error.message === error.message)) refusals.push({ check, error })
    return undefined
  }
  for (const [check, rule] of rules) {
    try {
      const warning = rule(config)
      if (typeof warning === 'string') log.warn(warning)
    } catch (error) {
      refuse(check, error)
    }
  }
  const security = await Security.load(config, log).catch((error) => refuse('listener', error))
  if (security === undefined) {
    // A bad certificate would hide problems with the tokens, so load them again without TLS.
    const withoutTls = { ...config, tlsCertificateFile: '', tlsKeyFile: '', tlsClientCaFile: '' }
    await Security.load(withoutTls, silentLog).catch((error) => refuse('listener', error))
  }
  const warned = loopbackWarningOf(config).then((warning) => (warning === undefined ? undefined : log.warn(warning)))
  return { refusals, security, warned }
}

/** Throws the first refusal. Resolves with the certificates and tokens. */
export async function checkStart(config: BrokerConfig, log: Log): Promise<Security> {
  const { refusals, security } = await evaluateStartChecks(config, log)
  if (refusals.length > 0) throw refusals[0]!.error
  return security!
}

function checkAdvertisedAddresses(config: BrokerConfig): void {
  try {
    grpcAddressOf(config, config.grpcPort > 0 ? config.grpcPort : 10_400, undefined)
    if (config.kafkaPort >= 0)
      advertisedAddresses(config, { internal: config.kafkaPort, external: config.kafkaExternalPort })
  } catch (error) {
    const { message, remedy } = StreamBusError.from(error)
    throw new ConfigError([{ place: '', message }], remedy)
  }
}

export type PortKey = 'port' | 'peerPort' | 'kafkaPort' | 'kafkaExternalPort' | 'grpcPort'

/** Returns the keys of the ports that the broker opens, except those set to pick any free port. */
export function portKeysOf(config: BrokerConfig): PortKey[] {
  const keys = ['port', 'peerPort', 'kafkaPort', 'kafkaExternalPort', 'grpcPort'] as const
  return keys.filter((key) => config[key] > 0 && (key !== 'peerPort' || config.clusterPeers.length > 0))
}

function checkPortsDiffer(config: BrokerConfig): void {
  const keys = portKeysOf(config)
  const problems = keys.flatMap((key) => {
    const first = keys.find((other) => config[other] === config[key])
    return first === key ? [] : [{ place: '', message: `${first} and ${key} are both ${config[key]}` }]
  })
  if (problems.length > 0) throw new ConfigError(problems, 'Give each its own port.')
}
