/**
 * Starts Kafka, StreamBus with its Kafka listener, and one JVM that drives either of them.
 * Runs on: main. Touches: processes, loopback.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '#src/tools/bench/free-port.js'
import { Kafka } from '../single/kafka.js'
import { startBrokerOf } from '../single/streambus.js'
import type { Places } from '../runner/benchmark.js'
import type { Probe, ServerProcess } from '../support/server-process.js'

/** Starts the broker of a checkout in a new folder within `folder`. `broker` is the address for Kafka's clients. */
export async function startWithKafkaPort(
  checkout: string,
  folder: string,
  environment: NodeJS.ProcessEnv = {},
  probe?: Probe,
): Promise<{ readonly broker: string; readonly server: ServerProcess }> {
  const port = await freePort()
  const settings = { ...environment, STREAMBUS_KAFKA_PORT: String(port) }
  const server = await startBrokerOf(checkout, mkdtempSync(join(folder, 'streambus-')), settings, probe)
  return { broker: `127.0.0.1:${port}`, server }
}

export async function startBothBrokers(places: Places) {
  const tools = new Kafka({ ...places, address: undefined })
  await tools.startCold()
  return {
    tools,
    streambus: await startWithKafkaPort(places.root, places.folder),
    kafka: { broker: tools.server!.address, server: tools.server! },
  }
}
