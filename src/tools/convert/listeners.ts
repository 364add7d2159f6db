/**
 * Converts Kafka's listeners, their security and its quorum. The result is never more open than Kafka was.
 * Runs on: main. Touches: nothing.
 */
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type { Conversion } from './conversion.js'

interface Listener {
  readonly name: string
  readonly host: string
  readonly port: number
}

const protocolMap = 'listener.security.protocol.map'
const ourListeners = [
  ['kafkaPort', 'kafkaAdvertisedAddress'],
  ['kafkaExternalPort', 'kafkaExternalAddress'],
] as const

function parse(conversion: Conversion, key: string, items: readonly string[] = conversion.list(key)): Listener[] {
  return items.map((item) => {
    const [, name = '', host, port] = /^(?:([\w-]+)(?::\/\/|@))?\[?([\w.:%-]*)\]?:(\d+)$/.exec(item) ?? []
    if (host === undefined || Number(port) > 65_535)
      throw conversion.invalid(key, 'addresses that end in HOST:PORT, with commas between')
    return { name: name.toUpperCase(), host, port: Number(port) }
  })
}

/** Before version 3, Kafka also took `host.name` and `port`. */
function listenersOf(conversion: Conversion, prefix: '' | 'advertised.'): Listener[] {
  const [key, hostKey, portKey] = [`${prefix}listeners`, `${prefix}host.name`, `${prefix}port`]
  for (const one of [key, hostKey, portKey])
    conversion.account(one, 'converted', `the ${prefix ? 'addresses' : 'ports'} for Kafka clients`)
  if (conversion.text(key) !== undefined) {
    for (const old of [hostKey, portKey]) conversion.account(old, 'not needed', `${key} takes precedence.`)
    return parse(conversion, key)
  }
  // Files for containers often have only these, and their protocols must not be lost.
  const advertised = parse(conversion, 'advertised.listeners')
  if (advertised.length > 0 && !conversion.text(hostKey) && !conversion.text(portKey))
    return advertised.map((one) => ({ ...one, host: '' }))
  const port = conversion.text(portKey) ?? conversion.text('port') ?? '9092'
  return parse(conversion, Number(port) <= 65_535 ? hostKey : portKey, [
    `PLAINTEXT://${conversion.text(hostKey) ?? ''}:${port}`,
  ])
}

export function convertListeners(conversion: Conversion): void {
  const { config, steps } = conversion
  const internal = ['controller.listener.names', 'control.plane.listener.name'].flatMap((key) => conversion.list(key))
  const all = listenersOf(conversion, '').filter(({ name }) => !internal.some((one) => one.toUpperCase() === name))
  const advertised = listenersOf(conversion, 'advertised.')
  const betweenBrokers = conversion.text('inter.broker.listener.name')?.toUpperCase()
  const kept = all
    .filter(({ name }) => all.length <= 2 || name !== betweenBrokers)
    .filter(({ port }, index, others) => others.findIndex((other) => other.port === port) === index)
    .slice(0, 2)
  for (const { name, port } of all.filter((one) => !kept.includes(one)))
    steps.push(`The listener ${name} on port ${port} is left out: there are two ports for Kafka clients.`)
  if (kept.length === 0) conversion.account('listeners', 'not needed', 'It has no listener for clients.')
  for (const [index, { name, port }] of kept.entries()) {
    const [portKey, addressKey] = ourListeners[index]!
    const address = advertised.find((one) => one.name === name && one.host !== '')
    config[portKey] = port
    if (address !== undefined) config[addressKey] = addressText(address)
  }
  convertSecurity(conversion, all)
  convertQuorum(conversion)
  if (kept.length > 0) convertHost(conversion, kept)
}

