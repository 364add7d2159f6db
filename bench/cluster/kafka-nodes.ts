/**
 * Three nodes of Apache Kafka, each broker and controller. They acknowledge without syncing, as is Kafka's default.
 * Runs on: main. Touches: processes, loopback.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Places } from '../runner/benchmark.js'
import type { Security } from '../secure/stage.js'
import { clusterId, collector, fetchJars, probe, storageTool } from '../single/kafka.js'
import { runTool } from '../support/processes.js'
import { ServerProcess } from '../support/server-process.js'
import { freePorts, nodeIds } from './subject.js'

/** With `security`, clients and replication use TLS and a login, as ours do. `broker` lists the clients' addresses. */
export async function startKafkaNodes(
  places: Places,
  security?: Security,
): Promise<{ readonly broker: string; readonly servers: ServerProcess[] }> {
  const { folder } = places
  const classpath = `${await fetchJars(places)}/*`
  // Three each for plain clients, controllers and TLS.
  const ports = await freePorts(9)
  const addresses = ports.map((port) => `127.0.0.1:${port}`)
  const startNode = async (id: number): Promise<ServerProcess> => {
    const config = join(folder, `kafka-${id}.properties`)
    const listeners = `listeners=PLAINTEXT://${addresses[id]},CONTROLLER://${addresses[3 + id]}`
    const lines = [
      'process.roles=broker,controller',
      `node.id=${id}`,
      `controller.quorum.voters=${nodeIds.map((voter) => `${voter}@${addresses[3 + voter]}`).join()}`,
      'controller.listener.names=CONTROLLER',
      `log.dirs=${join(folder, `kafka-${id}`)}`,
      'min.insync.replicas=2',
      ...(security ? [`${listeners},SASL_SSL://${addresses[6 + id]}`, ...secureLinesOf(security)] : [listeners]),
    ]
    writeFileSync(config, lines.join('\n'))
    await runTool('java', ['-cp', classpath, ...storageTool, 'format', '-t', clusterId, '-c', config])
    const args = [...collector, '-Xmx1G', '-Xms1G', '-cp', classpath, 'kafka.Kafka', config]
    return ServerProcess.start('java', args, ports[id]!, probe, { cwd: folder })
  }
  const broker = (security ? addresses.slice(6) : addresses.slice(0, 3)).join()
  return { broker, servers: await Promise.all(nodeIds.map(startNode)) }
}

function secureLinesOf({ brokerLines, config }: Security): string[] {
  return [
    ...brokerLines,
    ...readFileSync(config, 'utf8').match(/^ssl\.truststore.*/gm)!,
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL',
    'inter.broker.listener.name=SASL_SSL',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
  ]
}
