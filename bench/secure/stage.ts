/**
 * Starts StreamBus and Kafka with the same certificate and a login each.
 * Runs on: main. Touches: processes, loopback, files in the benchmark's folder.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '#src/tools/bench/free-port.js'
import type { Subject } from '../kafka/loads.js'
import type { Places } from '../runner/benchmark.js'
import { Kafka, type KafkaOptions } from '../single/kafka.js'
import { isReady, startBrokerOf } from '../single/streambus.js'
import { runTool } from '../support/processes.js'

export interface SecureStage {
  readonly places: Places
  /** Makes the command line reach the broker. */
  readonly env: NodeJS.ProcessEnv
  readonly kafka: Kafka
  readonly kafkaSubject: Subject
}

const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

export async function startSecureBrokers(places: Places, warmLimitSeconds: number): Promise<SecureStage> {
  const { root, folder } = places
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
  const security = {
    STREAMBUS_TLS_CERTIFICATE_FILE: certificate,
    STREAMBUS_TLS_KEY_FILE: key,
    STREAMBUS_TOKENS_FILE: tokens,
  }
  const probe = { ...isReady, ca: readFileSync(certificate) }
  const { address } = await startBrokerOf(root, join(folder, 'streambus'), security, probe)
  const env = {
    ...process.env,
    STREAMBUS_SERVER: `wss://${address}`,
    STREAMBUS_TLS_CA: certificate,
    STREAMBUS_TOKEN: token,
  }
  return { places, env, ...(await startKafka({ ...places, warmLimitSeconds }, certificate, key, token)) }
}

/** Topics are created over the plain listener. Only the producer uses the other one. */
async function startKafka(places: Omit<KafkaOptions, 'address'>, certificate: string, key: string, password: string) {
  const [keyStore, config] = [join(places.folder, 'kafka.pem'), join(places.folder, 'producer.properties')]
  writeFileSync(keyStore, readFileSync(key, 'utf8') + readFileSync(certificate, 'utf8'))
  const secure = `127.0.0.1:${await freePort()}`
  const clientLines = [
    'security.protocol=SASL_SSL',
    'sasl.mechanism=PLAIN',
    `sasl.jaas.config=${login} username="bench" password="${password}";`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${certificate}`,
  ]
  writeFileSync(config, clientLines.join('\n'))
  const brokerLines = [
    'sasl.enabled.mechanisms=PLAIN',
    `listener.name.sasl_ssl.plain.sasl.jaas.config=${login} user_bench="${password}";`,
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${keyStore}`,
  ]
  const adapt = (properties: string): string =>
    properties
      .replaceAll('listeners=', `listeners=SASL_SSL://${secure},`)
      .replace('protocol.map=', 'protocol.map=SASL_SSL:SASL_SSL,') + brokerLines.join('\n')
  const kafka = new Kafka({ ...places, address: undefined, adapt, producer: { bootstrap: secure, config } })
  await kafka.startCold()
  await kafka.warm()
  return { kafka, kafkaSubject: { broker: kafka.server!.address, server: kafka.server!, synced: 'no' } as const }
}
