/**
 * Starts the worker and the connector of examples/kafka/debezium.
 * Runs on: the test process. Touches: a JVM, a free port.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { freePort } from '#src/tools/bench/free-port.js'
import type { Postgres } from '../../bench/support/postgres.js'
import { jarsOf, java } from '../kafka/installed.js'
import { Program } from '../kafka/program.js'

const example = (name: string) => readFileSync(`examples/kafka/debezium/${name}`, 'utf8')

export async function startDebezium(
  bootstrap: string,
  postgres: Postgres,
  changes = {},
  ...mavenArgs: string[]
): Promise<Program> {
  const [url, file] = [`http://127.0.0.1:${await freePort()}`, `${postgres.folder}/worker.properties`]
  writeFileSync(file, `${example('worker.properties')}bootstrap.servers=${bootstrap}\nlisteners=${url}\n`)
  const jars = await jarsOf('examples/kafka/debezium/pom.xml', ...mavenArgs)
  const worker = new Program(java(jars, 'org.apache.kafka.connect.cli.ConnectDistributed', file))
  const config = { ...JSON.parse(example('connector.json')), 'database.port': `${postgres.port}`, ...changes }
  const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(config) }
  await worker.until('it takes the connector', async () => {
    const response = await fetch(`${url}/connectors/shop/config`, request).catch(() => undefined)
    if (response?.status === 400) throw new Error(await response.text())
    return response?.ok
  })
  return worker
}
