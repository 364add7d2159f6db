/**
 * The environment as a layer of the configuration: STREAMBUS_DATA_FOLDER for dataFolder.
 * Runs on: main, the command line. Touches: nothing.
 * An unknown variable with this prefix is rejected, so that a misspelt setting isn't silently ignored.
 */
import type { BrokerConfigKey } from '#core/base/config/broker-config.js'
import type { ConfigProblem } from './config-problems.js'
import { nearestOf } from '#core/base/errors/nearest.js'

export type Variables = Readonly<Record<string, string | undefined>>

const prefix = 'STREAMBUS_'

/** Variables of the command line and the client, which aren't broker settings. */
const otherVariables: readonly string[] = [
  'STREAMBUS_CONTEXT',
  'STREAMBUS_SERVER',
  'STREAMBUS_TLS_CA',
  'STREAMBUS_TLS_CERT',
  'STREAMBUS_TLS_KEY',
  'STREAMBUS_TLS_SERVER_NAME',
  'STREAMBUS_TOKEN',
]

/** Variables for the tests and tools of StreamBus itself. */
const developmentVariables = /^STREAMBUS_(TEST_\w+|KAFKA_JARS|LONG|REWRITE|SEED)$/

/**
 * Kubernetes sets these variables in every container if a Service is named "streambus". It also sets STREAMBUS_PORT, to
 * an address.
 */
const serviceLink = /^STREAMBUS_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$/
const serviceLinkValue = /^(tcp|udp|sctp):\/\//

export function environmentNameOf(key: string): string {
  return `${prefix}${key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`
}

export interface VariableTexts {
  /** The text of each key that is set. */
  readonly texts: ReadonlyMap<BrokerConfigKey, string>
  readonly problems: readonly ConfigProblem[]
}

/** Reads all settings from the environment. An unknown variable with our prefix is reported as a problem. */
export function readVariables(environment: Variables, keys: readonly BrokerConfigKey[]): VariableTexts {
  const keyOf = new Map(keys.map((key) => [environmentNameOf(key), key]))
  const texts = new Map<BrokerConfigKey, string>()
  const problems: ConfigProblem[] = []
  for (const [name, text] of Object.entries(environment)) {
    if (!name.startsWith(prefix) || text === undefined) continue
    const key = keyOf.get(name)
    if (key !== undefined) {
      if (!serviceLinkValue.test(text)) texts.set(key, text)
    } else if (!isOther(name)) problems.push(unknownVariable(name, [...keyOf.keys(), ...otherVariables]))
  }
  return { texts, problems }
}

function isOther(name: string): boolean {
  return otherVariables.includes(name) || developmentVariables.test(name) || serviceLink.test(name)
}

function unknownVariable(name: string, known: readonly string[]): ConfigProblem {
  const nearest = nearestOf(
    name.slice(prefix.length),
    known.map((other) => other.slice(prefix.length)),
  )
  const hint = nearest === undefined ? '; unset it' : `; did you mean ${prefix}${nearest}?`
  return { place: 'environment', message: `${name} is unknown${hint}` }
}