function convertSecurity(conversion: Conversion, listeners: readonly Listener[]): void {
  const { config, steps } = conversion
  const pairs = conversion.list(protocolMap).map((pair) => pair.toUpperCase().split(/\s*:\s*/))
  const protocols = listeners.map(({ name }) => {
    const protocol = pairs.find(([one]) => one === name)?.[1] ?? name
    if (/^(SASL_)?(SSL|PLAINTEXT)$/.test(protocol)) return protocol
    throw conversion.invalid(protocolMap, `${name}:PLAINTEXT, or SSL, SASL_PLAINTEXT or SASL_SSL for that listener`)
  })
  conversion.account(protocolMap, 'converted', 'whether TLS and tokens are on')
  const withTls = listeners.filter((_, index) => protocols[index]!.endsWith('SSL'))
  if (withTls.length > 0) {
    config.tlsCertificateFile = './tls/broker.crt'
    config.tlsKeyFile = './tls/broker.key'
    steps.push('Export the key store as PEM to tlsCertificateFile and tlsKeyFile, without a password.')
  }
  if (withTls.some(({ name }) => needsCertificate(conversion, name))) {
    config.tlsClientCaFile = './tls/clients-ca.crt'
    steps.push('Export the trust store as PEM to tlsClientCaFile. Every client then needs a certificate.')
  }
  if (protocols.some((one) => one.startsWith('SASL')) || conversion.text('authorizer.class.name') !== undefined) {
    config.tokensFile = './tokens.yaml'
    steps.push('Create tokensFile with `streambus token create`. Every client must log in.')
  }
  if (new Set(protocols).size > 1)
    steps.push("Kafka's listeners differ in security. Here, all ports get the protections of all of them.")
}

function needsCertificate(conversion: Conversion, listener: string): boolean {
  const own = `listener.name.${listener.toLowerCase()}.ssl.client.auth`
  const key = conversion.properties.has(own) ? own : 'ssl.client.auth'
  const value = conversion.text(key)?.toLowerCase() ?? 'none'
  if (!['required', 'requested', 'none'].includes(value)) throw conversion.invalid(key, 'required, requested or none')
  return value === 'required'
}

function convertHost({ config, steps }: Conversion, listeners: readonly Listener[]): void {
  const hosts = [...new Set(listeners.map(({ host }) => host || '0.0.0.0'))]
  const host = hosts[0]!
  const isSafe = config.tlsKeyFile !== undefined && config.tokensFile !== undefined
  config.host = isSafe || isLoopbackAddress(host) ? host : '127.0.0.1'
  if (config.host !== host)
    steps.push(
      `Only this machine can connect. For others, set host to ${host}, with TLS and tokens or with allowInsecure.`,
    )
  if (hosts.length > 1) steps.push(`All ports share one host, but Kafka listened on ${hosts.join(' and ')}.`)
  if (['0.0.0.0', '::'].includes(config.host) && config.advertisedHost === undefined)
    steps.push("Set advertisedHost to this machine's name.")
}

function convertQuorum(conversion: Conversion): void {
  const { config, steps } = conversion
  const roles = conversion.list('process.roles').sort().join()
  const key = `controller.quorum.${conversion.text('controller.quorum.voters') ? 'voters' : 'bootstrap.servers'}`
  const voters = parse(conversion, key)
  if (roles === 'controller') {
    steps.push("This is a controller's file, and StreamBus needs no controllers. Convert the brokers' files.")
  } else if (
    roles === 'broker,controller' &&
    voters.length > 1 &&
    new Set(voters.map(({ host }) => host)).size === voters.length
  ) {
    config.clusterPeers = voters.map(({ host }) => addressText({ host, port: brokerConfigOf().peerPort }))
    config.clusterSecretFile = './cluster-secret'
    const own = voters.find(({ name }) => Number(name || -1) === config.brokerId)
    if (own !== undefined) config.advertisedHost = own.host
    conversion.account(key, 'converted', 'clusterPeers')
    steps.push('Put the same secret of 16 characters or more into clusterSecretFile on every broker.')
  } else {
    steps.push('This broker runs alone. For a cluster, set clusterPeers; see docs/operating/cluster.md.')
  }
}
