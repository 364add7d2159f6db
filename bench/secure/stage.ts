/**
 * Starts StreamBus and Kafka with the same certificate and a login each.
 * Runs on: main. Touches: processes, loopback, files in the benchmark's folder.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ConnectOptions } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { ClientProcess } from '../client/client-process.js'
import type { Places } from '../runner/benchmark.js'
import { checkoutOf, isOurs } from '../runner/checkouts.js'
import { Kafka, type KafkaOptions } from '../single/kafka.js'
import { isReady, startBrokerOf } from '../single/streambus.js'
import { runTool } from '../support/processes.js'
import type { Probe, ServerProcess } from '../support/server-process.js'

export interface SecureStage {
  readonly places: Places
  /** By subject. */
  readonly ours: ReadonlyMap<string, SecureBroker>
  readonly kafka: Kafka | undefined
}

export interface SecureBroker {
  readonly server: ServerProcess
  readonly client: ClientProcess
  readonly target: ConnectOptions
}

/** One certificate and one login, which every broker accepts. */
export interface Security {
  /** The settings of our broker, and how to ask whether it is ready. */
  readonly environment: NodeJS.ProcessEnv
  readonly probe: Probe
  /** The settings of Kafka's broker. */
  readonly brokerLines: readonly string[]
  /** The file with the settings of Java's client. */
  readonly config: string
  targetOf(server: ServerProcess): ConnectOptions
}

const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

export async function startSecureBrokers(
  places: Places,
  subjects: readonly string[],
  warmLimitSeconds: number,
): Promise<SecureStage> {
  const security = await createSecurity(places)
  const ours = new Map<string, SecureBroker>()
  for (const subject of subjects.filter(isOurs)) {
    const [checkout, folder] = [checkoutOf(subject), join(places.folder, `streambus-${ours.size}`)]
    const server = await startBrokerOf(checkout, folder, security.environment, security.probe)
    ours.set(subject, { server, client: new ClientProcess(checkout), target: security.targetOf(server) })
  }
  const kafka = subjects.includes('kafka')
    ? await startSecureKafka({ ...places, warmLimitSeconds }, security)
    : undefined
  await kafka?.warm()
  return { places, ours, kafka }
}

export async function createSecurity({ root, folder }: Places): Promise<Security> {
  const [certificate, key, tokens] = [join(folder, 'tls.crt'), join(folder, 'tls.key'), join(folder, 'tokens.yaml')]
  const name = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1']
  await runTool('openssl', [
    'req',
    '-x509',
    '-newkey',
    'rsa:2048',
    '-nodes',
    '-keyout',
    key,
    '-out',
    certificate,
    ...name,
  ])
  const create = ['token', 'create', '--name', 'bench', '--roles', 'admin', '--add-to', tokens]
  const token = (await runTool(process.execPath, [join(root, 'bin/streambus.js'), ...create])).trim()
  const environment = {
    STREAMBUS_TLS_CERTIFICATE_FILE: certificate,
    STREAMBUS_TLS_KEY_FILE: key,
    STREAMBUS_TOKENS_FILE: tokens,
  }
  const ca = readFileSync(certificate, 'utf8')
  const [keyStore, config] = [join(folder, 'kafka.pem'), join(folder, 'client.properties')]
  writeFileSync(keyStore, readFileSync(key, 'utf8') + ca)
  const clientLines = [
    'security.protocol=SASL_SSL',
    'sasl.mechanism=PLAIN',
    `sasl.jaas.config=${login} username="bench" password="${token}";`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${certificate}`,
  ]
  writeFileSync(config, clientLines.join('\n'))
  const brokerLines = [
    'sasl.enabled.mechanisms=PLAIN',
    `listener.name.sasl_ssl.plain.sasl.jaas.config=${login} ` +
      `username="bench" password="${token}" user_bench="${token}";`,
    'group.initial.rebalance.delay.ms=0',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${keyStore}`,
  ]
  const targetOf = ({ address }: ServerProcess): ConnectOptions => ({
    servers: [`wss://${address}`],
    tls: { ca },
    token,
  })
  return { environment, probe: { ...isReady, ca: Buffer.from(ca) }, brokerLines, config, targetOf }
}

/** Kafka keeps its plain listener for the driver's own commands. The loads use the one in `options.producer`. */
export async function startSecureKafka(
  places: Omit<KafkaOptions, 'address'>,
  { brokerLines, config }: Security,
): Promise<Kafka> {
  const secure = `127.0.0.1:${await freePort()}`
  const adapt = (properties: string): string =>
    properties
      .replaceAll('listeners=', `listeners=SASL_SSL://${secure},`)
      .replace('protocol.map=', 'protocol.map=SASL_SSL:SASL_SSL,') + brokerLines.join('\n')
  const kafka = new Kafka({ ...places, address: undefined, adapt, producer: { bootstrap: secure, config } })
  await kafka.startCold()
  return kafka
}
