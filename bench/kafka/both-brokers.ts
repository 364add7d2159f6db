/**
 * Starts Kafka, StreamBus with its Kafka listener, and one JVM that drives either of them.
 * Runs on: main. Touches: processes, loopback.
 */
import { join } from 'node:path'
import { freePort } from '#src/tools/bench/free-port.js'
import { Kafka, type KafkaOptions } from '../single/kafka.js'
import { startBrokerOf } from '../single/streambus.js'
import type { Places } from '../runner/benchmark.js'

export async function startBothBrokers(places: Places, options: Partial<KafkaOptions> = {}) {
  const tools = new Kafka({ ...places, address: undefined, ...options })
  await tools.startCold()
  const port = await freePort()
  const environment = { STREAMBUS_KAFKA_PORT: String(port) }
  const server = await startBrokerOf(places.root, join(places.folder, 'streambus'), environment)
  return {
    tools,
    streambus: { broker: `127.0.0.1:${port}`, server },
    kafka: { broker: tools.server!.address, server: tools.server! },
  }
}
