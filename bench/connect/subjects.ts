/**
 * Starts `streambus connect` or Debezium on the table `orders`. Both write exactly once, as JSON without schemas.
 * Runs on: main. Touches: processes, loopback, the cache of peers.
 */
import type { ChildProcess } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '#src/tools/bench/free-port.js'
import type { Places } from '../runner/benchmark.js'
import type { Postgres } from '../support/postgres.js'
import { runTool, start } from '../support/processes.js'
import { until } from '../support/until.js'

export interface Stage extends Places {
  readonly postgres: Postgres
  readonly server: string
  readonly kafkaServer: string
}

/** Without these, Debezium sleeps for half a second whenever its queue is empty, and sends batches of 16 KiB. */
const tuning = {
  'poll.interval.ms': '10',
  'producer.override.batch.size': '262144',
}

export function startOurs({ root, folder, postgres, server }: Stage): ChildProcess {
  const file = join(folder, 'connectors.yaml')
  writeFileSync(
    file,
    JSON.stringify({
      connectors: { shop: { 'connector.class': 'postgres', 'database.url': postgres.url(), tables: 'orders' } },
    }),
  )
  return start(process.execPath, [join(root, 'bin/streambus.js'), 'connect', '--config', file, '--server', server], {
    stdio: 'ignore',
  })
}

async function jarsOf(pom: string, cache: string): Promise<string> {
  const jars = join(cache, `debezium-${createHash('sha256').update(readFileSync(pom)).digest('hex').slice(0, 8)}`)
  if (existsSync(jars)) return jars
  await runTool('mvn', ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${jars}.new`], {
    timeoutMs: 600_000,
  })
  renameSync(`${jars}.new`, jars)
  return jars
}

export async function startDebezium(
  { root, folder, cache, postgres, kafkaServer }: Stage,
  heap: string,
): Promise<ChildProcess> {
  const example = (name: string): string => join(root, 'examples/kafka/debezium', name)
  const jars = await jarsOf(example('pom.xml'), cache)
  const [url, file] = [`http://127.0.0.1:${await freePort()}`, join(folder, 'worker.properties')]
  writeFileSync(
    file,
    `${readFileSync(example('worker.properties'), 'utf8')}bootstrap.servers=${kafkaServer}\nlisteners=${url}\n`,
  )
  // These are the flags of Kafka's connect-distributed.sh.
  const flags = [
    '-Xms256M',
    `-Xmx${heap}`,
    '-XX:+UseG1GC',
    '-XX:MaxGCPauseMillis=20',
    '-XX:InitiatingHeapOccupancyPercent=35',
  ]
  const child = start('java', [...flags, '-cp', `${jars}/*`, 'org.apache.kafka.connect.cli.ConnectDistributed', file], {
    stdio: 'ignore',
  })
  const config: object = JSON.parse(readFileSync(example('connector.json'), 'utf8'))
  const request = {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ ...config, ...tuning, 'database.port': `${postgres.port}` }),
  }
  await until('Connect takes the connector', () =>
    fetch(`${url}/connectors/shop/config`, request).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  return child
}
