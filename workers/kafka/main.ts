/**
 * Entry of the Kafka worker.
 * Runs on: Kafka worker. Touches: its port.
 */
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { KafkaSettings, ToKafka } from '#core/frontend/workers/kafka-messages.js'
import { installNativeCrc32c } from '../shared/native-crc32c.js'
import { KafkaThread } from './kafka-thread.js'

const port = parentPort
if (port === null) throw new StreamBusError('USAGE', 'the Kafka listener runs in a worker thread only')

installNativeCrc32c()
const thread = new KafkaThread(workerData as KafkaSettings, {
  send: (message) => port.postMessage(message),
  poll: () => receiveMessageOnPort(port)?.message as ToKafka | undefined,
})
port.on('message', (message: ToKafka) => thread.receive(message))
void thread.start()
