/**
 * Reads TLS and SASL settings from the properties file of a Java client or of librdkafka. Error messages never include
 * a secret.
 * Runs on: main. Touches: that file, and the certificates that it names.
 */
import { readFileSync } from 'node:fs'
import { type ConnectionOptions, createSecureContext } from 'node:tls'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { settingsText } from '#core/base/text/text-reader.js'
import type { Access } from './connection.js'
import { saslMechanisms, type SaslOptions } from './sasl.js'

type Properties = ReadonlyMap<string, string>

const protocols = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']
const javaStoreMagic = 0xfeed_feed

/** Throws USAGE. */
export function accessOf(path: string | undefined): Access {
  if (path === undefined) {
    return { name: 'Kafka', securityHint: 'If it needs TLS or a login, pass --kafka-config client.properties.' }
  }
  const properties = propertiesOf(textOf(read('--kafka-config', path), path))
  const given = properties.get('security.protocol')
  const protocol = given?.toUpperCase() ?? 'PLAINTEXT'
  const hasSecurity = [...properties.keys()].some((key) => /^(sasl|ssl)\./.test(key))
  if (!protocols.includes(protocol) || (given === undefined && hasSecurity)) {
    throw usage(`${path}: security.protocol is ${given ?? 'not set'}`, `Use one of ${protocols.join(', ')}.`)
  }
  return {
    name: 'Kafka',
    securityHint: `Check security.protocol (${protocol}) and the ssl settings in ${path}.`,
    tls: protocol.endsWith('SSL') ? tlsOf(path, properties) : undefined,
    sasl: protocol.startsWith('SASL') ? saslOf(path, properties) : undefined,
  }
}

export function propertiesOf(text: string): Properties {
  const properties = new Map<string, string>()
  const lines = text.split(/\r\n?|\n/).map((line) => line.trimStart())
  for (let index = 0; index < lines.length; index++) {
    let line = lines[index]!
    if (/^[#!]/.test(line)) continue
    while (/(?<!\\)(\\\\)*\\$/.test(line)) line = line.slice(0, -1) + (lines[++index] ?? '')
    const [, key, value = ''] = /^([^=:\s]+)\s*[=:]?\s*(.*)$/.exec(line) ?? []
    if (key !== undefined) properties.set(key, unescaped(value).trimEnd())
  }
  return properties
}

function unescaped(text: string): string {
  const controls: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }
  return text.replace(/\\(u[\da-fA-F]{4}|.)/g, (_, code: string) =>
    code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (controls[code] ?? code),
  )
}

function saslOf(path: string, properties: Properties): SaslOptions {
  const mechanism = (properties.get('sasl.mechanism') ?? properties.get('sasl.mechanisms'))?.toUpperCase()
  if (mechanism === undefined || !saslMechanisms.includes(mechanism)) {
    const remedy = `Use one of ${saslMechanisms.join(', ')}, or a client certificate.`
    throw usage(`${path}: sasl.mechanism is ${mechanism ?? 'not set'}`, remedy)
  }
  const [username, password] = ['username', 'password'].map((name) => {
    const option = new RegExp(String.raw`\b${name}\s*=\s*(?:(["'])((?:\\.|(?!\1).)*)\1|([^\s;]+))`)
    const [, , quoted, bare] = option.exec(properties.get('sasl.jaas.config') ?? '') ?? []
    return properties.get(`sasl.${name}`) ?? (quoted === undefined ? bare : unescaped(quoted))
  })
  if (username !== undefined && password !== undefined) return { mechanism, username, password }
  throw usage(`${path} lacks a user name or a password`, 'Set sasl.jaas.config, or sasl.username and sasl.password.')
}

function tlsOf(path: string, properties: Properties): ConnectionOptions {
  const file = (key: string): Buffer | undefined => {
    const name = properties.get(key)
    if (name === undefined) return undefined
    const bytes = read(`${path}: ${key}`, name)
    // Key stores are binary and PEM is text. In UTF-16, PEM has zero bytes between its letters.
    return bytes.toString('latin1').replaceAll('\0', '').includes('-----BEGIN')
      ? Buffer.from(textOf(bytes, name))
      : bytes
  }
  // Java allows spaces instead of line breaks in PEM.
  const inline = (key: string) => properties.get(key)?.replace(/\s*(-----[A-Z ]+-----)\s*/g, '\n$1\n')
  const ca = file('ssl.truststore.location') ?? file('ssl.ca.location') ?? inline('ssl.truststore.certificates')
  if (ca !== undefined && !ca.includes('-----BEGIN')) {
    const remedy = 'Convert it with "keytool -list -rfc -keystore FILE > ca.pem", and name that file instead.'
    throw usage(`${path}: the trust store is not in PEM format`, remedy)
  }
  const store = file('ssl.keystore.location')
  if (store !== undefined && store.length >= 4 && store.readUInt32BE(0) === javaStoreMagic) {
    const remedy = 'Convert it with "keytool -importkeystore -srckeystore FILE -destkeystore client.p12".'
    throw usage(`${path}: the key store is in JKS format`, remedy)
  }
  const pem = store?.includes('-----BEGIN') === true ? store : undefined
  const pfx = pem === undefined ? store : undefined
  const cert = pem ?? file('ssl.certificate.location') ?? inline('ssl.keystore.certificate.chain')
  const key = pem ?? file('ssl.key.location') ?? inline('ssl.keystore.key')
  const passphrase = properties.get(pfx === undefined ? 'ssl.key.password' : 'ssl.keystore.password')
  const checksName = !['', 'none'].includes(properties.get('ssl.endpoint.identification.algorithm') ?? 'https')
  try {
    const secureContext = createSecureContext({ ca, cert, key, pfx, passphrase })
    return checksName ? { secureContext } : { secureContext, checkServerIdentity: () => undefined }
  } catch (error) {
    const what = `${path}: the client certificate can't be used: ${(error as Error).message}`
    throw usage(what, 'Check the key store and its password.')
  }
}

function read(what: string, path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const why = code === 'ENOENT' ? 'there is no such file' : `it can't be read (${code})`
    throw usage(`${what} ${path}: ${why}`, 'Check the path.')
  }
}

/** Java writes properties in Latin-1, and most editors in UTF-8. */
function textOf(bytes: Buffer, path: string): string {
  try {
    return settingsText(bytes, path, 'latin1')
  } catch (error) {
    const { message, remedy } = StreamBusError.from(error)
    throw usage(message, remedy)
  }
}

function usage(what: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', what, { remedy })
}
