/**
 * Converts the KAFKA_ variables of a Compose file or an env file, as the images of Apache, Confluent and Bitnami
 * turn them into properties.
 * Runs on: main. Touches: the files beside it that Compose would read, through `read`.
 */
import { dirname, join } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ComposeService, composeServices, type ReadFile } from './compose-file.js'
import { Conversion, type Fate } from './conversion.js'
import { convertAll, convertProperties } from './convert.js'
import { filledIn, type Variables, variablesIn } from './env-file.js'
import { brokerMappings, topicMappings } from './key-table.js'

/** Variables of the images themselves. The first pattern that matches decides. */
const imageVariables: readonly (readonly [RegExp, Fate, reason: string])[] = [
  [/^KAFKA_\w*JMX/, 'not supported', 'There is no JMX, and no reporter. Scrape /metrics.'],
  [/^KAFKA_(\w+_)?OPTS$/, 'not needed', 'There is no JVM. If these name a JAAS file, its logins are not copied.'],
  [/^KAFKA_(TOOLS_)?LOG4J_/, 'not needed', 'There is no Log4j. logLevel sets how much a broker logs.'],
  [/^KAFKA_(ENABLE_KRAFT|KRAFT_\w+|CLUSTER_ID)$/, 'not needed', 'Brokers keep the metadata themselves.'],
  [/^KAFKA_CREATE_TOPICS/, 'to do', 'Create these topics with `streambus topic create`.'],
  [
    /^KAFKA_CLIENT_(USERS?|PASSWORDS?)$/,
    'to do',
    'Logins are not copied. Create tokens or users; see docs/operating/security.md.',
  ],
  [
    /^KAFKA_(SSL_KEY_CREDENTIALS|CERTIFICATE_PASSWORD|TLS_TYPE)$/,
    'to do',
    'TLS takes PEM files. With tlsClientCaFile, every client needs a certificate.',
  ],
]

const brokerKeys = /^((advertised\.)?listeners|advertised\.host\.name|process\.roles|node\.id)$/
const knownKeys = new Set([...brokerMappings, ...topicMappings].map(([key]) => key))

/** Takes a server.properties, a Compose file or an env file. `service` chooses among the brokers of a Compose file. */
export function convertFile(file: string, read: ReadFile, service?: string): Conversion {
  const text = read(file)
  if (/^(["']?services["']?:|\s+(environment|env_file):)|^\s*\{[^]*"services"\s*:/m.test(text))
    return convertCompose(text, file, read, service)
  if (service !== undefined) {
    throw new StreamBusError('USAGE', `--service is for Compose files, but ${file} is not one`, {
      remedy: 'Leave it out.',
    })
  }
  const hasProperties = /^[ \t]*[a-z][\w-]*(\.[\w-]+)+[ \t]*[=:]/m.test(text)
  const variables = variablesIn(text)
  if (hasProperties || keysOf(variables).size === 0) return convertProperties(text, file)
  return convertVariables(variables, file, new Map())
}

function convertCompose(text: string, file: string, read: ReadFile, wanted: string | undefined): Conversion {
  const services = composeServices(text, file, read)
  const brokers = brokersAmong(services)
  const chosen = wanted === undefined ? brokers[0] : services.find(({ name }) => name === wanted)
  const names = (some: readonly ComposeService[]): string => some.map(({ name }) => name).join(', ')
  if (chosen === undefined && wanted !== undefined) {
    const remedy = `Give --service one of ${names(brokers.length > 0 ? brokers : services)}.`
    throw new StreamBusError('USAGE', `${file} has no service ${wanted}`, { remedy })
  }
  const problem = (chosen ?? services.find((one) => one.problem !== undefined))?.problem
  if (problem !== undefined) throw problem
  if (chosen === undefined) {
    throw new StreamBusError('USAGE', `no service of the Compose file ${file} has the KAFKA_ variables of a broker`, {
      remedy:
        'If the broker mounts a server.properties, pass that. Without settings, `streambus broker` needs no file.',
    })
  }
  const conversion = convertVariables(chosen.variables, `${file}, service ${chosen.name}`, dotEnvBeside(file, read))
  const others = brokers.filter((one) => one !== chosen)
  if (others.length > 0)
    conversion.steps.unshift(`This is the service ${chosen.name}. Convert the others with --service: ${names(others)}.`)
  return conversion
}

/** Applications have KAFKA_ variables too, and StreamBus needs no controllers. */
function brokersAmong(services: readonly ComposeService[]): ComposeService[] {
  const having = (isWanted: (key: string) => boolean): ComposeService[] =>
    services.filter(({ variables }) => [...keysOf(variables).keys()].some(isWanted))
  const certain = having((key) => brokerKeys.test(key))
  const all = certain.length > 0 ? certain : having((key) => knownKeys.has(key))
  const brokers = all.filter(({ variables }) => variables.get(keysOf(variables).get('process.roles')!) !== 'controller')
  return brokers.length > 0 ? brokers : all
}

function dotEnvBeside(file: string, read: ReadFile): Variables {
  try {
    return variablesIn(read(join(dirname(file), '.env')))
  } catch {
    // Most projects have none. A placeholder that needs it is then reported.
    return new Map()
  }
}

function keyOf(name: string): string {
  if (name === 'KAFKA_TLS_CLIENT_AUTH') return 'ssl.client.auth'
  const words = name.replace(/^KAFKA_(CFG_)?/, '').toLowerCase()
  return words.replace(/_{1,3}/g, ({ length }) => '._-'[length - 1]!)
}

/** Returns the variable that sets each property. KAFKA_CFG_ takes precedence. */
function keysOf(variables: Variables): Map<string, string> {
  const names = new Map<string, string>()
  for (const name of variables.keys()) {
    if (/^KAFKA_\w+$/.test(name) && !names.get(keyOf(name))?.startsWith('KAFKA_CFG_')) names.set(keyOf(name), name)
  }
  return names
}

function convertVariables(variables: Variables, where: string, outer: Variables): Conversion {
  const used = new Set<string>()
  const known = new Map(outer)
  const values: Variables = new Map()
  for (const [name, text] of variables) {
    values.set(name, filledIn(text, known, used))
    // In an env file, a line may use those before it.
    if (!outer.has(name)) known.set(name, values.get(name)!)
  }
  const names = keysOf(variables)
  const properties = new Map([...names].map(([key, name]) => [key, values.get(name)!]))
  const conversion = new Conversion(where, properties, names)
  for (const [key, name] of names) {
    const rule = imageVariables.find(([pattern]) => pattern.test(name))
    if (rule !== undefined) conversion.account(key, rule[1], rule[2])
  }
  convertAll(conversion, (key) => key)
  const keys = [...conversion.keys]
  conversion.keys.clear()
  for (const [key, entry] of keys) conversion.keys.set(names.get(key)!, entry)
  for (const name of variables.keys()) {
    if (!/^KAFKA_\w+$/.test(name) || conversion.keys.has(name)) continue
    conversion.keys.set(name, { fate: 'not needed', reason: `${names.get(keyOf(name))} takes precedence.` })
  }
  const { tlsKeyFile, tlsClientCaFile } = conversion.config
  const isBitnami = [...variables.keys()].some((name) => name.startsWith('KAFKA_CFG_'))
  if (isBitnami && tlsKeyFile !== undefined && tlsClientCaFile === undefined && !names.has('ssl.client.auth'))
    conversion.steps.push("Bitnami's image requires clients' certificates by default. For that, set tlsClientCaFile.")
  if (used.size > 0)
    conversion.steps.push(`Placeholders got their values from the files, not from your shell: ${[...used].join(', ')}.`)
  return conversion
}
